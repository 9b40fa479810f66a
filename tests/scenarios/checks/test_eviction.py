"""Rules about priorities and grace periods in node-pressure eviction."""

import pytest

from tests.scenarios.builders import format_with_help, shop_pod, shop_workload

NODE = '{name: n16, capacity: {cpu: "4", memory: 16Gi}}'
CLASSES = "".join(
    f"apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {{name: {name}}}\n"
    f"value: {value}\ndescription: x\n---\n"
    for name, value in (("gold", 1000000), ("silver", 1000), ("low", -10))
)


@pytest.fixture
def check_rule(repository):
    """Return a function that gives (severity, message) for each finding of one rule."""

    def check(code, text, *, nodes=NODE, kubernetes="1.36", rules=""):
        config = (
            f"clusters: [{{name: c, paths: [.], kubernetes: '{kubernetes}', nodes: [{nodes}]}}]\n"
            f"rules: {{select: [{code}]{rules}}}\n"
        )
        report = repository.write({".qoslint.yaml": config, "all.yaml": CLASSES + text}).check()
        assert not report.failed_checks
        return [(str(finding.severity), format_with_help(finding)) for finding in report.findings]

    return check


GOLD = shop_pod(
    "shop", requests="cpu: 100m, memory: 100Mi", limits="memory: 4Gi", priorityClassName="gold"
)
REPORT = shop_pod("report", requests="cpu: 100m, memory: 2Gi", limits="memory: 2Gi")


def test_exceeding_request_outweighs_priority(check_rule):
    assert check_rule("QOS402", GOLD + REPORT) == [
        (
            "note",
            "Pod shop/shop (priority 1000000, memory request 100Mi) at 4Gi on node n16 is "
            "evicted before 1 lower-priority workload: Pod shop/report (0).",
        )
    ]


def test_inversion_lists_first_lower_priority_pods(check_rule):
    others = "".join(
        shop_pod(
            f"report-{number}",
            requests="cpu: 100m, memory: 1Gi",
            limits="memory: 1Gi",
            priorityClassName=name,
        )
        for number, name in enumerate(("silver", "silver", "low", "silver", "silver"))
    )
    ((_, message),) = check_rule("QOS402", GOLD + REPORT + others)
    assert "before 6 lower-priority workloads" in message
    assert (
        "workloads: Pod shop/report-2 (-10), Pod shop/report (0), Pod shop/report-0 (1000), "
        "Pod shop/report-1 (1000) and 2 more."
    ) in message


def test_inversion_without_limit_uses_minimal_excess(check_rule):
    ((_, message),) = check_rule("QOS402", GOLD.replace(", limits: {memory: 4Gi}", "") + REPORT)
    assert "at 101Mi on node n16 is evicted" in message


@pytest.mark.parametrize(
    ("shop", "report"),
    [
        (GOLD.replace("4Gi", "100Mi"), REPORT),  # cannot exceed
        (GOLD, REPORT.replace("limits: {memory: 2Gi}", "limits: {memory: 3Gi}")),  # both can
        (GOLD, REPORT.replace("  containers", "  priorityClassName: gold\n  containers")),
        (GOLD.replace("gold", "low"), REPORT),  # low priority
        (GOLD.replace("gold", "system-node-critical"), REPORT),  # never evicted
        (
            GOLD,
            REPORT.replace(
                "  containers", "  priorityClassName: system-node-critical\n  containers"
            ),
        ),
        (GOLD.replace("requests: {cpu: 100m, memory: 100Mi}, ", ""), REPORT),  # request = limit
        (
            GOLD.replace("shop}", 'shop, annotations: {qoslint.dev/expect-outlives: "name=x"}}'),
            REPORT,
        ),
        (GOLD.replace("  containers", "  nodeSelector: {a: b}\n  containers"), REPORT),
        (GOLD.replace("gold", "unknown"), REPORT),
    ],
)
def test_inversion_requires_priority_burst_and_shared_node(check_rule, shop, report):
    assert check_rule("QOS402", shop + report) == []


