"""The roles of files, as determined by nearby charts, kustomizations and policy tests."""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cache, cached_property, partial
from typing import NamedTuple, TypeVar

from qoslint.core.fields import Fields, as_mapping, get_field, get_str, iter_mappings
from qoslint.core.results.gaps import GapCause
from qoslint.core.serialization import register_types
from qoslint.core.span import walk_fields
from qoslint.discovery import patches
from qoslint.gitops.releases.file_names import FLEET_FILES, has_helmfile_content, is_helmfile_name
from qoslint.renderers.kustomize import references
from qoslint.renderers.kustomize.references import (
    ReferencedFiles,
    find_referenced_files,
    is_kustomization,
    merge_referenced_files,
)
from qoslint.renderers.kustomize.spelling import normalize_fields
from qoslint.renderers.parsing import ParsedFile, UnreadReason
from qoslint.source.document import (
    Document,
    InvalidDocument,
    Source,
    parse_documents,
    parse_valid_documents,
    try_load_yaml,
)
from qoslint.source.files.encoding import read_text
from qoslint.source.files.paths import find_enclosing, join_path
from qoslint.source.files.recorder import RecordingTree
from qoslint.source.files.worktree import (
    KUSTOMIZATION_FILE_NAMES,
    MANIFEST_SUFFIXES,
    MAX_DIRECTORY_DEPTH,
    WorkTree,
)

_POLICY_TEST_FILES = frozenset(
    {"chainsaw-test.yaml", "chainsaw-test.yml", "kyverno-test.yaml", "kyverno-test.yml"}
)
_POLICY_TEST_KINDS = ("Test",)
_POLICY_TEST_GROUPS = ("chainsaw.kyverno.io/", "cli.kyverno.io/")


def _iter_policy_test_inputs(directory: str, test: object) -> Iterator[str]:
    """Yield the files in `directory` that a Chainsaw or Kyverno CLI test refers to.

    Files elsewhere may also be deployed, as may any file if the test is at the root.
    """
    if not directory or not _is_policy_test(test):
        return
    for _, value in walk_fields(test):
        if isinstance(value, str) and value.endswith(MANIFEST_SUFFIXES):
            path = join_path(directory, value)
            if path.startswith(f"{directory}/"):
                yield path


def _is_policy_test(value: object) -> bool:
    if not isinstance(value, dict) or value.get("kind") not in _POLICY_TEST_KINDS:
        return False
    api_version = value.get("apiVersion")
    return isinstance(api_version, str) and api_version.startswith(_POLICY_TEST_GROUPS)


_Result = TypeVar("_Result")

CHART_FILE = "Chart.yaml"
CHART_TESTS = "ci/"
"""The directory in a chart with the values that chart-testing installs it with."""
_CHART_METADATA_FILES = frozenset({CHART_FILE, "requirements.yaml", "values.schema.json"})
_VALUES_FILE = re.compile(r"(?:.*[-._])?values(?:[-._].*)?\.ya?ml", re.IGNORECASE)
_CONFIG_FILES = (".qoslint.yaml", ".qoslint.yml", ".qoslint.schema.json")


class Owners(NamedTuple):
    """The directories of the innermost chart and kustomization at or above a directory."""

    chart: str | None
    kustomization: str | None


