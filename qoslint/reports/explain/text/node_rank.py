"""Output of `qoslint explain`: a workload's eviction rank on a node."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from qoslint.core.text import join_truncated, join_with_and
from qoslint.reports.common.console import Block, Table, join, styled
from qoslint.reports.explain.workload_rank import SignalRankJson, WorkloadRankJson
from qoslint.reports.rank.document import RankingRowJson
from qoslint.reports.rank.prose import (
    UNKNOWN_VALUE,
    describe_population,
    describe_scenario,
    describe_thresholds,
    format_rank_range,
    format_signal_amount,
)

_RANK_TITLES = ("rank", "possible ranks", "feasible ranks")
_SCENARIOS = {"peak": "maximum usage", "requests": "usage at requests"}


def describe_rank(rank: WorkloadRankJson, verbose: bool) -> Iterator[Block]:
    """State the rank for the selected signal in the first line, and its causes if `verbose`."""
    if rank["absenceReason"]:
        yield f"No pod runs on {rank['node']}: {rank['absenceReason']}."
        return
    ranking = rank["signals"][0]
    row, signal = ranking["row"], ranking["signal"]
    basis = _SCENARIOS.get(rank["scenario"], rank["scenario"])
    if ranking["measured"]:
        basis = f"{basis}, {ranking['measured']} measured"
    if ranking["measured"] == ranking["count"] and rank["scenario"] == "peak":
        basis = "measured usage"
    position = f"{_format_position(row)} of {ranking['count']}"
    earliest = row["earliest"]["bound"]
    if verbose and row["evictable"] and earliest < row["position"]:
        position = f"as early as {earliest} of {ranking['count']}"
        basis = f"{_format_position(row)} at {basis}"
    yield join(
        styled(f"Eviction rank on {rank['node']}: {position}", "strong"), f" ({signal}, {basis})"
    )
    if not row["hasStats"]:
        yield "  It has no running container (a crash loop?), so its request does not protect it."
    if verbose or not ranking["thresholds"]:
        yield f"  {describe_thresholds(ranking)}"
    if verbose:
        yield f"  {describe_population(rank['population'], ranking['count'])}"
        yield f"  {describe_scenario(rank['scenario'], ranking)}"
        yield from _compare_with_neighbors(ranking)
        yield from _describe_details(rank)


def list_rank_values(rank: WorkloadRankJson | None, verbose: bool) -> Iterator[tuple[str, str]]:
    """Yield (title, ranks) for the selected signal, or for all signals if `verbose`."""
    if not rank:
        return
    rankings = rank["signals"] if verbose else rank["signals"][:1]
    for ranking in rankings:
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
        yield f"  - tied with {names}"
    for side, neighbor in (("after", ranking["previous"]), ("before", ranking["next"])):
        if neighbor is None:
            continue
        other = neighbor["row"]
        reason = f"uses {format_value(other['usage'])}"
        if neighbor["decidedBy"] == "noStats":
            reason = "is running" if other["hasStats"] else "has no running container"
        elif neighbor["decidedBy"] == "priority":
            reason = f"has priority {other['priority']}"
        elif neighbor["decidedBy"] == "aboveRequest":
            reason = "is over its request" if other["exceedsRequest"] else "is within its request"
        elif not signal.startswith("pid"):
            theirs, ours = format_value(other["overage"]), format_value(row["overage"])
            reason = f"has usage minus request {theirs} (this pod: {ours})"
        yield f"  - {side} {other['pod']}, which {reason}"


def _describe_details(rank: WorkloadRankJson) -> Iterator[Block]:
    ranking = rank["signals"][0]
    row = ranking["row"]
    yield Table(
        ("SIGNAL", *map(str.upper, _RANK_TITLES)),
        [(entry["signal"], *_format_ranks(entry)) for entry in rank["signals"]],
    )
    yield "Possible: with any usage. Feasible: with usage that fits and meets a threshold."
    first, last = row["victimEarliest"], row["victimLatest"]
    if first and last and (first, last) != (row["earliest"], row["latest"]):
        yield f"Among evictable pods: {format_rank_range(first['bound'], last['bound'])}"
    if ranking["replicaPositions"]:
        yield f"Ranks of its other replicas: {join_with_and(map(str, ranking['replicaPositions']))}"
    if ranking["message"]:
        yield f"Status if evicted: {ranking['message'].strip()}"
