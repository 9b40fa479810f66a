"""The pods of a node according to a stats summary or an export, through `rank` and `simulate`."""

import json

import pytest

import qoslint
from qoslint.reports.html.document import build_explorer_document
from qoslint.usage.readers.loader import load_usage

MI = 2**20
ONLY_NODE = "{name: pool, count: 1, capacity: {memory: 2Gi}}"
ONE_OF_MANY = "{name: pool, capacity: {memory: 2Gi}}"
POD_SPEC = {
    "containers": [{"name": "app", "image": "i", "resources": {"requests": {"memory": "128Mi"}}}]
}
WEB_POD = "web-654454c8dc-8nz4s"
DB_USAGE = {"db-0": 40, "db-1": 600, "db-2": 60}


def make_controller(kind, name, replicas=1, **metadata):
    template = {"metadata": {"labels": {"app": name}}, "spec": POD_SPEC}
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"name": name, **metadata},
        "spec": spec,
    }


def make_exported_web(node, status):
    owner = {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "name": "web-654454c8dc",
        "controller": True,
    }
    metadata = {
        "name": WEB_POD,
        "uid": "1",
        "labels": {"pod-template-hash": "654454c8dc"},
        "ownerReferences": [owner],
    }
    spec = {**POD_SPEC, "nodeName": node}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec, "status": status}
    return [make_controller("Deployment", "web", uid="2"), pod]


DB = make_controller("StatefulSet", "db", 3)
WEB = make_controller("Deployment", "web")
JOB = {
    "apiVersion": "batch/v1",
    "kind": "Job",
    "metadata": {"name": "backup"},
    "spec": {"template": {"spec": {**POD_SPEC, "restartPolicy": "Never"}}},
}
CRASH_LOOPING = {
    "phase": "Running",
    "containerStatuses": [{"name": "app", "state": {"waiting": {"reason": "CrashLoopBackOff"}}}],
}


def format_summary(usage, daemons=200):
    used = (sum(usage.values()) + daemons) * MI
    pods = [
        {"podRef": {"namespace": "default", "name": name}, "memory": {"workingSetBytes": size * MI}}
        for name, size in usage.items()
    ]
    memory = {"workingSetBytes": used, "availableBytes": 2048 * MI - used}
    return json.dumps({"node": {"nodeName": "node1", "memory": memory}, "pods": pods})


@pytest.fixture
def load(tmp_path, monkeypatch):
    """Return a function that loads a project with these objects, usage file and node profiles."""
    monkeypatch.chdir(tmp_path)

    def load_project(objects, usage=None, nodes=ONLY_NODE):
        files = {".qoslint.yaml": f"nodes: [{nodes}]\n"}
        files["all.yaml"] = "\n---\n".join(map(json.dumps, objects))
        files["usage.txt"] = usage or ""
        for name, text in files.items():
            (tmp_path / name).write_text(text, "utf-8")
        return qoslint.load(".", usage=["usage.txt"] if usage else [])

    return load_project


def list_order(project, index=0):
    """Return the ranked names, with `!` after those that are not running."""
    rows = project.rank().document["rankings"][index]["rows"]
    return [row["pod"].rpartition("/")[2] + ("" if row["hasStats"] else "!") for row in rows]


@pytest.mark.parametrize("nodes", [ONLY_NODE, ONE_OF_MANY])
def test_each_replica_has_its_own_usage(load, nodes):
    project = load([DB, WEB], format_summary({**DB_USAGE, WEB_POD: 150}), nodes)
    assert list_order(project) == ["db-1", "web", "db-2", "db-0"]
    assert project.simulate().document["outcome"]["by"] is None


@pytest.mark.parametrize("pool", ["general", "data"])
def test_pods_in_the_summary_count_once_whether_or_not_the_profile_accepts_them(load, pool):
    db = make_controller("StatefulSet", "db", 3)
    db["spec"]["template"]["spec"] = {**POD_SPEC, "nodeSelector": {"pool": pool}}
    nodes = "{name: pool, labels: {pool: general}, capacity: {memory: 2Gi}}"
    assert list_order(load([db, db], format_summary(DB_USAGE), nodes)) == ["db-1", "db-2", "db-0"]


def test_kubectl_top_also_tells_the_replicas_of_the_only_node_apart(load):
    table = "".join(f"{name} 1m {size}Mi\n" for name, size in DB_USAGE.items())
    assert list_order(load([DB], table)) == ["db-1", "db-2", "db-0"]


