"""Output of `qoslint explain`: a workload's eviction rank on a node."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.reports.common.console import Block, Table, styled
from qoslint.reports.explain.workload_rank import SignalRankJson, WorkloadRankJson
from qoslint.reports.rank.document import RankingRowJson
from qoslint.reports.rank.prose import (
    KERNEL_METHOD,
    UNKNOWN_VALUE,
    describe_population,
    describe_scenario,
    describe_thresholds,
    format_rank_range,
    format_scenario,
    format_signal_amount,
    has_position,
    is_kernel_order,
)

NO_RANK = "None, because only pods that can be evicted have a rank."
_NO_PROCESS = "None, because only the OOM killer acts on this node, and the pod is not running."
_RANK_TITLES = ("rank", "possible ranks", "feasible ranks")


def describe_rank(rank: WorkloadRankJson) -> str:
    """State the rank for the selected signal, and the usage that it assumes."""
    if rank["absenceReason"]:
        return f"This workload has no pod on node profile {rank['node']}: {rank['absenceReason']}."
    ranking = rank["signals"][0]
    row, signal, ties = ranking["row"], ranking["signal"], ranking["tiesWith"]["count"]
    if not has_position(row, ranking):
        return _NO_PROCESS if is_kernel_order(ranking) else NO_RANK
    pressure = "" if signal == Signal.MEMORY else f" for {signal}"
    order = " in the order of the kernel's OOM killer" if is_kernel_order(ranking) else ""
    sentences = [
        f"{row['position']} of {ranking['count']}{order} on node profile {rank['node']}{pressure}, "
        f"{_describe_basis(rank['scenario'], ranking)}."
    ]
    others = format_count(ties, "other pod")
    if ties and row["fillsNode"]:
        sentences.append(
            f"It ties with {others} that can fill the node, because whichever grows most "
            "goes first."
        )
    elif ties:
        sentences.append(f"It ties with {others}.")
    if not row["hasStats"]:
        sentences.append(
            "It is not running, as in a crash loop, so its request does not protect it."
        )
    if not ranking["thresholds"]:
        sentences.append(describe_thresholds(ranking))
    return " ".join(sentences)


def _describe_basis(scenario: str, ranking: SignalRankJson) -> str:
    measured = ranking["measured"]
    if scenario != "peak":
        return f"with {format_scenario(scenario, measured=bool(measured))}"
    if measured == ranking["count"]:
        return "at measured usage"
    if measured:
        return f"with {format_count(measured, 'pod')} at measured usage and the rest at their limit"
    return "if every pod uses its limit"


def describe_rank_details(rank: WorkloadRankJson) -> Iterator[Block]:
    """Derive the rank: the threshold, the other pods, and the ranks for other usage and signals."""
    if rank["absenceReason"] or not has_position(rank["signals"][0]["row"], rank["signals"][0]):
        return
    ranking = rank["signals"][0]
    title = "Rank for the OOM killer" if is_kernel_order(ranking) else "Eviction rank"
    yield styled(f"{title} on {rank['node']}", "strong")
    if is_kernel_order(ranking):
        yield f"  {KERNEL_METHOD}"
    elif ranking["thresholds"]:
        yield f"  {describe_thresholds(ranking)}"
    yield f"  {describe_population(rank['population'], ranking['count'])}"
    yield f"  {describe_scenario(rank['scenario'], ranking)}"
    yield from _compare_with_neighbors(ranking)
    yield ""
    yield from _describe_details(rank)


def list_rank_values(rank: WorkloadRankJson | None, verbose: bool) -> Iterator[tuple[str, str]]:
    """Yield (title, ranks) for the selected signal, or for all signals if `verbose`."""
    if not rank:
        return
    rankings = rank["signals"] if verbose else rank["signals"][:1]
    for ranking in rankings:
        if not has_position(ranking["row"], ranking):
            continue
        if is_kernel_order(ranking):
            yield "rank for the OOM killer", _format_position(ranking["row"])
            continue
        for title, value in zip(_RANK_TITLES, _format_ranks(ranking), strict=True):
            yield f"{title} for {ranking['signal']}", value


def _format_position(rank: RankingRowJson) -> str:
    return f"{rank['position']} (tied)" if rank["tie"] else str(rank["position"])


def _format_ranks(ranking: SignalRankJson) -> tuple[str, str, str]:
    first, last = ranking["row"]["earliest"], ranking["row"]["latest"]
    is_known = all(threshold["resolved"] for threshold in ranking["thresholds"])
    return (
        _format_position(ranking["row"]),
        format_rank_range(first["bound"], last["bound"]),
        format_rank_range(first["feasible"], last["feasible"]) if is_known else UNKNOWN_VALUE,
    )


def _compare_with_neighbors(ranking: SignalRankJson) -> Iterator[str]:
    row, signal, ties = ranking["row"], ranking["signal"], ranking["tiesWith"]
    format_value = partial(format_signal_amount, signal)
    if ties["count"]:
        names = join_truncated(ties["pods"], ties["count"])
        yield f"  - It ties with {names}."
    for side, neighbor in (("after", ranking["previous"]), ("before", ranking["next"])):
        if neighbor is None:
            continue
        other = neighbor["row"]
        reason = f"uses {format_value(other['usage'])}"
        if is_kernel_order(ranking):
            reason += f" and has the oom_score_adj {other['oomScoreAdj']}"
        elif neighbor["decidedBy"] == "noStats":
            reason = "is running" if other["hasStats"] else "has no running container"
        elif neighbor["decidedBy"] == "priority":
            reason = f"has priority {other['priority']}"
        elif neighbor["decidedBy"] == "aboveRequest":
            reason = "is over its request" if other["exceedsRequest"] else "is within its request"
        elif other["fillsNode"] != row["fillsNode"]:
            reason = "can fill the node" if other["fillsNode"] else "cannot fill the node"
        elif not signal.startswith("pid"):
            theirs, ours = format_value(other["overage"]), format_value(row["overage"])
            reason = f"has usage minus request {theirs} (this pod: {ours})"
        yield f"  - It goes {side} {other['pod']}, which {reason}."


def _describe_details(rank: WorkloadRankJson) -> Iterator[Block]:
    ranking = rank["signals"][0]
    row = ranking["row"]
    if evicting := [entry for entry in rank["signals"] if not is_kernel_order(entry)]:
        yield Table(
            ("SIGNAL", *map(str.upper, _RANK_TITLES)),
            [(entry["signal"], *_format_ranks(entry)) for entry in evicting],
        )
        yield "Possible ranks allow any usage. Feasible ones fit the node and start an eviction."
    first, last = row["victimEarliest"], row["victimLatest"]
    has_critical = (first, last) != (row["earliest"], row["latest"])
    if first and last and has_critical and not is_kernel_order(ranking):
        ranks = format_rank_range(first["bound"], last["bound"])
        yield f"Without the critical pods, its possible ranks are {ranks}."
    if ranking["replicaPositions"]:
        yield f"Ranks of its other replicas: {join_with_and(map(str, ranking['replicaPositions']))}"
    if ranking["message"]:
        yield f"If it is evicted, its status says: {ranking['message'].strip()}"
