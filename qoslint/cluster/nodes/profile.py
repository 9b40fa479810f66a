"""Node profiles: the capacity, labels and kubelet configuration of a type of node."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from types import MappingProxyType
from typing import NamedTuple

from qoslint.cluster.manifests.selectors import PodSelector, build_pod_selector
from qoslint.core.errors import format_suggestion
from qoslint.core.results.findings import FieldRef
from qoslint.core.schema import Json, freeze_json
from qoslint.core.span import FieldPath
from qoslint.k8s.api.features import KubernetesVersion
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE, MEMORY, ResourceList
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, Quantity, QuantityError, quantity_from_json
from qoslint.k8s.api.scheduling import Taint
from qoslint.k8s.eviction.pod_stats import IMAGEFS_SIGNALS
from qoslint.k8s.kubelet.allocatable import PID, PODS
from qoslint.k8s.kubelet.config import KUBELET_FIELDS
from qoslint.k8s.kubelet.thresholds import (
    FilesystemLayout,
    Signal,
    StarvedResource,
    signal_to_resource,
)

OS_LABEL = "kubernetes.io/os"
ARCH_LABEL = "kubernetes.io/arch"
INSTANCE_TYPE_LABEL = "node.kubernetes.io/instance-type"
MAX_PODS = "maxPods"

INODES = "inodes"
IMAGEFS = "imagefs"
IMAGEFS_INODES = "imagefs-inodes"

IMAGEFS_RESOURCES = frozenset({IMAGEFS, IMAGEFS_INODES})
"""The capacity keys that require a separate image filesystem."""
DISK_RESOURCES = frozenset({INODES}) | IMAGEFS_RESOURCES
"""The capacity keys of a profile that a Node does not report."""

_CONTAINERFS_SIGNALS = frozenset({Signal.CONTAINERFS, Signal.CONTAINERFS_INODES})


def get_capacity_key(signal: Signal, filesystems: FilesystemLayout) -> str:
    """Return the key in a profile's `capacity` and `daemons` that a signal observes.

    Without a separate filesystem, imagefs is nodefs. containerfs is whichever has the writable
    layers (`pkg/kubelet/eviction/helpers.go makeSignalObservations`).
    """
    match signal_to_resource(signal):
        case StarvedResource.MEMORY:
            return MEMORY
        case StarvedResource.PIDS:
            return PID
        case StarvedResource.INODES:
            return IMAGEFS_INODES if _is_on_imagefs(signal, filesystems) else INODES
        case StarvedResource.EPHEMERAL_STORAGE:
            return IMAGEFS if _is_on_imagefs(signal, filesystems) else EPHEMERAL_STORAGE


def _is_on_imagefs(signal: Signal, filesystems: FilesystemLayout) -> bool:
    match filesystems:
        case FilesystemLayout.NODEFS:
            return False
        case FilesystemLayout.IMAGEFS:
            return signal in IMAGEFS_SIGNALS or signal in _CONTAINERFS_SIGNALS
        case FilesystemLayout.SPLIT:
            return signal in IMAGEFS_SIGNALS


@dataclass(frozen=True, slots=True)
class KubeletField:
    """The value of a KubeletConfiguration field and its source. Equality ignores `ref`."""

    value: object
    """Immutable JSON; see `freeze_json`."""
    ref: FieldRef = field(compare=False)


def build_kubelet_fields(
    ref: FieldRef, fields: Mapping[str, Json], *subpath: str | int
) -> dict[str, KubeletField]:
    """Pair each value of the mapping at `subpath` below `ref` with its reference."""
    path = (*ref.path, *subpath)
    return {
        name: KubeletField(freeze_json(value), FieldRef(ref.object, (*path, name)))
        for name, value in fields.items()
    }


# The kubelet counts bytes in an int64.
_MEMORY_BOUND_NANOS = 2**63 * NANOS_PER_UNIT


NO_PROFILE_HELP = (
    "pass --node m6i.2xlarge or --node cpu=8,memory=32Gi, or set `nodes: [eks/m5.large]` in "
    ".qoslint.yaml (see `qoslint nodes --presets`)"
)
"""Help text for a cluster without node profiles."""

MAX_COUNT_HINT = "# To fail a change that overfills a pool, give its profile a maxCount of nodes."
"""A comment for a printed configuration. No import can tell whether a pool may grow."""


class ProfileError(ValueError):
    """An invalid value in a node or injector profile. The message follows its field path."""

    def __init__(self, path: FieldPath, message: str) -> None:
        """Record the path of the value within the profile."""
        super().__init__(message)
        self.path = path
        self.message = message


class MemoryApproximation(NamedTuple):
    """The upper bound for nodes whose memory varies. The profile's capacity is the lower."""

    source: str
    """The source of the numbers, such as a URL with a version or date."""
    max_memory: Quantity


class MixedNodes(NamedTuple):
    """The allocatable resources of a recorded pool whose nodes differ in them."""

    total: ResourceList
    largest: ResourceList
    """The most that one node has of each. The profile describes the node with the most memory."""


