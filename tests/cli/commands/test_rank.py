"""Tests for `qoslint rank`."""

import json
import re
from bisect import bisect_left

import pytest

from qoslint.core.schema import validate_json
from qoslint.k8s.api.quantity import parse_quantity
from tests.cli.ranking_helpers import (
    CONFIG,
    FOUR_PODS,
    USAGE,
    make_pod,
    make_priority_class,
    parse_pod_names,
    parse_ranking,
    parse_rows,
)


def test_the_order_is_by_request_then_priority_then_overage(run_rank):
    result = run_rank("--scenario", "usage", "--usage", "usage.txt", "--format", "json")
    assert result.returncode == 0
    assert parse_pod_names(result) == ["a", "b", "d", "c"]
    assert [row["overage"] for row in parse_rows(result)] == ["300Mi", "388Mi", "0", "-112Mi"]


def test_priority_reorders_only_pods_above_request(run_rank):
    text = make_priority_class(1000000) + FOUR_PODS.replace(
        make_pod("a"), make_pod("a", priority=1000000)
    )
    result = run_rank("--scenario", "usage", "--usage", "usage.txt", "--format", "json", text=text)
    assert parse_pod_names(result) == ["b", "a", "d", "c"]


def test_json_matches_schema(run_rank):

    result = run_rank("--pod", "b", "--format", "json")
    document = json.loads(result.stdout)
    assert list(validate_json(document, "ranking")) == []
    (ranking,) = document["rankings"]
    for row in ranking["rows"]:
        assert {entry["bound"] for entry in row["witnesses"]} == {
            "earliest",
            "latest",
            "victimEarliest",
            "victimLatest",
        }
        has_usages = [entry["usages"] is not None for entry in row["witnesses"]]
        assert has_usages == [row["pod"] == "default/Pod/b"] * len(has_usages)


def parse_bytes(quantity):
    nanos = parse_quantity(quantity).nanos
    assert nanos % 10**9 == 0
    return nanos // 10**9


def eviction_key(row, usage):
    over = usage - parse_bytes(row["request"])
    return over <= 0, row["priority"], -over


def expand_witness(witness, row, others):
    """Return usage in bytes by pod name, following the witness rule as the schema defines it."""
    rises = witness["others"] == "min"
    used = {other["pod"]: parse_bytes(other[witness["others"]]) for other in others}
    used[row["pod"]] = parse_bytes(witness["usage"])
    pod_key = eviction_key(row, used[row["pod"]])
    distances = []
    for other in others:
        minimum, maximum = parse_bytes(other["min"]), parse_bytes(other["max"])
        steps = range(maximum - minimum + 1)
        if rises:
            distance = bisect_left(
                steps, True, key=lambda w, e=other, b=minimum: eviction_key(e, b + w) <= pod_key
            )
        else:
            distance = bisect_left(
                steps, True, key=lambda w, e=other, b=maximum: eviction_key(e, b - w) >= pod_key
            )
        if distance < len(steps) and (
            other["evictable"] or not witness["bound"].startswith("victim")
        ):
            distances.append((distance, other["pod"]))
    for distance, name in sorted(distances)[: witness["moved"]]:
        used[name] += distance if rises else -distance
    if witness["total"]:
        total = parse_bytes(witness["total"])
        for other in others:
            missing, name = total - sum(used.values()), other["pod"]
            if rises:
                used[name] += max(0, min(missing, parse_bytes(other["max"]) - used[name]))
            else:
                used[name] += min(0, max(missing, parse_bytes(other["min"]) - used[name]))
    return used


