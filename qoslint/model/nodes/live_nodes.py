"""Import of node profiles from the nodes of a live cluster.

`kubectl get nodes -o json` supplies capacities, labels, taints and versions. `kubectl get --raw
/api/v1/nodes/NODE/proxy/configz` supplies the kubelet configuration.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from qoslint.core.errors import UsageError
from qoslint.core.schema import Json
from qoslint.core.span import get_at_path
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE, MEMORY
from qoslint.k8s.api.quantity import Quantity, QuantityError, quantity_from_json
from qoslint.model.manifests.objects import as_list, as_mapping, as_str, as_str_map
from qoslint.model.nodes.kubelet_flags import KUBELET_FLAGS
from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.splices import format_block

_CONFIGZ_KEY = "kubeletconfig"
_POOL_LABELS = (
    "karpenter.sh/nodepool",
    "eks.amazonaws.com/nodegroup",
    "alpha.eksctl.io/nodegroup-name",
    "cloud.google.com/gke-nodepool",
    "kubernetes.azure.com/agentpool",
    "node.kubernetes.io/instance-type",
)
"""The labels to name a profile after, in order of preference."""
_UNIQUE_LABEL_SUFFIXES = ("hostname", "instance-id", "node-id", "node-name", "nodeName")
_TRANSIENT_TAINT_PREFIXES = (
    "node.kubernetes.io/",
    "node.cloudprovider.kubernetes.io/",
    "ToBeDeletedByClusterAutoscaler",
    "DeletionCandidateOfClusterAutoscaler",
)
"""Taints that reflect the state of a node rather than its type."""
_VARYING_RESOURCES = (MEMORY, EPHEMERAL_STORAGE)
"""Capacities that vary slightly between machines of one type."""
_WITHHELD_BY_DEFAULT = 100 * 2**20
"""Bytes of memory that the default hard threshold keeps free, if nothing is reserved."""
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


class _LiveNode(NamedTuple):
    """A node's attributes, split into those `common` to its type and `varying` capacities."""

    name: str
    common: Mapping[str, Json]
    varying: Mapping[str, Quantity]
    has_custom_reservation: bool
    """Whether allocatable memory differs from what the Kubernetes defaults give."""


def import_node_profiles(documents: Iterable[Json]) -> ImportedProfiles:
    """Build one profile per type of node in `documents`.

    Each document is a node list, a node, or a `/configz` response that applies to all nodes.

    Raises:
        NodeImportError: There is no node, an invalid capacity, or more than one `/configz`.
    """
    mappings = [as_mapping(document) for document in documents]
    configs = [
        as_mapping(document[_CONFIGZ_KEY]) for document in mappings if _CONFIGZ_KEY in document
    ]
    nodes = [_parse_node(node) for document in mappings for node in _iter_nodes(document)]
    if len(configs) > 1:
        raise NodeImportError(
            f"Found {len(configs)} kubelet configurations; pass one at a time, with its nodes."
        )
    if not nodes:
        missing = "/configz output has no node capacity" if configs else "No nodes found"
        raise NodeImportError(f"{missing}; pass the output of `kubectl get nodes -o json`.")
    kubelet = {"kubelet": _extract_kubelet_fields(configs[0])} if configs else {}
    by_attributes: dict[str, list[_LiveNode]] = {}
    for node in nodes:
        by_attributes.setdefault(json.dumps(node.common, sort_keys=True), []).append(node)
    groups = list(by_attributes.values())
    names = list(_name_groups(groups))
    return ImportedProfiles(
        tuple(
            {"name": name, **_build_profile(group), **kubelet}
            for name, group in zip(names, groups, strict=True)
        ),
        () if configs else tuple(_build_notes(names, groups)),
    )


