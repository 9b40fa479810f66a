"""Tests for `qoslint simulate`."""

import json

import pytest

from qoslint.core.schema import validate_json
from tests.builders import (
    build_memory_container,
    build_object,
    build_pod,
    build_workload,
)

NODE = "{name: node, count: 1, capacity: {memory: 4Gi}, daemons: {memory: 512Mi}}"
CONFIG = 'clusters: [{{name: main, paths: ["."], nodes: [{}]}}]\n'


A, B = build_pod("a"), build_pod("b")
APP, SIDE = build_memory_container("app", "100Mi"), build_memory_container("side", "300Mi")


@pytest.fixture
def run_simulate(qoslint, tmp_path):
    """Return a function that writes pods, a node and usage, then runs `simulate`."""

    def run(*arguments, pods=(A,), node=NODE, usage=None, config=None):
        text = CONFIG.format(node) if config is None else config
        (tmp_path / ".qoslint.yaml").write_text(text, "utf-8")
        (tmp_path / "all.yaml").write_text("\n---\n".join(map(json.dumps, pods)), "utf-8")
        if usage is not None:
            lines = (f"  default/{key}: {{memory: {used}}}\n" for key, used in usage.items())
            (tmp_path / "usage.txt").write_text("usage:\n" + "".join(lines), "utf-8")
            arguments = ("--usage", "usage.txt", *arguments)
        return qoslint("simulate", *arguments)

    return run


@pytest.fixture
def simulate_json(run_simulate):
    def run(*arguments, **kwargs):
        result = run_simulate("--format", "json", *arguments, **kwargs)
        assert result.returncode == 0, result.stderr
        document = json.loads(result.stdout)
        assert list(validate_json(document, "simulation")) == []
        return document

    return run


def list_evictions(document):
    return [
        (document["pods"][e["pod"]]["pod"], e["second"]) for e in document["outcome"]["evicted"]
    ]


@pytest.mark.parametrize(
    ("settings", "is_evicted"),
    [
        ("kubernetes: '1.36'", False),
        ("kubernetes: '1.37'", True),
        ("kubernetes: '1.37'\nfeatureGates: {HugepageAwareEviction: false}", False),
    ],
)
def test_huge_pages_are_not_available_memory_since_1_37(simulate_json, settings, is_evicted):
    node = "{name: node, capacity: {memory: 16Gi, hugepages-1Gi: 8Gi}}"
    pod = build_pod("a", build_memory_container(request="1Gi"))
    config = f"{settings}\n{CONFIG.format(node)}"
    document = simulate_json("--daemons", "1Gi..7Gi@5Mi/s", pods=[pod], config=config)
    assert bool(list_evictions(document)) is is_evicted


def get_memory_ramps(document, index=0):
    """Return (start, end) memory by container name."""
    ramps = {entry["name"]: entry["memory"] for entry in document["pods"][index]["containers"]}
    return {name: (ramp["from"], ramp["to"]) for name, ramp in ramps.items()}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--node", "nod"), "unknown node profile 'nod', did you mean 'node'?"),
        (("--cluster", "mian"), "unknown cluster 'mian', did you mean 'main'?"),
        (("--scenario", "peek"), "unknown scenario 'peek'"),
        (("--scenario", "usage"), "--scenario usage requires --usage FILE"),
        (("--scenario", "leak:b"), "unknown workload 'b'"),
        (("--ramp", "b=1Gi"), "unknown workload 'b'"),
        (("--ramp", "a:ap=1Gi"), "no running container of 'a' is named 'ap', did you mean 'app'?"),
        (("--ramp", "a=1Gi", "--ramp", "a:app=2Gi"), "'a' has more than one --ramp"),
        (("--daemons", "1Gi..2Gi@3"), "invalid rate '3'"),
        (("--seconds", "-1"), "-1 is not in the range 0<=x<=86400"),
        (("--usage", "no.yaml"), "no.yaml: the file is not readable"),
    ],
)
def test_invalid_argument_gives_usage_error(run_simulate, arguments, message):
    result = run_simulate(*arguments)
    assert (result.returncode, result.stdout) == (2, "")
    assert message in result.stderr
    assert "Traceback" not in result.stderr


