"""The tolerations that admission may add to a pod, beyond those that qoslint computes.

A proof that pods do not fit must assume all of them, since each can open another pool.
"""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.mutation.policies import POLICY_KINDS, VALIDATING_KINDS
from qoslint.core.fields import get_field
from qoslint.core.run_cache import cache_for_run
from qoslint.k8s.admission.runtime_classes import RUNTIME_CLASS_KIND
from qoslint.k8s.api.pod import ResourceList, Toleration
from qoslint.k8s.api.scheduling import NO_SCHEDULE
from qoslint.k8s.api.validation.resources import is_extended_resource_name

_NAMESPACE_DEFAULTS = "scheduler.alpha.kubernetes.io/defaultTolerations"
"""See `plugin/pkg/admission/podtolerationrestriction/admission.go` (v1.34)."""


def iter_possible_tolerations(
    evaluated: EvaluatedWorkload, requests: ResourceList, cluster: Cluster
) -> Iterator[Toleration]:
    """Yield what a pod may get for its devices, or from a RuntimeClass, namespace or policy."""
    assert evaluated.effective is not None
    # `plugin/pkg/admission/extendedresourcetoleration/admission.go Admit` (v1.34)
    for device in filter(is_extended_resource_name, requests):
        yield Toleration(device, "Exists", effect=NO_SCHEDULE)
    unknowns = evaluated.effective.primary_outcome.unknowns
    has_unknown_class = any(item.kind == RUNTIME_CLASS_KIND for item in unknowns)
    namespace = cluster.namespaces.get(evaluated.namespace)
    defaults = namespace and get_field(namespace.metadata, "annotations", _NAMESPACE_DEFAULTS)
    if has_unknown_class or defaults or _has_toleration_policy(cluster):
        yield Toleration(operator="Exists")


@cache_for_run(maxsize=4)
def _has_toleration_policy(cluster: Cluster) -> bool:
    """Policies are evaluated only for what they do to resources, so the word must suffice."""
    kinds = (kind for kind in POLICY_KINDS if kind[1] not in VALIDATING_KINDS)
    return any("tolerations" in obj.document.text for i in kinds for obj in cluster.list_present(i))
