"""The pods that a chart without a deployer has, and the environments that they are in."""

import pytest

from tests.scenarios.inputs.builders import CHART, POD, list_pods, list_rules, sized_pod

pytestmark = pytest.mark.slow

VALUES = "resources: {requests: {memory: 2Gi}}\n"
"""Values that get the pod of `CHART` rejected."""
TERRAFORM = """\
resource "helm_release" "main" {
  repository = "https://charts.example"
  chart      = %s
  values     = [file("${path.module}/values/prod.yaml")]
}
"""
SKAFFOLD = """\
apiVersion: skaffold/v4beta11
kind: Config
manifests:
  helm:
    releases:
    - name: main
      remoteChart: acme/%s
      valuesFiles: [values/prod.yaml]
"""
HELMFILE = """\
releases:
  - name: {{ .Environment.Name }}
    chart: acme/%s
    values:
      - values/prod.yaml
"""
KUSTOMIZATION = """\
helmCharts:
  - {name: %s, repo: "https://charts.example", version: 1.0.0, valuesFile: values/prod.yaml}
"""
RELEASES = {
    "main.tf": TERRAFORM % '"%s"',
    "skaffold.yaml": SKAFFOLD,
    "helmfile.yaml.gotmpl": HELMFILE,
    "kustomization.yaml": KUSTOMIZATION,
}


def is_paired_with_local_chart(repository, files):
    repository.write({**CHART, "infra/values/prod.yaml": VALUES, **files})
    clusters = repository.facts()["clusters"]
    return any(not pod["admitted"] for cluster in clusters for pod in cluster["pods"])


@pytest.mark.parametrize("file", RELEASES)
@pytest.mark.parametrize(("name", "expected"), [("redis", False), ("web", True)])
def test_values_file_goes_only_to_a_chart_of_the_stated_name(repository, file, name, expected):
    files = {f"infra/{file}": RELEASES[file] % name}
    assert is_paired_with_local_chart(repository, files) is expected


@pytest.mark.parametrize("file", ["skaffold.yaml", "helmfile.yaml.gotmpl"])
@pytest.mark.parametrize(("name", "expected"), [("redis", False), ("web", True)])
def test_comment_after_the_name_of_a_chart_changes_nothing(repository, file, name, expected):
    files = {f"infra/{file}": RELEASES[file] % f"{name} # pinned"}
    assert is_paired_with_local_chart(repository, files) is expected


def test_release_without_a_stated_name_keeps_every_chart_a_candidate(repository):
    files = {"infra/a.tf": TERRAFORM % '"redis"', "infra/b.tf": TERRAFORM % "var.chart"}
    assert is_paired_with_local_chart(repository, files)


def test_last_words_of_the_name_of_a_chart_are_no_environment(repository):
    files = {}
    for name in ("cart", "mail"):
        chart = f"charts/shop-{name}"
        template = POD % ("", "{{ toJson .Values.NAME.resources }}".replace("NAME", name))
        files[f"{chart}/Chart.yaml"] = f"{{apiVersion: v2, name: shop-{name}, version: 1.0.0}}"
        files[f"{chart}/templates/pod.yaml"] = template.replace("name: web", f"name: {name}")
        files[f"{chart}/values.yaml"] = f"{name}: {{resources: {{}}}}"
        for environment in ("north", "south"):
            files[f"environments/{environment}/{name}.yaml"] = f"{name}:\n  {VALUES}"
    expected = dict.fromkeys(("default", "north", "south"), "cart mail")
    assert list_pods(repository.write(files)) == expected


@pytest.mark.parametrize(
    ("config", "expected"),
    [
        ("charts: [{path: tests/chart, environments: {prod: {}}}]", ["QOS201"]),
        ("{}", []),
    ],
    ids=["listed", "not listed"],
)
def test_chart_in_a_skipped_directory_is_checked_if_it_is_listed(repository, config, expected):
    files = {f"tests/{file}": text for file, text in CHART.items()}
    files["tests/chart/values.yaml"] = "resources: {requests: {cpu: 2}, limits: {cpu: 1}}"
    repository.write({**files, ".qoslint.yaml": config, "app/db.yaml": sized_pod("db")})
    assert list_rules(repository) == expected


@pytest.mark.parametrize(
    ("events", "expected"),
    [("crd-install", "web"), ("pre-install,crd-install", "web"), ("pre-install", "hook web")],
)
@pytest.mark.usefixtures("each_renderer")
def test_hook_of_an_unknown_type_has_no_pod(repository, events, expected):
    hook = POD % (f", annotations: {{helm.sh/hook: '{events}'}}", "{}")
    repository.write({**CHART, "chart/templates/hook.yaml": hook.replace("web", "hook")})
    assert list_pods(repository) == {"default": expected}
