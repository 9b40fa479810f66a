"""Text and Markdown output of `qoslint rank`."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain, groupby
from operator import itemgetter

from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_with_and
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.gocompat.integers import MAX_INT64
from qoslint.output.escaping import display_width, sanitize_text
from qoslint.output.ranking_prose import (
    UNKNOWN_VALUE,
    describe_missing_feasible_ranks,
    describe_population,
    describe_scenario,
    describe_signal_caveats,
    describe_threshold_usage,
    describe_thresholds,
    describe_witness,
    format_rank_range,
    format_signal_amount,
    is_capacity_unknown,
)
from qoslint.output.style import Style

_MAX_NAMED_VICTIMS = 6
_MAX_GROWING_PODS = 10

_COUNT_SIGNAL_SUFFIXES = ("inodesFree", "pid.available")


def _describe_bystanders(ranking: Json) -> Iterator[str]:
    """Describe the pods evicted within their requests when another pod or a daemon grows."""
    limits = ranking["limits"]
    is_unreachable = (
        limits is not None
        and parse_quantity(limits["min"]).nanos > parse_quantity(limits["max"]).nanos
    )
    if (
        not ranking["thresholds"]
        or is_unreachable
        or ranking["usageRange"]["max"] == "0"
        or not ranking["rows"]
    ):
        return
    if ranking["signal"].endswith(_COUNT_SIGNAL_SUFFIXES):
        yield from _describe_count_signal_victims(ranking)
        return
    caveat = ", if they share one node" if ranking["population"]["kind"] == "possible" else ""
    yield (
        f"Innocent victims, evicted although within their requests{caveat} "
        f"({_describe_steady_usage(ranking)}):"
    )
    yield from (f"  - {line}" for line in _describe_growth_cases(ranking))


def _describe_steady_usage(ranking: Json) -> str:
    used = "what was measured, else their requests" if ranking["measured"] else "their requests"
    return f"pods that do not grow use {used}"


def _describe_growth_cases(ranking: Json) -> Iterator[str]:
    yield _describe_daemon_growth(ranking["ifDaemonsGrow"])
    growing = [row for row in ranking["rows"] if row["bystanders"]["count"]]
    for row in growing[:_MAX_GROWING_PODS]:
        victims = _format_pod_names(row["bystanders"], _MAX_NAMED_VICTIMS)
        critical = "" if row["evictable"] else ", which is critical and never evicted,"
        early = ", if a threshold is met while it is within its own request" if not critical else ""
        yield (
            f"If only {sanitize_text(row['pod'])}{critical} grows: {victims} may go before "
            f"it{early}."
        )
    if len(growing) > _MAX_GROWING_PODS:
        yield f"The same is so of {len(growing) - _MAX_GROWING_PODS} more pods that may grow."
    if not growing:
        yield (
            "If only one pod grows: none. No pod within its request goes before the one that grows."
        )
    yield from _describe_victims_above_request(ranking)
    yield from _describe_always_above_request(ranking)


def _describe_always_above_request(ranking: Json) -> Iterator[str]:
    parts = [
        f"{_format_pod_names(ranking[key], _MAX_NAMED_VICTIMS)} ({reason})"
        for key, reason in (
            ("alwaysAboveRequest", "above request as soon as it runs"),
            ("measuredAboveRequest", "above request in all that was measured"),
        )
        if ranking[key]["count"]
    ]
    if parts:
        yield f"Never innocent: {'; '.join(parts)}."


def _describe_daemon_growth(order: Json) -> str:
    above_request, bystanders = order["aboveRequest"], order["bystanders"]
    above = (
        f"first those above their requests ({_format_eviction_order(above_request)})"
        if above_request["count"]
        else ""
    )
    within = _format_eviction_order(bystanders) if bystanders["count"] else "none"
    text = f"{above}; then the innocent: {within}" if above else within
    return f"If only daemons grow: {text}."


def _format_eviction_order(order: Json) -> str:
    pairs = list(zip(order["ranks"], order["pods"], strict=True))[:_MAX_NAMED_VICTIMS]
    groups = [[name for _, name in tied] for _, tied in groupby(pairs, key=itemgetter(0))]
    parts = [
        f"{join_with_and(map(sanitize_text, group))}"
        f"{' (a tie: any of them first)' if group[1:] else ''}"
        for group in groups
    ]
    more = order["count"] - len(pairs)
    return ", then ".join([*parts, f"{more} more"] if more else parts)


def _describe_victims_above_request(ranking: Json) -> Iterator[str]:
    """Describe pods above their requests that precede a growing pod, grouping equal cases."""
    groups: dict[str, list[str]] = {}
    for row in ranking["rows"]:
        count = row["evictedBefore"]["count"] - row["bystanders"]["count"]
        if count:
            # Pods above their requests come first in the list.
            above = {"count": count, "pods": row["evictedBefore"]["pods"][:count]}
            groups.setdefault(_format_pod_names(above, _MAX_NAMED_VICTIMS), []).append(
                sanitize_text(row["pod"])
            )
    for names, growing in groups.items():
        shown = growing[:_MAX_NAMED_VICTIMS]
        more = (
            [f"one of {len(growing) - _MAX_NAMED_VICTIMS} more"]
            if len(growing) > _MAX_NAMED_VICTIMS
            else []
        )
        yield (
            f"If only {' or '.join([*shown, *more])} grows: {names} may go before it (above "
            "request anyway, so not innocent)."
        )


def _describe_count_signal_victims(ranking: Json) -> Iterator[str]:
    growing = [row for row in ranking["rows"] if row["evictedBefore"]["count"]]
    if not growing:
        return
    yield "If only one pod grows and the others use their least, these may be evicted before it:"
    for row in growing[:_MAX_GROWING_PODS]:
        yield (
            f"  - before {sanitize_text(row['pod'])}: "
            f"{_format_pod_names(row['evictedBefore'], _MAX_NAMED_VICTIMS)}."
        )
    if len(growing) > _MAX_GROWING_PODS:
        yield f"  - likewise before {len(growing) - _MAX_GROWING_PODS} more pods."


def _format_pod_names(pods: Json, limit: int) -> str:
    more = pods["count"] - limit
    names = [sanitize_text(name) for name in pods["pods"][:limit]]
    return join_with_and([*names, f"{more} more"] if more > 0 else names)


_COLUMN_GAP = "  "
_BAR_WIDTH = 10
_MAX_EXCLUDED = 5
_MAX_PODS_PER_PRIORITY = 3
_MAX_PRIORITY_LEVELS = 6
_HEADER = (
    "#",
    "ranks",
    "feasible",
    "pod",
    "class",
    "above request",
    "priority",
    "usage - request",
    "by",
    "usage",
    "request",
    "usage / request",
)
_LEGEND = (
    "`#` is the rank in this scenario, and `by` the key that puts a pod before the next. `ranks` "
    "are the earliest and latest over all that limits and measurements allow, `feasible` the same "
    "for usages that fit the node and meet a threshold."
)
_LEAK_NOTE = (
    " Of the pod that leaks, what was measured is not its most: its limits and the node are."
)
_SORT_KEY_LABELS = {
    "aboveRequest": "above request",
    "priority": "priority",
    "overage": "usage - request",
    None: "",
}
_ORDER_DESCRIPTIONS = {
    "memory": "above request first, then lower priority, then larger usage - request",
    "pid": "lower priority first, then more processes",
}


def render_rankings(document: Json, style: Style) -> str:
    """Render each ranking as a table with its assumptions and notes."""
    blocks = (
        chain(_format_text(ranking, document, style), [""]) for ranking in document["rankings"]
    )
    return "\n".join(chain.from_iterable(blocks)).rstrip("\n") + "\n"


def render_rankings_markdown(document: Json) -> str:
    """Render the rankings as Markdown."""
    return "\n".join(
        chain.from_iterable(_format_markdown(ranking, document) for ranking in document["rankings"])
    )


def _format_text(ranking: Json, document: Json, style: Style) -> Iterator[str]:
    palette = style.palette
    yield palette.paint(palette.strong, _format_title(ranking))
    yield from _describe_assumptions(ranking, document)
    yield ""
    rows = [_HEADER, *_build_rows(ranking)]
    widths = [max(display_width(row[column]) for row in rows) for column in range(len(_HEADER))]
    for index, row in enumerate(rows):
        cells = (
            cell + " " * (size - display_width(cell))
            for cell, size in zip(row, widths, strict=True)
        )
        line = _COLUMN_GAP.join(cells).rstrip()
        yield palette.paint(palette.faint, line) if not index else line
    yield ""
    yield from _format_notes(ranking)


def _format_markdown(ranking: Json, document: Json) -> Iterator[str]:
    yield f"### {_format_title(ranking)}"
    yield ""
    yield from (f"{line}  " for line in _describe_assumptions(ranking, document))
    yield ""
    yield f"| {' | '.join(_HEADER)} |"
    yield f"|{'---|' * len(_HEADER)}"
    for row in _build_rows(ranking):
        yield f"| {' | '.join(_escape_cell(cell) for cell in row)} |"
    yield ""
    yield from (f"{line}  " for line in _format_notes(ranking))
    yield ""


def _escape_cell(cell: str) -> str:
    return cell.replace("\\", "\\\\").replace("|", "\\|").replace("<", "&lt;")


def _format_title(ranking: Json) -> str:
    node = ranking["node"]
    return (
        f"{ranking['signal']} on node {sanitize_text(node['name'])} of cluster "
        f"{sanitize_text(ranking['cluster'])}, Kubernetes {node['version']}"
    )


def _describe_assumptions(ranking: Json, document: Json) -> Iterator[str]:
    yield describe_thresholds(ranking)
    if source := ranking["node"]["approximate"]:
        yield f"Such nodes differ in their memory; these are the numbers of the least: {source}"
    yield describe_population(ranking["population"], len(ranking["rows"]))
    yield describe_scenario(document["scenario"], ranking)
    yield from describe_threshold_usage(ranking)
    kind = "pid" if ranking["signal"].startswith("pid") else "memory"
    yield f"Order: {_ORDER_DESCRIPTIONS[kind]}."
    leaks = ranking["measured"] and document["scenario"].startswith("leak:")
    yield f"{_LEGEND}{_LEAK_NOTE if leaks else ''}"


def _build_rows(ranking: Json) -> Iterator[tuple[str, ...]]:
    unknown = is_capacity_unknown(ranking)
    for row in ranking["rows"]:
        feasible = format_rank_range(row["earliest"]["feasible"], row["latest"]["feasible"])
        known = not unknown or parse_quantity(row["usage"]).value() < MAX_INT64
        yield (
            f"{row['position']}{'=' if row['tie'] else ''}",
            format_rank_range(row["earliest"]["bound"], row["latest"]["bound"]),
            UNKNOWN_VALUE if unknown and ranking["thresholds"] else feasible,
            sanitize_text(row["pod"]),
            row["qosClass"],
            "yes" if row["exceedsRequest"] else "no",
            f"{row['priority']}{'' if row['evictable'] else ' critical'}",
            format_signal_amount(ranking["signal"], row["overage"]) if known else UNKNOWN_VALUE,
            _SORT_KEY_LABELS[row["decidedBy"]],
            format_signal_amount(ranking["signal"], row["usage"]) if known else UNKNOWN_VALUE,
            format_signal_amount(ranking["signal"], row["request"]),
            _draw_usage_bar(row["usage"], row["request"]) if known else "",
        )


def _draw_usage_bar(usage: str, request: str) -> str:
    """Draw usage as a share of the request, with an arrow if it exceeds the request."""
    used, requested = parse_quantity(usage).nanos, parse_quantity(request).nanos
    if used > requested:
        return "█" * _BAR_WIDTH + "▶"
    filled = used * _BAR_WIDTH // requested if requested else 0
    return "█" * filled + "·" * (_BAR_WIDTH - filled)


def _format_notes(ranking: Json) -> Iterator[str]:
    ties = any(row["tie"] for row in ranking["rows"])
    if ties:
        yield "`=`: these tie, and the kubelet may take any of them first."
    if any(not row["evictable"] for row in ranking["rows"]):
        yield "Critical pods are ranked, but the kubelet does not evict them; it takes the next."
    yield from describe_missing_feasible_ranks(ranking)
    yield from _describe_bystanders(ranking)
    excluded = ranking["population"]["excluded"]
    for item in excluded[:_MAX_EXCLUDED]:
        yield (
            f"Not on this node: {sanitize_text(item['pod'])}, for {sanitize_text(item['reason'])}."
        )
    if len(excluded) > _MAX_EXCLUDED:
        yield f"Nor are {format_count(len(excluded) - _MAX_EXCLUDED, 'more workload')}."
    yield from _describe_preemption(ranking)
    yield from _describe_witnesses(ranking)
    yield from describe_signal_caveats(ranking)


def _describe_witnesses(ranking: Json) -> Iterator[str]:
    """Describe witnesses. Ranks among evictable pods differ only if a pod is critical."""
    critical = any(not row["evictable"] for row in ranking["rows"])
    for row in ranking["rows"]:
        yield from (
            describe_witness(witness, row["pod"], ranking["signal"])
            for witness in row["witnesses"]
            if witness["usages"] and (critical or not witness["bound"].startswith("victim"))
        )


def _describe_preemption(ranking: Json) -> Iterator[str]:
    """Describe preemption, which is often confused with node-pressure eviction."""
    preemption = ranking["preemption"]
    levels = preemption["levels"]
    if len(levels) > 1:
        shown = [
            f"{level['priority']} ({_format_pod_names(level['pods'], _MAX_PODS_PER_PRIORITY)})"
            for level in levels
        ]
        lowest = (
            [f"{len(levels) - _MAX_PRIORITY_LEVELS} more priorities"]
            if len(levels) > _MAX_PRIORITY_LEVELS
            else []
        )
        assumed = ranking["population"]["kind"] == "possible"
        scope = "On a node that they share" if assumed else "Here"
        yield (
            "To place a pod, the scheduler deletes pods of lower priority if that makes room, "
            "whatever their class and usage; budgets for disruptions are kept where they can be. "
            f"{scope} each may preempt those behind it: "
            f"{', then '.join([*shown[:_MAX_PRIORITY_LEVELS], *lowest])}."
        )
        if preemption["never"]["count"]:
            never = _format_pod_names(preemption["never"], _MAX_PODS_PER_PRIORITY)
            yield f"preemptionPolicy Never: {never} preempt nobody, and can be preempted."
    elif levels and levels[0]["pods"]["count"] > 1:
        yield f"None of them may preempt another: all have priority {levels[0]['priority']}."
    if preemption["critical"]["count"]:
        yield (
            "For a critical pod "
            f"({_format_pod_names(preemption['critical'], _MAX_PODS_PER_PRIORITY)}) that the node "
            "has no room for, the kubelet evicts pods that it outranks. There the class counts: "
            "BestEffort, then Burstable, then Guaranteed, the fewest that are enough."
        )
