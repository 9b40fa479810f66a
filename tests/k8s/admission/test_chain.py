"""Admission changes, incomplete scopes and static pods."""

from __future__ import annotations

import random

import pytest

from qoslint.k8s.admission.chain import admit_pod, get_admission_warnings
from qoslint.k8s.admission.limit_ranges import (
    decode_limit_range,
    enforce_limit_ranges,
    merge_constraints,
)
from qoslint.k8s.admission.scope import AdmissionScope, load_scope
from qoslint.k8s.api.admission_outcome import (
    AdmissionCause,
    AdmissionChange,
    AdmissionRejection,
    AdmissionStage,
    RejectionReason,
    UnknownDependency,
)
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.workloads import decode_pod_spec
from tests.builders import build_pod_spec

CPU_AND_MEMORY = {"cpu": "1", "memory": "1Gi"}
HIGH = {"metadata": {"name": "high"}, "value": 1000, "globalDefault": True}
KATA = {"metadata": {"name": "kata"}, "handler": "h", "overhead": {"podFixed": {"cpu": "250m"}}}


def admit_spec(spec, *, version="1.36", complete=True, metadata=(), **objects):
    loaded = load_scope(resolve_features(version), complete=complete, **objects)
    assert not loaded.errors
    return admit_pod(decode_pod_spec(spec), loaded.scope, metadata)


def admit_single(spec, **options):
    (outcome,) = admit_spec(spec, **options)
    return outcome


def test_changes_are_recorded_in_order_with_causes():
    item = {"type": "Container", "max": {"memory": "2Gi"}}
    outcome = admit_single(
        build_pod_spec(limits={"cpu": "0.1m"}, runtimeClassName="kata"),
        limit_ranges=[{"metadata": {"name": "l"}, "spec": {"limits": [item]}}],
        priority_classes=[HIGH],
        runtime_classes=[KATA],
    )
    resources = ("containers", 0, "resources")
    from_max = AdmissionCause(0, "LimitRange", ("spec", "limits", 0, "max", "memory"))

    def priority_cause(key):
        return AdmissionCause(0, "PriorityClass", (key,))

    overhead = AdmissionCause(0, "RuntimeClass", ("overhead", "podFixed", "cpu"))
    assert outcome.changes == (
        AdmissionChange(AdmissionStage.DEFAULTS, (*resources, "requests", "cpu"), None, "1m"),
        AdmissionChange(AdmissionStage.DEFAULTS, (*resources, "limits", "cpu"), "100u", "1m"),
        AdmissionChange(
            AdmissionStage.LIMIT_RANGER, (*resources, "requests", "memory"), None, "2Gi", from_max
        ),
        AdmissionChange(
            AdmissionStage.LIMIT_RANGER, (*resources, "limits", "memory"), None, "2Gi", from_max
        ),
        AdmissionChange(
            AdmissionStage.PRIORITY,
            ("priorityClassName",),
            None,
            "high",
            priority_cause("globalDefault"),
        ),
        AdmissionChange(
            AdmissionStage.PRIORITY, ("priority",), None, "1000", priority_cause("value")
        ),
        AdmissionChange(
            AdmissionStage.PRIORITY,
            ("preemptionPolicy",),
            None,
            "PreemptLowerPriority",
            priority_cause("preemptionPolicy"),
        ),
        AdmissionChange(AdmissionStage.RUNTIME_CLASS, ("overhead", "cpu"), None, "250m", overhead),
    )
    assert outcome.admitted
    assert outcome.qos is QOSClass.GUARANTEED


def test_stated_priority_and_preemption_policy_are_not_changes():
    spec = build_pod_spec(priority=0, preemptionPolicy="PreemptLowerPriority")
    outcome = admit_single(spec)
    assert (outcome.admitted, outcome.changes) == (True, ())


@pytest.mark.parametrize(
    ("classes", "cause"), [([], None), ([HIGH], AdmissionCause(0, "PriorityClass", ("value",)))]
)
def test_conflicting_priority_points_at_the_class_if_there_is_one(classes, cause):
    (rejection,) = admit_single(build_pod_spec(priority=7), priority_classes=classes).rejections
    assert (rejection.path, rejection.cause) == (("priority",), cause)


def test_validation_rejects_request_above_defaulted_limit():
    item = {"type": "Container", "default": {"cpu": "1"}}
    outcome = admit_single(
        build_pod_spec(requests={"cpu": "2"}),
        limit_ranges=[{"metadata": {"name": "l"}, "spec": {"limits": [item]}}],
    )
    assert [rejection.stage for rejection in outcome.rejections] == [AdmissionStage.VALIDATION]


def test_missing_class_is_rejected_in_complete_scope():
    outcome = admit_single(build_pod_spec(priorityClassName="x"))
    assert outcome.rejections == (
        AdmissionRejection(
            AdmissionStage.PRIORITY,
            "no PriorityClass with name x was found",
            ("priorityClassName",),
            reason=RejectionReason.NO_PRIORITY_CLASS,
        ),
    )
    assert outcome.qos is None


