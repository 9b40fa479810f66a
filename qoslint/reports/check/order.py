"""The table of a full run that says who is evicted first on each declared node."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.cluster.assembly.names import get_shown_name, rank_environment
from qoslint.core.escaping import sanitize_text
from qoslint.core.findings import NodeOrder, RankedWorkload, Report
from qoslint.core.grouping import group_by
from qoslint.core.text import format_rank, join_truncated
from qoslint.reports.common.console import Cell, Column, Table
from qoslint.reports.common.prose import label_places

_MAX_ROWS = 3


def format_orders(report: Report) -> Iterator[Cell | Table]:
    """Yield the table, in which nodes with the same answer share a row, and its limits."""
    orders = sorted((item for item in report.orders if item["workloads"]), key=_rank_cluster)
    if report.is_change or not orders:
        return
    header, labels = label_places({row.name: row.variant for row in report.checked})
    start = 0 if len(report.clusters) > 1 else 1
    groups = list(group_by(orders, _summarize_order).items())
    rows, remarks = [], {}
    for index, ((*answer, remark), alike) in enumerate(groups[:_MAX_ROWS]):
        clusters = {labels.get(item["cluster"], item["cluster"]): None for item in alike}
        nodes = {item["node"]: None for item in alike}
        row = join_truncated(clusters, limit=2), join_truncated(nodes, limit=2), *answer
        rows.append([sanitize_text(cell) for cell in row[start:]])
        if remark:
            remarks[index] = f"  {sanitize_text(remark)}"
    headers = (header, "NODE", "EVICTED FIRST", "FIRST STATEFUL")[start:]
    columns = [Column(text, shrink=1, has_names=True, overflows=True) for text in headers]
    yield "Eviction order under memory pressure, if every pod uses its limit:"
    yield Table([*columns, "ITS RANK"], rows, details=remarks, max_width=80)
    if len(groups) > _MAX_ROWS:
        yield "To see the other nodes, run `qoslint rank`."
    if report.has_partial_orders or report.coverage.unchecked:
        yield "This order leaves out any pods that are unknown or could not be rendered."
    yield ""


def _rank_cluster(order: NodeOrder) -> tuple[bool, int]:
    """Put production first, and last the pods without an environment, which the others include."""
    return not get_shown_name(order["cluster"]), rank_environment(order["cluster"])


def _summarize_order(order: NodeOrder) -> tuple[str, str, str, str]:
    """Return the first workload, the first stateful one, its rank, and a remark below the row."""
    workloads = order["workloads"]
    if not order["hasThreshold"]:
        remark = "This node has no memory threshold, so only the OOM killer acts."
        if (score := workloads[0]["oomScoreAdj"]) is not None:
            names = _name(*(item for item in workloads if item["oomScoreAdj"] == score))
            remark += f" The highest oom_score_adj is {score}, for {names}."
        return "none", "none", "-", remark
    services = [item for item in workloads if item["rank"] and not item["job"]]
    first, stateful = _select_first(services), _select_first([i for i in services if i["stateful"]])
    remarks = dict.fromkeys((*_iter_remarks(first), *_iter_remarks(stateful)))
    leader = f"{len(first)} workloads tie" if len(first) > 1 else _name(*first)
    rank = format_rank(stateful[0]["rank"] or 0, order["evictablePods"]) if stateful else "-"
    return leader, _name(*stateful), rank, " ".join(remarks)


def _iter_remarks(tied: Sequence[RankedWorkload]) -> Iterator[str]:
    if unknown := [item for item in tied if item["priority"] is None]:
        yield f"The priority of {_name(*unknown)} is unknown, so the rank assumes 0."
    if tied and all(item["withinRequest"] for item in tied):
        pronoun = "their" if len(tied) > 1 else "its"
        yield f"{_name(*tied)} cannot exceed {pronoun} memory request."


def _select_first(workloads: Sequence[RankedWorkload]) -> list[RankedWorkload]:
    return [item for item in workloads if item["rank"] == workloads[0]["rank"]]


def _name(*workloads: RankedWorkload) -> str:
    return join_truncated((f"{i['namespace']}/{i['name']}" for i in workloads), limit=1) or "none"
