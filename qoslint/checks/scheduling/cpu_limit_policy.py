"""QOS807: a container violates the configured CPU limit policy."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.declared_objects import RuleOptions
from qoslint.analysis.limits import iter_resource_bounds
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem
from qoslint.k8s.api.pod import CPU
from qoslint.k8s.api.qos import QOSClass
from qoslint.model.admission.pod_evaluation import PodEvaluation, find_default_sources


def check_pod(evaluation: PodEvaluation, options: RuleOptions) -> Iterator[Problem]:
    """Report each long-running container that violates the `cpu-limits` option."""
    policy = options["cpu-limits"]
    guaranteed = evaluation.qos is QOSClass.GUARANTEED
    forbidden = policy == "forbidden" or (policy == "guaranteed-only" and not guaranteed)
    if policy == "ignore":
        return
    for bound in iter_resource_bounds(evaluation, CPU):
        limit = bound.limit if bound.limit is not None and bound.limit.nanos else None
        if forbidden and limit is not None:
            qualifier = " in a pod that is not Guaranteed" if policy == "guaranteed-only" else ""
            yield Problem(
                FieldRef(HERE, (*bound.path, "limits", CPU)),
                f"{bound.owner} of {OBJECT} has a CPU limit of {limit}{qualifier}, against the "
                f"policy `cpu-limits: {policy}`.",
                related=tuple(
                    find_default_sources(evaluation.effective, (*bound.path, "limits", CPU))
                ),
            )
        elif policy == "required" and limit is None:
            yield Problem(
                FieldRef(HERE, (*bound.path, "limits", CPU)),
                f"{bound.owner} of {OBJECT} has no CPU limit, against the policy "
                "`cpu-limits: required`.",
            )
