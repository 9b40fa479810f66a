"""Nodes whose machines differ in size: the figure that is shown, and the one that can block."""

import json

import pytest

from qoslint.k8s.api.quantity import quantity_from_json
from tests.scenarios.nodes.builders import (
    build_app,
    build_daemon,
    build_pool,
    configure,
    explain_nodes,
    find_shortages,
    judge_change,
    write,
)
from tests.scenarios.quotas.builders import build_autoscaler, read_output

RANGE = {"source": "a test", "memory": "4Gi"}
BIG_RANGE = {"source": "a test", "memory": "9Gi"}
SMALL = {
    "name": "small",
    "count": 2,
    "maxCount": 2,
    "capacity": {"cpu": 4, "memory": "3800Mi"},
    "approximate": RANGE,
    "kubelet": {"evictionHard": {"memory.available": "0%"}},
}


def test_views_show_the_figure_of_the_command_nodes(history):
    pool = {"name": "small", "extends": "k3s/2cpu-4gi", "count": 1}
    history.commit(configure(pool) | write(build_app("web")))
    [nodes] = explain_nodes(history)["nodes"]
    [memory] = (item for item in nodes["keys"] if item["key"] == "memory")
    [profile] = json.loads(history.run("nodes", "--format=json").stdout)["nodes"]
    [shown] = (item for item in profile["resources"] if item["resource"] == "memory")
    assert (
        quantity_from_json(memory["hard"]).nanos == quantity_from_json(shown["allocatable"]).nanos
    )


def test_pods_that_fit_only_on_large_machines_get_a_warning(history):
    history.commit(configure(SMALL) | write(build_app("web", 2, "2Gi")))
    assert find_shortages(history) == []
    history.commit(write(build_app("web", 4, "2Gi")))
    [finding] = find_shortages(history, "--since=HEAD~1")
    assert (finding["severity"], finding["message"]) == (
        "warning",
        "The pods on node profile small might not all run: they request at least 8Gi of memory, "
        "and its 2 nodes have 7600Mi (8Gi on the largest machines). This depends on the machine.",
    )
    [nodes] = explain_nodes(history)["nodes"]
    assert nodes["shortage"] is None
    assert "7600Mi" in nodes["possibleShortage"]
    for command in (("explain", "nodes"), ("diff", "HEAD~1")):
        assert "This depends on the machine" in read_output(history, *command)


@pytest.mark.parametrize(
    ("objects", "words"),
    [
        ([build_app("web", 2, "2000Mi", rolls=True)], "might not be updated"),
        ([build_app("web", 1, "2000Mi"), build_autoscaler("web", 1, 4)], "might not scale"),
    ],
)
def test_further_pods_that_fit_only_on_large_machines_get_a_warning(history, objects, words):
    history.commit(configure(SMALL) | write(build_app("web")))
    history.commit(write(*objects))
    [finding] = find_shortages(history, "--since=HEAD~1")
    assert words in finding["message"]
    history.commit(write(build_app("tiny", 1, "1Mi"), file="tiny.yaml"))
    assert judge_change(history) == []


@pytest.mark.parametrize(
    ("memory", "verdict"), [("1025Mi", ["error"]), ("1020Mi", ["warning"]), ("990Mi", [])]
)
def test_base_that_fits_only_on_large_machines_excuses_nothing(history, memory, verdict):
    history.commit(configure(SMALL) | write(build_app("web", 8, "1000Mi")))
    history.commit(write(build_app("web", 8, memory)))
    assert judge_change(history) == verdict


def test_configured_severity_does_not_make_the_machine_block(history):
    config = configure(SMALL, rules={"severity": {"QOS815": "error"}})
    history.commit(config | write(build_app("web", 8)))
    assert [item["severity"] for item in find_shortages(history)] == ["warning"]


def test_baseline_of_a_warning_accepts_no_proof(history):
    history.commit(configure(SMALL) | write(build_app("web", 8)))
    assert history.run("check", "--write-baseline=baseline.json").exit_code == 0
    assert find_shortages(history, "--baseline=baseline.json") == []
    history.commit(write(build_app("web", 9)))
    assert len(find_shortages(history, "--baseline=baseline.json")) == 1


@pytest.mark.parametrize(("memory", "daemons"), [(3900, []), (3700, [build_daemon("a", "200Mi")])])
def test_pod_that_needs_a_large_machine_is_judged_on_it(history, memory, daemons):
    def check(replicas):
        history.commit(
            configure(SMALL) | write(build_app("web", replicas, f"{memory}Mi"), *daemons)
        )
        result = history.run("check", "--select=QOS801,QOS815", "--format=json")
        return {item["rule"] for item in json.loads(result.stdout)["findings"]}

    assert check(1) == check(2) == {"QOS801"}
    assert judge_change(history) == []
    assert "no room is left for even one pod of" in read_output(history, "explain", "nodes")
    [nodes] = explain_nodes(history)["nodes"]
    assert [item["needed"] for item in nodes["keys"] if item["key"] == "memory"] == ["7800Mi"]
    assert check(3) == {"QOS801", "QOS815"}
    assert judge_change(history) == ["error"]


def test_pod_that_needs_a_large_machine_hides_no_new_stall(history):
    def write_apps(replicas):
        large = build_app("large", 1, "3900Mi")
        return write(
            large, build_app("web", replicas, "1940Mi"), build_app("api", 1, "1940Mi", rolls=True)
        )

    history.commit(configure(SMALL | {"count": 3, "maxCount": 3}) | write_apps(1))
    history.commit(write_apps(2))
    assert judge_change(history) == ["warning"]
    assert "no room is left for a rollout" in read_output(history, "explain", "nodes")


def test_daemon_that_needs_a_large_machine_takes_its_slots_on_other_pools(history):
    pools = configure(SMALL, build_pool("big", memory="8Gi") | {"approximate": BIG_RANGE})
    agent = build_daemon("agent", "3900Mi")
    history.commit(pools | write(agent, build_app("web", pools=["big"])))
    assert read_output(history, "explain", "nodes").count("even one pod") == 1
    history.commit(write(agent, build_app("web", 3, "2200Mi", pools=["big"])))
    [finding] = find_shortages(history)
    assert "node profile big might not all run" in finding["message"]