@dataclass(frozen=True, eq=False)
class RepositoryLayout:
    """The charts, kustomizations and tests of a repository, and their input files."""

    charts: Mapping[str, Fields]
    """The name, type and dependency names in each Chart.yaml, by directory."""
    kustomization_files: frozenset[str]
    """The paths of the kustomization files, valid or not."""
    kustomizations: references.Kustomizations
    """The kind, namespace and included paths of each kustomization, by directory."""
    patch_directories: frozenset[str]
    """The directories that contain a referenced patch."""
    references: ReferencedFiles
    test_inputs: frozenset[str]
    """Policy test inputs that no kustomization applies."""
    release_files: tuple[str, ...]
    """The helmfiles and `fleet.yaml` files."""
    tree: WorkTree

    @cached_property
    def find_owners(self) -> Callable[[str], Owners]:
        """A function of a directory. It is cached, because each file of a revision asks."""

        def find(directory: str) -> Owners:
            file = posixpath.join(directory, "file")
            return Owners(
                find_enclosing(file, self.charts), find_enclosing(file, self.kustomizations)
            )

        return cache(find)

    # `namespaces` and `patched` concern only the manifests of kustomizations that are not built.
    @cached_property
    def namespaces(self) -> Mapping[str, tuple[str, ...]]:
        """The namespaces that kustomizations set for each file."""
        return references.find_namespace_overrides(self.kustomizations)

    @cached_property
    def patched(self) -> frozenset[patches.PatchedObject]:
        """The objects whose resources a patch changes. This parses every kustomization."""
        contents = {}
        for path in sorted(self.kustomization_files):
            parsed = read_kustomization(self.tree, path)
            if not parsed:
                continue
            for document in parsed.documents:
                contents[posixpath.dirname(path)] = as_mapping(normalize_fields(document.data))
        return patches.find_patched_objects(contents, partial(read_text, self.tree))


class _KustomizationOutline(NamedTuple):
    """The paths and names in a file that is named like a kustomization."""

    is_kustomization: bool
    fields: Fields | None = None
    """None if the file is invalid."""
    references: ReferencedFiles = ReferencedFiles()


register_types(_KustomizationOutline, ReferencedFiles)


def iter_ancestor_files(tree: WorkTree, paths: Iterable[str]) -> Iterator[str]:
    """Yield possible chart, kustomization and test files in the parents of `paths`."""
    directories = set()
    for path in paths:
        relative_path = posixpath.normpath(os.path.relpath(tree.root / path, tree.root))
        while relative_path not in ("", "."):
            relative_path = posixpath.dirname(relative_path)
            directories.add(relative_path)
    for directory in sorted(directories):
        if directory.count("/") >= MAX_DIRECTORY_DEPTH:
            continue
        for name in (
            CHART_FILE,
            *sorted(KUSTOMIZATION_FILE_NAMES),
            *sorted(_POLICY_TEST_FILES),
            *FLEET_FILES,
            "helmfile.yaml",
        ):
            yield posixpath.join(directory, name)


def read_layout(tree: RecordingTree, candidates: Iterable[str]) -> RepositoryLayout:
    """Read the charts, kustomizations and policy tests among `candidates`."""

    def get_row(read: Callable[[WorkTree, str], _Result], path: str) -> _Result:
        return tree.recorder.get_row((read.__name__, path), partial(read, tree, path))

    charts: dict[str, Fields] = {}
    outlines = {}
    release_files = []
    test_inputs: set[str] = set()
    candidates = dict.fromkeys(candidates)
    for path in candidates:
        directory, _, name = path.rpartition("/")
        if name == CHART_FILE:
            if chart := get_row(_outline_chart, path):
                charts[directory] = chart
        elif name in KUSTOMIZATION_FILE_NAMES and not is_helmfile_name(path):
            outlines[path] = get_row(_outline_kustomization, path)
        elif (name in FLEET_FILES or is_helmfile_name(path)) and read_text(tree, path):
            release_files.append(path)
        elif name in _POLICY_TEST_FILES:
            test_inputs.update(get_row(_list_test_inputs, path))
    referenced = merge_referenced_files(item.references for item in outlines.values())
    layout = RepositoryLayout(
        charts=charts,
        kustomization_files=frozenset(path for path in outlines if outlines[path].is_kustomization),
        kustomizations={
            path.rpartition("/")[0]: item.fields
            for path, item in outlines.items()
            if item.fields is not None
        },
        patch_directories=frozenset(map(posixpath.dirname, referenced.patches)),
        references=referenced,
        test_inputs=frozenset(test_inputs - referenced.applied),
        release_files=tuple(release_files),
        tree=tree,
    )
    others = (path for path in candidates if path not in referenced.applied)
    helmfiles = tree.search_texts("helmfile", others, has_helmfile_content)
    renamed = (path for path in helmfiles if _may_be_renamed_helmfile(path, layout))
    return replace(layout, release_files=(*release_files, *renamed))


