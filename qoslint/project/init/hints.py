"""Configuration inferred from a repository's files: versions, nodes, exports and injectors."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import groupby
from types import MappingProxyType
from typing import Literal, NamedTuple

from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.inventory import Inventory, InventoryItem
from qoslint.cluster.mutation.injectors import load_injectors
from qoslint.cluster.nodes.kubelet_sources import KUBELET_SOURCE_READERS, read_kubelet_sources
from qoslint.cluster.nodes.presets import find_instance_preset
from qoslint.core.fields import as_mapping, as_str
from qoslint.core.schema import validate_json
from qoslint.core.span import FieldPath, get_at_path
from qoslint.discovery.result import Discovery
from qoslint.renderers.parsing import UnreadReason
from qoslint.source.document import Route, load_yaml
from qoslint.source.files.encoding import NotTextError, decode_text
from qoslint.source.files.worktree import UnreadableFileError, WorkTree
from qoslint.source.syntax.loader import YamlError

_VERSION_FIELDS: Mapping[tuple[str, str], FieldPath] = MappingProxyType(
    {
        ("eksctl.io", "ClusterConfig"): ("metadata", "version"),
        ("kubeadm.k8s.io", "ClusterConfiguration"): ("kubernetesVersion",),
        ("kops.k8s.io", "Cluster"): ("spec", "kubernetesVersion"),
        ("k0sctl.k0sproject.io", "Cluster"): ("spec", "k0s", "version"),
        ("upgrade.cattle.io", "Plan"): ("spec", "version"),
    }
)
"""Version fields by (group, kind). Cluster API is omitted: it describes other clusters."""

_TALOS_VERSION_FIELDS: tuple[FieldPath, ...] = (
    ("machine", "kubelet", "image"),
    ("kubernetesVersion",),
)
"""Version fields of Talos machine configurations and of talhelper."""

_VERSION = re.compile(r"(?:.*:)?v?([0-9]{1,4}\.[0-9]{1,4})(?:[.+@-].*)?")


class Hint(NamedTuple):
    """A value for a configuration key, with the route and name of the object that suggests it."""

    key: Literal["kubernetes", "nodes", "context"]
    value: str
    route: Route
    name: str = ""
    is_path: bool = False


def find_hints(tree: WorkTree, discovery: Discovery, inventory: Inventory) -> Iterator[Hint]:
    """Yield hints from provisioning manifests, node profiles and exports of live clusters."""
    for obj in inventory.non_workloads:
        route = obj.document.source.route
        if path := _VERSION_FIELDS.get((obj.group, obj.kind)):
            yield from _find_versions(obj.data, [path], route, obj.name)
        if (obj.group, obj.kind) in KUBELET_SOURCE_READERS:
            for source in read_kubelet_sources(obj):
                for preset in filter(None, map(find_instance_preset, source.instance_types)):
                    yield Hint("nodes", preset, route, obj.name)
    kindless = {document.source.path for document in inventory.kindless}
    for file in sorted(kindless.union(discovery.skipped.get(UnreadReason.NO_KIND, ()))):
        with contextlib.suppress(UnreadableFileError, NotTextError, YamlError):
            yield from _find_file_hints(file, decode_text(tree.read(file)))
    for file, items in groupby(inventory.items, key=lambda item: item.object.file):
        if all(map(_is_exported, items)):
            yield Hint("context", file, Route(file), is_path=True)


def _find_file_hints(file: str, text: str) -> Iterator[Hint]:
    if any(word in text for word in ("capacity", "kubelet", "kubernetesVersion")):
        data = as_mapping(load_yaml(text))
        yield from _find_versions(data, _TALOS_VERSION_FIELDS, Route(file), "")
        if "capacity" in data and not [*validate_json(data, "node-profile")]:
            yield Hint("nodes", file, Route(file), as_str(data.get("name")), is_path=True)


def _find_versions(
    data: object, paths: Iterable[FieldPath], route: Route, name: str
) -> Iterator[Hint]:
    for path in paths:
        if match := _VERSION.fullmatch(as_str(get_at_path(data, path))):
            yield Hint("kubernetes", match[1], route, name)


def _is_exported(item: InventoryItem) -> bool:
    return item.is_supporting and item.object.is_exported


def find_requested_injectors(clusters: Iterable[Cluster]) -> list[str]:
    """Return the names of the built-in injectors that some workload asks for."""
    products: set[str] = set()
    for cluster in clusters:
        for workload in cluster.workloads:
            namespace = cluster.resolve_namespace(workload.object)
            plan = cluster.webhooks.plan_injection(workload, namespace)
            products.update(mutation.mutator for mutation in plan.unknown)
    known = (item for item in load_injectors().values() if item.containers)
    return [item.name for item in known if item.product in products]
