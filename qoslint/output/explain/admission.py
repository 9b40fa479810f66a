"""Explanation of pod admission: mutation stages, rejections and the resulting QoS class."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TypeAlias

from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_with_and
from qoslint.output.prose import (
    ContainerLabeler,
    append_locations,
    format_amount,
    format_exact_amount,
    format_file_line,
    format_workload_label,
    make_container_labeler,
)

_DEFAULTING_STAGE = "Defaulting"
_LIMIT_RANGER_STAGE = "LimitRanger"
_PRIORITY_STAGE = "Priority"
_MAX_LISTED = 10
_IMPLIED_LIMIT_RANGE_KEYS = {
    ("limits", "max"): "default",
    ("requests", "max"): "default and defaultRequest",
    ("requests", "default"): "defaultRequest",
    ("requests", "min"): "defaultRequest",
}
"""The LimitRange keys that default to a declared key (`SetDefaults_LimitRangeItem`)."""


def describe_admission_stages(pod: Json) -> Iterator[str]:
    """Yield the numbered admission steps, or nothing if the pod spec is unknown."""
    if pod["authored"] is not None:
        for number, sentence in enumerate(_describe_steps(pod), start=1):
            yield f"  {number}. {sentence}"


def _describe_steps(pod: Json) -> Iterator[str]:
    stages = pod["stages"]
    if not stages or stages[0]["stage"] != _DEFAULTING_STAGE:
        yield "API defaulting leaves all requests and limits as they are."
    label = make_container_labeler(pod)
    unused_notes = list(_describe_unused_limit_ranges(pod))
    for index, stage in enumerate(stages):
        if stage["stage"] not in (_DEFAULTING_STAGE, _LIMIT_RANGER_STAGE):
            yield from unused_notes
            unused_notes = []
        if stage["stage"] == _DEFAULTING_STAGE:
            yield from _describe_defaulting(
                stage["changes"], "Afterwards API" if index else "API", label
            )
        elif stage["stage"] == _PRIORITY_STAGE:
            yield _describe_priority(stage, pod)
        else:
            verb = "fills in" if stage["stage"] == _LIMIT_RANGER_STAGE else "sets"
            yield f"{stage['by']} {verb} {_format_changes_by_container(stage['changes'], label)}."
    yield from unused_notes
    yield from _describe_validation(pod)


def _describe_unused_limit_ranges(pod: Json) -> Iterator[str]:
    if not pod["limitRanges"]:
        caveat = "" if pod["complete"] else " that the files hold"
        yield f"No LimitRange{caveat} applies to namespace {pod['namespace']}."
    applied = {stage["by"] for stage in pod["stages"]}
    for limit_range in pod["limitRanges"]:
        if limit_range["name"] not in applied:
            yield (
                f"{limit_range['name']} ({format_file_line(limit_range['at'])}) finds nothing to "
                "fill in."
            )


def _describe_defaulting(
    changes: list[Json], subject: str, label: ContainerLabeler
) -> Iterator[str]:
    copied = [
        change for change in changes if change["before"] is None and change["container"] is not None
    ]
    filled = [
        change for change in changes if change["before"] is None and change["container"] is None
    ]
    rewritten = [change for change in changes if change["before"] is not None]
    if copied:
        yield (
            f"{subject} defaulting copies limits to missing requests: "
            f"{_format_changes_by_container(copied, label)}."
        )
    if filled:
        yield (
            f"{subject} defaulting completes the pod-level block from the containers or from its "
            f"own limits: {_format_changes_by_container(filled, label)}."
        )
    if rewritten:
        listed = join_with_and(
            f"{change['field']}{_format_container_suffix(change['container'], label)} from "
            f"{change['before']} to {change['after']}"
            for change in rewritten
        )
        yield f"{subject} defaulting rewrites {listed}."


def _describe_priority(stage: Json, pod: Json) -> str:
    values = {change["field"]: change["after"] for change in stage["changes"]}
    assigned = join_with_and(f"{field} {value}" for field, value in values.items())
    location = stage["changes"][0]["at"]
    if location is not None:
        default = "is the global default and " if "priorityClassName" in values else ""
        return f"{stage['by']} ({format_file_line(location)}) {default}gives the pod {assigned}."
    class_names = [
        entry["value"] for entry in pod["authored"]["fields"] if _is_priority_class_field(entry)
    ]
    if class_names:
        return f"PriorityClass {class_names[0]}, which every cluster has, gives the pod {assigned}."
    caveat = "" if pod["complete"] else " in the files"
    return (
        f"The pod names no PriorityClass, and none{caveat} is the global default, so it gets "
        f"{assigned}."
    )


def _is_priority_class_field(field: Json) -> bool:
    return bool(field["field"] == "priorityClassName")


def _describe_validation(pod: Json) -> Iterator[str]:
    if pod["result"]["admitted"] is False:
        return
    bounding = [obj["name"] for obj in pod["limitRanges"] if obj["bounds"]]
    bounds = f", and it is within the bounds of {join_with_and(bounding)}" if bounding else ""
    yield f"Validation accepts the pod{bounds}{_format_warnings(pod['result']['warnings'])}."
    if pod["quotas"]:
        quotas = join_with_and(append_locations((obj["name"], obj["at"]) for obj in pod["quotas"]))
        yield f"How much is left of {quotas} cannot be known from the files."


def _format_warnings(warnings: list[str]) -> str:
    if not warnings:
        return ""
    omitted = len(warnings) - _MAX_LISTED
    text = "; ".join([*warnings[:_MAX_LISTED], *([f"and {omitted} more"] if omitted > 0 else [])])
    return f", and the API server adds {'a warning' if len(warnings) == 1 else 'warnings'}: {text}"


def _format_changes_by_container(changes: list[Json], label: ContainerLabeler) -> str:
    """Return text such as `limits.cpu 1 (a.yaml:3) of container 'app'`."""
    parts = append_locations((_format_change(change), change["at"]) for change in changes)
    grouped: dict[str | None, list[str]] = {}
    for change, part in zip(changes, parts, strict=True):
        grouped.setdefault(change["container"], []).append(part)
    return "; ".join(
        f"{join_with_and(group)}{_format_container_suffix(owner, label)}"
        for owner, group in grouped.items()
    )


def _format_change(change: Json) -> str:
    field, key = change["field"], change["from"]
    before = (
        f" instead of {format_amount(field, change['before'])}"
        if change["before"] is not None
        else ""
    )
    implied = _IMPLIED_LIMIT_RANGE_KEYS.get((field.partition(".")[0], key))
    note = f" (its {key} counts as its {implied})" if implied else ""
    return f"{field} {format_amount(field, change['after'])}{before}{note}"


def _format_container_suffix(container: str | None, label: ContainerLabeler) -> str:
    return "" if container is None else f" of {label(container)}"


ExplainSection: TypeAlias = tuple[str, str, Iterator[str]]
"""A title, the name of its `Palette` field, and the body lines."""

_POD_CREATORS = {
    "Deployment": "its ReplicaSet",
    "CronJob": "its Jobs",
    **dict.fromkeys(
        ("DaemonSet", "Job", "ReplicaSet", "ReplicationController", "StatefulSet"), "it"
    ),
}
"""The object that creates the pods of each built-in kind."""
_RESOURCE_LABELS = {"cpu": "CPU"}


def build_result_sections(pod: Json) -> Iterator[ExplainSection]:
    """Yield the sections on rejections, unknowns and the QoS class."""
    result = pod["result"]
    if pod["refusals"]:
        condition = " under some orders" if result["admitted"] is not False else ""
        lines = _describe_rejections(pod)
        yield f"Refused{condition}", "error", lines
    if result["admitted"] is None and not pod["refusals"]:
        yield "Not known", "warning", _describe_unknowns(pod)
    if result["qosClasses"]:
        role = {"Guaranteed": "good", "BestEffort": "warning"}.get(result["qosClass"], "strong")
        yield f"Class: {' or '.join(result['qosClasses'])}", role, _describe_qos_class(pod)


def _describe_rejections(pod: Json) -> Iterator[str]:
    if pod["authored"] is None:
        yield f"  The API server refuses {format_workload_label(pod)} itself, so it makes no pods:"
    elif pod["result"]["admitted"] is False:
        yield f"  {_describe_rejected_pods(pod)}:"
    rejections = pod["refusals"]
    for rejection in rejections[:_MAX_LISTED]:
        yield f"  - {format_rejection(rejection)}"
    if len(rejections) > _MAX_LISTED:
        yield f"  - and {format_count(len(rejections) - _MAX_LISTED, 'more reason')}"
    yield "  `qoslint check` says how to correct it."


def _describe_rejected_pods(pod: Json) -> str:
    """Name the object that fails to create pods (`controller_utils.go FailedCreatePodReason`)."""
    kind = pod["kind"]
    if kind == "Pod":
        return f"The API server refuses {format_workload_label(pod)}"
    creator = _POD_CREATORS.get(kind) if pod["builtIn"] else None
    if creator is None:
        return f"The API server refuses every pod of {format_workload_label(pod)}"
    return (
        f"The {kind} itself is not refused for this; {creator} cannot create any pod (event "
        "FailedCreate)"
    )


def format_rejection(rejection: Json) -> str:
    """Format a rejection with its location, the sources of defaults and any suggestion."""
    locations = "; ".join(
        (
            format_file_line(rejection["at"]),
            *(
                f"{default['field']} {format_amount(default['field'], default['value'])} from "
                f"{default['by']}, {format_file_line(default['at'])}"
                for default in rejection["filledIn"]
            ),
        )
    )
    suggestion = rejection["suggestion"]
    hint = f"; did you mean '{suggestion}'?" if suggestion else ""
    return (
        f"{rejection['by']}{_format_rejection_cause(rejection)}: {rejection['message']} "
        f"({locations}){hint}"
    )


def _format_rejection_cause(rejection: Json) -> str:
    if rejection["cause"] is None:
        return ""
    return f", because of {rejection['cause']} ({format_file_line(rejection['causeAt'])})"


def _describe_unknowns(pod: Json) -> Iterator[str]:
    unknowns = pod["result"]["unknowns"]
    if pod["authored"] is None:
        yield (
            f"  What the pods are depends on what the files do not hold: {join_with_and(unknowns)}."
        )
        return
    for unknown in unknowns:
        kind, _, rest = unknown.partition(" ")
        match kind:
            case "PriorityClass":
                yield (
                    f"  The priority depends on {unknown}, which is not in the files; the API "
                    "server refuses the pods if the cluster does not have it."
                )
            case "RuntimeClass":
                yield (
                    f"  The overhead, and where the pods may run, depend on {unknown}, which is "
                    "not in the files; the API server refuses the pods if the cluster does not "
                    "have it."
                )
            case "LimitRange":
                yield "  More orders of the LimitRanges matter than were tried."
            case "PodLevelResources":
                yield (
                    f"  The pod-level limit of {rest} that Kubernetes {pod['kubernetes']} fills in "
                    "is not known."
                )
            case _:
                yield f"  The result depends on {unknown}, which is not in the files."


def describe_possible_outcomes(result: Json) -> Iterator[str]:
    """List the order-dependent outcomes, if any, and name the one that is explained."""
    outcomes = result["outcomes"]
    if not outcomes:
        return
    explained = next(
        (candidate for candidate in outcomes if candidate["admitted"] is not False), outcomes[0]
    )
    yield "  Kubernetes does not define which of these comes about:"
    for outcome in outcomes:
        status = "refused" if outcome["admitted"] is False else outcome["qosClass"] or "unknown"
        yield f"  - {outcome['when']}: {status}"
    yield f"  What follows is for: {explained['when']}."


def _describe_qos_class(pod: Json) -> Iterator[str]:
    qos = pod["qos"]
    is_pod_level = qos["decidedBy"] == "pod"
    if is_pod_level:
        yield "  The pod-level resources decide alone; those of the containers do not count."
    scope = "the pod-level block" if is_pod_level else "every container and init container"
    resources, label = qos["resources"], make_container_labeler(pod)
    if not any(
        entry[key] not in (None, "0") for entry in resources for key in ("request", "limit")
    ):
        subject = (
            "The pod-level block has no" if is_pod_level else "No container or init container has a"
        )
        yield f"  {subject} CPU or memory request or limit above zero."
        return
    failing = [entry for entry in resources if not entry["equal"]]
    if not failing:
        yield f"  Guaranteed: {scope} has CPU and memory limits with requests equal to them."
        yield from _list_resources(resources, label)
        return
    yield (
        f"  {'With' if is_pod_level else 'Without'} pod-level resources, Guaranteed needs CPU and "
        f"memory limits in {scope}, and requests equal to them."
    )
    yield "  Not Guaranteed, because:"
    yield from _list_resources(failing, label)
    if len(failing) < len(resources):
        yield "  Already as Guaranteed requires:"
        yield from _list_resources([entry for entry in resources if entry["equal"]], label)
    yield (
        "  Not BestEffort, because a request or limit of CPU or memory is above zero. So Burstable."
    )


def _list_resources(resources: list[Json], label: ContainerLabeler) -> Iterator[str]:
    return (
        f"  - {'pod-level' if entry['container'] is None else label(entry['container'])}: "
        f"{_compare_request_with_limit(entry)}"
        for entry in resources
    )


def _compare_request_with_limit(entry: Json) -> str:
    resource = _RESOURCE_LABELS.get(entry["resource"], entry["resource"])
    request, limit = (
        None if entry[key] is None else format_exact_amount(entry["resource"], entry[key])
        for key in ("request", "limit")
    )
    if limit is None:
        text = "no request and no limit" if request is None else f"request {request}, no limit"
        return f"{resource} {text}"
    if request is None:
        return f"{resource} no request, limit {limit}"
    if entry["equal"]:
        return f"{resource} request {request} equals limit {limit}"
    if limit == request:
        return f"{resource} request {request} and limit {limit}, which counts as none"
    return f"{resource} request {request} does not equal limit {limit}"
