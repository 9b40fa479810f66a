"""Static discovery and validation of the files that a Kustomize build reads."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Mapping
from functools import cache, lru_cache
from types import MappingProxyType
from typing import Any, NamedTuple, TypeAlias

from qoslint.core.fields import as_list, as_mapping, get_field
from qoslint.core.results.findings import FieldPart
from qoslint.core.results.verdicts import Fault
from qoslint.core.run_cache import cache_for_run
from qoslint.core.span import FieldPath
from qoslint.remote.references import build_chart_source, format_remedy, parse_kustomize_url
from qoslint.renderers.errors import BrokenFileError, RenderError
from qoslint.renderers.kustomize.kustomization import (
    ChartEntry,
    InputRole,
    PathReference,
    iter_chart_entries,
    iter_inline_configs,
    iter_path_references,
)
from qoslint.renderers.kustomize.plugin_configs import (
    UnverifiedConfigError,
    convert_plugin_config,
    find_editing_fields,
    is_external_plugin,
    is_secret_generator,
    parse_plugin_configs,
)
from qoslint.renderers.kustomize.references import is_kustomization, walk_paths
from qoslint.renderers.kustomize.spelling import normalize_document, normalize_fields
from qoslint.renderers.records import build_chart_remote
from qoslint.source.document import Document, RemoteDependency, Source, parse_all_documents
from qoslint.source.files.paths import join_path
from qoslint.source.files.remote import MOUNT_ROOT
from qoslint.source.files.urls import redact_url
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES, MANIFEST_SUFFIXES
from qoslint.source.locations import locate_field
from qoslint.source.masking.messages import hide_assignment_in_path

TextReader: TypeAlias = Callable[[str], str | None]
"""A function from a root-relative path to its text, or to None if it is missing."""

_REMOTE = re.compile(
    r"(?:git::)?(?:[a-z][a-z0-9+.-]*://|[\w-]+@|github\.com[:/]|gh:)", re.IGNORECASE
)
"""Matches the references that Kustomize fetches (api/internal/git/repospec.go extractHost)."""

_COPY_PREFIX = f"{MOUNT_ROOT}-"
"""Marks the copy of a fetched file, which is verified only for the entry that has its URL."""

_NO_ADDITIONS: Mapping[str, object] = MappingProxyType({})
_MAX_FILES = 20_000
_MAX_DEPTH = 64
_MAX_NAME_BYTES = 255
_MAX_PATH_BYTES = 900
"""Leaves room for the temporary directory within the 1,024 bytes that macOS allows."""

DIRECTORY_ROLES = (InputRole.BASE, InputRole.COMPONENT, InputRole.PLUGIN_CONFIG)
"""The inputs that may be a directory with a kustomization."""
_Locator: TypeAlias = Callable[[FieldPath], tuple[str, int]]


class Omission(NamedTuple):
    """A list entry that a build leaves out: an unavailable resource or a secret generator."""

    message: str
    file: str
    line: int
    field: FieldPath
    remote: RemoteDependency | None = None
    is_secret: bool = False
    """Whether it only creates Secrets, so that the output is complete without it."""
    missing_file: str = ""

    def to_error(self) -> RenderError:
        """Return the error that marks the output as partial."""
        return RenderError(
            self.message,
            self.file,
            self.line,
            remote=self.remote,
            cacheable=True,
            fault=Fault.MISSING_FILE,
            missing_file=self.missing_file,
        )


class FetchedInput(NamedTuple):
    """A remote reference in a kustomization, and the mounted `path` that satisfies it."""

    file: str
    line: int
    path: str
    build_path: str
    """The path at which Kustomize reads it. It only loads files below the kustomization."""
    reference: PathReference | None = None
    """The URL to replace. A chart has none, because Kustomize looks for it in `build_path`."""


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
    omissions: tuple[Omission, ...] = ()
    fetched: tuple[FetchedInput, ...] = ()
    plugin_files: Mapping[str, str] = MappingProxyType({})
    """The files that Kustomize reads as plugin configurations, and the directory that uses each."""
    build_order: tuple[str, ...] = ()
    """The directories, each after those that it includes."""
    external_plugins: Mapping[str, tuple[str, int]] = MappingProxyType({})
    """The file and line that use each external plugin, by its kind."""

    def find_original(self, path: str) -> str:
        """Return the mounted path for a copy of a fetched file, and any other path unchanged."""
        for item in self.fetched:
            if f"{path}/".startswith(f"{item.build_path}/"):
                return item.path + path.removeprefix(item.build_path)
        return path


class KustomizationLoader:
    """A cache of kustomizations by directory, including negative lookups."""

    def __init__(self, read: TextReader, memoize: Callable[[Any], Any] = cache) -> None:
        """Create an empty cache, with `memoize` as the decorator for its functions."""
        self.read = read
        self.is_readable: Callable[[str], bool] = memoize(lambda path: read(path) is not None)
        """Whether a path is a text file. A base is visited for each of its overlays."""
        self.load: Callable[[str], tuple[str, Document | None]] = memoize(self._load_uncached)
        """Returns the path and document (None if missing or invalid) of a kustomization."""

    def _load_uncached(self, directory: str) -> tuple[str, Document | None]:
        paths = [f"{directory}/{name}" if directory else name for name in KUSTOMIZATION_FILE_NAMES]
        if directory.endswith(MANIFEST_SUFFIXES) and self.is_readable(directory):
            return paths[0], None  # Most resources are files.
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
        collector.files,
        collector.kustomizations,
        tuple(collector.charts),
        tuple(collector.errors),
        tuple(collector.omissions),
        tuple(collector.fetched),
        collector.plugin_files,
        tuple(collector.build_order),
        collector.external_plugins,
    )


def _get_remote_base(value: str) -> str:
    """Return the parent URL of a remote file, or the repository of a remote directory."""
    path, _, _ = value.partition("?")
    parent, name = posixpath.split(path)
    if posixpath.splitext(name)[1]:
        return parent
    scheme, separator, rest = path.partition("://")
    return scheme + separator + rest.partition("//")[0]


@cache_for_run(maxsize=4096)  # A base is visited for each of its overlays.
def find_value_line(document: Document, field: FieldPath) -> int:
    """Return the line on which a field's value starts."""
    return locate_field(document, field, FieldPart.VALUE)[0].start.line


