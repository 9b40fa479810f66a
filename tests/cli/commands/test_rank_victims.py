"""Deciding keys, bystanders and preemption in `qoslint rank`."""

import json
from functools import partial

import pytest

from tests.cli.builders import (
    FOUR_PODS,
    RANKING_CONFIG,
    make_priority_class,
    parse_ranking,
    ranked_pod,
)

DECIDING_KEYS = [("a", "priority"), ("b", "aboveRequest"), ("d", "overage"), ("c", None)]


@pytest.fixture
def run_rank(run_rank):
    return partial(run_rank, "-v")


def test_each_row_names_deciding_key(run_rank):
    arguments = ("--scenario", "usage", "--usage", "usage.txt", "--format")
    ranking = parse_ranking(run_rank(*arguments, "json"))["rows"]
    assert [(row["pod"].rpartition("/")[2], row["decidedBy"]) for row in ranking] == DECIDING_KEYS
    lines = run_rank(*arguments, "text").stdout.splitlines()
    shown = [" ".join(line.split()[4:]) for line in lines if line.startswith("default/")]
    assert shown == ["priority", "over request", "usage", ""]
    assert "DECIDED BY is what puts a pod before the next" in run_rank(*arguments, "text").stdout
    assert "| default/b | 900Mi | 2 | - | over request |" in run_rank(*arguments, "markdown").stdout


def test_tied_pods_share_deciding_key(run_rank):
    text = (
        make_priority_class(0)
        + make_priority_class(1000)
        + ranked_pod("a")
        + ranked_pod("b")
        + ranked_pod("c", priority=1000)
    )
    ranking = parse_ranking(run_rank("--format", "json", text=text))["rows"]
    assert [row["decidedBy"] for row in ranking] == ["priority", "priority", None]


class TestBystanders:
    def test_growing_pod_precedes_pods_within_request(self, run_rank):
        text = run_rank("--scenario", "requests").stdout
        assert ", including" not in text
        assert "If default/Pod/b grows, these can be evicted first: default/Pod/a." in text
        assert "These pods are always over their request: default/Pod/a." in text

    def test_victims_of_daemon_growth_are_listed_in_order(self, run_rank):
        arguments = ("--scenario", "usage", "--usage", "usage.txt")
        ranking = parse_ranking(run_rank(*arguments, "--format", "json"))
        names = [f"default/Pod/{name}" for name in "abdc"]
        assert ranking["ifDaemonsGrow"] == {
            "aboveRequest": {"count": 2, "pods": names[:2], "ranks": [1, 2]},
            "bystanders": {"count": 2, "pods": names[2:], "ranks": [3, 4]},
        }
        assert (
            "over their request are evicted in this order: default/Pod/a, then default/Pod/b.\n"
            "  - If system daemons grow, the pods within their request are evicted in this order: "
            "default/Pod/d, then default/Pod/c."
        ) in run_rank(*arguments).stdout

    def test_tied_victims_are_unordered(self, run_rank):
        ranking = parse_ranking(run_rank("--format", "json"))
        assert ranking["ifDaemonsGrow"]["bystanders"]["ranks"] == [2, 2, 4]
        assert (
            "in this order: default/Pod/c = default/Pod/d, then default/Pod/b."
        ) in run_rank().stdout

    def test_pod_measured_above_request_is_never_a_bystander(self, run_rank):
        arguments = ("--scenario", "usage", "--usage", "usage.txt")
        ranking = parse_ranking(run_rank(*arguments, "--format", "json"))
        assert ranking["measuredAboveRequest"] == {"count": 1, "pods": ["default/Pod/b"]}
        assert (
            "These pods are always over their request: default/Pod/a.\n"
            "  - These pods were measured over their request: default/Pod/b."
        ) in run_rank(*arguments).stdout

    def test_unknown_placement_is_marked_as_assumption(self, run_rank):
        text = run_rank().stdout
        assert "This assumes one pod of each workload that can run on the node" in text

    def test_growing_critical_pod_evicts_bystanders(self, run_rank):
        critical = ranked_pod("e", "256Mi").replace("p0", "system-node-critical")
        result = run_rank("--format", "json", text=FOUR_PODS + critical)
        (row,) = (row for row in parse_ranking(result)["rows"] if row["pod"] == "default/Pod/e")
        assert row["evictedBefore"]["pods"] == [f"default/Pod/{name}" for name in "acdb"]
        assert row["bystanders"]["count"] == 3
        assert "default/Pod/a" not in row["bystanders"]["pods"]
        text = run_rank(text=FOUR_PODS + critical).stdout
        assert "If default/Pod/e grows, these can be evicted first" in text

    def test_threshold_met_within_request_evicts_bystanders(self, run_rank):
        text = run_rank(config=RANKING_CONFIG.replace(", daemons: {memory: 512Mi}", "")).stdout
        assert (
            "If default/Pod/b grows, these can be evicted first: default/Pod/a, default/Pod/c "
            "and default/Pod/d, including 2 within their request."
        ) in text

    def test_measured_usage_does_not_cap_growth(self, run_rank):
        text = run_rank("--scenario", "usage", "--usage", "usage.txt").stdout
        assert "Pods that do not grow stay at their measured usage, or else their requests." in text
        assert "If default/Pod/b grows, these can be evicted first: default/Pod/a" in text

    def test_no_bystanders_without_threshold(self, run_rank):
        node = 'kubelet: {evictionHard: {nodefs.available: "5%"}}}]'
        config = RANKING_CONFIG.replace("daemons: {memory: 512Mi}}]", node)
        assert "Evictions when usage grows" not in run_rank(config=config).stdout


class TestPreemption:
    def test_lists_priority_levels(self, run_rank):
        assert (
            "regardless of QoS class and usage.\n  - Priority 1000: default/Pod/b.\n"
            "  - Priority 0: default/Pod/a, default/Pod/c and default/Pod/d.\n"
        ) in run_rank().stdout

    def test_equal_priorities_do_not_preempt(self, run_rank):
        text = make_priority_class(0) + ranked_pod("a") + ranked_pod("b", "1Gi")
        assert "No pod can preempt another: all have priority 0." in run_rank(text=text).stdout

    def test_critical_pod_preempts_by_qos_class(self, run_rank):
        critical = ranked_pod("a").replace("p0", "system-node-critical")
        out = run_rank(text=make_priority_class(0) + critical + ranked_pod("b")).stdout
        assert "To admit a critical pod (default/Pod/a)" in out
        assert "BestEffort, then Burstable, then Guaranteed" in out

    def test_lists_non_preempting_pods(self, run_rank):
        non_preempting = make_priority_class(1000).replace(
            "---\n", "preemptionPolicy: Never\n---\n"
        )
        text = (
            make_priority_class(0)
            + non_preempting
            + ranked_pod("a", priority=1000)
            + ranked_pod("b")
        )
        result = run_rank(text=text)
        assert "These pods never preempt others: default/Pod/a." in result.stdout
        document = json.loads(run_rank("--format", "json", text=text).stdout)
        (ranking,) = document["rankings"]
        assert ranking["preemption"] == {
            "levels": [
                {"priority": 1000, "pods": {"count": 1, "pods": ["default/Pod/a"]}},
                {"priority": 0, "pods": {"count": 1, "pods": ["default/Pod/b"]}},
            ],
            "never": {"count": 1, "pods": ["default/Pod/a"]},
            "critical": {"count": 0, "pods": []},
        }

    def test_markdown_includes_preemption(self, run_rank):
        assert "- The scheduler preempts" in run_rank("--format", "markdown").stdout
