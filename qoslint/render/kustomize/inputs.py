"""Static discovery and validation of the files that a Kustomize build reads."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import lru_cache
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.core.fields import list_items
from qoslint.core.findings import FieldPart
from qoslint.core.span import FieldPath
from qoslint.render.errors import RenderError
from qoslint.render.kustomize.documents import parse_valid_documents
from qoslint.render.kustomize.kustomization import (
    PLUGIN_FIELDS,
    ChartEntry,
    InputRole,
    PathReference,
    convert_plugin_config,
    find_miscased_fields,
    iter_chart_entries,
    iter_path_references,
)
from qoslint.render.kustomize.references import Kustomizations, is_kustomization
from qoslint.render.records import build_chart_remote
from qoslint.source.document import Document, RemoteDependency
from qoslint.source.locations import locate_field
from qoslint.source.paths import join_path

TextReader: TypeAlias = Callable[[str], str | None]
"""A function from a root-relative path to its text, or to None if it is missing."""

_REMOTE = re.compile(
    r"(?:git::)?(?:[a-z][a-z0-9+.-]*://|[\w-]+@|github\.com[:/]|gh:)", re.IGNORECASE
)
"""Matches the references that Kustomize fetches (api/internal/git/repospec.go extractHost)."""

_NO_ADDITIONS: Mapping[str, object] = MappingProxyType({})
_MAX_FILES = 20_000
_MAX_DEPTH = 64
_FILE_NAMES = ("kustomization.yaml", "kustomization.yml", "Kustomization")
"""In Kustomize's search order (api/konfig/general.go)."""

_DIRECTORY_ROLES = (InputRole.BASE, InputRole.COMPONENT, InputRole.PLUGIN_CONFIG)
_Locator: TypeAlias = Callable[[FieldPath], tuple[str, int]]
_INCLUDE_FIELDS = ("resources", "bases", "components", "generators", "transformers", "validators")


class BuildInputs(NamedTuple):
    """The inputs of a build, and the errors that prevent it.

    Paths are relative to the root. `files` may include missing files, which the build reports.
    `charts` are directories that are read in full.
    """

    files: Mapping[str, InputRole]
    kustomizations: Mapping[str, Document]
    """Parsed kustomizations by directory, starting with the one being built."""
    charts: tuple[str, ...]
    errors: tuple[RenderError, ...]


class KustomizationLoader:
    """A cache of kustomizations by directory, including negative lookups."""

    def __init__(self, read: TextReader) -> None:
        """Create an empty cache."""
        self.read = read
        self._cache: dict[str, tuple[str, Document | None]] = {}

    def load(self, directory: str) -> tuple[str, Document | None]:
        """Return the kustomization's path and document (None if missing or invalid)."""
        if directory not in self._cache:
            self._cache[directory] = self._load_uncached(directory)
        return self._cache[directory]

    def _load_uncached(self, directory: str) -> tuple[str, Document | None]:
        paths = [f"{directory}/{name}" if directory else name for name in _FILE_NAMES]
        for path in paths:
            text = self.read(path)
            if text is not None:
                return path, _parse_first_document(path, text)
        return paths[0], None


def collect_build_inputs(
    directory: str, loader: KustomizationLoader, additions: Mapping[str, object] = _NO_ADDITIONS
) -> BuildInputs:
    """Return the inputs for building `directory` with a GitOps controller's `additions`."""
    collector = _InputCollector(loader)
    collector.visit_directory(directory, additions)
    return BuildInputs(
        collector.files, collector.kustomizations, tuple(collector.charts), tuple(collector.errors)
    )


def find_root_kustomizations(kustomizations: Kustomizations) -> tuple[str, ...]:
    """Return the directories to build: those neither included elsewhere nor components.

    One member of each unreachable cycle is also returned, so that the cycle gets reported.
    """
    includes = {
        directory: {
            path
            for key in _INCLUDE_FIELDS
            for item in list_items(content.get(key))
            if isinstance(item, str) and (path := join_path(directory, item)) in kustomizations
        }
        for directory, content in kustomizations.items()
    }
    included = set().union(*includes.values()) if includes else set()
    roots = [
        directory
        for directory in sorted(kustomizations)
        if directory not in included and not _is_component(kustomizations[directory])
    ]
    seen = _find_reachable(roots, includes)
    for directory in sorted(kustomizations):
        if directory in included and directory not in seen:
            reachable = _find_reachable([directory], includes)
            if directory in set().union(*(includes[member] for member in reachable)):
                roots.append(directory)
            seen |= reachable
    return tuple(roots)