def _may_be_renamed_helmfile(path: str, layout: RepositoryLayout) -> bool:
    is_named = is_helmfile_name(path) or _VALUES_FILE.fullmatch(posixpath.basename(path))
    return not (is_named or classify_by_path(path, layout))


def _list_test_inputs(tree: WorkTree, path: str) -> list[str]:
    inputs: list[str] = []
    for item in parse_valid_documents(path, read_text(tree, path) or ""):
        inputs += _iter_policy_test_inputs(posixpath.dirname(path), item.data)
    return inputs


def _outline_chart(tree: WorkTree, path: str) -> Fields:
    """Return the names in a Chart.yaml, or nothing without the `name` that Helm requires."""
    text, directory = read_text(tree, path) or "", posixpath.dirname(path)
    data = try_load_yaml(text)
    # With a syntax error it is still a chart, so that Helm reports the error. A generator's
    # template of a Chart.yaml is not.
    is_broken = data is None and "name:" in text and "{{" not in text and "{%" not in text
    if is_broken and tree.is_directory(posixpath.join(directory, "templates")):
        data = {"name": posixpath.basename(directory) or "chart"}
    if not get_str(data, "name"):
        return {}
    dependencies = [
        {"name": get_str(item, "name"), "alias": get_str(item, "alias")}
        for item in iter_mappings(get_field(data, "dependencies"))
    ]
    return {key: get_str(data, key) for key in ("name", "type")} | {"dependencies": dependencies}


def _outline_kustomization(tree: WorkTree, path: str) -> _KustomizationOutline:
    parsed = read_kustomization(tree, path)
    if parsed is None or not parsed.documents:
        return _KustomizationOutline(is_kustomization=parsed is not None)
    content = as_mapping(normalize_fields(parsed.documents[0].data))
    referenced = find_referenced_files(posixpath.dirname(path), content, partial(read_text, tree))
    return _KustomizationOutline(True, references.outline_kustomization(content), referenced)


def read_kustomization(tree: WorkTree, path: str) -> ParsedFile | None:
    """Parse a kustomization file. Return None if the file is unreadable or has another kind."""
    text = read_text(tree, path)
    if text is None:
        return None
    for item in parse_documents(Source(path, path, text)):
        match item:
            case InvalidDocument():
                return ParsedFile(invalid=(item,), reason=item.reason or GapCause.INVALID)
            case Document() if is_kustomization(item.data):
                return ParsedFile(documents=(item,), reason=GapCause.KUSTOMIZATION)
            case _:
                return None
    return None


def classify_by_path(path: str, layout: RepositoryLayout) -> UnreadReason | GapCause | None:
    """Return the role that a file's path implies, or None if only its content matters."""
    directory, _, name = path.rpartition("/")
    if name in _CONFIG_FILES:
        return UnreadReason.CONFIG
    if path in layout.references.patches:
        return GapCause.PATCH
    if path in layout.test_inputs:
        return UnreadReason.TEST_INPUT
    if path in layout.references.data:
        return UnreadReason.GENERATOR_DATA
    if path in layout.references.values:
        return UnreadReason.VALUES
    chart = layout.find_owners(directory).chart
    if chart is None:
        return None
    chart_path = path.removeprefix(f"{chart}/")
    if chart_path.startswith("templates/"):
        return GapCause.CHART_TEMPLATE
    if chart_path in _CHART_METADATA_FILES:
        return UnreadReason.CHART
    is_values = _VALUES_FILE.fullmatch(name) and not chart_path.startswith("crds/")
    return UnreadReason.VALUES if is_values else None
