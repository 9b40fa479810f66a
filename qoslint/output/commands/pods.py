"""Table and CSV output of `qoslint pods`."""

from __future__ import annotations

import csv
import io
from collections import Counter

from qoslint.core.text import format_count
from qoslint.model.admission.cluster_evaluation import SHORT_KIND_NAMES
from qoslint.output.console import Block, Cell, Column, Role, Table, render, styled
from qoslint.output.escaping import escape_hidden
from qoslint.output.style import Style
from qoslint.results.pods import QOS_VALUES, PodRow, PodsDocument

_ROLES: dict[str, Role] = {"Guaranteed": "good", "BestEffort": "warning", "Rejected": "error"}


def render_pods(document: PodsDocument, style: Style, *, wide: bool = False) -> str:
    """Render one line per pod template, and the totals unless `style` is quiet."""
    pods = document["pods"]
    if not pods:
        return "No pods found.\n" if style.verbosity >= 0 else ""
    wide = wide or style.verbosity > 0
    show_cluster = wide or len({pod["cluster"] for pod in pods}) > 1
    rows = [_build_cells(pod, show_cluster=show_cluster, wide=wide) for pod in pods]
    blocks: list[Block] = [Table(list(rows[0]), [list(row.values()) for row in rows])]
    if style.verbosity >= 0:
        counts = Counter(pod["qos"] for pod in pods)
        totals = ", ".join(f"{counts[name]} {name}" for name in QOS_VALUES if counts[name])
        blocks += ["", f"{format_count(len(pods), 'pod')}: {totals}"]
        if any(pod["qos"] == "Burstable" and pod["minOomScoreAdj"] is None for pod in pods):
            hint = "OOM scores of Burstable pods need a matching node, such as --node m6i.2xlarge."
            blocks.append(styled(hint, "faint"))
    # As in kubectl, wide output is never truncated.
    return render(blocks, style._replace(is_terminal=False) if wide else style)


def _build_cells(pod: PodRow, *, show_cluster: bool, wide: bool) -> dict[Column, Cell]:
    low, high, kind = pod["minOomScoreAdj"], pod["maxOomScoreAdj"], pod["kind"].lower()
    cells: dict[Column, Cell] = (
        {Column("CLUSTER", shrink=1): pod["cluster"]} if show_cluster else {}
    )
    cells |= {
        Column("NAMESPACE", shrink=1): pod["namespace"],
        Column("WORKLOAD", shrink=1): f"{SHORT_KIND_NAMES.get(kind, kind)}/{pod['name']}",
        Column("QOS"): styled(pod["qos"], _ROLES.get(pod["qos"], "")),
        Column("PRIO", "right"): _format_optional(pod["priority"]),
        Column("OOM", "right"): _format_optional(low) if low == high else f"{low}..{high}",
    }
    if wide:
        cells |= {
            Column("REPLICAS", "right"): _format_optional(pod["replicas"]),
            Column("CPU", "right"): _format_optional(pod["cpuRequest"]),
            Column("MEMORY", "right"): _format_optional(pod["memoryRequest"]),
            Column("PRIORITYCLASS"): _format_optional(pod["priorityClassName"]),
            Column("FILE"): pod["file"],
        }
    return {**cells, Column("REASON", shrink=2): pod["reason"]}


def _format_optional(value: object) -> str:
    return "-" if value is None else str(value)


def render_pods_csv(document: PodsDocument) -> str:
    """Render the rows as CSV, with the JSON keys as the header."""
    text = io.StringIO()
    writer = csv.DictWriter(text, list(PodRow.__annotations__), lineterminator="\n")
    writer.writeheader()
    writer.writerows(
        {key: _escape_cell(value) for key, value in pod.items()} for pod in document["pods"]
    )
    return text.getvalue()


def _escape_cell(value: object) -> object:
    """Keep a spreadsheet from evaluating text from a manifest as a formula."""
    if not isinstance(value, str):
        return value
    return escape_hidden(f"'{value}" if value.lstrip().startswith(("=", "+", "-", "@")) else value)
