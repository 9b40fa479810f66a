"""Embedded Helm agrees with the official binaries that `.ci/run` provides."""

import copy
import json
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from qoslint.core.results.findings import NoticeKind
from qoslint.remote.semver import is_version_in_range
from qoslint.renderers.helm import strvals
from qoslint.renderers.helm.charts import load_chart
from qoslint.renderers.helm.preparation import prepare_chart
from qoslint.renderers.helm.rendering import adapt_to_renderer, render_charts
from qoslint.renderers.helm.sourcemap.locations import trace_charts
from qoslint.renderers.helm.sourcemap.sentinel_renders import RenderedRelease
from qoslint.renderers.parsing import get_resource_id
from qoslint.renderers.records import ChartSpec, HelmParameter, RenderedChart, ValuesLayer
from qoslint.source.document import (
    Document,
    LocationQuery,
    SkippedDocument,
    Source,
    load_yaml,
    parse_documents,
)
from qoslint.source.syntax.stream import split_documents
from tests.corpus import CORPUS
from tests.renderers.conftest import BINARIES_VARIABLE, find_helm_binaries, write_files

pytestmark = pytest.mark.slow

RANDOM_KEYS = {"random", "checksum/config"}
HELM_BINARIES = [
    pytest.param(item, id=f"helm-{item.version}") for item in find_helm_binaries()
] or [pytest.param(None, marks=pytest.mark.skip(reason=f"{BINARIES_VARIABLE} has no Helm"))]


def mask_random_values(value):
    if isinstance(value, dict):
        return {
            key: "?" if key in RANDOM_KEYS else mask_random_values(item)
            for key, item in value.items()
        }
    return [mask_random_values(item) for item in value] if isinstance(value, list) else value


def normalize_output(rendered):
    """Return the sorted objects of each template, because the binary reorders them."""
    assert isinstance(rendered, RenderedChart), rendered
    by_template = {}
    for template in rendered.templates:
        values = [
            mask_random_values(load_yaml(piece.text)) for piece in split_documents(template.text)
        ]
        texts = sorted(json.dumps(item, sort_keys=True) for item in values if item)
        if texts:
            by_template[template.name, template.file, template.archive_path] = texts
    return by_template


def assert_same_output(checkout, charts, embedded, binary):
    ours = render_charts(checkout, charts, embedded)
    theirs = render_charts(checkout, charts, binary)
    for chart, our, their in zip(charts, ours, theirs, strict=True):
        assert normalize_output(our) == normalize_output(their), chart


CHARTS_WITH_NULL_DEFAULTS = {"app-config-ephemeral", "argo-bootstrap"}
"""Helm before 4.2 passes the nulls in a chart's default values on to templates."""

EVERYTHING = ChartSpec("everything", "r", "n", "1.36", api_versions=("example.com/v1",))
PROD = ValuesLayer(
    "prod.yaml",
    "replicas: 5\nsidecars: [{name: one, memory: 1Mi}]\nweb: {resources: {requests: null}}\n"
    "queue: {exports: {limits: {memory: 99Mi}}}\ndisabled: {enabled: true}\nbytes: 2147483648\n",
)


@pytest.mark.parametrize("binary", HELM_BINARIES)
@pytest.mark.parametrize(
    "chart",
    [
        EVERYTHING,
        EVERYTHING._replace(layers=(PROD,)),
        EVERYTHING._replace(skip_crds=True, skip_tests=True, kubernetes="1.31"),
        EVERYTHING._replace(
            layers=(PROD,),
            parameters=(
                HelmParameter("bytes", "3221225472"),
                HelmParameter("sidecars[0].memory", "7Mi"),
                HelmParameter("cache.enabled", "false"),
                HelmParameter("queue.resources", "null"),
                HelmParameter("worker.cpu", "2"),
                HelmParameter("image", "010", force_string=True),
                HelmParameter("config.key", "a,{b}\\c", literal=True),
            ),
        ),
        EVERYTHING._replace(
            layers=(ValuesLayer("bad.yaml", "replicas: 0\n"),), skip_schema=True, release="other"
        ),
    ],
    ids=["default", "layers", "skips", "parameters", "schema"],
)
def test_rendered_objects_match_binary(chart, checkout, embedded_helm, binary):
    assert_same_output(checkout, [chart], embedded_helm, binary)


