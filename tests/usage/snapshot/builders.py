"""The inputs and helpers that the tests of this directory share."""

import datetime
import json

from tests.builders import build_object


def limit_range(**bounds):
    return build_object("LimitRange", "bounds", spec={"limits": [{"type": "Container", **bounds}]})


def live_pod(workload, namespace="shop", killed_at=None):
    """Return a pod of a Deployment, which was just OOM-killed if `killed_at` is its limit."""
    container = {"name": "app", "image": "app:1"}
    pod = build_object(
        "Pod", f"{workload}-6d4cf56db6-x2k9l", namespace, spec={"containers": [container]}
    )
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": f"{workload}-6d4cf56db6"}
    pod["metadata"]["ownerReferences"] = [{**owner, "uid": "1", "controller": True}]
    pod["metadata"]["labels"] = {"pod-template-hash": "6d4cf56db6"}
    if killed_at:
        container["resources"] = {"limits": {"memory": killed_at}}
        state = {"reason": "OOMKilled", "exitCode": 137, "finishedAt": f"{YESTERDAY}T10:00:00Z"}
        pod["status"] = {"containerStatuses": [{"name": "app", "lastState": {"terminated": state}}]}
    return pod


def live_node(number, memory="16Gi", **labels):
    name, capacity = f"ip-10-1-2-{number}", {"cpu": "4", "memory": memory, "pods": "110"}
    addresses = [{"type": "InternalIP", "address": f"10.1.2.{number}"}]
    status = {"capacity": capacity, "allocatable": capacity, "addresses": addresses}
    node = build_object("Node", name, None, status=status)
    node["metadata"]["labels"] = {
        "kubernetes.io/hostname": name,
        "topology.kubernetes.io/zone": f"zone-{number}",
        "k3s.io/internal-ip": f"10.1.2.{number}",
        **labels,
    }
    return node


def days_ago(days):
    return str(datetime.date.today() - datetime.timedelta(days))


def snapshot(usage=None, **sections):
    """Return a snapshot file. The keys of `usage` are `namespace/[Kind/]name`."""
    entries = {}
    for key, entry in (usage or {}).items():
        workload = key.replace("/", "/Deployment/") if key.count("/") == 1 else key
        entries[f"{workload}/app"] = entry
    header = {"snapshotVersion": 1, "date": days_ago(0), "kubernetes": "1.34"}
    return json.dumps({**header, "usage": entries, **sections}, indent=1)


HISTORY = {"days": 14, "oomKills": 0}
PEAK = {"memory": "400Mi", **HISTORY}
YESTERDAY = days_ago(1)  # Computed once, because a run can pass midnight.
KILL = {"oomKilled": YESTERDAY, "oomLimit": "1000Mi"}


def memory(request=None, limit=None):
    amounts = {"requests": request, "limits": limit}
    blocks = [f"{key}: {{memory: {value}Mi}}" for key, value in amounts.items() if value]
    return f"{{{', '.join(blocks)}}}"


def autoscaler(name, minimum):
    """Return a VerticalPodAutoscaler that rewrites only the requests of a Deployment."""
    return f"""\
apiVersion: autoscaling.k8s.io/v1
kind: VerticalPodAutoscaler
metadata: {{name: {name}, namespace: shop}}
spec:
  targetRef: {{apiVersion: apps/v1, kind: Deployment, name: {name}}}
  resourcePolicy:
    containerPolicies:
      - {{containerName: "*", controlledValues: RequestsOnly, minAllowed: {{memory: {minimum}}}}}
"""
