"""QOS805: the memory limits on a node exceed the allowed overcommit ratio."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.limits import Overcommit, compute_overcommits
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.config.rule_pages import RuleOptions
from qoslint.core.results.findings import Problem
from qoslint.core.text import format_count
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.api.quantity import Quantity


def check_cluster(cluster: EvaluatedCluster, options: RuleOptions) -> Iterator[Problem]:
    """Report each overcommitted node profile at the limit furthest above its request."""
    if not cluster.kubelets:
        return

    max_ratio = options["max-ratio"]
    for overcommit in compute_overcommits(cluster):
        if overcommit.exceeds(max_ratio) and (widest := overcommit.widest_gap):
            member, bound = widest
            yield Problem(
                member.evaluated.field_ref((*bound.path, "limits", MEMORY)),
                _describe_overcommit(overcommit, max_ratio),
                help=(
                    f"Start with the limit that is furthest above its request: "
                    f"{bound.owner} of {member.evaluated.label} has "
                    f"request {bound.request or 0} and limit {bound.limit}."
                ),
                object_label=f"node profile {overcommit.kubelet.node.name}",
            )


def _describe_overcommit(overcommit: Overcommit, max_ratio: Quantity) -> str:
    pods = format_count(len(overcommit.members), "pod")
    placement = "on" if overcommit.declared else "that can share"
    unlimited = f" ({overcommit.unlimited} unlimited)" if overcommit.unlimited else ""
    return (
        f"The memory limits of {pods}{unlimited} {placement} node {overcommit.kubelet.node.name} "
        f"total {overcommit.limits.canonical()}, {overcommit.percent}% of allocatable (max-ratio "
        f"{max_ratio.decimal()})."
    )
