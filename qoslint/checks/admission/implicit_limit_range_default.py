"""QOS206: a LimitRange max or min implicitly becomes the default request."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby

from qoslint.analysis.limit_ranges import try_limit_ranges
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.steps import AdmissionStep
from qoslint.cluster.admission.wording import describe_defaults
from qoslint.core.results.findings import FieldPart, FieldRef, Problem


def check_context(cluster: EvaluatedCluster) -> Iterator[Problem]:
    """Report each max or min that becomes a default request.

    QOS204 covers LimitRanges that conflict or reject their own defaults.
    """
    checked = frozenset(obj.id for obj in cluster.cluster.objects)
    for scope in try_limit_ranges(cluster.cluster):
        if len(scope.outcomes) > 1 or scope.always_rejected:
            continue
        steps = sorted(
            filter(_is_implied, scope.get_default_steps(scope.outcomes[0])), key=_get_bound_ref
        )
        for ref, group in groupby(steps, key=_get_bound_ref):
            requests = [step for step in group if step.path[-2] == "requests"]
            if requests and ref.object in checked:
                limit_range, bound = requests[0].actor, str(ref.path[-1])
                yield Problem(
                    ref,
                    f"{limit_range} has no default, so its {bound} becomes the default request: "
                    f"{describe_defaults(requests)}.",
                    object_label=limit_range,
                )


def _is_implied(step: AdmissionStep) -> bool:
    return step.cause is not None and step.cause.path[-2] in ("max", "min")


def _get_bound_ref(step: AdmissionStep) -> FieldRef:
    """Return the `max` or `min` field that a default comes from."""
    assert step.cause
    return FieldRef(step.cause.object, step.cause.path[:-1], FieldPart.KEY)
