"""Charts and kustomizations that need a newer Helm or Kustomize than the installed one."""

import subprocess

import pytest

from qoslint.renderers.kustomize.renderers import find_kustomize_renderer
from qoslint.renderers.newer_names import HELM_FUNCTIONS
from tests.scenarios.inputs.builders import app, list_rules, sized_pod

pytestmark = pytest.mark.slow

CHART = {
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "web/templates/pod.yaml": sized_pod("web"),
}
INFLATION = {"kustomization.yaml": "helmGlobals: {chartHome: .}\nhelmCharts: [{name: web}]\n"}
OVERLAY = {
    "app.yaml": app("web", "web"),
    "web/kustomization.yaml": "resources: [pod.yaml]\n",
    "web/pod.yaml": sized_pod("web"),
}
FIELD = "includeVolumeClaimTemplates: true"


@pytest.fixture(autouse=True)
def _add_function_that_no_helm_has(monkeypatch):
    monkeypatch.setitem(HELM_FUNCTIONS, "toRoman", "4.99")


@pytest.mark.parametrize("deployer", [{"app.yaml": app("web", "web")}, INFLATION])
@pytest.mark.parametrize("template", ["# {{ toRoman 1 }}", '# {{ tpl "{{ toRoman 1 }}" . }}'])
def test_function_of_newer_helm_is_listed_with_its_version(history, deployer, template):
    history.commit(CHART | deployer).commit({"web/templates/a.yaml": template})
    for _ in ("cold", "warm"):
        report = " ".join(history.run("check").output.split())
        assert "needs a newer Helm" in report
        assert "Put Helm 4.99 or later on your PATH." in report
    assert history.status("check", "--since=HEAD~1") == 0
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 1


@pytest.mark.parametrize("deployer", [{"app.yaml": app("web", "web")}, INFLATION])
@pytest.mark.parametrize(
    "template", ["{{ toRomn 1 }}", '{{ fail `function "toRoman" not defined` }}']
)
def test_other_failure_of_a_template_is_an_error(history, deployer, template):
    history.commit(CHART | deployer).commit({"web/templates/a.yaml": template})
    assert history.status("check", "--since=HEAD~1") == 1


def test_field_of_newer_kustomize_is_listed_with_its_version(history, repository):
    labels = f"resources: [pod.yaml]\nlabels: [{{pairs: {{a: b}}, {FIELD}}}]\n"
    history.commit(OVERLAY).commit({"web/kustomization.yaml": labels})
    kustomize = find_kustomize_renderer("auto", repository.root)
    build = subprocess.run([*kustomize.command, repository.root / "web"], capture_output=True)
    if build.returncode == 0:
        pytest.skip("this Kustomize has the field")
    assert history.status("check", "--since=HEAD~1") == 0
    assert history.status("check", "--require-complete") == 1
    assert "Put Kustomize 5.8.2 or later on your PATH." in history.run("check").output


@pytest.mark.parametrize("fields", [FIELD, f"labels: [{{{FIELD}}}]\npatchs: []"])
def test_misplaced_field_and_typo_beside_it_are_errors(repository, fields):
    repository.write(OVERLAY | {"web/kustomization.yaml": f"resources: [pod.yaml]\n{fields}\n"})
    assert list_rules(repository) == ["QOS901"]
