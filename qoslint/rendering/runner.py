"""Deduplication and caching of renders."""

from __future__ import annotations

import hashlib
import json
import logging
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cached_property
from itertools import zip_longest
from typing import NamedTuple, TypeAlias

from qoslint.core.results.findings import Location
from qoslint.core.system.cache import Cache
from qoslint.renderers.helm.sourcemap.sentinel_renders import RenderedRelease
from qoslint.renderers.parsing import preload_texts
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.target import (
    InlineSpec,
    RedactedDocument,
    RenderOutput,
    RenderResult,
    RenderTarget,
)
from qoslint.rendering.caching.document_cache import (
    extract_documents,
    insert_documents,
    load_documents,
    store_documents,
)
from qoslint.rendering.caching.location_cache import CachedSourceMap
from qoslint.rendering.caching.passed_values import derive_cache_secret
from qoslint.rendering.caching.render_cache import (
    build_cache_entry,
    compute_cache_key,
    decode_cache_entry,
    encode_cache_entry,
)
from qoslint.rendering.caching.secret_references import RenderInputs
from qoslint.rendering.context import RenderContext
from qoslint.rendering.post_rendering import parse_output
from qoslint.rendering.shared_renders import RenderKey, SharedRenders
from qoslint.source.document import Document, InvalidDocument, SourceMap
from qoslint.source.files.attributes import has_git_crypt
from qoslint.source.files.encoding import read_text
from qoslint.source.files.recorder import Recorder
from qoslint.source.syntax.loader import AliasBudget

_LOGGER = logging.getLogger(__name__)

_ContextFactory: TypeAlias = Callable[[SourceMap], RenderContext]
RenderFunction: TypeAlias = Callable[
    [Sequence[RenderTarget], RenderContext], Iterable[RenderResult]
]


class DataRequest(NamedTuple):
    """The redacted documents of an already rendered target whose data is needed."""

    target: RenderTarget
    digest: str
    """The `hash_inputs` of the target."""
    wanted: Collection[RedactedDocument]


