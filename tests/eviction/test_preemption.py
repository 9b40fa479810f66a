"""Preemption by priority."""

import pytest

from qoslint.eviction.preemption import can_preempt, compute_preemption_order
from qoslint.k8s.api.pod import Container, Pod


def priority_pod(priority, policy="PreemptLowerPriority", **fields):
    containers = (Container("a"),)
    return Pod(containers, priority=priority, preemption_policy=policy, **fields)


@pytest.mark.parametrize(
    ("preemptor", "other", "expected"),
    [
        (priority_pod(10), priority_pod(9), True),
        (priority_pod(10), priority_pod(10), False),
        (priority_pod(9), priority_pod(10), False),
        (priority_pod(10, "Never"), priority_pod(0), False),
        (priority_pod(10), priority_pod(0, "Never"), True),
        (priority_pod(0), priority_pod(-1), True),
        (priority_pod(2_000_001_000), priority_pod(2_000_000_000), True),
    ],
)
def test_preemption_needs_higher_priority_and_preempting_policy(preemptor, other, expected):
    assert can_preempt(preemptor, other) is expected


def test_levels_are_sorted_and_contain_each_pod_once():
    order = compute_preemption_order(
        [
            priority_pod(0),
            priority_pod(100),
            priority_pod(0, "Never"),
            priority_pod(100, "Never"),
            priority_pod(2_000_000_000),
        ]
    )
    assert order.levels == ((2_000_000_000, (4,)), (100, (1, 3)), (0, (0, 2)))
    assert order.critical == (4,)


def test_never_policy_is_listed_only_above_lowest_priority():
    assert compute_preemption_order([priority_pod(5, "Never"), priority_pod(5)]).never == ()
    assert compute_preemption_order([priority_pod(5, "Never"), priority_pod(4, "Never")]).never == (
        0,
    )


def test_static_pod_is_critical_at_any_priority():
    assert compute_preemption_order(
        [priority_pod(None, static=True), priority_pod(3)]
    ).critical == (0,)


def test_empty_node_has_no_levels():
    assert compute_preemption_order([]).levels == ()
