"""The `target` for a new Kustomize patch that must reach one object.

A kind and a name are not always enough. `name: web` selects `web` in every namespace, and also a
copy that a base has renamed to `web-canary`. So the target is built once more, with a patch for
each possible selector that adds a marker field. The output shows what each selector reaches.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import NamedTuple, TypeAlias

from qoslint.core.fields import as_mapping
from qoslint.core.span import FieldPath
from qoslint.renderers.kustomize.kustomization import merge_additions
from qoslint.renderers.parsing import ResourceId, get_resource_id
from qoslint.renderers.records import Overlay
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.caching.location_cache import CachedSourceMap
from qoslint.source.document import Document

_MARKER_PREFIX = "qoslint-selector-"


class Selector(NamedTuple):
    """The `target` of a patch. An empty namespace stands for any."""

    kind: str
    name: str
    namespace: str = ""

    def to_fields(self) -> dict[str, str]:
        """Return the fields to write."""
        return {key: value for key, value in self._asdict().items() if value}


@dataclass(frozen=True, eq=False)
class NewPatch:
    """A patch that sets fields of a rendered object."""

    document: Document
    values: Mapping[FieldPath, str]
    host: RenderTarget
    """The overlay that gets the patch, or the release that gets it in a post renderer."""
    name: str
    """The name that the object has when the patch is applied."""
    place: str
    """A phrase that says where the patch goes."""
    siblings: Sequence[RenderTarget] = ()
    """The other overlays that would get a patch in that place."""
    private_place: str = ""
    """Where the patch goes instead if it would change a sibling."""

    @property
    def candidates(self) -> tuple[Selector, ...]:
        """The possible selectors, shortest first."""
        identity = get_resource_id(self.document.data)
        selector = Selector(identity.kind, self.name)
        return selector, selector._replace(namespace=identity.namespace or "default")


class SelectorTrial:
    """What the possible selectors of some patches reach. Each target is built at most once."""

    def __init__(self, patches: Iterable[NewPatch]) -> None:
        """Collect the selectors to try in each target."""
        self._selectors: dict[str, set[Selector]] = defaultdict(set)
        self._selections: dict[str, _Selections] = {}
        for patch in patches:
            for target in (patch.host, *patch.siblings):
                self._selectors[target.id].update(patch.candidates)

    def find_selector(self, patch: NewPatch) -> Selector | None:
        """Return the shortest selector that was shown to reach only the patched object, if any."""
        selections, own = self._try_target(patch.host, patch), get_resource_id(patch.document.data)
        return next((item for item in patch.candidates if selections.get(item) == [own]), None)

    def may_reach_sibling(self, patch: NewPatch, selector: Selector) -> bool:
        """Return whether a selector reaches an object of a sibling, or a sibling's build fails."""
        return any(self._try_target(item, patch).get(selector) != [] for item in patch.siblings)

    def _try_target(self, target: RenderTarget, patch: NewPatch) -> _Selections:
        if target.id not in self._selections:
            rendered = patch.document.source.rendered
            source_map = rendered and rendered.source_map
            assert isinstance(source_map, CachedSourceMap), "only a rendered object gets a patch"
            selectors = sorted(self._selectors[target.id])
            self._selections[target.id] = _build_selections(target, selectors, source_map)
        return self._selections[target.id]


_Selections: TypeAlias = Mapping[Selector, list[ResourceId]]


def build_outer_overlay(base: RenderTarget) -> RenderTarget:
    """Return a new overlay that has only `base` as its resource."""
    assert isinstance(base.spec, Overlay), "only an overlay can be a base"
    additions = {"resources": [f"../{base.directory}"]}
    spec = base.spec._replace(directory="qoslint-new-overlay", additions=additions)
    return replace(base, name=f"{base.name} (new overlay)", spec=spec)


def _build_selections(
    target: RenderTarget, selectors: Sequence[Selector], source_map: CachedSourceMap
) -> _Selections:
    """Return the objects that each selector reaches. If the build fails, the result is empty."""
    by_marker = {f"{_MARKER_PREFIX}{number}": item for number, item in enumerate(selectors)}
    patches = []
    for marker, selector in by_marker.items():
        operation = {"op": "add", "path": f"/{marker}", "value": "x"}
        patches.append({"target": selector.to_fields(), "patch": json.dumps([operation])})
    if isinstance(target.spec, Overlay):
        additions = merge_additions(target.spec.additions, {"patches": patches})
        marked = replace(
            target, spec=target.spec._replace(additions=additions, needs_origins=False)
        )
    else:
        marked = replace(target, post_renderers=(*target.post_renderers, {"patches": patches}))
    [result] = source_map.render([replace(marked, name=f"{target.name} (selectors)")])
    if result.errors:
        return {}

    selections: _Selections = {selector: [] for selector in selectors}
    for document in chain(*(parsed.documents for parsed in result.parsed_files)):
        for marker in by_marker.keys() & as_mapping(document.data).keys():
            selections[by_marker[marker]].append(get_resource_id(document.data))
    return selections
