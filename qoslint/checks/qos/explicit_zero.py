"""QOS106: a request or limit of zero determines the QoS class of a pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.qos_class import find_significant_zeros
from qoslint.core.findings import HERE, OBJECT, FieldRef, Problem, RelatedField
from qoslint.core.text import join_with_and
from qoslint.model.admission.pod_evaluation import PodEvaluation
from qoslint.model.admission.wording import capitalize_first, describe_container


def check_pod(evaluation: PodEvaluation) -> Iterator[Problem]:
    """Report the first such zero, with the others as related locations."""
    zeros, qos_without_zeros = find_significant_zeros(evaluation)
    if not zeros:
        return
    first = zeros[0]
    container_zeros = [zero for zero in zeros if zero.container is first.container]
    if qos_without_zeros is None:
        explanation = (
            f"A limit of 0 is no limit: {OBJECT} is {evaluation.qos}, and Guaranteed only with "
            "limits above zero"
        )
    else:
        explanation = (
            "A zero counts for nothing, yet keeps the limit or a LimitRange's default from "
            f"taking its place: {OBJECT} is {evaluation.qos}, and {qos_without_zeros} without the "
            "zeros"
        )
    yield Problem(
        FieldRef(HERE, first.path),
        f"{capitalize_first(describe_container(first.container))} states "
        f"{join_with_and(zero.description for zero in container_zeros)}. {explanation}.",
        related=tuple(
            RelatedField(
                FieldRef(HERE, zero.path),
                f"{describe_container(zero.container)} states {zero.description}",
            )
            for zero in zeros[1:]
        ),
    )