class _ParsedKustomization(NamedTuple):
    references: tuple[PathReference, ...]
    charts: tuple[ChartEntry, ...]
    inline_configs: tuple[tuple[FieldPath, str], ...]


@cache_for_run(maxsize=4096)
def _parse_cached(document: Document) -> _ParsedKustomization:
    """Parse a kustomization once, although a base is visited for each of its overlays."""
    return _parse_kustomization(as_mapping(document.data))


def _parse_kustomization(content: Mapping[str, object]) -> _ParsedKustomization:
    return _ParsedKustomization(
        tuple(iter_path_references(content)),
        tuple(iter_chart_entries(content)),
        tuple(iter_inline_configs(content)),
    )


class _InputCollector:
    """A recursive traversal of one kustomization's inputs."""

    def __init__(self, loader: KustomizationLoader) -> None:
        self._read = loader.read
        self._load = loader.load
        self._is_readable = loader.is_readable
        self._ancestors: list[str] = []
        self._bases: dict[str, list[str]] = {}
        """The resources of each directory, with URLs replaced by their fetched copies."""
        self.files: dict[str, InputRole] = {}
        self.kustomizations: dict[str, Document] = {}
        self.charts: dict[str, None] = {}
        self.errors: list[RenderError] = []
        self.omissions: list[Omission] = []
        self.fetched: list[FetchedInput] = []
        self.plugin_files: dict[str, str] = {}
        self.build_order: list[str] = []
        self.external_plugins: dict[str, tuple[str, int]] = {}

    def visit_directory(self, directory: str, additions: Mapping[str, object]) -> None:
        """Collect a directory's inputs. The build reports a missing kustomization."""
        path, document = self._load(directory)
        if document is not None:
            self.files[path] = InputRole.KUSTOMIZATION
            self.kustomizations[directory] = document
        self._ancestors.append(directory)
        if document is not None:
            self._visit_kustomization(
                directory,
                _parse_cached(document),
                lambda field: (path, find_value_line(document, field)),
                can_omit=True,
            )
            self._omit_secret_generators(directory, document)
        if additions:
            # Additions have no line in the kustomization file.
            parsed = _parse_kustomization(as_mapping(normalize_fields(dict(additions))))
            self._visit_kustomization(directory, parsed, lambda _: (path, 0))
        self.build_order.append(self._ancestors.pop())

    def _visit_kustomization(
        self,
        directory: str,
        parsed: _ParsedKustomization,
        locate: _Locator,
        *,
        can_omit: bool = False,
    ) -> None:
        """Visit all fields. `can_omit` means that they are fields of a kustomization file."""
        for reference in parsed.references:
            if len(self.files) >= _MAX_FILES:
                self._add_error(
                    f"the build has more than {_MAX_FILES:,} inputs", locate(reference.field)
                )
                return
            if self._is_url(directory, reference.value):
                self._visit_url(directory, reference, locate, can_omit)
            else:
                self._visit_reference(directory, reference, locate)
                if can_omit and self._is_missing_manifest(directory, reference):
                    self._omit_missing_manifest(directory, reference, locate)
        for chart in parsed.charts:
            self._visit_chart(directory, chart, locate, can_omit)
        for field, text in parsed.inline_configs:
            self._visit_plugin_configs(directory, text, locate(field))

    def _is_url(self, directory: str, value: str) -> bool:
        """Return whether Kustomize could fetch `value` from the network."""
        if not _REMOTE.match(value):
            return False
        # `a@b.yaml` may be a file, but a directory named `http:` does not prevent a request.
        return ":" in value or self._read(join_path(directory, value)) is None

    def _is_missing_manifest(self, directory: str, reference: PathReference) -> bool:
        path = join_path(directory, reference.value)
        return (
            reference.role is InputRole.BASE
            and path in self.files
            and path.endswith(MANIFEST_SUFFIXES)
            and not self._is_readable(path)
        )

    def _omit_missing_manifest(
        self, directory: str, reference: PathReference, locate: _Locator
    ) -> None:
        name = hide_assignment_in_path(reference.value)
        message = f"resource {name} does not exist or cannot be read"
        file, line = locate(reference.field)
        path = join_path(directory, reference.value)
        self.omissions.append(Omission(message, file, line, reference.field, missing_file=path))

    def _visit_url(
        self, directory: str, reference: PathReference, locate: _Locator, can_edit: bool
    ) -> None:
        url, role, field = reference
        source, path = parse_kustomize_url(url, can_be_directory=role in DIRECTORY_ROLES)
        content = self._read(path) if source.kind == "file" else self._load(path)[1]
        if can_edit and content is not None:
            # A generator uses the name of a file as its key.
            name = re.sub(
                r"[^\w.-]|^\.*$", "_", posixpath.basename(url.partition("?")[0]), flags=re.ASCII
            )
            copy = posixpath.join(directory, _COPY_PREFIX + source.id, name[:_MAX_NAME_BYTES])
            build_path = copy if source.kind == "file" else path
            self.fetched.append(FetchedInput(*locate(field), path, build_path, reference))
            relative_path = posixpath.relpath(f"/{path}", f"/{directory}")
            self._visit_reference(directory, reference._replace(value=relative_path), locate)
            return
        remote = RemoteDependency(
            _get_remote_base(redact_url(url)),
            source=source if can_edit else None,
            alternative="copy it into the repository",
        )
        remedy = format_remedy(remote.source, remote.alternative)
        message = f"remote {role} {redact_url(url)} is not available; {remedy}"
        # Unlike a base, a component or patch can change the local objects.
        self._add_remote(
            Omission(message, *locate(field), field, remote), can_edit and role is InputRole.BASE
        )

    def _visit_reference(self, directory: str, reference: PathReference, locate: _Locator) -> None:
        path = join_path(directory, reference.value)
        if _is_outside_root(path):
            self._add_outside_path(f"{reference.role} {reference.value}", locate(reference.field))
            return
        if not _is_valid_path(path):
            self._add_error(
                f"{reference.role} path is too long or has an invalid character",
                locate(reference.field),
            )
            return
        if reference.role in DIRECTORY_ROLES and self._load(path)[1] is not None:
            self._visit_include(path, reference, locate)
        elif self.files.get(path) in (None, InputRole.DATA):
            # A file has the DATA role only if it has no other.
            self.files[path] = reference.role
        if reference.role is InputRole.BASE:
            self._bases.setdefault(directory, []).append(path)
        # A kustomization can name one file many times.
        elif reference.role is InputRole.PLUGIN_CONFIG and self.plugin_files.get(path) != directory:
            self._visit_plugin_path(directory, path, locate(reference.field))

    def _visit_include(self, path: str, reference: PathReference, locate: _Locator) -> None:
        if path in self._ancestors:
            members = (*self._ancestors[self._ancestors.index(path) :], path)
            cycle = " -> ".join(f"'{directory or '.'}'" for directory in members)
            self._add_error(f"kustomizations include each other: {cycle}", locate(reference.field))
        elif len(self._ancestors) >= _MAX_DEPTH:
            self._add_error(
                f"kustomizations are nested more than {_MAX_DEPTH} levels deep",
                locate(reference.field),
            )
        elif path not in self.kustomizations:
            self.visit_directory(path, {})

    def _visit_plugin_path(self, directory: str, path: str, position: tuple[str, int]) -> None:
        """Visit plugin configurations, whose paths are relative to the including `directory`."""
        for current in walk_paths([path], self._bases.get):
            if current in self.kustomizations:
                self._verify_plugin_directory(self.kustomizations[current])
            else:
                self.plugin_files[current] = directory
                self._visit_plugin_configs(directory, self._read(current) or "", position, current)

    def _verify_plugin_directory(self, kustomization: Document) -> None:
        """Require that a kustomization passes on all its plugin configurations as written."""
        file = kustomization.source.path
        for key in find_editing_fields(as_mapping(kustomization.data)):
            self._add_error(
                f"cannot verify which files a plugin reads after '{key}' is applied; "
                "list its final configuration under 'resources'",
                (file, find_value_line(kustomization, (key,))),
            )
        # Here a remote base holds plugin configurations, which can change the local objects.
        for omission in tuple(self.omissions):
            if omission.file == file and not omission.is_secret:
                self.omissions.remove(omission)
                self.errors.append(omission.to_error())

    def _visit_plugin_configs(
        self, directory: str, text: str, position: tuple[str, int], origin: str = "this entry"
    ) -> None:
        try:
            for config in parse_plugin_configs(text):
                if is_external_plugin(config):
                    self.external_plugins[str(config.get("kind"))] = position
                parsed = _parse_kustomization(convert_plugin_config(config))
                self._visit_kustomization(directory, parsed, lambda _: position)
        except UnverifiedConfigError as error:
            self._add_error(f"cannot verify the plugin in {origin}: {error}", position)

    def _visit_chart(
        self, directory: str, chart: ChartEntry, locate: _Locator, can_omit: bool
    ) -> None:
        path = join_path(directory, chart.directory)
        source = build_chart_source(chart.repository, chart.name, chart.version)
        if _is_outside_root(path):
            self._add_outside_path(f"chart {chart.name}", locate(chart.field))
        elif self._read(posixpath.join(path, "Chart.yaml")) is not None:
            self.charts[path] = None
        elif source and self._read(f"{source.path}/Chart.yaml") is not None:
            self.charts[source.path] = None
            self.fetched.append(FetchedInput(*locate(chart.field), source.path, path))
        elif chart.repository:
            version = f", version {chart.version}" if chart.version else ""
            message = (
                f"remote chart {chart.name} ({redact_url(chart.repository)}{version}) "
                f"is not available; {format_remedy(source, f'copy it to {path}')}"
            )
            remote = build_chart_remote(chart.repository, chart.name, source)
            self._add_remote(Omission(message, *locate(chart.field), chart.field, remote), can_omit)

    def _omit_secret_generators(self, directory: str, document: Document) -> None:
        read, find_kind = cache(self._read), cache(_find_secret_plugin)
        for index, entry in enumerate(as_list(get_field(document.data, "generators"))):
            path = join_path(directory, str(entry))
            text = read(path) if path in self.files else str(entry)
            if kind := find_kind(text or ""):
                message = (
                    f"Generator plugin {kind} is not run; it is assumed to create only Secrets."
                )
                field = ("generators", index)
                self.omissions.append(
                    Omission(
                        message,
                        document.source.path,
                        find_value_line(document, field),
                        field,
                        is_secret=True,
                    )
                )

    def _add_remote(self, omission: Omission, can_omit: bool) -> None:
        if can_omit:
            self.omissions.append(omission)
        else:
            self.errors.append(omission.to_error())

    def _add_error(self, message: str, position: tuple[str, int]) -> None:
        self.errors.append(BrokenFileError(message, *position))

    def _add_outside_path(self, subject: str, position: tuple[str, int]) -> None:
        message = f"{subject} is outside the repository"
        self.errors.append(RenderError(message, *position, fault=Fault.MISSING_FILE))


