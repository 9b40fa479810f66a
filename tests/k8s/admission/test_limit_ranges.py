"""Validation of LimitRanges, their conflicts, and the causes of defaults and rejections."""

from __future__ import annotations

import math
import time

import pytest

from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.admission.limit_ranges import (
    MAX_LIMIT_RANGE_ORDERS,
    compute_limit_range_totals,
    decode_limit_range,
    enforce_limit_ranges,
    find_conflicting_defaults,
    find_distinct_orders,
    format_go_float,
    merge_constraints,
    validate_limit_range,
)
from qoslint.k8s.admission.scope import load_scope
from qoslint.k8s.api.admission_outcome import AdmissionCause, AdmissionStage, UnknownDependency
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.workloads import decode_pod_spec
from tests.builders import build_containers, build_pod_spec

BEST_EFFORT_SPEC = {"containers": [{"name": "c", "image": "i"}]}


def make_limit_range(**lists):
    item = {"type": "Container", **lists}
    return {"metadata": {"name": "l"}, "spec": {"limits": [item]}}


def admit_spec(*limit_ranges, spec=BEST_EFFORT_SPEC):
    loaded = load_scope(resolve_features("1.36"), limit_ranges=limit_ranges)
    assert not loaded.errors
    return admit_pod(decode_pod_spec(spec), loaded.scope)


def format_limits(outcome):
    return {name: str(q) for name, q in outcome.pod.containers[0].resources.limits.items()}


def get_causes(outcome):
    return {
        change.path[-2:]: change.cause
        for change in outcome.changes
        if change.stage is AdmissionStage.LIMIT_RANGER
    }


def test_conflicting_defaults_give_two_outcomes_input_order_first():
    first, second = admit_spec(
        make_limit_range(default={"memory": "1Gi"}), make_limit_range(default={"memory": "2Gi"})
    )
    assert [format_limits(first), format_limits(second)] == [{"memory": "1Gi"}, {"memory": "2Gi"}]
    assert [first.limit_range_order, second.limit_range_order] == [(0, 1), (1, 0)]


def test_order_can_change_qos_class():
    both = {"cpu": "1", "memory": "1Gi"}
    outcomes = admit_spec(
        make_limit_range(default=both),
        make_limit_range(default=both, defaultRequest={"cpu": "100m"}),
    )
    assert [outcome.qos for outcome in outcomes] == [QOSClass.GUARANTEED, QOSClass.BURSTABLE]


def test_order_is_irrelevant_for_disjoint_resources():
    (outcome,) = admit_spec(
        make_limit_range(default={"memory": "1Gi"}), make_limit_range(default={"cpu": "1"})
    )
    assert format_limits(outcome) == {"cpu": "1", "memory": "1Gi"}


def test_equal_defaults_do_not_conflict():
    limit_range = decode_limit_range(make_limit_range(default={"cpu": "1"}))
    assert find_conflicting_defaults([limit_range, limit_range]) == {}


def test_only_container_items_give_defaults():
    # `admission.go defaultContainerResourceRequirements` skips the other types.
    ranges = (make_limit_range(type="example.com/disk", default={"cpu": n}) for n in "12")
    (outcome,) = admit_spec(*ranges)
    assert format_limits(outcome) == {}


def test_equal_values_that_print_differently_are_two_outcomes():
    binary, decimal = "1Gi", "1073741824"
    outcomes = admit_spec(
        make_limit_range(default={"memory": binary}), make_limit_range(default={"memory": decimal})
    )
    assert [format_limits(outcome) for outcome in outcomes] == [
        {"memory": binary},
        {"memory": decimal},
    ]


def test_order_is_irrelevant_if_no_default_applies():
    spec = {"containers": [{"name": "c", "image": "i", "resources": {"limits": {"cpu": "1"}}}]}
    assert len(admit_spec(*(make_limit_range(default={"cpu": n}) for n in "234"), spec=spec)) == 1


def test_resources_of_one_limit_range_stay_together():
    outcomes = admit_spec(
        make_limit_range(default={"cpu": "1", "memory": "1Gi"}),
        make_limit_range(default={"cpu": "2", "memory": "2Gi"}),
    )
    assert [format_limits(outcome) for outcome in outcomes] == [
        {"cpu": "1", "memory": "1Gi"},
        {"cpu": "2", "memory": "2Gi"},
    ]


def test_overlapping_limit_ranges_give_all_reachable_combinations():
    outcomes = admit_spec(
        make_limit_range(default={"cpu": "1"}),
        make_limit_range(default={"cpu": "2", "memory": "2Gi"}),
        make_limit_range(default={"memory": "3Gi"}),
    )
    assert {tuple(format_limits(outcome).values()) for outcome in outcomes} == {
        ("1", "2Gi"),
        ("1", "3Gi"),
        ("2", "2Gi"),
        ("2", "3Gi"),
    }


def test_too_many_orders_are_reported_as_unknown():
    many = (
        make_limit_range(default={"cpu": str(n)}) for n in range(1, MAX_LIMIT_RANGE_ORDERS + 10)
    )
    outcomes = admit_spec(*many)
    assert len(outcomes) == MAX_LIMIT_RANGE_ORDERS
    assert outcomes[0].unknowns == (UnknownDependency("LimitRange", "order", ()),)