@pytest.mark.parametrize(
    ("nodes", "order"),
    [(ONLY_NODE, ["db #3!", "web!", "db-1", "db-0"]), (ONE_OF_MANY, ["db-1", "db-0"])],
)
def test_missing_pods_are_not_running_only_if_they_belong_on_the_node(load, nodes, order):
    project = load([DB, WEB, JOB], format_summary({"db-0": 40, "db-1": 600}), nodes)
    assert list_order(project) == order


def test_pod_without_statistics_is_first_at_any_usage(load):
    rows = load([DB, WEB], format_summary(DB_USAGE)).rank().document["rankings"][0]["rows"]
    assert [(row["earliest"]["bound"], row["latest"]["bound"]) for row in rows[:2]] == [
        (1, 1),
        (2, 2),
    ]
    assert (rows[0]["decidedBy"], rows[0]["group"]) == ("noStats", "exposed")


@pytest.mark.parametrize(
    ("node", "status", "first"),
    [
        ("node1", CRASH_LOOPING, "web!"),
        ("node2", CRASH_LOOPING, "db-1"),
        ("", {"phase": "Pending"}, "db-1"),
    ],
)
@pytest.mark.parametrize("nodes", [ONLY_NODE, ONE_OF_MANY])
def test_export_says_where_a_missing_pod_is(load, nodes, node, status, first):
    project = load([DB, *make_exported_web(node, status)], format_summary(DB_USAGE), nodes)
    assert list_order(project)[0] == first


def test_export_alone_shows_a_crash_loop(load):
    project = load([DB, *make_exported_web("node1", CRASH_LOOPING)], nodes=ONE_OF_MANY)
    assert list_order(project) == ["web!", "db"]


def test_summary_applies_only_to_the_profile_of_its_size(load):
    nodes = f"{ONE_OF_MANY}, {{name: large, capacity: {{memory: 8Gi}}}}"
    rankings = load([DB], format_summary(DB_USAGE), nodes).rank().document["rankings"]
    kinds = {ranking["node"]["name"]: ranking["population"]["kind"] for ranking in rankings}
    assert kinds == {"pool": "measured", "large": "possible"}


def test_summary_of_another_cluster_stops_no_pod(load):
    assert list_order(load([WEB], format_summary(DB_USAGE))) == ["web"]


def test_simulation_starts_with_the_memory_that_the_summary_shows(load):
    document = (
        load([DB], format_summary({**DB_USAGE, "unknown": 300}, daemons=1000)).simulate().document
    )
    assert document["summary"] == {"node": "node1", "daemons": "1000Mi", "otherPods": "300Mi"}
    assert document["steps"][0]["available"] == "48Mi"
    assert document["outcome"]["evicted"] == [{"pod": 1, "second": 0}]


def test_ramp_of_a_pod_grows_only_that_replica(load):
    document = load([DB], format_summary(DB_USAGE)).simulate(ramps=["db-2=+40Mi"]).document
    assert [pod["containers"][0]["memory"]["to"] for pod in document["pods"]] == [
        "40Mi",
        "600Mi",
        "100Mi",
    ]


def test_priority_precedes_missing_statistics_under_pid_pressure(load):
    spec = {**POD_SPEC, "priorityClassName": "high"}
    high = {
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": "PriorityClass",
        "metadata": {"name": "high"},
        "value": 10,
    }
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "vip"}, "spec": spec}
    project = load([DB, WEB, high, pod], format_summary(DB_USAGE))
    rows = project.rank(signal="pid.available").document["rankings"][0]["rows"]
    bounds = {row["pod"]: (row["earliest"]["bound"], row["latest"]["bound"]) for row in rows}
    assert (bounds["default/Deployment/web"], bounds["default/Pod/vip"]) == ((1, 1), (5, 5))


def test_report_explorer_starts_with_the_running_pods_of_the_summary(load):
    clusters = load([DB, WEB], format_summary(DB_USAGE)).state.clusters
    measured = load_usage(["usage.txt"], clusters, {})
    (node,) = build_explorer_document(clusters, measured.for_cluster, set())["nodes"]
    assert [pod["measured"]["total"] // MI for pod in node["members"]] == [40, 600, 60]
    assert node["daemons"] == 200 * MI
    assert "1 pod without a running container" in node["assumptions"][0]
