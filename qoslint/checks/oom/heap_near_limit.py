"""QOS504: the heap of a runtime may grow to the memory limit of its container."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.analysis.heaps import find_heap_limit
from qoslint.core.findings import OBJECT, Problem
from qoslint.k8s.api.pod import MEMORY
from qoslint.k8s.kubelet.cgroups import get_container_limit
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.admission.pod_evaluation import find_default_sources
from qoslint.model.admission.wording import describe_container
from qoslint.model.manifests.objects import iter_authored_containers


def check_workload(evaluated: EvaluatedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report each container whose heap can reach `percent` of its memory limit."""
    effective = evaluated.effective
    if effective is None or effective.admitted is False or evaluated.workload.operator_changes:
        return
    pod, features = effective.pod, effective.namespace_scope.scope.features
    containers = dict(pod.containers_with_paths())
    for authored, fields in iter_authored_containers(evaluated.workload.pod_spec):
        path, bound = effective.primary_outcome.to_effective_path(authored), find_heap_limit(fields)
        if bound is None or path not in containers:
            continue
        quantity = get_container_limit(pod, containers[path], MEMORY, features)
        limit = quantity.value()
        size = bound.resolve_bytes(limit)
        if limit and size * 100 >= limit * options["percent"]:
            yield Problem(
                evaluated.workload.field_ref((*authored, *bound.path)),
                f"The heap of {describe_container(containers[path])} of {OBJECT} can grow to "
                f"{size * 100 // limit}% of its memory limit {quantity} ({bound.setting}).",
                related=tuple(
                    find_default_sources(effective, (*path, "resources", "limits", MEMORY))
                ),
            )
