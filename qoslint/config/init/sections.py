"""Proposals for the `kubernetes`, `nodes`, `context`, `injectors` and `remotes` keys."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple

from qoslint.config.annotated_yaml import (
    AnnotatedLine,
    comment_out,
    format_file_line,
    format_flow_value,
    is_yaml_safe,
)
from qoslint.config.init.scan import (
    RepositoryScan,
    format_label,
    format_location,
    get_list_field,
    get_text_field,
)
from qoslint.core import schema
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.k8s.api.features import SUPPORTED_VERSIONS, KubernetesVersion
from qoslint.model.clusters.cluster import Cluster
from qoslint.model.clusters.inventory import InventoryItem
from qoslint.model.injection.injectors import load_injectors
from qoslint.model.manifests.objects import KubeObject, as_mapping, as_str
from qoslint.model.nodes.kubelet_sources import (
    KUBELET_SOURCE_READERS,
    KubeletSource,
    find_kubelet_sources,
    read_kubelet_sources,
)
from qoslint.model.nodes.presets import find_instance_preset
from qoslint.render.discovery.layout import is_testdata
from qoslint.render.records import normalize_repo_url
from qoslint.source.document import Document
from qoslint.source.edit.splices import format_scalar
from qoslint.source.locations import locate_field
from qoslint.source.worktree import MANIFEST_SUFFIXES

_SERVER_SET_FIELDS = ("uid", "resourceVersion")


class ExportedFile(NamedTuple):
    """A file exported from a live cluster, to be read as context but not checked."""

    file: str
    reason: str


def detect_exported_files(scan: RepositoryScan) -> Iterator[ExportedFile]:
    """Yield the files that contain only admission context with server-set metadata."""
    by_file: dict[str, list[InventoryItem]] = {}
    for item in scan.inventory.items:
        by_file.setdefault(item.object.file, []).append(item)
    for file, items in by_file.items():
        if is_yaml_safe(file) and all(map(_is_exported, items)):
            first = items[0].object
            field = next(key for key in _SERVER_SET_FIELDS if key in first.metadata)
            reason = (
                f"{format_location(first, ('metadata', field))}: {field} is what an API server "
                "writes"
            )
            yield ExportedFile(file, f"{reason}, so it is exported")


def build_context_lines(
    assigned: list[ExportedFile], unassigned: list[ExportedFile], indent: str
) -> Iterator[AnnotatedLine]:
    """Yield a cluster's `context` list, with the `unassigned` files commented out."""
    caveat = "from which cluster, nothing tells"
    lines = [
        AnnotatedLine(f"{indent}context:", "what exists in the cluster and is not checked"),
        *(
            AnnotatedLine(f"{indent}  - {format_scalar(export.file)}", export.reason)
            for export in assigned
        ),
        *(
            AnnotatedLine(
                f"{indent}  - {format_scalar(export.file)}",
                f"{export.reason}; {caveat}",
                enabled=False,
            )
            for export in unassigned
        ),
    ]
    if assigned:
        yield from lines
    elif unassigned:
        yield from comment_out(lines)


def _is_exported(item: InventoryItem) -> bool:
    has_server_field = any(field in item.object.metadata for field in _SERVER_SET_FIELDS)
    return item.is_supporting and has_server_field and not item.object.is_rendered


def build_injector_lines(clusters: Iterable[Cluster]) -> Iterator[AnnotatedLine]:
    """Yield the `injectors` list, commented out because sidecar sizes are unverified."""
    requests: dict[str, str] = {}
    for product, requester in _find_injection_requests(clusters):
        requests.setdefault(product, requester)
    names = [
        injector.name for injector in load_injectors().values() if injector.product in requests
    ]
    if names:
        summary = "; ".join(
            f"{requester} asks for {product}" for product, requester in requests.items()
        )
        reason = (
            f"{summary}; list what the cluster has, in its order, if its sizes are the usual ones"
        )
        yield AnnotatedLine(f"injectors: {format_flow_value(names)}", reason, enabled=False)


def _find_injection_requests(clusters: Iterable[Cluster]) -> Iterator[tuple[str, str]]:
    """Yield (product, workload description) for each request for injection."""
    products = {injector.product for injector in load_injectors().values()}
    for cluster in clusters:
        for workload in cluster.workloads:
            obj = workload.object
            for injector in cluster.webhooks.plan_injection(
                workload, cluster.resolve_namespace(obj)
            ).unknown:
                if injector.mutator in products:
                    yield injector.mutator, f"{format_location(obj)}: {format_label(obj)}"


