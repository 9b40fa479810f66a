"""ResourceQuota validation, scopes and enforcement for a single pod."""

from __future__ import annotations

import pytest

from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.admission.scope import load_scope
from qoslint.k8s.api.admission_outcome import AdmissionCause, AdmissionStage
from qoslint.k8s.api.features import resolve_features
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


def test_rejects_pod_that_alone_exceeds_quota():
    spec = build_pod_spec(*build_containers({"requests": {"cpu": "3"}}, {"requests": {"cpu": "2"}}))
    (rejection,) = get_rejections(spec, make_quota({"requests.cpu": "4", "pods": "9"}))
    assert rejection.message == (
        "exceeded quota: q, requested: requests.cpu=5, used: requests.cpu=0, "
        "limited: requests.cpu=4"
    )
    assert rejection.cause == AdmissionCause(0, "ResourceQuota", ("spec", "hard", "requests.cpu"))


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
    ],
)
def test_invalid_quota_is_excluded_and_reported(spec, message):
    bad = {"metadata": {"name": "q"}, "spec": spec}
    loaded = load_scope(resolve_features("1.36"), quotas=[bad, make_quota({"pods": "1"})])
    assert len(loaded.scope.quotas) == 1
    assert {error.index for error in loaded.errors} == {0}
    assert loaded.errors[0].message.startswith(message)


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
