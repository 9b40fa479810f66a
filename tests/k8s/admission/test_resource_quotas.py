"""ResourceQuota validation, scopes and enforcement for a single pod."""

from __future__ import annotations

import pytest

from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.admission.resource_quotas import (
    compute_quota_usage,
    decode_resource_quota,
    enforce_quotas,
    is_pod_quota_key,
)
from qoslint.k8s.admission.scope import load_scope
from qoslint.k8s.api.admission_outcome import AdmissionCause, AdmissionStage
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.workloads import decode_pod_spec
from tests.builders import build_containers, build_pod_spec

CPU_AND_MEMORY = {"cpu": "1", "memory": "1Gi"}


def make_quota(hard, **spec):
    return {"metadata": {"name": "q"}, "spec": {"hard": hard, **spec}}


def get_rejections(spec, *quotas, version="1.36", **objects):
    loaded = load_scope(resolve_features(version), quotas=quotas, **objects)
    assert not loaded.errors
    (outcome,) = admit_pod(decode_pod_spec(spec), loaded.scope)
    assert all(rejection.stage is AdmissionStage.RESOURCE_QUOTA for rejection in outcome.rejections)
    return outcome.rejections


def get_messages(spec, *quotas, **options):
    return [rejection.message for rejection in get_rejections(spec, *quotas, **options)]


def test_every_container_must_declare_tracked_resources():
    spec = build_pod_spec(
        *build_containers({"requests": {"cpu": "1"}}, {}, {"limits": {"memory": "1Gi"}})
    )
    assert get_messages(spec, make_quota({"cpu": "9", "limits.memory": "9Gi", "pods": "9"})) == [
        "failed quota: q: must specify cpu for: c1,c2; limits.memory for: c0,c1"
    ]


def test_init_containers_count_as_well():
    init = [{"name": "i0", "image": "i"}]
    spec = build_pod_spec(*build_containers({"requests": {"cpu": "1"}}), initContainers=init)
    (rejection,) = get_rejections(spec, make_quota({"requests.cpu": "9"}))
    assert rejection.message == "failed quota: q: must specify requests.cpu for: i0"
    assert rejection.path == ("initContainers", 0, "resources", "requests", "cpu")
    assert rejection.cause == AdmissionCause(0, "ResourceQuota", ("spec", "hard", "requests.cpu"))


@pytest.mark.parametrize(
    "key",
    ["ephemeral-storage", "requests.example.com/gpu", "hugepages-2Mi", "pods", "count/pods"],
)
def test_only_cpu_and_memory_are_required(key):
    assert get_messages(build_pod_spec(), make_quota({key: "1"})) == []


def test_an_explicit_zero_satisfies_a_quota():
    assert get_messages(build_pod_spec(requests={"cpu": "0"}), make_quota({"cpu": "1"})) == []


def test_limit_range_defaults_satisfy_quota():
    item = {"type": "Container", "default": CPU_AND_MEMORY}
    limits = [{"metadata": {"name": "l"}, "spec": {"limits": [item]}}]
    quota = make_quota({"cpu": "2", "limits.memory": "2Gi"})
    assert get_messages(build_pod_spec(), quota, limit_ranges=limits) == []


@pytest.mark.parametrize(("version", "rejected"), [("1.33", True), ("1.34", False)])
def test_pod_level_resources_exempt_containers(version, rejected):
    spec = build_pod_spec(resources={"requests": CPU_AND_MEMORY, "limits": CPU_AND_MEMORY})
    assert bool(get_messages(spec, make_quota({"cpu": "2"}), version=version)) is rejected


def test_pod_level_resources_exempt_nothing_if_their_gate_is_disabled():
    # `pods.go Constraints` checks the gate itself.
    pod = decode_pod_spec(build_pod_spec(resources={"requests": CPU_AND_MEMORY}))
    quota = decode_resource_quota(make_quota({"cpu": "2"}))
    (rejection,) = enforce_quotas(pod, QOSClass.BEST_EFFORT, [quota], resolve_features("1.33"))
    assert rejection.message == "failed quota: q: must specify cpu for: app"


def test_missing_request_is_reported_instead_of_an_exceeded_quota():
    # `controller.go CheckRequest` returns at the first error of `Constraints`.
    assert get_messages(build_pod_spec(), make_quota({"cpu": "1", "pods": "0"})) == [
        "failed quota: q: must specify cpu for: app"
    ]


