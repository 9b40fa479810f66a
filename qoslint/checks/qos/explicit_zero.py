"""QOS106: a request or limit of zero determines the QoS class of a pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_significant_zeros
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem, RelatedField
from qoslint.core.text import join_with_and
from qoslint.k8s.api.qos import QOSClass
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.admission.wording import describe_container


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report the first such zero, with the others as related locations."""
    zeros, qos_without_zeros = find_significant_zeros(evaluation)
    if not zeros:
        return
    first = zeros[0]
    container_zeros = [zero for zero in zeros if zero.container is first.container]
    fix = "Remove the zeros." if qos_without_zeros else "Set limits above 0; 0 means no limit."
    yield Problem(
        FieldRef(HERE, first.path),
        f"{OBJECT} is {evaluation.qos}, not {qos_without_zeros or QOSClass.GUARANTEED}: "
        f"{describe_container(first.container)} sets "
        f"{join_with_and(zero.description for zero in container_zeros)}.",
        help=fix,
        related=tuple(
            RelatedField(
                FieldRef(HERE, zero.path),
                f"{describe_container(zero.container)} sets {zero.description}",
            )
            for zero in zeros[1:]
        ),
    )