def test_a_generic_node_stands_in_for_a_missing_profile(run_simulate):
    result = run_simulate("--daemons", "0..33Gi", config="kubernetes: '1.36'\n")
    assert result.returncode == 0
    assert "on a generic node (31.9Gi allocatable)" in result.stdout
    assert "OOM-killed" in result.stdout


def test_the_first_of_several_nodes_is_the_default(run_simulate, simulate_json):
    two_nodes = f"{NODE}, {{name: other, capacity: {{memory: 8Gi}}}}"
    result = run_simulate(node=two_nodes)
    assert result.stdout.startswith("On node node. Pass --node for other.")
    assert simulate_json("--node", "other", node=two_nodes)["node"]["memory"] == "8Gi"


def test_rejects_ramp_of_pod_excluded_from_node(run_simulate):
    other_zone = build_pod("b", nodeSelector={"zone": "b"})
    result = run_simulate("--ramp", "b=1Gi", pods=[A, other_zone])
    assert result.returncode == 2
    assert "'b' has no pod on the node: its nodeSelector requires zone: b" in result.stderr


def test_rejects_windows_node(run_simulate):
    windows = "{name: node, os: windows, capacity: {memory: 4Gi}}"
    assert "only Linux nodes can be simulated" in run_simulate(node=windows).stderr


def test_usage_of_unknown_pod_is_only_a_notice(run_simulate):
    result = run_simulate(usage={"Pod/a": "1Gi", "Pod/nobody": "1Gi"})
    assert result.returncode == 0
    assert "Ignored the usage of pod nobody in namespace default" in result.stderr


def test_ramp_grows_only_first_container(simulate_json):
    pods = [build_pod("a", APP, SIDE)]
    document = simulate_json("--ramp", "a=400Mi..1Gi@1Mi/s", pods=pods)
    assert get_memory_ramps(document) == {"app": ("100Mi", "724Mi"), "side": ("300Mi", "300Mi")}


def test_ramp_can_select_container(simulate_json):
    pods = [build_pod("a", APP, SIDE)]
    document = simulate_json("--ramp", "a:side=300Mi..1Gi@1Mi/s", pods=pods)
    assert get_memory_ramps(document) == {"app": ("100Mi", "100Mi"), "side": ("300Mi", "1Gi")}


def test_pod_usage_is_distributed_within_container_limits(simulate_json):
    pods = [build_pod("a", build_memory_container("app", "100Mi", "150Mi"), SIDE)]
    document = simulate_json(pods=pods, usage={"Pod/a": "1Gi"})
    assert get_memory_ramps(document) == {"app": ("150Mi", "150Mi"), "side": ("874Mi", "874Mi")}
    assert any("split among containers" in entry for entry in document["assumptions"])


def test_ramp_grows_the_main_container_rather_than_a_sidecar(simulate_json):
    sidecar = build_memory_container("proxy", "100Mi", restartPolicy="Always")
    pods = [build_pod("a", APP, initContainers=[sidecar])]
    document = simulate_json("--ramp", "a=+100Mi", pods=pods)
    assert get_memory_ramps(document) == {"proxy": ("100Mi", "100Mi"), "app": ("100Mi", "200Mi")}


@pytest.mark.parametrize(("ramp", "second"), [("1Gi..3Gi@10Mi/s", 103), ("3Gi", 0)])
def test_container_is_killed_at_its_limit(run_simulate, simulate_json, ramp, second):
    pods = [build_pod("a", build_memory_container("app", "1Gi", "2Gi"))]
    first_line = run_simulate("--ramp", f"a={ramp}", pods=pods).stdout.splitlines()[0]
    assert first_line == f"default/a OOM-killed at {second} s (over its limit of 2Gi; restarts)"
    document = simulate_json("--ramp", f"a={ramp}", pods=pods)
    assert [step["scope"] for step in document["steps"] if step["by"] == "kernel"] == ["container"]


def test_says_when_growth_outlasts_the_simulation(run_simulate):
    assert "still changing" in run_simulate("--ramp", "a=+1Gi@1Mi/s", "--seconds", "20").stdout
    assert "still changing" not in run_simulate("--ramp", "a=+1Gi@100Mi/s").stdout