@pytest.mark.parametrize("daemons", ["512Mi", "1Gi", "3Gi"])
def test_witness_rule_reproduces_its_rank(run_rank, daemons):
    text = (
        FOUR_PODS
        + make_priority_class(2000000000)
        + make_pod("e", "256Mi", 2000000000, limit="2Gi")
        + make_pod("f", "512Mi", limit="600Mi")
        + "".join(make_pod(f"g{number}", "1Gi", limit="2Gi") for number in range(3))
    )
    config = CONFIG.replace("{memory: 512Mi}", f"{{memory: {daemons}}}")
    result = run_rank("--format", "json", text=text, config=config)
    (ranking,) = json.loads(result.stdout)["rankings"]
    minimum, maximum = (parse_bytes(ranking["limits"][end]) for end in ("min", "max"))
    witnesses = [(row, witness) for row in ranking["rows"] for witness in row["witnesses"]]
    for row, witness in witnesses:
        others = [entry for entry in ranking["rows"] if entry is not row]
        used = expand_witness(witness, row, others)
        assert not witness["feasible"] or minimum <= sum(used.values()) <= maximum
        pod_key, victims = (
            eviction_key(row, used[row["pod"]]),
            witness["bound"].startswith("victim"),
        )
        counted = [entry for entry in others if entry["evictable"] or not victims]
        keys = [eviction_key(entry, used[entry["pod"]]) for entry in counted]
        if witness["bound"].lower().endswith("earliest"):
            assert witness["rank"] == 1 + sum(entry < pod_key for entry in keys)
        else:
            assert witness["rank"] == 1 + sum(entry <= pod_key for entry in keys)
    assert {witness["feasible"] for _, witness in witnesses} == {True, False}


def test_witness_of_many_pods_is_shown_as_rule(run_rank):
    many = "".join(make_pod(f"g{number}", "1025Mi", limit="2Gi") for number in range(30))
    text = run_rank("--pod", "d", text=FOUR_PODS + many).stdout
    assert (
        "default/Pod/d goes as late as rank 34: it at 1 byte, the others at the min they may "
        "use, except the 33 for which it takes least, which use just so much more that they are "
        "at or before it; and others use more until all use at least 3484Mi + 1 byte "
        "together."
    ) in text


def test_text_lists_assumptions(run_rank):
    text = run_rank().stdout
    assert "memory.available on node node of cluster main, Kubernetes 1.36" in text
    assert "The kubelet evicts when less than 100Mi (hard) is available." in text
    assert (
        "4 pods: one of each workload that may run there, as if all shared one node, which is only "
        "assumed."
    ) in text
    assert (
        "Together that is 13312Mi, 9728Mi more than the node's capacity of 3584Mi for pods: they "
        "cannot all use so much at once."
    ) in text
    assert "page cache" in text


def test_shows_usage_that_meets_threshold(run_rank):
    text = run_rank().stdout
    assert "A threshold is met once the pods use more than 3484Mi together" in text
    text = run_rank(config=CONFIG.replace(", daemons: {memory: 512Mi}", "")).stdout
    assert "A threshold can be met whatever these pods use: as far as the profile says" in text


def test_witness_usage_is_exact_and_not_repeated(run_rank):
    text = run_rank("--pod", "b").stdout
    assert re.search(r"b goes as early as rank \d: default/Pod/b at \d+\w?i \+ \d+ bytes?", text)
    assert "among those that can be evicted" not in text


def test_no_eviction_at_configured_daemon_usage(run_rank):
    text = run_rank("--scenario", "requests").stdout
    assert "nobody is evicted while `daemons` use 512Mi, as the profile says." in text
    assert "(`qoslint simulate --daemons FROM..TO@RATE` plays that)" in text
    assert "beside the 512Mi that the profile gives to `daemons`" in text


def test_explains_which_pods_share_node(run_rank):
    single_node = CONFIG.replace("{name: node,", "{name: node, count: 1,")
    assert (
        "All 4 pods share this node, the only one (`count: 1`): they fit."
        in run_rank(config=single_node).stdout
    )
    listed = CONFIG.replace("{name: node,", "{name: node, pods: [{name: a}],")
    text = run_rank(config=listed).stdout
    assert "1 pod on this node: those that its profile lists (`pods`)." in text


def test_reports_missing_memory_threshold(run_rank):
    node = 'kubelet: {evictionHard: {nodefs.available: "5%"}}}]'
    config = CONFIG.replace("daemons: {memory: 512Mi}}]", node)
    result = run_rank("--format", "json", config=config)
    assert {row["earliest"]["feasible"] for row in parse_rows(result)} == {None}
    text = run_rank(config=config).stdout
    assert "No threshold for memory.available: the kubelet never evicts for it." in text
    assert "`-` under `feasible`: without a threshold for memory.available" in text


def test_reports_usage_too_low_to_meet_threshold(run_rank):
    text = run_rank("--scenario", "requests").stdout
    assert (
        "Together that is 2048Mi, 1436Mi less than the 3484Mi at which a threshold is met" in text
    )


SMALL = make_pod("a", "1Gi", limit="1Gi")


