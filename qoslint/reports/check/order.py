"""The table of a full run that says who is evicted first on each declared node."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.core.escaping import sanitize_text
from qoslint.core.findings import NodeOrder, RankedWorkload, Report
from qoslint.core.grouping import group_by
from qoslint.core.text import format_rank, join_truncated
from qoslint.reports.common.console import Cell, Column, Table
from qoslint.reports.common.prose import describe_places

_MAX_ROWS = 3
_COLUMNS = (
    Column("NODE", shrink=2, min_width=16, overflows=True),
    Column("EVICTED FIRST", shrink=1, min_width=16, has_names=True, overflows=True),
    Column("FIRST STATEFUL (RANK)", wraps=True),
)


def format_orders(report: Report) -> Iterator[Cell | Table]:
    """Yield the table, in which nodes with the same answer share a row, and its limits."""
    by_cluster = group_by(report.orders, lambda order: order["cluster"])
    orders = [order for row in report.checked for order in by_cluster.get(row.name, ())]
    if not (groups := group_by((item for item in orders if item["workloads"]), _summarize_order)):
        return
    rows, remarks = [], {}
    for index, ((first, stateful, remark), alike) in enumerate(list(groups.items())[:_MAX_ROWS]):
        nodes = join_truncated(dict.fromkeys(order["node"] for order in alike), limit=2)
        if len(report.clusters) > 1:
            place = describe_places((order["cluster"] for order in alike), report.environments, 2)
            nodes += f" {place or '(no cluster or environment)'}"
        if remark:
            remarks[index] = f"  {sanitize_text(remark)}"
        rows.append([sanitize_text(cell) for cell in (nodes, first, stateful)])
    yield "Eviction order under memory pressure, if every pod uses its limit:"
    yield Table(_COLUMNS, rows, details=remarks)
    if len(groups) > _MAX_ROWS:
        yield "To see the other nodes, run `qoslint rank`."
    if report.has_partial_orders or report.coverage.unchecked:
        yield "This order leaves out any pods that are unknown or could not be rendered."
    yield ""


def _summarize_order(order: NodeOrder) -> tuple[str, str, str]:
    """Return the first workload, the first stateful one with its rank, and a remark."""
    workloads, total = order["workloads"], order["evictablePods"]
    if total is None:
        remark = "This node has no memory threshold, so only the OOM killer acts."
        if (score := workloads[0]["oomScoreAdj"]) is not None:
            names = _format_names([item for item in workloads if item["oomScoreAdj"] == score])
            remark += f" The highest oom_score_adj is {score}, for {names}."
        return "none", "-", remark
    non_jobs = [item for item in workloads if item["rank"] and not item["job"]]
    first = _select_first(non_jobs)
    stateful = _select_first([item for item in non_jobs if item["stateful"]])
    first_cell = f"{len(first)} workloads tie" if len(first) > 1 else _format_names(first)
    stateful_cell = _format_names(stateful)
    if stateful and (rank := stateful[0]["rank"]):
        stateful_cell += f" ({format_rank(rank, total)})"
    remarks = dict.fromkeys((*_iter_remarks(first), *_iter_remarks(stateful)))
    return first_cell, stateful_cell, " ".join(remarks)


def _iter_remarks(tied: Sequence[RankedWorkload]) -> Iterator[str]:
    if unknown := [item for item in tied if item["priority"] is None]:
        yield f"The priority of {_format_names(unknown)} is unknown, so the rank assumes 0."
    if tied and all(item["withinRequest"] for item in tied):
        pronoun = "their" if len(tied) > 1 else "its"
        yield f"{_format_names(tied)} cannot exceed {pronoun} memory request."


def _select_first(workloads: Sequence[RankedWorkload]) -> list[RankedWorkload]:
    return [item for item in workloads if item["rank"] == workloads[0]["rank"]]


def _format_names(workloads: Sequence[RankedWorkload]) -> str:
    names = (f"{item['namespace']}/{item['name']}" for item in workloads)
    return join_truncated(names, limit=1) or "none"
