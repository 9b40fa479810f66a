"""Text and Markdown output of `qoslint rank`.

A small result lists every pod. A large one is summarized to fit on a screen: it shows the first
pods of each group on the node with the most pods, and only counts for the other nodes.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace

from qoslint.cluster.admission.wording import format_size
from qoslint.core.grouping import group_by
from qoslint.core.style import PLAIN_STYLE, Style
from qoslint.core.text import format_count, join_truncated, join_with_and, join_with_or
from qoslint.eviction.groups import EvictionGroup
from qoslint.k8s.api.priority import HIGHEST_USER_DEFINABLE_PRIORITY
from qoslint.output.console import Cell, Column, Role, Table, render, styled
from qoslint.output.markdown_blocks import render_markdown
from qoslint.output.shortening import cut_middle
from qoslint.reports.rank.details import (
    WORKLOAD_COLUMN,
    describe_details,
    describe_witnesses,
    is_greater,
)
from qoslint.reports.rank.document import RankDocument, RankingJson, RankingRowJson
from qoslint.reports.rank.prose import (
    describe_infeasibility,
    describe_population,
    describe_thresholds,
    format_scenario,
    is_count_signal,
    shorten_pod_names,
)

_MAX_PODS_PER_NODE = 20
_MAX_PODS = 40
"""With more pods than this on one node, or in total, the output is a summary."""
_SUMMARY_WIDTH = 80
_SUMMARY_HEIGHT = 24
"""Leaves room in 30 lines for the caveats on standard error."""
_MAX_SUMMARY_ROWS = 12
_MIN_SUMMARY_ROWS = 3
_MAX_LIST_LENGTH = 110
_MAX_NAME_LENGTH = 36
_MAX_REASONS = 2
_LONG_RUNNING_KINDS = ("StatefulSet", "Deployment", "DaemonSet")
_GROUP_ROLES: dict[str, Role] = {
    EvictionGroup.EXPOSED: "warning",
    EvictionGroup.WITHIN_REQUEST: "good",
    EvictionGroup.NEVER_EVICTED: "good",
}


def render_rankings(document: RankDocument, style: Style) -> str:
    """Render the groups of each node profile. Verbose output has every pod, and the derivation."""
    if not _needs_summary(document, style):
        return render(_describe_all(document, style.verbosity), style)
    if not style.is_terminal:
        # A summary is for reading, even in the log of a CI job.
        style = replace(style, is_terminal=True, width=_SUMMARY_WIDTH)
    for row_count in range(_MAX_SUMMARY_ROWS, _MIN_SUMMARY_ROWS - 1, -1):
        text = render(_summarize(document, style.verbosity, row_count), style)
        if text.count("\n") <= _SUMMARY_HEIGHT:
            break
    return text


def render_rankings_markdown(document: RankDocument, style: Style = PLAIN_STYLE) -> str:
    """Render the rankings as Markdown, at the verbosity of `style`."""
    if _needs_summary(document, style):
        return render_markdown(_summarize(document, style.verbosity, _MAX_SUMMARY_ROWS))
    return render_markdown(_describe_all(document, style.verbosity))


def _needs_summary(document: RankDocument, style: Style) -> bool:
    counts = [len(ranking["rows"]) for ranking in document["rankings"]]
    is_large = max(counts, default=0) > _MAX_PODS_PER_NODE or sum(counts) > _MAX_PODS
    return is_large and style.verbosity <= 0


def _list_reported(document: RankDocument) -> list[RankingJson]:
    """Omit the clusters without workloads, such as a directory of policies."""
    return [
        ranking
        for ranking in document["rankings"]
        if ranking["rows"] or ranking["population"]["excluded"]
    ]


def _describe_all(document: RankDocument, verbosity: int) -> Iterator[Cell | Table]:
    rankings = _list_reported(document)
    if not rankings:
        yield "No pods found."
    # The derivation depends on the size of each node, so verbose output shares nothing.
    groups = [[item] for item in rankings] if verbosity > 0 else _group_alike(rankings)
    for index, (ranking, *alike) in enumerate(groups):
        if index:
            yield ""
        yield from _describe_ranking(ranking, document, verbosity, row_count=None)
        yield from _name_alike(alike)
        yield from describe_witnesses(ranking)
        if verbosity > 0 and ranking["rows"]:
            yield from describe_details(ranking)
    if verbosity >= 0 and any(ranking["rows"] for ranking in rankings):
        yield ""
        for line in _describe_legend(rankings, document["scenario"], verbose=verbosity > 0):
            yield styled(line, "faint")


def _summarize(document: RankDocument, verbosity: int, row_count: int) -> Iterator[Cell | Table]:
    rankings = _list_reported(document)
    by_size = sorted(rankings, key=lambda ranking: -len(ranking["rows"]))
    (largest, *alike), *other_groups = _group_alike(by_size)
    others = [ranking for group in other_groups for ranking in group]
    yield from _describe_ranking(largest, document, verbosity, row_count)
    yield from _name_alike(alike)
    if others:
        yield _describe_others(others, largest)
    for ranking in rankings:
        yield from describe_witnesses(ranking)
    if verbosity >= 0:
        yield ""
        for line in _describe_legend([largest], document["scenario"], verbose=False):
            yield styled(line, "faint")


def _group_alike(rankings: Sequence[RankingJson]) -> list[list[RankingJson]]:
    """Group the profiles of a cluster that rank the same pods in the same order."""
    return list(group_by(rankings, _get_ranking_key).values())


def _get_ranking_key(ranking: RankingJson) -> Hashable:
    if _depends_on_node(ranking):
        return ranking["cluster"], ranking["node"]["name"]
    rows = []
    for row in ranking["rows"]:
        usage = _get_shown_usage(row), row["hasStats"], row["measured"]
        rows.append((row["pod"], row["position"], row["group"], row["request"], usage))
    # The usage at which eviction starts is shown only if the pods stay below it.
    limits = ranking["limits"]
    threshold = limits["min"] if limits and _is_below_threshold(ranking) else None
    return ranking["cluster"], ranking["omitted"], threshold, tuple(rows)


def _depends_on_node(ranking: RankingJson) -> bool:
    """Return whether there is more to say about a node than the order of its pods."""
    has_witnesses = any(item["usages"] for row in ranking["rows"] for item in row["witnesses"])
    return (
        has_witnesses or not ranking["rows"] or not ranking["thresholds"] or _is_overfull(ranking)
    )


def _is_overfull(ranking: RankingJson) -> bool:
    population = ranking["population"]
    return bool(population["excess"]) and population["kind"] != "possible"


def _is_below_threshold(ranking: RankingJson) -> bool:
    limits = ranking["limits"]
    return limits is not None and is_greater(limits["min"], ranking["total"])


def _name_alike(rankings: Sequence[RankingJson]) -> Iterator[str]:
    if rankings:
        names = join_with_and(item["node"]["name"] for item in rankings)
        yield f"The order is the same on {names}."


def _describe_ranking(
    ranking: RankingJson, document: RankDocument, verbosity: int, row_count: int | None
) -> Iterator[Cell | Table]:
    """Describe one node. `row_count` limits the rows of the first group; None shows all rows."""
    yield styled(_format_title(ranking, document), "strong")
    if ranking["rows"]:
        yield _build_table(ranking, document["scenario"], row_count)
    elif ranking["omitted"]:
        yield "No selected pod runs on this node."
    else:
        yield "No pods run on this node."
    if verbosity >= 0:
        yield from _call_out_exposed(ranking)
        yield from _describe_caveats(ranking, verbose=verbosity > 0)
    if verbosity >= 0 or not ranking["rows"]:
        yield from _describe_excluded(ranking, verbose=verbosity > 0)


def _format_title(ranking: RankingJson, document: RankDocument) -> str:
    node, signal = ranking["node"], ranking["signal"]
    name = node["name"]
    if node["generic"]:
        name = f"a generic {format_size(node['capacity']['memory'])} node"
    if len({other["cluster"] for other in document["rankings"]}) > 1:
        name += f" in {'variant' if ranking['standalone'] else 'cluster'} {ranking['cluster']}"
    if signal != "memory.available":
        name += f" ({signal})"
    elif not node["generic"] and "memory" in node["allocatable"]:
        name += f" ({format_size(node['allocatable']['memory'])} allocatable)"
    if _is_at_limits(ranking, document["scenario"]):
        return f"Eviction order on {name}"
    usage = format_scenario(document["scenario"], measured=bool(ranking["measured"]))
    return f"Eviction order on {name}, {usage}"


def _is_at_limits(ranking: RankingJson, scenario: str) -> bool:
    return scenario == "peak" and not ranking["measured"]


def _build_table(ranking: RankingJson, scenario: str, row_count: int | None) -> Table:
    names = _map_short_names(ranking)
    cells: list[Sequence[Cell]] = []
    headings: dict[int, Cell] = {}
    has_main_group = False
    for group, rows in _split_groups(ranking):
        # The first group of running pods is the one to act on, so it gets most of the room.
        is_main = group is not None and not has_main_group
        has_main_group |= is_main
        limit = row_count if row_count is None or is_main else max(1, row_count // 3)
        shown = sorted(rows, key=_get_display_order)[:limit]
        title = _format_group_title(group, ranking, scenario)
        counts = _format_group_counts(rows, len(shown), ranking["signal"])
        role = "warning" if group is None else _GROUP_ROLES[group]
        headings[len(cells)] = styled(f"{title}: {counts}", role)
        for row in shown:
            cells.append(_build_cells(row, names[row["pod"]], ranking["signal"]))
    usage_header = "LIMIT" if _is_at_limits(ranking, scenario) else "USAGE"
    columns = ("#", WORKLOAD_COLUMN, "QOS", Column("PRIO", "right"), "REQUEST", usage_header)
    return Table(columns, cells, headings=headings)


def _split_groups(
    ranking: RankingJson,
) -> list[tuple[EvictionGroup | None, list[RankingRowJson]]]:
    """Return the groups that have pods. None is for evictable pods that are not running."""
    groups: dict[EvictionGroup | None, list[RankingRowJson]] = {None: []}
    groups.update((group, []) for group in EvictionGroup)
    for row in ranking["rows"]:
        # Under PID pressure, priority is compared before the lack of statistics.
        is_first = not row["hasStats"] and row["evictable"] and ranking["signal"] != "pid.available"
        groups[None if is_first else EvictionGroup(row["group"])].append(row)
    return [(group, rows) for group, rows in groups.items() if rows]


def _get_display_order(row: RankingRowJson) -> tuple[int, bool, bool]:
    """Among tied pods, list stateful ones first, and Jobs and workflows last."""
    kind = row["pod"].partition("/")[2].partition("/")[0]
    return row["position"], not row["stateful"], kind not in _LONG_RUNNING_KINDS


def _map_short_names(ranking: RankingJson) -> dict[str, str]:
    names = [row["pod"] for row in ranking["rows"]]
    return dict(zip(names, shorten_pod_names(names), strict=True))


def _format_group_title(group: EvictionGroup | None, ranking: RankingJson, scenario: str) -> str:
    if group is None:
        return "No running container (crash loop?), evicted before all others"
    if group is EvictionGroup.NEVER_EVICTED:
        return "Never evicted (critical)"
    is_exposed = group is EvictionGroup.EXPOSED
    if is_count_signal(ranking["signal"]):
        return "Can be evicted" if is_exposed else "Use no inodes, evicted last"
    if _is_at_limits(ranking, scenario):
        return (
            "Can exceed the request, evicted first" if is_exposed else "Cannot exceed the request"
        )
    if not is_exposed:
        return "Within the request"
    is_usage_known = scenario != "peak" or ranking["measured"] == _count_running(ranking)
    return f"Over the request{'' if is_usage_known else ' or able to be'}, evicted first"


def _format_group_counts(rows: Sequence[RankingRowJson], shown: int, signal: str) -> str:
    text = format_count(len(rows), "pod")
    without_request = sum(row["request"] == "0" and not row["autoscaled"] for row in rows)
    is_exposed = rows[0]["group"] == EvictionGroup.EXPOSED
    if without_request and is_exposed and not is_count_signal(signal):
        text += f", {without_request} with no request"
    return text if shown == len(rows) else f"{text} ({shown} shown)"


def _build_cells(row: RankingRowJson, name: str, signal: str) -> Sequence[Cell]:
    request: Cell = format_size(row["request"])
    if row["autoscaled"]:
        request = f"{request} (VPA)"
    elif row["request"] == "0":
        request = "-" if is_count_signal(signal) else styled("none", "warning")
    # The ten digits of a system class would take the room of the name.
    is_system = row["priority"] > HIGHEST_USER_DEFINABLE_PRIORITY
    position = f"{row['position']}{'=' if row['tie'] else ''}"
    return (
        # The kubelet sorts critical pods among the others, but then skips them.
        position if row["evictable"] else "-",
        name,
        row["qosClass"],
        "system" if is_system else str(row["priority"]),
        request,
        _format_usage(row, signal),
    )


def _get_shown_usage(row: RankingRowJson) -> str | None:
    """Return the usage in the scenario, but not the node's capacity in place of a limit."""
    is_at_maximum = not row["measured"] and row["usage"] == row["max"]
    return row["limit"] if is_at_maximum else row["usage"]


