"""In-place pod resize."""

import pytest

from qoslint.k8s.admission.resize import (
    find_lowered_memory_limits,
    find_restarted_containers,
    validate_pod_resize,
)
from qoslint.k8s.api.features import KubernetesVersion, resolve_features
from qoslint.k8s.api.workloads import decode_pod_spec

BURSTABLE = {"requests": {"cpu": "1", "memory": "1Gi"}, "limits": {"cpu": "2", "memory": "2Gi"}}
GUARANTEED = {"requests": {"cpu": "1", "memory": "1Gi"}, "limits": {"cpu": "1", "memory": "1Gi"}}


def decode_resizable_pod(resources, init=None, **fields):
    policy = fields.pop("resizePolicy", [])
    spec = {
        "containers": [
            {"name": "app", "image": "a", "resources": resources, "resizePolicy": policy}
        ],
        "initContainers": [{"name": "setup", "image": "a", "resources": init}] if init else [],
        **fields,
    }
    return decode_pod_spec(spec)


def get_resize_errors(old, new, version="1.36"):
    return [*validate_pod_resize(old, new, resolve_features(KubernetesVersion.parse(version)))]


def with_amounts(resources, **amounts):
    return {key: {**resources[key], **amounts} for key in ("requests", "limits")}


def test_accepts_increase_within_qos_class():
    assert (
        get_resize_errors(
            decode_resizable_pod(GUARANTEED),
            decode_resizable_pod(with_amounts(GUARANTEED, memory="2Gi")),
        )
        == []
    )


def test_rejects_qos_class_change():
    more = {**GUARANTEED, "limits": {"cpu": "2", "memory": "1Gi"}}
    expected = ["Pod QOS Class may not change as a result of resizing"]
    assert (
        get_resize_errors(decode_resizable_pod(GUARANTEED), decode_resizable_pod(more)) == expected
    )
    assert (
        get_resize_errors(
            decode_resizable_pod({}), decode_resizable_pod({"requests": {"memory": "1Gi"}})
        )
        == expected
    )


def test_rejects_removed_limit():
    bare = {"requests": {"cpu": "1", "memory": "1Gi"}, "limits": {"cpu": "2"}}
    assert get_resize_errors(decode_resizable_pod(BURSTABLE), decode_resizable_pod(bare)) == [
        "resource limits cannot be removed"
    ]


def test_only_cpu_and_memory_can_be_resized():
    disk = with_amounts(BURSTABLE, **{"ephemeral-storage": "1Gi"})
    expected = ["only cpu and memory resources are mutable"]
    assert (
        get_resize_errors(decode_resizable_pod(BURSTABLE), decode_resizable_pod(disk)) == expected
    )
    assert (
        get_resize_errors(
            decode_resizable_pod(BURSTABLE), decode_resizable_pod(BURSTABLE, nodeName="n")
        )
        == expected
    )


@pytest.mark.parametrize(
    ("version", "expected"),
    [
        ("1.32", ["Kubernetes 1.32 cannot resize pods without InPlacePodVerticalScaling"]),
        ("1.33", ["memory limits cannot be decreased unless resizePolicy is RestartContainer"]),
        ("1.34", []),
    ],
)
def test_a_lower_memory_limit_is_accepted_since_1_34(version, expected):
    lower = {**BURSTABLE, "limits": {"cpu": "2", "memory": "1536Mi"}}
    assert (
        get_resize_errors(decode_resizable_pod(BURSTABLE), decode_resizable_pod(lower), version)
        == expected
    )
    assert [
        container.name
        for container in find_lowered_memory_limits(
            decode_resizable_pod(BURSTABLE), decode_resizable_pod(lower)
        )
    ] == ["app"]


def test_init_containers_are_resized_since_1_36():
    more = with_amounts(GUARANTEED, cpu="2")
    old, new = decode_resizable_pod(GUARANTEED, GUARANTEED), decode_resizable_pod(GUARANTEED, more)
    assert get_resize_errors(old, new, "1.35") == [
        "Kubernetes 1.35 does not resize init containers"
    ]
    assert get_resize_errors(old, new, "1.36") == []


def test_windows_pods_and_static_pods_are_never_resized():
    windows = decode_resizable_pod(GUARANTEED, os={"name": "windows"})
    assert get_resize_errors(windows, windows) == ["windows pods cannot be resized"]
    static = decode_resizable_pod(GUARANTEED)._replace(static=True)
    assert get_resize_errors(static, static) == ["static pods cannot be resized"]


def test_restart_follows_resize_policy_of_changed_resource():
    policy = [{"resourceName": "memory", "restartPolicy": "RestartContainer"}]
    old = decode_resizable_pod(GUARANTEED, resizePolicy=policy)
    more_memory = decode_resizable_pod(with_amounts(GUARANTEED, memory="2Gi"), resizePolicy=policy)
    more_cpu = decode_resizable_pod(with_amounts(GUARANTEED, cpu="2"), resizePolicy=policy)
    assert [container.name for container in find_restarted_containers(old, more_memory)] == ["app"]
    assert [*find_restarted_containers(old, more_cpu)] == []


def test_adding_a_memory_limit_needs_a_restart_policy_in_1_33():
    requests = {"requests": BURSTABLE["requests"]}
    assert get_resize_errors(
        decode_resizable_pod(requests), decode_resizable_pod(BURSTABLE), "1.33"
    ) == ["memory limits cannot be added unless resizePolicy is RestartContainer"]
    assert (
        get_resize_errors(decode_resizable_pod(requests), decode_resizable_pod(BURSTABLE), "1.34")
        == []
    )
    policy = [{"resourceName": "memory", "restartPolicy": "RestartContainer"}]
    old, new = (decode_resizable_pod(block, resizePolicy=policy) for block in (requests, BURSTABLE))
    assert get_resize_errors(old, new, "1.33") == []


def test_pod_level_resources_block_container_resize_without_the_feature_gate():
    budget = decode_resizable_pod(BURSTABLE).containers[0].resources
    old, new = (
        decode_resizable_pod({"requests": {"cpu": cpu}})._replace(resources=budget)
        for cpu in ("1m", "2m")
    )
    assert get_resize_errors(old, new, "1.34") == [
        "pods with pod-level resources cannot be resized"
    ]
    assert get_resize_errors(old, new, "1.36") == []


def test_equal_quantities_in_another_notation_are_unchanged():
    policy = [{"resourceName": "memory", "restartPolicy": "RestartContainer"}]
    old, new = (
        decode_resizable_pod(block, block, resizePolicy=policy)
        for size in ("1Gi", "1073741824")
        for block in [{"requests": {"memory": size, "ephemeral-storage": size}}]
    )
    assert get_resize_errors(old, new, "1.34") == []
    assert [*find_restarted_containers(old, new)] == []
