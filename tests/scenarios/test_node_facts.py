"""Node data in `facts` and `explain` follows each kubelet's configuration."""

import json

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.schema import validate_json

POD = """
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  initContainers:
    - {name: proxy, image: x, restartPolicy: Always, resources: {requests: {memory: 1Gi}}}
  containers:
    - name: app
      image: x
      resources: {requests: {memory: 2Gi, cpu: 500m}, limits: {memory: 2Gi, cpu: 500m}}
"""


@pytest.fixture
def get_cluster_facts(repository):
    """Return a function that gives the facts of a cluster with the given 16Gi node profiles."""

    def run(**nodes):
        profiles = [
            {"name": name, "capacity": {"memory": "16Gi"}, **fields}
            for name, fields in nodes.items()
        ]
        config = {"kubernetes": "1.36", **({"nodes": profiles} if profiles else {})}
        repository.write({"app.yaml": POD, ".qoslint.yaml": json.dumps(config)})
        facts = repository.facts()
        assert list(validate_json(facts, "facts")) == []
        (cluster,) = facts["clusters"]
        return cluster

    return run


def run_explain(repository, output_format):
    arguments = ["explain", "-v", "p", str(repository.root), "--format", output_format]
    output = CliRunner().invoke(cli, arguments, catch_exceptions=False).stdout
    return " ".join(output.split())


def test_nodes_list_allocatable_and_thresholds(get_cluster_facts):
    (node,) = get_cluster_facts(n={"kubelet": {"kubeReserved": {"memory": "1Gi"}}})["nodes"]
    assert node["allocatable"] == {"memory": "15260Mi", "pods": "110"}
    assert node["thresholds"][0] == {
        "signal": "imagefs.available",
        "value": "15%",
        "kind": "hard",
    }
    copies = {threshold["signal"]: threshold["value"] for threshold in node["thresholds"][-3:]}
    assert copies == {
        "allocatableMemory.available": "100Mi",
        "containerfs.available": "10%",
        "containerfs.inodesFree": "5%",
    }


def test_soft_threshold_without_grace_is_hard(get_cluster_facts):
    soft = {
        "evictionSoft": {"memory.available": "300Mi"},
        "evictionSoftGracePeriod": {"memory.available": "0s"},
    }
    (node,) = get_cluster_facts(n={"kubelet": soft})["nodes"]
    memory = [
        threshold for threshold in node["thresholds"] if threshold["signal"] == "memory.available"
    ]
    assert [(threshold["value"], threshold["kind"]) for threshold in memory] == [
        ("100Mi", "hard"),
        ("300Mi", "hard"),
    ]


def test_eviction_requests_are_shared_when_kubelets_agree(get_cluster_facts):
    (pod,) = get_cluster_facts(a={}, b={"version": "1.34"})["pods"]
    assert pod["evictionRequests"]["memory"] == "3Gi"
    assert "evictionRequestsByNode" not in pod
    (pod,) = get_cluster_facts()["pods"]
    assert pod["evictionRequests"]["memory"] == "3Gi"


def test_eviction_requests_are_per_node_when_kubelets_differ(get_cluster_facts, repository):
    (pod,) = get_cluster_facts(new={}, old={"version": "1.33"})["pods"]
    assert pod["evictionRequests"] is None
    by_node = {name: requests["memory"] for name, requests in pod["evictionRequestsByNode"].items()}
    assert by_node == {"new": "3Gi", "old": "2Gi"}
    assert list(validate_json(json.loads(run_explain(repository, "json")), "explain")) == []
    assert "3Gi" in run_explain(repository, "text")


def test_cpu_quota_uses_kubelet_period(get_cluster_facts, repository):
    short = {
        "cpuCFSQuotaPeriod": "10ms",
        "featureGates": {"CustomCPUCFSQuotaPeriod": True},
    }
    cluster = get_cluster_facts(
        plain={}, off={"kubelet": {"cpuCFSQuota": False}}, short={"kubelet": short}
    )
    periods = {node["name"]: node["cpuCFSQuotaPeriod"] for node in cluster["nodes"]}
    assert periods == {"plain": 100_000, "off": None, "short": 10_000}
    app = cluster["pods"][0]["containers"][-1]
    quotas = {name: values["cpu.quota"] for name, values in app["cgroup"].items()}
    assert quotas == {"plain": 50_000, "off": 0, "short": 5_000}
    text = run_explain(repository, "text")
    assert "5000 / 10000 µs" in text
    assert "CPU limits are not enforced" in text


def test_without_cgroups_per_qos_only_containers_have_cgroups(get_cluster_facts, repository):
    flat = {"cgroupsPerQOS": False, "enforceNodeAllocatable": []}
    (pod,) = get_cluster_facts(n={"kubelet": flat})["pods"]
    assert pod["cgroup"] == {}
    assert all(list(container["cgroup"]) == ["n"] for container in pod["containers"])
    assert "The pod has no cgroup" in run_explain(repository, "text")


def test_approximate_node_gives_oom_score_range(get_cluster_facts, repository):
    approximate = {"source": "https://example.org", "memory": "32Gi"}
    (pod,) = get_cluster_facts(exact={}, varying={"approximate": approximate})["pods"]
    app = pod["containers"][-1]
    assert app["oomScoreAdj"] == {"exact": 875, "varying": 875}
    assert app["oomScoreAdjOfLargest"] == {"varying": 938}
    assert list(validate_json(json.loads(run_explain(repository, "json")), "explain")) == []
    text = run_explain(repository, "text")
    assert text.count("oom_score_adj 875 (938 on a node with 32Gi)") == 2