@pytest.mark.parametrize(
    ("text", "node", "reason"),
    [
        (SMALL, "", "at their most the pods use 1024Mi together, and no threshold is met below"),
        (
            SMALL,
            'kubelet: {evictionHard: {memory.available: "0.0%"}}',
            "no usages of pods meet the threshold, so that nobody is evicted",
        ),
        (
            FOUR_PODS,
            "daemons: {memory: 4Gi}",
            "at their least the pods use 4 together, more than the 0",
        ),
    ],
)
def test_explains_missing_feasible_ranks(run_rank, text, node, reason):
    config = CONFIG.replace("daemons: {memory: 512Mi}", node or "daemons: {memory: 512Mi}")
    result = run_rank(text=make_priority_class(0) + text, config=config)
    assert f"`-` under `feasible`: {reason}" in result.stdout


def test_markdown_is_a_table_for_each_node(run_rank):
    text = run_rank("--format", "markdown").stdout
    assert text.startswith("### memory.available on node node")
    assert "| 1 | " in text


def test_leak_is_not_capped_by_measured_usage(run_rank):
    arguments = ("--scenario", "leak:b", "--usage", "usage.txt")
    rows_by_name = {
        row["pod"][-1]: row
        for row in parse_ranking(run_rank(*arguments, "--format", "json"))["rows"]
    }
    assert {name: row["usage"] for name, row in rows_by_name.items()} == {
        "a": "300Mi",
        "b": "4Gi",
        "c": "400Mi",
        "d": "1Gi",
    }
    for row in rows_by_name.values():
        assert row["earliest"]["bound"] <= row["position"] <= row["latest"]["bound"]
    assert (
        "b uses all that its limits and the node allow, the others what was measured, else their "
        "requests."
    ) in run_rank(*arguments).stdout


def test_leaking_pod_uses_its_limit(run_rank):
    result = run_rank("--scenario", "leak:d", "--format", "json")
    usages = {row["pod"].rpartition("/")[2]: row["usage"] for row in parse_rows(result)}
    assert usages == {"a": "1", "b": "512Mi", "c": "512Mi", "d": "1Gi"}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--node", "nod"), "unknown node profile 'nod', did you mean 'node'?"),
        (("--scenario", "leak:e"), "there is no workload 'e'"),
        (("--scenario", "peek"), "unknown scenario 'peek'"),
        (("--usage", "absent.txt"), "absent.txt"),
        (("--pod", "e"), "there is no workload 'e'"),
    ],
)
def test_invalid_argument_gives_usage_error(run_rank, arguments, message):
    result = run_rank(*arguments)
    assert result.returncode == 2
    assert message in result.stderr
    assert "Traceback" not in result.stderr


def test_missing_profile_error_shows_remedy(run_rank):
    result = run_rank(config="kubernetes: '1.36'\n")
    assert result.returncode == 2
    assert "no node profile is known" in result.stderr
    assert "nodes: [eks/m5.large]" in result.stderr


def test_reports_usage_of_unknown_pod(run_rank):
    usage = USAGE + "  default/Pod/e: {memory: 1Gi}\n"
    result = run_rank("--scenario", "usage", "--usage", "usage.txt", usage=usage)
    assert result.returncode == 0
    assert "usage.txt:6" in result.stderr


def test_reports_usage_above_node_capacity(run_rank):
    usage = USAGE.replace("memory: 300Mi", "memory: 8Gi")
    result = run_rank("--usage", "usage.txt", usage=usage)
    assert "node node has 4Gi" in result.stderr


def test_prints_fractional_amounts(run_rank):
    # Usage is half a byte above the request; CPU requests exceed the node by 100m.
    config = CONFIG.replace("memory: 4Gi}", "memory: 4Gi, cpu: 100m}")
    both = (make_pod(name, "1500m").replace("1500m", '1500m, cpu: "100m"') for name in "ab")
    text = make_priority_class(0) + "".join(both)
    usage = "usage:\n  default/Pod/a: {memory: 2}\n  default/Pod/b: {memory: 2}\n"
    arguments = ("--scenario", "usage", "--usage", "usage.txt", "--format", "json")
    result = run_rank(*arguments, text=text, config=config, usage=usage)
    (ranking,) = json.loads(result.stdout)["rankings"]
    assert [row["overage"] for row in ranking["rows"]] == ["500m", "500m"]
    assert ranking["population"]["excess"] == [
        {"resource": "cpu", "requested": "200m", "allocatable": "100m"}
    ]
