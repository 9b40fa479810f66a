"""Tests for `qoslint explain WORKLOAD --node NAME`."""

import json
from pathlib import Path
from unittest import mock

import pytest

from qoslint.cli.main import cli
from qoslint.core.schema import validate_json
from qoslint.fixing import advice
from tests.cli.builders import make_priority_class, ranked_pod

NODE = "{name: worker, capacity: {memory: 4Gi, cpu: 4}, daemons: {memory: 512Mi}}"
CONFIG = 'clusters: [{{name: main, paths: ["."], complete: true, nodes: [{}]}}]\n'
PRESSURE_EXAMPLE = Path(__file__).parents[3] / "examples" / "pressure"


CLASSES = "".join(map(make_priority_class, (0, 1000, 1_000_000)))
FOUR_PODS = (
    CLASSES
    + ranked_pod("a")
    + ranked_pod("b", "512Mi", 1000)
    + ranked_pod("c", "512Mi")
    + ranked_pod("d", "1Gi", limit="1Gi")
)
USAGE = {"a": "300Mi", "b": "900Mi", "c": "400Mi", "d": "1Gi"}


@pytest.fixture
def write_project(tmp_path, monkeypatch):
    """Return a function that writes pods, a node and usage to the working directory."""

    def write(pods=FOUR_PODS, node=NODE, used=USAGE):
        (tmp_path / ".qoslint.yaml").write_text(CONFIG.format(node), "utf-8")
        (tmp_path / "all.yaml").write_text(pods, "utf-8")
        lines = (f"  default/Pod/{name}: {{memory: {amount}}}\n" for name, amount in used.items())
        usage = "usage:\n" + "".join(lines) if used else "usage: {}\n"
        (tmp_path / "usage.yaml").write_text(usage, "utf-8")
        monkeypatch.chdir(tmp_path)

    return write


@pytest.fixture
def explain_text(write_project, capsys):
    """Return a function that runs `explain --node` in process and returns its output."""

    def run(*arguments, **kwargs):
        write_project(**kwargs)
        options = ["--node", "worker", "--usage", "usage.yaml", "-v"]
        cli.main(["explain", *arguments, *options], standalone_mode=False)
        return capsys.readouterr().out

    return run


@pytest.fixture
def explain_json(explain_text):
    """Return a function that gives the first pod of the JSON explanation."""

    def run(*arguments, **kwargs):
        document = json.loads(explain_text(*arguments, "--format", "json", **kwargs))
        assert list(validate_json(document, "explain")) == []
        return document["pods"][0]

    return run


@pytest.fixture
def explain_rank(explain_json):
    return lambda *arguments, **kwargs: explain_json(*arguments, **kwargs)["rank"]


def unwrap(text):
    return " ".join(text.split())


def get_eviction_order(explain_rank, pods=FOUR_PODS):
    order = ["a", "b", "c", "d"]
    positions = {
        name: explain_rank(name, pods=pods)["signals"][0]["row"]["position"] for name in order
    }
    return "".join(sorted(order, key=positions.__getitem__))


@pytest.mark.parametrize(("priority", "order"), [(0, "abdc"), (1_000_000, "badc")])
def test_priority_reorders_only_pods_above_request(explain_rank, priority, order):
    assert (
        get_eviction_order(
            explain_rank, FOUR_PODS.replace(ranked_pod("a"), ranked_pod("a", priority=priority))
        )
        == order
    )


def test_names_deciding_key_for_both_neighbors(write_project, qoslint, explain_rank):
    write_project()
    result = qoslint("explain", "d", "--node", "worker", "--usage", "usage.yaml", "-v")
    assert (result.returncode, result.stderr) == (0, "")
    text = unwrap(result.stdout)
    assert "before default/Pod/c, which has usage minus request -112Mi (this pod: 0)" in text
    assert "after default/Pod/b, which is over its request" in text
    (memory, *_) = explain_rank("d")["signals"]
    assert memory["previous"]["decidedBy"] == "aboveRequest"
    assert memory["next"]["decidedBy"] == "overage"
    assert memory["next"]["row"]["overage"] == "-112Mi"


def test_lower_priority_decides_among_pods_above_request(explain_text, explain_rank):
    assert "before default/Pod/b, which has priority 1000" in unwrap(explain_text("a"))
    (memory, *_) = explain_rank("a")["signals"]
    assert (memory["previous"], memory["next"]["decidedBy"]) == (None, "priority")


def test_the_only_configured_node_is_used_without_the_option(qoslint):
    result = qoslint("explain", "api", "--usage", "usage.yaml", cwd=PRESSURE_EXAMPLE)
    assert "4 of 6 on node profile worker" in result.stdout


def test_a_scenario_works_with_several_nodes_as_in_rank(write_project, qoslint):
    write_project(node=f"{NODE}, {NODE.replace('worker', 'other')}")
    result = qoslint("explain", "d", "--scenario", "requests")
    assert "with every pod at its request" in result.stdout


