"""The Helm source map, verified by editing the lines that it reports."""

import re
import shutil

import pytest

from qoslint.core.results.findings import Location
from qoslint.core.span import Position, Span
from qoslint.renderers.helm.rendering import render_charts
from qoslint.renderers.helm.sourcemap.locations import trace_charts
from qoslint.renderers.helm.sourcemap.sentinel_renders import RenderedRelease
from qoslint.renderers.records import ChartSpec, HelmParameter, RenderedChart, ValuesLayer
from qoslint.source.document import Document, LocationQuery, Source, parse_documents
from tests.renderers.conftest import CHARTS, package_chart, write_files

pytestmark = pytest.mark.slow

EVERYTHING = ChartSpec("everything", "r", "n", "1.36")
FIELDS = [
    ("resources", kind, name) for kind in ("limits", "requests") for name in ("cpu", "memory")
]
NEW_VALUE = "4321"


def iter_containers(data, path=()):
    if isinstance(data, dict):
        for key, value in data.items():
            if key in ("containers", "initContainers"):
                yield from (((*path, key, index), item) for index, item in enumerate(value))
            else:
                yield from iter_containers(value, (*path, key))
    elif isinstance(data, list):
        for index, item in enumerate(data):
            yield from iter_containers(item, (*path, index))


def collect_resource_fields(rendered):
    """Return (value, query) for every CPU and memory field of every container, set or not."""
    assert isinstance(rendered, RenderedChart), rendered
    fields = {}
    for template in rendered.templates:
        for document in parse_documents(
            Source(template.name, template.file, template.text, name=template.name)
        ):
            if not isinstance(document, Document):
                continue
            for path, container in iter_containers(document.data):
                for field in FIELDS:
                    kind, name = field[1:]
                    value = ((container.get("resources") or {}).get(kind) or {}).get(name)
                    query = LocationQuery(document, (*path, *field))
                    owner = document.data["metadata"]["name"]
                    key = (template.name, owner, container["name"], kind, name)
                    fields[key] = (value, query)
    return fields


def render_fields(root, chart, renderer):
    [output] = render_charts(root, [chart], renderer)
    return collect_resource_fields(output), output


def trace_resource_fields(root, chart, renderer):
    fields, output = render_fields(root, chart, renderer)
    [traced] = trace_charts(
        root, {RenderedRelease(chart, output): [query for _, query in fields.values()]}, renderer
    )
    return fields, dict(zip(fields, traced, strict=True))


@pytest.fixture(scope="module")
def traced_chart(tmp_path_factory, embedded_helm):
    root = tmp_path_factory.mktemp("everything")
    shutil.copytree(CHARTS / "everything", root / "everything")
    package_chart(CHARTS / "packed", root / "everything/charts/packed-2.1.4.tgz")
    return root, *trace_resource_fields(root, EVERYTHING, embedded_helm)


def find_changed_fields(before, after):
    assert before.keys() == after.keys()
    return {key for key in before if before[key][0] != after[key][0]}


def test_editing_line_changes_exactly_its_fields(traced_chart, tmp_path, embedded_helm):
    root, before, located = traced_chart
    lines = {}
    for key, origin in located.items():
        if before[key][0] is not None and origin.location.exact:
            location = (origin.location.file, origin.location.span.start.line)
            lines.setdefault(location, set()).add(key)
    assert len(lines) >= 15
    copies = []
    for number, (file, line) in enumerate(lines):
        shutil.copytree(root, tmp_path / str(number))
        path = tmp_path / str(number) / file
        texts = path.read_text().split("\n")
        texts[line - 1], count = re.subn(r"\b\d+(?=(Mi|Gi|m)?\b)", NEW_VALUE, texts[line - 1])
        assert count, (file, line, texts[line - 1])
        path.write_text("\n".join(texts))
        copies.append(EVERYTHING._replace(directory=f"{number}/everything", skip_schema=True))
    outputs = render_charts(tmp_path, copies, embedded_helm)
    for (location, keys), output in zip(lines.items(), outputs, strict=True):
        assert find_changed_fields(before, collect_resource_fields(output)) == keys, location


