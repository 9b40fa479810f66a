"""Where QOS815 says that the pods cannot all run, the real scheduler leaves a pod waiting.

Each cluster gets one more replica until the rule reports it. A proof that claims too much therefore
yields a cluster whose pods fit. The converse is not tested: pods that fit can still wait, if the
scheduler places them badly.

All clusters share one control plane, and have a namespace and fake nodes of their own.
"""

import copy
import json
import os
import random
import re
import time
from collections import Counter, defaultdict

import pytest

from tests.builders import build_object
from tests.control_plane.crowded_clusters import PRIORITY_CLASSES, UNITS, generate_cluster
from tests.control_plane.servers import run_component
from tests.scenarios.quotas.builders import dump
from tests.seeds import HAS_ALL_SEEDS

pytestmark = pytest.mark.slow

CLUSTERS = 80 if HAS_ALL_SEEDS else 16
SEED = os.environ.get("QOSLINT_TEST_SCHEDULER_SEED", "0")
CONTROLLERS = "deployment,replicaset,statefulset,daemonset"
QUIET_SECONDS = 3
PROOFS = {
    "rollout": "cannot be updated",
    "one pod for each node": "needs a node for each",
    "sum": "they request at least|there are at least",
    "slots": "such pod",
}
"""The words that identify each proof in a message."""


@pytest.fixture
def components(server):
    with (
        run_component(server, "kube-controller-manager", f"--controllers={CONTROLLERS}"),
        run_component(server, "kube-scheduler"),
    ):
        yield


def scale_until_reported(qoslint, directory, cluster):
    """Add replicas to the last workload until there is a finding, and return that."""
    directory.mkdir()
    config = {"nodes": [pool.build_profile() for pool in cluster.pools]}
    (directory / ".qoslint.yaml").write_text(dump(config))
    for replicas in range(1, 50):
        cluster.workloads[-1]["spec"]["replicas"] = replicas
        (directory / "all.yaml").write_text(dump(*PRIORITY_CLASSES, *cluster.workloads))
        options = ("--select=QOS815", "--kube-version=1.34", "--format=json")
        result = qoslint("check", *options, cwd=directory)
        assert result.returncode == 0, result.stdout + result.stderr
        if findings := json.loads(result.stdout)["findings"]:
            return findings[0]
    pytest.fail(f"{cluster.name} has no finding, although no cluster has room for so many pods")


def name_proof(finding):
    return next(name for name, words in PROOFS.items() if re.search(words, finding["message"]))


def create_nodes(server, cluster):
    for pool in cluster.pools:
        for node in pool.build_nodes(cluster.name):
            server.create(node)
            # The API server taints a new node as not ready.
            server.send("PATCH", {key: node[key] for key in node.keys() - {"status"}})


def create_workload(server, cluster, workload):
    workload = copy.deepcopy(workload)
    spec = workload["spec"]["template"]["spec"]
    spec.setdefault("nodeSelector", {})["cluster"] = cluster.name
    spec["terminationGracePeriodSeconds"] = 0  # No kubelet confirms that a pod has stopped.
    server.create(workload)


def list_pods(server, phase):
    return server.request("GET", f"/api/v1/pods?fieldSelector=status.phase={phase}")["items"]


def start_pod(server, pod):
    """Report a pod as running and ready, as a kubelet does."""
    path = "/api/v1/namespaces/{namespace}/pods/{name}/status".format(**pod["metadata"])
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    server.request("PATCH", path, {"status": status})


def is_waiting(pod):
    """Return whether the scheduler found no node for a pod, even by preemption."""
    conditions = {item["type"]: item for item in pod["status"].get("conditions", ())}
    is_rejected = conditions.get("PodScheduled", {}).get("reason") == "Unschedulable"
    return is_rejected and not pod["status"].get("nominatedNodeName")


def is_rolled_out(workload):
    status = defaultdict(int, workload["status"])
    if "replicas" in workload["spec"]:
        wanted = workload["spec"]["replicas"]
        counts = {status["replicas"], status["updatedReplicas"], status["readyReplicas"]}
    else:
        wanted = status["desiredNumberScheduled"]
        counts = {status["updatedNumberScheduled"], status["numberReady"]}
    return status["observedGeneration"] == workload["metadata"]["generation"] and counts == {wanted}


def list_unfinished_namespaces(server):
    return {
        workload["metadata"]["namespace"]
        for plural in ("daemonsets", "deployments", "statefulsets")
        for workload in server.request("GET", f"/apis/apps/v1/{plural}")["items"]
        if not is_rolled_out(workload)
    }