@cache_for_run(maxsize=4096)
def _parse_first_document(path: str, text: str) -> Document | None:
    """Parse a kustomization file. Cached because compared revisions share most files."""
    first = next(parse_all_documents(path, text), None)
    if first is None:
        # A file with only comments has no fields, but a GitOps controller may add some.
        return Document(Source(path, path, text), 0, 1, {})
    if isinstance(first, Document) and is_kustomization(first.data):
        return normalize_document(first)
    return None


def _find_secret_plugin(text: str) -> str:
    """Return the first kind in a text whose plugins all generate Secrets, or else ""."""
    try:
        configs = parse_plugin_configs(text)
    except UnverifiedConfigError:
        return ""  # The entry is a directory, or is already reported.
    return str(configs[0]["kind"]) if configs and all(map(is_secret_generator, configs)) else ""


def _is_outside_root(path: str) -> bool:
    return path == ".." or path.startswith(("../", "/")) or _COPY_PREFIX in path.casefold()


@lru_cache(maxsize=_MAX_FILES)
def _is_valid_path(path: str) -> bool:
    encoded = path.encode(errors="replace")
    return (
        b"\0" not in encoded
        and len(encoded) <= _MAX_PATH_BYTES
        and all(len(name) <= _MAX_NAME_BYTES for name in encoded.split(b"/"))
    )
