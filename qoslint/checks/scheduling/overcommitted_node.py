"""QOS805: the memory limits on a node exceed the allowed overcommit ratio."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.analysis.limits import Overcommit, compute_overcommits
from qoslint.core.findings import Problem
from qoslint.core.text import format_count
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.api.quantity import Quantity
from qoslint.model.admission.cluster_evaluation import EvaluatedCluster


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
                f"{_describe_overcommit(overcommit, max_ratio)} The widest gap is here: "
                f"{bound.owner[:1].lower()}{bound.owner[1:]} of {member.evaluated.label} requests "
                f"{bound.request or 'nothing'} and may use {bound.limit}.",
                object_label=f"node profile {overcommit.kubelet.node.name}",
            )


def _describe_overcommit(overcommit: Overcommit, max_ratio: Quantity) -> str:
    pods = format_count(len(overcommit.members), "pod")
    subject = f"its {pods}" if overcommit.declared else f"{pods} that may share one node"
    unlimited_note = (
        f" {overcommit.unlimited} of them have a container without any."
        if overcommit.unlimited
        else ""
    )
    return (
        f"On node {overcommit.kubelet.node.name} the memory limits of {subject} add up to "
        f"{overcommit.limits.canonical()}, {overcommit.percent}% of what is allocatable and more "
        f"than {max_ratio} times as much.{unlimited_note}"
    )
