"""Since Kubernetes 1.37, the capacity of `memory.available` leaves out huge pages."""

import json

import pytest

from tests.builders import format_workload

GIB = 2**30
PAGED = "name: paged, capacity: {cpu: '4', memory: 16Gi, hugepages-2Mi: 8Gi}"
WEB = {"apps/web.yaml": format_workload("web", namespace="shop", limits="memory: 1Gi")}


@pytest.mark.parametrize(
    ("settings", "level"),
    [
        ("kubernetes: '1.36'", "4Gi"),
        ("kubernetes: '1.37'", "2Gi"),
        ("kubernetes: '1.37'\nfeatureGates: {HugepageAwareEviction: false}", "4Gi"),
    ],
)
def test_percentage_threshold(run_json, settings, level):
    kubelet = "kubelet: {evictionHard: {memory.available: 25%}}"
    files = WEB | {".qoslint.yaml": f"{settings}\nnodes: [{{{PAGED}, {kubelet}}}]"}
    [node] = run_json("nodes", files)["nodes"]
    levels = {item["signal"]: item["resolved"] for item in node["thresholds"]}
    assert levels["memory.available"] == level


@pytest.mark.parametrize(("version", "available"), [("1.36", 15 * GIB), ("1.37", 7 * GIB)])
def test_stats_summary_matches_its_profile(repository, run_json, version, available):
    memory = {"workingSetBytes": GIB, "availableBytes": available}
    pod = {
        "podRef": {"name": "db-0", "namespace": "shop"},
        "memory": {"workingSetBytes": GIB // 2},
        "containers": [{"name": "app", "memory": {"workingSetBytes": GIB // 2}}],
    }
    wide = "name: wide, capacity: {cpu: '4', memory: 64Gi}"
    files = {
        ".qoslint.yaml": f"kubernetes: '{version}'\nnodes: [{{{PAGED}}}, {{{wide}}}]",
        "db.yaml": format_workload("db", kind="StatefulSet", namespace="shop"),
        "summary.json": json.dumps({"node": {"nodeName": "a", "memory": memory}, "pods": [pod]}),
    }
    document = run_json("rank", WEB | files, "--usage", str(repository.root / "summary.json"))
    assert [len(ranking["rows"]) for ranking in document["rankings"]] == [1, 2]
