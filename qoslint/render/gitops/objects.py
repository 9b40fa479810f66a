"""The objects that GitOps controllers read: lookup by name, and line numbers."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Generic, NamedTuple, TypeAlias, TypeVar

from qoslint.core.fields import Fields, as_mapping, get_str
from qoslint.core.findings import FieldPart, Notice
from qoslint.core.span import FieldPath
from qoslint.render.errors import FileLine
from qoslint.render.records import ChartSpec, ValuesLayer
from qoslint.render.target import RenderTarget, TargetSpec, UnresolvedTarget
from qoslint.source.document import Document, LocationQuery
from qoslint.source.locations import locate_fields

TargetResolution: TypeAlias = RenderTarget | UnresolvedTarget | Notice


class LineResolver:
    """Batched line lookup, because finding one line parses the whole document.

    `defer` returns negative placeholders, which `resolve` replaces with line numbers.
    """

    def __init__(self) -> None:
        """Start with no deferred fields."""
        self._placeholders: dict[tuple[Document, FieldPath], int] = {}

    def defer(self, document: Document, path: FieldPath) -> int:
        """Return a negative placeholder for the line of a field."""
        return self._placeholders.setdefault((document, path), -len(self._placeholders) - 1)

    def resolve(self, resolutions: Iterable[TargetResolution]) -> Iterator[TargetResolution]:
        """Replace the placeholders. Notices and unresolved targets also get the line's file."""
        pending = list(resolutions)
        locations = self._locate_placeholders()
        caveats = {
            placeholder: _get_caveat(document)
            for (document, _), placeholder in self._placeholders.items()
        }
        for resolution in pending:
            location = locations.get(resolution.line)
            if isinstance(resolution, RenderTarget):
                yield resolution._replace(
                    # A target keeps its file, so a line in another file is of no use.
                    line=1
                    if location is None or location.file != resolution.file
                    else location.line,
                    spec=_resolve_spec_lines(resolution.spec, locations),
                    caveat=caveats.get(resolution.line, ""),
                )
                continue
            if isinstance(resolution, UnresolvedTarget):
                parent_file = (
                    "" if location is None or location.file == resolution.file else resolution.file
                )
                layers = _resolve_layer_lines(resolution.layers, locations)
                resolution = resolution._replace(layers=layers, parent_file=parent_file)
                if caveats.get(resolution.line) and not resolution.remote:
                    resolution = resolution._replace(
                        message=f"{resolution.message}. {caveats[resolution.line]}"
                    )
            yield (
                resolution
                if location is None
                else resolution._replace(file=location.file, line=location.line)
            )

    def _locate_placeholders(self) -> Mapping[int | None, FileLine]:
        by_document: defaultdict[Document, list[tuple[FieldPath, int]]] = defaultdict(list)
        for (document, path), placeholder in self._placeholders.items():
            by_document[document].append((path, placeholder))
        locations: dict[int | None, FileLine] = {}
        for document, fields in by_document.items():
            lines = _locate_lines(document, [path for path, _ in fields])
            locations.update(zip((placeholder for _, placeholder in fields), lines, strict=True))
        return locations


def _locate_lines(document: Document, paths: Sequence[FieldPath]) -> Iterator[FileLine]:
    rendered = document.source.rendered
    if rendered is None:
        for span, _ in locate_fields(document, [(path, FieldPart.ENTRY) for path in paths]):
            yield FileLine(document.source.path, span.start.line)
        return
    for path in paths:
        location = rendered.source_map.guess_location(
            LocationQuery(document, path, FieldPart.ENTRY)
        )
        yield FileLine(location.file, location.span.start.line)


def _get_caveat(document: Document) -> str:
    rendered = document.source.rendered
    return rendered.uncertainty if rendered else ""


def _resolve_spec_lines(spec: TargetSpec, locations: Mapping[int | None, FileLine]) -> TargetSpec:
    if not isinstance(spec, ChartSpec):
        return spec
    return spec._replace(layers=_resolve_layer_lines(spec.layers, locations))


def _resolve_layer_lines(
    layers: tuple[ValuesLayer, ...], locations: Mapping[int | None, FileLine]
) -> tuple[ValuesLayer, ...]:
    return tuple(
        layer._replace(line=locations[layer.line].line) if layer.line in locations else layer
        for layer in layers
    )


_MAX_LIST_DEPTH = 4
_MAX_DIRECTORY_DEPTH = 16
_ANY_NAMESPACE = "*"

_Item = TypeVar("_Item")


