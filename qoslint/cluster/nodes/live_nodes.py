"""Import of node profiles from the nodes of a live cluster.

`kubectl get nodes -o json` supplies capacities, labels, taints and versions. `kubectl get --raw
/api/v1/nodes/NODE/proxy/configz` supplies the kubelet configuration.

Nodes that differ only in their names and by a little memory become one profile. Without `/configz`,
the reservations are inferred from what is not allocatable:

    capacity 8000Mi, allocatable 7400Mi     600Mi is withheld
    default evictionHard of 100Mi           kubeReserved: {memory: 500Mi}
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import NamedTuple

from qoslint.cluster.nodes.kubelet import TYPE_META
from qoslint.cluster.nodes.kubelet_flags import KUBELET_FLAGS
from qoslint.cluster.nodes.profile import MAX_COUNT_HINT
from qoslint.core.errors import UsageError
from qoslint.core.fields import as_list, as_mapping, as_str, as_string_map
from qoslint.core.schema import Json
from qoslint.core.span import get_at_path
from qoslint.k8s.api.features import DEFAULT_VERSION, Features, KubernetesVersion, resolve_features
from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE, MEMORY, is_hugepage
from qoslint.k8s.api.quantity import (
    NANOS_PER_UNIT,
    Quantity,
    QuantityError,
    QuantityFormat,
    quantity_from_json,
    quantity_from_nanos,
)
from qoslint.k8s.kubelet.config import KubeletConfigurationError, decode_kubelet_configuration
from qoslint.k8s.kubelet.thresholds import Signal, get_default_eviction_hard, parse_threshold_config
from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.splices import format_block

_CONFIGZ_KEY = "kubeletconfig"
POOL_LABELS = (
    "karpenter.sh/nodepool",
    "eks.amazonaws.com/nodegroup",
    "alpha.eksctl.io/nodegroup-name",
    "cloud.google.com/gke-nodepool",
    "kubernetes.azure.com/agentpool",
    "doks.digitalocean.com/node-pool",
    "kops.k8s.io/instancegroup",
)
_NAME_LABELS = (*POOL_LABELS, "node.kubernetes.io/instance-type")
"""The labels to name a profile after, in order of preference."""
_UNIQUE_LABEL_SUFFIXES = ("hostname", "instance-id", "node-id", "node-name", "nodeName")
_TRANSIENT_TAINT_PREFIXES = (
    "node.kubernetes.io/",
    "node.cloudprovider.kubernetes.io/",
    "karpenter.sh/disrupt",
    "karpenter.sh/unregistered",
    "ToBeDeletedByClusterAutoscaler",
    "DeletionCandidateOfClusterAutoscaler",
)
"""Taints that reflect the state of a node rather than its type."""
_VARYING_RESOURCES = (MEMORY, EPHEMERAL_STORAGE)
"""Capacities that vary slightly between machines of one type."""
_EVICTION_SIGNALS = {MEMORY: Signal.MEMORY, EPHEMERAL_STORAGE: Signal.NODEFS}
_RESERVATION_STEP = 2**24 * NANOS_PER_UNIT
"""16Mi in billionths. Percentage thresholds make memory reservations vary slightly in a pool."""
_RELEVANT_KUBELET_FIELDS = frozenset(flag.field for flag in KUBELET_FLAGS.values()) | {
    "evictionHard",
    "memoryReservationPolicy",
    "memorySwap",
    "memoryThrottlingFactor",
    "mergeDefaultEvictionSettings",
    "reservedMemory",
    "shutdownGracePeriod",
    "shutdownGracePeriodCriticalPods",
    "singleProcessOOMKill",
}
"""The fields that affect QoS classes, eviction and reservations."""


class NodeImportError(UsageError):
    """Unusable node data. The message is a full sentence."""


class ImportedProfiles(NamedTuple):
    """Profile data in the node-profile schema, with notes on missing information."""

    profiles: tuple[Json, ...]
    notes: tuple[str, ...]
    kubernetes: str | None = None
    """The minor version of the newest kubelet, which that of the API server cannot be below."""
    members: tuple[tuple[str, ...], ...] = ()
    """The names of the nodes of each profile."""


class _LiveNode(NamedTuple):
    """A node's attributes, split into those `common` to its type and `varying` capacities."""

    name: str
    common: Mapping[str, Json]
    varying: Mapping[str, Quantity]
    withheld: Mapping[str, int]
    """Billionths of CPU, memory and storage that reservations and hard thresholds deduct."""


