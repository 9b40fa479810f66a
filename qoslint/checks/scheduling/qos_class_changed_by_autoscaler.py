"""QOS806: a VerticalPodAutoscaler changes the QoS class of its pods."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, include_context
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.autoscalers import (
    VPA_GROUP,
    VPA_IN_PLACE,
    VPA_KIND,
    VerticalAutoscaler,
    parse_vertical_autoscaler,
)
from qoslint.core.results.findings import OBJECT, Problem, RelatedField, Severity
from qoslint.k8s.api.qos import QOSClass


def check_context(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report maxAllowed below minAllowed, and each workload whose QoS class changes."""
    problems = {
        obj: list(_check_bounds(parse_vertical_autoscaler(obj)))
        for obj in cluster.cluster.objects
        if (obj.group, obj.kind) == (VPA_GROUP, VPA_KIND)
    }
    if not problems:
        return
    namespaces = frozenset(map(cluster.cluster.resolve_namespace, problems))
    for evaluated in include_context(cluster, namespaces).workloads:
        if evaluated.scaled and (obj := evaluated.scaled[0].autoscaler.object) in problems:
            problems[obj] += _check_qos_change(evaluated.scaled[0].autoscaler, evaluated)
    for obj, own in problems.items():
        label = f"{VPA_KIND} {cluster.cluster.qualified_name(obj)}"
        yield from (replace(problem, object_label=label) for problem in own)


def _check_bounds(autoscaler: VerticalAutoscaler) -> Iterator[Problem]:
    for policy in autoscaler.policies:
        for name, minimum, maximum in policy.iter_inverted_bounds():
            yield Problem(
                autoscaler.object.field_ref((*policy.path, "maxAllowed", name)),
                f"The VPA webhook rejects {OBJECT}: maxAllowed.{name} {maximum} is below "
                f"minAllowed.{name} {minimum}.",
                severity=Severity.ERROR,
                help="Raise maxAllowed or lower minAllowed.",
            )


def _check_qos_change(
    autoscaler: VerticalAutoscaler, evaluated: EvaluatedWorkload
) -> Iterator[Problem]:
    related = (RelatedField(evaluated.workload.field_ref(), evaluated.label),)
    if evaluated.qos is QOSClass.BEST_EFFORT:
        yield Problem(
            autoscaler.object.field_ref(("spec", "targetRef")),
            f"{OBJECT} makes {evaluated.label} Burstable instead of BestEffort by adding "
            f"requests.{_describe_in_place_fallback(autoscaler)}",
            related,
            Severity.NOTE,
            help="Set CPU and memory requests in the pod template.",
        )
    if evaluated.qos is not QOSClass.GUARANTEED:
        return
    for scaled in evaluated.scaled:
        policy = autoscaler.get_policy(scaled.container)
        if policy.requests_only and scaled.old_limit.exceeds(scaled.request):
            yield Problem(
                autoscaler.object.field_ref((*policy.path, "controlledValues")),
                f"{OBJECT} makes {evaluated.label} Burstable instead of Guaranteed by changing "
                "only the requests of container "
                f"{scaled.container!r}.{_describe_in_place_fallback(autoscaler)}",
                related,
            )
            return


def _describe_in_place_fallback(autoscaler: VerticalAutoscaler) -> str:
    return " Pods are evicted, not resized in place." if autoscaler.mode == VPA_IN_PLACE else ""
