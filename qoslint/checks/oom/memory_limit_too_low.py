"""QOS507: a memory limit is too low for the container to start."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.core.findings import HERE, OBJECT, FieldPart, FieldRef, Problem
from qoslint.k8s.api.pod import MEMORY, FieldPath
from qoslint.k8s.api.quantity import ZERO
from qoslint.k8s.kubelet.cgroups import get_container_limit
from qoslint.model.admission.pod_evaluation import PodEvaluation, find_default_sources
from qoslint.model.manifests.quantities import KIB


def check_pod(evaluation: PodEvaluation, options: RuleOptions) -> Iterator[Problem]:
    """Report each container or pod memory limit from 1Ki up to, but excluding, `floor`."""
    pod, floor = evaluation.effective.pod, options["floor"]
    if pod.os == "windows":
        return
    reported: set[FieldPath] = set()
    for path, container in pod.containers_with_paths():
        limit = get_container_limit(pod, container, MEMORY, evaluation.features)
        explicit_limit = container.resources.limits.get(MEMORY, ZERO)
        owner: FieldPath = path if explicit_limit.nanos else ()
        if KIB.nanos <= limit.nanos < floor.nanos and owner not in reported:
            reported.add(owner)
            field: FieldPath = (*owner, "resources", "limits", MEMORY)
            yield Problem(
                FieldRef(HERE, field, FieldPart.VALUE),
                f"Container {container.name!r} of {OBJECT} has memory limit {limit}, below the "
                f"{floor} needed to start a container.",
                related=tuple(find_default_sources(evaluation.effective, field)),
            )
