"""Storage limits that get a pod evicted (QOS416), alone and beside other findings."""

import pytest

from qoslint.core.results.findings import Severity
from tests.scenarios.checks.builders import beside, container, web_deployment


def sized(name, request="", limit="", fields=""):
    """Return a container on a line of its own, with these amounts of ephemeral storage."""
    requests = f"ephemeral-storage: {request}" if request else ""
    limits = f"ephemeral-storage: {limit}" if limit else ""
    resources = f"{{requests: {{memory: 64Mi, {requests}}}, limits: {{{limits}}}}}"
    return "\n        " + container(name, resources, fields)


def default_limit(limit):
    item = f"{{type: Container, default: {{ephemeral-storage: {limit}}}}}"
    return beside("LimitRange", f"{{limits: [{item}]}}")


def list_findings(repository, manifest, config="{}"):
    report = repository.write({"app.yaml": manifest, ".qoslint.yaml": config}).check()
    assert not report.failed_checks
    return [item for item in report.findings if item.severity > Severity.NOTE]


APP = sized("app", request="10Gi")
PROXY = sized("proxy", limit="50Mi")
ZERO = sized("zero", limit="0Mi")
WRITER = sized("app", request="10Gi", fields="volumeMounts: [{name: spool, mountPath: /spool}],")
VOLUME = "volumes: [{name: spool, emptyDir: {sizeLimit: 5Gi}}]"
VAULT = """annotations: {vault.hashicorp.com/agent-inject: "true",
      vault.hashicorp.com/agent-limits-ephemeral: 50Mi}"""


@pytest.mark.parametrize(
    ("manifest", "line", "words"),
    [
        (web_deployment(APP, ZERO), "name: zero", "limit is 0 for container 'zero'"),
        (web_deployment(APP, PROXY), "name: proxy", "requests 10290Mi of ephemeral-storage"),
        (web_deployment(APP, ZERO, PROXY), "name: proxy", "evicted above 50Mi"),
        (web_deployment(APP, spec=f"initContainers: [{PROXY}]"), "50Mi", "init container 'proxy'"),
        (web_deployment(sized("app")) + default_limit(0), "default:", "0 for container 'app'"),
        (web_deployment(APP, metadata=VAULT), "limits-ephemeral", "container 'vault-agent'"),
    ],
    ids=["zero", "proxy", "largest", "init", "LimitRange", "annotation"],
)
def test_finding_points_at_the_limit(repository, manifest, line, words):
    (finding,) = list_findings(repository, manifest, "injectors: [vault-agent]")
    assert (finding.rule, finding.severity, finding.edits) == ("QOS416", Severity.WARNING, ())
    assert line in manifest.lstrip().split("\n")[finding.location.span.start.line - 1]
    assert words in finding.message


@pytest.mark.parametrize(
    "manifest",
    [
        web_deployment(APP),
        web_deployment(sized("app"), PROXY),
        web_deployment(APP, PROXY) + default_limit("10Gi"),
        web_deployment(ZERO, spec="priorityClassName: system-cluster-critical"),
        web_deployment(sized("app", request="2Gi", limit="1Gi")),
        web_deployment(ZERO, metadata=VAULT),
    ],
    ids=["no limit", "no request", "default limit", "critical", "rejected", "unknown sidecar"],
)
def test_pod_is_not_reported(repository, manifest):
    assert "QOS416" not in [item.rule for item in list_findings(repository, manifest)]


@pytest.mark.parametrize(("isolation", "rules"), [("true", ["QOS416"]), ("false", [])])
def test_limit_is_reported_only_if_a_kubelet_enforces_it(repository, isolation, rules):
    kubelet = f"{{localStorageCapacityIsolation: {isolation}}}"
    config = f"nodes: [{{name: a, capacity: {{cpu: 4, memory: 16Gi}}, kubelet: {kubelet}}}]"
    findings = list_findings(repository, web_deployment(ZERO), config)
    assert [item.rule for item in findings if item.location.file == "app.yaml"] == rules


@pytest.mark.parametrize(
    ("other", "rules"),
    [
        (PROXY, ["QOS416"]),
        (ZERO, ["QOS416"]),
        (PROXY.replace("50Mi", "50m"), ["QOS701"]),
        (PROXY.replace("64Mi", "64m"), ["QOS416", "QOS701"]),
    ],
    ids=["small limit", "zero", "wrong suffix", "two mistakes"],
)
def test_each_mistake_gets_one_finding(repository, other, rules):
    findings = list_findings(repository, web_deployment(WRITER, other, spec=VOLUME))
    assert sorted(item.rule for item in findings) == rules
