"""Issues filed against other tools about LimitRange defaults and QoS classes.

Each test cites an issue and shows that it does not apply to qoslint.
"""

from __future__ import annotations

import pytest

from tests.builders import format_container
from tests.scenarios.builders import format_with_help, shop_pod

LIMIT_RANGE = """
apiVersion: v1
kind: LimitRange
metadata: {{name: defaults, namespace: shop}}
spec: {{limits: [{{type: {type}, {item}}}]}}
---
"""
BARE = shop_pod("app")
EQUAL = "{limits: {cpu: 1, memory: 1Gi}}"
NODE = """
clusters:
  - name: c
    paths: [app.yaml]
    nodes: [{name: n16, capacity: {cpu: "4", memory: 16Gi}}]
"""


def make_limit_range(item, type="Container"):
    return LIMIT_RANGE.format(item=item, type=type)


@pytest.fixture
def run_check(repository):
    def run(text, config=""):
        files = {"app.yaml": text} | ({".qoslint.yaml": config} if config else {})
        return repository.write(files).check()

    return run


@pytest.fixture
def get_pod_facts(repository):
    def run(text):
        (cluster,) = repository.write({"app.yaml": text}).facts()["clusters"]
        return cluster["pods"][0]

    return run


def get_codes(report):
    return [finding.rule for finding in report.findings]


def get_messages(report, rule):
    return [format_with_help(finding) for finding in report.findings if finding.rule == rule]


def test_limit_range_defaults_prevent_best_effort_finding(run_check):
    """FairwindsOps/polaris#163: missing requests, although the namespace supplies them."""
    defaults = make_limit_range(
        "default: {cpu: 1, memory: 1Gi}, defaultRequest: {cpu: 1, memory: 1Gi}"
    )
    assert "QOS103" in get_codes(run_check(BARE))
    report = run_check(defaults + BARE)
    assert "QOS103" not in get_codes(report)
    assert [line.status for line in report.pods] == ["Guaranteed"]


@pytest.mark.parametrize(
    ("item", "requests", "limits"),
    [
        ("max: {cpu: 2}", {"cpu": "2"}, {"cpu": "2"}),
        ("min: {cpu: 100m}", {"cpu": "100m"}, {}),
        ("min: {cpu: 100m}, max: {cpu: 2}", {"cpu": "2"}, {"cpu": "2"}),
        ("min: {cpu: 100m}, default: {cpu: 500m}", {"cpu": "500m"}, {"cpu": "500m"}),
    ],
)
def test_min_and_max_imply_defaults(get_pod_facts, item, requests, limits):
    """FairwindsOps/polaris#165: an open question was what min and max imply."""
    pod_facts = get_pod_facts(make_limit_range(item) + BARE)
    assert (pod_facts["requests"], pod_facts["limits"]) == (requests, limits)


def test_pod_limit_range_bounds_totals_without_defaults(run_check):
    """FairwindsOps/polaris#165: the other open question was type Pod."""
    bound = make_limit_range("max: {memory: 1Gi}", type="Pod")
    assert get_messages(run_check(bound + shop_pod("app", limits="memory: 1Gi")), "QOS207") == []
    (message,) = get_messages(run_check(bound + BARE), "QOS207")
    assert "No limit is specified" in message
    (message,) = get_messages(run_check(bound + shop_pod("app", limits="memory: 2Gi")), "QOS207")
    assert "limits total 2Gi (container 'app' 2Gi)" in message


@pytest.mark.parametrize(
    ("resources", "rule"),
    [
        ("{requests: {cpu: 700m}}", "QOS202"),
        ("{requests: {cpu: 700m}, limits: {cpu: 900m}}", None),
        ("{requests: {cpu: 700m}, limits: {cpu: 2}}", "QOS203"),
        ("{limits: {cpu: 900m}}", None),
    ],
)
def test_default_caps_only_containers_without_limit(run_check, resources, rule):
    """ministryofjustice/cloud-platform#4490: does the default or the max reject a pod?"""
    text = make_limit_range("default: {cpu: 500m}, defaultRequest: {cpu: 10m}, max: {cpu: 1}")
    rejection_codes = {"QOS202", "QOS203"} & set(
        get_codes(run_check(text + shop_pod("app", format_container(resources))))
    )
    assert rejection_codes == ({rule} if rule else set())


