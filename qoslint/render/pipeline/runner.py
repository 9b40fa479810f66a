"""Deduplication and caching of renders."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from typing import TypeAlias

from qoslint.core.cache import Cache
from qoslint.core.findings import Location
from qoslint.render.pipeline.context import RenderContext
from qoslint.render.pipeline.location_cache import UNCACHEABLE_PREFIX, CachedSourceMap
from qoslint.render.pipeline.post_rendering import parse_rendered_texts
from qoslint.render.pipeline.render_cache import (
    CachedRender,
    build_cache_entry,
    compute_cache_key,
    decode_cache_entry,
    encode_cache_entry,
    strip_target_id,
)
from qoslint.render.target import RenderedText, RenderResult, RenderTarget
from qoslint.source.document import Document, SourceMap


@dataclass(frozen=True, slots=True, eq=False)
class SharedRenders:
    """Renders shared between the revisions of a comparison.

    Sharing is safe because a cache key covers everything that affects the result.
    """

    results: dict[str, RenderResult] = field(default_factory=dict)
    """The unredacted results of this process, by cache key."""
    entries: dict[str, CachedRender | None] = field(default_factory=dict)
    """Disk cache entries by key; None records a miss."""
    locations: dict[str, dict[str, Location]] = field(default_factory=dict)
    """Source locations by cache key and then by field."""
    key_counter: Iterator[int] = field(default_factory=count)
    """The source of unique keys for uncacheable renders."""


_ContextFactory: TypeAlias = Callable[[SourceMap], RenderContext]
RenderFunction: TypeAlias = Callable[
    [Sequence[RenderTarget], RenderContext], Iterable[RenderResult]
]


class RenderRunner:
    """A runner that renders each distinct input once, unless it is already cached."""

    def __init__(
        self,
        make_context: _ContextFactory,
        render: RenderFunction,
        cache: Cache,
        shared: SharedRenders,
    ) -> None:
        """Set up the context. `render` is called for cache misses."""
        self._source_map = CachedSourceMap(self._render_in_full, cache, shared.locations)
        self.context = make_context(self._source_map)
        self._render = render
        self._cache = cache
        self._results = shared.results
        self._entries = shared.entries
        self._key_counter = shared.key_counter

    def render(self, targets: Sequence[RenderTarget]) -> list[RenderResult]:
        """Return the result of each target, in order. Cached results are redacted."""
        return self._collect_results(
            [(self._compute_key(target), target) for target in targets], self._load_entry
        )

    def render_unredacted(self, targets: Sequence[RenderTarget]) -> list[RenderResult]:
        """Like `render`, but bypass the disk cache to get ConfigMap and Secret data."""
        return self._collect_results(
            [(self._compute_key(target), target) for target in targets], lambda _: None
        )

    def save_locations(self) -> None:
        """Write the source locations found so far to the cache."""
        self._source_map.save()

    def _render_in_full(self, targets: Mapping[str, RenderTarget]) -> Mapping[str, RenderResult]:
        """Render the targets that have no unredacted result, and return all results by key."""
        missing = [(key, target) for key, target in targets.items() if key not in self._results]
        self._collect_results(missing, lambda _: None)
        return self._results

    def _compute_key(self, target: RenderTarget) -> str:
        key = compute_cache_key(target, self.context, self._identify_document)
        return key or f"{UNCACHEABLE_PREFIX}{next(self._key_counter)}"

    def _identify_document(self, document: Document) -> str:
        key, _, name = self._source_map.get_text_ref(document)
        if key.startswith(UNCACHEABLE_PREFIX):
            return f"{document.source.id} {document.source.text}"
        return f"{key} {name} {document.number}"

    def _load_entry(self, key: str) -> CachedRender | None:
        if key.startswith(UNCACHEABLE_PREFIX):
            return None
        if key not in self._entries:
            self._entries[key] = decode_cache_entry(self._cache.get(key))
        return self._entries[key]

    def _collect_results(
        self,
        keyed_targets: Sequence[tuple[str, RenderTarget]],
        load_entry: Callable[[str], CachedRender | None],
    ) -> list[RenderResult]:
        entries = {key: load_entry(key) for key in dict(keyed_targets) if key not in self._results}
        missing = {
            key: target for key, target in keyed_targets if key in entries and entries[key] is None
        }
        fresh = self._render_fresh(missing.values())
        for key, target in missing.items():
            entries[key] = self._store(key, fresh[id(target)])
        results = {
            id(target): fresh.get(id(target)) or self._reuse(key, target, entries.get(key))
            for key, target in keyed_targets
        }
        # An uncacheable failure is not shared, so retry it for each target.
        retried = self._render_fresh(
            target for _, target in keyed_targets if results[id(target)] is None
        )
        ordered = [results[id(target)] or retried[id(target)] for _, target in keyed_targets]
        for (key, _), result in zip(keyed_targets, ordered, strict=True):
            self._source_map.register(key, result)
        return ordered

    def _render_fresh(self, targets: Iterable[RenderTarget]) -> Mapping[int, RenderResult]:
        """Render the targets and return the results by `id(target)`."""
        pending = list(targets)
        if not pending:
            return {}
        return {id(result.target): result for result in self._render(pending, self.context)}

    def _store(self, key: str, result: RenderResult) -> CachedRender | None:
        """Record a result and return its cache entry, or None if it is uncacheable."""
        if not result.errors:
            self._results[key] = result
        # The copied files may be newer than those that the key was computed from.
        if key.startswith(UNCACHEABLE_PREFIX) or self.context.checkout.has_changed_files:
            return None
        entry = build_cache_entry(result)
        if entry is not None:
            self._cache.put(key, encode_cache_entry(entry))
            if result.errors:  # successes are already in `_results`
                self._entries[key] = entry
        return entry

    def _reuse(
        self, key: str, target: RenderTarget, entry: CachedRender | None
    ) -> RenderResult | None:
        """Build the target's result from an earlier render, or return None if there is none."""
        full_result = self._results.get(key)
        if full_result is not None:
            entry = CachedRender(
                full_result.inputs, strip_target_id(full_result), stubbed=full_result.stubbed
            )
        if entry is None:
            return None
        if entry.errors:
            return self.context.fail(target, *(error.to_error() for error in entry.errors))
        texts = [RenderedText(f"{target.id}{name}", text) for name, text in entry.texts]
        stubbed_documents = entry.stubbed.documents if entry.stubbed else frozenset()
        result = parse_rendered_texts(target, entry.inputs, texts, self.context, stubbed_documents)
        return result._replace(redacted=entry.redacted, stubbed=entry.stubbed)
