"""Node profiles and presets for `qoslint nodes` (`schemas/node-list.schema.json`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Annotated, Final, Literal, TypeAlias, TypedDict

from qoslint.cluster.admission.cluster_evaluation import build_cluster_kubelet
from qoslint.cluster.nodes.kubelet import (
    EVICTION_HARD,
    Kubelet,
    ThresholdOrigin,
    build_kubelet,
    find_configured_threshold,
    get_threshold_origin,
)
from qoslint.cluster.nodes.presets import Presets, load_provider
from qoslint.cluster.nodes.profile import NO_PROFILE_HELP, parse_node_profile
from qoslint.cluster.spec import ClusterSpec
from qoslint.core.errors import UsageError
from qoslint.core.results.findings import HERE, FieldRef
from qoslint.core.schema import Json
from qoslint.k8s.api.features import DEFAULT_VERSION, Features, KubernetesVersion, resolve_features
from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE, MEMORY
from qoslint.k8s.api.quantity import ZERO, quantity_from_json
from qoslint.k8s.gocompat.duration import format_duration
from qoslint.k8s.kubelet.allocatable import PID, PODS, NodeAllocatable
from qoslint.k8s.kubelet.thresholds import (
    PODS_ENFORCEMENT,
    FilesystemLayout,
    Threshold,
    get_default_eviction_hard,
)
from qoslint.reports.common.documents import (
    Choices,
    LocationJson,
    QuantitiesJson,
    defer_location,
    serialize_quantities,
)
from qoslint.reports.rank.document import ThresholdJson

RefSerializer: TypeAlias = Callable[[FieldRef], LocationJson | None]

MAX_KUBELET_SKEW = 3
"""Minor versions by which a kubelet may trail the API server (version skew policy)."""
_EXPECTED_CAPACITIES = (CPU, MEMORY, EPHEMERAL_STORAGE, PID)
_MERGE = "mergeDefaultEvictionSettings"
_RESERVED_CPUS = "reservedSystemCPUs"
_EVICTION_SIGNAL = {MEMORY: "memory.available", EPHEMERAL_STORAGE: "nodefs.available"}


KubepodsJson = TypedDict(
    "KubepodsJson",
    {
        "memory.max": int | None,
        "cpu.shares": int | None,
        "cpu.weight": int | None,
        "pids.max": int | None,
        "enforced": bool,
    },
)
"""The limits of the cgroup that contains all pods."""


class ReservationJson(TypedDict):
    """A deduction from capacity and the kubelet field that causes it."""

    by: Annotated[
        str,
        Choices(
            "kubeReserved", "systemReserved", "reservedSystemCPUs", "evictionHard", "hugePages"
        ),
    ]
    quantity: str
    origin: Annotated[str, Choices("set", "default")]
    at: LocationJson | None


class NodeResourceJson(TypedDict):
    """A resource's capacity, reservations and allocatable amount."""

    resource: str
    capacity: str
    by: Annotated[str, Choices("capacity", "maxPods", "podsPerCore", "default")]
    """The field that sets the capacity."""
    at: LocationJson | None
    reserved: list[ReservationJson]
    allocatable: str


class NodeThresholdJson(ThresholdJson):
    """An eviction threshold and its origin: `set`, `default` or `merged`."""

    signal: str
    minimumReclaim: str | None
    """The amount reclaimed beyond the threshold."""
    origin: Annotated[str, Choices(*ThresholdOrigin)]
    """Whether the threshold is configured, a default, or merged by mergeDefaultEvictionSettings."""
    copyOf: str | None
    """The signal whose threshold the kubelet copied."""
    at: LocationJson | None


class ApproximationJson(TypedDict):
    """The upper bound of a capacity that varies between machines of one type."""

    source: str
    """The data source."""
    maxMemory: str


class VersionSkewJson(TypedDict):
    """The number of minor versions by which the kubelet trails the API server."""

    cluster: str
    """Kubernetes minor version of the API server."""
    minorVersions: int
    """Minor versions by which the kubelet trails the API server. Negative if it is newer."""
    supported: bool
    """Whether Kubernetes supports that: a kubelet 0 to 3 versions older."""


