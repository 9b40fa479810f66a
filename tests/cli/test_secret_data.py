"""No output quotes the data of a Secret, wherever that is written."""

import base64
import json

import pytest

from qoslint.project import secret_data
from qoslint.source.masking.secret_lines import find_secret_lines, mask_lines
from tests.places import layouts
from tests.places.layouts import nest
from tests.project import builders

VALUE = "made-up-value"
WRONG_UNIT = f"{{apiKey: {VALUE}, resources: {{requests: {{memory: 200m}}}}}}\n"
CHART = (
    "chart: {spec: {chart: charts/web, sourceRef: "
    "{kind: GitRepository, name: flux-system, namespace: flux-system}}}\n"
)
PLUGIN = "files: [values.yaml]\noptions: {disableNameSuffixHash: true}\n"


def encode(text):
    return base64.b64encode(text.encode()).decode()


def build_secret(fields):
    return {"apps/values.yaml": layouts.format_object("v1", "Secret", fields)}


def build_generator(field):
    text = (layouts.GENERATOR % "secret").replace("files: [values.yaml]", field)
    return {"apps/kustomization.yaml": text}


HOLDERS = {
    "data": lambda text: build_secret(f"data:\n  values.yaml: {encode(text)}\n"),
    "stringData": lambda text: build_secret(nest("stringData:", nest("values.yaml: |", text))),
    "files": lambda text: {**build_generator("files: [values.yaml]"), "apps/values.yaml": text},
    "envs": lambda text: {**build_generator("envs: [a.env]"), "apps/a.env": f"values.yaml={text}"},
    "literals": lambda text: build_generator(f"literals: [{json.dumps(f'values.yaml={text}')}]"),
    "plugin": lambda text: {
        "apps/kustomization.yaml": "resources: [web.yaml]\ngenerators: [plugin.yaml]\n",
        "apps/plugin.yaml": layouts.format_object("builtin", "SecretGenerator", PLUGIN),
        "apps/values.yaml": text,
    },
}
MISTAKES = {
    "syntax": f"apiKey: @{VALUE}\n",
    "alias": f"apiKey: *{VALUE}\n",
    "unit": WRONG_UNIT,
    "template": f"mode: {VALUE}\n",
}
RELEASE = {
    **layouts.build_flux("apps"),
    **layouts.build_chart("charts/web"),
    "charts/web/templates/mode.yaml": '{{ with .Values.mode }}{{ fail (cat "bad" .) }}{{ end }}',
    "apps/web.yaml": layouts.format_release(CHART + layouts.FROM_SECRET),
}


@pytest.mark.parametrize(
    "text",
    [
        "kind: Secret\ndata:\n  a: HIDDEN\ntype: SHOWN\nmetadata:\n  name: SHOWN\n",
        "stringData:\r\n\ta: HIDDEN\r\nb: HIDDEN\r\nkind: Secret\r\n---\r\ndata: SHOWN\r\n",
        "kind: Secret\nstringData\n  a: HIDDEN",
        '{\n "kind": "Secret",\n "data": {\n  "a": "HIDDEN"\n },\n "type": "SHOWN"\n}',
        "items:\n- data:\n    a: |\n\n      HIDDEN\n  kind: Secret\n- kind: SHOWN\n",
        "secretGenerator:\n- literals:\n  - a=HIDDEN\n  - b: HIDDEN\n- name: SHOWN\n",
        "- target: {kind: Secret}\n  patch: |\n    - path: /data/a\n      value: HIDDEN\n",
        "kind: HelmRelease\nvaluesFrom:\n- kind: Secret\nvalues:\n  a: SHOWN\n",
        "kind: HelmRelease\nvaluesFrom:\n- kind: Secret\nvalues:\n  data:\n    memory: SHOWN\n",
        "configMapGenerator:\n- literals: [a=SHOWN]\nsecretGenerator:\n- literals: [a=HIDDEN]\n",
    ],
)
def test_only_data_is_masked(text):
    masked = mask_lines(text, find_secret_lines(text))
    assert "HIDDEN" not in masked
    assert masked.count("SHOWN") == text.count("SHOWN")
    assert list(map(len, masked.splitlines())) == list(map(len, text.splitlines()))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("holder", "mistake"),
    [
        ("data", "unit"),
        ("data", "alias"),
        ("stringData", "syntax"),
        ("files", "syntax"),
        ("envs", "template"),
        ("literals", "alias"),
        ("plugin", "unit"),
    ],
)
def test_report_has_the_line_but_not_the_value(repository, qoslint, holder, mistake):
    repository.write({**RELEASE, **HOLDERS[holder](MISTAKES[mistake])})
    cold, warm = qoslint("check", "-v"), qoslint("check", "-v")
    assert (cold.returncode, warm.returncode) == (1, 1)
    output = cold.stdout + warm.stdout + qoslint("clusters", "-o", "json").stdout
    assert VALUE not in output
    assert encode(MISTAKES[mistake])[:20] not in output
    if mistake == "unit":
        assert "--> apps/values.yaml:" in output
        assert "is not set here" not in output