def is_remote_reference(value: str) -> bool:
    """Return whether Kustomize would fetch `value` from the network."""
    return _REMOTE.match(value) is not None


def _get_remote_base(value: str) -> str:
    """Return the parent URL of a remote file, or the repository of a remote directory."""
    path, _, _ = value.partition("?")
    parent, name = posixpath.split(path)
    if posixpath.splitext(name)[1]:
        return parent
    scheme, separator, rest = path.partition("://")
    return scheme + separator + rest.partition("//")[0]


def find_value_line(document: Document, field: FieldPath) -> int:
    """Return the line on which a field's value starts."""
    return locate_field(document, field, FieldPart.VALUE)[0].start.line


def _is_component(content: Mapping[str, object]) -> bool:
    return content.get("kind") == "Component"


def _find_reachable(starts: Iterable[str], includes: Mapping[str, set[str]]) -> set[str]:
    pending = list(starts)
    seen = set(pending)
    while pending:
        unvisited = includes[pending.pop()] - seen
        seen |= unvisited
        pending.extend(unvisited)
    return seen


class _ParsedKustomization(NamedTuple):
    references: tuple[PathReference, ...]
    charts: tuple[ChartEntry, ...]
    inline_configs: tuple[tuple[FieldPath, str], ...]
    miscased: tuple[tuple[FieldPath, str], ...]


@lru_cache(maxsize=4096)
def _parse_cached(document: Document) -> _ParsedKustomization:
    """Parse a kustomization once, although a base is visited for each of its overlays."""
    return _parse_kustomization(_as_mapping(document.data))


def _parse_kustomization(content: Mapping[str, object]) -> _ParsedKustomization:
    inline = tuple(
        ((key, index), text)
        for key in PLUGIN_FIELDS
        for index, text in enumerate(list_items(content.get(key)))
        if isinstance(text, str) and "\n" in text
    )
    return _ParsedKustomization(
        tuple(iter_path_references(content)),
        tuple(iter_chart_entries(content)),
        inline,
        tuple(find_miscased_fields(content)),
    )


