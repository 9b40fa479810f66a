"""The parts of `qoslint rank` that -v and --pod add."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from operator import itemgetter

from qoslint.cluster.admission.wording import format_exact_bytes
from qoslint.core.text import join_truncated, join_with_and
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.gocompat.integers import MAX_INT64
from qoslint.reports.common.console import Cell, Column, Table, styled
from qoslint.reports.common.prose import format_clusters
from qoslint.reports.rank.document import (
    MAX_LISTED_PODS,
    PodListJson,
    PreemptionJson,
    RankedPodListJson,
    RankingJson,
    RankingRowJson,
    WitnessJson,
    WitnessUsagesJson,
)
from qoslint.reports.rank.prose import (
    UNKNOWN_VALUE,
    describe_thresholds,
    format_rank_range,
    format_signal_amount,
    is_count_signal,
    is_kernel_order,
    shorten_pod_names,
)

WORKLOAD_COLUMN = Column("WORKLOAD", shrink=1, has_names=True, overflows=True)
_SORT_KEYS = {
    "noStats": "not running",
    "aboveRequest": "over request",
    "priority": "priority",
    "overage": "usage",
    None: "",
}
_BOUNDS = {
    "earliest": "Earliest rank",
    "latest": "Latest rank",
    "victimEarliest": "Earliest rank among evictable pods",
    "victimLatest": "Latest rank among evictable pods",
}


def is_greater(first: str, second: str) -> bool:
    """Return whether the first quantity is greater than the second."""
    return parse_quantity(first).nanos > parse_quantity(second).nanos


def describe_details(ranking: RankingJson) -> Iterator[Cell | Table]:
    """Tabulate each pod's usage and range of ranks, then describe the node and its risks."""
    if not is_kernel_order(ranking):  # The ranges are those of the kubelet's order.
        yield from ("", _tabulate_ranges(ranking))
    for title, lines in (
        ("Node", [*_describe_node(ranking), *_describe_signal(ranking)]),
        ("Evictions when usage grows", [*_describe_growth(ranking)]),
        ("Preemption", [*_describe_preemption(ranking["preemption"])]),
    ):
        if lines:
            yield from ("", styled(title, "strong"))
            yield from (f"  - {line}" for line in lines)


def _tabulate_ranges(ranking: RankingJson) -> Table:
    is_capacity_unknown = ranking["capacity"]["quantity"] is None and ranking["thresholds"]
    names = shorten_pod_names([row["pod"] for row in ranking["rows"]])
    rows = []
    for name, row in zip(names, ranking["rows"], strict=True):
        first, last = row["earliest"], row["latest"]
        feasible = format_rank_range(first["feasible"], last["feasible"])
        rows.append(
            (
                name,
                _format_usage(row, ranking["signal"]),
                format_rank_range(first["bound"], last["bound"]),
                UNKNOWN_VALUE if is_capacity_unknown else feasible,
                _SORT_KEYS[row["decidedBy"]],
            )
        )
    columns = (WORKLOAD_COLUMN, Column("USAGE", "right"), "RANGE", "FEASIBLE", "DECIDED BY")
    return Table(columns, rows)


def _format_usage(row: RankingRowJson, signal: str) -> str:
    is_bounded = parse_quantity(row["usage"]).value() < MAX_INT64
    return format_signal_amount(signal, row["usage"]) if is_bounded else UNKNOWN_VALUE


