"""Expectations end to end: messages, locations and numbers."""

import pytest

from tests.scenarios.builders import format_with_help, shop_pod

NODE = '{name: n16, capacity: {cpu: "8", memory: 16Gi}}'


PRIORITY_CLASS = (
    "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: high}\n"
    "value: 1000\ndescription: x\n---\n"
)
OUTLIVES = "qoslint.dev/expect-outlives: 'namespace=batch'"
PROTECTED = "qoslint.dev/expect-protected: 'true'"


@pytest.fixture
def check_expectations(repository):
    """Return a function that gives (code, severity, message) for expectation findings."""

    def check(text, *, nodes=NODE, config="", codes=("QOS401", "QOS313", "QOS905")):
        files = {
            ".qoslint.yaml": f"clusters: [{{name: c, paths: [.], nodes: [{nodes}]}}]\n{config}",
            "all.yaml": PRIORITY_CLASS + text,
        }
        report = repository.write(files).check()
        assert not report.failed_checks
        return [
            (finding.rule, str(finding.severity), format_with_help(finding))
            for finding in report.findings
            if finding.rule in codes
        ]

    return check


def test_counterexample_names_node_usage_and_sort_key(check_expectations):
    text = shop_pod("api", requests="memory: 512Mi", limits="memory: 900Mi", annotations=OUTLIVES)
    text += shop_pod("import", namespace="batch", requests="memory: 2Gi", limits="memory: 2Gi")
    assert check_expectations(text) == [
        (
            "QOS401",
            "error",
            "Pod shop/api at 900Mi (request 512Mi, priority 0) ranks before Pod batch/import at "
            "2Gi (request 2Gi, priority 0) if they share node n16: it exceeds its request and "
            "the other does not. help: Raise its priority above 0 and keep it within its "
            "requests. Other pods may be evicted before both.",
        )
    ]


def test_counterexample_without_limit_uses_minimal_excess(check_expectations):
    text = shop_pod("api", requests="memory: 512Mi", annotations=OUTLIVES)
    text += shop_pod("import", namespace="batch", requests="memory: 2Gi", limits="memory: 2Gi")
    ((_, _, message),) = check_expectations(text)
    assert "Pod shop/api at 513Mi (request 512Mi" in message


def test_counterexample_must_fit_on_node(check_expectations):
    text = shop_pod("api", requests="memory: 1Gi", limits="memory: 1Gi", annotations=OUTLIVES)
    text += shop_pod(
        "import",
        namespace="batch",
        requests="memory: 12Gi",
        limits="memory: 20Gi",
        priorityClassName="high",
    )
    # `import` is evicted first only above its 12Gi request; below that, `api` is.
    ((_, _, message),) = check_expectations(text)
    assert "it has lower priority. help: Raise its priority above 1000" in message


def test_ignores_pods_too_large_to_share_node(check_expectations):
    text = shop_pod("api", requests="memory: 9Gi", annotations=OUTLIVES)
    text += shop_pod("import", namespace="batch", requests="memory: 9Gi", limits="memory: 9Gi")
    assert check_expectations(text) == []


def test_tied_pods_can_be_evicted_in_either_order(check_expectations):
    text = shop_pod("api", limits="memory: 1Gi", annotations=OUTLIVES)
    # A pod uses at least one byte, which here is its whole request.
    text += shop_pod("import", namespace="batch", requests="memory: 1")
    ((_, _, message),) = check_expectations(text)
    assert "can rank before" in message
    assert "they are tied" in message


def test_no_memory_threshold_means_no_eviction_order(check_expectations):
    node = "{name: k3s, capacity: {memory: 16Gi}, kubelet: {evictionHard: {nodefs.available: 5%}}}"
    text = shop_pod("api", annotations=OUTLIVES)
    assert (
        check_expectations(
            text + shop_pod("import", namespace="batch", limits="memory: 1Gi"), nodes=node
        )
        == []
    )


def test_assumed_placement_reports_pairwise_order(check_expectations):
    node = '{name: n8, capacity: {cpu: "8", memory: 8Gi}, daemons: {memory: 1Gi}}'
    text = shop_pod("api", requests="memory: 512Mi", limits="memory: 900Mi", annotations=OUTLIVES)
    ((_, _, message),) = check_expectations(
        text + shop_pod("import", namespace="batch", limits="memory: 2Gi"), nodes=node
    )
    assert "ranks before Pod batch/import at 2Gi" in message
    assert ("Other pods must use enough to meet a threshold, and may be evicted first.") in message