class NodeProfileJson(TypedDict):
    """The fields common to configured profiles and presets."""

    name: str
    version: str
    os: Annotated[str, Choices("linux", "windows")]
    cgroup: Annotated[str, Choices("v1", "v2")]
    filesystems: Annotated[str, Choices(*FilesystemLayout)]
    disks: QuantitiesJson
    count: int | None
    maxCount: int | None
    at: LocationJson | None
    """The location that defines or names the profile."""
    approximate: ApproximationJson | None
    resources: list[NodeResourceJson]
    unknown: list[str]
    thresholds: list[NodeThresholdJson]
    missingThresholds: list[str]
    kubepods: KubepodsJson | None
    startupErrors: list[str]
    daemons: QuantitiesJson


class ClusterNodeJson(NodeProfileJson):
    """A configured profile and the clusters that use it."""

    clusters: list[str]
    """The clusters that have the profile."""
    skew: VersionSkewJson


class PresetJson(NodeProfileJson):
    """A preset with its nominal size and sources. Plugin presets have no product."""

    product: str | None
    """The provider's product name. None for a plugin's preset."""
    versions: str | None
    """The Kubernetes versions that the preset applies to."""
    size: QuantitiesJson
    """Nominal CPU and memory. Nodes report less memory."""
    formula: list[str]
    """The provider's reservation formula, as text."""
    sources: list[str]
    """URLs of the data sources."""


class NodesDocument(TypedDict):
    """The result of `qoslint nodes`. Amounts are canonical Kubernetes quantities."""

    schemaVersion: Literal[1]
    nodes: list[ClusterNodeJson]
    """The profiles of clusters."""
    presets: list[PresetJson]
    """Built-in and plugin presets. They have no source locations."""


def _serialize_node_profile(kubelet: Kubelet, serialize_ref: RefSerializer) -> NodeProfileJson:
    """Serialize a profile's capacity, reservations, allocatable and eviction thresholds."""
    node, resources = kubelet.node, kubelet.resources
    allocatable, approximation = resources.allocatable, node.approximate
    thresholds = resources.thresholds or ()
    watched = {str(threshold.signal) for threshold in thresholds}
    rows = list(_serialize_resources(kubelet, allocatable, serialize_ref)) if allocatable else []
    startup_errors = [text for failure in resources.failures for text in failure.messages]
    return {
        "name": node.name,
        "version": str(node.version),
        "os": node.os,
        "cgroup": node.cgroup,
        "filesystems": str(node.filesystems),
        "disks": serialize_quantities(node.disks),
        "count": node.count,
        "maxCount": node.max_count,
        "at": serialize_ref(node.ref),
        "approximate": approximation
        and {"source": approximation.source, "maxMemory": approximation.max_memory.canonical()},
        "resources": rows,
        "unknown": [name for name in _EXPECTED_CAPACITIES if name not in node.capacity],
        "thresholds": [_serialize_threshold(entry, kubelet, serialize_ref) for entry in thresholds],
        "missingThresholds": [
            name for name in get_default_eviction_hard(node.os) if name not in watched
        ],
        "kubepods": _serialize_kubepods(kubelet),
        "startupErrors": startup_errors,
        "daemons": serialize_quantities(node.daemons),
    }


def _serialize_version_skew(
    kubelet: KubernetesVersion, cluster: KubernetesVersion
) -> VersionSkewJson:
    """Serialize how far a kubelet trails the API server, and whether that is supported."""
    skew = cluster.minor - kubelet.minor
    return {
        "cluster": str(cluster),
        "minorVersions": skew,
        "supported": 0 <= skew <= MAX_KUBELET_SKEW,
    }


