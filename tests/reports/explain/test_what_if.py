"""The before/after comparison of `qoslint explain --what-if`."""

from __future__ import annotations

import pytest

from qoslint.core.style import Style
from qoslint.reports.explain.text.workload import render_explanation
from tests.reports.explain.builders import build_explanation, explain_manifest, make_pod

PRIORITY_CLASS = """
    apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: batch-low}
    value: -100
    preemptionPolicy: Never
    ---"""
LIMIT_RANGE = """
    apiVersion: v1
    kind: LimitRange
    metadata: {name: d}
    spec: {limits: [{type: Container, default: {cpu: 500m, memory: 512Mi}}]}
    ---"""


def explain_what_if(repository, text, *what_if):
    """Return the lines of the comparison with whitespace collapsed."""
    return [
        " ".join(line.split())
        for line in explain_manifest(repository, text, what_if=what_if).splitlines()
    ]


def test_priority_class_also_changes_preemption_policy(repository):
    lines = explain_what_if(
        repository, PRIORITY_CLASS + make_pod("{}"), "priorityClassName=batch-low"
    )
    assert "Priority: 0 -> -100 (PriorityClass batch-low)" in lines
    assert "preemptionPolicy PreemptLowerPriority Never" in lines
    lines = explain_what_if(repository, PRIORITY_CLASS + make_pod("{}"), "requests.memory=1Gi")
    assert not [line for line in lines if line.startswith(("preemptionPolicy", "cpu."))]


def test_a_cpu_request_changes_shares_and_weight_by_the_cgroup_version(repository):
    lines = explain_what_if(repository, make_pod("{requests: {cpu: 100m}}"), "requests.cpu=1")
    assert "cpu.shares of app 102 1024" in lines
    assert "cpu.weight of the pod 4 39" in lines
    assert "cpu.shares of the pod 102 1024" in lines


def test_identical_nodes_share_a_row(repository):
    config = "nodes: [{name: a, capacity: {memory: 1Gi}}, {name: b, capacity: {memory: 2Gi}}]"
    repository.write({".qoslint.yaml": config, "a.yaml": make_pod("{requests: {cpu: 100m}}")})
    text = explain_unwrapped(repository, "requests.cpu=1")
    assert "cpu.shares of app 102 1024" in text
    assert "cpu.weight of the pod 4 39" in text


def explain_unwrapped(repository, *what_if):

    document = build_explanation(repository.root, "p", *what_if)
    return " ".join(render_explanation(document, Style(verbosity=1)).split())


def test_same_value_is_shown_as_unchanged(repository):
    lines = explain_what_if(
        repository, make_pod("{requests: {memory: 1Gi}}"), "requests.memory=1Gi"
    )
    assert "- app: requests.memory 1Gi (unchanged) (a.yaml:7)" in lines


@pytest.mark.parametrize("resources", ["{}", "{requests: {cpu: 700m}}"])
def test_rejected_pod_has_no_values(repository, resources):
    lines = explain_what_if(repository, LIMIT_RANGE + make_pod(resources), "requests.memory=1Gi")
    assert lines[2].endswith(" rejected")
    assert "VALUE BEFORE AFTER" not in lines


def test_previously_rejected_pod_shows_only_new_values(repository):
    lines = explain_what_if(
        repository, LIMIT_RANGE + make_pod("{requests: {cpu: 700m}}"), "limits.cpu=1"
    )
    assert lines[2] == "QoS class: rejected -> Burstable"
    assert "cpu.weight of the pod - 28" in lines


def test_distinguishes_new_from_existing_rejections(repository):
    text = LIMIT_RANGE + make_pod("{requests: {cpu: 700m, memory: 64Mi}}")
    lines = explain_what_if(repository, text, "requests.memory=1Gi")
    assert "QoS class: rejected" in lines
    (old,) = (line for line in lines if line.startswith("- (as before) Validation: "))
    (new,) = (line for line in lines if line.startswith("- Validation: "))
    assert "cpu limit of 500m" in old
    assert "memory limit of 512Mi (a.yaml:12; limits.memory 512Mi from LimitRange default/d," in new
    lines = explain_what_if(repository, text, "requests.memory=128Mi")
    assert "QoS class: rejected" in lines


def test_first_rejection_is_not_marked_as_new(repository):
    lines = explain_what_if(
        repository, PRIORITY_CLASS + make_pod("{}"), "priorityClassName=batch-lo"
    )
    (line,) = (line for line in lines if line.startswith("- Priority: "))
    assert line.endswith("; did you mean 'batch-low'?")


def test_quotes_api_server_warning(repository):
    quoted = 'spec.containers[0].resources.requests[memory]: fractional byte value "1500m" is'
    lines = explain_what_if(repository, make_pod("{}"), "requests.memory=1500m")
    assert [line for line in lines if line.startswith(f"Warning: {quoted}")]
    lines = explain_what_if(repository, make_pod("{requests: {memory: 1500m}}"), "requests.cpu=1")
    assert [line for line in lines if line.startswith(f"Warning (as before): {quoted}")]


def test_init_container_is_labeled_in_every_row(repository):
    text = make_pod("{}").replace(
        "containers:", "initContainers: [{name: setup, image: x}]\n      containers:"
    )
    lines = explain_what_if(repository, text, "setup:requests.memory=1Gi")
    assert "- setup (init): requests.memory unset -> 1Gi (a.yaml:6)" in lines
    assert "oom_score_adj of setup (init) 1000 875..938" in lines