@pytest.mark.parametrize(
    ("rate", "by", "sentence"),
    [
        ("12Mi/s", "kubelet", "positions of the kubelet's cycle, memory runs out"),
        ("30Mi/s", "kernel", "positions of the kubelet's cycle, the kubelet evicts default/a in"),
        ("8Mi/s", "kubelet", "or their whole grace period to stop, memory runs out"),
    ],
)
def test_says_when_the_result_depends_on_timing(run_simulate, simulate_json, rate, by, sentence):
    arguments = ("--ramp", f"a=3Gi..4Gi@{rate}")
    assert simulate_json(*arguments)["outcome"]["by"] == by
    assert sentence in " ".join(run_simulate(*arguments).stdout.split())


def test_slow_leak_does_not_depend_on_timing(simulate_json):
    document = simulate_json("--ramp", "a=3400Mi..4Gi@2Mi/s")
    assert (document["outcome"]["by"], document["alternatives"]) == ("kubelet", [])


def test_without_a_threshold_for_memory_only_the_kernel_acts(simulate_json, run_simulate):
    k3s = (
        "{name: k3s, count: 1, capacity: {memory: 4Gi}, daemons: {memory: 512Mi}, "
        "kubelet: {evictionHard: {nodefs.available: 5%}}}"
    )
    document = simulate_json("--ramp", "a=1Gi..8Gi@10Mi/s", node=k3s)
    assert (list_evictions(document), document["outcome"]["by"]) == ([], "kernel")
    assert "no threshold for memory.available" in run_simulate(node=k3s).stdout


def test_reports_oom_badness_tie(run_simulate):
    text = run_simulate(usage={"Pod/a": "8Gi", "Pod/b": "8Gi"}, pods=[A, B]).stdout
    assert "default/a OOM-killed at 0 s (oom_score_adj 1000, tied)" in " ".join(text.split())


def test_soft_threshold_evicts_after_grace_period(run_simulate, simulate_json):
    soft = (
        "{name: soft, count: 1, capacity: {memory: 4Gi}, daemons: {memory: 512Mi}, kubelet: "
        "{evictionSoft: {memory.available: 1Gi}, evictionSoftGracePeriod: {memory.available: 30s}}}"
    )
    kwargs = {"node": soft, "usage": {"Pod/a": "3Gi"}}
    assert list_evictions(simulate_json(**kwargs)) == [("default/Pod/a", 30)]
    text = " ".join(run_simulate("-v", **kwargs).stdout.split())
    assert "0 s: 512Mi available, daemons 512Mi, MemoryPressure" in text
    assert "memory.available 512Mi < 1024Mi (soft, grace period ends at 30 s)" in text


@pytest.mark.parametrize(
    ("minimum", "victims"),
    [("0", ["default/Pod/a"]), ("400Mi", ["default/Pod/a", "default/Pod/b"])],
)
def test_minimum_reclaim_evicts_another_pod(simulate_json, run_simulate, minimum, victims):
    node = (
        "{name: node, count: 1, capacity: {memory: 4Gi}, daemons: {memory: 512Mi}, kubelet: "
        f"{{evictionMinimumReclaim: {{memory.available: '{minimum}'}}}}}}"
    )
    pods = [A, build_pod("b", APP), build_pod("c", requests={"memory": "3Gi"})]
    kwargs = {"pods": pods, "node": node}
    kwargs["usage"] = {"Pod/a": "300Mi", "Pod/b": "150Mi", "Pod/c": "3050Mi"}
    assert [name for name, _ in list_evictions(simulate_json(**kwargs))] == victims
    text = " ".join(run_simulate("-v", **kwargs).stdout.split())
    extra = len(victims) > 1
    assert ("reclaims 400Mi more" in text) is extra
    assert ("evictionMinimumReclaim is not reached yet" in text) is extra
    assert "reclaims 0" not in text


