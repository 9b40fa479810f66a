"""The immutable, hashable pod model.

Mirrors the fields of `PodSpec` in `staging/src/k8s.io/api/core/v1/types.go` that affect resources.
It has no pod name or source position, so equivalent pods compare equal.
"""

from __future__ import annotations

from collections.abc import Callable, ItemsView, Iterable, Iterator, KeysView, Mapping, ValuesView
from enum import StrEnum
from typing import NamedTuple, TypeAlias, TypeVar, overload

from qoslint.k8s.api.quantity import Quantity

FieldPath: TypeAlias = tuple[str | int, ...]
"""A path into a JSON value: object keys and list indexes."""

CPU = "cpu"
MEMORY = "memory"
EPHEMERAL_STORAGE = "ephemeral-storage"
COMPUTE_RESOURCES = (CPU, MEMORY, EPHEMERAL_STORAGE)
HUGEPAGES_PREFIX = "hugepages-"

SYSTEM_NODE_CRITICAL = "system-node-critical"
SYSTEM_CLUSTER_CRITICAL = "system-cluster-critical"
SYSTEM_CRITICAL_PRIORITY = 2_000_000_000
"""Pods of at least this priority are critical (`pkg/apis/scheduling/types.go`)."""

_T = TypeVar("_T")


class ResourceList(Mapping[str, Quantity]):
    """Quantities by resource name; immutable, hashable and sorted by name.

    Go maps are unordered; sorting makes results reproducible. Most `Mapping` methods are
    implemented directly because the inherited ones are several times slower.
    """

    __slots__ = ("_hash", "_items", "_rounded")

    def __init__(self, items: Mapping[str, Quantity] | Iterable[tuple[str, Quantity]] = ()) -> None:
        """Take a mapping or pairs; a later pair of the same name wins."""
        entries = dict(items)
        self._items = dict(sorted(entries.items())) if len(entries) > 1 else entries
        self._hash: int | None = None
        self._rounded = False

    def __getitem__(self, name: str) -> Quantity:
        """Return the quantity of a resource."""
        return self._items[name]

    def __iter__(self) -> Iterator[str]:
        """Iterate over the resource names in sorted order."""
        return iter(self._items)

    def __len__(self) -> int:
        """Return the number of resources."""
        return len(self._items)

    def __contains__(self, name: object) -> bool:
        """Return whether the resource is present, even with the value zero."""
        return name in self._items

    @overload
    def get(self, name: str, /) -> Quantity | None: ...
    @overload
    def get(self, name: str, /, default: Quantity | _T) -> Quantity | _T: ...
    def get(self, name: str, /, default: object = None) -> object:
        """Return the quantity of a resource, or `default` if it is absent."""
        return self._items.get(name, default)

    def keys(self) -> KeysView[str]:
        """Return the resource names, sorted."""
        return self._items.keys()

    def values(self) -> ValuesView[Quantity]:
        """Return the quantities, sorted by resource name."""
        return self._items.values()

    def items(self) -> ItemsView[str, Quantity]:
        """Return the names with their quantities, sorted by name."""
        return self._items.items()

    def __hash__(self) -> int:
        """Return the cached hash of the entries."""
        if self._hash is None:
            self._hash = hash(tuple(self._items.items()))
        return self._hash

    def __eq__(self, other: object) -> bool:
        """Compare the entries including their representation; use `nanos` to compare values."""
        if not isinstance(other, ResourceList):
            return NotImplemented
        return self._items == other._items

    def __repr__(self) -> str:
        """Return the list as `ResourceList(cpu=250m)`."""
        inner = ", ".join(f"{name}={quantity}" for name, quantity in self._items.items())
        return f"ResourceList({inner})"

    def map(self, transform: Callable[[Quantity], Quantity]) -> ResourceList:
        """Apply `transform` to each quantity; return `self` if nothing changes."""
        changed = {name: transform(quantity) for name, quantity in self._items.items()}
        return self if changed == self._items else ResourceList(changed)

    def round_up_milli(self) -> ResourceList:
        """Round every quantity up to thousandths, as the API server does before storing.

        Mirrors `pkg/apis/core/v1/defaults.go SetDefaults_ResourceList`.
        """
        if self._rounded:
            return self
        rounded = self.map(Quantity.round_up_milli)
        rounded._rounded = True
        return rounded

    def with_items(self, items: Mapping[str, Quantity]) -> ResourceList:
        """Return this list with the entries of `items` added or replaced."""
        return ResourceList((*self._items.items(), *items.items())) if items else self


NO_RESOURCES = ResourceList()


class ResourceClaim(NamedTuple):
    """An entry of `resources.claims`: the pod's claim and, optionally, one request of it."""

    name: str
    request: str = ""


class Resources(NamedTuple):
    """`resources` of a container or, at pod level, of the pod. Missing lists are empty."""

    requests: ResourceList = NO_RESOURCES
    limits: ResourceList = NO_RESOURCES
    claims: tuple[ResourceClaim, ...] = ()

    def to_nanos(self) -> dict[tuple[str, str], int]:
        """Return billionths by (block, resource), in which `1Gi` equals `1024Mi`."""
        return {
            (block, name): quantity.nanos
            for block, quantities in (("requests", self.requests), ("limits", self.limits))
            for name, quantity in quantities.items()
        }