def test_setting_reported_key_adds_absent_field(traced_chart, embedded_helm):
    root, before, located = traced_chart
    absent = [
        key for key, item in located.items() if before[key][0] is None and item.key is not None
    ]
    assert len(absent) >= 15
    requests = []
    for key in absent:
        text = NEW_VALUE
        for step in reversed(located[key].key):
            text = f"{{{step!r}: {text}}}"
        requests.append(EVERYTHING._replace(layers=(ValuesLayer("x", text),), skip_schema=True))
    for key, output in zip(absent, render_charts(root, requests, embedded_helm), strict=True):
        assert str(collect_resource_fields(output)[key][0]) == NEW_VALUE, (key, located[key].key)


def test_field_without_values_key_is_hardcoded(traced_chart):
    _, _, located = traced_chart
    hardcoded = {(name.split("/", 1)[1], container) for (name, _, container, _, _), origin
            in located.items() if origin.key is None}  # fmt: skip
    assert hardcoded == {
        ("templates/cron.yaml", "bare"),
        ("templates/cron.yaml", "nightly"),
        ("templates/hooks.yaml", "migrate"),
        ("templates/tests/connection.yaml", "probe"),
        ("templates/web.yaml", "gold"),
        ("templates/web.yaml", "proxy"),
        ("templates/web.yaml", "metrics"),
        ("templates/web.yaml", "shallow"),
        ("templates/web.yaml", "wait"),
        ("templates/worker.yaml", "fixed"),
        ("templates/worker.yaml", "worker"),
        ("charts/cache/templates/store.yaml", "exporter"),
        ("charts/queue/templates/store.yaml", "exporter"),
        ("charts/packed/templates/packed.yaml", "packed"),
    }


def find_span(text, needle, line=1):
    """Return the span of `needle` in a text that starts at `line`."""
    before = text[: text.index(needle)]
    row = before.count("\n") + line
    column = len(before) - before.rfind("\n")
    return Span(Position(row, column), Position(row, column + len(needle)))


WEB = {
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n",
    "web/values.yaml": "replicas: 1\npriority: low\nresources: {}\nsub:\n  resources: {}\n",
    "web/templates/a.yaml": """\
kind: Deployment
metadata: {name: web}
spec:
  replicas: {{ .Values.replicas }}
  template:
    spec:
      priorityClassName: {{ .Values.priority }}
      containers:
        - name: web
          image: web
          resources: {{ toJson .Values.resources }}
""",
    "web/charts/store/Chart.yaml": "apiVersion: v2\nname: store\nversion: 0.1.0\n",
    "web/charts/store/values.yaml": "resources:\n  limits: {memory: 1Mi}\n",
}
CHART = ChartSpec("web", "r", "n", "1.36")
MEMORY = ("spec", "template", "spec", "containers", 0, "resources", "limits", "memory")
PRIORITY = ("spec", "template", "spec", "priorityClassName")


def render_and_locate(root, renderer, chart, *paths):
    [output] = render_charts(root, [chart], renderer)
    [template] = output.templates
    source = Source(template.name, template.file, template.text, name=template.name)
    [document] = parse_documents(source)
    queries = [LocationQuery(document, path) for path in paths]
    [origins] = trace_charts(root, {RenderedRelease(chart, output): queries}, renderer)
    return [origin.location for origin in origins]


def test_field_maps_to_last_layer_that_sets_it(tmp_path, embedded_helm):
    write_files(tmp_path, WEB)
    base = "resources:\n  limits:\n    memory: 1Gi\n    cpu: 1\nreplicas: 2\n"
    prod = "resources: {limits: {memory: 2Gi}}\npriority: high\n"
    chart = CHART._replace(layers=(ValuesLayer("base.yaml", base), ValuesLayer("prod.yaml", prod)))
    cpu = (*MEMORY[:-1], "cpu")
    located = render_and_locate(
        tmp_path, embedded_helm, chart, MEMORY, cpu, PRIORITY, ("spec", "replicas")
    )
    assert located == [
        Location("prod.yaml", find_span(prod, "memory: 2Gi")),
        Location("base.yaml", find_span(base, "cpu: 1")),
        Location("prod.yaml", find_span(prod, "priority: high")),
        Location("base.yaml", find_span(base, "replicas: 2")),
    ]


def test_missing_key_maps_to_nearest_parent(tmp_path, embedded_helm):
    write_files(tmp_path, WEB)
    [located] = render_and_locate(tmp_path, embedded_helm, CHART, MEMORY)
    defaults = WEB["web/values.yaml"]
    assert located == Location("web/values.yaml", find_span(defaults, "resources"), exact=False)
    prod = "resources:\n  limits:\n    cpu: 1\n"
    chart = CHART._replace(layers=(ValuesLayer("prod.yaml", prod),))
    [located] = render_and_locate(tmp_path, embedded_helm, chart, MEMORY)
    assert located == Location("prod.yaml", find_span(prod, "limits"), exact=False)


