"""The roles and namespaces that a repository's kustomizations assign to its files."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import NamedTuple

from qoslint.core.fields import as_list, get_str, iter_strings
from qoslint.core.results.findings import SourceTextLookup
from qoslint.renderers.kustomize.kustomization import (
    PLUGIN_FIELDS,
    InputRole,
    is_inline_config,
    iter_path_references,
)
from qoslint.renderers.kustomize.spelling import normalize_fields
from qoslint.source.document import parse_valid_documents
from qoslint.source.files.paths import join_path
from qoslint.source.files.urls import redact_url

# These fields list files of complete objects. Only the first two are deployed.
_OBJECT_FIELDS = ("resources", "bases", "crds", "generators", "transformers", "validators")
_FLUX_GROUP = "kustomize.toolkit.fluxcd.io"
KUSTOMIZATION_KINDS = ("Kustomization", "Component")


class ReferencedFiles(NamedTuple):
    """The files that kustomizations reference, by role, relative to the repository root."""

    patches: frozenset[str] = frozenset()
    """Partial objects that cannot be checked on their own."""
    data: frozenset[str] = frozenset()
    """Inputs of ConfigMap and Secret generators."""
    values: frozenset[str] = frozenset()
    """Values files of inflated Helm charts."""
    applied: frozenset[str] = frozenset()
    """Files of complete objects. Other files next to a kustomization are not applied."""
    renamed: frozenset[str] = frozenset()
    """Files whose objects get a name prefix or suffix."""
    secrets: frozenset[str] = frozenset()
    """Inputs of Secret generators, whatever other role they have."""


def is_kustomization(data: object) -> bool:
    """Return whether a document is a kustomization, as opposed to a Flux Kustomization."""
    if (
        not isinstance(data, dict)
        or (data.get("kind") or "Kustomization") not in KUSTOMIZATION_KINDS
    ):
        return False
    return not get_str(data, "apiVersion").startswith(f"{_FLUX_GROUP}/")


def find_referenced_files(
    directory: str, content: Mapping[str, object], read: SourceTextLookup
) -> ReferencedFiles:
    """Classify the files that one kustomization references."""
    resources: set[str] = set()
    others: defaultdict[InputRole, set[str]] = defaultdict(set)
    for value, role, field in iter_path_references(content):
        path = join_path(directory, redact_url(value))
        if field[0] in _OBJECT_FIELDS:
            resources.add(path)
        # By default, Kustomize does not load files from outside the directory.
        elif role is InputRole.PATCH or not directory or path.startswith(f"{directory}/"):
            others[role].add(path)
    is_renaming = content.get("namePrefix") or content.get("nameSuffix")
    return ReferencedFiles(
        patches=frozenset(others[InputRole.PATCH]),
        data=frozenset(others[InputRole.DATA]),
        values=frozenset(others[InputRole.VALUES]),
        applied=frozenset(resources),
        renamed=frozenset(resources if is_renaming else ()),
        secrets=frozenset(_iter_secret_files(directory, content, read)),
    )


def _iter_secret_files(
    directory: str, content: Mapping[str, object], read: SourceTextLookup
) -> Iterator[str]:
    """Yield the inputs of `secretGenerator`, and of the same plugin under `generators`."""
    generators = list(as_list(content.get("secretGenerator")))
    entries = set(iter_strings(content.get("generators")))
    inline = set(filter(is_inline_config, entries))
    files = {join_path(directory, redact_url(entry)) for entry in entries - inline}
    # Symlinks can still give one file many paths, so equal texts are parsed only once.
    for text in inline | {read(file) or "" for file in files}:
        for document in parse_valid_documents("", text):
            if get_str(document.data, "kind") == "SecretGenerator":
                generators.append(normalize_fields(document.data))
    for reference in iter_path_references({"secretGenerator": generators}):
        yield join_path(directory, redact_url(reference.value))


def merge_referenced_files(items: Iterable[ReferencedFiles]) -> ReferencedFiles:
    """Join the references of all kustomizations.

    A file that is listed as a resource anywhere counts as one, even if it is also used as a patch.
    """
    columns = zip(ReferencedFiles(), *items, strict=True)
    patches, data, values, applied, renamed, secrets = (
        frozenset[str]().union(*sets) for sets in columns
    )
    return ReferencedFiles(
        patches - applied, data - applied, values - applied, applied, renamed, secrets
    )


Kustomizations = Mapping[str, Mapping[str, object]]
"""Parsed kustomizations by directory."""

_INCLUDE_FIELDS = ("resources", "bases", "components")
_ALL_INCLUDE_FIELDS = (*_INCLUDE_FIELDS, *PLUGIN_FIELDS)
_MAX_NAMESPACE_ASSIGNMENTS = 100_000


def outline_kustomization(content: Mapping[str, object]) -> dict[str, object]:
    """Return the fields that the functions below read, which hold only names and paths."""
    outline: dict[str, object] = {key: get_str(content, key) for key in ("kind", "namespace")}
    for key in _ALL_INCLUDE_FIELDS:
        entries = iter_strings(content.get(key))
        outline[key] = [redact_url(item) for item in entries if not is_inline_config(item)]
    return {key: value for key, value in outline.items() if value}


def find_namespace_overrides(kustomizations: Kustomizations) -> Mapping[str, tuple[str, ...]]:
    """Return, for each file, the namespaces that kustomizations set on its objects."""
    by_file: dict[str, dict[str, None]] = {}
    for file, namespace in islice(
        _iter_namespace_assignments(kustomizations), _MAX_NAMESPACE_ASSIGNMENTS
    ):
        by_file.setdefault(file, {})[namespace] = None
    return {file: tuple(names) for file, names in by_file.items()}


def _iter_namespace_assignments(kustomizations: Kustomizations) -> Iterator[tuple[str, str]]:
    for directory in kustomizations:
        component_namespaces = [
            kustomizations[component].get("namespace")
            for component in iter_components(directory, kustomizations)
        ]
        for namespace in (kustomizations[directory].get("namespace"), *component_namespaces):
            if isinstance(namespace, str) and namespace:
                for file in iter_included_files(directory, kustomizations):
                    yield file, namespace


def iter_components(directory: str, kustomizations: Kustomizations) -> Iterator[str]:
    """Yield the directories of a kustomization's components, recursively."""
    direct = _iter_includes(directory, kustomizations, ["components"])
    return (path for path in walk_includes(direct, kustomizations) if path in kustomizations)


