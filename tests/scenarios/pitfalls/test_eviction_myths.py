"""Common myths about eviction and the kubelet, each refuted by a test."""

from __future__ import annotations

import json

import pytest

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import Container, Pod, ResourceList, Resources
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.kubelet.cgroups import MemoryQoS, MemoryQoSConfig, compute_container_memory_qos
from qoslint.k8s.kubelet.config import decode_kubelet_configuration
from tests.builders import build_container, build_memory_container, build_pod

HEADER = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}
PRESSURE = {"key": "node.kubernetes.io/memory-pressure", "effect": "NoSchedule"}


@pytest.fixture
def run_on_node(run_json, repository):
    """Return a function that runs a command on a 4Gi node, optionally with measured usage."""

    def run(command, *objects, arguments=(), usage=None, version="1.36", **profile):
        node = {
            "name": "n4",
            "count": 1,
            "version": version,
            "capacity": {"memory": "4Gi"},
            "daemons": {"memory": "512Mi"},
            **profile,
        }
        files = {
            ".qoslint.yaml": json.dumps({"kubernetes": "1.36", "nodes": [node]}),
            "all.json": json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)}),
        }
        if usage is not None:
            used = {f"default/Pod/{name}": {"memory": amount} for name, amount in usage.items()}
            files["usage.txt"] = json.dumps({"usage": used})
            usage_file = str(repository.root / "usage.txt")
            arguments = ("--scenario", "usage", "--usage", usage_file, *arguments)
        return run_json(command, files, *arguments)

    return run


def get_order(document):
    (ranking,) = document["rankings"]
    return [row["pod"].rpartition("/")[2] for row in ranking["rows"]]


def list_evictions(simulation):
    return [
        (simulation["pods"][entry["pod"]]["pod"].rpartition("/")[2], entry["gracePeriodSeconds"])
        for step in simulation["steps"]
        if step["by"] == "kubelet"
        for entry in step["evicted"]
    ]


def test_best_effort_is_not_always_evicted_first(run_on_node):
    pods = (
        build_pod("best-effort", build_memory_container("a")),
        build_pod("burstable", build_memory_container("a", "64Mi")),
    )
    assert get_order(
        run_on_node("rank", *pods, usage={"best-effort": "1Mi", "burstable": "500Mi"})
    ) == [
        "burstable",
        "best-effort",
    ]


def test_guaranteed_is_not_always_evicted_last(run_on_node):
    amounts = {"cpu": "1", "memory": "1Gi"}
    guaranteed = build_container("a", limits=amounts)
    pods = (
        build_pod("guaranteed", guaranteed),
        build_pod("burstable", build_memory_container("a", "1Gi")),
    )
    assert get_order(
        run_on_node("rank", *pods, usage={"guaranteed": "1Gi", "burstable": "500Mi"})
    ) == [
        "guaranteed",
        "burstable",
    ]


def test_pod_within_request_can_be_evicted(run_on_node):
    within = build_pod("within", build_memory_container("a", "3Gi"))
    simulation = run_on_node("simulate", within, arguments=("--daemons", "512Mi..2Gi@1Mi/s"))
    assert list_evictions(simulation) == [("within", 1)]
    (step,) = [entry for entry in simulation["steps"] if entry["evicted"]]
    assert [entry["exceedsRequest"] for entry in step["ranking"]] == [False]


def test_hard_eviction_gives_one_second_of_grace(run_on_node):
    growing = build_pod("a", build_memory_container("a"), terminationGracePeriodSeconds=30)
    simulation = run_on_node("simulate", growing, arguments=("--ramp", "a=1Gi..3500Mi@10Mi/s"))
    assert list_evictions(simulation) == [("a", 1)]


@pytest.mark.parametrize(
    ("version", "request_", "first"), [("1.33", "512Mi", "mesh"), ("1.34", "1Gi", "plain")]
)
def test_kubelet_counts_sidecar_requests_only_since_1_34(run_on_node, version, request_, first):
    sidecar = build_memory_container("proxy", "512Mi", restartPolicy="Always")
    mesh = build_pod("mesh", build_memory_container("a", "512Mi"), initContainers=[sidecar])
    pods = (mesh, build_pod("plain", build_memory_container("a", "256Mi")))
    document = run_on_node("rank", *pods, version=version, usage={"mesh": "1Gi", "plain": "300Mi"})
    assert get_order(document)[0] == first
    requests = {row["pod"]: row["request"] for row in document["rankings"][0]["rows"]}
    assert requests["default/Pod/mesh"] == request_


def test_imagefs_inodes_have_default_threshold(run_on_node):
    (node,) = run_on_node("nodes")["nodes"]
    hard = {entry["signal"]: entry["value"] for entry in node["thresholds"]}
    assert (hard["imagefs.available"], hard["imagefs.inodesFree"]) == ("15%", "5%")
    assert "pid.available" not in hard


@pytest.mark.parametrize("memory", [None, "64Mi"])
def test_memory_request_does_not_tolerate_memory_pressure(run_on_node, memory):
    """The toleration is added by PodTolerationRestriction only, which is off by default."""
    tolerating = build_pod(
        "mine", build_memory_container("a", memory), tolerations=[{"operator": "Exists"}]
    )
    plain = build_pod("plain", build_memory_container("a", memory))
    document = run_on_node("rank", tolerating, plain, taints=[PRESSURE])
    assert get_order(document) == ["mine"]
    (excluded,) = document["rankings"][0]["population"]["excluded"]
    assert (excluded["pod"], PRESSURE["key"] in excluded["reason"]) == ("default/Pod/plain", True)


def test_memory_qos_does_not_throttle_by_default():
    """The gate is on in 1.37 and `memoryThrottlingFactor` has lost its default of 0.9."""
    gates = resolve_features("1.37")
    factor = decode_kubelet_configuration(HEADER, gates).memory_throttling_factor
    memory = {
        field: ResourceList({"memory": parse_quantity(amount)})
        for field, amount in (("requests", "256Mi"), ("limits", "512Mi"))
    }
    app = Container("app", resources=Resources(**memory))
    config = MemoryQoSConfig(2**32, factor)
    actual = compute_container_memory_qos(Pod((app,)), app, QOSClass.BURSTABLE, config, gates)
    assert gates.is_enabled("MemoryQoS")
    assert actual == MemoryQoS(min=0, low=0)
