"""Table and CSV output of `qoslint pods`."""

from __future__ import annotations

import csv
import io
from collections import Counter
from dataclasses import replace
from operator import attrgetter, itemgetter

from qoslint.cluster.admission.cluster_evaluation import SHORT_KIND_NAMES
from qoslint.core.escaping import escape_hidden
from qoslint.core.style import Style
from qoslint.core.text import format_count, join_with_and
from qoslint.reports.common.console import Block, Cell, Column, Role, Table, render, styled
from qoslint.reports.common.prose import Variants, infer_variant, label_places, list_environments
from qoslint.reports.pods.document import QOS_VALUES, PodRow, PodsDocument

_ROLES: dict[str, Role] = {"Guaranteed": "good", "BestEffort": "warning", "Rejected": "error"}
_TEMPLATE_KINDS = ("WorkflowTemplate", "ClusterWorkflowTemplate", "Task", "ClusterTask", "Pipeline")
"""The kinds that have a pod for each step, which only a run completes."""
_REASON = Column("REASON", shrink=3, min_width=len("no requests or limits"), wraps=True)
_get_identity = itemgetter("cluster", "namespace", "kind", "name")


def render_pods(document: PodsDocument, style: Style, *, wide: bool = False) -> str:
    """Render one line per pod template, and the totals unless `style` is quiet."""
    pods = document["pods"]
    if not pods:
        return "No pods found.\n" if style.verbosity >= 0 else ""
    wide = wide or style.verbosity > 0
    counts = Counter(pod["qos"] for pod in pods)
    if not wide and style.verbosity == 0:
        pods = _fold_unknown_templates(pods)
    rows = [_build_cells(pod, wide=wide) for pod in pods]
    identities = Counter(map(_get_identity, pods))
    if len(identities) < len(pods):
        rows = _prepend_column("SOURCE", [pod["target"] for pod in pods], rows, hide=5)
    if any(pod["memoryPeak"] for pod in pods):
        rows = [_add_memory_usage(row, pod) for row, pod in zip(rows, pods, strict=True)]
    has_clusters = len({pod["cluster"] for pod in pods}) > 1
    headings: dict[int, Cell] = {}
    if style.is_terminal and has_clusters:
        headings = _build_cluster_headings(pods)
    elif not style.is_terminal and (wide or has_clusters):
        rows = _prepend_places(pods, rows)
    hidden = _choose_hidden_columns(pods, rows, style.width) if style.is_terminal else []
    details = _describe_hidden_cells(rows, hidden) if wide else {}
    for index, pod in enumerate(pods):
        if "SOURCE" in hidden and identities[_get_identity(pod)] > 1:
            details.setdefault(index, styled(f"  source={pod['target']}", "faint"))
    blocks: list[Block] = [replace(_build_table(rows, hidden), headings=headings, details=details)]
    if style.verbosity >= 0:
        totals = ", ".join(f"{counts[name]} {name}" for name in QOS_VALUES if counts[name])
        blocks += ["", f"{format_count(counts.total(), 'pod')}: {totals}"]
        if folded := counts.total() - len(pods):
            blocks.append(f"To see {folded} unknown pods of workflow templates, add -v.")
        unscored = any(pod["qos"] == "Burstable" and pod["minOomScoreAdj"] is None for pod in pods)
        if unscored and (wide or "OOM" not in hidden):
            hint = "To see the OOM scores of Burstable pods, name a node type: --node m6i.2xlarge."
            blocks.append(styled(hint, "faint"))
        if hidden and not wide:
            blocks.append(styled(_describe_hidden_columns(hidden), "faint"))
    return render(blocks, style)


def _describe_hidden_columns(headers: list[str]) -> str:
    spelled_out = {"OOM": "oom_score_adj", "PRIO": "priority"}
    names = join_with_and(spelled_out.get(name, name.lower()) for name in reversed(headers))
    if len(headers) == 1:
        return f"The {names} column is hidden. Add -v to show it."
    return f"The {names} columns are hidden. Add -v to show them."


def _fold_unknown_templates(pods: list[PodRow]) -> list[PodRow]:
    """Leave out the unknown pods of workflow templates, if there are several among other pods."""
    kept = [pod for pod in pods if pod["qos"] != "Unknown" or pod["kind"] not in _TEMPLATE_KINDS]
    return kept if kept and len(pods) - len(kept) > 1 else pods


def _list_variants(pods: list[PodRow]) -> Variants:
    return {
        pod["cluster"]: infer_variant(pod["cluster"], is_standalone=pod["standalone"])
        for pod in pods
    }


def _prepend_places(pods: list[PodRow], rows: list[dict[Column, Cell]]) -> list[dict[Column, Cell]]:
    """Add a column for the clusters and one for the environments, if any of them has a name."""
    variants = _list_variants(pods)
    if any(variants.values()):
        rows = _prepend_column(
            "ENVIRONMENT", [variants[pod["cluster"]] or "-" for pod in pods], rows
        )
    if None in variants.values() and (len(variants) > 1 or not list_environments(variants)):
        _, labels = label_places(variants)
        names = ["-" if pod["standalone"] else labels[pod["cluster"]] for pod in pods]
        rows = _prepend_column("CLUSTER", names, rows)
    return rows


