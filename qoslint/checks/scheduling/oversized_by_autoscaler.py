"""QOS813: even the smallest pod that a VerticalPodAutoscaler can create is too large."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.smallest_pods import find_largest_growth, shrink_cluster, suggest_less_growth
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.steps import format_cause, locate_cause
from qoslint.cluster.admission.wording import format_resource_name
from qoslint.core.results.findings import OBJECT, Problem, RelatedField
from qoslint.core.span import get_at_path
from qoslint.k8s.api.pod import MEMORY


def check_cluster(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each smallest pod that is rejected, fits on no node, or has an unreachable limit."""
    if not any(item.scaled for item in cluster.workloads):
        return

    # Imported here, because most runs have returned by now.
    from qoslint.analysis.limits import find_unreachable_limits
    from qoslint.analysis.scheduling import find_unschedulable

    smallest = shrink_cluster(cluster)
    for evaluated in smallest.workloads:
        yield from _report_rejection(cluster, evaluated)
    for item in find_unschedulable(smallest):
        if item.is_certain:
            first = item.shortages[0]
            node = f"node {first.kubelet.node.name} has {first.excess.allocatable_text} allocatable"
            verdict = "does not fit on every node" if item.fits_elsewhere else "fits on no node"
            effect = f"the pod {verdict} ({node})"
            yield from _report_growth(cluster, item.member.evaluated, first.excess.resource, effect)
    for excess in find_unreachable_limits(smallest):
        effect = f"the pod's limits exceed every node's memory ({excess.usable_text} usable)"
        yield from _report_growth(cluster, excess.member.evaluated, "limits.memory", effect)


def _report_rejection(cluster: EvaluatedCluster, evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    effective = evaluated.effective
    if not evaluated.scaled or effective is None or effective.admitted is not False:
        return
    cause, scope = effective.primary_outcome.rejections[0].cause, effective.namespace_scope
    assert cause is not None, "only LimitRanges and quotas reject the smallest pod"
    key = str(cause.path[-1]) if cause.kind == "ResourceQuota" else f"limits.{cause.path[-1]}"
    name = format_cause(cause, scope, evaluated.namespace)
    allowed = get_at_path(scope.resolve_cause(cause).data, cause.path)
    related = RelatedField(locate_cause(cause, scope), name)
    effect = f"{name} rejects the pods ({allowed} allowed)"
    yield from _report_growth(cluster, evaluated, key, effect, related)


def _report_growth(
    cluster: EvaluatedCluster,
    evaluated: EvaluatedWorkload,
    key: str,
    effect: str,
    *related: RelatedField,
) -> Iterator[Problem]:
    """Report the largest amount that the autoscaler raises. Other rules cover unraised pods."""
    if (scaled := find_largest_growth(evaluated, key)) is None:
        return
    noun, amount = "request", str(scaled.request)
    if key.startswith("limits."):
        noun, amount = "limit", str(scaled.limit)
    if scaled.resource == MEMORY and amount.isdecimal():  # Most ratios give an odd number of bytes.
        amount = f"{int(amount) // 2**20}Mi"
    workload, autoscaler = evaluated.workload, scaled.autoscaler.object
    is_checked = not autoscaler.is_under(cluster.cluster.context_paths)
    yield Problem(
        scaled.ref if is_checked else workload.field_ref(),
        f"The VerticalPodAutoscaler of {OBJECT} raises the {format_resource_name(scaled.resource)} "
        f"{noun} of container {scaled.container!r} to at least {amount}, so {effect}.",
        related,
        object_label=evaluated.label,
        help=suggest_less_growth(scaled, key),
        contributors=(workload.object.id,),
    )