class RenderRunner:
    """A runner that renders each distinct input once, unless the output is cached.

    A fresh render becomes a cache entry first, even if the cache is disabled, and the result is
    parsed from that entry. Cold and warm runs therefore read the same data.
    """

    def __init__(
        self,
        make_context: _ContextFactory,
        render: RenderFunction,
        cache: Cache,
        shared: SharedRenders,
        recorder: Recorder,
        is_secret: Callable[[RenderTarget], bool],
    ) -> None:
        """Set up the context. `render` is called for cache misses.

        The output of a target for which `is_secret` is true is kept only in memory.
        """
        self._is_secret = is_secret
        self._source_map = CachedSourceMap(
            self.render, self._render_in_full, self._relocate, cache, shared.locations
        )
        self.context = make_context(self._source_map)
        self._read_input = self.context.checkout.read_unpacked
        self._render = render
        self._cache = cache
        self._results = shared.results
        self._entries = shared.entries
        self._key_counter = shared.key_counter
        self._recorder = recorder
        renderers = self.context.renderers
        recorder.define_question("renderer", lambda name: getattr(renderers, f"{name}_fingerprint"))

    def hash_inputs(self, target: RenderTarget) -> str | None:
        """Return the digest of all that affects the output, or None if uncacheable."""
        spec = target.spec
        has_charts = isinstance(spec, Overlay) and self.context.checkout.find_inputs(spec).charts
        if isinstance(spec, ChartSpec) or has_charts:
            self._recorder.record("renderer", "helm")
        if isinstance(spec, Overlay) or target.post_renderers:
            self._recorder.record("renderer", "kustomize")
        return compute_cache_key(target, self.context)

    def render(
        self, targets: Sequence[RenderTarget], digests: Sequence[str] = ()
    ) -> list[RenderResult]:
        """Return the result of each target, in order. ConfigMaps and Secrets may be redacted.

        `digests` has the `hash_inputs` of each target, if the plan has stored these.
        """
        keyed = [
            (self.compute_key(target, digest), target)
            for target, digest in zip_longest(targets, digests)
        ]
        cacheable = [(key, target) for key, target in keyed if key.is_cacheable]
        self._load_entries(cacheable)
        missing = {key: target for key, target in cacheable if key.id not in self._entries}
        fresh = self._render_and_store(missing)
        # An uncacheable failure may be located at its target, so the failure is not shared either.
        unshared = [
            target
            for key, target in keyed
            if key.id not in self._entries and target.id not in fresh
        ]
        fresh |= {result.target.id: result for result in self._render(unshared, self.context)}
        results = []
        for key, target in keyed:
            if key.id in self._entries:
                result = parse_output(target, self._entries[key.id], self.context)
            else:
                result = self._results[key] = fresh[target.id]
            self._source_map.register(key, result)
            results.append(result)
        return results

    def _load_entries(self, keyed: Iterable[tuple[RenderKey, RenderTarget]]) -> None:
        """Read the entries that the cache has, and parse their texts ahead in parallel."""
        texts = []
        for key, target in keyed:
            if not self._load_entry(key.id, target):
                continue
            for _, text in self._entries[key.id].texts:
                is_parsed_as_stored = target.substitution.variables is None or "$" not in text
                if is_parsed_as_stored:
                    texts.append(text)
        preload_texts(texts)

    def _load_entry(self, key: str, target: RenderTarget) -> bool:
        """Return whether there is an entry, in memory or else in the cache."""
        if key not in self._entries and (data := self._cache.get(key, derive_cache_secret(target))):
            self._entries[key] = decode_cache_entry(data, target, self._read_input)
        return key in self._entries

    def restore_data(self, requests: Sequence[DataRequest]) -> list[RenderResult]:
        """Return the result of each target, with the data of the wanted documents.

        A target is rendered again only if such a document cannot be read from its inputs.
        """
        keyed = [(self.compute_key(item.target, item.digest), item) for item in requests]
        cached = [self._read_documents(key, item) for key, item in keyed]
        pairs = zip(keyed, cached, strict=True)
        self._render_in_full({key: item.target for (key, item), output in pairs if not output})
        return [
            parse_output(item.target, output or self._take_documents(key, item), self.context)
            for (key, item), output in zip(keyed, cached, strict=True)
        ]

    def _read_documents(self, key: RenderKey, request: DataRequest) -> RenderOutput | None:
        """Return the entry with the wanted documents, if the cache has them all."""
        entry = self._entries[key.id]
        inputs = RenderInputs(request.target, entry.inputs, self._read_input)
        secret = derive_cache_secret(request.target)
        texts = load_documents(self._cache, key.id, secret, request.wanted, inputs)
        return None if texts is None else insert_documents(entry, texts)

    def _take_documents(self, key: RenderKey, request: DataRequest) -> RenderOutput:
        """Return the entry with the wanted documents of the fresh render, and store those."""
        entry, fresh = self._entries[key.id], self._results[key].output
        texts = extract_documents(fresh, request.wanted)
        if texts is None:  # This render has failed, or the output depends on chance.
            return fresh
        if not self.context.checkout.has_changed_files:
            inputs = RenderInputs(request.target, entry.inputs, self._read_input)
            secret = derive_cache_secret(request.target)
            store_documents(self._cache, key.id, secret, texts, inputs)
        return insert_documents(entry, texts)

    def find_releases(self, targets: Sequence[RenderTarget]) -> list[RenderedRelease | None]:
        """Return the complete output of each chart target, or None for a failed render."""
        keys = [self.compute_key(target) for target in targets]
        # A cached failure must not start the renderer.
        results = zip(keys, self.render(targets), strict=True)
        working = {key: result.target for key, result in results if not result.errors}
        complete = self._render_in_full(working)
        return [complete[key].release if key in working else None for key in keys]

    def save_locations(self) -> None:
        """Write the source locations found so far to the cache."""
        self._source_map.save()

    def _render_in_full(
        self, targets: Mapping[RenderKey, RenderTarget]
    ) -> Mapping[RenderKey, RenderResult]:
        """Render the targets that have no unredacted result, and return all results by key."""
        with self._recorder.pause():
            self._render_and_store(
                {key: target for key, target in targets.items() if key not in self._results}
            )
        return self._results

    def _relocate(self, target: RenderTarget, location: Location, at_version: bool) -> Location:
        # A row that holds a location depends on the file, even if the location is cached.
        self.context.tree.identify(location.file)
        return self.context.relocate(target, location, at_version)

    def compute_key(self, target: RenderTarget, digest: str | None = None) -> RenderKey:
        """Return the identity of a target's render. A known `digest` avoids hashing inputs."""
        # Inputs are hashed before any render, to notice a file that changes before it is copied.
        if not (digest and self._load_entry(digest, target)):
            digest = compute_cache_key(target, self.context)
        if digest is None:
            return RenderKey(str(next(self._key_counter)), is_cacheable=False)
        sources = [*target.values_documents, *(item.document for item in target.patch_fields[:1])]
        documents = [self._identify_document(item) for item in sources]
        origin = hashlib.sha256(json.dumps(documents).encode()).hexdigest() if documents else ""
        return RenderKey(digest, is_cacheable=True, origin=origin)

    def _identify_document(self, document: Document | InvalidDocument) -> list[object]:
        """Return everything that determines where the fields of a document are written."""
        source = document.source
        if source.rendered is None:
            return [source.id, source.text]
        key, target, name = self._source_map.get_text_ref(document)
        if key.is_cacheable:
            return [key.digest, name, document.number]
        if isinstance(target.spec, InlineSpec):
            authored = self._identify_document(target.spec.document)
        else:
            authored = [read_text(self.context.tree, file) for file in source.rendered.inputs]
        return [source.id, source.text, document.number, authored]

    def _render_and_store(
        self, targets: Mapping[RenderKey, RenderTarget]
    ) -> dict[str, RenderResult]:
        """Render the targets, record their entries and return the results by target id."""
        for key, target in targets.items():
            reason = (
                "its source map or the data of a ConfigMap or Secret is needed"
                if key.id in self._entries
                else "no entry has these inputs"
            )
            _LOGGER.debug("cache miss for %s: %s", target.name, reason)
        # A warm run skips this step, so its aliases must not count toward the budget of the run.
        context = self.context._replace(alias_budget=AliasBudget())
        results = {
            result.target.id: result for result in self._render([*targets.values()], context)
        }
        for key, target in targets.items():
            self._results[key] = results[target.id]
            if key.is_cacheable and key.id not in self._entries:
                self._store(key, results[target.id])
        return results

    def _may_be_decrypted(self, target: RenderTarget) -> bool:
        # A release does not say which files its `valuesFrom` has read.
        return self._is_secret(target) or (target.has_values_from and self._has_git_crypt)

    @cached_property
    def _has_git_crypt(self) -> bool:
        with self._recorder.pause():
            return has_git_crypt(self.context.tree)

    def _store(self, key: RenderKey, result: RenderResult) -> None:
        entry = build_cache_entry(result, self.context)
        if entry is not None:
            data = encode_cache_entry(entry)
            self._entries[key.id] = decode_cache_entry(data, result.target, self._read_input)
            # The copied files may be newer than the files that were hashed for the key.
            if self.context.checkout.has_changed_files:
                self._recorder.store.is_reliable = False
            elif not self._may_be_decrypted(result.target):
                self._cache.put(key.id, data, derive_cache_secret(result.target))
            return
        reason = "the failure may not recur" if result.errors else "it may contain secret data"
        _LOGGER.debug("not caching %s: %s", result.target.name, reason)
        if not result.errors:
            self._entries[key.id] = result.output