class _InputCollector:
    """A recursive traversal of one kustomization's inputs."""

    def __init__(self, loader: KustomizationLoader) -> None:
        self._read = loader.read
        self._load = loader.load
        self._ancestors: list[str] = []
        self.files: dict[str, InputRole] = {}
        self.kustomizations: dict[str, Document] = {}
        self.charts: dict[str, None] = {}
        self.errors: list[RenderError] = []

    def visit_directory(self, directory: str, additions: Mapping[str, object]) -> None:
        """Collect a directory's inputs. The build reports a missing kustomization."""
        path, document = self._load(directory)
        if document is not None:
            self.files[path] = InputRole.KUSTOMIZATION
            self.kustomizations[directory] = document
        self._ancestors.append(directory)
        if document is not None:
            parsed = _parse_cached(document)
            self._visit_kustomization(
                directory, parsed, lambda field: (path, find_value_line(document, field))
            )
        if additions:
            # Additions have no line in the kustomization file.
            self._visit_kustomization(
                directory, _parse_kustomization(additions), lambda _: (path, 1)
            )
        self._ancestors.pop()

    def _visit_kustomization(
        self, directory: str, parsed: _ParsedKustomization, locate: _Locator
    ) -> None:
        for field, name in parsed.miscased:
            self._add_error(
                f"the kustomization has a field '{field[-1]}', which Kustomize takes for '{name}';"
                f" only that spelling is followed here: write '{name}'",
                locate(field),
            )
        for reference in parsed.references:
            if len(self.files) < _MAX_FILES:
                self._visit_reference(directory, reference, locate)
        for chart in parsed.charts:
            self._visit_chart(directory, chart, locate)
        for field, text in parsed.inline_configs:
            self._visit_plugin_config(directory, text, locate, field)

    def _visit_reference(self, directory: str, reference: PathReference, locate: _Locator) -> None:
        path = join_path(directory, reference.value)
        if is_remote_reference(reference.value) and self._read(path) is None:
            self._add_error(
                f"the kustomization names the remote {reference.role} {reference.value}; it is "
                "never fetched: copy it into the repository and name its path",
                locate(reference.field),
                RemoteDependency(_get_remote_base(reference.value)),
            )
        elif "\0" in path:
            self._add_error(
                f"the kustomization names the {reference.role} {reference.value}, as no file can "
                "be called",
                locate(reference.field),
            )
        elif _is_outside_root(path):
            self._add_error(
                f"the kustomization names the {reference.role} {reference.value}, which is "
                "outside of the repository and not read",
                locate(reference.field),
            )
        elif reference.role in _DIRECTORY_ROLES and self._load(path)[1] is not None:
            self._visit_include(path, reference, locate)
        elif self.files.get(path) in (None, InputRole.DATA):
            # A file has the DATA role only if it has no other.
            self.files[path] = reference.role
        if reference.role is InputRole.PLUGIN_CONFIG:
            self._visit_plugin_path(directory, path, locate, reference.field)

    def _visit_include(self, path: str, reference: PathReference, locate: _Locator) -> None:
        if path in self._ancestors:
            cycle = " -> ".join(
                f"'{directory or '.'}'"
                for directory in (*self._ancestors[self._ancestors.index(path) :], path)
            )
            self._add_error(
                f"the kustomizations include each other: {cycle}", locate(reference.field)
            )
        elif len(self._ancestors) >= _MAX_DEPTH:
            self._add_error(
                f"kustomizations are nested more than {_MAX_DEPTH} deep", locate(reference.field)
            )
        elif path not in self.kustomizations:
            self.visit_directory(path, {})

    def _visit_plugin_path(
        self, directory: str, path: str, locate: _Locator, field: FieldPath
    ) -> None:
        """Visit plugin configurations, whose paths are relative to the including `directory`."""
        for file in self._iter_plugin_files(path):
            self._visit_plugin_config(directory, self._read(file) or "", locate, field)

    def _iter_plugin_files(self, path: str) -> Iterator[str]:
        """Yield `path` if it is a file, or else all files that its kustomization includes."""
        pending, seen = [path], {path}
        while pending:
            current = pending.pop()
            document = self.kustomizations.get(current)
            if document is None:
                yield current
                continue
            content = _as_mapping(document.data)
            entries = (item for key in _INCLUDE_FIELDS for item in list_items(content.get(key)))
            unvisited = {
                join_path(current, item) for item in entries if isinstance(item, str)
            } - seen
            seen |= unvisited
            pending += sorted(unvisited)

    def _visit_plugin_config(
        self, directory: str, text: str, locate: _Locator, field: FieldPath
    ) -> None:
        for document in parse_valid_documents("", text):
            parsed = _parse_kustomization(convert_plugin_config(document.data))
            miscased = tuple(find_miscased_fields(_as_mapping(document.data)))
            self._visit_kustomization(
                directory, parsed._replace(miscased=miscased), lambda _: locate(field)
            )

    def _visit_chart(self, directory: str, chart: ChartEntry, locate: _Locator) -> None:
        path = join_path(directory, chart.directory)
        if _is_outside_root(path):
            self._add_error(
                f"the chart {chart.name} is outside of the repository and not read",
                locate(chart.field),
            )
        elif self._read(posixpath.join(path, "Chart.yaml")) is not None:
            self.charts[path] = None
        elif chart.repository:
            version = f", version {chart.version}" if chart.version else ""
            self._add_error(
                f"the chart {chart.name} ({chart.repository}{version}) is remote and not vendored;"
                f" it is never fetched: copy it to {path}",
                locate(chart.field),
                build_chart_remote(chart.repository, chart.name),
            )

    def _add_error(
        self, message: str, position: tuple[str, int], remote: RemoteDependency | None = None
    ) -> None:
        self.errors.append(RenderError(message, *position, remote=remote))


@lru_cache(maxsize=4096)
def _parse_first_document(path: str, text: str) -> Document | None:
    """Parse a kustomization file. Cached because compared revisions share most files."""
    documents = parse_valid_documents(path, text)
    return documents[0] if documents and is_kustomization(documents[0].data) else None


def _as_mapping(value: object) -> Mapping[str, object]:
    return value if isinstance(value, dict) else {}


def _is_outside_root(path: str) -> bool:
    return path == ".." or path.startswith(("../", "/"))