def _describe_node(ranking: RankingJson) -> Iterator[str]:
    node, limits, usage = ranking["node"], ranking["limits"], ranking["usageRange"]

    def amount(text: str) -> str:
        return format_signal_amount(ranking["signal"], text)

    cluster = format_clusters([ranking["cluster"]], ranking["standalone"])
    yield f"The node{cluster} runs kubelet {node['version']}."
    if node["approximate"]:
        yield f"Its memory varies by machine, so the minimum is used. Source: {node['approximate']}"
    if ranking["thresholds"]:
        yield describe_thresholds(ranking)
    if limits is None or is_greater(limits["min"], limits["max"]):
        return
    if not ranking["signal"].startswith("pid"):
        start = "any pod usage" if limits["min"] == "0" else f"{amount(limits['min'])} of pod usage"
        daemons = amount(limits["daemons"]) if limits["daemons"] else "an unknown amount"
        yield f"Eviction can start at {start}; system daemons use {daemons}."
    if is_greater(usage["min"], limits["max"]):
        yield (
            f"No feasible ranks: pods use at least {amount(usage['min'])}, but only "
            f"{amount(limits['max'])} is available."
        )
    elif is_greater(limits["min"], usage["max"]):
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
    is_unreachable = limits is not None and is_greater(limits["min"], limits["max"])
    if not ranking["thresholds"] or is_unreachable or ranking["usageRange"]["max"] == "0":
        return
    has_requests = not is_count_signal(ranking["signal"])
    if has_requests:
        measured = "measured usage, or else their " if ranking["measured"] else ""
        yield f"Pods that do not grow stay at their {measured}requests."
        order = ranking["ifDaemonsGrow"]
        for label, ranked in (("over", order["aboveRequest"]), ("within", order["bystanders"])):
            if ranked["count"]:
                yield (
                    f"If system daemons grow, the pods {label} their request are evicted in this "
                    f"order: {_format_order(ranked)}."
                )
        for label, pods in (
            ("are always", ranking["alwaysAboveRequest"]),
            ("were measured", ranking["measuredAboveRequest"]),
        ):
            if pods["count"]:
                yield f"These pods {label} over their request: {_format_pods(pods)}."
    growing: dict[str, list[str]] = {}
    for row in ranking["rows"]:
        if row["evictedBefore"]["count"]:
            victims = _format_pods(row["evictedBefore"])
            if has_requests and (count := row["bystanders"]["count"]):
                pronoun = "its" if count == 1 else "their"
                victims += f", including {count} within {pronoun} request"
            growing.setdefault(victims, []).append(row["pod"])
    for victims, names in growing.items():
        subject = f"one of {join_truncated(names)}" if names[1:] else names[0]
        yield f"If {subject} grows, these can be evicted first: {victims}."


def _format_pods(pods: PodListJson) -> str:
    return join_truncated(pods["pods"], pods["count"])


def _format_order(order: RankedPodListJson) -> str:
    groups = groupby(zip(order["ranks"], order["pods"], strict=True), key=itemgetter(0))
    parts = []
    for _, tied in groups:
        parts.append(" = ".join(name for _, name in tied))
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
        yield f"These pods never preempt others: {_format_pods(preemption['never'])}."
    if preemption["critical"]["count"]:
        yield (
            f"To admit a critical pod ({_format_pods(preemption['critical'])}), the kubelet "
            "evicts BestEffort, then Burstable, then Guaranteed pods."
        )


def describe_witnesses(ranking: RankingJson) -> Iterator[Cell]:
    """Yield example usage for the extreme ranks of the pods selected with --pod."""
    has_critical = not all(row["evictable"] for row in ranking["rows"])
    for row in ranking["rows"]:
        lines = []
        for witness in row["witnesses"]:
            if not witness["usages"]:
                continue
            if has_critical or witness["bound"] in ("earliest", "latest"):
                caveat = "" if witness["feasible"] else " (not feasible)"
                example = _format_witness(witness, witness["usages"], ranking["signal"])
                lines.append(
                    f"  - {_BOUNDS[witness['bound']]} {witness['rank']}{caveat}: {example}."
                )
        if lines:
            yield from ("", styled(f"Usage that produces the ranks of {row['pod']}", "strong"))
            yield from lines


def _format_witness(witness: WitnessJson, usages: WitnessUsagesJson, signal: str) -> str:
    def amount(text: str) -> str:
        return text if is_count_signal(signal) else format_exact_bytes(parse_quantity(text).value())

    defaults = {"min": "minimum", "max": "maximum"}
    if len(usages["set"]) <= MAX_LISTED_PODS:
        parts = [f"{name} at {amount(usage)}" for name, usage in usages["set"].items()]
        subject = "other pods" if parts else "all pods"
        rest = f"{subject} at their {defaults[usages['others']]}"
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