_MAX_NODES = 20
_KUBECTL_HINT = (
    "`kubectl get nodes -o json | qoslint nodes --from -` prints the profiles of a cluster"
)


class ProposedNode(NamedTuple):
    """A proposed entry of the `nodes` list."""

    text: str
    reason: str
    file: str
    name: str
    enabled: bool


def detect_nodes(scan: RepositoryScan) -> Sequence[ProposedNode]:
    """Propose nodes from profile files, instance types and kubelet configurations."""
    by_text = {node.text: node for node in _find_node_candidates(scan)}
    return list(by_text.values())[:_MAX_NODES]


def build_node_lines(entries: Sequence[ProposedNode], indent: str = "") -> Iterator[AnnotatedLine]:
    """Yield a `nodes` list, or a commented-out example if there are no entries."""
    if not entries:
        profile = format_flow_value(
            [{"name": "worker", "capacity": {"cpu": "4", "memory": "16Gi"}}]
        )
        reason = (
            f"no file tells what the nodes have, without which there are no scores: {_KUBECTL_HINT}"
        )
        yield AnnotatedLine(f"{indent}nodes: {profile}", reason, enabled=False)
        return
    lines = [
        AnnotatedLine(f"{indent}nodes:", "scores and rankings are computed on each of them"),
        *(
            AnnotatedLine(f"{indent}  - {entry.text}", entry.reason, entry.enabled)
            for entry in entries
        ),
    ]
    yield from lines if any(entry.enabled for entry in entries) else comment_out(lines)


def _find_node_candidates(scan: RepositoryScan) -> Iterator[ProposedNode]:
    for document in scan.kindless_documents:
        yield from _detect_profile_file(document)
    for source, document in _list_kubelet_sources(scan):
        yield from _propose_source_nodes(source, document)


def _detect_profile_file(document: Document) -> Iterator[ProposedNode]:
    file = document.source.path
    data = as_mapping(document.data)
    if not {"name", "capacity"} <= data.keys() or not file.endswith(MANIFEST_SUFFIXES):
        return
    if (
        document.number == 0
        and is_yaml_safe(file)
        and not [*schema.validate_json(data, "node-profile")]
    ):
        name = as_str(data.get("name"))
        yield ProposedNode(
            format_scalar(file),
            f"{format_file_line(file, 1)}: the node profile {name}",
            file,
            name,
            True,
        )


def _list_kubelet_sources(scan: RepositoryScan) -> Iterator[tuple[KubeletSource, Document]]:
    candidates: Iterable[KubeObject] = (
        obj for key in KUBELET_SOURCE_READERS for obj in scan.inventory.by_kind.get(key, ())
    )
    for obj in candidates:
        if not is_testdata(obj.file):
            yield from ((source, obj.document) for source in read_kubelet_sources(obj))
    for document in scan.kindless_documents:
        yield from ((source, document) for source in find_kubelet_sources(document))


def _propose_source_nodes(source: KubeletSource, document: Document) -> Iterator[ProposedNode]:
    """Yield presets for the source's instance types, or else a placeholder profile."""
    file = document.source.path
    path = (*source.ref.object.root, *source.ref.path)
    line = None if document.source.rendered else locate_field(document, path)[0].start.line
    location = format_file_line(file, line)
    has_preset = False
    for instance_type in source.instance_types:
        if preset := find_instance_preset(instance_type):
            has_preset = True
            caveat = "; its kubelet's fields are not in it" if source.fields else ""
            reason = (
                f"{location}: {source.name} names {instance_type}, of which there is a "
                f"profile{caveat}"
            )
            yield ProposedNode(format_scalar(preset), reason, file, source.node_group, True)
    if has_preset or not (source.fields or source.instance_types):
        return
    name = source.node_group or posixpath.splitext(posixpath.basename(file))[0] or "worker"
    if is_yaml_safe(name, file):
        configured = {} if document.source.rendered else {"kubeletConfig": file}
        capacity = {"capacity": {"memory": "16Gi"}}
        profile = format_flow_value({"name": name, **capacity, **configured})
        reason = f"{location}: {source.name} does not say what its nodes have; {_KUBECTL_HINT}"
        yield ProposedNode(profile, reason, file, source.node_group, False)


