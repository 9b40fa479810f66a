"""The values file and key at which to edit a rendered workload."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

from qoslint.core.fields import get_str
from qoslint.core.results.findings import FieldRef, Location
from qoslint.core.span import FieldPath, format_field_path, get_at_path, walk_fields
from qoslint.project.state import ProjectState
from qoslint.renderers.helm.values import parse_parameter_path
from qoslint.rendering.field_sources import FieldSources, get_document_target
from qoslint.reports.common.documents import HelmValueJson
from qoslint.source.document import Document, LocationQuery
from qoslint.source.edit.fields import SourceFiles
from qoslint.source.files.paths import PathSet
from qoslint.source.locations import locate_queries, locate_refs


def describe_helm_value(
    location: Location, keys: FieldPath | None, file: str | None
) -> HelmValueJson:
    """Describe the Helm value of a located field, as it is to be written at `keys` of `file`.

    The location is not enough: an unset value is located in the chart. If no file can set the
    value, `keys` and `file` are None.
    """
    key, keys = location.values_key, keys or location.values_key
    is_in_deployer = keys[0] == "spec" and keys[-len(key) :] == key
    return {
        "key": format_field_path(keys),
        "name": format_field_path(key if is_in_deployer else keys),
        "file": file,
    }


def build_field_sources(
    state: ProjectState, files: SourceFiles, can_edit: Callable[[str], bool]
) -> FieldSources:
    """Prepare a search for the source fields of the loaded documents."""
    vendored = [path for path in state.config.rendering.remotes.values() if path != "."]
    skipped = (target for target in state.discovery.plan.targets if target.is_skipped)
    unloaded = (file for target in skipped for file in set(target.inputs))
    return FieldSources(state.discovery.documents, files, can_edit, vendored, unloaded)


def locate_lines_to_edit(refs: Iterable[FieldRef], state: ProjectState) -> dict[FieldRef, Location]:
    """Locate fields, including what the source map of a single release cannot know.

    A parameter of a rendered Application is followed into the chart or overlay that renders it. The
    unset `resources` of a remote chart are located in the values file that a fix would edit.
    """
    locations = dict(locate_refs(refs, state.documents))
    parameters, unset = {}, {}
    for ref, location in locations.items():
        if not location.values_key or location.cause:
            continue
        document = state.documents[ref.object.source, ref.object.document]
        query = LocationQuery(document, (*ref.object.root, *ref.path))
        if parameter := _find_rendered_parameter(query, location.values_key, state):
            parameters[ref] = parameter
        elif location.remote_file and not get_at_path(query.data, query.path):
            unset[ref] = query
    outer = locate_queries(parameters.values())
    for ref, query in parameters.items():
        key = outer[query].values_key or locations[ref].values_key
        locations[ref] = replace(outer[query], values_key=key)
    if unset:
        editable = PathSet.from_paths([state.config.directory or "."])
        sources = build_field_sources(state, SourceFiles(state.read_text), editable.contains)
        for ref, query in unset.items():
            locations[ref] = sources.locate_new_value(query, locations[ref])
    return locations


def _find_rendered_parameter(
    query: LocationQuery, key: FieldPath, state: ProjectState
) -> LocationQuery | None:
    """Return the value of the Helm parameter that sets a key, if its Application is rendered."""
    target = get_document_target(query.document)
    application = state.documents.get(target.declared_by) if target and target.declared_by else None
    if not (target and isinstance(application, Document) and application.source.rendered):
        return None
    found = None
    for path, entry in walk_fields(application.data):
        if path[-3:-1] != ("helm", "parameters"):
            continue
        is_own_source = path[-4:-3] in (("source",), (target.application.source_index,))
        if is_own_source and parse_parameter_path(get_str(entry, "name")) == key:
            found = LocationQuery(application, (*path, "value"))
    return found
