"""VerticalPodAutoscalers, HorizontalPodAutoscalers and KEDA ScaledObjects.

VPAs follow `vertical-pod-autoscaler/pkg/apis/autoscaling.k8s.io/v1/types.go`,
`pkg/utils/vpa/capping.go` and `api.go GetContainerResourcePolicy`. The others follow
`staging/src/k8s.io/api/autoscaling/v2/types.go HorizontalPodAutoscalerSpec` and KEDA's
`apis/keda/v1alpha1/scaledobject_types.go`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.fields import Fields, as_list, as_mapping, as_str
from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.api.pod import CPU, MEMORY
from qoslint.k8s.api.quantity import Quantity, QuantityError, quantity_from_json
from qoslint.k8s.api.utilization import UtilizationTarget
from qoslint.k8s.gocompat.integers import MAX_INT32

VPA_GROUP, VPA_KIND = "autoscaling.k8s.io", "VerticalPodAutoscaler"
VPA_IN_PLACE = "InPlaceOrRecreate"

_POLICIES_PATH: FieldPath = ("spec", "resourcePolicy", "containerPolicies")
_UPDATING_MODES = frozenset({"Initial", "Recreate", "Auto", VPA_IN_PLACE})
_ALL_CONTAINERS = "*"


class ContainerPolicy(NamedTuple):
    """A VPA's resource policy for one container, or for all without their own."""

    path: FieldPath = ()
    """Empty for the default policy."""
    name: str = _ALL_CONTAINERS
    enabled: bool = True
    requests_only: bool = False
    resources: tuple[str, ...] = (CPU, MEMORY)
    """The resources whose requests the VPA controls."""
    min_allowed: tuple[tuple[str, Quantity], ...] = ()
    max_allowed: tuple[tuple[str, Quantity], ...] = ()


@dataclass(frozen=True, slots=True, eq=False)
class VerticalAutoscaler:
    """A VerticalPodAutoscaler. `mode` is empty if `updateMode` is not a string."""

    object: KubeObject
    mode: str
    target: tuple[str, str, str]
    """The API group (empty if omitted), kind and name."""
    policies: tuple[ContainerPolicy, ...]
    by_container: Mapping[str, ContainerPolicy]
    """The policies by container name. The last duplicate wins."""

    @property
    def updates_pods(self) -> bool:
        """Whether it sets requests, rather than only recommending them."""
        return self.mode in _UPDATING_MODES

    def get_policy(self, container: str) -> ContainerPolicy:
        """Return the container's policy, else the wildcard policy, else the default."""
        policies = self.by_container
        return policies.get(container) or policies.get(_ALL_CONTAINERS) or ContainerPolicy()


def parse_vertical_autoscaler(obj: KubeObject) -> VerticalAutoscaler:
    """Parse a VerticalPodAutoscaler, treating fields of the wrong type as missing."""
    mode = get_at_path(obj.data, ("spec", "updatePolicy", "updateMode"))
    target = as_mapping(get_at_path(obj.data, ("spec", "targetRef")))
    group = as_str(target.get("apiVersion")).rpartition("/")[0]
    policies = tuple(
        _parse_container_policy(as_mapping(item), (*_POLICIES_PATH, index))
        for index, item in enumerate(as_list(get_at_path(obj.data, _POLICIES_PATH)))
    )
    return VerticalAutoscaler(
        object=obj,
        mode="Auto" if mode is None else as_str(mode),
        target=(group, as_str(target.get("kind")), as_str(target.get("name"))),
        policies=policies,
        by_container={policy.name: policy for policy in policies},
    )


def _parse_container_policy(data: object, path: FieldPath) -> ContainerPolicy:
    item = as_mapping(data)
    controlled = item.get("controlledResources")
    return ContainerPolicy(
        path=path,
        name=as_str(item.get("containerName")),
        enabled=item.get("mode") in (None, "Auto"),
        requests_only=item.get("controlledValues") == "RequestsOnly",
        resources=tuple(
            name for name in (CPU, MEMORY) if not isinstance(controlled, list) or name in controlled
        ),
        min_allowed=tuple(_parse_quantities(item.get("minAllowed"))),
        max_allowed=tuple(_parse_quantities(item.get("maxAllowed"))),
    )


def _parse_quantities(data: object) -> Iterator[tuple[str, Quantity]]:
    for name, value in as_mapping(data).items():
        try:
            yield name, quantity_from_json(value)
        except QuantityError:
            continue


ScaleTarget: TypeAlias = tuple[str, str, str]
"""Namespace, kind and name of a workload."""


