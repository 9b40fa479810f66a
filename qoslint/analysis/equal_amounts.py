"""The advice for making a request equal its limit, which `explain` and the rules share.

People paste advice, so it follows the rules of an edit. A request is not evidence for a limit: an
idle database requests 10m of CPU, and is unusable with that limit. And a limit is never lowered.

    request   limit   history               advice
    256Mi     1Gi     any                   request 1Gi
    256Mi     -       none, or one sample   request and limit <value>
    256Mi     -       peak 400Mi            request and limit 528Mi
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, NamedTuple

from qoslint.cluster.admission.wording import describe_container, format_resource_name
from qoslint.core.text import join_truncated
from qoslint.k8s.api.pod import Container
from qoslint.k8s.api.quantity import Quantity, format_bytes

if TYPE_CHECKING:
    from qoslint.usage.sizing import MeasuredRequest


class EqualAmounts(NamedTuple):
    """The fields to set to one amount."""

    sections: tuple[str, ...]
    """`requests`, and also `limits` if there is no limit yet."""
    amount: str | None
    """A quantity; None if the user must measure it."""


def plan_equal_amounts(
    limit: Quantity | None, measured: MeasuredRequest | None = None
) -> EqualAmounts:
    """Raise the request to the limit. A missing limit gets an amount only from the history."""
    if limit is not None and limit.nanos > 0:
        return EqualAmounts(("requests",), str(limit))
    size = measured.fit_new_limit() if measured else None
    return EqualAmounts(("requests", "limits"), format_bytes(size) if size else None)


def describe_equal_amounts(
    resource: str, limits: Iterable[tuple[Container | None, Quantity | None]]
) -> str:
    """Return the help of a rule, given each container (None for the pod level) and its limit."""
    raised, unlimited = [], []
    for container, limit in limits:
        amount = plan_equal_amounts(limit).amount
        if amount is None:
            unlimited.append(describe_container(container))
        else:
            raised.append(f"of {describe_container(container)} to its limit {amount}")
    name, sentences = format_resource_name(resource), []
    if raised:
        sentences.append(f"Raise the {name} request {join_truncated(raised)}.")
    if unlimited:
        sentences.append(
            f"Measure the peak {name} usage of {join_truncated(unlimited)} with "
            "`qoslint snapshot`, and set the request and the limit to one amount above it."
        )
    return " ".join(sentences)
