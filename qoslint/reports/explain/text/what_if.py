"""The before and after comparison of `qoslint explain --what-if`."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.reports.common.console import Block, Table
from qoslint.reports.common.prose import append_location, format_amount
from qoslint.reports.explain.document import AdmissionJson, PodExplanation, WhatIfJson
from qoslint.reports.explain.edits import EditJson
from qoslint.reports.explain.text.admission import describe_unknowns, format_rejection
from qoslint.reports.explain.text.labels import (
    abridge,
    build_section,
    format_optional,
    format_scores,
    label_container,
    list_scores,
)
from qoslint.reports.explain.text.node_rank import describe_rank_details, list_rank_values
from qoslint.reports.explain.text.protection import GROUP_NAMES
from qoslint.reports.explain.text.runtime import list_memory_qos
from qoslint.reports.explain.workload_rank import WorkloadRankJson


def describe_what_if(pod: PodExplanation, what_if: WhatIfJson, verbose: bool) -> Iterator[Block]:
    """List the edits, the values that they change, and any rejections."""
    before, after = pod["result"], what_if["result"]
    if pod["partial"]:
        yield f"The real pods may differ, because {pod['partial']}."
    yield "With these changes:"
    yield from abridge((_format_edit(pod, edit) for edit in what_if["changes"]), verbose)
    if after["evaluation"]:
        group = pod["eviction"]["group"] if pod["eviction"] else None
        old = _map_eviction_values(group, pod["rank"], verbose)
        new = _map_eviction_values(what_if["group"], what_if["rank"], verbose)
        old.update(_list_values(pod, what_if, before, verbose))
        new.update(_list_values(pod, what_if, after, verbose))
        rows = [
            (title, old.get(title, "-"), new.get(title, "-"))
            for title in new | old
            if old.get(title) != new.get(title)
        ]
        yield ""
        yield (
            Table(("VALUE", "BEFORE", "AFTER"), rows)
            if rows
            else "Requests and OOM scores do not change."
        )
    if after["rejections"]:
        known = {rejection["message"] for rejection in before["rejections"]}
        yield ""
        verb = "rejects" if after["admitted"] is False else "may reject"
        yield f"The API server {verb} the pods:"
        rejections = []
        # New rejections come first, so that they are not the ones that are cut.
        for entry in sorted(after["rejections"], key=lambda entry: entry["message"] in known):
            prefix = "(as before) " if entry["message"] in known else ""
            rejections.append(f"{prefix}{format_rejection(entry)}")
        yield from abridge(rejections, verbose)
    yield from describe_unknowns(after, verbose)
    for warning in after["warnings"]:
        title = "Warning (as before)" if warning in before["warnings"] else "Warning"
        yield f"{title}: {warning}"
    if verbose and pod["rank"] and (rank := what_if["rank"]):
        yield from build_section("Before the change", describe_rank_details(pod["rank"]))
        yield from build_section("After the change", describe_rank_details(rank))


def format_transition(before: str, after: str) -> str:
    """Format `before -> after`, or the value alone if it does not change."""
    return before if before == after else f"{before} -> {after}"


def _map_eviction_values(
    group: str | None, rank: WorkloadRankJson | None, verbose: bool
) -> dict[str, str]:
    values = {"eviction group": GROUP_NAMES[group]} if group else {}
    return values | dict(list_rank_values(rank, verbose))


def _format_edit(pod: PodExplanation, edit: EditJson) -> str:
    before, after = (
        format_amount(edit["field"], value or "unset") for value in (edit["before"], edit["after"])
    )
    text = f"{before} (unchanged)" if before == after else f"{before} -> {after}"
    return append_location(
        f"{label_container(pod, edit['container'])}: {edit['field']} {text}",
        edit["at"],
    )


def _list_values(
    pod: PodExplanation, what_if: WhatIfJson, result: AdmissionJson, verbose: bool
) -> Iterator[tuple[str, str]]:
    if (evaluation := result["evaluation"]) is None:
        return
    nodes = [pod["rank"]["node"]] if pod["rank"] else list(what_if["cgroups"])
    yield "preemptionPolicy", format_optional(evaluation["preemptionPolicy"])
    yield from (
        (f"{name} request per pod", value) for name, value in evaluation["requests"].items()
    )
    for container in evaluation["containers"]:
        label = label_container(pod, container["name"])
        if scores := format_scores(list_scores(container, nodes)):
            yield f"oom_score_adj of {label}", scores
        if not verbose:
            continue
        for node in nodes:
            if cgroup := container["cgroup"].get(node):
                yield f"cpu.shares of {label}", str(cgroup["cpu.shares"])
                yield from (
                    (f"{key} of {label} on {node}", value) for key, value in list_memory_qos(cgroup)
                )
    if not verbose:
        return
    for node in nodes:
        if (cgroup := evaluation["cgroup"].get(node)) and what_if["cgroups"][node] == "v2":
            yield "cpu.weight of the pod", str(cgroup["cpu.weight"])
        elif cgroup:
            yield "cpu.shares of the pod", str(cgroup["cpu.shares"])
