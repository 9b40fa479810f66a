"""Message fragments shared by several rules."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby

from qoslint.cluster.admission.steps import AdmissionStep
from qoslint.cluster.manifests.objects import CONTAINER_LISTS
from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.results.findings import RelatedField
from qoslint.core.span import FieldPath, get_at_path
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.k8s.api.pod import (
    CPU,
    Container,
    ContainerType,
    Pod,
    is_critical_pod,
    is_node_critical_pod,
)
from qoslint.k8s.api.qos import GuaranteedObstacle
from qoslint.k8s.api.quantity import Quantity, QuantityFormat, format_bytes, parse_quantity

_KIB = 1024
_MIB = 2**20

_RESOURCE_NAMES = {CPU: "CPU"}
_CONTAINER_NOUNS = {
    ContainerType.CONTAINER: "container",
    ContainerType.INIT: "init container",
    ContainerType.SIDECAR: "sidecar",
}


def format_size(quantity: str) -> str:
    """Format bytes in the largest binary unit, rounded to one decimal: `2Gi`, `4.1Gi`."""
    count = parse_quantity(quantity).value()
    for suffix, unit in (("Ti", 2**40), ("Gi", 2**30), ("Mi", 2**20), ("Ki", 2**10)):
        if count >= unit:
            return f"{count / unit:.1f}{suffix}" if count % unit else f"{count // unit}{suffix}"
    return f"{count}B" if count else "0"


def format_size_range(minimum: str, maximum: str) -> str:
    """Format two byte quantities as a rounded range: `30.6-32Gi`."""
    upper = format_size(maximum)
    return f"{format_size(minimum).removesuffix(upper[-2:])}-{upper}"


def format_exact_bytes(count: int) -> str:
    """Format bytes without rounding: `512Mi`, `3839Mi + 1 byte`, `700 bytes`."""
    rest = count % _KIB
    if count and count < _MIB and (rest or count < _KIB):
        return format_count(count, "byte")
    whole = format_bytes(count - rest)
    return f"{whole} + {format_count(rest, 'byte')}" if rest else whole


def format_resource_name(resource: str) -> str:
    """Return the display name of a resource: `CPU`, `memory`."""
    return _RESOURCE_NAMES.get(resource, resource)


def describe_container(container: Container | None) -> str:
    """Return a phrase such as `init container 'setup'`. None means the pod-level block."""
    if container is None:
        return "the pod-level block"
    return f"{_CONTAINER_NOUNS[container.type]} {container.name!r}"


def describe_block(obstacles: Sequence[GuaranteedObstacle]) -> str:
    """Describe the obstacles of one `resources` block: `container 'app' has no memory limit`."""
    return f"{describe_container(obstacles[0].container)} has {describe_obstacles(obstacles)}"


def capitalize_first(text: str) -> str:
    """Capitalize the first letter and leave the rest unchanged."""
    return f"{text[:1].upper()}{text[1:]}"


def describe_amount(quantity: Quantity) -> str:
    """Format a quantity, and explain one that is written as null or left empty."""
    return "null (stored as 0)" if quantity.format is QuantityFormat.UNSET else str(quantity)


def describe_obstacle(obstacle: GuaranteedObstacle) -> str:
    """Return a phrase to follow "has", such as `no memory limit`."""
    name = format_resource_name(obstacle.resource)
    if obstacle.limit is None:
        return f"no {name} limit"
    if obstacle.limit.nanos == 0:
        return f"a {name} limit of {describe_amount(obstacle.limit)}"
    if obstacle.request is None:
        return f"no {name} request"
    return f"{name} request {obstacle.request} below its limit {obstacle.limit}"


def describe_obstacles(obstacles: Iterable[GuaranteedObstacle]) -> str:
    """Join the phrases for the obstacles of one container."""
    return join_with_and(map(describe_obstacle, obstacles))


def describe_best_effort_risk(pod: Pod) -> tuple[str, str]:
    """Say what it means to be BestEffort, in a sentence for one pod and another for several."""
    if is_node_critical_pod(pod):
        return (
            "Its priority protects it, but the scheduler reserves nothing for it.",
            "Their priority protects them, but the scheduler reserves nothing for them.",
        )
    if is_critical_pod(pod):
        return (
            "It is never evicted, but is among the first to be OOM-killed.",
            "They are never evicted, but are among the first to be OOM-killed.",
        )
    if (pod.priority or 0) > 0:
        return (
            "Despite its priority, it is evicted before any pod that stays within its request.",
            "Despite their priority, they are evicted before any pod that stays within its "
            "request.",
        )
    return "It is among the first to be evicted.", "They are among the first to be evicted."


def describe_defaults(steps: Sequence[AdmissionStep]) -> str:
    """List the distinct values set by steps: `requests.cpu 100m and limits.cpu 500m`."""
    values = dict.fromkeys(step.setting for step in steps)
    return join_truncated(values)


def locate_defaults(steps: Iterable[AdmissionStep]) -> Iterator[RelatedField]:
    """Yield a related location for each object that supplied defaults in `steps`."""
    for actor, group in groupby(steps, key=lambda step: step.actor):
        actor_steps = list(group)
        if cause := actor_steps[0].cause:
            verb = "sets" if actor_steps[0].before else "sets default"
            yield RelatedField(cause, f"{actor} {verb} {describe_defaults(actor_steps)}")


def format_container_clause(workload: Workload, path: FieldPath) -> str:
    """Return ` (container 'app')`, or nothing if `path` is not in a container."""
    subpath = workload.to_spec_path(path)
    if workload.unknown_pods or len(subpath) < 2 or subpath[0] not in CONTAINER_LISTS:
        return ""
    name = get_at_path(workload.pod_spec, (*subpath[:2], "name"))
    return "" if name is None else f" (container {name!r})"
