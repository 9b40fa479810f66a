"""The fields of a kustomization file: paths, charts and controller additions."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterator, Mapping
from enum import StrEnum
from typing import NamedTuple, TypeGuard

from qoslint.core.fields import as_list, get_field, get_str
from qoslint.core.span import FieldPath
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES

_MERGED_BY_NAME = frozenset({"images", "replicas"})


def merge_additions(
    content: Mapping[str, object], additions: Mapping[str, object]
) -> dict[str, object]:
    """Return a kustomization with a GitOps controller's additions applied.

    Scalars are replaced, lists are extended, and images and replicas are replaced by name. See Argo
    CD (util/kustomize/kustomize.go Build) and Flux (fluxcd/pkg/kustomize kustomize_generator.go
    WriteFile).
    """
    result = dict(content)
    for key, value in additions.items():
        existing = result.get(key)
        if key in _MERGED_BY_NAME and isinstance(value, list):
            names = {get_str(item, "name") for item in value}
            result[key] = [
                item for item in as_list(existing) if get_str(item, "name") not in names
            ] + value
        elif isinstance(value, list) and isinstance(existing, list):
            result[key] = existing + value
        elif isinstance(value, Mapping) and isinstance(existing, Mapping):
            result[key] = {**existing, **value}
        else:
            result[key] = value
    return result


def choose_kustomization_file(directory: str, exists: Callable[[str], object]) -> str:
    """Return the path of a directory's kustomization, defaulting to kustomization.yaml."""
    paths = (posixpath.join(directory, name) for name in KUSTOMIZATION_FILE_NAMES)
    return next(filter(exists, paths), posixpath.join(directory, "kustomization.yaml"))


def strip_affixes(name: str, kustomization: object) -> str:
    """Return the name that an object has for the patches of a kustomization."""
    prefix, suffix = get_str(kustomization, "namePrefix"), get_str(kustomization, "nameSuffix")
    return name.removeprefix(prefix).removesuffix(suffix)


DEFAULT_CHART_HOME = "charts"


class InputRole(StrEnum):
    """The role of a build input. The values appear in messages."""

    KUSTOMIZATION = "kustomization"
    BASE = "base"
    """A manifest file, or the directory of another kustomization."""
    COMPONENT = "component"
    PLUGIN_CONFIG = "plugin configuration"
    """A file or directory that configures generators, transformers or validators."""
    PATCH = "patch"
    REPLACEMENT = "replacement"
    DATA = "generator input"
    VALUES = "values file"
    TRANSFORMER_CONFIG = "transformer configuration or schema"


class PathReference(NamedTuple):
    """A path or URL, its role, and the field that contains it."""

    value: str
    role: InputRole
    field: FieldPath


class ChartEntry(NamedTuple):
    """A chart to inflate, and the field that names it."""

    name: str
    version: str
    repository: str
    home: str
    field: FieldPath

    @property
    def directory(self) -> str:
        """The expected chart path (api/internal/builtins HelmChartInflationGenerator)."""
        if self.version and self.repository:
            return f"{self.home}/{self.name}-{self.version}/{self.name}"
        return f"{self.home}/{self.name}"


_PATH_LIST_FIELDS = {
    "resources": InputRole.BASE,
    "bases": InputRole.BASE,
    "components": InputRole.COMPONENT,
    "crds": InputRole.TRANSFORMER_CONFIG,
    "configurations": InputRole.TRANSFORMER_CONFIG,
}
PATCH_FIELDS = ("patchesStrategicMerge", "patches", "patchesJson6902")
"""In the order in which Kustomize applies them."""
PLUGIN_FIELDS = ("generators", "transformers", "validators")
_MAPPING_SYNTAX = re.compile(r"[{\n]|:\s")
"""YAML cannot spell an object without one of these."""
_PATH_ENTRY_FIELDS = {
    "patches": InputRole.PATCH,
    "patchesJson6902": InputRole.PATCH,
    "replacements": InputRole.REPLACEMENT,
}
GENERATED_KINDS = {"configMapGenerator": "ConfigMap", "secretGenerator": "Secret"}
"""The kind that each generator field produces."""