def _build_cluster_headings(pods: list[PodRow]) -> dict[int, Cell]:
    """Name each cluster or environment above its pods, which takes less room than a column."""
    variants = _list_variants(pods)
    header, labels = label_places(variants)
    headings: dict[int, Cell] = {}
    for index, pod in enumerate(pods):
        if index == 0 or pod["cluster"] != pods[index - 1]["cluster"]:
            variant = variants[pod["cluster"]]
            if variant is None:
                title = f"Cluster {labels[pod['cluster']]}"
            elif variant:
                title = f"Environment {variant}"
            else:
                title = "Cluster unknown" if header == "CLUSTER" else "In no environment"
            headings[index] = styled(title, "note")
    return headings


def _choose_hidden_columns(
    pods: list[PodRow], rows: list[dict[Column, Cell]], width: int
) -> list[str]:
    """Return the headers of the columns to leave out, so that names and reasons stay readable."""
    # These say nothing that QOS does not, so they go first.
    is_empty = {
        "OOM": all(pod["minOomScoreAdj"] is None for pod in pods if pod["qos"] == "Burstable"),
        "PRIO": not any(pod["priority"] for pod in pods),
    }
    columns = sorted(rows[0], key=attrgetter("hide"), reverse=True)
    empty = [header for header in is_empty if is_empty[header]]
    optional = dict.fromkeys([*empty, *(column.header for column in columns if column.hide)])

    longest_reason = max(len(pod["reason"]) for pod in pods)
    excess = max(longest_reason - _REASON.min_width, 0)
    hidden: list[str] = []
    for header in optional:
        if _build_table(rows, hidden).measure_width() - excess <= width:
            break
        hidden.append(header)
    return hidden


def _describe_hidden_cells(rows: list[dict[Column, Cell]], hidden: list[str]) -> dict[int, Cell]:
    """Return a line to put below each row, with the values whose columns do not fit."""
    details: dict[int, Cell] = {}
    for index, row in enumerate(rows):
        cells = {column.header: cell for column, cell in row.items() if column.header in hidden}
        if parts := [f"{name.lower()}={cell}" for name, cell in cells.items() if cell != "-"]:
            details[index] = styled(f"  {' '.join(parts)}", "faint")
    return details


def _prepend_column(
    header: str, values: list[str], rows: list[dict[Column, Cell]], hide: int = 0
) -> list[dict[Column, Cell]]:
    column = Column(header, shrink=2, hide=hide, has_names=True)
    return [{column: value, **row} for value, row in zip(values, rows, strict=True)]


def _build_table(rows: list[dict[Column, Cell]], hidden: list[str]) -> Table:
    columns = [column for column in rows[0] if column.header not in hidden]
    return Table(columns, [[row[column] for column in columns] for row in rows])


def _build_cells(pod: PodRow, *, wide: bool) -> dict[Column, Cell]:
    low, high, kind = pod["minOomScoreAdj"], pod["maxOomScoreAdj"], pod["kind"].lower()
    name = f"{SHORT_KIND_NAMES.get(kind, kind)}/{pod['name']}"
    cells: dict[Column, Cell] = {
        Column("NAMESPACE", shrink=1, has_names=True): pod["namespace"],
        Column("WORKLOAD", shrink=2, has_names=True, min_width=20, overflows=True): name,
        Column("QOS"): styled(pod["qos"], _ROLES.get(pod["qos"], "")),
        Column("PRIO", "right", hide=2): _format_optional(pod["priority"]),
        Column("OOM", "right", hide=1): _format_optional(low) if low == high else f"{low}..{high}",
    }
    if wide:
        cells |= {
            Column("REPLICAS", "right", hide=6): _format_optional(pod["replicas"]),
            Column("CPU", "right", hide=4): _format_optional(pod["cpuRequest"]),
            Column("MEMORY", "right", hide=3): _format_optional(pod["memoryRequest"]),
            Column("PRIORITYCLASS", hide=7): _format_optional(pod["priorityClassName"]),
            Column("FILE", hide=8): pod["file"],
        }
    return {**cells, _REASON: pod["reason"]}


def _add_memory_usage(cells: dict[Column, Cell], pod: PodRow) -> dict[Column, Cell]:
    """Put the peak, request and limit before the reason, in place of the request."""
    amounts = map(_format_optional, (pod["memoryPeak"], pod["memoryRequest"], pod["memoryLimit"]))
    kept = {column: cells[column] for column in cells if column.header not in ("MEMORY", "REASON")}
    return {**kept, Column("MEM:PEAK/REQ/LIMIT"): "/".join(amounts), _REASON: pod["reason"]}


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
