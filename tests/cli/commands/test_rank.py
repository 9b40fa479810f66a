"""Tests for `qoslint rank`."""

import json
import re
from bisect import bisect_left

import pytest

from qoslint.core.schema import validate_json
from qoslint.k8s.api.quantity import parse_quantity
from tests.builders import format_workload
from tests.cli.builders import (
    FOUR_PODS,
    RANKING_CONFIG,
    USAGE,
    make_priority_class,
    parse_pod_names,
    parse_ranking,
    parse_rows,
    ranked_pod,
)


def test_the_order_is_by_request_then_priority_then_overage(run_rank):
    result = run_rank("--scenario", "usage", "--usage", "usage.txt", "--format", "json")
    assert result.returncode == 0
    assert parse_pod_names(result) == ["a", "b", "d", "c"]
    assert [row["overage"] for row in parse_rows(result)] == ["300Mi", "388Mi", "0", "-112Mi"]


def test_priority_reorders_only_pods_above_request(run_rank):
    text = make_priority_class(1000000) + FOUR_PODS.replace(
        ranked_pod("a"), ranked_pod("a", priority=1000000)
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
        + ranked_pod("e", "256Mi", 2000000000, limit="2Gi")
        + ranked_pod("f", "512Mi", limit="600Mi")
        + "".join(ranked_pod(f"g{number}", "1Gi", limit="2Gi") for number in range(3))
    )
    config = RANKING_CONFIG.replace("{memory: 512Mi}", f"{{memory: {daemons}}}")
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
    many = "".join(ranked_pod(f"g{number}", "1025Mi", limit="2Gi") for number in range(30))
    text = " ".join(run_rank("--pod", "d", text=FOUR_PODS + many).stdout.split())
    assert (
        "Latest rank 34: this pod at 1 byte, other pods at their minimum; raise the closest 33 "
        "until they tie or rank before it; raise the others to a total of 3484Mi + 1 byte."
    ) in text


def test_text_lists_assumptions(run_rank):
    text = run_rank("-v").stdout
    assert "The node in cluster main runs kubelet 1.36." in text
    assert "The kubelet evicts when memory.available is below 100Mi (hard)." in text
    assert ("This assumes one pod of each workload that can run on the node (4 pods).") in text
    assert ("The pods would use 13312Mi of the 3584Mi available to them") in text
    assert "page cache" in text


def test_shows_usage_that_meets_threshold(run_rank):
    text = run_rank("-v").stdout
    assert "Eviction can start at 3484Mi of pod usage" in text
    text = run_rank("-v", config=RANKING_CONFIG.replace(", daemons: {memory: 512Mi}", "")).stdout
    assert "Eviction can start at any pod usage" in text


def test_witness_usage_is_exact_and_not_repeated(run_rank):
    text = run_rank("--pod", "b").stdout
    assert re.search(r"Earliest rank \d: default/Pod/b at \d+\w?i \+ \d+ bytes?", text)
    assert "among evictable pods" not in text


def test_no_eviction_at_configured_daemon_usage(run_rank):
    text = run_rank("-v", "--scenario", "requests").stdout
    assert "No pod is evicted yet" in text
    assert "when system daemons exceed 1947.9Mi" in text
    assert "system daemons use 512Mi" in text


def test_explains_which_pods_share_node(run_rank):
    single_node = RANKING_CONFIG.replace("{name: node,", "{name: node, count: 1,")
    assert (
        "This is the only node (count: 1) and runs 4 pods."
        in run_rank("-v", config=single_node).stdout
    )
    listed = RANKING_CONFIG.replace("{name: node,", "{name: node, pods: [{name: a}],")
    text = run_rank("-v", config=listed).stdout
    assert "The node profile lists 1 pod." in text


def test_reports_missing_memory_threshold(run_rank):
    node = 'kubelet: {evictionHard: {nodefs.available: "5%"}}}]'
    config = RANKING_CONFIG.replace("daemons: {memory: 512Mi}}]", node)
    result = run_rank("--format", "json", config=config)
    assert {row["earliest"]["feasible"] for row in parse_rows(result)} == {None}
    text = run_rank(config=config).stdout
    assert "no threshold for memory.available, so the kubelet never evicts for it." in text
    assert "The OOM killer acts instead." in text


def test_reports_usage_too_low_to_meet_threshold(run_rank):
    text = run_rank("--scenario", "requests").stdout
    assert "pods use 2048Mi, and eviction starts at 3484Mi" in text


