"""Usage from the kubelet's /stats/summary."""

import json

import pytest

from qoslint.core.errors import ConfigError
from qoslint.usage.readers.loader import parse_usage

POD = {"podRef": {"name": "api-0", "namespace": "shop"}}


def parse(pods):
    return parse_usage(json.dumps({"node": {}, "pods": pods}, indent=1), "summary.json").usages


def test_reads_pod_and_container_usage():
    stats = {
        "memory": {"usageBytes": 900, "workingSetBytes": 700},
        "cpu": {"usageNanoCores": 1_000_001},
        "ephemeral-storage": {"usedBytes": 40, "inodesUsed": 9, "inodes": 1000},
        "process_stats": {"process_count": 0},
        "containers": [{"name": "app", "memory": {"workingSetBytes": 600}}, {"name": "starting"}],
    }
    usages = parse([POD | stats, POD | {"containers": None}])
    assert {usage.label for usage in usages} == {"Pod shop/api-0"}
    assert [(usage.container, usage.resource, usage.hi) for usage in usages] == [
        (None, "memory", 700),
        (None, "cpu", 2),
        (None, "ephemeral-storage", 40),
        (None, "inodes", 9),
        (None, "processes", 0),
        ("app", "memory", 600),
    ]


@pytest.mark.parametrize(
    ("pods", "message"),
    [
        ("all", ":3: pods must be a list"),
        ([7], "podRef.namespace must be a name"),
        ([POD | {"containers": [{}]}], "name must be a name"),
        ([POD | {"memory": {"workingSetBytes": -1}}], ":10: .* must be a non-negative"),
        ([POD | {"memory": {"workingSetBytes": True}}], "must be a non-negative"),
    ],
)
def test_rejects_invalid_field(pods, message):
    with pytest.raises(ConfigError, match=message):
        parse(pods)
