"""Memory QoS values in `facts` and `explain`."""

import json

import pytest

from qoslint.core.schema import validate_json
from tests.reports.explain.builders import make_pod

MI = 2**20
GATE = {"featureGates": {"MemoryQoS": True}}
TIERED = {**GATE, "memoryReservationPolicy": "TieredReservation"}
RESERVED = {**GATE, "kubeReserved": {"memory": "2Gi"}, "memoryThrottlingFactor": 0.5}
BURSTABLE = "{requests: {memory: 256Mi}, limits: {memory: 1Gi}}"
HIGH = {"memory.high": 993210368}
LOW, MIN = {"memory.low": 256 * MI}, {"memory.min": 256 * MI}


@pytest.mark.parametrize(
    ("version", "node", "resources", "container_values", "pod_values"),
    [
        ("1.36", {}, BURSTABLE, {}, {}),
        ("1.37", {}, BURSTABLE, {}, {}),
        ("1.34", {"kubelet": GATE, "cgroup": "v1"}, BURSTABLE, {}, {}),
        ("1.35", {"kubelet": GATE}, BURSTABLE, HIGH | MIN, MIN),
        ("1.36", {"kubelet": GATE}, BURSTABLE, HIGH, {}),
        ("1.36", {"kubelet": TIERED}, BURSTABLE, HIGH | LOW, LOW),
        ("1.36", {"kubelet": TIERED}, "{limits: {cpu: 1, memory: 256Mi}}", MIN, MIN),
        (
            "1.36",
            {"kubelet": RESERVED},
            "{requests: {memory: 2Gi}}",
            {"memory.high": 8192 * MI},
            {},
        ),
    ],
)
def test_values_follow_version_and_policy(
    qoslint, repository, version, node, resources, container_values, pod_values
):
    config = {
        "kubernetes": version,
        "nodes": [{"name": "w", "capacity": {"memory": "16Gi"}, **node}],
    }
    repository.write({".qoslint.yaml": json.dumps(config), "a.yaml": make_pod(resources)})
    facts = json.loads(qoslint("facts").stdout)
    assert list(validate_json(facts, "facts")) == []
    (pod,) = facts["clusters"][0]["pods"]
    keys = HIGH | LOW | MIN
    for owner, expected in ((pod["containers"][0], container_values), (pod, pod_values)):
        assert {
            key: value for key, value in owner["cgroup"]["w"].items() if key in keys
        } == expected
    for options in ((), ("-v",)):
        text = qoslint("explain", "p", *options).stdout
        assert {key for key in keys if key in text} == set(container_values)