def iter_path_references(content: Mapping[str, object]) -> Iterator[PathReference]:
    """Yield the paths and URLs in a kustomization (api/types/kustomization.go)."""
    for key, role in _PATH_LIST_FIELDS.items():
        yield from _read_paths(content, (key,), role)
    for key in PLUGIN_FIELDS:
        yield from (
            reference
            for reference in _read_paths(content, (key,), InputRole.PLUGIN_CONFIG)
            if not is_inline_config(reference.value)
        )
    for reference in _read_paths(content, ("patchesStrategicMerge",), InputRole.PATCH):
        if not _is_inline_patch(reference.value):
            yield reference
    for key, role in _PATH_ENTRY_FIELDS.items():
        for field, item in _iter_mappings(content, (key,)):
            yield from _read_path(item, (*field, "path"), role)
    for key in GENERATED_KINDS:
        for field, item in _iter_mappings(content, (key,)):
            yield from _read_generator_paths(item, field)
    openapi = content.get("openapi")
    if isinstance(openapi, dict):
        yield from _read_path(openapi, ("openapi", "path"), InputRole.TRANSFORMER_CONFIG)
    for field, item in _iter_mappings(content, ("helmCharts",)):
        yield from _read_path(item, (*field, "valuesFile"), InputRole.VALUES)
        yield from _read_paths(item, (*field, "additionalValuesFiles"), InputRole.VALUES)
    for field, item in _iter_mappings(content, ("helmChartInflationGenerator",)):
        yield from _read_path(item, (*field, "values"), InputRole.VALUES)


def iter_generator_files(content: Mapping[str, object]) -> Iterator[tuple[str, PathReference]]:
    """Yield each input file of a generator, after the name of the generator."""
    for key in GENERATED_KINDS:
        for field, item in _iter_mappings(content, (key,)):
            for reference in _read_generator_paths(item, field):
                yield str(item.get("name") or ""), reference


def iter_chart_entries(content: Mapping[str, object]) -> Iterator[ChartEntry]:
    """Yield the charts that a kustomization inflates."""
    helm_globals = content.get("helmGlobals")
    legacy_entries = list(_iter_mappings(content, ("helmChartInflationGenerator",)))
    home = get_str(helm_globals, "chartHome")
    if helm_globals is None:
        # The last home applies to all charts (api/types/helmchartargs.go SplitHelmParameters).
        for _, item in legacy_entries:
            home = get_str(item, "chartHome") or home
    for field, item in _iter_mappings(content, ("helmCharts",)):
        yield from _read_chart_entry(item, field, home, "name", "repo", "version")
    for field, item in legacy_entries:
        yield from _read_chart_entry(item, field, home, "chartName", "chartRepoUrl", "chartVersion")


def iter_inline_configs(content: object) -> Iterator[tuple[FieldPath, str]]:
    """Yield the field and text of each plugin configuration that a kustomization contains."""
    for key in PLUGIN_FIELDS:
        for index, entry in enumerate(as_list(get_field(content, key))):
            if is_inline_config(entry):
                yield (key, index), entry


def is_inline_config(entry: object) -> TypeGuard[str]:
    """Return whether an entry of a plugin field is a configuration rather than its path."""
    return isinstance(entry, str) and _MAPPING_SYNTAX.search(entry) is not None


def _is_inline_patch(entry: str) -> bool:
    """Return whether an entry of `patchesStrategicMerge` cannot be a path or URL.

    Kustomize loads an entry that does not parse, and `..` or `#` can cancel a line break in it.
    """
    return "\n" in posixpath.normpath(entry) and not entry.lower().startswith(("http:", "https:"))


def _read_generator_paths(
    generator: Mapping[str, object], field: FieldPath
) -> Iterator[PathReference]:
    for reference in _read_paths(generator, (*field, "files"), InputRole.DATA):
        yield reference._replace(value=reference.value.rpartition("=")[2])
    yield from _read_paths(generator, (*field, "envs"), InputRole.DATA)
    yield from _read_path(generator, (*field, "env"), InputRole.DATA)


def _read_chart_entry(
    item: Mapping[str, object],
    field: FieldPath,
    home: str,
    name_key: str,
    repository_key: str,
    version_key: str,
) -> Iterator[ChartEntry]:
    chart_name = item.get(name_key)
    if isinstance(chart_name, str) and chart_name:
        yield ChartEntry(
            chart_name,
            str(item.get(version_key) or ""),
            str(item.get(repository_key) or ""),
            home or DEFAULT_CHART_HOME,
            (*field, name_key),
        )


def _iter_mappings(
    content: Mapping[str, object], field: FieldPath
) -> Iterator[tuple[FieldPath, Mapping[str, object]]]:
    for index, item in enumerate(as_list(content.get(str(field[-1])))):
        if isinstance(item, dict):
            yield (*field, index), item


def _read_paths(
    content: Mapping[str, object], field: FieldPath, role: InputRole
) -> Iterator[PathReference]:
    for index, item in enumerate(as_list(content.get(str(field[-1])))):
        if isinstance(item, str) and item:
            yield PathReference(item, role, (*field, index))


def _read_path(
    content: Mapping[str, object], field: FieldPath, role: InputRole
) -> Iterator[PathReference]:
    value = content.get(str(field[-1]))
    if isinstance(value, str) and value:
        yield PathReference(value, role, field)
