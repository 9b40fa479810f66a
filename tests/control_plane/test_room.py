"""With a snapshot, the room that qoslint shows is the room that a real control plane has."""

import json
from collections import Counter

import pytest

from qoslint.k8s.api.quantity import quantity_from_json
from tests.builders import build_container, build_object
from tests.control_plane.servers import run_component
from tests.scenarios.nodes.builders import build_app, build_daemon
from tests.scenarios.quotas.builders import build_autoscaler, build_exposure, build_quota, dump

pytestmark = pytest.mark.slow

POOL = "eks.amazonaws.com/nodegroup"
CONTROLLERS = "deployment,replicaset,statefulset,daemonset,resourcequota,garbagecollector"
QUOTA = build_quota({"requests.memory": "90Gi", "limits.memory": "90Gi", "pods": 90, "services": 9})
PODS = "/api/v1/namespaces/shop/pods"


def build_placed(name, replicas, memory, pool, **fields):
    fields |= {"nodeSelector": {POOL: pool}, "terminationGracePeriodSeconds": 0}
    return build_app(name, replicas, memory, **fields)


def create_nodes(server):
    size = {"cpu": "8", "memory": "32Gi", "pods": "110"}
    for number, pool in enumerate(("general", "general", "data")):
        node = build_object("Node", f"private-{number}", None, spec={"taints": None})
        node["metadata"]["labels"] = {POOL: pool}
        server.create(node | {"status": {"capacity": size, "allocatable": size}})
        server.send("PATCH", node)  # The API server taints a new node as not ready.


def settle(server, pods):
    """Wait until so many pods are scheduled and counted, and return the quota's use."""

    def read_used():
        quota = server.request("GET", "/api/v1/namespaces/shop/resourcequotas/budget")
        return quota["status"].get("used", {})

    def is_settled():
        nodes = [pod["spec"].get("nodeName") for pod in server.request("GET", PODS)["items"]]
        return len(nodes) == pods and all(nodes) and read_used().get("pods") == str(pods)

    server.wait_until(is_settled)
    return read_used()


def to_nanos(amount):
    return quantity_from_json(amount).nanos


def sum_keys(budget):
    return {i["key"]: to_nanos(i["needed"]) + to_nanos(i["recorded"]) for i in budget["keys"]}


def test_total_is_what_the_cluster_uses_after_git_has_moved_on(server, programs, qoslint, history):
    proxy = build_container("proxy", None, {"memory": "100Mi"}, restartPolicy="Always")
    web, old = build_placed("web", 2, "300Mi", "general"), build_placed("old", 2, "700Mi", "data")
    new = build_placed("new", 1, "500Mi", "general")
    both = [build_object("Namespace", "shop", None), QUOTA, build_exposure("web")]
    both.append(build_autoscaler("web", 2, 9))
    foreign = [
        build_placed("web", 4, "300Mi", "general"),
        build_placed("db", 1, "2Gi", "data", kind="StatefulSet", initContainers=[proxy]),
        build_daemon("agent", "50Mi"),
        build_exposure("db"),
    ]
    with (
        run_component(server, "kube-controller-manager", f"--controllers={CONTROLLERS}"),
        run_component(server, "kube-scheduler"),
    ):
        create_nodes(server)
        for obj in both[:2]:
            server.create(obj)
        settle(server, 0)
        for obj in (*both[2:], old, *foreign):
            server.create(obj)
        settle(server, 10)
        history.commit({"shop.yaml": dump(*both, web, old)})
        result = qoslint("snapshot", "--kubeconfig", str(server.write_kubeconfig(server.token)))
        assert result.returncode == 0, result.stderr
        assert "private" not in (history.root / "qoslint-snapshot.yaml").read_text()

        history.commit({"shop.yaml": dump(*both, web, new)})
        server.send("DELETE", old)
        settle(server, 8)
        server.create(new)
        used = settle(server, 9)

    [quota] = json.loads(qoslint("explain", "quota", "--format=json").stdout)["quotas"]
    assert sum_keys(quota) == {key: to_nanos(amount) for key, amount in used.items()}
    memory = Counter()
    for spec in (pod["spec"] for pod in server.request("GET", PODS)["items"]):
        pool = "data" if spec["nodeName"] == "private-2" else "general"
        for container in (*spec["containers"], *spec.get("initContainers", ())):
            memory[pool] += to_nanos(container["resources"]["requests"]["memory"])
    nodes = json.loads(qoslint("explain", "nodes", "--format=json").stdout)["nodes"]
    assert {item["profiles"][0]: sum_keys(item)["memory"] for item in nodes} == memory
