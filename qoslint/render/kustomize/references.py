"""The roles and namespaces that a repository's kustomizations assign to its files."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import islice
from typing import NamedTuple

from qoslint.core.fields import list_items
from qoslint.render.kustomize.kustomization import InputRole, iter_path_references
from qoslint.source.paths import join_path

KUSTOMIZATION_FILE_NAMES = ("kustomization.yaml", "kustomization.yml", "Kustomization")
"""In Kustomize's search order (api/konfig/general.go)."""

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


def is_kustomization(data: object) -> bool:
    """Return whether a document is a kustomization, as opposed to a Flux Kustomization."""
    if not isinstance(data, dict) or ("kind" in data and data["kind"] not in KUSTOMIZATION_KINDS):
        return False
    api_version = data.get("apiVersion")
    return not (isinstance(api_version, str) and api_version.startswith(f"{_FLUX_GROUP}/"))


def collect_referenced_files(
    kustomizations: Iterable[tuple[str, Mapping[str, object]]],
) -> ReferencedFiles:
    """Classify the files referenced by (directory, kustomization) pairs.

    A file that is listed as a resource anywhere counts as one, even if it is also used as a patch.
    """
    resources: set[str] = set()
    renamed: set[str] = set()
    others: defaultdict[InputRole, set[str]] = defaultdict(set)
    for directory, content in kustomizations:
        for value, role, field in iter_path_references(content):
            path = join_path(directory, value)
            if field[0] in _OBJECT_FIELDS:
                resources.add(path)
                if content.get("namePrefix") or content.get("nameSuffix"):
                    renamed.add(path)
            # By default, Kustomize does not load files from outside the directory.
            elif role is InputRole.PATCH or not directory or path.startswith(f"{directory}/"):
                others[role].add(path)
    return ReferencedFiles(
        patches=frozenset(others[InputRole.PATCH] - resources),
        data=frozenset(others[InputRole.DATA] - resources),
        values=frozenset(others[InputRole.VALUES] - resources),
        applied=frozenset(resources),
        renamed=frozenset(renamed),
    )


Kustomizations = Mapping[str, Mapping[str, object]]
"""Parsed kustomizations by directory."""

_INCLUDE_FIELDS = ("resources", "bases", "components")
_MAX_NAMESPACE_ASSIGNMENTS = 100_000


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
    direct = tuple(_resolve_entries(directory, kustomizations[directory].get("components")))
    yield from dict.fromkeys(
        current for name in direct for current in _walk_includes(name, kustomizations)
    )


def iter_included_files(directory: str, kustomizations: Kustomizations) -> Iterator[str]:
    """Yield the resource files that a kustomization includes, recursively."""
    for current in _walk_includes(directory, kustomizations):
        for key in _INCLUDE_FIELDS:
            for path in _resolve_entries(current, kustomizations[current].get(key)):
                if path not in kustomizations:
                    yield path


def _walk_includes(directory: str, kustomizations: Kustomizations) -> Iterator[str]:
    """Yield `directory` and every kustomization directory it includes, once each."""
    pending, seen = [directory], {directory}
    while pending:
        current = pending.pop()
        if current not in kustomizations:
            continue
        yield current
        for key in _INCLUDE_FIELDS:
            unvisited = set(_resolve_entries(current, kustomizations[current].get(key))) - seen
            seen |= unvisited
            pending.extend(unvisited)


def _resolve_entries(directory: str, value: object) -> Iterator[str]:
    for item in list_items(value):
        if isinstance(item, str) and item:
            yield join_path(directory, item)