def test_inversion_requires_node_profiles(check_rule):
    assert check_rule("QOS402", GOLD + REPORT, nodes="") == []


def test_sidecar_request_ignored_by_old_kubelet_is_not_inversion(check_rule):
    sidecar = (
        "  initContainers:\n  - name: s\n    image: i\n    restartPolicy: Always\n"
        "    resources: {requests: {memory: 200Mi}, limits: {memory: 200Mi}}\n"
    )
    shop = GOLD.replace("4Gi", "100Mi").replace("  containers", f"{sidecar}  containers")
    assert check_rule("QOS402", shop + REPORT, kubernetes="1.33") == []
    burst = shop.replace("memory: 100Mi}}", "memory: 1Gi}}")
    assert len(check_rule("QOS402", burst + REPORT, kubernetes="1.33")) == 1


def test_burst_ratio_applies_to_whole_pod(check_rule):
    ((_, message),) = check_rule("QOS403", GOLD)
    assert message == (
        "Pod shop/shop (priority 1000000) requests 100Mi of memory but can use 4Gi, over 2 times "
        "as much. help: Raise the memory request of container 'app' to its limit 4Gi. "
        "`qoslint explain` shows whether that fits the nodes. A smaller request with an equal "
        "limit is enough if it covers the real peak, which `qoslint snapshot` measures."
    )
    assert check_rule("QOS403", GOLD.replace("4Gi", "200Mi")) == []
    assert len(check_rule("QOS403", GOLD.replace("4Gi", "201Mi"))) == 1
    assert check_rule("QOS403", GOLD.replace("memory: 100Mi}, ", "memory: 0}, ")) == []


def test_burst_ratio_can_be_fractional(check_rule):
    options = ", options: {QOS403: {max-ratio: '1.5'}}"
    assert check_rule("QOS403", GOLD.replace("4Gi", "150Mi"), rules=options) == []
    ((_, message),) = check_rule("QOS403", GOLD.replace("4Gi", "151Mi"), rules=options)
    assert "can use 151Mi, over 1.5 times as much" in message


def test_reports_important_pod_without_priority(check_rule):
    ((_, message),) = check_rule("QOS304", shop_workload("db", "StatefulSet"))
    assert message.startswith("StatefulSet shop/db has no PriorityClass and runs at the default")
    ((_, message),) = check_rule(
        "QOS304", shop_workload("db", "StatefulSet", priorityClassName="low")
    )
    assert "has PriorityClass low and runs at priority -10, below the default of 0" in message


@pytest.mark.parametrize(
    "text",
    [
        shop_workload("db", "StatefulSet", priorityClassName="silver"),
        shop_workload("db", "StatefulSet", priorityClassName="unknown"),
        shop_workload("db"),
        shop_workload("db", "StatefulSet", annotations='qoslint.dev/expect-priority: ">=0"'),
    ],
)
def test_ignores_raised_unknown_or_expected_priority(check_rule, text):
    assert check_rule("QOS304", text) == []


DISK_TOLERATION = "[{key: node.kubernetes.io/disk-pressure, operator: Exists, effect: %s}]"


