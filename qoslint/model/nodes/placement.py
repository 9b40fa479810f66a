"""Matching of pods to node profiles by OS, node selector, affinity and taints."""

from __future__ import annotations

from collections.abc import Mapping

from qoslint.k8s.api.pod import NodeSelectorTerm, Pod
from qoslint.k8s.api.scheduling import (
    DAEMON_SET_TOLERATIONS,
    find_unmatched_node_selector,
    find_untolerated_taint,
    matches_required_affinity,
)
from qoslint.model.nodes.profile import NodeProfile

OS_LABEL = "kubernetes.io/os"
HOSTNAME_LABEL = "kubernetes.io/hostname"
DAEMON_SET = "DaemonSet"


def explain_node_mismatch(node: NodeProfile, pod: Pod, kind: str) -> str | None:
    """Return a clause on why the pod cannot run on the profile's nodes, or None if it may.

    `kind` is the workload's kind. Node names are unknown, so requirements on them are assumed to
    match. A pod with `nodeName` bypasses the scheduler, so taints are not checked for it.
    """
    if pod.os not in (None, node.os):
        return f"it requires {pod.os}"
    labels = {OS_LABEL: node.os, **node.labels}
    selected = pod._replace(
        node_selector=tuple(
            (key, value)
            for key, value in pod.node_selector
            if key != HOSTNAME_LABEL or key in labels
        )
    )
    if missing := find_unmatched_node_selector(selected, labels):
        key, value = missing
        actual = f"has {labels[key]!r}" if key in labels else "has no such label"
        return f"its nodeSelector requires {key}: {value}, but the node {actual}"
    if not _matches_affinity(pod, labels, node.name):
        return "its required node affinity does not match the node's labels"
    if pod.node_name:
        return None
    implicit_tolerations = DAEMON_SET_TOLERATIONS if kind == DAEMON_SET else ()
    if taint := find_untolerated_taint((*pod.tolerations, *implicit_tolerations), node.taints):
        value = f"={taint.value}" if taint.value else ""
        return f"it does not tolerate the taint {taint.key}{value}:{taint.effect}"
    return None


def is_pinned_to_nodes(pod: Pod) -> bool:
    """Return whether the pod selects nodes by name."""
    expressions = (
        requirement
        for term in pod.required_node_affinity or ()
        for requirement in term.match_expressions
    )
    fields = (
        requirement
        for term in pod.required_node_affinity or ()
        for requirement in term.match_fields
    )
    labels = (
        *(key for key, _ in pod.node_selector),
        *(requirement.key for requirement in expressions),
    )
    return bool(pod.node_name) or HOSTNAME_LABEL in labels or any(True for _ in fields)


def _matches_affinity(pod: Pod, labels: Mapping[str, str], name: str) -> bool:
    """Return whether any term matches, assuming that node name requirements do."""
    terms = pod.required_node_affinity
    if terms is None:
        return True
    without_hostname = tuple(
        NodeSelectorTerm(
            tuple(
                requirement
                for requirement in term.match_expressions
                if requirement.key != HOSTNAME_LABEL or requirement.key in labels
            )
        )
        for term in terms
    )
    if any(
        not any(term) and any(original)
        for term, original in zip(without_hostname, terms, strict=True)
    ):
        return True  # the term constrains only the node name
    return matches_required_affinity(
        pod._replace(required_node_affinity=without_hostname), labels, name
    )