def format_profiles_yaml(imported: ImportedProfiles) -> str:
    """Format the profiles as the config's `nodes` list, with the notes as comments.

    Raises NodeImportError for text that cannot be written as YAML.
    """
    lines = [f"# {' '.join(note.split())}" for note in imported.notes]
    lines.append("nodes:")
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
    labels = as_str_map(get_at_path(node, ("metadata", "labels")))
    common: dict[str, Json] = {
        "version": as_str(info.get("kubeletVersion")),
        "os": as_str(info.get("operatingSystem")),
        "capacity": {
            key: str(size) for key, size in capacity.items() if key not in _VARYING_RESOURCES
        },
        "labels": {
            key: value for key, value in labels.items() if not key.endswith(_UNIQUE_LABEL_SUFFIXES)
        },
        "taints": list(_parse_taints(as_list(get_at_path(node, ("spec", "taints"))))),
    }
    return _LiveNode(
        name,
        {key: value for key, value in common.items() if value},
        {key: capacity[key] for key in _VARYING_RESOURCES if key in capacity},
        _has_custom_reservation(
            capacity[MEMORY], get_at_path(node, ("status", "allocatable", MEMORY))
        ),
    )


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
        if is_standard or quantity.nanos:
            yield name, quantity


def _parse_taints(reported: Iterable[object]) -> Iterator[Json]:
    for entry in reported:
        taint = {key: as_str(as_mapping(entry).get(key)) for key in ("key", "value", "effect")}
        if taint["key"] and not taint["key"].startswith(_TRANSIENT_TAINT_PREFIXES):
            yield {key: value for key, value in taint.items() if value}


def _has_custom_reservation(capacity: Quantity, allocatable: object) -> bool:
    if not isinstance(allocatable, str):
        return False
    try:
        allocatable_memory = quantity_from_json(allocatable)
    except QuantityError:
        return False
    return capacity.value() - allocatable_memory.value() != _WITHHELD_BY_DEFAULT


def _name_groups(groups: Iterable[list[_LiveNode]]) -> Iterator[str]:
    name_counts: dict[str, int] = {}
    for first, *_ in groups:
        labels = as_mapping(first.common.get("labels"))
        name = next((as_str(labels[pool]) for pool in _POOL_LABELS if labels.get(pool)), first.name)
        name_counts[name] = name_counts.get(name, 0) + 1
        yield name if name_counts[name] == 1 else f"{name}-{name_counts[name]}"


def _build_profile(group: list[_LiveNode]) -> dict[str, Json]:
    """Build unnamed profile data, using the minimum of each varying capacity."""
    minimums = {
        key: min((node.varying[key] for node in group if key in node.varying), key=_get_nanos)
        for key in _VARYING_RESOURCES
        if any(key in node.varying for node in group)
    }
    max_memory = max((node.varying[MEMORY] for node in group), key=_get_nanos)
    profile: dict[str, Json] = dict(group[0].common)
    capacity = {
        **as_mapping(profile.get("capacity")),
        **{key: str(minimums[key]) for key in minimums},
    }
    profile["capacity"] = capacity
    profile["count"] = len(group)
    if _get_nanos(max_memory) > _get_nanos(minimums[MEMORY]):
        source = f"capacity of {len(group)} nodes, including {group[0].name}"
        profile["approximate"] = {"source": source, MEMORY: str(max_memory)}
    return profile


def _get_nanos(quantity: Quantity) -> int:
    return quantity.nanos


def _build_notes(names: Iterable[str], groups: Iterable[list[_LiveNode]]) -> Iterator[str]:
    for name, group in zip(names, groups, strict=True):
        if any(node.has_custom_reservation for node in group):
            yield (
                f"The kubelet of {name} has non-default reservations; add its configuration from "
                f"`kubectl get --raw /api/v1/nodes/{group[0].name}/proxy/configz`."
            )


def _extract_kubelet_fields(config: Mapping[str, object]) -> dict[str, Json]:
    """Return the relevant, non-empty fields of a `/configz` response.

    `evictionHard` is always set: `/configz` omits it if empty, but a profile would get the
    defaults.
    """
    reported = {
        key: config[key]
        for key in sorted(_RELEVANT_KUBELET_FIELDS)
        if config.get(key) not in (None, "")
    }
    return {"evictionHard": {}, **reported}