@pytest.mark.slow
def test_secret_is_fixed_without_a_diff(repository, qoslint):
    repository.write({**RELEASE, **HOLDERS["files"](WRONG_UNIT)})
    preview = qoslint("check", "--fix", "--dry-run")
    assert preview.stdout == ""
    assert "would edit apps/values.yaml:1\n" in preview.stderr
    qoslint("check", "--fix")
    assert (repository.root / "apps/values.yaml").read_text() == WRONG_UNIT.replace("0m", "0Mi")


@pytest.mark.slow
def test_generator_is_not_said_to_lack_its_value(repository, qoslint):
    repository.write({**RELEASE, **HOLDERS["envs"](WRONG_UNIT)})
    output = qoslint("check").stdout
    assert "| secretGenerator:" in output
    assert "is not set here" not in output


@pytest.mark.slow
def test_hidden_word_does_not_make_an_old_failure_new(repository, qoslint):
    """A new failure would excuse the deleted source, which its target might create."""
    remote = layouts.format_release(layouts.CHART_REFERENCE).replace("name: web", "name: db", 1)
    others = {
        **layouts.build_chart("charts/bad"),
        "charts/bad/templates/mode.yaml": '{{ fail "a password is required" }}',
        "apps/bad.yaml": layouts.format_release(CHART).replace("web", "bad"),
        "apps/db.yaml": remote + layouts.REPOSITORY,
    }
    repository.write({**RELEASE, **others, **HOLDERS["stringData"]("a: password\n")}).commit()
    repository.write({**HOLDERS["stringData"](f"a: {VALUE}\n"), "apps/db.yaml": remote})
    assert "error QOS010" in qoslint("check", "--since=HEAD").stdout


def test_aliases_in_an_entry_are_not_walked():
    data = [VALUE]
    for _ in range(100):
        data = [data, data]
    assert secret_data._collect_scalars(data) == {VALUE}


def test_workload_beside_a_secret_is_shown_and_fixed(repository, qoslint):
    text = layouts.format_object("v1", "Secret", f"stringData:\n  apiKey: {VALUE}\n")
    text += layouts.format_deployment("web", "resources: {requests: {memory: 200m}}\n")
    file = repository.write_file("web.yaml", text)
    assert "{memory: 200m}" in qoslint("check").stdout
    assert "{memory: 200Mi}" in qoslint("check", "--fix", "--dry-run").stdout
    qoslint("check", "--fix")
    assert file.read_text() == text.replace("200m", "200Mi")


@pytest.mark.parametrize(("kind", "suggestions"), [("ConfigMap", 1), ("Secret", 0)])
def test_rdjson_suggests_no_edit_of_a_masked_line(repository, qoslint, kind, suggestions):
    """The workload shares its line with the data."""
    holder = builders.dump_object("v1", kind, "web", "shop", data={"apiKey": encode(VALUE)})
    items = [json.loads(holder), json.loads(builders.json_deployment("web", "200m"))]
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
    repository.write_file("web.yaml", text)
    result = qoslint("check", "--select=QOS701", "--format=rdjson")
    (diagnostic,) = json.loads(result.stdout)["diagnostics"]
    assert len(diagnostic["suggestions"]) == suggestions
