"""Text and Markdown output of `qoslint diff`."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import islice

from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_with_and
from qoslint.output import prose
from qoslint.output.escaping import (
    MAX_MARKDOWN_ROWS,
    escape_markdown,
    sanitize_text,
    take_fitting_lines,
)
from qoslint.output.prose import format_container_label, sanitize_document, wrap_lines
from qoslint.output.style import Palette, Style
from qoslint.results.diff import format_base_name

_SHORT_HASH_LENGTH = 12
_MEMORY_THRESHOLD_FIELD = "hard threshold memory.available"
_FIELD_LABELS = {
    "qosClass": "class",
    "priority": "priority",
    "preemptionPolicy": "preemptionPolicy",
}


def _prepare_document(document: Json) -> Json:
    """Sanitize the document, and drop cluster names if there is only one cluster."""
    sanitized = sanitize_document(document)
    keys = ("workloads", "nodes")
    if len({entry["cluster"] for name in keys for entry in sanitized[name]}) > 1:
        return sanitized
    without_cluster = {
        name: [{**entry, "cluster": ""} for entry in sanitized[name]] for name in keys
    }
    return {**sanitized, **without_cluster}


def _format_heading(document: Json) -> str:
    return f"From {_format_revision(document['base'])} to {_format_revision(document['head'])}"


def _format_revision(revision: Json) -> str:
    name, commit = revision["name"], revision["commit"]
    if commit is None:
        return name or "the work tree"
    label = format_base_name(name, commit)
    return f"{name} ({commit[:_SHORT_HASH_LENGTH]})" if label == name else label


def _format_location(at: Json) -> str:
    prefix = "base " if at["revision"] == "base" else ""
    return f"{prefix}{prose.format_file_line(at)}"


def _format_cause_title(cause: Json, count: int) -> str:
    location = _format_location(cause["edits"][0]["at"])
    changes = f"changes {format_count(count, 'workload')}"
    match cause["kind"]:
        case "template" if count > 1:
            return f"What {format_count(count, 'template')} have from {location} changed: {changes}"
        case "template":
            return f"Template of {cause['name']} changed ({location})"
        case "namespace":
            return f"Namespace of {cause['name']} changed ({location})"
        case "unknown":
            return f"What is known of {cause['name']} changed ({location})"
    return f"{cause['name']} {cause['changeType']} ({location}): {changes}"


def _format_workload_title(workload: Json) -> str:
    name = f"{workload['kind']} {workload['namespace']}/{workload['name']}"
    if workload["cluster"]:
        name = f"{name} in cluster {workload['cluster']}"
    if workload["changeType"] in ("renamed", "moved"):
        return f"{name}, {workload['changeType']} from {workload['previousName']}"
    return name


def _describe_edits(edits: Iterable[Json]) -> Iterator[str]:
    for edit in edits:
        if edit["field"] and (edit["before"], edit["after"]) != (None, None):
            before, after = edit["before"] or "none", edit["after"] or "none"
            yield f"{edit['field']}: {before} → {after}  ({_format_location(edit['at'])})"


def _describe_workload_changes(workload: Json) -> Iterator[str]:
    yield from _describe_differences(workload)
    yield from _describe_expectations(workload)
    yield from _describe_resize(workload)
    yield from map(_describe_rank_change, workload["ranks"])


def _describe_differences(workload: Json) -> Iterator[str]:
    for difference in workload["differences"]:
        if difference["field"] == "admitted":
            yield from _describe_admission_change(workload, difference)
        else:
            yield (
                f"{_format_field_label(difference)}: {_format_value(difference['before'])} → "
                f"{_format_value(difference['after'])}"
            )


def _describe_admission_change(workload: Json, difference: Json) -> Iterator[str]:
    labels = {True: "admitted", False: "refused", None: "not known"}
    yield f"admission: {labels[difference['before']]} → {labels[difference['after']]}"
    if difference["after"] is False:
        for rejection in workload["after"]["rejections"]:
            yield f"  {rejection['by']}: {rejection['message']}"


def _format_field_label(difference: Json) -> str:
    field = _FIELD_LABELS.get(difference["field"], difference["field"])
    if difference["field"] == "container":
        return format_container_label(difference["container"], "")
    owner = format_container_label(difference["container"], difference["containerType"])
    if difference["field"] == "oomScoreAdj":
        return f"oom_score_adj of {owner} on node {difference['node']}"
    return f"{owner} {field}" if difference["container"] else field


def _format_value(value: Json) -> str:
    return "none" if value is None else str(value)


def _describe_expectations(workload: Json) -> Iterator[str]:
    for expectation in workload["expectations"]:
        before = expectation["before"] or "new"
        answer = f"{before} → {expectation['after']}: {expectation['reason']}"
        yield f"expectation ({expectation['description']}): {answer}"


def _describe_resize(workload: Json) -> Iterator[str]:
    """Describe how the change reaches running pods: by rollout or by in-place resize."""
    resize = workload["resize"]
    if resize is None:
        return
    restarted = resize["restarted"]
    restarts = f"restarts {join_with_and(restarted)}" if restarted else "restarts no container"
    remarks = "".join(f"; {remark}" for remark in resize["notes"])
    match resize["rollout"], resize["inPlace"]:
        case True, True:
            yield (
                "running pods: the rollout replaces them; a resize in place would do, and "
                f"{restarts}{remarks}"
            )
        case True, False:
            yield (
                "running pods: the rollout replaces them; no resize in place: "
                f"{resize['obstacles'][0]}"
            )
        case False, True:
            yield (
                "running pods: stay as they are until something replaces or resizes them; a resize "
                f"in place {restarts}{remarks}"
            )
        case _:
            yield (
                "running pods: stay as they are until something replaces them; no resize in place: "
                f"{resize['obstacles'][0]}"
            )


def _describe_rank_change(change: Json) -> str:
    before, after = change["before"], change["after"]
    line = (
        f"evicted for memory on node {change['node']}: rank {_format_rank_range(before)} → "
        f"{_format_rank_range(after)} of {change['pods']}"
    )
    if change["overtaken"]:
        return f"{line}; no longer surely behind {join_with_and(change['overtaken'])}"
    return line


def _format_rank_range(ranks: Json) -> str:
    if ranks["earliest"] == ranks["latest"]:
        return str(ranks["earliest"])
    return f"{ranks['earliest']}-{ranks['latest']}"


def _describe_node_change(node: Json) -> Iterator[str]:
    location = _format_location(node["edits"][0]["at"])
    pods = format_count(len(node["pods"]), "workload")
    in_cluster = f" of cluster {node['cluster']}" if node["cluster"] else ""
    yield (
        f"Node profile {node['name']}{in_cluster} {node['changeType']} ({location}): "
        f"{pods} may run there"
    )
    yield from (f"  {line}" for line in _describe_edits(node["edits"]))
    for difference in node["differences"]:
        yield (
            f"  {difference['field']}: {_format_value(difference['before'])} → "
            f"{_format_value(difference['after'])}"
        )
        if difference["field"] == _MEMORY_THRESHOLD_FIELD and difference["after"] is None:
            yield "    no pod is evicted for memory there any more: the kernel kills instead"


def _format_group_title(change_type: str, count: int) -> str:
    if change_type == "kept":
        return "Changed by others:"
    return f"{format_count(count, 'workload')} {change_type}:"


def _summarize_workload(workload: Json) -> str:
    summary = workload["after"] or workload["before"]
    if summary["admitted"] is False:
        messages = "; ".join(item["message"] for item in summary["rejections"])
        return f": refused ({messages})"
    classes = " or ".join(summary["qosClasses"]) or "class not known"
    return f": {classes}, priority {_format_value(summary['priority'])}"


def _format_totals(document: Json) -> str:
    changed, unchanged = len(document["workloads"]), document["unchanged"]
    if not changed and not document["nodes"]:
        return (
            "Class, admission, priority, resources, scores and order of eviction stay as they are "
            f"in {format_count(unchanged, 'workload')}; nothing else is compared."
        )
    return f"{format_count(changed, 'workload')} changed, {unchanged} unchanged."


_MAX_WORKLOADS_PER_GROUP = 50


def render_diff(document: Json, style: Style) -> str:
    """Render changed workloads grouped by cause. Unchanged ones are only counted."""
    lines = wrap_lines(_format_text(_prepare_document(document), style.palette), style.width)
    return "\n".join(lines).rstrip("\n") + "\n"


def _format_text(document: Json, palette: Palette) -> Iterator[str]:
    yield palette.paint(palette.strong, _format_heading(document))
    yield ""
    workloads = document["workloads"]
    indexes_by_cause: list[list[int]] = [[] for _ in document["causes"]]
    for index, workload in enumerate(workloads):
        for number in workload["causes"]:
            indexes_by_cause[number].append(index)
    printed: set[int] = set()
    for cause, group in zip(document["causes"], indexes_by_cause, strict=True):
        yield palette.paint(palette.strong, _format_cause_title(cause, len(group)))
        yield from (f"  {line}" for line in _describe_edits(cause["edits"]))
        unprinted = [index for index in group if index not in printed]
        repeated = [workloads[index] for index in group if index in printed]
        for index in unprinted[:_MAX_WORKLOADS_PER_GROUP]:
            yield from _format_workload(workloads[index], "")
        yield from _format_omitted_count(unprinted, "")
        yield from (
            f"  {_format_workload_title(workload)}: see above"
            for workload in repeated[:_MAX_WORKLOADS_PER_GROUP]
        )
        yield from _format_omitted_count(repeated, ": see above")
        yield ""
        printed.update(unprinted[:_MAX_WORKLOADS_PER_GROUP])
    for node in document["nodes"]:
        yield from _describe_node_change(node)
        yield ""
    yield from _format_workloads_without_cause(
        [workload for workload in workloads if not workload["causes"]], palette
    )
    yield _format_totals(document)


def _format_workload(workload: Json, suffix: str) -> Iterator[str]:
    yield f"  {_format_workload_title(workload)}  {_format_location(workload['at'])}{suffix}"
    yield from (f"    {line}" for line in _describe_workload_changes(workload))


def _format_omitted_count(workloads: Sequence[object], suffix: str) -> Iterator[str]:
    if len(workloads) > _MAX_WORKLOADS_PER_GROUP:
        yield f"  and {len(workloads) - _MAX_WORKLOADS_PER_GROUP} more{suffix}"


def _format_workloads_without_cause(workloads: Sequence[Json], palette: Palette) -> Iterator[str]:
    for change_type in ("added", "removed", "renamed", "moved", "kept"):
        group = [workload for workload in workloads if workload["changeType"] == change_type]
        if group:
            yield palette.paint(palette.strong, _format_group_title(change_type, len(group)))
            for workload in group[:_MAX_WORKLOADS_PER_GROUP]:
                yield from _format_workload(workload, _summarize_workload(workload))
            yield from _format_omitted_count(group, "")
            yield ""


_MAX_TABLE_LENGTH = 40_000
_MAX_CAUSES_LENGTH = 15_000
_MAX_CELL_LENGTH = 4000
"""Prevents one workload from crowding out the others."""


def render_diff_markdown(document: Json) -> str:
    """Render a diff as escaped Markdown that fits a pull request comment."""
    return "\n".join(_format_markdown(_prepare_document(document))).rstrip("\n") + "\n"


def _format_markdown(document: Json) -> Iterator[str]:
    yield "<!-- qoslint diff -->"
    yield f"### {_escape(_format_heading(document))}"
    yield ""
    yield f"**{_format_totals(document)}**"
    yield ""
    yield from _format_table(document["workloads"])
    yield from _format_cause_list(document)


def _format_table(workloads: Sequence[Json]) -> Iterator[str]:
    if not workloads:
        return
    yield "| workload | what changes | where |"
    yield "|---|---|---|"
    rows = [
        *take_fitting_lines(
            _MAX_TABLE_LENGTH,
            (_format_row(workload) for workload in islice(workloads, MAX_MARKDOWN_ROWS)),
        )
    ]
    yield from rows
    yield ""
    if omitted := len(workloads) - len(rows):
        yield f"{format_count(omitted, 'more workload')} not shown here."
        yield ""


def _format_row(workload: Json) -> str:
    title, location = _format_workload_title(workload), _format_location(workload["at"])
    return f"| {_escape(title)} | {_format_changes_cell(workload)} | {_escape(location)} |"


def _format_changes_cell(workload: Json) -> str:
    lines = [*map(_escape, _describe_workload_changes(workload))]
    if workload["changeType"] in ("added", "removed"):
        lines.insert(0, _escape(f"{workload['changeType']}{_summarize_workload(workload)}"))
    shown = [*take_fitting_lines(_MAX_CELL_LENGTH, lines)]
    if omitted := len(lines) - len(shown):
        shown.append(f"and {format_count(omitted, 'more change')}")
    return "<br>".join(shown) or str(workload["changeType"])


def _format_cause_list(document: Json) -> Iterator[str]:
    lines = [
        *map(_format_cause_item, document["causes"]),
        *map(_format_node_item, document["nodes"]),
    ]
    if not lines:
        return
    yield "**Causes**"
    yield ""
    items = (f"- {_escape(line)}" for line in islice(lines, MAX_MARKDOWN_ROWS))
    shown = [*take_fitting_lines(_MAX_CAUSES_LENGTH, items)]
    yield from shown
    if omitted := len(lines) - len(shown):
        yield f"- and {omitted} more"


def _format_cause_item(cause: Json) -> str:
    title = _format_cause_title(cause, len(cause["workloads"]))
    return _join_lines([title, *_describe_edits(cause["edits"])])


def _format_node_item(node: Json) -> str:
    return _join_lines(_describe_node_change(node))


def _join_lines(lines: Iterable[str]) -> str:
    return "; ".join(" ".join(line.split()) for line in lines)


def _escape(text: str) -> str:
    return escape_markdown(sanitize_text(text))
