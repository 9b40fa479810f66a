"""The values file and key at which to make a suggested edit of a rendered workload."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import cache

from qoslint.core.findings import FieldRef, Location
from qoslint.core.span import format_field_path, get_at_path
from qoslint.project.state import ProjectState
from qoslint.rendering.field_sources import FieldSources
from qoslint.reports.common.documents import HelmValueJson
from qoslint.source.document import LocationQuery, parse_if_text
from qoslint.source.edit.fields import SourceFiles
from qoslint.source.encoding import read_text
from qoslint.source.paths import PathSet


def find_helm_values(
    refs: Iterable[FieldRef], locations: Mapping[FieldRef, Location], state: ProjectState
) -> dict[FieldRef, HelmValueJson]:
    """Return where to set each of the fields that a Helm value controls.

    The location of such a field is not enough: an unset value is located in the chart.
    """
    queries = {}
    for ref in refs:
        if locations[ref].values_key:
            document = state.documents[ref.object.source, ref.object.document]
            queries[ref] = LocationQuery(document, (*ref.object.root, *ref.path))
    if not queries:
        return {}
    editable = PathSet.from_paths([state.config.directory or "."])
    sources = build_field_sources(state, SourceFiles(state.read_text), editable.contains)
    fields = sources.find(queries.values())

    # The defaults of a remote chart are in its mount.
    tree = state.loader.tree.with_mounts(state.loader.fetcher.mounts.open)

    @cache
    def parse(file: str) -> object:
        return parse_if_text(read_text(tree, file))

    def has_value(location: Location) -> bool:
        values = parse(location.remote_file or location.file)
        return get_at_path(values, location.values_key) is not None

    values: dict[FieldRef, HelmValueJson] = {}
    for ref, query in queries.items():
        field = next(iter(fields[query]), None)
        location = locations[ref]
        keys, file = location.values_key, None
        if field and field.keys:
            keys, file = field.keys, field.file
        is_in_deployer = (
            keys[0] == "spec" and keys[-len(location.values_key) :] == location.values_key
        )
        values[ref] = {
            "key": format_field_path(keys),
            "name": format_field_path(location.values_key if is_in_deployer else keys),
            "isSet": (location.exact and location.file == file) or has_value(location),
            "file": file,
        }
    return values


def build_field_sources(
    state: ProjectState, files: SourceFiles, can_edit: Callable[[str], bool]
) -> FieldSources:
    """Prepare a search for the source fields of the loaded documents."""
    vendored = [path for path in state.config.rendering.remotes.values() if path != "."]
    return FieldSources(state.discovery.documents, files, can_edit, vendored)
