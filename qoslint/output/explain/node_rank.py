"""Output of `qoslint explain --node`: a workload's eviction rank and how to improve it."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from qoslint.core.text import join_truncated, join_with_and
from qoslint.k8s.api.quantity import format_bytes, parse_quantity
from qoslint.output.console import Block, Table, join, styled
from qoslint.output.prose import format_mebibytes
from qoslint.output.ranking_prose import (
    UNKNOWN_VALUE,
    describe_population,
    describe_scenario,
    describe_thresholds,
    format_rank_range,
    format_signal_amount,
)
from qoslint.results.workload_rank import (
    ImprovementsJson,
    PositionJson,
    RequestImprovementJson,
    SignalRankJson,
    WorkloadRankJson,
)

_KIB = 1024
_RANK_TITLES = ("rank", "possible ranks", "feasible ranks")
_SCENARIOS = {"peak": "maximum usage", "requests": "usage at requests"}


def describe_rank(rank: WorkloadRankJson, verbose: bool) -> Iterator[Block]:
    """State the rank for the selected signal in the first line, then its causes and remedies."""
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
    yield join(
        styled(
            f"Eviction rank on {rank['node']}: {_format_position(row)} of {ranking['count']}",
            "strong",
        ),
        f" ({signal}, {basis})",
    )
    if not row["evictable"]:
        yield "  The pod is critical: it is ranked, but never evicted."
    if verbose or not ranking["thresholds"]:
        yield f"  {describe_thresholds(ranking)}"
    if verbose:
        yield f"  {describe_population(rank['population'], ranking['count'])}"
        yield f"  {describe_scenario(rank['scenario'], ranking)}"
    yield from _compare_with_neighbors(ranking, verbose)
    if ranking["improvements"] and (ranking["next"] or ranking["tiesWith"]["count"]):
        yield "To be evicted later at the same usage:"
        yield from (
            f"  - {line}" for line in _suggest_changes(ranking, ranking["improvements"], verbose)
        )
    if verbose:
        yield from _describe_details(rank)


def list_rank_values(rank: WorkloadRankJson | None, verbose: bool) -> Iterator[tuple[str, str]]:
    """Yield (title, ranks) for the selected signal, or for all signals if `verbose`."""
    for ranking in rank["signals"][: None if verbose else 1] if rank else ():
        for title, value in zip(_RANK_TITLES, _format_ranks(ranking), strict=True):
            yield f"{title} for {ranking['signal']}", value


def _format_position(rank: PositionJson) -> str:
    return f"{rank['position']}{' (tied)' if rank['tie'] else ''}"


def _format_ranks(ranking: SignalRankJson) -> tuple[str, str, str]:
    first, last = ranking["row"]["earliest"], ranking["row"]["latest"]
    is_known = all(threshold["resolved"] for threshold in ranking["thresholds"])
    return (
        _format_position(ranking["row"]),
        format_rank_range(first["bound"], last["bound"]),
        format_rank_range(first["feasible"], last["feasible"]) if is_known else UNKNOWN_VALUE,
    )


def _compare_with_neighbors(ranking: SignalRankJson, verbose: bool) -> Iterator[str]:
    row, signal, ties = ranking["row"], ranking["signal"], ranking["tiesWith"]
    format_value = partial(format_signal_amount, signal)
    if ties["count"]:
        names = join_truncated(ties["pods"][: None if verbose else 2], ties["count"])
        yield f"  - tied with {names}"
    for side, neighbor in (("after", ranking["previous"]), ("before", ranking["next"])):
        if neighbor is None:
            continue
        other = neighbor["row"]
        reason = f"uses {format_value(other['usage'])}"
        if neighbor["decidedBy"] == "priority":
            reason = f"has priority {other['priority']}"
        elif neighbor["decidedBy"] == "aboveRequest":
            reason = f"is {'over' if other['exceedsRequest'] else 'within'} its request"
        elif not signal.startswith("pid"):
            theirs, ours = format_value(other["overage"]), format_value(row["overage"])
            reason = f"has usage minus request {theirs} (this pod: {ours})"
        yield f"  - {side} {other['pod']}, which {reason}"


def _suggest_changes(
    ranking: SignalRankJson, improvements: ImprovementsJson, verbose: bool
) -> Iterator[str]:
    row, signal = ranking["row"], ranking["signal"]
    resource = "memory" if signal.startswith("memory") else "ephemeral-storage"
    steps = slice(None if verbose else 1)
    if moves := improvements["request"]:
        yield from dict.fromkeys(
            f"{resource} {_format_request(move)}: rank {_format_position(move)}"
            for move in moves[steps]
        )
    elif not signal.startswith("pid") and not signal.endswith("inodesFree"):
        yield f"no {resource} request that fits the node helps"
    yield from dict.fromkeys(
        f"priority of at least {move['value']}: rank {_format_position(move)}"
        for move in (improvements["priority"] or [])[steps]
    ) or ["no user-defined priority helps"]
    if resource == "memory" and row["exceedsRequest"] and row["request"] != "0":
        yield "or cap usage with memory limits equal to the requests"
    if verbose and (alone := improvements["maxRequestAlone"]):
        shared = improvements["maxRequestWithOthers"]
        note = f", or {format_mebibytes(shared)} with the other pods" if shared else ""
        yield f"the largest request that fits is {format_mebibytes(alone)}{note}"


def _format_request(move: RequestImprovementJson) -> str:
    """Format a minimum request, as `above 1Gi` if it is one byte above a round value."""
    count = parse_quantity(move["value"]).value()
    fields = "request and limit" if move["aboveLimit"] else "request"
    if count % _KIB == 1 and count > 1:
        return f"{fields} above {format_bytes(count - 1)}"
    return f"{fields} of at least {move['value']}"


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
