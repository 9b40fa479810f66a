"""Deciding keys, bystanders and preemption in `qoslint rank`."""

import json
import re

from tests.cli.ranking_helpers import (
    CONFIG,
    FOUR_PODS,
    make_pod,
    make_priority_class,
    parse_ranking,
)

DECIDING_KEYS = [("a", "priority"), ("b", "aboveRequest"), ("d", "overage"), ("c", None)]


def test_each_row_names_deciding_key(run_rank):
    arguments = ("--scenario", "usage", "--usage", "usage.txt", "--format")
    ranking = parse_ranking(run_rank(*arguments, "json"))["rows"]
    assert [(row["pod"].rpartition("/")[2], row["decidedBy"]) for row in ranking] == DECIDING_KEYS
    lines = run_rank(*arguments, "text").stdout.splitlines()
    (header,) = (line for line in lines if line.startswith("#  ranks"))
    column = slice(header.index("  by") + 2, header.index("  usage   request"))
    shown = [line[column].strip() for line in lines if re.match(r"[1-4]  [1-4]", line)]
    assert shown == ["priority", "above request", "usage - request", ""]
    assert "`by` the key that puts a pod before the next" in run_rank(*arguments, "text").stdout
    assert "| 388Mi | above request | 900Mi |" in run_rank(*arguments, "markdown").stdout


def test_tied_pods_share_deciding_key(run_rank):
    text = (
        make_priority_class(0)
        + make_priority_class(1000)
        + make_pod("a")
        + make_pod("b")
        + make_pod("c", priority=1000)
    )
    ranking = parse_ranking(run_rank("--format", "json", text=text))["rows"]
    assert [row["decidedBy"] for row in ranking] == ["priority", "priority", None]


class TestBystanders:
    def test_growing_pod_precedes_pods_within_request(self, run_rank):
        text = run_rank("--scenario", "requests").stdout
        assert "If only one pod grows: none. No pod within its request goes before the one" in text
        assert (
            "If only default/Pod/b grows: default/Pod/a may go before it (above request anyway, so "
            "not innocent)."
        ) in text
        assert "Never innocent: default/Pod/a (above request as soon as it runs)." in text

    def test_victims_of_daemon_growth_are_listed_in_order(self, run_rank):
        arguments = ("--scenario", "usage", "--usage", "usage.txt")
        ranking = parse_ranking(run_rank(*arguments, "--format", "json"))
        names = [f"default/Pod/{name}" for name in "abdc"]
        assert ranking["ifDaemonsGrow"] == {
            "aboveRequest": {"count": 2, "pods": names[:2], "ranks": [1, 2]},
            "bystanders": {"count": 2, "pods": names[2:], "ranks": [3, 4]},
        }
        assert (
            "If only daemons grow: first those above their requests (default/Pod/a, then "
            "default/Pod/b); then the innocent: default/Pod/d, then default/Pod/c."
        ) in run_rank(*arguments).stdout

    def test_tied_victims_are_unordered(self, run_rank):
        ranking = parse_ranking(run_rank("--format", "json"))
        assert ranking["ifDaemonsGrow"]["bystanders"]["ranks"] == [2, 2, 4]
        assert (
            "then the innocent: default/Pod/c and default/Pod/d (a tie: any of them first), then "
            "default/Pod/b."
        ) in run_rank().stdout

    def test_pod_measured_above_request_is_never_a_bystander(self, run_rank):
        arguments = ("--scenario", "usage", "--usage", "usage.txt")
        ranking = parse_ranking(run_rank(*arguments, "--format", "json"))
        assert ranking["measuredAboveRequest"] == {"count": 1, "pods": ["default/Pod/b"]}
        assert (
            "Never innocent: default/Pod/a (above request as soon as it runs); default/Pod/b "
            "(above request in all that was measured)."
        ) in run_rank(*arguments).stdout

    def test_unknown_placement_is_marked_as_assumption(self, run_rank):
        text = run_rank().stdout
        assert "within their requests, if they share one node (" in text
        assert "On a node that they share each may preempt those behind it" in text

    def test_growing_critical_pod_evicts_bystanders(self, run_rank):
        critical = make_pod("e", "256Mi").replace("p0", "system-node-critical")
        result = run_rank("--format", "json", text=FOUR_PODS + critical)
        (row,) = (row for row in parse_ranking(result)["rows"] if row["pod"] == "default/Pod/e")
        assert (
            row["evictedBefore"]["pods"] == [f"default/Pod/{name}" for name in "acdb"]
            or row["evictedBefore"]["count"] == 4
        )
        assert row["bystanders"]["count"] == 3
        assert "default/Pod/a" not in row["bystanders"]["pods"]
        text = run_rank(text=FOUR_PODS + critical).stdout
        assert "If only default/Pod/e, which is critical and never evicted, grows: " in text

    def test_threshold_met_within_request_evicts_bystanders(self, run_rank):
        text = run_rank(config=CONFIG.replace(", daemons: {memory: 512Mi}", "")).stdout
        assert (
            "If only default/Pod/b grows: default/Pod/c and default/Pod/d may go before it, if a "
            "threshold is met while it is within its own request."
        ) in text

    def test_measured_usage_does_not_cap_growth(self, run_rank):
        text = run_rank("--scenario", "usage", "--usage", "usage.txt").stdout
        assert "(pods that do not grow use what was measured, else their requests)" in text
        assert "If only default/Pod/b grows: default/Pod/a may go before it" in text

    def test_no_bystanders_without_threshold(self, run_rank):
        node = 'kubelet: {evictionHard: {nodefs.available: "5%"}}}]'
        config = CONFIG.replace("daemons: {memory: 512Mi}}]", node)
        assert "nnocent" not in run_rank(config=config).stdout


class TestPreemption:
    def test_lists_priority_levels(self, run_rank):
        lines = run_rank().stdout.splitlines()
        (line,) = [entry for entry in lines if entry.startswith("To place a pod")]
        assert line.endswith(
            "1000 (default/Pod/b), then 0 (default/Pod/a, default/Pod/c and default/Pod/d)."
        )
        assert "whatever their class and usage" in line

    def test_equal_priorities_do_not_preempt(self, run_rank):
        text = make_priority_class(0) + make_pod("a") + make_pod("b", "1Gi")
        assert (
            "None of them may preempt another: all have priority 0." in run_rank(text=text).stdout
        )

    def test_critical_pod_preempts_by_qos_class(self, run_rank):
        critical = make_pod("a").replace("p0", "system-node-critical")
        out = run_rank(text=make_priority_class(0) + critical + make_pod("b")).stdout
        assert "For a critical pod node's capacity of (default/Pod/a) no room for" in out
        assert "BestEffort, then Burstable, then Guaranteed" in out

    def test_lists_non_preempting_pods(self, run_rank):
        non_preempting = make_priority_class(1000).replace(
            "---\n", "preemptionPolicy: Never\n---\n"
        )
        text = (
            make_priority_class(0) + non_preempting + make_pod("a", priority=1000) + make_pod("b")
        )
        result = run_rank(text=text)
        assert "Never: default/Pod/a preempt nobody, and can be preempted." in result.stdout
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
        assert "To place a pod, the scheduler deletes" in run_rank("--format", "markdown").stdout
