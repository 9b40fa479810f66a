"""The `target` for a new Kustomize patch that must reach one object.

A kind and a name are not always enough. `name: web` selects `web` in every namespace, and also a
copy that a base has renamed to `web-canary`. So the overlay is built once more, with a patch for
each possible selector that adds a marker field. The output shows what each selector reaches.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import TypeAlias

from qoslint.core.fields import Fields, as_mapping
from qoslint.render.kustomize.kustomization import merge_additions, strip_affixes
from qoslint.render.parsing import ResourceId, get_resource_id
from qoslint.render.records import Overlay
from qoslint.source.document import Document
from qoslint.targets.field_sources import get_document_target
from qoslint.targets.location_cache import CachedSourceMap

Selector: TypeAlias = dict[str, str]

_MARKER_PREFIX = "qoslint-selector-"


def find_selector(
    built: Document, patched: Iterable[Document], kustomization: Fields
) -> Selector | None:
    """Return the shortest selector that reaches `built` and no other object.

    The result is None if there is no such selector, or if the build with the markers fails.
    `patched` are all objects that get a printed patch. The patch is for the top `kustomization`.
    """
    own = get_resource_id(built.data)
    target = get_document_target(built)
    peers = [get_resource_id(item.data) for item in patched if get_document_target(item) == target]
    # With their selectors in a fixed order, one cached build answers every call for this target.
    identities = sorted({own, *peers}, key=repr)
    selectors = list(chain(*(_iter_candidates(item, kustomization) for item in identities)))
    selections = _build_selections(built, selectors)
    for selector in _iter_candidates(own, kustomization):
        if selections[selectors.index(selector)] == [own]:
            return selector
    return None


def _iter_candidates(identity: ResourceId, kustomization: Fields) -> Iterator[Selector]:
    selector = {"kind": identity.kind, "name": strip_affixes(identity.name, kustomization)}
    yield selector
    if identity.namespace:
        yield selector | {"namespace": identity.namespace}


def _build_selections(built: Document, selectors: Sequence[Selector]) -> list[list[ResourceId]]:
    """Return the objects that each selector reaches. If the build fails, there are none."""
    source_map = built.source.rendered and built.source.rendered.source_map
    assert isinstance(source_map, CachedSourceMap), "the document comes from a build"
    target = source_map.get_text_ref(built).target
    assert isinstance(target.spec, Overlay), "only an overlay gets a patch"

    patches = []
    selections: dict[str, list[ResourceId]] = {}
    for number, selector in enumerate(selectors):
        marker = f"{_MARKER_PREFIX}{number}"
        operation = {"op": "add", "path": f"/{marker}", "value": "x"}
        patches.append({"target": selector, "patch": json.dumps([operation])})
        selections[marker] = []
    additions = merge_additions(target.spec.additions, {"patches": patches})
    spec = target.spec._replace(additions=additions)
    [result] = source_map.render([target._replace(name=f"{target.name} (selectors)", spec=spec)])
    for document in chain(*(parsed.documents for parsed in result.parsed_files)):
        for marker in selections.keys() & as_mapping(document.data).keys():
            selections[marker].append(get_resource_id(document.data))
    return list(selections.values())