def import_node_profiles(documents: Iterable[Json], default_name: str = "") -> ImportedProfiles:
    """Build one profile per type of node in `documents`.

    Each document is a node list, a node, or a `/configz` response that applies to all nodes.
    A profile that no label names gets `default_name`, or else the name of its first node.

    Raises:
        NodeImportError: There is no node, an invalid capacity, or more than one `/configz`.
    """
    configs: list[Mapping[str, object]] = []
    nodes: list[_LiveNode] = []
    for document in map(as_mapping, documents):
        if _CONFIGZ_KEY in document:
            configs.append(as_mapping(document[_CONFIGZ_KEY]))
        nodes += map(_parse_node, _iter_nodes(document))
    if len(configs) > 1:
        raise NodeImportError(
            f"Found {len(configs)} kubelet configurations; pass one at a time, with its nodes."
        )
    if not nodes:
        missing = "/configz output has no node capacity" if configs else "No nodes found"
        raise NodeImportError(f"{missing}; pass the output of `kubectl get nodes -o json`.")

    groups = _group_by_type(nodes)
    profiles, notes = [], []
    for name, group in zip(_name_groups(groups, default_name), groups, strict=True):
        profile = {"name": name, **_build_profile(group)}
        if configs:
            profile["kubelet"] = _extract_kubelet_fields(configs[0], _find_newest_version(group))
        elif inferred := _infer_kubelet_fields(group):
            profile["kubelet"] = inferred
            notes.append(
                f"The kubelet fields of {name} are inferred from allocatable. For exact values, "
                f"add `kubectl get --raw /api/v1/nodes/{group[0].name}/proxy/configz`."
            )
        profiles.append(profile)
    version = _find_newest_version(nodes)
    members = tuple(tuple(node.name for node in group) for group in groups)
    return ImportedProfiles(
        tuple(profiles), tuple(notes), str(version) if version else None, members
    )


def _group_by_type(nodes: Iterable[_LiveNode]) -> list[list[_LiveNode]]:
    groups: dict[str, list[_LiveNode]] = {}
    for node in nodes:
        reserved = node.withheld.get(CPU), node.withheld.get(MEMORY, 0) // _RESERVATION_STEP
        groups.setdefault(json.dumps((node.common, reserved), sort_keys=True), []).append(node)
    return list(groups.values())


def _find_newest_version(nodes: Iterable[_LiveNode]) -> KubernetesVersion | None:
    versions = []
    for node in nodes:
        with suppress(ValueError):
            versions.append(KubernetesVersion.parse(as_str(node.common.get("version"))))
    return max(versions, default=None)


def format_profiles_yaml(imported: ImportedProfiles) -> str:
    """Format the profiles as the config's `nodes` list, with the notes as comments.

    Raises NodeImportError for text that cannot be written as YAML.
    """
    lines = [f"# {' '.join(note.split())}" for note in imported.notes]
    if imported.kubernetes:
        lines.append(f'kubernetes: "{imported.kubernetes}"')
    lines += [MAX_COUNT_HINT, "nodes:"]
    try:
        for profile in imported.profiles:
            first, *others = format_block(profile, 4, 2)
            lines += [f"  - {first.lstrip()}", *others]
    except UnsafeEditError as error:
        raise NodeImportError("The nodes contain unprintable characters.") from error
    return "\n".join(lines) + "\n"