@pytest.mark.parametrize("binary", HELM_BINARIES)
def test_documents_of_a_values_file_are_read_as_the_binary_reads_them(tmp_path, binary):
    text = "a: {one: 1, two: 1}\n---\n# nothing\n---\na: {two: 2}\nb: 3\n"
    files = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/templates/a.yaml": "values: {{ toJson .Values }}",
        "prod.yaml": text,
    }
    write_files(tmp_path, files)
    command = [*binary.command, "template", "web", "--values", "prod.yaml"]
    expected = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True)

    spec = ChartSpec("web", "r", "n", "1.36", layers=(ValuesLayer("prod.yaml", text),))
    spec, notices = adapt_to_renderer(spec, binary)
    [rendered] = render_charts(tmp_path, [spec], binary)

    values = load_yaml(rendered.templates[0].text)
    assert values == load_yaml(expected.stdout)
    assert bool(notices) == ("b" not in values["values"])
    assert all(notice.kind is NoticeKind.HINT for notice in notices)


@pytest.mark.parametrize("binary", HELM_BINARIES[-1:])
def test_source_locations_match_binary(checkout, embedded_helm, binary):
    traces = []
    for renderer in (embedded_helm, binary):
        [output] = render_charts(checkout, [EVERYTHING], renderer)
        by_template = {}
        for template in output.templates:
            source = Source(template.name, template.file, template.text, name=template.name)
            for document in parse_documents(source):
                if isinstance(document, SkippedDocument):  # a CRD
                    continue
                assert isinstance(document, Document)
                for path in iter_memory_limit_paths(document.data, ()):
                    query = LocationQuery(document, path)
                    by_template[template.name, *get_resource_id(document.data), path] = query
        [traced] = trace_charts(
            checkout, {RenderedRelease(EVERYTHING, output): list(by_template.values())}, renderer
        )
        traces.append(dict(zip(by_template, traced, strict=True)))
    assert len(traces[0]) >= 10
    assert traces[0] == traces[1]


def iter_memory_limit_paths(data, path):
    if isinstance(data, dict):
        if "memory" in (data.get("limits") or ()):
            yield (*path, "limits", "memory")
        for key, value in data.items():
            yield from iter_memory_limit_paths(value, (*path, key))
    elif isinstance(data, list):
        for number, value in enumerate(data):
            yield from iter_memory_limit_paths(value, (*path, number))


@pytest.fixture(scope="module")
def corpus(embedded_helm):
    if CORPUS is None:
        pytest.skip("QOSLINT_CORPUS is not set")
    directories = sorted(path.parent.relative_to(CORPUS) for path in CORPUS.rglob("Chart.yaml"))
    charts = [ChartSpec(str(directory), "r", "n", "1.36") for directory in directories]
    return charts, list(render_charts(CORPUS, charts, embedded_helm))


@pytest.mark.parametrize("binary", HELM_BINARIES)
@pytest.mark.corpus
def test_corpus_charts_match_binary(corpus, binary):
    charts, ours = corpus
    theirs = render_charts(CORPUS, charts, binary)
    for chart, our, their in zip(charts, ours, theirs, strict=True):
        if Path(chart.directory).name in CHARTS_WITH_NULL_DEFAULTS and binary.version < "4.2":
            continue
        if isinstance(their, RenderedChart):
            assert normalize_output(our) == normalize_output(their), chart
        else:
            assert (our.file, our.line) == (their.file, their.line), chart


def run_helm_template(binary, directory, *arguments):
    command = [*binary.command, "template", "r", "c", *arguments]
    return subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)