@pytest.mark.parametrize(
    ("field", "kind"),
    [("priorityClassName", "PriorityClass"), ("runtimeClassName", "RuntimeClass")],
)
def test_missing_class_is_unknown_in_incomplete_scope(field, kind):
    outcome = admit_single(build_pod_spec(limits=CPU_AND_MEMORY, **{field: "x"}), complete=False)
    assert outcome.unknowns == (UnknownDependency(kind, "x", (field,)),)
    assert outcome.admitted is None
    assert outcome.qos is QOSClass.GUARANTEED


def test_pod_with_unknown_class_can_still_be_rejected():
    outcome = admit_single(
        build_pod_spec(limits={"cpu": "-1"}, priorityClassName="x"), complete=False
    )
    assert outcome.admitted is False


def test_overhead_with_unknown_runtime_class_is_not_rejected():
    spec = build_pod_spec(runtimeClassName="x", overhead={"cpu": "1"})
    assert admit_single(spec, complete=False).admitted is None


def test_system_classes_exist_in_every_scope():
    outcome = admit_single(build_pod_spec(priorityClassName="system-node-critical"))
    assert outcome.pod.priority == 2000001000


def test_lowest_global_default_wins():
    low = {"metadata": {"name": "low"}, "value": 1, "globalDefault": True}
    assert (
        admit_single(build_pod_spec(), priority_classes=[HIGH, low]).pod.priority_class_name
        == "low"
    )


def test_tied_global_defaults_give_separate_outcomes():
    twin = {**HIGH, "metadata": {"name": "twin"}, "preemptionPolicy": "Never"}
    outcomes = admit_spec(build_pod_spec(), priority_classes=[HIGH, twin])
    assert [(o.pod.priority_class_name, o.global_default) for o in outcomes] == [
        ("high", 0),
        ("twin", 1),
    ]


def test_a_runtime_class_merges_its_node_selector_and_tolerations():
    toleration = {"key": "kata", "operator": "Exists"}
    scheduling = {"nodeSelector": {"kata": "yes"}, "tolerations": [toleration]}
    spec = build_pod_spec(
        runtimeClassName="kata", nodeSelector={"disk": "ssd"}, tolerations=[toleration]
    )
    pod = admit_single(spec, runtime_classes=[KATA | {"scheduling": scheduling}]).pod
    assert pod.node_selector == (("disk", "ssd"), ("kata", "yes"))
    assert len(pod.tolerations) == 1


def test_rejects_node_selector_conflicting_with_runtime_class():
    spec = build_pod_spec(runtimeClassName="kata", nodeSelector={"kata": "no"})
    scheduling = {"nodeSelector": {"kata": "yes"}}
    (rejection,) = admit_single(
        spec, runtime_classes=[KATA | {"scheduling": scheduling}]
    ).rejections
    assert rejection.message == (
        "conflict: runtimeClass.scheduling.nodeSelector[kata] = yes; "
        "pod.spec.nodeSelector[kata] = no"
    )
    assert rejection.cause == AdmissionCause(
        0, "RuntimeClass", ("scheduling", "nodeSelector", "kata")
    )


def test_metadata_errors_apply_only_if_validation_is_reached():
    bad = (
        AdmissionRejection(
            AdmissionStage.VALIDATION, "metadata.name: Required value", ("metadata", "name")
        ),
    )
    assert admit_single(build_pod_spec(), metadata=bad).rejections == bad
    outcome = admit_single(build_pod_spec(priorityClassName="x"), metadata=bad)
    assert [rejection.stage for rejection in outcome.rejections] == [AdmissionStage.PRIORITY]


def test_invalid_scope_objects_are_excluded_and_reported():
    bad = {"metadata": {"name": "b"}, "value": 2 * 10**9}
    loaded = load_scope(resolve_features("1.36"), priority_classes=[bad, HIGH, {"value": "1"}])
    assert [item.name for item in loaded.scope.priority_classes] == ["high"]
    assert [(error.index, error.stage, error.path) for error in loaded.errors] == [
        (0, AdmissionStage.VALIDATION, ("value",)),
        (2, AdmissionStage.DECODE, ("value",)),
    ]


def test_priority_class_with_an_empty_preemption_policy_is_invalid():
    # The message is that of kube-apiserver 1.34.3.
    classes = [HIGH | {"preemptionPolicy": ""}]
    (error,) = load_scope(resolve_features("1.36"), priority_classes=classes).errors
    assert error.message == "preemptionPolicy: Required value"


def format_pod_level_resources(outcome):
    resources = outcome.pod.resources
    return {
        key: {name: str(quantity) for name, quantity in items.items()}
        for key, items in (("requests", resources.requests), ("limits", resources.limits))
    }


@pytest.mark.parametrize(
    ("version", "limits", "qos"),
    [("1.36", {}, QOSClass.BURSTABLE), ("1.37", CPU_AND_MEMORY, QOSClass.GUARANTEED)],
)
def test_pod_limits_default_to_container_totals_since_1_37(version, limits, qos):
    outcome = admit_single(
        build_pod_spec(limits=CPU_AND_MEMORY, resources={"requests": CPU_AND_MEMORY}),
        version=version,
    )
    assert format_pod_level_resources(outcome) == {"requests": CPU_AND_MEMORY, "limits": limits}
    assert outcome.qos is qos