def build_remote_lines(scan: RepositoryScan) -> Iterator[AnnotatedLine]:
    """Yield the `remotes` mapping for the URLs assumed to be this repository."""
    assumed = " ".join(notice.message for notice in scan.discovery.assumptions)
    lines: dict[str, AnnotatedLine] = {}
    for obj in scan.hint_objects:
        for url, path in _list_repository_urls(obj):
            if is_yaml_safe(url) and f"'{url}' is taken for this repository" in assumed:
                reason = (
                    f"{format_location(obj, path)}: all that {format_label(obj)} and others name "
                    "there is here"
                )
                lines.setdefault(
                    normalize_repo_url(url), AnnotatedLine(f"  {format_scalar(url)}: .", reason)
                )
    if lines:
        yield AnnotatedLine("remotes:", "what is taken from such an address is read here")
        yield from lines.values()


def _list_repository_urls(obj: KubeObject) -> Iterator[tuple[str, FieldPath]]:
    if obj.kind == "GitRepository":
        yield get_text_field(obj, "spec", "url"), ("spec", "url")
    if obj.kind == "Application":
        yield get_text_field(obj, "spec", "source", "repoURL"), ("spec", "source", "repoURL")
        for index, source in enumerate(get_list_field(obj, "spec", "sources")):
            path: FieldPath = ("spec", "sources", index, "repoURL")
            yield as_str(as_mapping(source).get("repoURL")), path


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


class DetectedVersion(NamedTuple):
    """A Kubernetes minor version and its source."""

    version: str
    reason: str
    file: str
    name: str
    """The name of the declaring object; may be empty."""


def detect_versions(scan: RepositoryScan) -> Iterator[DetectedVersion]:
    """Yield the Kubernetes versions named by provisioning and upgrade manifests."""
    for obj in scan.hint_objects:
        path = _VERSION_FIELDS.get((obj.group, obj.kind))
        if path and (version := _extract_minor_version(get_text_field(obj, *map(str, path)))):
            reason = f"{format_location(obj, path)}: {format_label(obj)} has {version}"
            yield DetectedVersion(version, reason, obj.file, obj.name)
    for document in scan.kindless_documents:
        yield from _detect_talos_versions(document)


def build_version_line(detected: list[DetectedVersion], indent: str = "") -> AnnotatedLine:
    """Return the `kubernetes` line, enabled only for a single, supported version."""
    versions = sorted({entry.version for entry in detected}, key=KubernetesVersion.parse)
    if not versions:
        reason = "no file tells: `kubectl version` prints it as Server Version; 1.36 is assumed"
        return AnnotatedLine(f'{indent}kubernetes: "1.36"', reason, enabled=False)
    first = detected[0]
    if len(versions) > 1:
        conflicting = next(entry for entry in detected if entry.version != first.version)
        reason = (
            f"which one it is, nothing tells: {first.reason}, and {conflicting.reason}; 1.36 is "
            "assumed"
        )
        return AnnotatedLine(f'{indent}kubernetes: "{versions[-1]}"', reason, enabled=False)
    if KubernetesVersion.parse(versions[0]) not in SUPPORTED_VERSIONS:
        reason = (
            f"{first.reason}, but {SUPPORTED_VERSIONS[0]} to {SUPPORTED_VERSIONS[-1]} are "
            "computed; 1.36 is assumed"
        )
        return AnnotatedLine(f'{indent}kubernetes: "{versions[0]}"', reason, enabled=False)
    return AnnotatedLine(f'{indent}kubernetes: "{versions[0]}"', first.reason)


def _detect_talos_versions(document: Document) -> Iterator[DetectedVersion]:
    for path in _TALOS_VERSION_FIELDS:
        value = get_at_path(document.data, path)
        if isinstance(value, str) and (version := _extract_minor_version(value)):
            file = document.source.path
            line = locate_field(document, path)[0].start.line
            yield DetectedVersion(
                version,
                f"{format_file_line(file, line)}: {format_field_path(path)} has {version}",
                file,
                "",
            )


def _extract_minor_version(text: str) -> str:
    match = _VERSION.fullmatch(text)
    return match[1] if match else ""