def _format_usage(row: RankingRowJson, signal: str) -> str:
    if not row["hasStats"]:
        return "not running"
    amount = _get_shown_usage(row)
    if amount is None:
        return "no limit"
    return amount if is_count_signal(signal) else format_size(amount)


def _call_out_exposed(ranking: RankingJson) -> Iterator[str]:
    """Name the exposed pods that are costly to lose, or whose owners believe them to be safe."""
    if is_count_signal(ranking["signal"]):
        return
    names = _map_short_names(ranking)
    for label, pods in (
        ("Stateful, but evicted early", ranking["exposedStateful"]),
        ("Evicted early despite a high priority", ranking["exposedHighPriority"]),
    ):
        if pods["count"]:
            yield f"{label}: {_join_briefly([names[pod] for pod in pods['pods']], pods['count'])}"


def _join_briefly(items: Sequence[str], count: int) -> str:
    """Join as many of `count` items as fit in about two lines, and at least one."""
    limit = len(items)
    while limit > 1 and len(join_truncated(items, count, limit)) > _MAX_LIST_LENGTH:
        limit -= 1
    return join_truncated(items, count, limit)


def _describe_caveats(ranking: RankingJson, *, verbose: bool) -> Iterator[Cell]:
    """Yield the facts without which the table would mislead."""
    population, count = ranking["population"], len(ranking["rows"])
    if not count:
        return
    if omitted := ranking["omitted"]:
        yield f"Ranks include {format_count(omitted, 'pod')} from outside the given paths."
    last = max((row["position"] for row in ranking["rows"] if row["evictable"]), default=0)
    if any(row["position"] < last for row in ranking["rows"] if not row["evictable"]):
        yield "Missing ranks are critical pods, which the kubelet sorts but then skips."
    if not ranking["thresholds"]:
        yield styled(describe_thresholds(ranking), "warning")
    if verbose and ranking["capacity"]["quantity"] is None:
        key = ranking["capacity"]["name"]
        yield f"Maximum usage is unknown: set capacity.{key} in the node profile."
    if (verbose or _is_below_threshold(ranking)) and (text := describe_infeasibility(ranking)):
        yield text
    if verbose or _is_overfull(ranking):
        yield describe_population(population, count + omitted)
    if uncertain := ranking["uncertain"]["count"]:
        names = shorten_pod_names(ranking["uncertain"]["pods"])
        pods = join_truncated([cut_middle(names[0], _MAX_NAME_LENGTH)], uncertain, 1)
        yield f"May be exposed: {pods} (unknown input)"
    if 0 < ranking["measured"] < (running := _count_running(ranking)):
        yield f"Usage was measured for only {ranking['measured']} of {running} pods."


