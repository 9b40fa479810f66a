"""Text and Markdown output of `qoslint rank`."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from operator import itemgetter

from qoslint.core.text import join_truncated, join_with_and
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.gocompat.integers import MAX_INT64
from qoslint.model.admission.wording import format_exact_bytes, format_size
from qoslint.output.commands.markdown import render_markdown
from qoslint.output.console import Cell, Column, Table, render, styled
from qoslint.output.ranking_prose import (
    UNKNOWN_VALUE,
    describe_infeasibility,
    describe_population,
    describe_thresholds,
    format_rank_range,
    format_scenario,
    format_signal_amount,
    is_count_signal,
    shorten_pod_names,
)
from qoslint.output.style import PLAIN_STYLE, Style
from qoslint.results.ranking import (
    MAX_LISTED_PODS,
    PodListJson,
    PreemptionJson,
    RankDocument,
    RankedPodListJson,
    RankingJson,
    RankingRowJson,
    WitnessJson,
    WitnessUsagesJson,
)

_WORKLOAD = Column("WORKLOAD", shrink=1)
_SORT_KEYS = {"aboveRequest": "over request", "priority": "priority", "overage": "usage", None: ""}
_BOUNDS = {
    "earliest": "Earliest rank",
    "latest": "Latest rank",
    "victimEarliest": "Earliest rank among evictable pods",
    "victimLatest": "Latest rank among evictable pods",
}


def render_rankings(document: RankDocument, style: Style) -> str:
    """Render one table per node profile. Verbose output adds the derivation."""
    return render(_build_blocks(document, style.verbosity), style)


def render_rankings_markdown(document: RankDocument, style: Style = PLAIN_STYLE) -> str:
    """Render the rankings as Markdown, at the verbosity of `style`."""
    return render_markdown(_build_blocks(document, style.verbosity))


def _build_blocks(document: RankDocument, verbosity: int) -> Iterator[Cell | Table]:
    rankings = document["rankings"]
    show_cluster = len({ranking["cluster"] for ranking in rankings}) > 1
    for index, ranking in enumerate(rankings):
        if index:
            yield ""
        yield styled(_format_title(ranking, document["scenario"], show_cluster), "strong")
        yield _build_table(ranking) if ranking["rows"] else "No pods run on this node."
        if verbosity >= 0:
            yield from _describe_caveats(ranking, verbose=verbosity > 0)
        yield from _describe_witnesses(ranking)
        if verbosity > 0 and ranking["rows"]:
            yield from _build_details(ranking)
    if verbosity >= 0 and any(ranking["rows"] for ranking in rankings):
        yield ""
        yield from (styled(line, "faint") for line in _describe_legend(rankings, verbosity > 0))


def _format_title(ranking: RankingJson, scenario: str, show_cluster: bool) -> str:
    node, subject = ranking["node"], ranking["signal"]
    if subject == "memory.available" and "memory" in node["allocatable"]:
        subject = f"{format_size(node['allocatable']['memory'])} allocatable"
    cluster = f" in cluster {ranking['cluster']}" if show_cluster else ""
    usage = format_scenario(scenario, measured=bool(ranking["measured"]))
    return f"Eviction order on {node['name']}{cluster} ({subject}), {usage}"


def _label_rows(ranking: RankingJson) -> Iterator[tuple[str, RankingRowJson]]:
    rows = ranking["rows"]
    return zip(shorten_pod_names([row["pod"] for row in rows]), rows, strict=True)


def _format_usage(row: RankingRowJson, signal: str) -> str:
    return format_signal_amount(signal, row["usage"]) if _is_bounded(row) else UNKNOWN_VALUE


def _is_bounded(row: RankingRowJson) -> bool:
    return parse_quantity(row["usage"]).value() < MAX_INT64


def _build_table(ranking: RankingJson) -> Table:
    signal = ranking["signal"]
    rows = []
    for name, row in _label_rows(ranking):
        usage: Cell = "no"
        if is_count_signal(signal) or not _is_bounded(row):
            usage = _format_usage(row, signal)
        elif row["exceedsRequest"]:
            usage = styled(f"+{format_size(row['overage'])}", "warning")
        rows.append(
            (
                f"{row['position']}{'=' if row['tie'] else ''}{'' if row['evictable'] else '*'}",
                name,
                row["qosClass"],
                str(row["priority"]),
                "-" if row["request"] == "0" else format_size(row["request"]),
                usage,
                format_rank_range(row["earliest"]["bound"], row["latest"]["bound"]),
            )
        )
    header = "USAGE" if is_count_signal(signal) else "OVER REQUEST"
    return Table(("#", _WORKLOAD, "QOS", Column("PRIO", "right"), "REQUEST", header, "RANGE"), rows)


def _describe_legend(rankings: list[RankingJson], verbose: bool) -> Iterator[str]:
    rows = [row for ranking in rankings for row in ranking["rows"]]
    if is_count_signal(rankings[0]["signal"]):
        yield "Lower priority goes first, then higher usage."
    else:
        yield "Over request goes first, then lower priority, then larger usage minus request."
    tie = " =: tied." if any(row["tie"] for row in rows) else ""
    critical = "" if all(row["evictable"] for row in rows) else " *: critical, never evicted."
    yield f"RANGE: earliest..latest possible rank.{tie}{critical}"
    if verbose:
        yield "FEASIBLE: the range for usage that fits the node and meets a threshold."
        yield "DECIDED BY: the sort key that puts a pod before the next."
    elif any(ranking["measured"] for ranking in rankings):
        yield "Details: -v"
    else:
        yield "Real usage: --usage FILE. Details: -v"


def _describe_caveats(ranking: RankingJson, *, verbose: bool) -> Iterator[Cell]:
    """Yield the facts without which the table would mislead."""
    population, limits, count = ranking["population"], ranking["limits"], len(ranking["rows"])
    if not ranking["thresholds"]:
        yield styled(describe_thresholds(ranking), "warning")
    if ranking["capacity"]["quantity"] is None:
        yield (
            f"Maximum usage is unknown: set capacity.{ranking['capacity']['name']} in the node "
            "profile."
        )
    is_below = limits is not None and _exceeds(limits["min"], ranking["total"])
    if count and (verbose or is_below) and (text := describe_infeasibility(ranking)):
        yield text
    if verbose or population["excess"] or (population["kind"] == "possible" and count > 1):
        yield describe_population(population, count)
    if 0 < ranking["measured"] < count:
        yield f"Usage was measured for only {ranking['measured']} of {count} pods."
    excluded = population["excluded"]
    if verbose or len(excluded) == 1:
        yield from (f"Not ranked: {item['pod']} ({item['reason']})" for item in excluded)
    elif excluded:
        yield f"Not ranked: {join_truncated((item['pod'] for item in excluded), len(excluded))}"


def _exceeds(first: str, second: str) -> bool:
    return parse_quantity(first).nanos > parse_quantity(second).nanos


def _build_details(ranking: RankingJson) -> Iterator[Cell | Table]:
    unknown = ranking["capacity"]["quantity"] is None and ranking["thresholds"]
    rows = [
        (
            name,
            _format_usage(row, ranking["signal"]),
            UNKNOWN_VALUE
            if unknown
            else format_rank_range(row["earliest"]["feasible"], row["latest"]["feasible"]),
            _SORT_KEYS[row["decidedBy"]],
        )
        for name, row in _label_rows(ranking)
    ]
    yield from ("", Table((_WORKLOAD, Column("USAGE", "right"), "FEASIBLE", "DECIDED BY"), rows))
    for title, lines in (
        ("Node", [*_describe_node(ranking), *_describe_signal(ranking)]),
        ("Evictions when usage grows", [*_describe_growth(ranking)]),
        ("Preemption", [*_describe_preemption(ranking["preemption"])]),
    ):
        if lines:
            yield from ("", styled(title, "strong"))
            yield from (f"  - {line}" for line in lines)


def _describe_node(ranking: RankingJson) -> Iterator[str]:
    node, limits, usage = ranking["node"], ranking["limits"], ranking["usageRange"]

    def amount(text: str) -> str:
        return format_signal_amount(ranking["signal"], text)

    yield f"Cluster {ranking['cluster']}, kubelet {node['version']}."
    if node["approximate"]:
        yield f"Memory varies between machines; the minimum is used. Source: {node['approximate']}"
    if ranking["thresholds"]:
        yield describe_thresholds(ranking)
    if limits is None or _exceeds(limits["min"], limits["max"]):
        return
    if not ranking["signal"].startswith("pid"):
        start = "any pod usage" if limits["min"] == "0" else f"{amount(limits['min'])} of pod usage"
        daemons = amount(limits["daemons"]) if limits["daemons"] else "an unknown amount"
        yield f"Eviction can start at {start}; system daemons use {daemons}."
    if _exceeds(usage["min"], limits["max"]):
        yield (
            f"No feasible ranks: pods use at least {amount(usage['min'])}, but only "
            f"{amount(limits['max'])} is available."
        )
    elif _exceeds(limits["min"], usage["max"]):
        yield f"No feasible ranks: pods use at most {amount(usage['max'])}."


def _describe_signal(ranking: RankingJson) -> Iterator[str]:
    signal = ranking["signal"]
    if signal == "memory.available":
        yield "Active page cache counts as memory usage."
    elif signal == "pid.available":
        yield "The threshold counts threads, but the ranking counts only processes."
    elif signal.endswith("inodesFree"):
        yield (
            "Inodes cannot be requested. The kubelet subtracts the ephemeral-storage request, in "
            "bytes, from the inode count."
        )
    if ranking["usageRange"]["max"] == "0":
        yield "Every pod's usage is 0 for this signal."
    if ranking["reclaimed"]:
        yield f"The kubelet deletes {join_with_and(ranking['reclaimed'])} before it evicts pods."


def _describe_growth(ranking: RankingJson) -> Iterator[str]:
    """Describe the pods that are evicted when only the system daemons or one pod grow."""
    limits = ranking["limits"]
    is_unreachable = limits is not None and _exceeds(limits["min"], limits["max"])
    if not ranking["thresholds"] or is_unreachable or ranking["usageRange"]["max"] == "0":
        return
    has_requests = not is_count_signal(ranking["signal"])
    if has_requests:
        measured = "measured usage, or else their " if ranking["measured"] else ""
        yield f"Pods that do not grow stay at their {measured}requests."
        order = ranking["ifDaemonsGrow"]
        for label, ranked in (("over", order["aboveRequest"]), ("within", order["bystanders"])):
            if ranked["count"]:
                yield f"If system daemons grow, evicted {label} request: {_format_order(ranked)}."
        for label, pods in (
            ("Always", ranking["alwaysAboveRequest"]),
            ("Measured", ranking["measuredAboveRequest"]),
        ):
            if pods["count"]:
                yield f"{label} over request: {_format_pods(pods)}."
    growing: dict[str, list[str]] = {}
    for row in ranking["rows"]:
        if row["evictedBefore"]["count"]:
            within = f" ({row['bystanders']['count']} within request)" if has_requests else ""
            victims = f"{_format_pods(row['evictedBefore'])}{within}"
            growing.setdefault(victims, []).append(row["pod"])
    for victims, names in growing.items():
        subject = f"one of {join_truncated(names)}" if names[1:] else names[0]
        yield f"If {subject} grows, these can be evicted first: {victims}."


def _format_pods(pods: PodListJson) -> str:
    return join_truncated(pods["pods"], pods["count"])


def _format_order(order: RankedPodListJson) -> str:
    groups = groupby(zip(order["ranks"], order["pods"], strict=True), key=itemgetter(0))
    parts = [" = ".join(name for _, name in tied) for _, tied in groups]
    omitted = order["count"] - len(order["pods"])
    return ", then ".join([*parts, f"{omitted} more"] if omitted else parts)


def _describe_preemption(preemption: PreemptionJson) -> Iterator[str]:
    levels = preemption["levels"]
    if len(levels) > 1:
        yield "The scheduler preempts lower-priority pods, regardless of QoS class and usage."
        yield from (
            f"Priority {item['priority']}: {_format_pods(item['pods'])}." for item in levels
        )
    elif levels and levels[0]["pods"]["count"] > 1:
        yield f"No pod can preempt another: all have priority {levels[0]['priority']}."
    if preemption["never"]["count"]:
        yield f"Cannot preempt (preemptionPolicy: Never): {_format_pods(preemption['never'])}."
    if preemption["critical"]["count"]:
        yield (
            f"To admit a critical pod ({_format_pods(preemption['critical'])}), the kubelet "
            "evicts BestEffort, then Burstable, then Guaranteed pods."
        )


def _describe_witnesses(ranking: RankingJson) -> Iterator[Cell]:
    """Yield example usage for the extreme ranks of the pods selected with --pod."""
    has_critical = not all(row["evictable"] for row in ranking["rows"])
    for row in ranking["rows"]:
        lines = [
            f"  - {_BOUNDS[witness['bound']]} {witness['rank']}"
            f"{'' if witness['feasible'] else ' (not feasible)'}: "
            f"{_format_witness(witness, witness['usages'], ranking['signal'])}."
            for witness in row["witnesses"]
            if witness["usages"] and (has_critical or witness["bound"] in ("earliest", "latest"))
        ]
        if lines:
            yield from ("", styled(f"Usage that produces the ranks of {row['pod']}", "strong"))
            yield from lines


def _format_witness(witness: WitnessJson, usages: WitnessUsagesJson, signal: str) -> str:
    def amount(text: str) -> str:
        return text if is_count_signal(signal) else format_exact_bytes(parse_quantity(text).value())

    defaults = {"min": "minimum", "max": "maximum"}
    if len(usages["set"]) <= MAX_LISTED_PODS:
        parts = [f"{name} at {amount(usage)}" for name, usage in usages["set"].items()]
        rest = f"{'other' if parts else 'all'} pods at their {defaults[usages['others']]}"
        return ", ".join([*parts, rest])
    verb, side = ("raise", "before") if witness["others"] == "min" else ("lower", "after")
    parts = [
        f"this pod at {amount(witness['usage'])}, other pods at their {defaults[witness['others']]}"
    ]
    if witness["moved"]:
        parts.append(f"{verb} the closest {witness['moved']} until they tie or rank {side} it")
    if witness["total"]:
        parts.append(f"{verb} the others to a total of {amount(witness['total'])}")
    return "; ".join(parts)