def test_rejects_pod_that_alone_exceeds_quota():
    spec = build_pod_spec(*build_containers({"requests": {"cpu": "3"}}, {"requests": {"cpu": "2"}}))
    (rejection,) = get_rejections(spec, make_quota({"requests.cpu": "4", "pods": "9"}))
    assert rejection.message == (
        "exceeded quota: q, requested: requests.cpu=5, used: requests.cpu=0, "
        "limited: requests.cpu=4"
    )
    assert rejection.cause == AdmissionCause(0, "ResourceQuota", ("spec", "hard", "requests.cpu"))


@pytest.mark.parametrize(
    ("fields", "path"),
    [
        ({}, ("containers", 1, "resources", "limits", "cpu")),
        ({"resources": {"limits": {"cpu": "9"}}}, ("resources", "limits", "cpu")),
    ],
)
def test_exceeded_quota_for_limits_points_at_the_largest_limit(fields, path):
    containers = build_containers(
        {"requests": {"cpu": "2"}, "limits": {"cpu": "2"}},
        {"requests": {"cpu": "1"}, "limits": {"cpu": "3"}},
    )
    spec = build_pod_spec(*containers, **fields)
    (rejection,) = get_rejections(spec, make_quota({"limits.cpu": "4"}))
    assert rejection.path == path


def test_huge_pages_and_extended_resources_count_only_as_requests():
    # `pods.go podComputeUsageHelper`. Only huge pages also count without the prefix.
    amounts = {"hugepages-2Mi": "4Mi", "example.com/gpu": "2"}
    pod = decode_pod_spec(build_pod_spec(requests=amounts, limits=amounts))
    usage = compute_quota_usage(pod, resolve_features("1.36"))
    assert {key: str(quantity) for key, quantity in usage.items()} == {
        "pods": "1",
        "count/pods": "1",
        "hugepages-2Mi": "4Mi",
        "requests.hugepages-2Mi": "4Mi",
        "requests.example.com/gpu": "2",
    }


@pytest.mark.parametrize(("key", "counts"), [("requests.cpu", True), ("requests.storage", False)])
def test_pods_count_toward_compute_requests_but_not_storage(key, counts):
    # `pods.go podResources`
    assert is_pod_quota_key(key) is counts


def test_overhead_counts_towards_a_quota():
    kata = {"metadata": {"name": "kata"}, "handler": "h", "overhead": {"podFixed": {"cpu": "1"}}}
    spec = build_pod_spec(requests={"cpu": "1"}, runtimeClassName="kata")
    assert get_messages(spec, make_quota({"cpu": "1"}), runtime_classes=[kata]) == [
        "exceeded quota: q, requested: cpu=2, used: cpu=0, limited: cpu=1"
    ]


def test_zero_pod_quota_rejects_every_pod():
    assert get_messages(build_pod_spec(), make_quota({"pods": "0"})) == [
        "exceeded quota: q, requested: pods=1, used: pods=0, limited: pods=0"
    ]


PRIORITY = {"scopeName": "PriorityClass"}
EXPRESSIONS = "spec.scopeSelector.matchExpressions"
HIGH = [{"metadata": {"name": "high"}, "value": 1000}]


def make_scope_selector(**requirement):
    return {"scopeSelector": {"matchExpressions": [requirement]}}