@pytest.mark.parametrize(("version", "request_"), [("1.36", "2"), ("1.37", "1")])
def test_pod_level_defaults_include_limit_range_defaults_since_1_37(version, request_):
    item = {"type": "Container", "default": {"cpu": "1"}}
    outcome = admit_single(
        build_pod_spec(resources={"limits": {"cpu": "2"}}),
        version=version,
        limit_ranges=[{"metadata": {"name": "l"}, "spec": {"limits": [item]}}],
    )
    assert format_pod_level_resources(outcome)["requests"] == {"cpu": request_}


def test_pod_request_above_total_limits_raises_the_default_limit_in_1_37():
    spec = build_pod_spec(
        limits={"cpu": "1", "memory": "2Gi"}, resources={"requests": {"cpu": "2", "memory": "2Gi"}}
    )
    outcome = admit_single(spec, version="1.37")
    assert format_pod_level_resources(outcome)["limits"] == {"cpu": "2", "memory": "2Gi"}
    assert (outcome.admitted, outcome.qos) == (True, "Guaranteed")


@pytest.mark.parametrize(
    ("block", "requests", "limits"),
    [({}, {}, {}), ({"requests": {"cpu": "1"}}, {"cpu": "1"}, {"cpu": "2"})],
)
def test_pod_limit_defaults_to_the_larger_total_unless_the_block_is_empty_in_1_37(
    block, requests, limits
):
    # `pkg/api/pod/util.go DefaultPodLevelResources`
    spec = build_pod_spec(requests={"cpu": "1"}, limits={"cpu": "2"}, resources=block)
    outcome = admit_single(spec, version="1.37")
    assert format_pod_level_resources(outcome) == {"requests": requests, "limits": limits}


def test_pod_level_request_without_containers_is_rejected_in_1_37():
    spec = {"containers": [], "resources": {"requests": {"cpu": "1"}}}
    (rejection,) = admit_single(spec, version="1.37").rejections
    assert rejection.message == "spec.containers: Required value"


@pytest.mark.parametrize(
    ("version", "limits"),
    [("1.32", {}), ("1.33", {"hugepages-2Mi": "4Mi"}), ("1.34", {}), ("1.36", {})],
)
def test_a_pod_request_of_huge_pages_gets_the_containers_limit_in_1_33(version, limits):
    pages = {"memory": "1Gi", "hugepages-2Mi": "4Mi"}
    scope = AdmissionScope(resolve_features(version, {"PodLevelResources": True}))
    spec = build_pod_spec(limits=pages, resources={"requests": pages})
    (outcome,) = admit_pod(decode_pod_spec(spec), scope)
    assert format_pod_level_resources(outcome)["limits"] == limits


def test_a_pod_request_of_huge_pages_becomes_its_limit_in_1_37():
    requests = {"memory": "1Gi", "hugepages-2Mi": "8Mi"}
    limits = requests | {"hugepages-2Mi": "4Mi"}
    spec = build_pod_spec(limits=limits, resources={"requests": requests})
    outcome = admit_single(spec, version="1.37")
    assert (outcome.admitted, format_pod_level_resources(outcome)["limits"]) == (True, requests)


@pytest.mark.parametrize(
    ("version", "policy", "rejected"),
    [
        ("1.33", "Never", True),
        ("1.34", "Never", False),
        ("1.34", "Sometimes", False),
        ("1.35", "Never", False),
        ("1.35", "Sometimes", True),
    ],
)
def test_container_restart_policy_depends_on_version(version, policy, rejected):
    spec = build_pod_spec()
    spec["containers"][0]["restartPolicy"] = policy
    assert bool(admit_single(spec, version=version).rejections) is rejected


def test_warns_about_fractional_bytes():
    outcome = admit_single(build_pod_spec(limits={"memory": "400m"}))
    assert outcome.admitted
    texts = {warning.path[-2:]: warning.message for warning in get_admission_warnings(outcome)}
    assert texts["limits", "memory"] == (
        'spec.containers[0].resources.limits[memory]: fractional byte value "400m" is invalid, '
        "must be an integer"
    )


def test_merged_limit_ranges_admit_the_same_pods():
    rng, features, results = random.Random(1), resolve_features("1.36"), set()

    def draw():
        return {"memory": rng.choice(["-1", "0", "1", "1100m", "1900m", "2", "3", "10P", "9Ei"])}

    def draw_limit_range():
        field = rng.choice(["min", "max", "maxLimitRequestRatio"])
        item = {"type": rng.choice(["Pod", "Container"]), field: draw()}
        return decode_limit_range({"spec": {"limits": [item]}})

    for _ in range(1000):
        pod = decode_pod_spec(build_pod_spec(requests=draw(), limits=draw()))
        ranges = draw_limit_range(), draw_limit_range()
        merged = merge_constraints(ranges)
        is_rejected = any(enforce_limit_ranges(pod, ranges, features))
        assert any(enforce_limit_ranges(pod, merged, features)) is is_rejected
        results.add((len(merged), is_rejected))
    assert len(results) == 4
