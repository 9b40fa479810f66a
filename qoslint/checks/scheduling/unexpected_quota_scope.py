"""QOS804: a pod matches different quota scopes than its manifest suggests."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_evaluation import PodEvaluation, compute_qos_without_limit_ranges
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.results.findings import OBJECT, Problem, RelatedField
from qoslint.core.span import FieldPath, get_at_path
from qoslint.core.text import join_truncated
from qoslint.k8s.admission.resource_quotas import quota_matches_pod
from qoslint.k8s.api.pod import Pod
from qoslint.k8s.api.qos import QOSClass

_MAX_SHOWN = 4


class _ApparentPod(NamedTuple):
    """The pod that a manifest suggests, with the misleading field and an explanation."""

    pod: Pod
    qos: QOSClass
    path: FieldPath
    explanation: str


def check_context(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each reason why a pod matches other quotas than its manifest suggests."""
    for evaluation, workloads in cluster.evaluations:
        if any(
            quota.scopes or quota.scope_selector
            for quota in evaluation.effective.namespace_scope.scope.quotas
        ):
            for evaluated in workloads:
                for apparent in (
                    *_infer_from_declared_qos(evaluation, evaluated),
                    *_infer_from_job_deadline(evaluation, evaluated),
                ):
                    yield from _compare_quotas(evaluation, evaluated, apparent)


def _infer_from_declared_qos(
    evaluation: PodEvaluation, evaluated: EvaluatedWorkload
) -> Iterator[_ApparentPod]:
    """Yield the pod with its QoS class before LimitRange defaults, if that differs."""
    declared_qos = compute_qos_without_limit_ranges(evaluation)
    if declared_qos is not None and declared_qos is not evaluation.qos:
        path = (*evaluated.workload.spec_path, "containers")
        explanation = f"a LimitRange changes it from {declared_qos} to {evaluation.qos}"
        yield _ApparentPod(evaluation.effective.pod, declared_qos, path, explanation)


def _infer_from_job_deadline(
    evaluation: PodEvaluation, evaluated: EvaluatedWorkload
) -> Iterator[_ApparentPod]:
    """Yield the pod with its Job's activeDeadlineSeconds, which real pods do not inherit."""
    pod, template = evaluation.effective.pod, evaluated.workload.spec_path
    path = (*template[:-2], "activeDeadlineSeconds")
    obj = evaluated.workload.object
    seconds = get_at_path(obj.data, path) if obj.group == "batch" else None
    if isinstance(seconds, int) and pod.active_deadline_seconds is None:
        explanation = "pods do not inherit a Job's activeDeadlineSeconds"
        apparent_pod = pod._replace(active_deadline_seconds=seconds)
        yield _ApparentPod(apparent_pod, evaluation.qos, path, explanation)


def _compare_quotas(
    evaluation: PodEvaluation, evaluated: EvaluatedWorkload, apparent: _ApparentPod
) -> Iterator[Problem]:
    scope_objects = evaluation.effective.namespace_scope
    expected = _find_matching_quotas(evaluation, apparent.pod, apparent.qos)
    actual = _find_matching_quotas(evaluation, evaluation.effective.pod, evaluation.qos)
    differing = {*expected} ^ {*actual}
    mismatched = [quota for quota in scope_objects.quotas if quota in differing][:_MAX_SHOWN]
    if mismatched:
        yield Problem(
            evaluated.workload.data_ref(apparent.path),
            f"{OBJECT} matches {_format_quotas(actual)} instead of "
            f"{_format_quotas(expected)}: {apparent.explanation}.",
            related=tuple(
                RelatedField(quota.field_ref(("spec",)), f"ResourceQuota {quota.name}")
                for quota in mismatched
            ),
            object_label=evaluated.label,
        )


def _find_matching_quotas(evaluation: PodEvaluation, pod: Pod, qos: QOSClass) -> list[KubeObject]:
    scope_objects = evaluation.effective.namespace_scope
    pairs = zip(scope_objects.quotas, scope_objects.scope.quotas, strict=True)
    return [obj for obj, quota in pairs if quota_matches_pod(quota, pod, qos)]


def _format_quotas(quotas: list[KubeObject]) -> str:
    names = join_truncated(obj.name for obj in quotas)
    return f"ResourceQuota {names}" if quotas else "no ResourceQuota"
