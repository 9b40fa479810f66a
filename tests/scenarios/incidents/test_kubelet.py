"""Reported incidents with kubelet configuration.

Each input is a minimal reproduction; `# ~ CODE` marks an expected finding.
"""

from __future__ import annotations

import json

import pytest

from tests.builders import build_pod

HEADER = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
RESERVED = HEADER + "systemReserved: {memory: 500Mi}\n"
SOFT = """evictionSoft:{}
  memory.available: 500Mi
evictionSoftGracePeriod: {{memory.available: 30s}}
"""
THRESHOLDS = """evictionSoft:
  nodefs.available: 80% # ~ QOS603
  imagefs.available: 80% # ~ QOS603, QOS606
evictionSoftGracePeriod: {nodefs.available: 30s, imagefs.available: 30s}
evictionMaxPodGracePeriod: 3600
"""

INCIDENTS = {
    "kubernetes/website#36960 one threshold zeroes the others": (
        RESERVED + "evictionHard: # ~ QOS601\n  memory.available: 500Mi\n"
    ),
    "kubernetes/website#36960 a threshold for disk takes the one for memory too": (
        RESERVED + "evictionHard: # ~ QOS601, QOS602\n  nodefs.available: 15%\n"
    ),
    "spatiumddi/spatiumddi#1012 a distribution with thresholds for disk only": (
        RESERVED + "evictionHard: # ~ QOS601, QOS602\n"
        "  nodefs.available: 5%\n  imagefs.available: 5%\n"
    ),
    "kubernetes/kubernetes#82793 nothing is kept for the system": (
        HEADER.replace("v1beta1\n", "v1beta1 # ~ QOS605\n") + "maxPods: 50\n"
    ),
    "kubernetes/kubernetes#74706 what is reserved is not enforced": (
        RESERVED + "enforceNodeAllocatable: [none] # ~ QOS605\n"
    ),
    "digitalocean/DOKS#19 a soft eviction without grace": RESERVED + SOFT.format(" # ~ QOS604"),
    "kubernetes/kubernetes#118172 a negative grace is documented as the grace of the pod": (
        RESERVED + SOFT.format("") + "evictionMaxPodGracePeriod: -1 # ~ QOS604\n"
    ),
    "kubernetes/kubernetes#107024 what may be used, written as what must be left": (
        RESERVED + THRESHOLDS
    ),
}


@pytest.mark.parametrize("text", INCIDENTS.values(), ids=INCIDENTS)
def test_reports_incident_cause_at_its_line(check_marked, text):
    marked, actual = check_marked({"kubelet.yaml": text})
    assert marked == actual


LOW = {
    "apiVersion": "scheduling.k8s.io/v1",
    "kind": "PriorityClass",
    "metadata": {"name": "low"},
    "value": -1000,
}


@pytest.fixture
def run_on_node(run_json):
    """Return a function that runs a command on an 8Gi node with the given kubelet fields."""

    def run(command, pods, *arguments, daemons="512Mi", **kubelet):
        profile = {
            "name": "n8",
            "count": 1,
            "capacity": {"memory": "8Gi"},
            "daemons": {"memory": daemons},
            "kubelet": kubelet,
        }
        files = {
            ".qoslint.yaml": json.dumps({"kubernetes": "1.36", "nodes": [profile]}),
            "all.json": json.dumps({"apiVersion": "v1", "kind": "List", "items": list(pods)}),
        }
        return run_json(command, files, *arguments)

    return run


def list_evicted(document):
    outcome = document["outcome"]["evicted"]
    return [document["pods"][entry["pod"]]["pod"].rpartition("/")[2] for entry in outcome]


def test_one_threshold_drops_other_defaults(run_on_node):
    """kubernetes/website#36960."""
    (node,) = run_on_node("nodes", [], evictionHard={"memory.available": "500Mi"})["nodes"]
    signals = {entry["signal"] for entry in node["thresholds"]}
    assert signals == {"memory.available", "allocatableMemory.available"}


def test_priority_is_ignored_without_memory_threshold(run_on_node):
    """spatiumddi/spatiumddi#1012: the OOM killer picks the pod the kubelet would evict last."""
    pods = [
        LOW,
        build_pod("dns", requests={"memory": "64Mi"}),
        build_pod("filler", requests={"memory": "2Gi"}, priorityClassName="low"),
    ]
    ramps = ("--ramp", "dns=2Gi..3Gi@2Mi/s", "--ramp", "filler=2Gi..6Gi@5Mi/s")
    simulation = run_on_node("simulate", pods, *ramps, evictionHard={"nodefs.available": "5%"})
    assert (list_evicted(simulation), simulation["outcome"]["by"]) == ([], "kernel")
    first = simulation["steps"][-1]["oomCandidates"][0]
    assert simulation["pods"][first["pod"]]["pod"] == "default/Pod/dns"
    by_default = run_on_node("simulate", pods, *ramps)
    assert list_evicted(by_default)[0] == "filler"


def test_reservation_does_not_move_node_threshold(run_on_node):
    """kubernetes/kubernetes#82793: 2Gi are reserved, and eviction waits for the last 100Mi."""
    reserved = {"kubeReserved": {"memory": "2Gi"}}
    ramps = ("--daemons", "2Gi..4Gi@5Mi/s")
    simulation = run_on_node(
        "simulate", [build_pod("app", requests={"memory": "4Gi"})], *ramps, **reserved
    )
    assert (simulation["node"]["allocatable"], simulation["node"]["kubepodsLimit"]) == (
        "6044Mi",
        "6Gi",
    )
    (step,) = [entry for entry in simulation["steps"] if entry["evicted"]]
    available = {entry["signal"]: entry["available"] for entry in step["signals"]}
    assert step["daemons"] == "3998Mi"
    assert available == {"memory.available": "98Mi", "allocatableMemory.available": "2Gi"}


def test_fast_growth_is_oom_killed_at_kubepods_limit(run_on_node):
    """kubernetes/kubernetes#74706: the kubepods cgroup fills up between two kubelet checks."""
    reserved = {"kubeReserved": {"memory": "2Gi"}}
    ramps = ("--ramp", "stress=1Gi..8Gi@150Mi/s")
    simulation = run_on_node(
        "simulate",
        [
            build_pod("stress", requests={"memory": "1Gi"}),
            build_pod("db", requests={"memory": "4Gi"}),
        ],
        *ramps,
        **reserved,
    )
    kill = simulation["steps"][-1]
    assert (simulation["outcome"]["by"], kill["scope"], kill["limit"]) == (
        "kernel",
        "kubepods",
        "6Gi",
    )
    assert simulation["pods"][kill["oomCandidates"][0]["pod"]]["pod"] == "default/Pod/stress"


@pytest.mark.parametrize(("max_grace", "grace"), [(None, 1), (-1, 1), (20, 20), (3600, 30)])
def test_soft_eviction_uses_shorter_grace_period(run_on_node, max_grace, grace):
    """digitalocean/DOKS#19, kubernetes/kubernetes#118172 with #141017 and #141570."""
    soft = {
        "evictionSoft": {"memory.available": "1Gi"},
        "evictionSoftGracePeriod": {"memory.available": "30s"},
    }
    if max_grace is not None:
        soft["evictionMaxPodGracePeriod"] = max_grace
    simulation = run_on_node("simulate", [build_pod("app", requests={"memory": "7Gi"})], **soft)
    (step,) = [entry for entry in simulation["steps"] if entry["evicted"]]
    assert (step["second"], step["evicted"][0]["gracePeriodSeconds"]) == (30, grace)