def _count_running(ranking: RankingJson) -> int:
    return sum(row["hasStats"] for row in ranking["rows"])


def _describe_excluded(ranking: RankingJson, *, verbose: bool) -> Iterator[str]:
    """Give the reason for each workload that is not ranked, or else the most common ones."""
    excluded = ranking["population"]["excluded"]
    if verbose or len(excluded) == 1:
        yield from (f"Not ranked: {item['pod']} ({item['reason']})" for item in excluded)
        return
    first_pods: dict[str, str] = {}
    for item in excluded:
        first_pods.setdefault(item["reason"], item["pod"])
    common = Counter(item["reason"] for item in excluded).most_common(_MAX_REASONS)
    for reason, count in common:
        (name,) = shorten_pod_names([first_pods[reason]])
        pods = join_truncated([cut_middle(name, _MAX_NAME_LENGTH)], count, 1)
        yield f"Not ranked: {pods} ({reason})"
    if rest := len(excluded) - sum(count for _, count in common):
        yield f"Not ranked: {rest} more for other reasons. Add -v for the list."


def _describe_others(others: Sequence[RankingJson], shown: RankingJson) -> str:
    """Count the exposed pods of the clusters and nodes that a summary leaves out."""
    rankings = [shown, *others]
    cluster_count = len({ranking["cluster"] for ranking in rankings})
    has_clusters, has_nodes = cluster_count > 1, cluster_count < len(rankings)
    parts = []
    for ranking in others:
        words = [ranking["cluster"]] if has_clusters else []
        if has_nodes:
            words.append(ranking["node"]["name"])
        exposed = sum(row["group"] == EvictionGroup.EXPOSED for row in ranking["rows"])
        counts = f"{exposed} of {len(ranking['rows'])}" if ranking["rows"] else "(none ranked)"
        parts.append(f"{' on '.join(words)} {counts}")
    option = "--cluster" if has_clusters else "--node"
    return f"Exposed elsewhere (see {option}): {_join_briefly(parts, len(parts))}"