def test_node_name_causes_eviction_loop(check_rule):
    ((severity, message),) = check_rule(
        "QOS408", shop_workload("db", "StatefulSet", nodeName="worker-1")
    )
    assert severity == "note"
    assert message.startswith(
        "StatefulSet shop/db sets nodeName worker-1: under disk or PID pressure"
    )


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (
            shop_workload("a", tolerations=DISK_TOLERATION % "NoSchedule"),
            ["tolerates node.kubernetes.io/disk-pressure:"],
        ),
        (shop_workload("a", tolerations=DISK_TOLERATION % "NoExecute"), []),
        (
            shop_workload("a", tolerations="[{operator: Exists}]"),
            ["tolerates every taint:"],
        ),
        (shop_workload("a", "DaemonSet", tolerations="[{operator: Exists}]"), []),
        (
            shop_workload("a", "DaemonSet", tolerations=DISK_TOLERATION % "NoSchedule"),
            ["the kubelet still evicts"],
        ),
        (
            shop_workload("a", tolerations=(DISK_TOLERATION % '""').replace("disk", "memory")),
            [],
        ),
        (shop_pod("a", nodeName="worker-1"), []),
        (shop_workload("a", nodeName="w", priorityClassName="unknown"), []),
        (
            shop_workload("a", nodeName="w", priorityClassName="system-node-critical"),
            [],
        ),
    ],
)
def test_pressure_toleration_causes_eviction_loop(check_rule, text, expected):
    messages = [message for _, message in check_rule("QOS408", text)]
    assert len(messages) == len(expected)
    assert all(part in message for part, message in zip(expected, messages, strict=True))


def test_zero_replicas_cause_no_eviction_loop(check_rule):
    text = shop_workload("a", replicas=0, nodeName="w")
    assert check_rule("QOS408", text) == []


SLOW = shop_workload(
    "db", "StatefulSet", requests="cpu: 100m, memory: 1Gi", terminationGracePeriodSeconds=600
)
SOFT_EVICTION_NODE = (
    "{{name: soft, capacity: {{memory: 16Gi}}, kubelet: {{evictionSoft: {{memory.available: 1Gi}}, "
    "evictionSoftGracePeriod: {{memory.available: {grace}}}, evictionMaxPodGracePeriod: {most}}}}}"
)


def test_grace_period_message_groups_nodes(check_rule):
    nodes = f"{NODE}, {NODE.replace('16', '32')}, {SOFT_EVICTION_NODE.format(grace='1m', most=60)}"
    assert check_rule("QOS409", SLOW, nodes=nodes) == [
        (
            "warning",
            "StatefulSet shop/db has a 600s grace period, but eviction allows 1s (only hard "
            "thresholds) on n16 and n32; at most 60s (evictionMaxPodGracePeriod 60) on soft.",
        )
    ]


@pytest.mark.parametrize(
    ("grace", "max_grace", "expected"),
    [
        ("1m", 600, None),
        ("1m", 599, "at most 599s"),
        ("1m", 0, "at most 1s (evictionMaxPodGracePeriod 0)"),
        ("1m", -1, "at most 1s (evictionMaxPodGracePeriod -1)"),
        ("0s", 600, "1s (only hard thresholds)"),  # zero grace means hard
    ],
)
def test_kubelet_caps_soft_eviction_grace_period(check_rule, grace, max_grace, expected):
    findings = check_rule(
        "QOS409", SLOW, nodes=SOFT_EVICTION_NODE.format(grace=grace, most=max_grace)
    )
    assert [expected in message for _, message in findings] == ([] if expected is None else [True])


@pytest.mark.parametrize(
    ("text", "severities"),
    [
        (SLOW.replace("600", "30"), []),
        (SLOW.replace("StatefulSet", "Deployment"), []),
        (
            shop_pod("a", limits="cpu: 1, memory: 1Gi", terminationGracePeriodSeconds=31),
            ["note"],  # important only by its QoS class
        ),
        (
            shop_pod("a", priorityClassName="gold", terminationGracePeriodSeconds=31),
            ["warning"],
        ),
        (
            shop_pod(
                "a", priorityClassName="system-node-critical", terminationGracePeriodSeconds=31
            ),
            [],
        ),
    ],
)
def test_reports_grace_period_only_for_important_pods(check_rule, text, severities):
    findings = check_rule("QOS409", text, nodes=SOFT_EVICTION_NODE.format(grace="1m", most=10))
    assert [severity for severity, _ in findings] == severities


def test_node_without_thresholds_never_evicts(check_rule):
    node = (
        '{name: none, capacity: {memory: 16Gi}, kubelet: {evictionHard: {memory.available: "0%"}}}'
    )
    assert check_rule("QOS409", SLOW, nodes=node) == []
