"""The cases of upstream's TestCalculateRequests (v1.34), and those that it leaves out."""

import pytest

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.utilization import UtilizationTarget
from qoslint.k8s.api.workloads import decode_pod_spec

ENABLED = resolve_features("1.34")
DISABLED = resolve_features("1.34", {"PodLevelResources": False})


def make_container(name, cpu=None, **fields):
    return {"name": name, "resources": {"requests": {"cpu": cpu} if cpu else {}}, **fields}


SIZED = {"containers": [make_container("a", "100m"), make_container("b", "50m")]}
UNSIZED = {"containers": [make_container("a"), make_container("b", "50m")]}
POD_CPU = {"resources": {"requests": {"cpu": "800m"}}}
POD_MEMORY = {"resources": {"requests": {"memory": "1Gi"}}}
WITH_INIT = {
    "containers": [make_container("a", "100m")],
    "initContainers": [
        make_container("init", "20m"),
        make_container("sidecar", "50m", restartPolicy="Always"),
    ],
}


@pytest.mark.parametrize(
    ("spec", "container", "features", "millicores"),
    [
        (SIZED, "", DISABLED, 150),
        (SIZED, "", ENABLED, 150),
        (SIZED | POD_CPU, "", ENABLED, 800),
        (UNSIZED | POD_CPU, "", ENABLED, 800),
        (SIZED | POD_CPU, "a", DISABLED, 100),
        (SIZED | POD_CPU, "a", ENABLED, 100),
        (WITH_INIT, "", DISABLED, 150),
        (UNSIZED | POD_MEMORY, "", ENABLED, 50),
        (UNSIZED, "b", ENABLED, 50),
        (SIZED, "unknown", ENABLED, 0),
    ],
)
def test_counted_requests(spec, container, features, millicores):
    pod, target = decode_pod_spec(spec, {}), UtilizationTarget("cpu", container)
    blocks = target.list_counted_blocks(pod, features)
    assert sum(block.resources.requests["cpu"].milli_value() for block in blocks) == millicores
    assert target.find_missing_requests(pod, features) == []


@pytest.mark.parametrize(
    ("spec", "features", "path"),
    [
        (UNSIZED, DISABLED, ("containers", 0)),
        (
            UNSIZED | POD_CPU,
            resolve_features("1.33", {"PodLevelResources": True}),
            ("containers", 0),
        ),
        ({"containers": [make_container("a")], **POD_MEMORY}, ENABLED, ()),
        ({"containers": [make_container("a", "0")]}, ENABLED, ("containers", 0)),
    ],
)
def test_missing_request(spec, features, path):
    missing = UtilizationTarget("cpu").find_missing_requests(decode_pod_spec(spec, {}), features)
    assert [block.path for block in missing] == [(*path, "resources")]
