"""Suggested edits that make a pod Guaranteed."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.text import join_with_and
from qoslint.k8s.api.pod import CPU
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.kubelet.cgroups import MIN_QUOTA, QUOTA_PERIOD
from qoslint.reports.explain.document import PodExplanation
from qoslint.reports.explain.guaranteed import GuaranteedJson, ProposalJson
from qoslint.reports.explain.text.edits import describe_cost, format_edit_set
from qoslint.reports.explain.text.labels import abridge, label_container

_MIN_CPU_LIMIT = f"{1000 * MIN_QUOTA // QUOTA_PERIOD}m"
"""The kubelet raises smaller CPU limits to this value."""


def describe_guaranteed_edits(
    pod: PodExplanation, advice: GuaranteedJson, verbose: bool
) -> Iterator[str]:
    """Describe the best proposal, or if `verbose` each one with its side effects."""
    if injected := join_with_and(dict.fromkeys(advice["injected"])):
        yield f"For Guaranteed, the injector must give {injected} equal requests and limits."
    proposals = sorted(advice["edits"], key=lambda proposal: not proposal["works"])
    for index, proposal in enumerate(proposals if verbose else proposals[:1]):
        yield "Or set:" if index else "For Guaranteed, set:"
        yield from abridge(format_edit_set(pod, proposal), verbose)
        if not proposal["works"]:
            yield f"  {_describe_failure(pod, proposal)}"
        yield from describe_cost(pod, proposal["cost"], verbose)
        if verbose and proposal["works"]:
            yield from dict.fromkeys(_describe_side_effects(pod, proposal))
        elif proposal["works"] and _turns_request_into_limit(pod, proposal):
            yield "  Beyond a new limit, the pod is throttled or OOM-killed: check its usage."


def _turns_request_into_limit(pod: PodExplanation, proposal: ProposalJson) -> bool:
    """Return whether an amount that the container could exceed so far becomes its limit."""
    unlimited = set()
    if pod["qos"]:
        for entry in pod["qos"]["resources"]:
            if not entry["limit"]:
                unlimited.add((entry["container"], f"limits.{entry['resource']}"))
    return any(
        edit["after"] and (edit["container"], edit["field"]) in unlimited
        for edit in proposal["changes"]
    )


def _describe_failure(pod: PodExplanation, proposal: ProposalJson) -> str:
    if reasons := "; ".join(entry["message"] for entry in proposal["rejections"]):
        examples = join_with_and(
            dict.fromkeys(filter(None, (edit["example"] for edit in proposal["changes"])))
        )
        return f"But the pod would be rejected{examples and f' with {examples}'}: {reasons}"
    names = join_with_and(
        dict.fromkeys(label_container(pod, entry["container"]) for entry in proposal["remaining"])
    )
    return f"This is not enough: {names} must also change." if names else "This may not be enough."


def _describe_side_effects(pod: PodExplanation, proposal: ProposalJson) -> Iterator[str]:
    """Note new limits, and limits that still depend on a LimitRange."""
    defaults = {
        (change["container"], change["field"]): stage["by"]
        for stage in pod["stages"]
        for change in stage["changes"]
        if change["limitRangeKey"]
    }
    current = {}
    if pod["qos"]:
        for entry in pod["qos"]["resources"]:
            current[entry["container"], entry["resource"]] = entry["limit"]
    edited = {(edit["container"], edit["field"]) for edit in proposal["changes"]}
    is_linux = pod["nodes"] and all(node["scores"] for node in pod["nodes"])
    for edit in proposal["changes"]:
        container, value = edit["container"], edit["after"]
        label, resource = label_container(pod, container), edit["field"].rpartition(".")[2]
        limit, before = (container, f"limits.{resource}"), current.get((container, resource))
        if limit in defaults and limit not in edited:
            yield f"  Also declare the limits of {label}, in case {defaults[limit]} changes."
        elif "limits." in edit["field"] and value and value != before:
            effect = f"{'OOM-killed above' if is_linux else 'limited to'} {value}"
            if resource == CPU:
                cpus = max(value, _MIN_CPU_LIMIT, key=lambda text: parse_quantity(text).nanos)
                effect = f"throttled at {cpus} CPU"
            yield f"  {label} is then {effect} (now {before or 'unlimited'})."