def test_what_if_shows_rank_before_and_after(explain_text):
    result = explain_text("a", "--what-if", "priorityClassName=p1000000")
    rows = [line.split() for line in result.splitlines()]
    assert ["rank", "for", "memory.available", "1", "2"] in rows
    text = unwrap(result)
    assert "Priority: 0 -> 1000000" in text
    assert "Rank: 2 of 4 on node profile worker" in text
    assert "after default/Pod/b, which has priority 1000" in text


def test_what_if_recomputes_scenario_usage(explain_json):
    document = explain_json("d", "--what-if", "limits.memory=2Gi", used={})
    before, after = (entry["rank"]["signals"][0]["row"] for entry in (document, document["whatIf"]))
    assert (before["usage"], after["usage"]) == ("1Gi", "2Gi")
    assert (before["position"], after["position"]) == (4, 3)


def test_what_if_keeps_measured_usage(explain_json):
    sidecar = "  initContainers: [{name: side, image: i}]\n"
    pods = FOUR_PODS.replace(ranked_pod("a"), ranked_pod("a", extra_spec=sidecar))
    document = explain_json("a", "--what-if", "side:restartPolicy=Always", pods=pods)
    assert document["whatIf"]["rank"]["signals"][0]["row"]["usage"] == "300Mi"


def test_what_if_rejected_pod_has_no_rank(explain_text):
    result = explain_text("d", "--what-if", "requests.memory=2Gi")
    text = unwrap(result)
    assert "Burstable -> rejected" in text
    assert "Rank:" not in text


def test_eviction_message_matches_simulate(explain_text, qoslint, explain_rank, tmp_path):
    (memory, *_) = explain_rank("b")["signals"]
    assert memory["message"] == (
        "The node was low on resource: memory. Threshold quantity: 100Mi, available: <less than "
        "that>. Container app was using 900Mi, request is 512Mi, has larger consumption of memory. "
    )
    assert memory["message"].strip() in unwrap(explain_text("b"))
    simulation = qoslint(
        "simulate", "--usage", "usage.yaml", "--daemons", "512Mi..1500Mi@10Mi/s", "--format", "json"
    )
    steps = json.loads(simulation.stdout)["steps"]
    messages = [entry["message"] for step in steps for entry in step["evicted"]]
    prefix = "The node was low on resource: memory. Threshold quantity: 100Mi, available: "
    assert messages
    assert all(message.startswith(prefix) for message in messages)


def test_critical_pod_has_no_rank(explain_rank, explain_text):
    critical = FOUR_PODS + ranked_pod("e", "1Gi").replace("p0", "system-node-critical")
    (memory, *_) = explain_rank("e", pods=critical)["signals"]
    assert (memory["message"], memory["row"]["evictable"]) == (None, False)
    text = unwrap(explain_text("e", pods=critical))
    assert "Eviction: Never evicted. The pod is critical" in text
    assert "Rank: None, because" in text
    assert "Eviction rank" not in text
    assert "Without the critical pods, " in unwrap(explain_text("d", pods=critical))


@pytest.mark.parametrize(("option", "count"), [("-otext", 0), ("-v", 1), ("-ojson", 1)])
def test_only_shown_edits_are_tried(write_project, qoslint, option, count):
    write_project(ranked_pod("e", "1Gi").replace("p0", "system-node-critical"))
    with mock.patch.object(advice, "_Advisor", wraps=advice._Advisor) as advisor:
        assert qoslint("explain", "e", option).returncode == 0
    assert advisor.call_count == count


def test_feasible_ranks_are_unknown_without_disk_size(explain_text):
    text = unwrap(explain_text("a"))
    assert " 1..4 ? " in text


def test_reports_ties(explain_rank, explain_text):
    twins = CLASSES + ranked_pod("x", "1Gi") + ranked_pod("w", "1Gi") + ranked_pod("z", "1Gi")
    used = dict.fromkeys("wxz", "2Gi")
    (memory, *_) = explain_rank("x", pods=twins, used=used)["signals"]
    assert memory["tiesWith"] == {"count": 2, "pods": ["default/Pod/w", "default/Pod/z"]}
    text = unwrap(explain_text("x", pods=twins, used=used))
    assert "It ties with 2 other pods." in text
    assert "ties with default/Pod/w and default/Pod/z" in text


def test_replicas_on_the_only_node_are_ranked_separately(explain_rank):
    deployment = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: many}
spec:
  replicas: 2
  selector: {matchLabels: {app: many}}
  template:
    metadata: {labels: {app: many}}
    spec:
      priorityClassName: p0
      containers: [{name: app, image: i, resources: {requests: {memory: 100Mi}}}]