def test_policy_requires_limit_range_in_selected_namespaces(run_check):
    """redhat-cop/rego-policies#54: each namespace should have a LimitRange."""
    config = "rules: {select: [QOS209], options: {QOS209: {namespaces: ['shop*']}}}\n"
    assert get_codes(run_check(BARE, config)) == ["QOS209"]
    assert get_codes(run_check(make_limit_range("max: {cpu: 1}") + BARE, config)) == []
    assert get_codes(run_check(BARE.replace("shop", "tools"), config)) == []


def test_ignores_kinds_that_resemble_limit_range(run_check):
    """aquasecurity/trivy#8635: checks of LimitRanges fired on kinds such as HelmRelease."""
    config = "rules: {preset: pedantic}\n"
    text = """
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: app, namespace: shop}
spec:
  limits: [{type: Container, default: {memory: 2Gi}, max: {memory: 1Gi}}]
  values: {kind: LimitRange, spec: {limits: [{type: Container, max: {cpu: 1}}]}}
---
apiVersion: example.com/v1
kind: LimitRange
metadata: {name: other, namespace: shop}
spec: {limits: [{type: Container, default: {memory: 2Gi}, max: {memory: 1Gi}}]}
"""
    assert [
        rule for rule in get_codes(run_check(text, config)) if rule.startswith(("QOS2", "QOS8"))
    ] == []


@pytest.mark.parametrize(
    ("resources", "qos"),
    [
        ("{}", "BestEffort"),
        ("{limits: {x.y/gpu: 1}}", "BestEffort"),
        ("{requests: {ephemeral-storage: 1Gi}}", "BestEffort"),
        ('{requests: {cpu: "0", memory: "0"}}', "BestEffort"),
        ("{requests: {memory: 1}}", "Burstable"),
        (EQUAL, "Guaranteed"),
    ],
)
def test_best_effort_finding_depends_on_qos_class(run_check, resources, qos):
    """stakater/Chowkidar#26: check the QoS class, not the presence of `resources`."""
    report = run_check(shop_pod("app", format_container(resources)))
    assert [line.status for line in report.pods] == [qos]
    assert bool({"QOS103", "QOS104"} & set(get_codes(report))) == (qos == "BestEffort")


def test_message_names_container_and_resource(run_check):
    """redhat-best-practices-for-k8s/certsuite#816: "not Guaranteed" alone helps nobody."""
    (message,) = get_messages(
        run_check(
            shop_pod(
                "app",
                format_container("{limits: {cpu: 1, memory: 1Gi}, requests: {memory: 512Mi}}"),
            ),
            "rules: {extend: [QOS105]}",
        ),
        "QOS105",
    )
    assert "'app' has memory request 512Mi below its limit 1Gi" in message


INITS = "initContainers: [{name: init, image: x, resources: {limits: {cpu: 1}}}]"


def test_message_names_init_container_and_oom_score(run_check):
    """ytsaurus/ytsaurus-k8s-operator#835 and UKGovernmentBEIS/inspect_k8s_sandbox#120."""
    report = run_check(shop_pod("app", format_container(EQUAL), spec=INITS), NODE)
    (message,) = get_messages(report, "QOS102")
    assert "init container 'init'" in message
    assert "no memory limit" in message
    assert "On node n16, this raises the oom_score_adj of 'init' to 999" in message


def test_report_lists_qos_class_of_every_pod(run_check):
    """kubernetes/kubernetes#32468: the class is spread over many fields, and easily lost."""
    text = shop_pod("a", format_container(EQUAL)) + shop_pod("b") + shop_pod("c", requests="cpu: 1")
    qos = {line.name: line.status for line in run_check(text).pods}
    assert qos == {"a": "Guaranteed", "b": "BestEffort", "c": "Burstable"}


def test_trace_gives_source_of_each_default(get_pod_facts):
    """kubernetes/kubernetes#71184 and #74507: defaulted values are hard to trace."""
    text = """
apiVersion: v1
kind: LimitRange
metadata: {name: defaults, namespace: shop}
spec:
  limits:
    - type: Container
      max: {cpu: 1}
      default: {memory: 1Gi}
---
"""
    trace = get_pod_facts(text + shop_pod("app", requests="cpu: 1"))["trace"]
    defaults = [step for step in trace if step["by"] == "LimitRange shop/defaults"]
    assert [
        (step["container"], step["field"], step["after"], step["at"]["line"]) for step in defaults
    ] == [
        ("app", "requests.memory", "1Gi", 8),
        ("app", "limits.cpu", "1", 7),
        ("app", "limits.memory", "1Gi", 8),
    ]
