"""Records, and a cluster for `qoslint snapshot` to read without a server."""

import copy
import re

from qoslint.config.records import API_VERSION
from qoslint.usage.snapshot.kubectl import RequestError
from tests.builders import build_object
from tests.scenarios.nodes.builders import build_pool, explain_nodes
from tests.scenarios.quotas.builders import explain_quotas
from tests.usage.snapshot.builders import days_ago, live_node, snapshot

FILE = "qoslint-snapshot.yaml"
POOL = "eks.amazonaws.com/nodegroup"
MEMORY = "requests.memory"
_LIST = re.compile(r".*?(?:/namespaces/([\w-]+))?/(\w+)\?limit=\d+")


def build_owner(kind, name, api_version="apps/v1"):
    return {"apiVersion": api_version, "kind": kind, "name": name, "controller": True}


def build_record(name="db", kind="RecordedWorkload", **fields):
    header = {"apiVersion": API_VERSION, "kind": kind}
    own = {"of": "StatefulSet", "pods": 10, "each": {MEMORY: "1Gi"}, "pools": ["general"]}
    return {**header, "metadata": {"name": name, "namespace": "shop"}, **own, **fields}


def record(*records, age=0, **sections):
    nodes = [build_pool(maximum=None)]
    return {FILE: snapshot(objects=records, nodes=nodes, date=days_ago(age), **sections)}


class FakeCluster:
    """Two nodes of 16Gi in the pool general, and whatever a test adds."""

    def __init__(self, history):
        self.history, self.objects = history, []
        self.add(*(live_node(number, **{POOL: "general"}) for number in (1, 2)))

    def add(self, *objects):
        self.objects += copy.deepcopy(objects)

    def run(self, workload, nodes=("ip-10-1-2-1", "ip-10-1-2-2"), pods=None, **metadata):
        """Add a workload and its pods, which are returned. They take turns on the nodes."""
        workload = workload | {"metadata": workload["metadata"] | metadata}
        self.add(workload)
        name, namespace = (workload["metadata"][key] for key in ("name", "namespace"))
        created = []
        for index in range(pods or workload["spec"].get("replicas", len(nodes))):
            spec = copy.deepcopy(workload["spec"]["template"]["spec"])
            spec["nodeName"] = nodes[index % len(nodes)]
            created.append(build_object("Pod", f"{name}-{index}", namespace, spec=spec))
            created[-1]["metadata"]["ownerReferences"] = [build_owner(workload["kind"], name)]
        self.objects += created
        return created

    def get(self, path):
        """Answer a request of kubectl."""
        if path == "/version":
            return {"gitVersion": "v1.34.1"}
        if "metrics" in path:
            raise RequestError("Error from server (NotFound): no")
        if match := _LIST.fullmatch(path):
            items = [obj for obj in self.objects if f"{obj['kind'].lower()}s" == match[2]]
            return {
                "items": [i for i in items if match[1] in (None, i["metadata"].get("namespace"))]
            }
        return {"metadata": {"name": path.rpartition("/")[2], "uid": "1"}}

    def record(self, files, *options):
        """Commit some files and then a snapshot, and return the text of that."""
        self.history.commit(files)
        result = self.history.run("snapshot", *options)
        assert result.exit_code == 0, result.exception
        self.history.commit({})
        [file] = self.history.root.glob("qoslint-snapshot*.yaml")
        return file.read_text()


def read_quota(history, key=MEMORY, name="quota"):
    """Return what Git needs of a key of the only quota, and what the snapshot adds."""
    [quota] = explain_quotas(history, name)
    [figures] = (item for item in quota["keys"] if item["key"] == key)
    return figures.get("needed"), figures.get("recorded")


def read_nodes(history):
    """Return the same for the memory of each set of profiles."""
    memory = {}
    for nodes in explain_nodes(history)["nodes"]:
        [figures] = (item for item in nodes["keys"] if item["key"] == "memory")
        memory["+".join(nodes["profiles"])] = figures["needed"], figures.get("recorded")
    return memory
