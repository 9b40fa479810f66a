"""Output of `qoslint explain --node`: a workload's eviction rank and how to improve it."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_with_and
from qoslint.k8s.api.quantity import QuantityFormat, new_quantity, parse_quantity
from qoslint.output.explain.admission import ExplainSection
from qoslint.output.prose import format_mebibytes
from qoslint.output.ranking_prose import (
    NO_RANK,
    UNKNOWN_VALUE,
    describe_deciding_key,
    describe_population,
    describe_scenario,
    describe_thresholds,
    format_rank_range,
    format_signal_amount,
)

_KIB = 1024


def build_rank_sections(document: Json) -> Iterator[ExplainSection]:
    """Yield a detailed section for the selected signal and a summary of the others."""
    title = f"Who goes first on node {document['node']}"
    if document["notThere"]:
        reason = f"  None of its pods is on the node: {document['notThere']}."
        yield title, "warning", iter([reason])
        return
    first, *others = document["signals"]
    yield f"{title} when {first['signal']} is low", "strong", _describe_main_signal(first, document)
    if others:
        yield "For what else the node evicts", "strong", _summarize_other_signals(others)


def summarize_rank(document: Json, other: Json) -> Iterator[str]:
    """Summarize the rank and its deciding keys for a before/after comparison.

    The node's pods are described only if they differ from those in `other`.
    """
    for ranking in document["signals"][:1]:
        if document["population"] != other["population"]:
            yield f"  {describe_population(document['population'], ranking['count'])}"
        yield f"  {_describe_rank(ranking)}"
        yield from (f"  - {line}" for line in _compare_with_neighbors(ranking))
    if document["notThere"]:
        yield f"  None of its pods is on the node: {document['notThere']}."


def _describe_main_signal(ranking: Json, document: Json) -> Iterator[str]:
    yield f"  {describe_thresholds(ranking)}"
    yield f"  {describe_population(document['population'], ranking['count'])}"
    yield f"  {describe_scenario(document['scenario'], ranking)}"
    yield f"  {_describe_rank(ranking)}"
    yield f"  {_describe_rank_bounds(ranking)}"
    yield from (f"  - {line}" for line in _compare_with_neighbors(ranking))
    yield from _suggest_improvements(ranking)
    if message := ranking["message"]:
        yield f"  If it is evicted, its status says: {message.strip()}"


def _describe_rank(ranking: Json) -> str:
    row, signal = ranking["row"], ranking["signal"]
    replica_ranks = ranking["further"]
    more = f" (its other pods {join_with_and(map(str, replica_ranks))})" if replica_ranks else ""
    usage = format_signal_amount(signal, row["usage"])
    keys = f"priority {row['priority']}, usage {usage}"
    if not signal.startswith("pid"):
        above = "yes" if row["exceedsRequest"] else "no"
        overage, request = (
            format_signal_amount(signal, row["overage"]),
            format_signal_amount(signal, row["request"]),
        )
        keys = (
            f"above request: {above}, priority {row['priority']}, usage - request: {overage} "
            f"({usage} - {request})"
        )
    critical = "" if row["evictable"] else " It is critical: it is ranked, but never evicted."
    return f"{row['pod']} has {_format_position(ranking)}{more}: {keys}.{critical}"


def _format_position(ranking: Json) -> str:
    row = ranking["row"]
    return f"rank {row['position']} of {ranking['count']}{', in a tie' if row['tie'] else ''}"


def _describe_rank_bounds(ranking: Json) -> str:
    row = ranking["row"]
    earliest, latest = row["earliest"], row["latest"]
    possible = format_rank_range(earliest["bound"], latest["bound"])
    feasible = _format_feasible_ranks(ranking)
    if feasible == NO_RANK:
        feasible_text = "but no usages fit the node and meet a threshold"
    elif feasible == UNKNOWN_VALUE:
        feasible_text = "and which usages fit the node is not known"
    else:
        prefix = "also" if feasible == possible else feasible
        feasible_text = f"{prefix} with usages that fit the node and meet a threshold"
    return (
        f"Over all that the pods may use, its rank is {possible}, "
        f"{feasible_text}.{_describe_rank_among_evictable(row)}"
    )


def _format_feasible_ranks(ranking: Json) -> str:
    row, sizes = ranking["row"], [threshold["resolved"] for threshold in ranking["thresholds"]]
    if None in sizes:
        return UNKNOWN_VALUE
    return format_rank_range(row["earliest"]["feasible"], row["latest"]["feasible"])


def _describe_rank_among_evictable(row: Json) -> str:
    first, last = row["victimEarliest"], row["victimLatest"]
    if first is None or (first, last) == (row["earliest"], row["latest"]):
        return ""
    return (
        " Without critical pods, which are passed over, "
        f"{format_rank_range(first['bound'], last['bound'])}; feasible "
        f"{format_rank_range(first['feasible'], last['feasible'])}."
    )


def _compare_with_neighbors(ranking: Json) -> Iterator[str]:
    row, signal = ranking["row"], ranking["signal"]
    if ahead := ranking["ahead"]:
        yield _describe_pair_order(ahead["row"], row, signal)
    if count := ranking["tiesWith"]["count"]:
        names = ranking["tiesWith"]["pods"]
        shown = (
            join_with_and(names)
            if count == 1
            else f"{format_count(count, 'pod')}, such as {names[0]}"
        )
        yield f"{row['pod']} ties with {shown}: the kubelet may take any of them first."
    if behind := ranking["behind"]:
        yield _describe_pair_order(row, behind["row"], signal)
    if not ahead and not count:
        yield "No pod goes before it."
    if not behind and not count:
        yield "No other pod goes behind it."


def _describe_pair_order(first: Json, second: Json, signal: str) -> str:
    reason = describe_deciding_key(first, second, signal, partial(format_signal_amount, signal))
    return f"{first['pod']} goes before {second['pod']}: {reason}."


def _suggest_improvements(ranking: Json) -> Iterator[str]:
    improvements, row, signal = ranking["later"], ranking["row"], ranking["signal"]
    if improvements is None or not (ranking["behind"] or ranking["tiesWith"]["count"]):
        return
    yield "  What gives it a later rank, if every pod uses what it uses here:"
    if not signal.startswith("pid") and not signal.endswith("inodesFree"):
        resource = "memory" if signal.startswith("memory") else "ephemeral-storage"
        yield (
            f"  - {_suggest_request(improvements['request'], row, resource)}"
            f"{_describe_max_request(improvements, ranking['count'])}"
        )
    yield f"  - {_suggest_priority(improvements['priority'], row)}"
    yield from _suggest_limit(row, signal)


def _suggest_request(moves: Json, row: Json, resource: str) -> str:
    current = row["request"]
    if moves is None:
        return f"No larger {resource} request that fits the node does (now {current})."
    nearest, furthest = moves
    text = (
        f"A {resource} request of {_format_minimum(nearest)} instead of {current}: "
        f"{_format_new_rank(nearest)}"
    )
    if furthest != nearest:
        text = (
            f"{text}; of {_format_minimum(furthest)}: {_format_new_rank(furthest)}, the latest "
            "that a request gives"
        )
    exceeds_limit = nearest["aboveLimit"] or furthest["aboveLimit"]
    return f"{text}.{' Its memory limit has to be raised for it, too.' if exceeds_limit else ''}"


def _describe_max_request(improvements: Json, count: int) -> str:
    """Describe the largest request that fits the node, alone and with the other pods."""
    with_others, alone = improvements["fitsBesideOthers"], improvements["fitsAlone"]
    if alone is None:
        return ""
    if with_others in (None, alone):
        return f" At most {format_mebibytes(alone)} fits such a node."
    shared = f"{format_mebibytes(with_others)} fits while all {count} pods share the node"
    return f" At most {shared}, {format_mebibytes(alone)} alone."


def _suggest_limit(row: Json, signal: str) -> Iterator[str]:
    """A limit is not a sort key, but it can keep usage from exceeding the request."""
    if (
        signal.startswith("memory")
        and row["exceedsRequest"]
        and parse_quantity(row["request"]).nanos
    ):
        yield (
            "  With memory limits equal to its requests it cannot be above its request: "
            "`--what-if limits.memory=...` shows its ranks then."
        )


def _suggest_priority(moves: Json, row: Json) -> str:
    current = row["priority"]
    if moves is None:
        return f"No higher priority of a class of your own does (now {current})."
    nearest, furthest = moves
    text = (
        f"A priority of at least {nearest['value']} instead of {current}: "
        f"{_format_new_rank(nearest)}"
    )
    if furthest == nearest:
        return f"{text}."
    last = (
        f"of at least {furthest['value']}: {_format_new_rank(furthest)}, the latest that a "
        "priority gives"
    )
    return f"{text}; {last}."


def _format_new_rank(move: Json) -> str:
    return f"rank {move['position']}{' in a tie' if move['tie'] else ''}"


def _format_minimum(move: Json) -> str:
    """Format a lower bound, as `more than 1Gi` if it is one byte above a round value."""
    count = parse_quantity(move["value"]).value()
    if count % _KIB == 1 and count > 1:
        return f"more than {new_quantity(count - 1, QuantityFormat.BINARY_SI).canonical()}"
    return f"at least {move['value']}"


def _summarize_other_signals(others: list[Json]) -> Iterator[str]:
    """Yield one line per group of signals with identical ranks."""
    signals_by_summary: dict[str, list[str]] = {}
    for ranking in others:
        signals_by_summary.setdefault(_summarize_signal(ranking), []).append(ranking["signal"])
    for summary, signals in signals_by_summary.items():
        yield f"  - {join_with_and(signals)}: {summary}"


def _summarize_signal(ranking: Json) -> str:
    row = ranking["row"]
    possible = format_rank_range(row["earliest"]["bound"], row["latest"]["bound"])
    feasible_text = _format_feasible_ranks(ranking)
    return (
        f"{_format_position(ranking)}; over all that the pods may use {possible}, feasible "
        f"{feasible_text}"
    )
