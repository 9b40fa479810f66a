"""Effects of hypothetical edits: `--what-if`, and suggestions for becoming Guaranteed."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import TypeAlias

from qoslint.core.schema import Json
from qoslint.core.text import format_count, join_with_and
from qoslint.k8s.api.pod import CPU
from qoslint.k8s.api.quantity import QuantityError, parse_quantity
from qoslint.k8s.kubelet.cgroups import MIN_QUOTA, QUOTA_PERIOD
from qoslint.output.escaping import display_width
from qoslint.output.explain.admission import format_rejection
from qoslint.output.prose import (
    ContainerLabeler,
    append_parenthetical,
    format_amount,
    format_amounts,
    format_exact_amount,
    format_exact_amounts,
    format_file_line,
    make_container_labeler,
)
from qoslint.output.ranking_prose import format_rank_range

_MAX_LISTED_SCORES = 6
_MIN_CPU_MILLICORES = 1000 * MIN_QUOTA // QUOTA_PERIOD
"""The kubelet raises smaller CPU limits to this value."""


def describe_guaranteed_edits(pod: Json) -> Iterator[str]:
    """Describe the edits that would make the pod Guaranteed, and their cost."""
    advice, label = pod["guaranteed"], make_container_labeler(pod)
    for external in advice["foreign"]:
        yield (
            f"  The manifest does not hold container '{external}': its resources must be set where "
            "it comes from."
        )
    for index, edit in enumerate(advice["edits"]):
        yield f"  {'Or set' if index else 'Set'}:"
        for change in edit["changes"]:
            yield f"  - {_describe_proposed_change(change, label)}"
        yield f"  {_describe_edit_result(edit, label)}"
        if edit["works"]:
            yield from (
                f"  {sentence}" for sentence in _describe_reliance_on_defaults(edit, pod, label)
            )
        if edit["cost"]:
            yield f"  {_describe_scheduling_cost(edit['cost'], pod['replicas'])}"
        if edit["works"] and (new_limits := _describe_new_limits(edit, pod, label)):
            yield f"  New limits: {new_limits}."
    if any(edit["works"] for edit in advice["edits"]):
        current_scores = _collect_oom_scores(pod["result"])
        shown = [
            f"{label(owner)} {score} on {node}" for (node, owner), score in current_scores.items()
        ]
        more = len(shown) - _MAX_LISTED_SCORES
        current = ", ".join([*shown[:_MAX_LISTED_SCORES], *([f"{more} more"] if more > 0 else [])])
        if {*current_scores.values()} - {advice["oomScoreAdj"]}:
            score = advice["oomScoreAdj"]
            yield f"  As Guaranteed, each container has oom_score_adj {score} (now: {current})."


def _describe_proposed_change(change: Json, label: ContainerLabeler) -> str:
    owner = "" if change["container"] is None else f"{label(change['container'])}: "
    location = format_file_line(change["at"])
    if change["after"] is None:
        return f"{owner}{change['field']}, to a number that you choose ({location})"
    field = change["field"]
    before = (
        "" if change["before"] is None else f" instead of {format_amount(field, change['before'])}"
    )
    return append_parenthetical(
        f"{owner}{field} {format_amount(field, change['after'])}{before}", location
    )


def _describe_reliance_on_defaults(edit: Json, pod: Json, label: ContainerLabeler) -> Iterator[str]:
    """Note limits that come from a LimitRange, and requests that default to limits."""
    declared = {
        (container["name"], entry["field"])
        for container in pod["authored"]["containers"]
        for entry in container["fields"]
    } | {(change["container"], change["field"]) for change in edit["changes"]}
    defaulted_by = {
        (change["container"], change["field"]): stage["by"]
        for stage in pod["stages"]
        if stage["stage"] == "LimitRanger"
        for change in stage["changes"]
    }
    reliances: dict[tuple[str, str], dict[str, None]] = {}
    requests_follow_limits = False
    for change in edit["changes"]:
        key, _, resource = change["field"].partition(".")
        owner = change["container"]
        other = (owner, f"{'limits' if key == 'requests' else 'requests'}.{resource}")
        if owner is None or other in declared:
            continue
        if key == "limits":
            requests_follow_limits = True
        elif other in defaulted_by:
            reliances.setdefault((defaulted_by[other], owner), {})[resource] = None
    for (source, container), resources in reliances.items():
        yield (
            f"The {join_with_and(resources)} limits of {label(container)} come from {source}; "
            "state them too: a running pod keeps its class, but once such a default rises, new "
            "pods are no longer Guaranteed, and once it falls below the request, new pods are "
            "refused."
        )
    if requests_follow_limits:
        yield "Requests that are not stated then follow the limits."


def _describe_edit_result(edit: Json, label: ContainerLabeler) -> str:
    examples = dict.fromkeys(
        change["example"] for change in edit["changes"] if change["example"] is not None
    )
    example_note = f", with {join_with_and(examples)} for example" if examples else ""
    if edit["works"]:
        caveat = "" if edit["admitted"] else ", as far as the files tell"
        return (
            f"Recomputed by qoslint{example_note}: the API server would accept the pod{caveat}, "
            "and it would be Guaranteed."
        )
    if edit["rejections"]:
        reasons = "; ".join(f"{entry['by']}: {entry['message']}" for entry in edit["rejections"])
        return (
            f"Recomputed by qoslint{example_note}: the API server would refuse the pod: {reasons}"
        )
    blockers = join_with_and(
        f"{entry['resource']}{_format_owner_suffix(entry['container'], label)}"
        for entry in edit["remaining"]
    )
    blocker_note = f": what then stands in the way is {blockers}" if blockers else ""
    return (
        f"Recomputed by qoslint{example_note}: the pod is not sure to be Guaranteed even "
        f"so{blocker_note}."
    )


def _describe_new_limits(edit: Json, pod: Json, label: ContainerLabeler) -> str:
    evaluation = pod["result"]["verdict"]
    current = {entry["name"]: entry["limits"] for entry in evaluation["containers"]}
    current[None] = evaluation["podResources"]["limits"]
    on_linux = bool(pod["nodes"]) and all(entry["scores"] for entry in pod["nodes"])
    effects: dict[str | None, list[str]] = {}
    for change in edit["changes"]:
        key, _, resource = change["field"].removeprefix("resources.").partition(".")
        if key != "limits" or change["after"] is None:
            continue
        before = current.get(change["container"], {}).get(resource)
        if before is not None and _parse_nanos(before) == _parse_nanos(change["after"]):
            continue
        current_note = (
            "now none" if before is None else f"now {format_exact_amount(resource, before)}"
        )
        is_pod_level = change["container"] is None
        oom_effect = "loses a container to the OOM killer" if is_pod_level else "is OOM-killed"
        effect = _describe_limit_effect(resource, change["after"], oom_effect if on_linux else None)
        effects.setdefault(change["container"], []).append(
            append_parenthetical(effect, current_note)
        )
    return "; ".join(
        f"{'the pod as a whole' if owner is None else label(owner)} {' and '.join(entry)}"
        for owner, entry in effects.items()
    )


def _describe_limit_effect(resource: str, limit: str, oom_effect: str | None) -> str:
    if resource == CPU:
        nanos = _parse_nanos(limit)
        raised = nanos is not None and nanos < _MIN_CPU_MILLICORES * 10**6
        return f"gets at most {f'{_MIN_CPU_MILLICORES}m' if raised else limit} CPU"
    if oom_effect is None:
        return f"can use at most {format_amount(resource, limit)} of {resource}"
    return f"{oom_effect} above {format_amount(resource, limit)} of {resource}"


def _parse_nanos(text: str) -> int | None:
    """Return the quantity in billionths, or None if truncation made it unparsable."""
    try:
        return parse_quantity(text).nanos
    except QuantityError:
        return None


def _format_owner_suffix(container: str | None, label: ContainerLabeler) -> str:
    return " of the pod-level block" if container is None else f" of {label(container)}"


def _describe_scheduling_cost(cost: Json, replicas: int | None) -> str:
    before, after = cost["requests"]["before"], cost["requests"]["after"]
    if not cost["added"]:
        return f"The scheduler reserves as much as before: {format_amounts(after)} for each pod."
    changed = join_with_and(
        f"{resource} {format_amount(resource, after[resource])} instead of "
        f"{format_amount(resource, before.get(resource, '0'))}"
        for resource in cost["added"]
    )
    total_added = cost["addedByReplicas"]
    total_note = (
        f", {format_exact_amounts(total_added)} more for {replicas} pods"
        if total_added and replicas and replicas > 1
        else ""
    )
    return f"The scheduler then reserves {changed} for each pod{total_note}."


def _collect_oom_scores(result: Json) -> dict[tuple[str, str], int]:
    """Return oom_score_adj by (node, container)."""
    containers = result["verdict"]["containers"] if result["verdict"] else ()
    nodes = dict.fromkeys(node for container in containers for node in container["oomScoreAdj"])
    return {
        (node, container["name"]): container["oomScoreAdj"][node]
        for node in nodes
        for container in containers
        if node in container["oomScoreAdj"]
    }


_RESERVED_SUFFIX = " reserved for each pod"
_HIDDEN_IF_UNCHANGED = ("cpu.", "preemptionPolicy")
"""Prefixes of row titles."""
_CPU_WEIGHT_FILES = {"v1": "cpu.shares", "v2": "cpu.weight"}


def describe_what_if(pod: Json) -> Iterator[str]:
    """List the `--what-if` edits and compare the results before and after."""
    changed, label = pod["whatIf"], make_container_labeler(pod)
    for change in changed["changes"]:
        yield f"  - {_describe_assignment(change, label)}"
    before, after = pod["result"], changed["result"]
    rows = [
        ("admission", _compare_admission(before, after)),
        *_build_value_rows(pod),
        *_build_rank_rows(pod),
    ]
    title_width = max(display_width(row[0]) for row in rows)
    yield ""
    for title, transition in rows:
        yield f"  {title}{' ' * (title_width - display_width(title))}  {transition}"
    if missing := _describe_missing_comparison(before, after):
        yield f"  {missing}"
    yield from _describe_rejections(pod)
    for warning in after["warnings"]:
        again = " as before" if warning in before["warnings"] else ""
        yield f"  The API server warns{again}: {warning}"


def _describe_assignment(change: Json, label: ContainerLabeler) -> str:
    owner = "" if change["container"] is None else f"{label(change['container'])}: "
    before, after = (
        "not stated" if change[key] is None else format_amount(change["field"], change[key])
        for key in ("before", "after")
    )
    return append_parenthetical(
        f"{owner}{change['field']}: {_format_transition(before, after)}",
        format_file_line(change["at"]),
    )


def _format_transition(before: str, after: str) -> str:
    return f"{before} -> {after}" if before != after else f"{before}, as before"


def _compare_admission(before: Json, after: Json) -> str:
    old, new = _list_rejections(before), _list_rejections(after)
    if before["admitted"] is after["admitted"] is False and {*old} != {*new}:
        return f"refused, now for {format_count(len(new), 'reason')} (before: {len(old)})"
    return _format_transition(_format_admission(before), _format_admission(after))


def _format_admission(result: Json) -> str:
    if result["admitted"] is None:
        return "not known"
    return "accepted" if result["admitted"] else "refused"


def _list_rejections(result: Json) -> list[tuple[str, str]]:
    return [(rejection["by"], rejection["message"]) for rejection in result["rejections"]]


def _describe_missing_comparison(before: Json, after: Json) -> str:
    """Explain why values cannot be compared, or return "" if both pods were evaluated."""
    unevaluated = [result for result in (before, after) if not result["verdict"]]
    if not unevaluated:
        return ""
    is_rejected = all(result["admitted"] is False for result in unevaluated)
    numbers = "class, priority or score"
    if after["verdict"]:
        reason = "no pod is created" if is_rejected else "it is not known what the pods are"
        return f"Without the change {reason}, so there is no {numbers} to compare with."
    if is_rejected:
        return f"No pod is created, so it has no {numbers}."
    return "It is not known what the pods are, so neither are class, priority and scores."


def _describe_rejections(pod: Json) -> Iterator[str]:
    old = _list_rejections(pod["result"])
    for rejection in pod["whatIf"]["refusals"]:
        again = (rejection["by"], rejection["message"]) in old
        mark = "Refused as before" if again else "Newly refused" if old else "Refused"
        yield f"  {mark} by {format_rejection(rejection)}"


def _build_value_rows(pod: Json) -> Iterator[tuple[str, str]]:
    before, after = pod["result"]["verdict"], pod["whatIf"]["result"]["verdict"]
    if after is None:
        return
    cgroups = pod["whatIf"]["cgroups"]
    shares = [
        _collect_cpu_shares(evaluation, cgroups, make_container_labeler(pod))
        for evaluation in (before, after)
        if evaluation
    ]
    is_uniform = all(len({*map(_freeze, node_shares.values())}) == 1 for node_shares in shares)
    *old_values, new_values = (
        {
            **dict(_list_compared_values(result, make_container_labeler(pod))),
            **_flatten_cpu_shares(node_shares, is_uniform),
        }
        for result, node_shares in zip(_iter_evaluated_results(pod), shares, strict=True)
    )
    if not old_values:
        yield from new_values.items()
        return
    for title in dict.fromkeys((*old_values[0], *new_values)):
        missing = "0" if title.endswith(_RESERVED_SUFFIX) else "none"
        old, new = old_values[0].get(title, missing), new_values.get(title, missing)
        if old != new or not title.startswith(_HIDDEN_IF_UNCHANGED):
            yield title, _format_transition(old, new)


def _build_rank_rows(pod: Json) -> Iterator[tuple[str, str]]:
    """Compare ranks on the selected node. Secondary signals appear only if they change."""
    before, after = pod["standing"], pod["whatIf"]["standing"]
    if after is None or not after["signals"]:
        return
    old = {ranking["signal"]: ranking for ranking in before["signals"]}
    for number, ranking in enumerate(after["signals"]):
        previous, signal = old.get(ranking["signal"]), ranking["signal"]
        for title, format_cell in _RANK_ROWS:
            transition = _format_transition(
                "none" if previous is None else format_cell(previous), format_cell(ranking)
            )
            if not number or not transition.endswith("as before"):
                yield f"{title} for {signal} on {after['node']}", transition


_RANK_ROWS: tuple[tuple[str, Callable[[Json], str]], ...] = (
    ("rank", lambda ranking: f"{ranking['row']['position']}{'=' if ranking['row']['tie'] else ''}"),
    ("possible ranks", lambda ranking: _format_rank_bounds(ranking["row"], "bound")),
    ("feasible ranks", lambda ranking: _format_rank_bounds(ranking["row"], "feasible")),
)


def _format_rank_bounds(row: Json, kind: str) -> str:
    return format_rank_range(row["earliest"][kind], row["latest"][kind])


def _iter_evaluated_results(pod: Json) -> Iterator[Json]:
    return (result for result in (pod["result"], pod["whatIf"]["result"]) if result["verdict"])


def _list_compared_values(result: Json, label: ContainerLabeler) -> Iterator[tuple[str, str]]:
    evaluation = result["verdict"]
    yield "class", " or ".join(result["qosClasses"]) or "not known"
    yield "priority", _format_value(evaluation["priority"])
    yield "preemptionPolicy", _format_value(evaluation["preemptionPolicy"])
    for resource, quantity in evaluation["requests"].items():
        yield f"{resource}{_RESERVED_SUFFIX}", format_amount(resource, quantity)
    for (node, container), score in _collect_oom_scores(result).items():
        yield f"oom_score_adj of {label(container)} on {node}", str(score)


_CpuSharesByNode: TypeAlias = Mapping[str, Mapping[str, int]]


def _collect_cpu_shares(
    evaluation: Json, cgroups: Json, label: ContainerLabeler
) -> _CpuSharesByNode:
    return {
        node: {
            **{
                f"cpu.shares of {label(container['name'])}": container["cgroup"][node]["cpu.shares"]
                for container in evaluation["containers"]
            },
            f"{_CPU_WEIGHT_FILES[cgroups[node]]} of the pod's cgroup": values[
                _CPU_WEIGHT_FILES[cgroups[node]]
            ],
        }
        for node, values in evaluation["cgroup"].items()
    }


def _freeze(values: Mapping[str, int]) -> frozenset[tuple[str, int]]:
    return frozenset(values.items())


def _flatten_cpu_shares(shares: _CpuSharesByNode, is_uniform: bool) -> dict[str, str]:
    """Return values by row title, naming the node only if the nodes differ."""
    return {
        title if is_uniform else f"{title} on {node}": str(value)
        for node, values in shares.items()
        for title, value in values.items()
    }


def _format_value(value: object) -> str:
    return "not known" if value is None else str(value)
