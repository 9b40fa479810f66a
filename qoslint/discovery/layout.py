"""The roles of files, as determined by nearby charts, kustomizations and policy tests."""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Container, Iterable, Iterator, Mapping
from typing import NamedTuple

from qoslint.discovery import patches
from qoslint.gitops.releases.file_names import FLEET_FILES, HELMFILE, has_helmfile_content
from qoslint.render.kustomize import references
from qoslint.render.kustomize.references import (
    ReferencedFiles,
    collect_referenced_files,
    is_kustomization,
)
from qoslint.render.parsing import ParsedFile, UnreadReason
from qoslint.source.document import (
    Document,
    InvalidDocument,
    Source,
    load_yaml,
    parse_documents,
    preload_documents,
)
from qoslint.source.encoding import NotTextError, decode_text, read_text
from qoslint.source.loader import YamlError
from qoslint.source.paths import join_path
from qoslint.source.worktree import (
    KUSTOMIZATION_FILE_NAMES,
    MANIFEST_SUFFIXES,
    MAX_DIRECTORY_DEPTH,
    UnreadableFileError,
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
    pending = [test]
    while pending:
        value = pending.pop()
        if isinstance(value, dict):
            pending.extend(value.values())
        elif isinstance(value, list):
            pending.extend(value)
        elif isinstance(value, str) and value.endswith(MANIFEST_SUFFIXES):
            path = join_path(directory, value)
            if path.startswith(f"{directory}/"):
                yield path


def _is_policy_test(value: object) -> bool:
    if not isinstance(value, dict) or value.get("kind") not in _POLICY_TEST_KINDS:
        return False
    api_version = value.get("apiVersion")
    return isinstance(api_version, str) and api_version.startswith(_POLICY_TEST_GROUPS)


CHART_FILE = "Chart.yaml"
_CHART_METADATA_FILES = frozenset({CHART_FILE, "requirements.yaml", "values.schema.json"})
_VALUES_FILE = re.compile(r"(?:.*[-._])?values(?:[-._].*)?\.ya?ml", re.IGNORECASE)
_CONFIG_FILES = (".qoslint.yaml", ".qoslint.yml", ".qoslint.schema.json")


class RepositoryLayout(NamedTuple):
    """The charts, kustomizations and tests of a repository, and the files that they use."""

    charts: Mapping[str, Mapping[str, object]]
    """The content of each Chart.yaml, by directory."""
    kustomization_files: Mapping[str, ParsedFile]
    """Kustomization files by path, including invalid ones."""
    kustomizations: references.Kustomizations
    """The content of each kustomization, by directory."""
    patch_directories: frozenset[str]
    """The directories that contain a referenced patch."""
    references: ReferencedFiles
    patched: frozenset[patches.PatchedObject]
    namespaces: Mapping[str, tuple[str, ...]]
    test_inputs: frozenset[str]
    """Policy test inputs that no kustomization applies."""
    release_files: tuple[str, ...]
    """The helmfiles and `fleet.yaml` files."""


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


def read_layout(tree: WorkTree, candidates: Iterable[str]) -> RepositoryLayout:
    """Read the charts, kustomizations and policy tests among `candidates`."""
    charts: dict[str, Mapping[str, object]] = {}
    kustomization_files = {}
    kustomizations = {}
    release_files = []
    test_inputs: set[str] = set()
    candidates = dict.fromkeys(candidates)
    files = (path for path in candidates if posixpath.basename(path) in KUSTOMIZATION_FILE_NAMES)
    preload_documents(read_text(tree, path) or "" for path in files)
    for path in candidates:
        directory, name = posixpath.split(path)
        if name == CHART_FILE:
            if chart := _read_chart_metadata(tree, path):
                charts[directory] = chart
        elif (name in FLEET_FILES or HELMFILE.search(path)) and read_text(tree, path):
            release_files.append(path)
        elif name in _POLICY_TEST_FILES:
            test_inputs.update(_read_test_inputs(tree, path))
        elif name in KUSTOMIZATION_FILE_NAMES:
            parsed_file = _read_kustomization(tree, path)
            if parsed_file is None:
                continue
            kustomization_files[path] = parsed_file
            for document in parsed_file.documents:
                if isinstance(document.data, dict):
                    kustomizations[directory] = document.data
    referenced = collect_referenced_files(kustomizations.items())
    layout = RepositoryLayout(
        charts=charts,
        kustomization_files=kustomization_files,
        kustomizations=kustomizations,
        patch_directories=frozenset(map(posixpath.dirname, referenced.patches)),
        references=referenced,
        patched=patches.find_patched_objects(kustomizations, lambda path: read_text(tree, path)),
        namespaces=references.find_namespace_overrides(kustomizations),
        test_inputs=frozenset(test_inputs - referenced.applied),
        release_files=tuple(release_files),
    )
    helmfiles = (path for path in candidates if _is_renamed_helmfile(tree, path, layout))
    return layout._replace(release_files=(*release_files, *helmfiles))


def _is_renamed_helmfile(tree: WorkTree, path: str, layout: RepositoryLayout) -> bool:
    if (
        path in layout.references.applied
        or HELMFILE.search(path)
        or _VALUES_FILE.fullmatch(posixpath.basename(path))
    ):
        return False
    return not classify_by_path(path, layout) and has_helmfile_content(read_text(tree, path) or "")


def _read_test_inputs(tree: WorkTree, path: str) -> Iterator[str]:
    text = read_text(tree, path) or ""
    for item in parse_documents(Source(path, path, text)):
        if isinstance(item, Document):
            yield from _iter_policy_test_inputs(posixpath.dirname(path), item.data)


def _read_chart_metadata(tree: WorkTree, path: str) -> Mapping[str, object] | None:
    """Return the content of a Chart.yaml, or None if it lacks the name that Helm requires."""
    try:
        data = load_yaml(decode_text(tree.read(path)))
    except (UnreadableFileError, NotTextError, YamlError):
        return None
    has_name = isinstance(data, dict) and isinstance(data.get("name"), str) and data["name"] != ""
    return data if has_name and isinstance(data, dict) else None


def _read_kustomization(tree: WorkTree, path: str) -> ParsedFile | None:
    """Parse a kustomization file. Return None if it contains something else."""
    text = read_text(tree, path)
    if text is None:
        return None
    for item in parse_documents(Source(path, path, text)):
        match item:
            case InvalidDocument():
                return ParsedFile(invalid=(item,), reason=item.reason or UnreadReason.INVALID)
            case Document() if is_kustomization(item.data):
                return ParsedFile(documents=(item,), reason=UnreadReason.KUSTOMIZATION)
            case _:
                return None
    return None


def classify_by_path(path: str, layout: RepositoryLayout) -> UnreadReason | None:
    """Return the role that a file's path implies, or None if only its content matters."""
    name = posixpath.basename(path)
    if name in _CONFIG_FILES:
        return UnreadReason.CONFIG
    if path in layout.references.patches:
        return UnreadReason.PATCH
    if path in layout.test_inputs:
        return UnreadReason.TEST_INPUT
    if path in layout.references.data:
        return UnreadReason.GENERATOR_DATA
    if path in layout.references.values:
        return UnreadReason.VALUES
    chart_path = _get_path_in_chart(path, layout.charts)
    if chart_path is None:
        return None
    if chart_path.startswith("templates/"):
        return UnreadReason.CHART_TEMPLATE
    if chart_path in _CHART_METADATA_FILES:
        return UnreadReason.CHART
    is_values = _VALUES_FILE.fullmatch(name) and not chart_path.startswith("crds/")
    return UnreadReason.VALUES if is_values else None


def _get_path_in_chart(path: str, charts: Container[str]) -> str | None:
    """Return the path relative to the innermost enclosing chart, or None if there is none."""
    directory = path
    while directory:
        directory = posixpath.dirname(directory)
        if directory in charts:
            return path[len(directory) + 1 :] if directory else path
    return None
