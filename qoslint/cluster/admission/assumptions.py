"""The assumptions that admission makes about what is not in the repository."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.main_container import find_main_container
from qoslint.cluster.mutation.mutations import MutationEffect, MutatorOverride
from qoslint.core.results.findings import Notice, NoticeKind
from qoslint.k8s.api.pod import CPU, MEMORY, Resources


def report_assumptions(
    clusters: Iterable[EvaluatedCluster], about_context: Notice | None = None
) -> Iterator[Notice]:
    """Yield one notice for each assumption that the result of a checked workload rests on.

    `about_context` says why the given LimitRanges do not apply. It replaces the advice to add one.
    """
    messages: set[str] = set()
    unbounded = []
    for cluster in clusters:
        unbounded += list_unbounded_workloads(cluster)
        for evaluated in cluster.workloads:
            messages.update(describe_assumptions(evaluated))
            messages.update(_describe_validations(evaluated))
    if about_context:
        yield about_context
    elif unbounded:
        yield report_no_limit_range(unbounded)
    for message in sorted(messages):
        yield Notice(message, kind=NoticeKind.ASSUMPTION)


def describe_assumptions(evaluated: EvaluatedWorkload) -> Iterator[str]:
    """Describe what is assumed about the workload's mutators and operator, with the remedy."""
    effective = evaluated.effective
    if effective is None or effective.is_rejected_early:
        return
    for policy in effective.injection.assumed:
        if policy.effect is MutationEffect.ASSUMED_NONE:
            setting = MutatorOverride.UNKNOWN.format_setting(policy.config_key)
            yield f"{policy.name} is assumed not to change resources; if it does, set {setting}."
    for gap in evaluated.workload.assumed_gaps:
        yield f"The operator's defaults are assumed: {gap.reason}."


def _describe_validations(evaluated: EvaluatedWorkload) -> Iterator[str]:
    """Name the validating policies. No finding rests on them, because they can only reject more."""
    if evaluated.effective is None:
        return
    for policy in evaluated.effective.injection.assumed:
        if policy.effect is MutationEffect.VALIDATES:
            yield f"{policy.name} checks resources or priority. It is assumed to accept all pods."


def list_unbounded_workloads(cluster: EvaluatedCluster) -> list[EvaluatedWorkload]:
    """Return the workloads that lack a limit only if no LimitRange is kept outside Git."""
    return [item for item in cluster.workloads if _may_get_other_defaults(item, cluster.cluster)]


def _may_get_other_defaults(evaluated: EvaluatedWorkload, cluster: Cluster) -> bool:
    """Return whether a LimitRange that is kept elsewhere, with the Namespace, would add a limit."""
    effective = evaluated.effective
    if cluster.complete or evaluated.namespace in cluster.namespaces:
        return False
    if effective is None or effective.pod.stored or effective.namespace_scope.limit_ranges:
        return False
    containers = (*effective.pod.init_containers, *effective.pod.containers)
    return any({CPU, MEMORY}.difference(item.resources.limits) for item in containers)


def lacks_main_request(evaluated: EvaluatedWorkload) -> bool:
    """Return whether a workload needs a memory request, and its manifest has none for the app."""
    if evaluated.effective is None or not evaluated.needs_sizing:
        return False
    pod = evaluated.effective.authored
    main = pod.containers[find_main_container(evaluated.workload) :][:1]
    blocks = [*(container.resources for container in main), pod.resources or Resources()]
    return not any(MEMORY in (*block.requests, *block.limits) for block in blocks)


def report_no_limit_range(workloads: Sequence[EvaluatedWorkload]) -> Notice:
    """State the assumption once. It is shown without `-v` if it leaves a pod unsized."""
    names = sorted({item.stated_namespace for item in workloads})
    if len(names) > 1:
        subject = f"{len(names)} namespaces"
    else:
        subject = f"namespace {names[0]}" if names[0] else "the namespace that you deploy to"
    is_decisive = any(item.qos and lacks_main_request(item) for item in workloads)
    assumption = f"Assuming no LimitRange in {subject}."
    return Notice(
        f"{assumption} If there is one, pass its file with --context.",
        kind=NoticeKind.INFO if is_decisive else NoticeKind.ASSUMPTION,
        diff_message=f"{assumption} If there is one, add its file to `context` in .qoslint.yaml.",
    )
