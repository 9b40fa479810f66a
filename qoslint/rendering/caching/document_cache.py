"""The cache of the ConfigMaps and Secrets that Flux or an operator reads.

The entry of a render lacks their data. When such a document is first needed, it is stored beside
that entry as references to the inputs; see `secret_references`. Most documents are never needed.
"""

from __future__ import annotations

import json
import logging
from collections.abc import Collection, Iterable, Mapping

from qoslint.core.fields import as_mapping, get_field
from qoslint.core.system.cache import Cache
from qoslint.renderers.secrets import iter_scalars
from qoslint.renderers.target import RedactedDocument, RenderedText, RenderOutput
from qoslint.rendering.caching.render_cache import HOOKS_FIELD, join_documents
from qoslint.rendering.caching.secret_references import RenderInputs, hide_document
from qoslint.source.document import load_yaml_cached, try_load_yaml
from qoslint.source.syntax.stream import split_documents

_LOGGER = logging.getLogger(__name__)

_DIGEST_FIELD = "qoslint.dev/digest"
_GENERATED_WORDS = frozenset(
    {"---", "{}", "[]", "null", "true", "false", "apiVersion", "v1", "kind", "ConfigMap", "Secret"}
    | {"metadata", "name", "namespace", "labels", "annotations", "data", "type", "Opaque"}
)
"""What Kustomize writes in an object, although no input may have it."""


def load_documents(
    cache: Cache, key: str, secret: str, wanted: Collection[RedactedDocument], inputs: RenderInputs
) -> dict[RedactedDocument, str] | None:
    """Return the text of each wanted document of the render `key`, or None if one is missing."""
    stored = cache.get(f"{key} documents", secret) or {}
    if not all(stored.get(document.id) for document in wanted):
        return None
    return {document: inputs.restore(*stored[document.id]) for document in wanted}


def store_documents(
    cache: Cache, key: str, secret: str, texts: Mapping[RedactedDocument, str], inputs: RenderInputs
) -> None:
    """Add documents to those of the render `key`, provided that the render itself is cached."""
    stored = cache.get(f"{key} documents", secret) or {}
    new = {document: text for document, text in texts.items() if document.id not in stored}
    entry = cache.get(key, secret) if new else None
    if entry is None:
        return
    cached_text = json.dumps(entry)
    for document, text in new.items():
        # A name or a label may be computed, so it stays if the cache has it already.
        names = {name for name in _list_names(text) if name in cached_text}
        stored[document.id] = hide_document(text, names | _GENERATED_WORDS, inputs)
        if stored[document.id] is None:
            titles = ", ".join(map(" ".join, sorted(document.objects)))
            _LOGGER.debug("not caching %s: it has text that no input has", titles)
    cache.put(f"{key} documents", stored, secret)


def _list_names(document: str) -> list[str]:
    metadata = get_field(try_load_yaml(document), "metadata")
    return [*iter_scalars([get_field(metadata, key) for key in ("name", "namespace", "labels")])]


def extract_documents(
    output: RenderOutput, wanted: Collection[RedactedDocument]
) -> dict[RedactedDocument, str] | None:
    """Return the text of each wanted document in a fresh render, or None if one is missing."""
    texts = _split_texts(output.texts, wanted)
    if any(document.number >= len(texts.get(document.text_name, ())) for document in wanted):
        return None
    return {document: texts[document.text_name][document.number] for document in wanted}


def insert_documents(entry: RenderOutput, texts: Mapping[RedactedDocument, str]) -> RenderOutput:
    """Return a cache entry with the given texts in place of its redacted documents.

    Each other ConfigMap gets its digest, so that an edit to it selects the pods that use it. A hook
    gets its annotations, so that no quota counts it in such a build.
    """
    split = _split_texts(entry.texts, entry.redacted)
    for document in entry.redacted:
        documents = split[document.text_name]
        reduced = documents[document.number].replace(f'"{HOOKS_FIELD}":', '"annotations":')
        if document.digest:
            marked = {**as_mapping(load_yaml_cached(reduced)), _DIGEST_FIELD: document.digest}
            reduced = json.dumps(marked, ensure_ascii=False) + "\n"
        documents[document.number] = reduced
    for document, text in texts.items():
        split[document.text_name][document.number] = text
    return entry._replace(
        texts=tuple(
            RenderedText(name, join_documents(split[name]) if name in split else text)
            for name, text in entry.texts
        )
    )


def _split_texts(
    texts: Iterable[RenderedText], documents: Iterable[RedactedDocument]
) -> dict[str, list[str]]:
    """Split the texts that contain one of the documents."""
    names = {document.text_name for document in documents}
    return {
        name: [piece.text for piece in split_documents(text)]
        for name, text in texts
        if name in names
    }