def test_search_that_is_too_large_is_incomplete_even_with_few_orders():
    count = MAX_LIMIT_RANGE_ORDERS - 1
    slots = [("limits", f"example.com/r{n}") for n in range(400)]
    conflicts = {index: dict.fromkeys(slots, str(index)) for index in range(count)}
    ranges = [decode_limit_range({})] * count
    assert not find_distinct_orders(decode_pod_spec(BEST_EFFORT_SPEC), ranges, conflicts).complete


def test_hundreds_of_conflicting_limit_ranges_are_fast():
    names = [f"example.com/r{n}" for n in range(60)]
    ranges = [
        make_limit_range(default={name: str(n + k) for k, name in enumerate(names)})
        for n in range(1, 200)
    ]
    start = time.process_time()
    admit_spec(*ranges)
    assert time.process_time() - start < 5


@pytest.mark.parametrize(
    ("lists", "limit_from", "request_from"),
    [
        ({"max": {"cpu": "1"}}, "max", "max"),
        ({"default": {"cpu": "1"}, "max": {"cpu": "2"}}, "default", "default"),
        ({"max": {"cpu": "1"}, "defaultRequest": {"cpu": "1"}}, "max", "defaultRequest"),
        ({"min": {"cpu": "1"}, "max": {"cpu": "1"}}, "max", "max"),
        ({"min": {"cpu": "1"}}, None, "min"),
    ],
)
def test_a_derived_default_points_at_the_key_that_was_authored(lists, limit_from, request_from):
    (outcome,) = admit_spec(make_limit_range(**lists))
    path = ("spec", "limits", 0)
    expected = {("requests", "cpu"): AdmissionCause(0, "LimitRange", (*path, request_from, "cpu"))}
    if limit_from:
        expected["limits", "cpu"] = AdmissionCause(0, "LimitRange", (*path, limit_from, "cpu"))
    assert get_causes(outcome) == expected


def test_each_violation_is_rejected_with_field_path():
    spec = {
        "containers": [
            {"name": "c", "image": "i", "resources": {"limits": {"cpu": "4", "memory": "1Mi"}}}
        ]
    }
    bounds = make_limit_range(max={"cpu": "2"}, min={"memory": "2Mi"})
    (outcome,) = admit_spec(bounds, spec=spec)
    resources = ("containers", 0, "resources")
    assert [(r.path, r.cause.path, r.message) for r in outcome.rejections] == [
        (
            (*resources, "requests", "memory"),
            ("spec", "limits", 0, "min", "memory"),
            "minimum memory usage per Container is 2Mi, but request is 1Mi",
        ),
        (
            (*resources, "limits", "cpu"),
            ("spec", "limits", 0, "max", "cpu"),
            "maximum cpu usage per Container is 2, but limit is 4",
        ),
    ]


@pytest.mark.parametrize(
    ("item", "expected"),
    [
        ({"type": "example.com/disk"}, []),
        ({"type": "example.com/disk", "default": {"example.com/gpu": "1"}}, []),
        (
            {"type": "Pod", "max": {"storage": "1"}},
            ["must be a standard resource for containers"],
        ),
        (
            {
                "type": "Pod",
                "min": {"cpu": "0"},
                "max": {"cpu": "-1"},
                "maxLimitRequestRatio": {"cpu": "2"},
            },
            ["min value 0 is greater than max value -1", "ratio 2 is greater than max/min = -Inf"],
        ),
    ],
)
def test_unusual_items_are_validated_as_by_the_api_server(item, expected):
    # The results are those of kube-apiserver 1.34.3.
    errors = validate_limit_range(decode_limit_range(make_limit_range(**item)))
    assert [str(error).rpartition(": ")[2] for error in errors] == expected


def test_positive_infinity_has_a_sign_as_in_go():
    assert format_go_float(math.inf) == "+Inf"


@pytest.mark.parametrize(
    ("lists", "resources"),
    [
        # `limitRequestRatioConstraint` compares whole numbers if thousandths would overflow.
        (
            {"maxLimitRequestRatio": {"cpu": "10P"}},
            {"requests": {"cpu": "1"}, "limits": {"cpu": "2"}},
        ),
        # `maxConstraint` does not treat a missing request as zero.
        ({"max": {"cpu": "-1"}}, {"limits": {"cpu": "-2"}}),
    ],
)
def test_extreme_bound_accepts_amounts_within_it(lists, resources):
    pod = decode_pod_spec(build_pod_spec(**resources))
    limit_range = decode_limit_range(make_limit_range(**lists))
    assert list(enforce_limit_ranges(pod, [limit_range], resolve_features("1.36"))) == []


def test_merged_container_maximum_does_not_limit_the_pod():
    ranges = tuple(decode_limit_range(make_limit_range(max={"cpu": n})) for n in "12")
    resources = {"limits": {"cpu": "1"}}
    pod = decode_pod_spec(build_pod_spec(*build_containers(resources, resources)))
    merged = merge_constraints(ranges)
    assert list(enforce_limit_ranges(pod, merged, resolve_features("1.36"))) == []


@pytest.mark.parametrize(("version", "total"), [("1.33", "1"), ("1.34", "2")])
def test_pod_level_limit_replaces_the_total_since_1_34(version, total):
    # `admission.go podLimits` checks the gate PodLevelResources.
    pod = decode_pod_spec(build_pod_spec(limits={"cpu": "1"}, resources={"limits": {"cpu": "2"}}))
    _, limits = compute_limit_range_totals(pod, resolve_features(version))
    assert str(limits["cpu"]) == total
