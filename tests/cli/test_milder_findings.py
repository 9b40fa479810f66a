"""Findings that are only notes or warnings where they are less likely to be mistakes."""

import json

import pytest

from tests.builders import build_object, deployment, format_pod
from tests.fixing.builders import PROD, overlays
from tests.remote.download.builders import application

SIZED = "{requests: {cpu: 100m, memory: 128Mi}}"
HELMFILE = {"helmfile.yaml.gotmpl": "releases:\n- {name: a, chart: 'x/{{ env \"A\" }}'}\n"}


class TestMissingClass:
    POD = format_pod("a", requests="memory: 1Gi", priorityClassName="front-line")
    CLASS = build_object("PriorityClass", "frontline", None, "scheduling.k8s.io/v1", value=1)
    RELEASE = application("https://charts.example", "1.0.0", "chart: classes")

    @pytest.mark.parametrize(
        ("others", "severity"),
        [
            ({}, "warning"),
            (HELMFILE, "note"),
            ({"release.yaml": RELEASE}, "note"),
            ({**HELMFILE, "class.yaml": json.dumps(CLASS)}, "warning"),
        ],
    )
    def test_full_run(self, findings, others, severity):
        [found] = findings({"pod.yaml": self.POD, **others}, rule="QOS301")
        assert found["severity"] == severity

    def test_change(self, repository, findings):
        repository.write(HELMFILE).commit()
        [found] = findings({"pod.yaml": self.POD}, "--since=HEAD", rule="QOS301")
        assert found["severity"] == "warning"


@pytest.mark.parametrize(
    ("nodes", "severity"), [("eks/m6i.large", "note"), ("gke/n2-standard-4", "warning")]
)
def test_system_class_is_a_warning_only_on_gke(findings, nodes, severity):
    pod = format_pod("a", namespace="shop", priorityClassName="system-node-critical")
    [found] = findings({"a.yaml": pod, ".qoslint.yaml": f"nodes: [{nodes}]"}, rule="QOS306")
    assert found["severity"] == severity


@pytest.mark.slow
@pytest.mark.parametrize(
    ("field", "value", "severity"),
    [("resources", "{requests: {cpu: 1}}", "note"), ("resources/requests", "{cpu: 1}", "warning")],
)
def test_only_replacing_exactly_resources_is_a_note(findings, field, value, severity):
    patch = f"- {{op: replace, path: /spec/template/spec/containers/0/{field}, value: {value}}}\n"
    [found] = findings(overlays(SIZED, patch), rule="QOS713")
    assert (found["at"]["file"], found["severity"]) == (PROD, severity)


@pytest.mark.parametrize(("others", "severity"), [({}, "error"), (HELMFILE, "warning")])
def test_leftover_beside_another_deployer_is_not_the_only_input(findings, others, severity):
    leftover = deployment("a", SIZED).replace("image: app:1", "image: ''")
    [found] = findings({"tasks/a.yaml": leftover, **others}, rule="QOS213")
    assert found["severity"] == severity