def test_kubepods_limit_triggers_before_node_is_full(simulate_json):
    reserving = (
        "{name: node, count: 1, capacity: {memory: 4Gi}, daemons: {memory: 100Mi}, kubelet: "
        "{systemReserved: {memory: 1Gi}}}"
    )
    pods = [build_pod("a", requests={"memory": "2Gi"}), B]

    def first(*arguments):
        document = simulate_json(*arguments, pods=pods, node=reserving)
        return next(step for step in document["steps"] if step["evicted"])

    pods_grow = first("--ramp", "b=0..1Gi@10Mi/s")
    assert pods_grow["reclaims"] == "allocatableMemory.available"
    available = {entry["signal"]: entry["available"] for entry in pods_grow["signals"]}
    assert available == {"memory.available": "948Mi", "allocatableMemory.available": "24Mi"}
    daemons_grow = first("--ramp", "b=0", "--daemons", "100Mi..3Gi@10Mi/s")
    assert daemons_grow["reclaims"] == "memory.available"
    available = {entry["signal"]: entry["available"] for entry in daemons_grow["signals"]}
    assert available == {"memory.available": "48Mi", "allocatableMemory.available": "1Gi"}


@pytest.mark.parametrize(("version", "victim"), [("1.33", "mesh"), ("1.34", "other")])
def test_eviction_ignores_sidecar_request_before_1_34(simulate_json, version, victim):
    node = NODE.replace("count: 1", f"count: 1, version: '{version}'")
    sidecar = build_memory_container("proxy", "1Gi", restartPolicy="Always")
    pods = [
        build_object("PriorityClass", "high", None, "scheduling.k8s.io/v1", value=10),
        build_pod("mesh", requests={"memory": "1Gi"}, initContainers=[sidecar]),
        build_pod("other", requests={"memory": "1Gi"}, priorityClassName="high"),
    ]
    document = simulate_json(
        pods=pods, node=node, usage={"Pod/mesh": "2000Mi", "Pod/other": "1500Mi"}
    )
    assert list_evictions(document) == [(f"default/Pod/{victim}", 0)]


def test_reports_tied_pods(simulate_json, run_simulate):
    pods = [A, B]
    kwargs = {"pods": pods, "usage": {"Pod/a": "1750Mi", "Pod/b": "1750Mi"}}
    document = simulate_json(**kwargs)
    first = document["steps"][0]
    assert [(row["rank"], row["tie"]) for row in first["ranking"]] == [(1, True), (1, True)]
    assert first["evicted"][0]["tiesWith"] == [1]
    assert any("broken by name" in entry for entry in document["assumptions"])
    text = " ".join(run_simulate("-v", **kwargs).stdout.split())
    assert "It ties with default/b; the kubelet can pick any of them." in text


def test_pod_evicted_within_request_is_a_bystander(run_simulate):
    pods = [build_pod("a", requests={"memory": "2Gi"}), build_pod("b", requests={"memory": "1Gi"})]
    result = run_simulate(
        "-v", "--daemons", "512Mi..1Gi", pods=pods, usage={"Pod/a": "2Gi", "Pod/b": "990Mi"}
    )
    text = " ".join(result.stdout.split())
    assert "Evicted default/a with a grace period of 1 s." in text
    assert "default/a evicted at 10 s (within request, priority 0)" in text


def test_critical_pods_are_ranked_but_not_evicted(run_simulate):
    critical = build_pod("c", priorityClassName="system-node-critical")
    result = run_simulate("-v", pods=[critical], usage={"Pod/c": "3500Mi"})
    assert "Skipped as critical: default/c. No evictable pod remains." in result.stdout


def test_each_replica_on_the_node_grows(simulate_json):
    replicas = build_workload("a", kind="ReplicaSet", namespace=None, replicas=2)
    document = simulate_json("--ramp", "a=1Gi..2Gi@1Mi/s", pods=[replicas])
    assert [entry["pod"][-2:] for entry in document["pods"]] == ["#1", "#2"]
    assert get_memory_ramps(document, 0) == get_memory_ramps(document, 1) == {"app": ("1Gi", "2Gi")}


def test_markdown_has_ranking_table_and_status_message(run_simulate):
    result = run_simulate("-v", "--format", "markdown", usage={"Pod/a": "3500Mi"})
    assert "| 1 | default/a | 0 | 3500Mi | 0 | +3500Mi |" in result.stdout
    assert "> The node was low on resource: memory. Threshold quantity: 100Mi" in result.stdout