def iter_included_files(directory: str, kustomizations: Kustomizations) -> Iterator[str]:
    """Yield the resource files that a kustomization includes, recursively."""
    direct = _iter_includes(directory, kustomizations, _INCLUDE_FIELDS)
    return (path for path in walk_includes(direct, kustomizations) if path not in kustomizations)


def find_root_kustomizations(
    kustomizations: Kustomizations, resolve: Callable[[str], str | None] = str
) -> tuple[str, ...]:
    """Return the directories to build: those neither included elsewhere nor components.

    One member of each unreachable cycle is also returned, so that the cycle gets reported.
    `resolve` follows the symlinks in a path.
    """
    includes = {}
    for directory in sorted(kustomizations):
        resolved = map(resolve, _iter_includes(directory, kustomizations, _ALL_INCLUDE_FIELDS))
        includes[directory] = [path for path in resolved if path is not None]
    included = {path for paths in includes.values() for path in paths}
    roots = [
        directory
        for directory in includes
        if directory not in included and kustomizations[directory].get("kind") != "Component"
    ]
    seen = set(walk_paths(roots, includes.get))
    for directory, paths in includes.items():
        if directory in included and directory not in seen:
            reachable = set(walk_paths(paths, includes.get))
            if directory in reachable:
                roots.append(directory)
            seen |= reachable
    return tuple(roots)


def index_includers(kustomizations: Kustomizations) -> Mapping[str, list[str]]:
    """Return, for each kustomization that others include as a resource, their directories."""
    includers = defaultdict(list)
    for directory in kustomizations:
        for path in _iter_includes(directory, kustomizations, ("resources", "bases")):
            if path in kustomizations:
                includers[path].append(directory)
    return dict(includers)


def walk_includes(paths: Iterable[str], kustomizations: Kustomizations) -> Iterator[str]:
    """Yield `paths` and every file and directory that they include, once each."""
    return walk_paths(paths, lambda path: _iter_includes(path, kustomizations, _INCLUDE_FIELDS))


def walk_paths(
    paths: Iterable[str], expand: Callable[[str], Iterable[str] | None]
) -> Iterator[str]:
    """Yield `paths` and every path that `expand` leads to from them, once each."""
    pending, seen = list(paths), set()
    for path in pending:
        if path not in seen:
            seen.add(path)
            yield path
            pending += expand(path) or ()


def _iter_includes(
    directory: str, kustomizations: Kustomizations, fields: Sequence[str]
) -> Iterator[str]:
    content = kustomizations.get(directory, {})
    return (join_path(directory, item) for key in fields for item in iter_strings(content.get(key)))
