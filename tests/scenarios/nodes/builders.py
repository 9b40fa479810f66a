"""The profiles and helpers that the tests of the room on nodes share."""

import json

from qoslint.core.schema import validate_json
from tests.builders import build_container, build_object, build_workload
from tests.scenarios.quotas.builders import dump

CONFIG = ".qoslint.yaml"
HOSTNAME = "kubernetes.io/hostname"


def build_pool(name="general", count=2, maximum=2, cpu=4, memory="8Gi", devices=None, **fields):
    """Return a profile whose whole capacity is allocatable, with the label `pool`."""
    numbers = {"count": count, "maxCount": maximum}
    return {
        "name": name,
        "capacity": {"cpu": cpu, "memory": memory, **(devices or {})},
        "labels": {"pool": name},
        "kubelet": {"evictionHard": {"memory.available": "0%"}},
        **{key: number for key, number in numbers.items() if number},
        **fields,
    }


def configure(*pools, **settings):
    return {CONFIG: json.dumps({"nodes": pools or [build_pool()], **settings}, indent=1)}


def build_app(name, replicas=1, memory="1Gi", cpu=None, pools=(), rolls=False, **fields):
    """Return a workload. Unless it `rolls`, a Deployment needs no surge pod."""
    requests = {"memory": memory, **({"cpu": cpu} if cpu else {})}
    limits = {"memory": memory, **fields.pop("devices", {})}
    container = build_container("app", requests, limits, **fields.pop("container", {}))
    if pools:
        term = {"matchExpressions": [{"key": "pool", "operator": "In", "values": list(pools)}]}
        required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}
        fields["affinity"] = {"nodeAffinity": required}
    app = build_workload(name, container, replicas=replicas, **fields)
    if app["kind"] == "Deployment" and not rolls:
        app["spec"]["strategy"] = {"type": "Recreate"}
    return app


def build_daemon(name, memory="1Gi", **fields):
    return build_app(name, None, memory, kind="DaemonSet", **fields)


def build_class(name, value, **fields):
    api_version = "scheduling.k8s.io/v1"
    return build_object("PriorityClass", name, None, api_version, value=value, **fields)


def repel(name, **term):
    """Return the affinity with which a pod avoids the nodes of the app `name`."""
    term = {"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": name}}, **term}
    return {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}


def write(*objects, file="apps.yaml"):
    return {file: dump(*objects)}


def find_shortages(history, *arguments):
    """Return the findings of QOS815."""
    result = history.run("check", "--select=QOS815", "--format=json", *arguments)
    assert result.stdout, result.exception
    return json.loads(result.stdout)["findings"]


def list_messages(history, *arguments):
    return [finding["message"] for finding in find_shortages(history, *arguments)]


def judge_change(history):
    """Return the severity of each finding of QOS815 in the last commit."""
    return [finding["severity"] for finding in find_shortages(history, "--since=HEAD~1")]


def explain_nodes(history, name="nodes", *arguments):
    result = history.run("explain", name, *arguments, "--format=json")
    assert result.exit_code == 0, result.output
    document = json.loads(result.stdout)
    assert list(validate_json(document, "room")) == []
    return document
