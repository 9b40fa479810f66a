"""Source locations of rendered fields: the controlling values key, or the template line.

Both are found by rendering again, with markers in the templates and sentinels in the values.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from qoslint.core.results.findings import FieldPart, Location
from qoslint.core.span import FILE_START, FieldPath, format_field_path, get_at_path, walk_fields
from qoslint.renderers.helm.resource_settings import RESOURCE_SECTIONS, is_resources_key
from qoslint.renderers.helm.scopes import iter_own_charts
from qoslint.renderers.helm.sourcemap.conditions import iter_conditions
from qoslint.renderers.helm.sourcemap.key_search import FieldSearch, parse_objects, search_keys
from qoslint.renderers.helm.sourcemap.sentinel_renders import (
    LoadedRelease,
    RenderedRelease,
    search_releases,
)
from qoslint.renderers.helm.sourcemap.template_lines import (
    TemplateLineMap,
    collect_template_sources,
)
from qoslint.renderers.helm.sourcemap.trials import TrialTask
from qoslint.renderers.helm.sourcemap.value_keys import locate_values_key
from qoslint.renderers.records import HelmRenderer
from qoslint.source.document import Document, LocationQuery
from qoslint.source.files.remote import is_mounted

_MAX_CONDITIONS = 10  # Each takes a render.


class HelmFieldOrigin(NamedTuple):
    """The source of a rendered field."""

    location: Location
    """The location to edit: the controlling key, or else the template line."""
    key: FieldPath | None = None
    """The controlling key, prefixed by subchart names, or None if there is none."""


def trace_charts(
    checkout: Path,
    queries: Mapping[RenderedRelease, Sequence[LocationQuery]],
    renderer: HelmRenderer,
) -> Sequence[Sequence[HelmFieldOrigin]]:
    """Return the origin of each field of each release. The releases share renderer processes."""
    traced = search_releases(
        checkout, renderer, [*queries], lambda loaded: _trace(loaded, queries[loaded.release])
    )
    results = []
    for origins, (release, fields) in zip(traced, queries.items(), strict=True):
        # If the search fails, the template is the nearest certain location.
        results.append(origins or [_locate_template(release, field) for field in fields])
    return results


def _trace(
    loaded: LoadedRelease, queries: Sequence[LocationQuery]
) -> TrialTask[list[HelmFieldOrigin]]:
    fields = yield from search_keys(loaded, map(_descend_to_leaf, queries))
    origins = {field: _locate_key(loaded, field) for field in fields}
    in_templates = [field for field in fields if _is_in_template(loaded, field, origins[field])]
    sources = collect_template_sources(loaded.prepared.tree)
    line_map = TemplateLineMap(loaded.release.rendered, sources)
    placements = {
        field: query.path
        for field, query in zip(fields, queries, strict=True)
        if query.part is FieldPart.PLACEMENT
    }
    names = {field.query.document.source.name for field in (*in_templates, *placements)}
    yield from line_map.build(loaded.prepared, names)
    for field in in_templates:
        document, path, part = field.query
        if isinstance(document, Document):
            line = line_map.locate_field(document.source.name, document, path, part)
            if line.exact or field.key is None:
                line = replace(line, inherited=field.inherited)
                origins[field] = HelmFieldOrigin(line, field.key)
    for field, path in placements.items():
        blamed = _blame_template(loaded, line_map, field, path)
        origins[field] = blamed or _locate_block(loaded, field, path) or origins[field]
    yield from _blame_conditions(loaded, origins)
    return list(origins.values())


def _descend_to_leaf(query: LocationQuery) -> LocationQuery:
    """Only a scalar of a misplaced mapping can be traced to a key."""
    if query.part is FieldPart.PLACEMENT:
        for path, value in walk_fields(get_at_path(query.data, query.path)):
            if not isinstance(value, dict | list):
                return query._replace(path=(*query.path, *path))
    return query


def _locate_block(
    loaded: LoadedRelease, leaf: FieldSearch, path: FieldPath
) -> HelmFieldOrigin | None:
    """Return the values key of the misplaced mapping at `path`, if it has the same shape there."""
    inner = leaf.query.path[len(path) - 1 :]
    if len(inner) < 2 or leaf.key is None or leaf.key[-len(inner) :] != inner:
        return None
    key = leaf.key[: len(leaf.key) - len(inner) + 1]
    location = locate_values_key(loaded.prepared, key, FieldPart.ENTRY, "")
    return HelmFieldOrigin(location, key) if location.exact else None


def _blame_template(
    loaded: LoadedRelease, line_map: TemplateLineMap, leaf: FieldSearch, path: FieldPath
) -> HelmFieldOrigin | None:
    """Return the template line that misplaces the field at `path`; None if the values do."""
    document, key = leaf.query.document, leaf.key or ()
    assert isinstance(document, Document), "only a valid document has fields"
    line = line_map.locate_field(document.source.name, document, path, FieldPart.KEY)
    texts = line_map.list_output_lines(line)
    is_repeated = path[-1:] == path[-2:-1]  # In `resources.resources`, the line has the outer key.
    is_literal = not is_repeated and "".join(texts[:1]).lstrip(" -").startswith(f"{path[-1]}:")
    # Values such as `resources.requests.cpu` are right, wherever a template writes them.
    is_amount = is_resources_key(key[:-2]) and key[-2] in RESOURCE_SECTIONS
    if not is_literal and (not is_amount or leaf.query.path[-3:-2] == ("resources",)):
        return None

    own = (node.locate_file("templates/")[0] for _, node in iter_own_charts(loaded.prepared.tree))
    if not line.file.startswith(tuple(own)):
        cause = "The chart misplaces it, whatever the values. Upgrade it, or patch its output."
        return HelmFieldOrigin(replace(_locate_key(loaded, leaf).location, cause=cause), leaf.key)
    if is_literal:
        return HelmFieldOrigin(line)
    cause = (
        f"This line writes the value `{format_field_path(key[:-2])}` to the wrong level. "
        "Put it right under `resources:`, or delete it if another line does that."
    )
    return HelmFieldOrigin(replace(line_map.find_output(line, str(key[-3])), cause=cause))


def _blame_conditions(
    loaded: LoadedRelease, origins: dict[FieldSearch, HelmFieldOrigin]
) -> TrialTask[None]:
    """Move each missing field that a condition on another key withholds to that condition."""
    missing = [field for field in origins if field.is_resource and not field.value]
    if not missing:
        return
    for condition in islice(iter_conditions(loaded), _MAX_CONDITIONS):
        for sentinel_render in (yield from loaded.render_sentinels(condition.sentinels)):
            for field in missing:
                search, name = FieldSearch(field.query, loaded), field.query.document.source.name
                search.read_render(
                    sentinel_render, parse_objects(sentinel_render.templates.get(name, ""))
                )
                if search.key is not None:
                    line = condition.location or _locate_key(loaded, search).location
                    line = replace(line, cause=condition.cause)
                    origins[field] = HelmFieldOrigin(line, search.key)


def _locate_key(loaded: LoadedRelease, field: FieldSearch) -> HelmFieldOrigin:
    if field.key is None or field.sentinel is None:
        return _locate_template(loaded.release, field.query)
    substring = str(field.sentinel.original or "")
    prepared, tree = loaded.prepared, loaded.prepared.tree
    if not field.value:  # It is set in the parent's values, not in the copy of a dependency.
        own = dict(iter_own_charts(tree))
        kept = [item for item in tree.subcharts if (item.name,) in own or is_mounted(item.file)]
        prepared = prepared._replace(tree=tree._replace(subcharts=tuple(kept)))
    location = locate_values_key(prepared, field.key, field.query.part, substring)
    is_exact = location.exact and not field.is_guessed
    return HelmFieldOrigin(replace(location, exact=is_exact, inherited=field.inherited), field.key)


def _is_in_template(loaded: LoadedRelease, field: FieldSearch, origin: HelmFieldOrigin) -> bool:
    """Return whether a template in the repository has the value, as a literal or a default."""
    if field.is_guessed or is_mounted(_locate_template(loaded.release, field.query).location.file):
        return False
    if field.key is None:
        return True
    # A key in a folded string is written in the values, although it has no exact location.
    is_written = origin.location.exact or (field.has_origin and loaded.is_written(field.key))
    return not is_written and field.value not in (None, {})


def _locate_template(release: RenderedRelease, query: LocationQuery) -> HelmFieldOrigin:
    name = query.document.source.name
    file = next(template.file for template in release.rendered.templates if template.name == name)
    return HelmFieldOrigin(Location(file, FILE_START, exact=False))