ECHO_CHART = {
    "c/Chart.yaml": "apiVersion: v2\nname: c\nversion: 0.1.0\n",
    "c/templates/a.yaml": "v: {{ toJson .Values.v | quote }}\n"
    "kinds: {{ range $k, $v := .Values.v }}{{ $k }}={{ typeOf $v }},{{ $v }};{{ end }}\n",
}
NOTATIONS = (("--set", strvals.typed_val), ("--set-string", str))
BASE_VALUES = {"v": {"a": 1, "m": {"x": 1, "l": [1, 2, {"k": "v"}]}, "l": [{"q": 1}], "nul": None}}
ASSIGNMENTS = re.split(
    r"\s+",
    """
a=5 m.x=true m.l[0]=9 m.l[5]=x m.l[2].k=y l[3].q=4 l[0].z=null a.b=1 a[0]=1 nul.x=1 nul[0]=1
n={1,2,x} n={} n={a} n= n=a,b n=a\\,b n=010 n=0 n=-5 n=+5 n=1.5 n=99999999999999999999 n=TRUE
n=Null a\\.b=x m.z\\.z=1 x[0][1]=2 x[0].h[1].z=2 x[-1]=2 x[a]=2 m.l[0].q=1 m=null m.l=null k.=x
.k=x p[0]={a,b} q={a,b}c r={a t=a=b u.v={} w=a\\b x[70000]=1 yy=1e6 z=0x10 bb={a\\,b,c}
m.l[1]x=1 dd=9223372036854775807 ee=9223372036854775808 big=1048576 deep.l={1048576,2}""".strip(),
)


@pytest.mark.parametrize("binary", HELM_BINARIES[-1:])
def test_set_parameters_match_binary(binary, tmp_path):
    write_files(tmp_path, ECHO_CHART | {"base.yaml": json.dumps(BASE_VALUES)})
    cases = [(*notation, *item.split("=", 1)) for notation in NOTATIONS for item in ASSIGNMENTS]

    def run_case(case):
        option, _, name, value = case
        argument = f"v.{name}={strvals.escape_commas(value)}"
        return run_helm_template(binary, tmp_path, "-f", "base.yaml", option, argument).stdout

    with ThreadPoolExecutor() as pool:
        outputs = list(pool.map(run_case, cases))
    for (option, typed, name, value), output in zip(cases, outputs, strict=True):
        values = copy.deepcopy(BASE_VALUES)
        try:
            strvals.parse_into(values, f"v.{name}", strvals.escape_commas(value), typed)
        except strvals.SetSyntaxError:
            values = {"v": None}
        text = re.search(r"^v: (.*)$", output, re.MULTILINE)
        assert values["v"] == (text and json.loads(json.loads(text[1]))), (option, name, value)


@pytest.mark.parametrize("binary", HELM_BINARIES)
def test_set_number_types_match_binary(binary, embedded_helm, tmp_path):
    write_files(tmp_path, ECHO_CHART | {"base.yaml": "v: {f: 1048576, l: [1, {k: 2}]}\n"})
    sets = ["v.n=1048576", "v.l[1].k=5000000", "v.m={1048576,a}", "v.l[0]=7000000"]
    arguments = [argument for item in sets for argument in ("--set", item)]
    process = run_helm_template(binary, tmp_path, "-f", "base.yaml", *arguments)
    chart = ChartSpec(
        "c",
        "r",
        "n",
        "1.36",
        (ValuesLayer("base.yaml", (tmp_path / "base.yaml").read_text()),),
        tuple(HelmParameter(*item.split("=")) for item in sets),
    )
    for renderer in (embedded_helm, binary):
        [rendered] = render_charts(tmp_path, [chart], renderer)
        assert rendered.templates[0].text.strip() in process.stdout