class GitOpsObject(NamedTuple):
    """An object in a document. `root` is its path, which is empty outside of a List."""

    document: Document
    data: Fields
    root: FieldPath
    lines: LineResolver

    @property
    def kind(self) -> str:
        """The kind, or "" if unset."""
        return get_str(self.data, "kind")

    @property
    def group(self) -> str:
        """The API group, or "" for the core group."""
        return get_str(self.data, "apiVersion").rpartition("/")[0]

    @property
    def name(self) -> str:
        """The name, or "" if unset."""
        return get_str(self.data, "metadata", "name")

    @property
    def namespace(self) -> str | None:
        """The declared namespace, else that of the target that rendered the object."""
        declared = get_str(self.data, "metadata", "namespace")
        rendered = self.document.source.rendered
        return declared or (rendered.namespace if rendered else None) or None

    @property
    def title(self) -> str:
        """The display name, such as `Application argocd/web`."""
        namespace = self.namespace
        return f"{self.kind} {namespace}/{self.name}" if namespace else f"{self.kind} {self.name}"

    @property
    def file(self) -> str:
        """The file that contains the object, or declares the target that rendered it."""
        return self.document.source.path

    def defer_line(self, *path: str | int) -> int:
        """Return a placeholder for the line of a field; see `LineResolver`."""
        return self.lines.defer(self.document, (*self.root, *path))

    def build_layer(self, *path: str | int) -> ValuesLayer:
        """Return the Helm values in a field."""
        document, full_path = self.document, (*self.root, *path)
        if document.source.rendered is not None:
            return ValuesLayer(
                document.source.id, document.text, full_path, document.line, document
            )
        return ValuesLayer(self.file, document.text, full_path, document.line)


class ProximityIndex(Generic[_Item]):
    """An index by name and namespace that prefers the nearest declaration.

    Several clusters may declare the same name. Lookup tries the same rendered text, the same file,
    the same directory and then each parent directory.
    """

    def __init__(self, entries: Iterable[tuple[str, GitOpsObject, _Item]]) -> None:
        """Index (name, declaring object, item) triples."""
        self._items: dict[tuple[str, str | None, str], _Item] = {}
        for name, owner, item in entries:
            for scope in _iter_scopes(owner):
                for namespace in (owner.namespace, _ANY_NAMESPACE):
                    self._items.setdefault((name, namespace, scope), item)

    def find(self, name: str, namespace: str | None, near: GitOpsObject) -> _Item | None:
        """Return the item nearest to `near`, or None. A `namespace` of None matches any."""
        candidates = (_ANY_NAMESPACE,) if namespace is None else (namespace, None)
        for scope in _iter_scopes(near):
            for candidate in candidates:
                if (name, candidate, scope) in self._items:
                    return self._items[name, candidate, scope]
        return None


GitOpsObjectIndex: TypeAlias = ProximityIndex[GitOpsObject]
"""Objects by the key from `build_object_key`."""


def build_object_key(kind: str, name: str) -> str:
    """Return the key of an object in a `GitOpsObjectIndex`."""
    return f"{kind}/{name}"


def _iter_scopes(obj: GitOpsObject) -> Iterator[str]:
    """Yield the scopes that contain the object, innermost first."""
    source = obj.document.source
    if source.rendered is not None:
        yield f"//{source.id}"
        yield f"//{source.route}"
    yield source.path
    names = source.path.split("/")[:-1][:_MAX_DIRECTORY_DEPTH]
    for depth in range(len(names), -1, -1):
        yield "/".join(names[:depth]) + "/"


def iter_gitops_objects(
    documents: Sequence[Document], lines: LineResolver
) -> Iterator[GitOpsObject]:
    """Yield the objects in the documents, including the items of Lists."""
    for document in documents:
        yield from _flatten_lists(GitOpsObject(document, as_mapping(document.data), (), lines), 0)


def _flatten_lists(obj: GitOpsObject, depth: int) -> Iterator[GitOpsObject]:
    children = obj.data.get("items")
    if obj.kind.endswith("List") and isinstance(children, list) and depth < _MAX_LIST_DEPTH:
        for number, item in enumerate(children):
            root = (*obj.root, "items", number)
            yield from _flatten_lists(obj._replace(data=as_mapping(item), root=root), depth + 1)
    elif obj.kind:
        yield obj


DEPLOYING_KINDS = frozenset(
    {"Application", "ApplicationSet", "FluxInstance", "HelmRelease", "Kustomization"}
)


DATA_KINDS = frozenset({"ConfigMap", "Secret"})

GITOPS_KINDS = frozenset(
    {
        *DEPLOYING_KINDS,
        *DATA_KINDS,
        "ArtifactGenerator",
        "Bucket",
        "ExternalArtifact",
        "GitRepository",
        "HelmChart",
        "HelmRepository",
        "OCIRepository",
    }
)
"""The deploying kinds and the kinds that they refer to."""