class ContainerType(StrEnum):
    """The type of a container: regular, init, or sidecar (restartable init)."""

    CONTAINER = "container"
    INIT = "init"
    SIDECAR = "sidecar"


class ResizePolicy(NamedTuple):
    """An entry of a container's `resizePolicy`."""

    resource_name: str
    restart_policy: str


class Container(NamedTuple):
    """A container of any type. `restart_policy` is its own field, not the pod's."""

    name: str
    type: ContainerType = ContainerType.CONTAINER
    resources: Resources = Resources()
    image: str = ""
    restart_policy: str | None = None
    resize_policy: tuple[ResizePolicy, ...] = ()
    protocols: tuple[str, ...] = ()
    """The protocol of each port; an empty string means the default, TCP."""


class Toleration(NamedTuple):
    """An entry of `tolerations`; an empty key with `Exists` tolerates everything."""

    key: str = ""
    operator: str = ""
    value: str = ""
    effect: str = ""
    toleration_seconds: int | None = None


class NodeSelectorRequirement(NamedTuple):
    """A requirement on a node's labels or fields."""

    key: str
    operator: str
    values: tuple[str, ...] = ()


class NodeSelectorTerm(NamedTuple):
    """Requirements that must all match; an empty term matches no node."""

    match_expressions: tuple[NodeSelectorRequirement, ...] = ()
    match_fields: tuple[NodeSelectorRequirement, ...] = ()


class Volume(NamedTuple):
    """A volume: its name, the key of its source (`emptyDir`), and an emptyDir's two fields."""

    name: str
    source: str
    medium: str = ""
    size_limit: Quantity | None = None


class VolumeAffinity(NamedTuple):
    """The nodes from which the volumes of one claim, or of one claim template, can be used."""

    volumes: tuple[str, ...]
    """The names of the PersistentVolumes. Each pod of a StatefulSet has another one."""
    terms: tuple[NodeSelectorTerm, ...]
    """Terms of which one must match."""


class Pod(NamedTuple):
    """The parts of a PodSpec, and of a pod's annotations, that change results."""

    containers: tuple[Container, ...]
    init_containers: tuple[Container, ...] = ()
    ephemeral_containers: tuple[str, ...] = ()
    """Names only: no pod can be created with them, and they have no resources of their own."""
    resources: Resources | None = None
    """Pod-level resources; None if the field is absent (an empty block is not None)."""
    overhead: ResourceList | None = None
    priority_class_name: str = ""
    priority: int | None = None
    preemption_policy: str | None = None
    runtime_class_name: str | None = None
    restart_policy: str = "Always"
    node_selector: tuple[tuple[str, str], ...] = ()
    """Labels and values, sorted by label."""
    tolerations: tuple[Toleration, ...] = ()
    required_node_affinity: tuple[NodeSelectorTerm, ...] | None = None
    """Terms of which one must match; None if no required node affinity is given."""
    volume_affinities: tuple[VolumeAffinity, ...] = ()
    """What the PersistentVolumes of its claims require. This is not a field of the PodSpec."""
    cross_namespace_affinity: bool = False
    """Whether a pod (anti-)affinity term names other namespaces, which quota scopes select."""
    volumes: tuple[Volume, ...] = ()
    resource_claims: tuple[str, ...] = ()
    os: str | None = None
    termination_grace_period_seconds: int | None = None
    active_deadline_seconds: int | None = None
    node_name: str = ""
    static: bool = False
    """Read by the kubelet from a file or URL, not from the API server."""
    mirror: bool = False
    """The API server's copy of a static pod (annotation `kubernetes.io/config.mirror`)."""
    stored: bool = False
    """Read back from the API server, so admission has already run."""
    stored_qos: str = ""
    """`status.qosClass` of a stored pod."""

    @property
    def runs_to_completion(self) -> bool:
        """Whether its containers stay stopped once they succeed, as those of a Job do."""
        return self.restart_policy in ("Never", "OnFailure")

    def containers_with_paths(self) -> Iterator[tuple[FieldPath, Container]]:
        """Yield init containers, then containers, each with its path in the PodSpec."""
        for index, container in enumerate(self.init_containers):
            yield ("initContainers", index), container
        for index, container in enumerate(self.containers):
            yield ("containers", index), container


def is_critical_pod(pod: Pod) -> bool:
    """Return whether the pod is critical, and so exempt from node-pressure eviction.

    `pkg/kubelet/types/pod_update.go IsCriticalPod`, since v1.10.
    """
    has_critical_priority = pod.priority is not None and pod.priority >= SYSTEM_CRITICAL_PRIORITY
    return pod.static or pod.mirror or has_critical_priority


def is_node_critical_pod(pod: Pod) -> bool:
    """Return whether the pod is node-critical, which gives it the lowest OOM score.

    `pkg/kubelet/types/pod_update.go IsNodeCriticalPod`, since v1.17.
    """
    return is_critical_pod(pod) and pod.priority_class_name == SYSTEM_NODE_CRITICAL


def is_hugepage(name: str) -> bool:
    """Return whether a resource name has the `hugepages-` prefix.

    `pkg/apis/core/v1/helper/helpers.go IsHugePageResourceName`, since v1.8.
    """
    return name.startswith(HUGEPAGES_PREFIX)
