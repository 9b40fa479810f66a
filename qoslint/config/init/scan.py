"""The repository contents that `qoslint init` draws its conclusions from."""

from __future__ import annotations

from collections.abc import Container, Iterator
from dataclasses import dataclass
from functools import cached_property

from qoslint.config.annotated_yaml import format_file_line
from qoslint.core.findings import FieldPart
from qoslint.core.span import FieldPath, get_at_path
from qoslint.model.clusters.inventory import Inventory
from qoslint.model.clusters.members import ClusterMembers
from qoslint.model.manifests.objects import KubeObject, as_list, as_str, iter_objects
from qoslint.render.discovery.layout import is_testdata
from qoslint.render.discovery.result import Discovery
from qoslint.render.gitops.objects import DEPLOYING_KINDS
from qoslint.render.parsing import UnreadReason, get_kind
from qoslint.source.document import Document, LocationQuery, Source, parse_documents
from qoslint.source.encoding import NotTextError, decode_text
from qoslint.source.locations import locate_field
from qoslint.source.worktree import UnreadableFileError, WorkTree


class _AnyKind:
    def __contains__(self, kind: object) -> bool:
        return True


@dataclass(frozen=True, eq=False)
class RepositoryScan:
    """The files and objects discovered in a repository without declared clusters."""

    tree: WorkTree
    discovery: Discovery
    inventory: Inventory
    members: tuple[ClusterMembers, ...]
    """The clusters inferred without a config."""

    @cached_property
    def hint_objects(self) -> tuple[KubeObject, ...]:
        """The GitOps and cluster provisioning objects, sorted by file."""
        skipped, parsed = self.discovery.unparsed, self.discovery.documents
        sources = dict.fromkeys(
            (
                *(item.source for item in skipped if item.kind in _HINT_KINDS),
                *(item.source for item in parsed if get_kind(item.data) in DEPLOYING_KINDS),
            )
        )
        candidates = (
            *(obj for source in sources for obj in _parse_objects(source, _HINT_KINDS)),
            *(obj for obj in self.inventory.non_workloads if obj.kind == "ClusterConfig"),
        )
        return tuple(
            sorted(
                (obj for obj in candidates if not is_testdata(obj.file)),
                key=lambda obj: (obj.file, obj.document.number),
            )
        )

    @cached_property
    def kindless_documents(self) -> tuple[Document, ...]:
        """The documents without a kind that may describe nodes or a Kubernetes version."""
        paths = self.discovery.skipped.get(UnreadReason.NO_KIND, ())
        sources = (self._read_source(path) for path in paths if not is_testdata(path))
        relevant = (
            candidate
            for candidate in sources
            if any(word in candidate.text for word in _HINT_WORDS)
        )
        return tuple(document for source in relevant for document in _parse_all_documents(source))

    @cached_property
    def files(self) -> tuple[str, ...]:
        """The paths of all files that may hold YAML or JSON, sorted."""
        groups = (*self.discovery.skipped.values(), *self.discovery.not_understood.values())
        return tuple(sorted({*self.discovery.read, *(path for paths in groups for path in paths)}))

    def _read_source(self, path: str) -> Source:
        try:
            return Source(path, path, decode_text(self.tree.read(path)))
        except (UnreadableFileError, NotTextError):
            return Source(path, path, "")


_HINT_WORDS = ("capacity", "kubelet", "kubernetesVersion")
_HINT_KINDS = frozenset(
    {
        "Application",
        "ApplicationSet",
        "Cluster",
        "ClusterConfiguration",
        "FluxInstance",
        "GitRepository",
        "HelmRelease",
        "Kustomization",
        "Node",
        "Plan",
    }
)


def format_label(obj: KubeObject) -> str:
    """Return a label such as `Application argocd/web`."""
    name = f"{obj.namespace}/{obj.name}" if obj.namespace else obj.name
    return f"{obj.kind} {name}".strip()


def format_location(obj: KubeObject, path: FieldPath = ()) -> str:
    """Return a field's `file:line`, which is an estimate for rendered objects."""
    document, full_path = obj.document, (*obj.id.root, *path)
    rendered = document.source.rendered
    if rendered is not None:
        likely = rendered.source_map.guess_location(
            LocationQuery(document, full_path, FieldPart.ENTRY)
        )
        return format_file_line(likely.file, likely.span.start.line)
    return format_file_line(obj.file, locate_field(document, full_path)[0].start.line)


def describe_origin(obj: KubeObject) -> str:
    """Describe the line that declares an object, or the file that renders it."""
    return (
        f"{obj.file} makes {format_label(obj)}"
        if obj.is_rendered
        else f"{format_location(obj)}: {format_label(obj)}"
    )


def get_text_field(obj: KubeObject, *path: str) -> str:
    """Return the string at `path`, or "" if there is none."""
    return as_str(get_at_path(obj.data, path))


def get_list_field(obj: KubeObject, *path: str) -> list[object]:
    """Return the list at `path`, or an empty list if there is none."""
    return as_list(get_at_path(obj.data, path))


def _parse_objects(source: Source, kinds: Container[str]) -> Iterator[KubeObject]:
    for item in parse_documents(source, kinds):
        if isinstance(item, Document):
            yield from (obj for obj in iter_objects(item) if obj.kind in kinds)


def _parse_all_documents(source: Source) -> Iterator[Document]:
    return (item for item in parse_documents(source, _AnyKind()) if isinstance(item, Document))
