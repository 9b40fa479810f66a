"""The limits of a pod's cgroup, where the vectors do not cover a version."""

import pytest

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.workloads import decode_pod_spec
from qoslint.k8s.kubelet.cgroups import compute_pod_cgroup
from tests.builders import build_container, build_pod_spec

LIMITS = {"cpu": "1", "memory": "1Gi"}


@pytest.mark.parametrize(
    ("version", "init_limits", "expected"),
    [("1.36", None, (200_000, 2**31)), ("1.37", None, (0, 0)), ("1.37", LIMITS, (200_000, 2**31))],
)
def test_a_sidecar_does_not_limit_a_later_init_container_since_1_37(version, init_limits, expected):
    sidecar = build_container("proxy", limits=LIMITS, restartPolicy="Always")
    init = build_container("setup", limits=init_limits)
    pod = decode_pod_spec(build_pod_spec(limits=LIMITS, initContainers=[sidecar, init]))

    cgroup = compute_pod_cgroup(pod, QOSClass.BURSTABLE, resolve_features(version))

    assert (cgroup.cpu_quota, cgroup.memory_max) == expected