def _iter_nodes(document: Mapping[str, object]) -> Iterator[Mapping[str, object]]:
    items = as_list(document.get("items")) if "items" in document else [document]
    for item in items:
        if isinstance(get_at_path(item, ("status", "capacity")), dict):
            yield as_mapping(item)


def _parse_node(node: Mapping[str, object]) -> _LiveNode:
    name = as_str(get_at_path(node, ("metadata", "name")))
    capacity = dict(_parse_capacity(name, as_mapping(get_at_path(node, ("status", "capacity")))))
    if MEMORY not in capacity:
        raise NodeImportError(f"The node {name!r} reports no memory in status.capacity.")
    info = as_mapping(get_at_path(node, ("status", "nodeInfo")))
    labels = as_string_map(get_at_path(node, ("metadata", "labels")))
    fixed = {key: str(size) for key, size in capacity.items() if key not in _VARYING_RESOURCES}
    shared = {key: text for key, text in labels.items() if not key.endswith(_UNIQUE_LABEL_SUFFIXES)}
    common: dict[str, Json] = {
        "version": as_str(info.get("kubeletVersion")),
        "os": as_str(info.get("operatingSystem")),
        "capacity": fixed,
        "labels": shared,
        "taints": list(_parse_taints(as_list(get_at_path(node, ("spec", "taints"))))),
    }
    varying = {key: capacity[key] for key in _VARYING_RESOURCES if key in capacity}
    allocatable = as_mapping(get_at_path(node, ("status", "allocatable")))
    withheld = dict(_compute_withheld(capacity, allocatable))
    return _LiveNode(name, _drop_empty(common), varying, withheld)


def _drop_empty(fields: Mapping[str, Json]) -> dict[str, Json]:
    return {key: value for key, value in fields.items() if value}


def _parse_capacity(node: str, reported: Mapping[str, object]) -> Iterator[tuple[str, Quantity]]:
    for name, value in reported.items():
        is_standard = name in ("cpu", "pods", *_VARYING_RESOURCES)
        if not (is_standard or name.startswith("hugepages-") or "/" in name):
            continue
        try:
            quantity = quantity_from_json(value)
        except QuantityError as error:
            raise NodeImportError(
                f"Node {node!r} has an invalid {name} capacity: {value!r}."
            ) from error
        # A node lists every hugepage size and every device that it ever had, even with none left.
        if is_standard or quantity.nanos:
            yield name, quantity


def _parse_taints(reported: Iterable[object]) -> Iterator[Json]:
    for entry in reported:
        taint = {key: as_str(as_mapping(entry).get(key)) for key in ("key", "value", "effect")}
        if taint["key"] and not taint["key"].startswith(_TRANSIENT_TAINT_PREFIXES):
            yield _drop_empty(taint)


def _compute_withheld(
    capacity: Mapping[str, Quantity], allocatable: Mapping[str, object]
) -> Iterator[tuple[str, int]]:
    # Hugepages are also subtracted from allocatable memory, but the profile lists them itself.
    hugepages = sum(size.nanos for name, size in capacity.items() if is_hugepage(name))
    for name in (CPU, *_VARYING_RESOURCES):
        if name in capacity and allocatable.get(name) is not None:
            with suppress(QuantityError):
                withheld = capacity[name].nanos - quantity_from_json(allocatable[name]).nanos
                yield name, max(0, withheld - (hugepages if name == MEMORY else 0))


