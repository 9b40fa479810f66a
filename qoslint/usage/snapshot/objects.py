"""The fields of cluster objects that a snapshot may contain. No other field is written."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Sequence
from operator import attrgetter
from typing import NamedTuple

from qoslint.cluster.mutation.injectors import load_injectors
from qoslint.cluster.nodes.live_nodes import POOL_LABELS, import_node_profiles
from qoslint.cluster.nodes.placement import HOSTNAME_LABEL, WELL_KNOWN_LABELS
from qoslint.cluster.nodes.profile import MixedNodes
from qoslint.config.records import API_VERSION, POOL_KIND
from qoslint.core.fields import as_list, as_string_map, get_field, get_str
from qoslint.core.schema import Json
from qoslint.k8s.api.quantity import quantity_from_json

_CONTAINER_FIELDS = ("name", "restartPolicy", "resources.requests", "resources.limits")
_POD_FIELDS = (
    "priorityClassName",
    "runtimeClassName",
    "os",
    "resources",
    "nodeSelector",
    "affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution",
    "tolerations",
)
_OBJECT_FIELDS = {
    "Namespace": ("metadata.labels",),
    "LimitRange": ("spec.limits",),
    "ResourceQuota": ("spec.hard", "spec.scopes", "spec.scopeSelector"),
    "PriorityClass": ("value", "globalDefault", "preemptionPolicy"),
    "RuntimeClass": ("handler", "overhead", "scheduling"),
    "DaemonSet": (),  # see _build_daemon_set_spec
}
_NODE_FIELDS = (
    "spec.taints",
    "status.capacity",
    "status.allocatable",
    "status.nodeInfo.operatingSystem",
)
_LIVE_NODE_FIELDS = ("metadata.name", "metadata.labels", "status.addresses", *_NODE_FIELDS)
"""What is kept in memory, but not written."""
_IP_ADDRESS = re.compile(r"[0-9]{1,3}([.-])[0-9]{1,3}\1[0-9]{1,3}\1[0-9]{1,3}")
_ZONE_SUFFIXES = ("/zone", "/zone-id")


def reduce_object(api_version: str, kind: str, live: Json) -> Json | None:
    """Return an object with only the allowed fields, or None if it is not needed."""
    if kind == "PriorityClass" and live["metadata"]["name"].startswith("system-"):
        return None  # built in
    fields = ("metadata.name", "metadata.namespace", *_OBJECT_FIELDS[kind])
    reduced = {"apiVersion": api_version, "kind": kind, **_copy_fields(live, fields)}
    if kind == "Namespace" and (annotations := _select_injector_annotations(live)):
        reduced["metadata"]["annotations"] = annotations
    if kind == "DaemonSet":
        pod = live["spec"]["template"]["spec"]
        if selects_nodes_by_name(pod):
            return None  # Node names are often addresses, and no pool has to reserve room for it.
        reduced["spec"] = _build_daemon_set_spec(pod)
    return reduced


def _copy_fields(source: Json, fields: Iterable[str]) -> dict[str, Json]:
    copy: dict[str, Json] = {}
    for field in fields:
        *parents, last = field.split(".")
        if (value := get_field(source, *parents, last)) is not None:
            target = copy
            for parent in parents:
                target = target.setdefault(parent, {})
            target[last] = value
    return copy


def _select_injector_annotations(namespace: Json) -> dict[str, str]:
    annotations = as_string_map(get_field(namespace, "metadata", "annotations"))
    known = {
        key for injector in load_injectors().values() for key in injector.inherited_annotations
    }
    return {key: value for key, value in annotations.items() if key in known}


def selects_nodes_by_name(pod: Json) -> bool:
    """Return whether a PodSpec names its nodes. Such a DaemonSet is not among the objects."""
    placement = json.dumps(_copy_fields(pod, _POD_FIELDS))
    return "nodeName" in pod or HOSTNAME_LABEL in placement or '"matchFields"' in placement


def _build_daemon_set_spec(live_pod: Json) -> Json:
    """Return a valid spec, with placeholders for the required labels and images."""
    pod = _copy_fields(live_pod, _POD_FIELDS)
    for field in ("initContainers", "containers"):
        for container in live_pod.get(field, ()):
            reduced = {**_copy_fields(container, _CONTAINER_FIELDS), "image": "omitted"}
            pod.setdefault(field, []).append(reduced)
    labels = {"app": "omitted"}
    return {
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod},
    }


class NodePool(NamedTuple):
    """The profile of a pool, and its live nodes."""

    profile: Json
    nodes: Sequence[Json]


def build_pools(live_nodes: Iterable[Json]) -> list[NodePool]:
    """Return the pools, sorted by name. Nodes without a pool label form one if they are alike."""
    live_by_name: dict[str, Json] = {}
    by_label: dict[str, list[Json]] = {}
    for live in live_nodes:
        if get_field(live, "status", "capacity", "memory"):  # A node that is joining has none.
            node = _reduce_node(live)
            labels = node["metadata"]["labels"]
            label = next((labels[key] for key in POOL_LABELS if labels.get(key)), "")
            by_label.setdefault(label, []).append(node)
            live_by_name[live["metadata"]["name"]] = _copy_fields(live, _LIVE_NODE_FIELDS)
    groups: list[tuple[Json, Iterable[str]]] = []
    if others := by_label.pop("", None):
        imported = import_node_profiles(sorted(others, key=_node_sort_key), "node")
        groups += zip(imported.profiles, imported.members, strict=True)
    for nodes in by_label.values():
        groups.append((_build_pool_profile(nodes), [node["metadata"]["name"] for node in nodes]))
    pools = [NodePool(profile, [live_by_name[i] for i in names]) for profile, names in groups]
    return sorted(pools, key=lambda pool: pool.profile["name"])


def record_mixed_pool(pool: NodePool) -> Json | None:
    """Return the record of the resources in which a pool's nodes differ, if there are any."""
    total, largest = {}, {}
    for key in sorted({key for node in pool.nodes for key in node["status"]["capacity"]}):
        amounts = [get_field(node, "status", "allocatable", key) or 0 for node in pool.nodes]
        quantities = sorted(map(quantity_from_json, amounts), key=attrgetter("nanos"))
        if quantities[0].nanos < quantities[-1].nanos:
            total[key] = sum(quantities[1:], quantities[0]).canonical()
            largest[key] = quantities[-1].canonical()
    return _build_pool_record(pool.profile["name"], total, largest) if total else None