class HorizontalAutoscaler(NamedTuple):
    """A HorizontalPodAutoscaler or ScaledObject. Replica counts are never negative."""

    object: KubeObject
    target: tuple[str, str]
    """The kind and name of a workload in the same namespace."""
    min_replicas: int
    """0 if unknown."""
    max_replicas: int | None
    """None if unknown."""
    max_path: FieldPath
    """The path of the field that sets `max_replicas`."""
    utilization: tuple[UtilizationTarget, ...]
    """The metrics that depend on requests."""


class _ReplicaFields(NamedTuple):
    min_key: str
    default_min: int
    max_key: str
    default_max: int | None
    default_kind: str = ""


_REPLICA_FIELDS: Mapping[tuple[str, str], _ReplicaFields] = MappingProxyType(
    {
        ("autoscaling", "HorizontalPodAutoscaler"): _ReplicaFields(
            "minReplicas", 1, "maxReplicas", None
        ),
        ("keda.sh", "ScaledObject"): _ReplicaFields(
            "minReplicaCount", 0, "maxReplicaCount", 100, "Deployment"
        ),
    }
)

_METRIC_SOURCES = {"Resource": "resource", "ContainerResource": "containerResource"}

SCALER_KINDS = tuple(_REPLICA_FIELDS)
"""The API group and kind of each horizontal autoscaler."""


def index_horizontal_autoscalers(
    objects: Iterable[KubeObject], default_namespace: str
) -> Mapping[ScaleTarget, list[HorizontalAutoscaler]]:
    """Group horizontal autoscalers by the workload that they scale."""
    by_target: dict[ScaleTarget, list[HorizontalAutoscaler]] = {}
    for obj in objects:
        scaler = _parse_horizontal_autoscaler(obj)
        target = (obj.namespace or default_namespace, *scaler.target)
        by_target.setdefault(target, []).append(scaler)
    return by_target


def _parse_horizontal_autoscaler(obj: KubeObject) -> HorizontalAutoscaler:
    """Parse an object of one of `SCALER_KINDS`, treating fields of the wrong type as missing."""
    fields = _REPLICA_FIELDS[obj.group, obj.kind]
    spec = as_mapping(obj.data.get("spec"))
    target = as_mapping(spec.get("scaleTargetRef"))
    kind = as_str(target.get("kind")) or fields.default_kind
    minimums = [_parse_replicas(spec.get(fields.min_key, fields.default_min)) or 0]
    if "idleReplicaCount" in spec:
        minimums.append(_parse_replicas(spec["idleReplicaCount"]) or 0)
    return HorizontalAutoscaler(
        object=obj,
        target=(kind, as_str(target.get("name"))),
        min_replicas=min(minimums),
        max_replicas=_parse_replicas(spec.get(fields.max_key, fields.default_max)),
        max_path=("spec", fields.max_key),
        utilization=tuple(
            _parse_triggers(spec) if obj.kind == "ScaledObject" else parse_metrics(spec)
        ),
    )


def parse_metrics(spec: Fields) -> Iterator[UtilizationTarget]:
    """Yield the utilization targets in the spec of a HorizontalPodAutoscaler.

    Follows `pkg/controller/podautoscaler/horizontal.go computeStatusForResourceMetricGeneric`.
    """
    if not spec.get("metrics"):  # This is autoscaling/v1, or the default metric of v2.
        yield UtilizationTarget(CPU, path=("spec", "targetCPUUtilizationPercentage"))
    for index, metric in enumerate(map(as_mapping, as_list(spec.get("metrics")))):
        source = as_mapping(metric.get(_METRIC_SOURCES.get(as_str(metric.get("type")), "")))
        target, resource = as_mapping(source.get("target")), as_str(source.get("name"))
        # The controller goes by which field is set, not by `type`.
        is_relative = target.get("averageUtilization") and target.get("averageValue") is None
        if is_relative and resource in (CPU, MEMORY):
            container = as_str(source.get("container"))
            yield UtilizationTarget(resource, container, ("spec", "metrics", index))


def _parse_triggers(spec: Fields) -> Iterator[UtilizationTarget]:
    """Follow KEDA's `pkg/scalers/cpu_memory_scaler.go`."""
    for index, trigger in enumerate(map(as_mapping, as_list(spec.get("triggers")))):
        metadata, resource = as_mapping(trigger.get("metadata")), as_str(trigger.get("type"))
        metric_type = trigger.get("metricType") or metadata.get("type")
        if metric_type == "Utilization" and resource in (CPU, MEMORY):
            container = as_str(metadata.get("containerName"))
            yield UtilizationTarget(resource, container, ("spec", "triggers", index))


def _parse_replicas(value: object) -> int | None:
    """Return the value if it is a non-negative int32, otherwise None."""
    if isinstance(value, int) and not isinstance(value, bool) and 0 <= value <= MAX_INT32:
        return value
    return None