def _infer_kubelet_fields(group: list[_LiveNode]) -> dict[str, Json]:
    """Return kubelet fields that reproduce the allocatable resources of the smallest node.

    A Node shows only the sum of its reservations and hard threshold. The default threshold is
    assumed unless the sum is below it.
    """
    defaults = get_default_eviction_hard(group[0].common.get("os", "linux"))
    reserved: dict[str, str] = {}
    lowered: dict[str, str] = {}
    for resource in group[0].withheld:
        node = _find_smallest_node(group, resource)
        withheld = node.withheld[resource]
        signal = _EVICTION_SIGNALS.get(resource)
        unit = QuantityFormat.BINARY_SI if signal else QuantityFormat.DECIMAL_SI
        threshold = 0
        if signal:
            default = parse_threshold_config({signal: defaults[signal]})[0]
            threshold = default.resolve(node.varying[resource].value()).nanos
        if withheld > threshold:
            reserved[resource] = str(quantity_from_nanos(withheld - threshold, unit))
        elif withheld < threshold:
            lowered[str(signal)] = str(quantity_from_nanos(withheld, unit)) if withheld else "0%"

    fields: dict[str, Json] = {"kubeReserved": reserved} if reserved else {}
    if lowered:
        # evictionHard replaces all defaults, so the unchanged ones must be repeated.
        fields["evictionHard"] = {str(signal): text for signal, text in defaults.items()} | lowered
    return fields


def _find_smallest_node(group: Iterable[_LiveNode], resource: str) -> _LiveNode:
    """Return the node with the least of a resource; for CPU, which is equal, the least memory."""
    reporting = [node for node in group if resource in node.withheld]
    return min(reporting, key=lambda node: node.varying.get(resource, node.varying[MEMORY]).nanos)


def _name_groups(groups: Iterable[list[_LiveNode]], default_name: str) -> Iterator[str]:
    """Yield the pool, instance type or first node of each group, numbering repeated names."""
    counts = Counter[str]()
    for first, *_ in groups:
        labels = as_mapping(first.common.get("labels"))
        names = [as_str(labels[label]) for label in _NAME_LABELS if labels.get(label)]
        name = names[0] if names else default_name or first.name
        counts[name] += 1
        yield name if counts[name] == 1 else f"{name}-{counts[name]}"


def _build_profile(group: list[_LiveNode]) -> dict[str, Json]:
    """Build unnamed profile data, using the minimum of each varying capacity."""
    profile: dict[str, Json] = dict(group[0].common)
    capacity = dict(as_mapping(profile.get("capacity")))
    for resource in _VARYING_RESOURCES:
        if sizes := _list_capacities(group, resource):
            capacity[resource] = str(sizes[0])
    profile["capacity"] = capacity
    profile["count"] = len(group)
    memory = _list_capacities(group, MEMORY)
    if memory[-1].nanos > memory[0].nanos:
        source = f"capacity of {len(group)} nodes"
        profile["approximate"] = {"source": source, MEMORY: str(memory[-1])}
    return profile


def _list_capacities(group: Iterable[_LiveNode], resource: str) -> list[Quantity]:
    """Return the capacities of the nodes that report a resource, the smallest first."""
    sizes = [node.varying[resource] for node in group if resource in node.varying]
    return sorted(sizes, key=lambda size: size.nanos)


def _extract_kubelet_fields(
    config: Mapping[str, object], version: KubernetesVersion | None
) -> dict[str, Json]:
    """Return the relevant fields of a `/configz` response that differ from the defaults.

    `evictionHard` is always set: `/configz` omits it if empty, but a profile would get the
    defaults.
    """
    features = resolve_features(version or DEFAULT_VERSION)
    fields: dict[str, Json] = {"evictionHard": {}}
    for name in sorted(_RELEVANT_KUBELET_FIELDS):
        value = config.get(name)
        if value not in (None, "") and not _is_default(name, value, features):
            fields[name] = value
    return fields


def _is_default(name: str, value: object, features: Features) -> bool:
    try:
        with_field = decode_kubelet_configuration({**TYPE_META, name: value}, features)
    except KubeletConfigurationError:
        return False  # The profile keeps it, so that the error is reported at its line.
    return with_field == decode_kubelet_configuration(TYPE_META, features)
