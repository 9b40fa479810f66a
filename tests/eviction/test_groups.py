"""The eviction group of a pod."""

import pytest

from qoslint.eviction.groups import EvictionGroup, compute_eviction_group
from qoslint.k8s.api.features import KubernetesVersion, resolve_features
from qoslint.k8s.api.workloads import decode_pod_spec
from tests.builders import build_memory_container, build_pod_spec


def compute_group(*containers, version="1.36", **fields):
    pod = decode_pod_spec(build_pod_spec(*containers, **fields))
    return compute_eviction_group(pod, resolve_features(KubernetesVersion.parse(version)))


@pytest.mark.parametrize(
    ("request_", "limit", "group"),
    [
        (None, None, EvictionGroup.EXPOSED),
        ("1Gi", None, EvictionGroup.EXPOSED),
        ("1Gi", "1025Mi", EvictionGroup.EXPOSED),
        ("1Gi", "1Gi", EvictionGroup.WITHIN_REQUEST),
        ("1.2Gi", "1.2Gi", EvictionGroup.WITHIN_REQUEST),
    ],
)
def test_the_memory_limit_decides_whatever_the_priority(request_, limit, group):
    assert (
        compute_group(build_memory_container("app", request_, limit), priority=1_000_000_000)
        is group
    )


def test_a_critical_pod_is_never_evicted():
    assert (
        compute_group(build_memory_container(), priority=2_000_000_000)
        is EvictionGroup.NEVER_EVICTED
    )


@pytest.mark.parametrize(
    ("version", "group"), [("1.33", EvictionGroup.EXPOSED), ("1.34", EvictionGroup.WITHIN_REQUEST)]
)
def test_older_kubelets_ignore_the_request_of_a_sidecar(version, group):
    sidecar = build_memory_container("proxy", "64Mi", "64Mi", restartPolicy="Always")
    app = build_memory_container("app", "1Gi", "1Gi")
    assert compute_group(app, version=version, initContainers=[sidecar]) is group