@dataclass(frozen=True, slots=True)
class NodeProfile:
    """A type of node. Equality ignores `ref`."""

    name: str
    version: KubernetesVersion
    """The kubelet's version, which governs OOM scores. The cluster's governs admission."""
    capacity: ResourceList
    """The total capacity. Memory is always present and positive.

    For an `approximate` profile this is the minimum, which is the worst case.
    """
    ref: FieldRef = field(compare=False)
    os: str = "linux"
    cgroup: str = "v2"
    labels: Mapping[str, str] = field(default_factory=dict, hash=False)
    taints: tuple[Taint, ...] = ()
    kubelet: Mapping[str, KubeletField] = field(default_factory=dict, hash=False)
    """Fields of the KubeletConfiguration that are set, by name."""
    filesystems: FilesystemLayout = FilesystemLayout.NODEFS
    disks: ResourceList = field(default_factory=ResourceList, hash=False)
    """Capacities that a Node does not report: nodefs inodes, and imagefs bytes and inodes."""
    daemons: ResourceList = field(default_factory=ResourceList, hash=False)
    """Usage outside pods, including images, with the keys of `capacity` and `disks`."""
    pods: tuple[PodSelector, ...] = ()
    """The pods that share one node. Empty if unspecified."""
    approximate: MemoryApproximation | None = None
    count: int | None = None
    """The number of such nodes. None if unspecified."""
    max_count: int | None = None
    """The most nodes that the pool can have. None if unspecified."""
    max_count_ref: FieldRef | None = field(default=None, compare=False)
    """The field that gives a recorded pool its `max_count`."""
    is_fixed: bool = False
    """Whether `fixedNodes` takes `count` for a maximum, which only warns."""
    mixed: MixedNodes | None = field(default=None, compare=False)
    has_all_labels: bool = True
    """False if the node may have any other label, as when --node names only an instance type."""
    has_other_profiles: bool = False
    """Whether its cluster declares further profiles, even if `--node` selects only this one."""
    lacks_other_profiles: bool = field(default=False, compare=False)
    """Whether `--node` leaves out some of those."""
    neighbor_labels: frozenset[str] = field(default=frozenset(), compare=False)
    """The keys of the labels that any profile of its cluster states."""
    is_for_any_cluster: bool = field(default=True, compare=False)
    """False if an entry of `clusters` lists it."""
    stated_capacity: frozenset[str] = field(default=frozenset(), compare=False)
    """The resources whose capacity the user states, rather than a preset or a default."""
    is_generic: bool = False
    """Whether the node is only assumed, because its cluster has no profile."""
    own_kubelet_fields: frozenset[str] | None = field(default=None, compare=False)
    """The kubelet fields that the user sets. None if a `kubeletConfig` file decides them all."""
    k3s_file: str = field(default="", compare=False)
    """Its `kubeletConfig`, if that is a k3s file."""
    k3s_overrides: frozenset[str] = field(default=frozenset(), compare=False)
    """The kubelet fields for which the profile has a value of its own, instead of that file's."""

    def is_left_to_preset(self, names: Iterable[str]) -> bool:
        """Return whether a preset or the kubelet's defaults decide all of these kubelet fields."""
        return self.own_kubelet_fields is not None and self.own_kubelet_fields.isdisjoint(names)

    @property
    def is_only_node(self) -> bool:
        """Whether its cluster has just this one node."""
        return self.count == 1 and not self.has_other_profiles

    @property
    def bound(self) -> int | None:
        """The most nodes that the pool can have or, if that is unspecified, has today."""
        # A snapshot can show more nodes than the configuration allows.
        return max(self.max_count, self.count or 0) if self.max_count else self.count

    @property
    def has_maximum(self) -> bool:
        """Whether the pool is stated not to grow beyond its `bound`."""
        return bool(self.max_count) or self.is_fixed

    @property
    def memory_bytes(self) -> int:
        """The memory capacity in bytes, fractions rounded up as the kubelet does."""
        return self.capacity[MEMORY].value()

    @property
    def max_memory_bytes(self) -> int:
        """The memory capacity of the largest such node, in bytes."""
        approximation = self.approximate
        return self.memory_bytes if approximation is None else approximation.max_memory.value()

    @property
    def max_pods(self) -> int | None:
        """The declared `maxPods`, or else the pod capacity. None if neither is valid."""
        if setting := self.kubelet.get(MAX_PODS):
            return setting.value if isinstance(setting.value, int) else None
        return self.capacity[PODS].value() if PODS in self.capacity else None

    def with_kubelet_defaults(self, defaults: Mapping[str, Json]) -> NodeProfile:
        """Merge the kubelet fields over `defaults`; mappings merge by key, as in a drop-in file."""
        fields = {**build_kubelet_fields(self.ref, defaults, "kubelet"), **self.kubelet}
        for name, setting in self.kubelet.items():
            if isinstance(setting.value, Mapping) and isinstance(defaults.get(name), Mapping):
                merged = freeze_json({**defaults[name], **setting.value})
                fields[name] = KubeletField(merged, setting.ref)
        return replace(self, kubelet=MappingProxyType(fields))


