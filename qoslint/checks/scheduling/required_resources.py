"""QOS811: a container lacks a request or limit that the policy requires, or is out of range."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.wording import capitalize_first, format_resource_name
from qoslint.k8s.api.pod import Resources
from qoslint.k8s.api.quantity import ZERO
from qoslint.plugin import (
    OBJECT,
    ContainerView,
    Problem,
    RuleOptions,
    matches_any_wildcard,
)
from qoslint.plugin.workloads import AdmittedWorkload


def check_amounts(workload: AdmittedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report each field of each container that violates the policy."""
    pod = workload.pod
    if not matches_any_wildcard(pod.namespace, options["namespaces"]):
        return
    pod_level = pod.effective.pod.resources or Resources()
    for container in pod.containers:
        if container.is_injected or (container.is_init and not options["init-containers"]):
            continue
        for field, violation, remedy in _iter_violations(container, pod_level, options):
            path = ("resources", *field)
            yield Problem(
                container.ref(*path),
                f"{capitalize_first(container.label)} of {OBJECT} has {violation}.",
                related=pod.find_defaults(*container.path, *path),
                help=remedy,
            )


def _iter_violations(
    container: ContainerView, pod_level: Resources, options: RuleOptions
) -> Iterator[tuple[tuple[str, str], str, str]]:
    """Yield the field, a phrase to follow "has", and the fix."""
    for section in ("requests", "limits"):
        for resource, bounds in options[section].items():
            field, noun = (section, resource), f"{format_resource_name(resource)} {section[:-1]}"
            amount = getattr(container, section).get(resource, ZERO)
            remedy = f"Set {section}.{resource}{bounds.clause}."
            if not amount.nanos:
                if not getattr(pod_level, section).get(resource, ZERO).nanos:
                    yield field, f"no {noun}", remedy
            elif bounds.minimum and bounds.minimum.exceeds(amount):
                yield field, f"{noun} {amount}, below the minimum {bounds.minimum}", remedy
            elif bounds.maximum and amount.exceeds(bounds.maximum):
                yield field, f"{noun} {amount}, above the maximum {bounds.maximum}", remedy
    for resource in options["equal"]:
        request, limit = container.request(resource), container.limits.get(resource)
        if limit and limit.exceeds(request):
            violation = (
                f"{format_resource_name(resource)} request {request} below its limit {limit}"
            )
            yield ("requests", resource), violation, "Raise the request to the limit."