def test_removed_default_maps_to_null(tmp_path, embedded_helm):
    write_files(
        tmp_path, WEB | {"web/values.yaml": "resources: {limits: {memory: 1Gi}}\nreplicas: 1\n"}
    )
    prod = "resources:\n  limits: null\n"
    chart = CHART._replace(layers=(ValuesLayer("prod.yaml", prod),))
    [located] = render_and_locate(tmp_path, embedded_helm, chart, MEMORY)
    assert located == Location("prod.yaml", find_span(prod, "limits"), exact=False)


APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
spec:
  source:
    helm:
      valuesObject:
        resources:
          limits: {memory: 3Gi}
      values: |
        # of production
        priority: high
        resources:
          limits:
            memory: 2Gi
      parameters:
        - name: replicas
          value: "7"
"""


def test_inline_values_map_to_application_lines(tmp_path, embedded_helm):
    write_files(tmp_path, WEB)
    helm = ("spec", "source", "helm")
    location = Location("app.yaml", find_span(APPLICATION, 'value: "7"', 5))
    chart = CHART._replace(
        layers=(ValuesLayer("app.yaml", APPLICATION, (*helm, "values"), 5),),
        parameters=(HelmParameter("replicas", "7", location=location),),
    )
    located = render_and_locate(
        tmp_path, embedded_helm, chart, MEMORY, PRIORITY, ("spec", "replicas")
    )
    assert located == [
        Location("app.yaml", find_span(APPLICATION, "memory: 2Gi", 5)),
        Location("app.yaml", find_span(APPLICATION, "priority: high", 5)),
        location,
    ]
    values_object = ValuesLayer("app.yaml", APPLICATION, (*helm, "valuesObject"), 5)
    chart = chart._replace(layers=(*chart.layers, values_object))
    [located] = render_and_locate(tmp_path, embedded_helm, chart, MEMORY)
    assert located == Location("app.yaml", find_span(APPLICATION, "memory: 3Gi", 5))


def test_values_in_an_escaped_string_map_to_that_string(tmp_path, embedded_helm):
    write_files(tmp_path, WEB)
    text = 'values: "resources:\\n  limits: {memory: 2Gi}\\n"\n'
    chart = CHART._replace(layers=(ValuesLayer("app.yaml", text, ("values",)),))
    [located] = render_and_locate(tmp_path, embedded_helm, chart, MEMORY)
    assert located.file == "app.yaml"


def test_exhausted_render_budget_falls_back_to_guess(tmp_path, embedded_helm, monkeypatch):
    monkeypatch.setattr("qoslint.renderers.helm.sourcemap.trials.MAX_RENDERS", 0)
    write_files(tmp_path, WEB)
    text = WEB["web/templates/a.yaml"]
    defaults = WEB["web/values.yaml"]
    located = render_and_locate(tmp_path, embedded_helm, CHART, ("spec", "template"), PRIORITY)
    assert located == [
        Location("web/templates/a.yaml", find_span(text, "template:")),
        Location("web/values.yaml", find_span(defaults, "priority: low"), exact=False),
    ]


@pytest.mark.parametrize(
    "tricky",
    [
        # These templates measure or split a string that would contain a marker.
        '{{- $text := include "t" . }}\n{{- if gt (len $text) 40 }}{{ fail "long" }}{{ end }}\n',
        '{{- range (splitList "\\n" (include "t" .)) }}\n# {{ . }}\n{{- end }}\n',
    ],
)
def test_marker_sensitive_template_is_still_mapped(tricky, tmp_path, embedded_helm):
    helper = '{{- define "t" -}}\na: 1\nb: 2\n{{- end -}}\n'
    write_files(tmp_path, WEB | {"web/templates/_t.tpl": helper})
    text = tricky + WEB["web/templates/a.yaml"]
    write_files(tmp_path, {"web/templates/a.yaml": text})
    [located] = render_and_locate(tmp_path, embedded_helm, CHART, ("spec", "template"))
    assert located == Location("web/templates/a.yaml", find_span(text, "template:"))