@pytest.mark.parametrize(
    ("scope", "fields", "matches"),
    [
        ({"scopes": ["BestEffort"]}, {}, True),
        ({"scopes": ["NotBestEffort"]}, {}, False),
        ({"scopes": ["Terminating"]}, {"activeDeadlineSeconds": 5}, True),
        ({"scopes": ["Terminating"]}, {}, False),
        ({"scopes": ["NotTerminating"]}, {}, True),
        ({"scopes": ["NotTerminating", "BestEffort"]}, {"activeDeadlineSeconds": 5}, False),
        ({"scopes": ["PriorityClass"]}, {"priorityClassName": "high"}, True),
        ({"scopes": ["PriorityClass"]}, {}, False),
        (
            make_scope_selector(**PRIORITY, operator="In", values=["high"]),
            {"priorityClassName": "high"},
            True,
        ),
        (
            make_scope_selector(**PRIORITY, operator="In", values=["low"]),
            {"priorityClassName": "high"},
            False,
        ),
        (make_scope_selector(**PRIORITY, operator="NotIn", values=["high"]), {}, True),
        # For kube-apiserver 1.34.3, a pod without a class does not have the name "".
        (make_scope_selector(**PRIORITY, operator="In", values=[""]), {}, False),
        (make_scope_selector(**PRIORITY, operator="NotIn", values=[""]), {}, True),
        (make_scope_selector(**PRIORITY, operator="DoesNotExist"), {}, True),
        (make_scope_selector(scopeName="BestEffort", operator="Exists"), {}, True),
        ({"scopes": ["CrossNamespacePodAffinity"]}, {}, False),
    ],
)
def test_quota_applies_only_to_pods_in_scope(scope, fields, matches):
    spec = build_pod_spec(**fields)
    rejected = get_messages(spec, make_quota({"pods": "0"}, **scope), priority_classes=HIGH)
    assert bool(rejected) is matches


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        ({"hard": {"cpu": "-1"}}, 'spec.hard[cpu]: Invalid value: "-1": must be greater than'),
        ({"hard": {"cpus": "1"}}, 'spec.hard[cpus]: Invalid value: "cpus": must be a standard'),
        ({"hard": {"pods": "1.5"}}, 'spec.hard[pods]: Invalid value: "1500m": must be an integer'),
        (
            {"hard": {"cpu": "1"}, "scopes": ["BestEffort"]},
            'spec.scopes: Invalid value: ["BestEffort"]: unsupported scope applied to resource',
        ),
        (
            {"hard": {}, "scopes": ["Terminating", "NotTerminating"]},
            'spec.scopes: Invalid value: ["Terminating","NotTerminating"]: conflicting scopes',
        ),
        # The remaining messages are those of kube-apiserver 1.34.3.
        (
            make_scope_selector(scopeName="Other", operator="Exists"),
            f'{EXPRESSIONS}.scopeName: Invalid value: "Other": unsupported scope',
        ),
        (
            make_scope_selector(**PRIORITY, operator="In"),
            f"{EXPRESSIONS}.values: Required value: must be at least one value",
        ),
        (
            make_scope_selector(**PRIORITY, operator="Exists", values=["high"]),
            f'{EXPRESSIONS}.values: Invalid value: ["high"]: must be no value',
        ),
    ],
)
def test_invalid_quota_is_excluded_and_reported(spec, message):
    bad = {"metadata": {"name": "q"}, "spec": spec}
    loaded = load_scope(resolve_features("1.36"), quotas=[bad, make_quota({"pods": "1"})])
    assert len(loaded.scope.quotas) == 1
    assert {error.index for error in loaded.errors} == {0}
    assert loaded.errors[0].message.startswith(message)


def test_scope_selector_must_allow_each_resource():
    # As reported by kube-apiserver 1.34.3.
    selector = make_scope_selector(scopeName="BestEffort", operator="Exists")
    quota = make_quota({"cpu": "1"}, **selector)
    (error,) = load_scope(resolve_features("1.36"), quotas=[quota]).errors
    assert error.message.endswith(": unsupported scope applied to resource")


@pytest.mark.parametrize(
    ("version", "key", "expected"),
    [
        ("1.33", "requests.storage", []),
        ("1.33", "persistentvolumeclaims", []),
        ("1.33", "count/pods", []),
        ("1.33", "pods", ["unsupported scope applied to resource"]),
        ("1.33", "limits.memory", ["unsupported scope applied to resource"]),
        ("1.32", "requests.storage", ["unsupported scope"]),
    ],
)
def test_volume_scope_applies_only_to_claims_since_1_33(version, key, expected):
    quota = make_quota({key: "1"}, scopes=["VolumeAttributesClass"])
    errors = load_scope(resolve_features(version), quotas=[quota]).errors
    assert [error.message.rpartition(": ")[2] for error in errors] == expected


def test_only_the_exceeded_quota_of_several_rejects():
    quotas = [make_quota({"cpu": "9"}), make_quota({"cpu": "500m"}), make_quota({"cpu": "2"})]
    (rejection,) = get_rejections(build_pod_spec(requests={"cpu": "1"}), *quotas)
    assert rejection.message.endswith("limited: cpu=500m")