RANGES = """
>=1.25|<1.30|>1.30|<=1.30|=1.30|1.30|1.30.1|1.30.x|1.x|*|x|^1.30|^1.30.1|^0.2|^0.0.3|^0|~1.30|~1
~1.30.1|~>1.30|!=1.30|!=1.30.1|>=1.25 <1.31|>=1.25, <1.31|>=1.25,<1.31|1.25 - 1.30|1.25.0 - 1.30.0
>=1.25.0-0|>=1.30.1-0|< 1.31.0-0 $ >= 1.32|1.2 $ 1.30||junk|>=1.25 junk|v1.30|>=v1.30.0|=>1.30
=<1.30|^1.30.0-0|~1.30.0-alpha|>1.30.0-alpha|~0|~*|^*|>1|>1.x|<1.x|<=1.x|>=1.x|!=1.x|>01.2|1.30.1+b
>= 1.25.0 < 1.40.0|=1.30.1 !=1.30.2|1|0.0|>1.30.1 $ <1.20|1.30.1-beta|<1.30.1-beta|1.29-1.31|>=1.25,
== 1.30.1
""".strip()
VERSIONS = re.split(
    " ", "1.30.0 1.30.1 1.31.0 1.25.0 0.2.5 0.0.3 2.0.0 1.30.1-beta.1 1.36.0 1.30.0-alpha.2"
)


@pytest.mark.parametrize("binary", HELM_BINARIES[-1:])
def test_semver_ranges_match_binary(binary, tmp_path):
    ranges = [constraint.replace("$", "||") for constraint in re.split(r"[|\n]", RANGES)]
    write_files(tmp_path, ECHO_CHART)
    for constraint in ranges:
        actions = "\n".join(
            f"{{{{ semverCompare {json.dumps(constraint)} {json.dumps(version)} }}}}"
            for version in VERSIONS
        )
        (tmp_path / "c/templates/a.yaml").write_text(f"a: |\n{actions}\n".replace("\n{{", "\n  {{"))
        process = run_helm_template(binary, tmp_path)
        words = re.findall(r"^  (true|false)$", process.stdout, re.MULTILINE)
        expected = [word == "true" for word in words] or [None] * len(VERSIONS)
        assert [is_version_in_range(version, constraint) for version in VERSIONS] == expected, (
            constraint
        )


@pytest.mark.parametrize("binary", HELM_BINARIES[-1:])
def test_values_merge_matches_binary(binary, tmp_path):
    texts = [
        "v: {a: 1, m: {x: 1, y: 2}, l: [1, 2], gone: 1}\n",
        "v: {m: {y: null, z: 3}, l: [3], gone: null, s: {a: 1}}\n",
        "",
        "v: {s: text, m: {x: {deep: 1}}}\n",
    ]
    write_files(
        tmp_path, ECHO_CHART | {f"{number}.yaml": text for number, text in enumerate(texts)}
    )
    files = [argument for number in range(4) for argument in ("-f", f"{number}.yaml")]
    process = run_helm_template(binary, tmp_path, *files)
    layers = tuple(ValuesLayer(f"{number}.yaml", text) for number, text in enumerate(texts))
    prepared = prepare_chart(load_chart(tmp_path, "c"), ChartSpec("c", "r", "n", "1.36", layers))
    text = re.search(r"^v: (.*)$", process.stdout, re.MULTILINE)
    assert prepared.values["v"] == json.loads(json.loads(text[1]))


@pytest.mark.parametrize("binary", HELM_BINARIES)
def test_output_without_an_object_fails_as_in_helm(tmp_path, embedded_helm, binary):
    renders = {
        "{{ if false }}kind: Pod{{ end }}}": False,
        "a: b: c": False,
        "kind: ConfigMap\n---\nhello": False,
        "- a": False,
        "# a\n\n  # b": True,
        "null": True,
        "a: b": True,
    }
    charts = []
    for number, text in enumerate(renders):
        metadata = "{apiVersion: v2, name: web, version: 1.0.0}"
        write_files(tmp_path / str(number), {"Chart.yaml": metadata, "templates/a.yaml": text})
        charts.append(ChartSpec(str(number), "r", "n", "1.36"))
    for renderer in (binary, embedded_helm):
        results = render_charts(tmp_path, charts, renderer)
        assert [isinstance(item, RenderedChart) for item in results] == list(renders.values())