---
"""
    node = NODE.replace("capacity", "count: 1, capacity")
    pods = CLASSES + deployment + ranked_pod("solo", "100Mi", limit="1Gi")
    (memory, *_) = explain_rank("many", pods=pods, node=node, used={})["signals"]
    assert (memory["row"]["pod"], memory["replicaPositions"]) == ("default/Deployment/many #1", [1])
    assert memory["next"]["row"]["pod"] == "default/Pod/solo"


def test_reports_pod_excluded_from_node(explain_rank, explain_text):
    other_zone = FOUR_PODS.replace(
        ranked_pod("d", "1Gi", limit="1Gi"),
        ranked_pod("d", extra_spec="  nodeSelector: {zone: b}\n"),
    )
    document = explain_rank("d", pods=other_zone, used={})
    assert document["signals"] == []
    assert "has no pod on node profile worker: its nodeSelector" in unwrap(
        explain_text("d", pods=other_zone, used={})
    )


def test_reports_missing_memory_threshold(explain_rank, explain_text):
    without = NODE.replace("}}", '}, kubelet: {evictionHard: {nodefs.available: "5%"}}}')
    (memory, *others) = explain_rank("d", node=without)["signals"]
    assert (memory["thresholds"], memory["message"]) == ([], None)
    assert [entry["signal"] for entry in others] == ["nodefs.available", "containerfs.available"]
    assert "the kubelet never evicts for it" in unwrap(explain_text("d", node=without))


def test_selected_signal_is_explained_in_detail(explain_text, explain_rank):
    document = explain_rank("d", "--signal", "pid.available")
    assert document["signals"][0]["signal"] == "pid.available"
    assert "memory.available" in {entry["signal"] for entry in document["signals"][1:]}
    text = unwrap(explain_text("d", "--signal", "pid.available"))
    assert "before default/Pod/b, which has priority 1000" in text
    assert "No request protects against this signal." in text
    disk = unwrap(explain_text("d", "--signal", "nodefs.available"))
    assert "ephemeral-storage request" in disk


def test_shows_only_selected_node(explain_text):
    node = f"{NODE}, {NODE.replace('worker', 'other')}"
    text = unwrap(explain_text("d", node=node))
    assert "On node worker" in text
    assert "node other" not in text


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (
            ("d", "--node", "worke"),
            "unknown node profile 'worke', did you mean 'worker'",
        ),
        (("d", "--node", "worker", "--scenario", "leak:e"), "unknown workload 'e'"),
        (("QOS103", "--node", "worker"), "PATH, --what-if and --node do not apply"),
        ((), "specify a rule, a workload or --evicted MESSAGE"),
    ],
)
def test_invalid_argument_gives_one_line_error(write_project, qoslint, arguments, message):
    write_project()
    result = qoslint("explain", *arguments)
    assert (result.returncode, result.stdout) == (2, "")
    assert message in result.stderr
    assert result.stderr.count("\n") == 1


def test_node_must_belong_to_workload_cluster(qoslint, repository):
    repository.write(
        {
            "one/all.yaml": FOUR_PODS,
            "two/all.yaml": FOUR_PODS.replace("name: d", "name: e"),
            ".qoslint.yaml": f"""
            clusters:
              - {{name: one, paths: [one], nodes: [{NODE}]}}
              - {{name: two, paths: [two], nodes: [{NODE.replace("worker", "small")}]}}
            """,
        }
    )
    result = qoslint("explain", "e", "--node", "worker")
    assert (result.returncode, result.stdout) == (2, "")
    assert "no cluster that runs 'e' has the node profile 'worker'" in result.stderr
    both = qoslint("explain", "a", "--node", "worker")
    assert "default/a in cluster one\n" in both.stdout
    assert "two" not in both.stdout


def test_rejects_leak_of_pod_on_other_node(write_project, qoslint):
    other_zone = FOUR_PODS.replace(
        ranked_pod("a"), ranked_pod("a", extra_spec="  nodeSelector: {zone: b}\n")
    )
    write_project(pods=other_zone, used={})
    result = qoslint("explain", "d", "--node", "worker", "--scenario", "leak:a")
    assert result.returncode == 2
    assert "the pods of Pod default/a do not run on node worker" in result.stderr


def test_missing_profile_error_shows_remedy(qoslint, tmp_path):
    (tmp_path / "all.yaml").write_text(FOUR_PODS, "utf-8")
    result = qoslint("explain", "d", "--node", "worker")
    assert result.returncode == 2
    assert "unknown node profile" in result.stderr
    assert "qoslint nodes --presets" in result.stderr


SINGLE_NODE = NODE.replace("name: worker", "name: worker, count: 1")


@pytest.mark.parametrize(("usage", "fits"), [("573Mi", True), ("575Mi", False)])
def test_a_suggested_request_must_fit_with_the_other_pods(explain_text, usage, fits):
    # 660Mi are free for b, and the suggestion is 15% above its usage.
    crowd = FOUR_PODS + ranked_pod("e", "1800Mi")
    text = explain_text("b", pods=crowd, node=SINGLE_NODE, used={**USAGE, "b": usage})
    assert ("But it would not fit with the other pods of node worker." not in text) == fits


def test_what_if_reports_request_above_allocatable(explain_text):
    text = unwrap(explain_text("b", "--what-if", "requests.memory=3997Mi", node=SINGLE_NODE))
    assert ("has no pod on node profile worker: it requests memory 3997Mi") in text


def test_what_if_reports_pods_no_longer_fitting_together(explain_text):
    text = unwrap(explain_text("b", "--what-if", "requests.memory=3Gi", node=SINGLE_NODE))
    before, after = text.split("After the change")
    assert "only node (count: 1) and runs 4 pods" in before
    assert "more than the node can allocate: memory" in after