def _describe_legend(
    rankings: Sequence[RankingJson], scenario: str, *, verbose: bool
) -> Iterator[str]:
    has_tie = any(
        row["tie"] and row["evictable"] for ranking in rankings for row in ranking["rows"]
    )
    key = "higher usage" if is_count_signal(rankings[0]["signal"]) else "larger usage minus request"
    tie = " A rank with = is a tie." if has_tie else ""
    yield f"Within a group, lower priority goes first, then {key}.{tie}"
    is_assumed = any(ranking["population"]["kind"] == "possible" for ranking in rankings)
    pods = "one running pod per workload" if is_assumed else "that each pod is running"
    usage = " at its limit" if _is_at_limits(rankings[0], scenario) else ""
    # A stats summary shows which pods are running.
    if any(ranking["population"]["kind"] != "measured" for ranking in rankings):
        yield f"Assumes {pods}{usage}; crash-looping pods go first."
    elif any(ranking["population"]["excluded"] for ranking in rankings):
        yield "A stats summary also omits crash-looping pods, which go first."
    if verbose:
        yield "RANGE: earliest..latest possible rank among running pods."
        yield "FEASIBLE: the range for usage that fits the node and meets a threshold."
        yield "DECIDED BY: the sort key that puts a pod before the next."
        return
    options = ["-v"]
    if any(ranking["node"]["generic"] for ranking in rankings):
        options.append("--node TYPE")
    if not any(ranking["measured"] for ranking in rankings):
        options.append("--usage FILE")
    yield "Run `qoslint explain NAME` to see how to protect a pod."
    yield f"For more detail, add {join_with_or(options)}."