def settle(server, quiet_seconds):
    """Start pods until each cluster is rolled out or stuck. Return the waiting pods by cluster.

    A pod also waits briefly while another one makes room, so the result must last for a while.
    """
    deadline = time.monotonic() + 300
    previous, changed_at = None, time.monotonic()
    while True:
        assert time.monotonic() < deadline, "timed out waiting for the scheduler"
        pending, waiting = list_pods(server, "Pending"), defaultdict(list)
        for pod in pending:
            if pod["spec"].get("nodeName"):
                start_pod(server, pod)
            else:
                waiting[pod["metadata"]["namespace"]].append(pod)
        is_decided = all(map(is_waiting, pending))
        is_final = is_decided and list_unfinished_namespaces(server) <= waiting.keys()
        current = {pod["metadata"]["uid"] for pod in pending}
        if not is_final or current != previous:
            previous, changed_at = current, time.monotonic()
        if is_final and time.monotonic() - changed_at >= quiet_seconds:
            return dict(waiting)
        time.sleep(0.3)


def deploy(server, clusters):
    """Create the clusters, and return the pods that wait in each."""
    for priority_class in PRIORITY_CLASSES:
        server.create(priority_class)
    for cluster in clusters:
        server.create(build_object("Namespace", cluster.name, None))
        create_nodes(server, cluster)
    for index in range(max(len(cluster.workloads) for cluster in clusters)):
        for cluster in clusters:
            if index < len(cluster.workloads):
                create_workload(server, cluster, cluster.workloads[index])
        settle(server, 0)
    return settle(server, QUIET_SECONDS)


def restart_blocked_workload(server, cluster, finding):
    """Edit the template of a workload that the finding names, and return the workload's name."""
    name = re.search(rf"{cluster.name}/([\w-]+)", finding["message"])[1]
    workload = next(item for item in cluster.workloads if item["metadata"]["name"] == name)
    edit = {"template": {"metadata": {"annotations": {"restarted": "yes"}}}}
    assert server.send("PATCH", workload | {"spec": edit})["kind"] == workload["kind"]
    return name


def list_running_pods(server):
    """Return the identifiers of the running pods, by cluster and workload."""
    running = defaultdict(set)
    for pod in list_pods(server, "Running"):
        metadata = pod["metadata"]
        running[metadata["namespace"], metadata["labels"]["app"]].add(metadata["uid"])
    return running


def find_finished_rollouts(server, clusters, findings):
    """Start the blocked rollouts, and return the clusters in which one makes progress."""
    before = list_running_pods(server)
    restarted = {
        cluster.name: restart_blocked_workload(server, cluster, findings[cluster.name])
        for cluster in clusters
    }
    waiting = settle(server, QUIET_SECONDS)
    after = list_running_pods(server)
    finished = []
    for cluster, workload in restarted.items():
        stuck = {pod["metadata"]["labels"]["app"] for pod in waiting.get(cluster, ())}
        if workload not in stuck or not before[cluster, workload] <= after[cluster, workload]:
            finished.append(cluster)
    return finished


@pytest.mark.usefixtures("components")
def test_a_pod_waits_in_each_reported_cluster(server, qoslint, tmp_path):
    clusters = [generate_cluster(f"c{n}", random.Random(f"{SEED}/{n}")) for n in range(CLUSTERS)]
    findings = {c.name: scale_until_reported(qoslint, tmp_path / c.name, c) for c in clusters}
    proofs = {name: name_proof(finding) for name, finding in findings.items()}

    waiting = deploy(server, clusters)
    running = [cluster for cluster in clusters if cluster.name not in waiting]
    rollouts = [cluster for cluster in running if proofs[cluster.name] == "rollout"]
    refuted = [cluster.name for cluster in running if proofs[cluster.name] != "rollout"]
    refuted += find_finished_rollouts(server, rollouts, findings)

    assert {name: findings[name]["message"] for name in refuted} == {}, f"see {tmp_path}"
    # A rollout was not tried if the scheduler had left a pod waiting before it.
    confirmed = Counter(proofs[name] for name in waiting if proofs[name] != "rollout")
    confirmed["rollout"] = len(rollouts)
    assert confirmed.total() >= CLUSTERS * 3 // 4
    assert all(confirmed[proof] >= (3 if HAS_ALL_SEEDS else 1) for proof in PROOFS), confirmed
    scarce = {cluster.scarce for cluster in clusters if proofs[cluster.name] == "sum"}
    assert scarce == set(UNITS) or not HAS_ALL_SEEDS
