"""Explanation of pod admission: the manifest, each change, rejections and unknowns."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.text import join_with_and
from qoslint.reports.common.prose import append_location, format_amount, format_file_line
from qoslint.reports.explain.document import (
    AdmissionJson,
    AuthoredJson,
    LocatedRejectionJson,
    PodExplanation,
    ScaledJson,
    StageChangeJson,
    StageJson,
)
from qoslint.reports.explain.text.labels import abridge, label_container

_POD_CREATORS = {
    "Deployment": "its ReplicaSet",
    "CronJob": "its Jobs",
    **dict.fromkeys(
        ("DaemonSet", "Job", "ReplicaSet", "ReplicationController", "StatefulSet"), "it"
    ),
}
_UNKNOWNS = {
    "PriorityClass": "The priority is unknown: {} was not found, and pods are rejected without it",
    "RuntimeClass": "The overhead is unknown: {} was not found, and pods are rejected without it",
    "LimitRange": "The result is unknown, because the LimitRanges have too many possible orders",
}


def describe_rejections(pod: PodExplanation, verbose: bool) -> Iterator[str]:
    """State which object the API server rejects, and why."""
    result, kind = pod["result"], pod["kind"]
    if not result["rejections"]:
        return
    if result["admitted"] is not False:
        yield "The API server may reject the pods:"
    elif pod["authored"] is None or kind == "Pod":
        yield f"The API server rejects the {kind}:"
    elif pod["builtIn"] and kind in _POD_CREATORS:
        yield f"The {kind} is created, but {_POD_CREATORS[kind]} cannot create pods (FailedCreate):"
    else:
        yield f"The API server rejects every pod of the {kind}:"
    yield from abridge(map(format_rejection, result["rejections"]), verbose)
    yield "Run `qoslint check` to see how to fix this."


def format_rejection(rejection: LocatedRejectionJson) -> str:
    """Format a rejection with its location, the sources of defaults and any suggestion."""
    sources = [format_file_line(rejection["at"])]
    sources += (
        f"{default['field']} {format_amount(default['field'], default['value'])} from "
        f"{default['by']}, {format_file_line(default['at'])}"
        for default in rejection["defaults"]
    )
    by = rejection["by"]
    if rejection["cause"] and rejection["causeAt"]:
        by = f"{rejection['cause']} ({format_file_line(rejection['causeAt'])})"
    hint = f"; did you mean '{rejection['suggestion']}'?" if rejection["suggestion"] else ""
    return f"{by}: {rejection['message']} ({'; '.join(sources)}){hint}"


def describe_unknowns(result: AdmissionJson, verbose: bool) -> Iterator[str]:
    """List the missing inputs, and the outcomes if the order of admission matters."""
    for unknown in result["unknowns"]:
        template = _UNKNOWNS.get(
            unknown.partition(" ")[0], "The result is unknown, because it depends on {}"
        )
        if unknown in result["unreadable"]:
            template = "The result is unknown, because {} has a value that is not in Git"
        yield f"{template.format(unknown)}."
    if outcomes := result["outcomes"]:
        shown = next((entry for entry in outcomes if entry["admitted"] is not False), outcomes[0])
        yield "The result depends on an order that Kubernetes does not define:"
        lines = []
        for outcome in sorted(outcomes, key=lambda outcome: outcome is not shown):
            status = "rejected" if outcome["admitted"] is False else outcome["qosClass"] or "?"
            marker = " (shown here)" if outcome is shown else ""
            lines.append(f"{outcome['when']}: {status}{marker}")
        yield from abridge(lines, verbose)


def describe_scaling(scaled: list[ScaledJson], verbose: bool) -> Iterator[str]:
    """List the amounts that a VerticalPodAutoscaler replaces, those with a minimum first."""
    if scaled:
        yield f"{scaled[0]['by']} then sets:"
        ordered = sorted(scaled, key=lambda item: item["request"] == "0")
        yield from abridge(map(_format_scaled, ordered), verbose)


def _format_scaled(item: ScaledJson) -> str:
    has_minimum = item["request"] != "0"
    request = f"at least {item['request']}" if has_minimum else "by usage"
    text = f"{item['container']}: {item['resource']} request {request}"
    if item["ratio"]:
        text += f", limit {item['ratio']:g} times that"
        text += f", so at least {item['limit']}" if has_minimum else ""
    return append_location(text, item["at"])


def describe_manifest(pod: PodExplanation, authored: AuthoredJson) -> Iterator[str]:
    """List the declared resources and class names with their locations."""
    owners = [(entry["name"], entry["fields"], entry["at"]) for entry in authored["containers"]]
    for name, fields, location in (*owners, (None, authored["fields"], None)):
        label = label_container(pod, name)
        for field in fields:
            text = f"  - {label}: {field['field']} {format_amount(field['field'], field['value'])}"
            yield append_location(text, field["at"])
        if location and not fields:
            yield f"  - {label}: no requests or limits ({format_file_line(location)})"


def describe_admission(pod: PodExplanation) -> Iterator[str]:
    """List the changes of each admission stage in order, then the checks that apply."""
    for number, stage in enumerate(pod["stages"], start=1):
        yield f"  {number}. {_name_stage(stage, pod)} sets:"
        yield from (f"     - {_format_change(change, pod)}" for change in stage["changes"])
    applied = {stage["by"] for stage in pod["stages"]}
    for entry in pod["limitRanges"]:
        if entry["name"] not in applied:
            yield f"  {entry['name']} ({format_file_line(entry['at'])}) adds no defaults."
    if not pod["limitRanges"]:
        yield f"  No LimitRange was found for namespace {pod['namespace']}."
    if not pod["complete"]:
        yield "  The cluster may have LimitRanges and classes that are not in the repository."
    if pod["result"]["admitted"] is not False:
        bounds = join_with_and(entry["name"] for entry in pod["limitRanges"] if entry["bounds"])
        yield f"  The pod passes validation{bounds and f' and the constraints of {bounds}'}."
        for quota in pod["quotas"]:
            yield f"  Live usage of {quota['name']} ({format_file_line(quota['at'])}) is unknown."


def _name_stage(stage: StageJson, pod: PodExplanation) -> str:
    evaluation = pod["result"]["evaluation"]
    if stage["stage"] == "Defaulting":
        return "API defaulting"
    if stage["stage"] != "Priority":
        return stage["by"]
    if any(change["field"] == "priorityClassName" for change in stage["changes"]):
        return f"{stage['by']} (the global default)"
    if stage["changes"][0]["at"] or not evaluation:
        return stage["by"]
    if name := evaluation["priorityClassName"]:
        return f"PriorityClass {name} (built in)"
    return "Priority admission (no PriorityClass or global default)"


def _format_change(change: StageChangeJson, pod: PodExplanation) -> str:
    field, key = change["field"], change["limitRangeKey"]
    values = (change["before"], change["after"] or "unset")
    transition = " -> ".join(format_amount(field, value) for value in values if value)
    text = f"{label_container(pod, change['container'])}: {field} {transition}"
    text += f" from `{key}`" if key else ""
    return append_location(text, change["at"]) if change["at"] else text
