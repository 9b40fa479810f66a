"""The namespace and the values of a chart that Kustomize inflates."""

import pytest

from qoslint.core.results.findings import NoticeKind
from tests.scenarios.inputs.builders import (
    CHART,
    DEPLOYER_URL,
    dump,
    get_pod,
    list_notices,
    make_application,
)

pytestmark = pytest.mark.slow

CHART_HOME = {
    file.replace("chart/", "app/charts/web/"): text.replace(", namespace: shop", "")
    for file, text in CHART.items()
}
GENERATOR = """\
apiVersion: builtin
kind: HelmChartInflationGenerator
metadata: {name: web}
name: web
releaseName: web
valuesInline:
  %s: {limits: {memory: 1Gi}}
"""


@pytest.mark.parametrize(
    ("destination", "namespace", "hint"),
    [
        ({}, "depot", "Set `destination.namespace: depot`."),
        ({"namespace": "depot"}, "depot", None),
        ({"namespace": "shop"}, "shop", "They go to shop."),
        (None, "default", "They go to the namespace of your kubectl context."),
    ],
    ids=["no namespace", "the same namespace", "another namespace", "no Application"],
)
def test_pod_without_the_namespace_of_its_kustomization(repository, destination, namespace, hint):
    files = {**CHART_HOME, "app/kustomization.yaml": "namespace: depot\nhelmCharts: [{name: web}]"}
    if destination is not None:
        spec = {"destination": {"name": "in-cluster", **destination}}
        files["app.yaml"] = dump(make_application("app", spec=spec))
        files[".qoslint.yaml"] = f"remotes: {{'{DEPLOYER_URL}': .}}"
    repository.write(files)

    assert get_pod(repository)["namespace"] == namespace
    hints = " ".join(message for _, message in list_notices(repository, NoticeKind.HINT))
    if hint is None:
        assert "Kustomize 5.8" not in hints
    else:
        assert hint in hints


COMPONENT = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"


@pytest.mark.parametrize(
    ("owner", "has_note"), [("app", False), ("app/extra", False), ("base", True)]
)
def test_namespace_of_a_base_concerns_only_its_own_chart(repository, owner, has_note):
    kustomizations = {
        "base": "namespace: depot\nconfigMapGenerator: [{name: settings}]\n",
        "app": "resources: [../base]\ncomponents: [extra]\n",
        "app/extra": f"{COMPONENT}commonAnnotations: {{team: shop}}\n",
    }
    kustomizations[owner] += "helmCharts: [{name: web}]"
    files = {f"{path}/kustomization.yaml": text for path, text in kustomizations.items()}
    chart = {path.replace("app/", f"{owner}/", 1): text for path, text in CHART_HOME.items()}
    repository.write(files | chart)
    assert get_pod(repository)["namespace"] == "default"
    hints = " ".join(message for _, message in list_notices(repository, NoticeKind.HINT))
    assert ("Kustomize 5.8" in hints) == has_note


@pytest.mark.parametrize(
    ("key", "expected"), [("resources", []), ("resorces", [("app/web.yaml", 7)])]
)
def test_value_of_a_generator_without_effect_is_reported(repository, key, expected):
    files = {"app/kustomization.yaml": "generators: [web.yaml]", "app/web.yaml": GENERATOR % key}
    findings = repository.write(CHART_HOME | files).check().findings
    locations = [item.location for item in findings if item.rule == "QOS711"]
    assert [(item.file, item.span.start.line) for item in locations] == expected
