"""Changes that break a deployment, although Helm or a full run would not notice."""

import pytest

from tests.project import builders
from tests.scenarios.diff.builders import check, list_errors

POD = """\
apiVersion: v1
kind: Pod
metadata:
  name: web
spec:
  containers:
    - name: web
      image: web:1
      resources: {{ toJson .Values.resources }}
"""
SIZE = "resources: {limits: {memory: 2Gi}}\n"
TEMPLATE = "charts/web/templates/pod.yaml"
CHART = {
    "charts/web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "charts/web/values.yaml": "resources: {limits: {memory: 1Gi}}\n",
    TEMPLATE: POD,
}
PROD = "charts/web/values-prod.yaml"
LATIN = "# Gr\u00f6\u00dfe\n".encode("latin-1")
SET = f"""\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: web}}
spec:
  generators: [{{list: {{elements: []}}}}]
  template:
    metadata:
      name: "{{{{ name }}}}"
    spec:
      source: {{repoURL: "{builders.URL}", path: apps}}
      destination: {{name: prod}}
"""
UNQUOTED = SET.replace('"{{ name }}"', "{{ name }}")
slow = pytest.mark.slow


@pytest.fixture
def judge(history):
    """Return a function that gives the errors of a change, whose files may be bytes."""
    history.git("remote", "add", "origin", builders.URL)

    def run(before, after):
        history.commit(before)
        for name, content in after.items():
            data = content.encode() if isinstance(content, str) else content
            (history.root / name).write_bytes(data)
        return list_errors(history.commit({}), "--since=HEAD~1")

    return run


def list_places(errors):
    return [(item["rule"], item["at"]["file"], item["at"]["line"]) for item in errors]


GENERATED = CHART | {
    "clusters/prod/apps.yaml": builders.flux_kustomization("apps", "apps"),
    "clusters/prod/source.yaml": builders.GIT_REPOSITORY,
    "apps/kustomization.yaml": "namespace: shop\nresources: [web.yaml]\n"
    "generatorOptions: {disableNameSuffixHash: true}\n"
    "configMapGenerator: [{name: web, files: [values.yaml]}, {name: data, files: [data.yaml]}]\n",
    "apps/web.yaml": builders.helm_release(
        "web", None, valuesFrom=[{"kind": "ConfigMap", "name": "web"}]
    ),
    "apps/values.yaml": SIZE,
    "apps/data.yaml": "greeting: hello\n",
}
DEPLOYED = CHART | {
    "app.yaml": builders.application(
        "web", "charts/web", helm={"valueFiles": ["values-prod.yaml"]}
    ),
    PROD: SIZE,
}


@pytest.mark.parametrize(
    ("before", "file"),
    [
        ({"set.yaml": SET}, "set.yaml"),
        ({"web.yaml": builders.json_deployment("web") + "\n"}, "web.yaml"),
        pytest.param(CHART | {PROD: SIZE}, PROD, marks=slow),
        pytest.param(DEPLOYED, PROD, marks=slow),
        pytest.param(GENERATED, "apps/values.yaml", marks=slow),
    ],
)
def test_a_file_that_is_no_longer_utf8_is_one_error(judge, history, before, file):
    errors = judge(before, {file: before[file].encode() + LATIN})

    assert list_places(errors) == [("QOS901", file, before[file].count("\n") + 1)]
    assert "QOS011" not in str(check(history, "--since=HEAD~1")[1]["findings"])


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({"ci.yaml": "on: push\n"}, {"ci.yaml": LATIN}),
        ({"set.yaml": SET}, {"set.yaml": SET.encode("utf-16")}),
        ({"set.yaml": UNQUOTED}, {"set.yaml": f"{UNQUOTED}# A comment.\n"}),
        (
            {"set.yaml": f"{SET}---\n{UNQUOTED}"},
            {"set.yaml": f"# A comment.\n{SET}---\n{UNQUOTED}"},
        ),
        ({"web.yaml": POD.replace("{{ toJson .Values.resources }}", "{}")}, {"web.yaml": POD}),
        pytest.param(CHART | {PROD: SIZE, "size.txt": SIZE}, {"size.txt": LATIN}, marks=slow),
        pytest.param(GENERATED, {"apps/data.yaml": LATIN}, marks=slow),
    ],
)
def test_another_encoding_or_template_passes(judge, before, after):
    assert judge(before, after) == []