def record_empty_pool(profile: Json, mixed: MixedNodes | None) -> tuple[Json, Json]:
    """Return the profile and the record of a pool that has lost all its nodes.

    The record has the count, because an older qoslint rejects a profile with `count: 0`.
    """
    largest = {key: amount.canonical() for key, amount in mixed.largest.items()} if mixed else {}
    uncounted = {key: value for key, value in profile.items() if key != "count"}
    return uncounted, _build_pool_record(profile["name"], {}, largest) | {"count": 0}


def _build_pool_record(name: str, total: Json, largest: Json) -> Json:
    header = {"apiVersion": API_VERSION, "kind": POOL_KIND, "metadata": {"name": name}}
    return header | {"total": total, "largest": largest}


def _reduce_node(live: Json) -> Json:
    """Drop everything that identifies the machine or its zone, except the name."""
    addresses = as_list(get_field(live, "status", "addresses"))
    identities = {live["metadata"]["name"], *(get_str(item, "address") for item in addresses)}
    labels = {}
    for key, value in live["metadata"].get("labels", {}).items():
        if not (value in identities or _IP_ADDRESS.search(value) or key.endswith(_ZONE_SUFFIXES)):
            labels[key] = value
    metadata = {"name": live["metadata"]["name"], "labels": labels}
    return {"metadata": metadata, **_copy_fields(live, _NODE_FIELDS)}


def _build_pool_profile(nodes: list[Json]) -> Json:
    """Describe a pool by its largest node, because a pod needs to fit on only one."""
    nodes = sorted(nodes, key=_node_sort_key)
    labels: dict[str, str] = {}
    for node in nodes:
        labels.update(node["metadata"]["labels"])
    # A profile without a well-known label, such as the architecture, matches every value of it.
    for key in WELL_KNOWN_LABELS & labels.keys():
        if any(node["metadata"]["labels"].get(key) != labels[key] for node in nodes):
            del labels[key]
    largest = {**nodes[-1], "metadata": {"labels": dict(sorted(labels.items()))}}
    (profile,) = import_node_profiles([largest]).profiles
    return {**profile, "count": len(nodes)}


def _node_sort_key(node: Json) -> tuple[int, str]:
    """Order nodes without their names, so that a replaced node changes nothing."""
    unnamed = {**node, "metadata": {"labels": node["metadata"]["labels"]}}
    return quantity_from_json(node["status"]["capacity"]["memory"]).value(), json.dumps(unnamed)