def _serialize_resources(
    kubelet: Kubelet, allocatable: NodeAllocatable, serialize_ref: RefSerializer
) -> Iterator[NodeResourceJson]:
    for name, remaining in allocatable.allocatable.items():
        by, ref = _find_capacity_source(name, kubelet)
        yield {
            "resource": name,
            "capacity": allocatable.capacity[name].canonical(),
            "by": by,
            "at": serialize_ref(ref) if ref else None,
            "reserved": [
                {
                    "by": term,
                    "quantity": quantity,
                    "origin": str(ThresholdOrigin.SET if source else ThresholdOrigin.DEFAULT),
                    "at": serialize_ref(source) if source else None,
                }
                for term, quantity, source in _iter_reservations(name, kubelet, allocatable)
            ],
            "allocatable": remaining.canonical(),
        }


def _find_capacity_source(name: str, kubelet: Kubelet) -> tuple[str, FieldRef | None]:
    """Return the field that sets a capacity; for pods see `setters.go MachineInfo`."""
    node, config = kubelet.node, kubelet.configuration
    if name != PODS:
        return "capacity", _extend_ref(node.ref, "capacity", name)
    cores = node.capacity.get(CPU, ZERO).value()
    by_cores = config.pods_per_core * cores
    if config.pods_per_core > 0 and by_cores < config.max_pods:
        return "podsPerCore", _find_kubelet_field_ref(kubelet, "podsPerCore")
    if ref := _find_kubelet_field_ref(kubelet, "maxPods"):
        return "maxPods", ref
    if PODS in node.capacity:
        return "capacity", _extend_ref(node.ref, "capacity", PODS)
    return "default", None


def _iter_reservations(
    name: str, kubelet: Kubelet, allocatable: NodeAllocatable
) -> Iterator[tuple[str, str, FieldRef | None]]:
    """Yield (field, quantity, reference) for each deduction from capacity."""
    by_cpus = name == CPU and kubelet.configuration.reserved_system_cpus
    system = _RESERVED_CPUS if by_cpus else "systemReserved"
    terms = (
        ("kubeReserved", allocatable.kube_reserved, (name,)),
        (system, allocatable.system_reserved, () if by_cpus else (name,)),
        (EVICTION_HARD, allocatable.eviction_reserve, (_EVICTION_SIGNAL.get(name, name),)),
    )
    for by, amounts, path in terms:
        if amounts.get(name, ZERO).nanos:
            yield by, amounts[name].canonical(), _find_reservation_ref(kubelet, by, path)
    if name == MEMORY and allocatable.hugepages.nanos:
        yield (
            "hugePages",
            allocatable.hugepages.canonical(),
            _extend_ref(kubelet.node.ref, "capacity"),
        )


def _find_reservation_ref(kubelet: Kubelet, by: str, path: tuple[str, ...]) -> FieldRef | None:
    if by != EVICTION_HARD:
        return _find_kubelet_field_ref(kubelet, by, *path)
    for threshold in kubelet.resources.thresholds or ():
        if threshold.is_hard and threshold.signal in path:
            return _find_threshold_ref(threshold, kubelet)
    return None


def _serialize_threshold(
    threshold: Threshold, kubelet: Kubelet, serialize_ref: RefSerializer
) -> NodeThresholdJson:
    configured = find_configured_threshold(threshold, kubelet)
    capacity = kubelet.resources.capacities.get(threshold.signal)
    fixed = threshold.value.quantity
    resolved = fixed if capacity is None else threshold.resolve(capacity)
    ref = _find_threshold_ref(threshold, kubelet)
    return {
        "signal": str(threshold.signal),
        "value": configured.text,
        "resolved": None if resolved is None else resolved.canonical(),
        "kind": "hard" if threshold.is_hard else "soft",
        "gracePeriod": format_duration(threshold.grace_period),
        "minimumReclaim": kubelet.configuration.eviction_minimum_reclaim.get(configured.signal),
        "origin": str(get_threshold_origin(configured, kubelet)),
        "copyOf": None if configured.signal is threshold.signal else str(configured.signal),
        "at": serialize_ref(ref) if ref else None,
    }