@pytest.mark.parametrize(("text", "line"), [(UNQUOTED, 8), (SET.replace("    spec", "   spec"), 9)])
def test_an_application_set_that_is_no_longer_yaml_fails(judge, history, text, line):
    errors = judge({"set.yaml": SET}, {"set.yaml": text})

    assert list_places(errors) == [("QOS901", "set.yaml", line)]
    assert "--exclude" not in history.run("check", "--since=HEAD~1").stdout


REPEATED = POD + "      resources: {{ toJson .Values.resources }}\n"


def release(*patches):
    kustomize = {"patches": [{"target": {"kind": "Pod"}, "patch": text} for text in patches]}
    fields = {"postRenderers": [{"kustomize": kustomize}]} if patches else {}
    files = {
        "source.yaml": builders.GIT_REPOSITORY,
        "r.yaml": builders.helm_release("web", **fields),
    }
    return CHART | files


def annotate(text, annotations):
    return text.replace("metadata:\n", f"metadata:\n  annotations: {{{annotations}}}\n")


@slow
@pytest.mark.parametrize("patches", [(), ("{kind: Pod, metadata: {name: a, labels: {a: b}}}",)])
def test_flux_refuses_a_repeated_key(judge, patches):
    errors = judge(release(*patches), {TEMPLATE: REPEATED})

    assert list_places(errors) == [("QOS901", TEMPLATE, 10)]
    assert "`resources` twice" in errors[0]["message"]
    assert "`$patch: replace`" in errors[0]["help"]


@slow
@pytest.mark.parametrize(
    ("name", "values", "rules"),
    [
        ("web", {"resources": {"requests": {"memory": "2Gi"}}}, ["QOS901"]),
        ("web", {"tag": "2"}, []),
        ("api", {"resources": {"requests": {"memory": "512Mi"}}}, []),
    ],
)
def test_a_release_that_already_fails_blocks_only_its_own_new_settings(judge, name, values, rules):
    def write(edited):
        web = builders.helm_release("web", values=edited.get("web", {}))
        api = builders.helm_release("api", values=edited.get("api", {}))
        return {"apps/r.yaml": f"{web}\n---\n{api.replace('charts/web', 'charts/api')}"}

    other = {path.replace("web", "api"): text.replace("web", "api") for path, text in CHART.items()}
    cluster = {path: text for path, text in GENERATED.items() if path.startswith("clusters/")}
    before = CHART | other | cluster | write({}) | {TEMPLATE: REPEATED}

    assert [item["rule"] for item in judge(before, write({name: values}))] == rules


@slow
@pytest.mark.parametrize(
    ("before", "template"),
    [
        pytest.param(CHART, REPEATED, id="Helm"),
        pytest.param(DEPLOYED, REPEATED, id="Argo CD"),
        pytest.param(release(), annotate(REPEATED, "helm.sh/hook: pre-install"), id="hook"),
        pytest.param(release(), annotate(POD, "a: b, a: c"), id="own annotations"),
        pytest.param(
            release(),
            annotate(POD, "<<: {a: b}, a: c").replace("annotations", "labels"),
            id="merge key",
        ),
        pytest.param(
            release("{kind: Pod, metadata: {name: a}, $patch: delete}"), REPEATED, id="deleted"
        ),
    ],
)
def test_a_repeated_key_that_is_deployed_passes(judge, before, template):
    assert judge(before, {TEMPLATE: template}) == []


@slow
@pytest.mark.parametrize("environments", [["prod"], ["dev", "prod"]])
def test_a_broken_template_is_not_blamed_on_defaults_that_never_rendered(judge, environments):
    template = "{{ range until (int .Values.web.blanks) }}\n# A line.\n{{ end }}\n" + POD
    before = CHART | {TEMPLATE: template}
    for count, name in enumerate(environments):  # Each gets its error at another line.
        before[f"charts/web/values-{name}.yaml"] = f"web: {{blanks: {count}}}\n"

    [error] = judge(before, {TEMPLATE: template.replace("      image", "       image")})

    assert "mapping values are not allowed" in error["message"]


def test_a_new_limit_range_names_the_memory_limit_that_it_imposes(history):
    pod = POD.replace("{{ toJson .Values.resources }}", "{}").replace(
        "web\n", "web\n  namespace: shop\n", 1
    )
    history.commit({"web.yaml": pod}).commit({"limits.yaml": builders.limit_range("512Mi")})

    findings = check(history, "--since=HEAD~1")[1]["findings"]

    [warning] = (item for item in findings if item["rule"] == "QOS003")
    assert "without a memory limit now get a limit of 512Mi" in warning["message"]