def parse_node_profile(
    data: Mapping[str, Json],
    version: KubernetesVersion,
    ref: FieldRef,
    base_fields: Mapping[str, KubeletField] = MappingProxyType({}),
) -> NodeProfile:
    """Build a profile from data that conforms to the node-profile schema.

    `version` and the kubelet `base_fields` are defaults that `data` overrides.

    Raises:
        ProfileError: A value is invalid.
    """
    declared = dict(_parse_quantities(data["capacity"], "capacity"))
    capacity = ResourceList(
        {name: declared[name] for name in declared if name not in DISK_RESOURCES}
    )
    if capacity[MEMORY].nanos == 0:
        raise ProfileError(("capacity", MEMORY), "must be greater than zero")
    daemons = ResourceList(_parse_quantities(data.get("daemons", {}), "daemons"))
    filesystems = FilesystemLayout(data.get("filesystems", FilesystemLayout.NODEFS))
    _check_imagefs(filesystems, {"capacity": declared, "daemons": daemons})
    for name, quantity in daemons.items():
        if name in declared and quantity.nanos > declared[name].nanos:
            upper_bound = f"node's capacity of {data['capacity'][name]!r}"
            raise ProfileError(("daemons", name), f"must be at most the {upper_bound}")
    if "maxCount" in data and data["maxCount"] < data.get("count", 0):
        raise ProfileError(("maxCount",), f"must be at least the count of {data['count']}")
    _check_kubelet_fields(data.get("kubelet", {}))
    profile_fields = build_kubelet_fields(ref, data.get("kubelet", {}), "kubelet")
    if MAX_PODS in data:
        profile_fields |= build_kubelet_fields(ref, {MAX_PODS: int(data[MAX_PODS])})
    return NodeProfile(
        name=data["name"],
        version=_parse_version(data["version"]) if "version" in data else version,
        capacity=capacity,
        ref=ref,
        os=data.get("os", "linux"),
        cgroup=data.get("cgroup", "v2"),
        labels=freeze_json(data.get("labels", {})),
        taints=tuple(Taint(**taint) for taint in data.get("taints", ())),
        kubelet=MappingProxyType({**base_fields, **profile_fields}),
        filesystems=filesystems,
        disks=ResourceList({name: declared[name] for name in declared if name in DISK_RESOURCES}),
        daemons=daemons,
        pods=tuple(build_pod_selector(entry) for entry in data.get("pods", ())),
        approximate=_parse_approximation(data, capacity) if "approximate" in data else None,
        count=int(data["count"]) if "count" in data else None,  # The schema accepts 3.0 too.
        max_count=int(data["maxCount"]) if "maxCount" in data else None,
    )


def _check_imagefs(
    filesystems: FilesystemLayout, declared: Mapping[str, Mapping[str, Quantity]]
) -> None:
    if filesystems is not FilesystemLayout.NODEFS:
        return
    for part, amounts in declared.items():
        for name in amounts:
            if name in IMAGEFS_RESOURCES:
                raise ProfileError(
                    (part, name),
                    "requires `filesystems: imagefs` or `filesystems: split`; with a single "
                    "filesystem, set ephemeral-storage and inodes",
                )


def _check_kubelet_fields(kubelet: Mapping[str, Json]) -> None:
    if not kubelet:
        return

    for name in kubelet:
        if name not in KUBELET_FIELDS:
            hint = format_suggestion(name, KUBELET_FIELDS)
            raise ProfileError(("kubelet", name), f"is not a KubeletConfiguration field{hint}")


def _parse_version(text: str) -> KubernetesVersion:
    try:
        return KubernetesVersion.parse(text)
    except ValueError as error:
        raise ProfileError(("version",), f"is invalid: {error}") from error


def _parse_approximation(data: Mapping[str, Json], capacity: ResourceList) -> MemoryApproximation:
    declared = data["approximate"]
    memory = dict(_parse_quantities({MEMORY: declared[MEMORY]}, "approximate"))[MEMORY]
    if memory.nanos < capacity[MEMORY].nanos:
        lower_bound = f"capacity.memory ({data['capacity'][MEMORY]!r})"
        raise ProfileError(("approximate", MEMORY), f"must be at least {lower_bound}")
    return MemoryApproximation(declared["source"], memory)


def _parse_quantities(data: Mapping[str, object], field: str) -> Iterator[tuple[str, Quantity]]:
    for name, value in data.items():
        path: FieldPath = (field, name)
        try:
            quantity = quantity_from_json(value)
        except QuantityError as error:
            raise ProfileError(path, f"is not a valid quantity: {error}") from error
        if quantity.nanos < 0:
            raise ProfileError(path, f"must not be negative, not {value!r}")
        if name == MEMORY and quantity.nanos >= _MEMORY_BOUND_NANOS:
            raise ProfileError(path, f"must be less than 8Ei, not {value!r}")
        yield name, quantity
