"""Findings that are reported once, as a note, or not at all."""

import json

import pytest

from qoslint.core.results.findings import Severity
from tests.builders import build_object, deployment
from tests.fixing.builders import autoscaler
from tests.scenarios.operators.builders import EQUAL, make
from tests.usage.snapshot.builders import memory

HOST_PATH = "      volumes: [{name: logs, hostPath: {path: /var/log}}]\n"


def agent(suffix=HOST_PATH, name="agent", namespace="logs"):
    return deployment(name, memory(64), namespace, kind="DaemonSet") + suffix


def list_findings(repository, files, rule):
    report = repository.write(files).check()
    assert not report.failed_checks
    return [finding for finding in report.findings if finding.rule == rule]


@pytest.mark.parametrize(
    ("manifest", "severities"),
    [
        (agent(), [Severity.NOTE]),
        (agent("      hostNetwork: true\n"), [Severity.NOTE]),
        (agent("      hostPID: true\n"), [Severity.NOTE]),
        (agent("          ports: [{containerPort: 80, hostPort: 80}]\n"), [Severity.NOTE]),
        (agent("      hostNetwork: false\n"), []),
        (agent(HOST_PATH + "      priorityClassName: elsewhere\n"), []),
        (agent(namespace="kube-system"), [Severity.WARNING]),
        (agent(namespace="kube-prometheus-stack"), [Severity.NOTE]),
        (deployment(resources=memory(64)) + HOST_PATH, []),
    ],
)
def test_node_agent_is_a_note(repository, manifest, severities):
    findings = list_findings(repository, {"app.yaml": manifest}, "QOS305")
    assert [finding.severity for finding in findings] == severities


def test_node_agent_is_one_finding_for_all_environments(repository):
    files = {
        f"envs/{name}/app.yaml": agent(namespace=f"logs-{name}") + agent(name="other")
        for name in ("dev", "prod")
    }
    findings = list_findings(repository, files, "QOS305")
    assert [finding.clusters for finding in findings] == [("dev", "prod")] * 2


@pytest.mark.parametrize("namespace", ["logs", "kube-prometheus-stack"])
def test_advice_gives_a_node_agent_its_priority(repository, namespace):
    manifest = agent(namespace=namespace)
    (finding,) = list_findings(repository, {"app.yaml": manifest}, "QOS305")
    assert "Create a PriorityClass" in finding.help
    own = build_object("PriorityClass", "agents", None, "scheduling.k8s.io/v1", value=1000)
    repository.write(
        {"app.yaml": manifest + "      priorityClassName: agents\n", "class.yaml": json.dumps(own)}
    )
    assert repository.check().findings == ()
    assert [pod.priority for pod in repository.check().pods] == [1000]


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ("{}", [Severity.WARNING]),
        ("{preset: pedantic}", [Severity.WARNING, Severity.NOTE]),
        ("{extend: [QOS405]}", [Severity.WARNING, Severity.NOTE]),
    ],
)
def test_only_a_missing_size_limit_is_pedantic(repository, rules, expected):
    mount = "          volumeMounts: [{name: a, mountPath: /a}]\n      volumes: [{name: a, %s}]\n"
    large = deployment("large", "{limits: {ephemeral-storage: 1Gi}}")
    files = {
        ".qoslint.yaml": f"rules: {rules}",
        "a.yaml": large + mount % "emptyDir: {sizeLimit: 2Gi}",
        "b.yaml": deployment("unbounded", EQUAL) + mount % "emptyDir: {}",
    }
    assert [item.severity for item in list_findings(repository, files, "QOS405")] == expected


@pytest.mark.parametrize(
    ("request_text", "limit", "count"),
    [("20Mi", "10Gi", 0), ("1Mi", "1000Mi", 0), ("10Mi", "10Gi", 1), ("4M", "4G", 1)],
)
def test_unit_mismatch_needs_a_valid_correction(repository, request_text, limit, count):
    resources = f"{{requests: {{memory: {request_text}}}, limits: {{memory: {limit}}}}}"
    files = {"app.yaml": deployment(resources=resources)}
    assert len(list_findings(repository, files, "QOS709")) == count


def test_autoscaler_without_requests_is_one_finding(repository):
    metrics = [
        {"type": "Resource", "resource": {"name": name, "target": {"averageUtilization": 70}}}
        for name in ("cpu", "memory")
    ]
    spec = {"scaleTargetRef": {"kind": "Deployment", "name": "web"}, "metrics": metrics}
    scaler = build_object("HorizontalPodAutoscaler", "web", "shop", "autoscaling/v2", spec=spec)
    manifest = f"{deployment()}---\n{json.dumps(scaler)}\n"
    files = {f"envs/{name}/app.yaml": manifest for name in ("dev", "prod")}
    (finding,) = list_findings(repository, files, "QOS810")
    assert "cannot scale on CPU or memory utilization" in finding.message
    assert finding.clusters == ("dev", "prod")


def test_autoscalers_that_lack_different_requests_are_not_merged(repository):
    files = {
        f"envs/{name}/app.yaml": deployment() + autoscaler(resource)
        for name, resource in (("dev", "cpu"), ("prod", "memory"))
    }
    dev, prod = list_findings(repository, files, "QOS810")
    assert "no CPU request" in dev.message
    assert "no memory request" in prod.message


def test_best_effort_pod_is_described_by_its_request(repository):
    resources = "{requests: {ephemeral-storage: 4Gi}, limits: {ephemeral-storage: 8Gi}}"
    (finding,) = list_findings(repository, {"app.yaml": deployment(resources=resources)}, "QOS104")
    assert "requests ephemeral-storage 4Gi" in finding.message
    assert finding.field.endswith("requests.ephemeral-storage")


def test_sidecar_that_a_custom_resource_cannot_size_is_not_reported(repository):
    plugin = "{name: barman-cloud.cloudnative-pg.io, parameters: {barmanObjectName: a}}"
    cluster = make("Cluster", f"{{resources: {EQUAL}, plugins: [{plugin}]}}")
    files = {"cluster.yaml": cluster, "store.yaml": make("ObjectStore", "{}")}
    assert list_findings(repository, files, "QOS102") == []
    assert [pod.status for pod in repository.check().pods] == ["Burstable"]


@pytest.mark.parametrize(
    ("name", "suggestion"),
    [("system-prow-critical", None), ("system-node-critcal", "system-node-critical")],
)
def test_system_class_is_suggested_only_for_a_typo(history, name, suggestion):
    files = {
        ".qoslint.yaml": "clusters: [{name: prod, paths: [.], complete: true}]",
        "app.yaml": deployment(resources=memory(64)) + f"      priorityClassName: {name}\n",
    }
    (finding,) = list_findings(history.repository, files, "QOS301")
    assert (f"Did you mean {suggestion!r}" if suggestion else "cannot start with") in finding.help
    assert ("did you mean" in history.run("explain", "web").stdout) == bool(suggestion)