@pytest.mark.parametrize("placement", ["count: 1", "pods: [{namespace: '*'}]"])
def test_known_placement_gives_unconditional_message(check_expectations, placement):
    node = f'{{name: n16, capacity: {{cpu: "8", memory: 16Gi}}, {placement}}}'
    text = shop_pod("api", requests="memory: 512Mi", limits="memory: 900Mi", annotations=OUTLIVES)
    text += shop_pod("import", namespace="batch", limits="memory: 2Gi")
    ((_, _, message),) = check_expectations(text, nodes=node)
    assert message.startswith("Pod shop/api at 513Mi")
    assert "is evicted before Pod batch/import at 2Gi (request 2Gi, priority 0) on node" in message
    assert "Other usage in this example: daemons at 13723Mi + 1 byte (assumed)." in message
    ((_, _, message),) = check_expectations(text, nodes=node.replace(placement, "count: 2"))
    assert "if they share node n16:" in message


def test_supports_pid_signal(check_expectations):
    kubelet = '{evictionHard: {pid.available: "100"}}'
    node = f"{{name: n16, capacity: {{memory: 16Gi, pid: 1000}}, kubelet: {kubelet}}}"
    config = (
        "expect:\n  - pods: {name: api}\n    outlives: {name: import}\n    signals: [memory, pid]\n"
    )
    text = shop_pod("api", limits="memory: 1Gi") + shop_pod("import", limits="memory: 2Gi")
    ((_, _, message),) = check_expectations(text, nodes=node, config=config)
    assert "Pod shop/api at 999 processes (priority 0)" in message
    assert "The expectation is expect[0] of .qoslint.yaml." in message


def test_unknown_filesystem_size_is_a_note(check_expectations):
    config = "expect:\n  - {pods: {name: api}, outlives: {name: import}, signals: [disk]}\n"
    ((_, severity, message),) = check_expectations(
        shop_pod("api") + shop_pod("import"), config=config
    )
    assert severity == "note"
    assert "capacity is unknown for nodefs.available of node n16" in message


def test_reports_selector_without_matches(check_expectations):
    ((_, severity, message),) = check_expectations(shop_pod("api", annotations=OUTLIVES))
    assert severity == "note"
    assert "matches no pod" in message


def test_unmatched_config_expectation_is_a_warning(repository):
    expected = "\n".join(
        f"- {{pods: {{name: {name}}}, protected: true}}" for name in ("worker", "wroker")
    )
    repository.write({".qoslint.yaml": f"expect:\n{expected}\n", "all.yaml": shop_pod("worker")})
    (finding,) = (item for item in repository.check().findings if item.rule == "QOS911")
    assert (str(finding.severity), finding.location.span.start.line) == ("warning", 3)
    assert finding.help == "Did you mean `name: worker`?"
    assert "QOS911" not in {item.rule for item in repository.check("all.yaml").findings}


def test_unknown_pod_is_a_note(check_expectations):
    text = shop_pod("api", limits="memory: 1Gi", priorityClassName="high", annotations=OUTLIVES)
    ((_, severity, message),) = check_expectations(
        text + shop_pod("import", namespace="batch", requests="memory: '${MEMORY}'")
    )
    assert severity == "note"
    assert "Pod batch/import: it depends on unknown input" in message


def test_skips_rejected_pod(check_expectations):
    text = shop_pod("api", requests="memory: 2Gi", limits="memory: 1Gi", annotations=PROTECTED)
    assert check_expectations(text) == []


def test_evictable_neighbors_do_not_violate_protection(check_expectations):
    text = shop_pod("store", limits="memory: 2Gi", annotations=PROTECTED)
    assert check_expectations(text + shop_pod("greedy", priorityClassName="high")) == []


@pytest.mark.parametrize(
    ("annotation", "value", "expected"),
    [
        (
            "expect-outlive",
            "name=x",
            "is not a known annotation. Did you mean qoslint.dev/expect-outlives?",
        ),
        ("expect-outlives", "name", "is 'name', which is not a selector such as namespace=batch"),
        ("expect-outlives", "nmae=x", "did you mean name?"),
        ("expect-priority", "1000", "is '1000', which is not a comparison such as >=1000."),
        ("expect-protected", "yes", "is 'yes', which is neither true nor false."),
        ("zzz", "1", "is not a known annotation. Valid keys:"),
    ],
)
def test_reports_invalid_annotation(check_expectations, annotation, value, expected):
    ((rule, severity, message),) = check_expectations(
        shop_pod("api", annotations=f"qoslint.dev/{annotation}: '{value}'")
    )
    assert (rule, severity) == ("QOS905", "error")
    assert expected in message


@pytest.mark.parametrize("value", ["${OUTLIVES}", "{{ .Values.outlives }}"])
def test_placeholder_is_not_invalid(check_expectations, value):
    text = shop_pod("api", annotations=f"qoslint.dev/expect-outlives: '{value}'")
    assert check_expectations(text) == []
