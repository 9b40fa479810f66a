"""The advice for making a request equal its limit, which `explain` and the rules share.

People paste advice, so it follows the rules of an edit. A request is not evidence for a limit: an
idle database requests 10m of CPU, and is unusable with that limit. And a limit is never lowered.

    request   limit   history               advice
    256Mi     1Gi     any                   request 1Gi
    256Mi     -       none, or one sample   request and limit <value>
    256Mi     -       peak 400Mi            request and limit 528Mi
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from qoslint.cluster.admission.effective_pod import EffectivePod
from qoslint.cluster.admission.wording import describe_container, format_resource_name
from qoslint.cluster.nodes.fit import format_resource_nanos
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.core.text import join_truncated
from qoslint.eviction.population import get_allocatable
from qoslint.k8s.admission.resource_quotas import quota_matches_pod
from qoslint.k8s.api.pod import MEMORY, Container
from qoslint.k8s.api.quantity import ZERO, Quantity, format_bytes

if TYPE_CHECKING:
    from qoslint.usage.sizing import MeasuredRequest

SMALLER_AMOUNTS_ADVICE = (
    "A smaller request with an equal limit is enough if it covers the real peak, which "
    "`qoslint snapshot` measures."
)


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
    resource: str,
    limits: Iterable[tuple[Container | None, Quantity | None]],
    effective: EffectivePod,
    kubelets: Sequence[Kubelet],
) -> str:
    """Return the help of a rule, given each container (None for the pod level) and its limit.

    It says if the nodes or a quota may have no room for the higher requests.
    """
    raised, unlimited = [], []
    requests: dict[str | None, int] = {}
    for container, limit in limits:
        amount = plan_equal_amounts(limit).amount
        if amount is None or limit is None:
            unlimited.append(describe_container(container))
        else:
            raised.append(f"of {describe_container(container)} to its limit {amount}")
            requests[container.name if container else None] = limit.nanos
    name, sentences = format_resource_name(resource), []
    if raised:
        needed = _sum_requests(resource, requests, effective)
        if kubelets and all(_is_too_small(kubelet, resource, needed) for kubelet in kubelets):
            sentences.append(
                f"No node is sure to have room for a {name} request of "
                f"{format_resource_nanos(needed, resource)}, so do not raise the request to the "
                "limit. Use larger nodes, or measure the peak usage with `qoslint snapshot`, and "
                "set the request and the limit to the same value above it."
            )
        else:
            sentences.append(f"Raise the {name} request {join_truncated(raised)}.")
            bounds = list(_iter_limiting_quotas(resource, effective))
            if kubelets:  # The room on a node also depends on selectors and on the DaemonSets.
                bounds.append("the nodes")
            if bounds:
                sentences.append(
                    f"`qoslint explain` shows whether that fits {join_truncated(bounds)}."
                )
            if resource == MEMORY:
                sentences.append(SMALLER_AMOUNTS_ADVICE)
    if unlimited:
        sentences.append(
            f"Measure the peak {name} usage of {join_truncated(unlimited)} with "
            "`qoslint snapshot`, and set the request and the limit to the same value above it."
        )
    return " ".join(sentences)


def _sum_requests(resource: str, raised: Mapping[str | None, int], effective: EffectivePod) -> int:
    """Return the billionths that the pod requests at least, with the `raised` requests."""
    requests: dict[str | None, int] = {
        container.name: container.resources.requests.get(resource, ZERO).nanos
        for container in effective.pod.containers
    }
    return raised.get(None) or sum({**requests, **raised}.values())


def _is_too_small(kubelet: Kubelet, resource: str, nanos: int) -> bool:
    allocatable = get_allocatable(kubelet).get(resource)
    return allocatable is not None and allocatable.nanos < nanos


def _iter_limiting_quotas(resource: str, effective: EffectivePod) -> Iterator[str]:
    for quota in effective.namespace_scope.scope.quotas:
        limits_requests = resource in quota.hard or f"requests.{resource}" in quota.hard
        classes = effective.possible_classes
        if limits_requests and any(quota_matches_pod(quota, effective.pod, qos) for qos in classes):
            yield f"ResourceQuota {quota.name}"