def _find_threshold_ref(threshold: Threshold, kubelet: Kubelet) -> FieldRef | None:
    """Return the field that sets or merges in a threshold, or None for a default."""
    configured = find_configured_threshold(threshold, kubelet)
    match get_threshold_origin(configured, kubelet):
        case ThresholdOrigin.SET:
            return _find_kubelet_field_ref(kubelet, configured.field, configured.signal)
        case ThresholdOrigin.MERGED:
            return _find_kubelet_field_ref(kubelet, _MERGE)
    return None


def _find_kubelet_field_ref(kubelet: Kubelet, field: str, *path: str) -> FieldRef | None:
    """Return the reference to a kubelet configuration field, or None if it is unset."""
    setting = kubelet.node.kubelet.get(field)
    return _extend_ref(setting.ref, *path) if setting else None


def _extend_ref(ref: FieldRef, *path: str) -> FieldRef:
    return FieldRef(ref.object, (*ref.path, *map(str, path)))


def _serialize_kubepods(kubelet: Kubelet) -> KubepodsJson | None:
    cgroup = kubelet.resources.kubepods
    if cgroup is None:
        return None
    return {
        "memory.max": cgroup.memory_max,
        "cpu.shares": cgroup.cpu_shares,
        "cpu.weight": cgroup.cpu_weight,
        "pids.max": cgroup.pids_max,
        "enforced": PODS_ENFORCEMENT in kubelet.configuration.enforce_node_allocatable
        and kubelet.configuration.cgroups_per_qos,
    }


_SCHEMA_VERSION: Final = 1


def build_nodes_document(clusters: Iterable[ClusterSpec]) -> NodesDocument:
    """Build the document of the profiles, with unresolved references.

    Raises:
        UsageError: There is no profile.
    """
    profiles = list(_group_profiles(clusters))
    if not profiles:
        raise UsageError(f"no node profiles are configured: {NO_PROFILE_HELP}")
    return {
        "schemaVersion": _SCHEMA_VERSION,
        "nodes": [
            {
                "clusters": names,
                "skew": _serialize_version_skew(kubelet.node.version, version),
                **_serialize_node_profile(kubelet, defer_location),
            }
            for version, kubelet, names in profiles
        ],
        "presets": [],
    }


def _group_profiles(
    clusters: Iterable[ClusterSpec],
) -> Iterator[tuple[KubernetesVersion, Kubelet, list[str]]]:
    """Yield (cluster version, kubelet, cluster names) for each distinct profile."""
    groups: dict[tuple[FieldRef, str, KubernetesVersion, Features], tuple[Kubelet, list[str]]] = {}
    for spec in clusters:
        cluster_features = resolve_features(spec.kubernetes, spec.feature_gates)
        for node in spec.nodes:
            key = (node.ref, node.name, node.version, cluster_features)
            if key not in groups:
                groups[key] = (build_cluster_kubelet(spec.name, cluster_features, node), [])
            groups[key][1].append(spec.name)
    for (_, _, _, cluster_features), (kubelet, names) in groups.items():
        yield cluster_features.requested_version, kubelet, names


def build_presets_document(presets: Presets, names: Iterable[str]) -> NodesDocument:
    """Build the document of the named presets at the default version."""
    return {
        "schemaVersion": _SCHEMA_VERSION,
        "nodes": [],
        "presets": [
            _serialize_preset(presets[name], presets.find_provider(name)) for name in names
        ],
    }


def _serialize_preset(data: Mapping[str, Json], provider: str | None) -> PresetJson:
    node = parse_node_profile(data, DEFAULT_VERSION, FieldRef(HERE, ()))
    origin = load_provider(provider) if provider else None
    size = {CPU: data["capacity"][CPU], MEMORY: data["approximate"][MEMORY]} if origin else {}
    return {
        "product": origin["product"] if origin else None,
        "versions": origin["versions"] if origin else None,
        "size": {name: quantity_from_json(value).canonical() for name, value in size.items()},
        "formula": list(origin["formula"]) if origin else [],
        "sources": list(origin["sources"]) if origin else [],
        **_serialize_node_profile(
            build_kubelet(node, resolve_features(node.version)), lambda _: None
        ),
    }