SMALL = ranked_pod("a", "1Gi", limit="1Gi")


@pytest.mark.parametrize(
    ("text", "node", "reason"),
    [
        (SMALL, "", "No feasible ranks: pods use at most 1024Mi."),
        (
            SMALL,
            'kubelet: {evictionHard: {memory.available: "0.0%"}}',
            "No pod usage can meet the threshold, so no pod is evicted.",
        ),
        (
            FOUR_PODS,
            "daemons: {memory: 4Gi}",
            "No feasible ranks: pods use at least 4, but only 0 is available.",
        ),
    ],
)
def test_explains_missing_feasible_ranks(run_rank, text, node, reason):
    config = RANKING_CONFIG.replace("daemons: {memory: 512Mi}", node or "daemons: {memory: 512Mi}")
    result = run_rank("-v", text=make_priority_class(0) + text, config=config)
    assert reason in result.stdout


def test_markdown_is_a_table_for_each_node(run_rank):
    text = run_rank("--format", "markdown").stdout
    assert text.startswith("### Eviction order on node")
    assert "| 1= | " in text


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
    assert ("b at its maximum, every other pod at its measured usage") in run_rank(
        *arguments
    ).stdout


def test_leaking_pod_uses_its_limit(run_rank):
    result = run_rank("--scenario", "leak:d", "--format", "json")
    usages = {row["pod"].rpartition("/")[2]: row["usage"] for row in parse_rows(result)}
    assert usages == {"a": "1", "b": "512Mi", "c": "512Mi", "d": "1Gi"}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--node", "nod"), "unknown node profile 'nod', did you mean 'node'?"),
        (("--scenario", "leak:e"), "unknown workload 'e'"),
        (("--scenario", "peek"), "unknown scenario 'peek'"),
        (("--usage", "absent.txt"), "absent.txt"),
        (("--pod", "e"), "unknown workload 'e'"),
    ],
)
def test_invalid_argument_gives_usage_error(run_rank, arguments, message):
    result = run_rank(*arguments)
    assert result.returncode == 2
    assert message in result.stderr
    assert "Traceback" not in result.stderr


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
    config = RANKING_CONFIG.replace("memory: 4Gi}", "memory: 4Gi, cpu: 100m}")
    both = (ranked_pod(name, "1500m").replace("1500m", '1500m, cpu: "100m"') for name in "ab")
    text = make_priority_class(0) + "".join(both)
    usage = "usage:\n  default/Pod/a: {memory: 2}\n  default/Pod/b: {memory: 2}\n"
    arguments = ("--scenario", "usage", "--usage", "usage.txt", "--format", "json")
    result = run_rank(*arguments, text=text, config=config, usage=usage)
    (ranking,) = json.loads(result.stdout)["rankings"]
    assert [row["overage"] for row in ranking["rows"]] == ["500m", "500m"]
    assert ranking["population"]["excess"] == [
        {"resource": "cpu", "requested": "200m", "allocatable": "100m"}
    ]


def test_kind_is_shown_only_for_ambiguous_names(run_rank):
    job = (
        "apiVersion: batch/v1\nkind: Job\nmetadata: {name: a}\n"
        "spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}\n---\n"
    )
    names = set(re.findall(r"default/(\S+)", run_rank("-q", text=job + FOUR_PODS).stdout))
    assert names == {"Job/a", "Pod/a", "b", "c", "d"}


@pytest.mark.parametrize(
    ("directories", "count"),
    [(["tools"], "1 pod"), (["dev", "prod"], "2 pods")],
    ids=["shared by the environments", "one in each environment"],
)
def test_unranked_workload_is_counted_once(qoslint, repository, directories, count):
    files = {f"{name}/web.yaml": format_workload("web") for name in ("dev", "prod")}
    files |= {f"{name}/idle.yaml": format_workload("idle", replicas=0) for name in directories}
    repository.write(files | {".qoslint.yaml": "nodes: [eks/m6i.large]"})
    assert f"Not ranked: {count} that no node runs." in qoslint("rank").stdout


def test_unranked_workloads_are_counted_and_named_if_verbose(run_rank):
    pods = FOUR_PODS + ranked_pod("big", "9Gi")
    assert "Not ranked: 1 pod that no node runs." in run_rank(text=pods).stdout
    assert "Not ranked: default/Pod/big (it requests memory 9Gi" in run_rank("-v", text=pods).stdout
