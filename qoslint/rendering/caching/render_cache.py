"""Keys and entries of the render cache.

Secret data, ConfigMap data other than heap settings, the credentials in deployers and CRD schemas
are never stored. Fresh renders are redacted in the same way, so a cache hit cannot change a result.
The documents whose data is needed are restored by `document_cache`. An entry is sealed with the
values that the deployer passes; see `passed_values`.
"""

from __future__ import annotations

import hashlib
import json
import re
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import astuple
from functools import lru_cache
from itertools import chain

from qoslint.core.fields import Fields, as_list, as_mapping, as_string_map, get_field, get_str
from qoslint.core.heap_flags import HEAP_SETTINGS_FIELD, read_heap_settings
from qoslint.core.package_data import hash_own_code
from qoslint.core.results.findings import Location, Notice, NoticeKind
from qoslint.core.serialization import compute_digest, decode_record, encode_record, register_types
from qoslint.core.span import walk_fields
from qoslint.core.system.cache import CachedJson
from qoslint.gitops.applying import HOOK_ANNOTATIONS
from qoslint.gitops.argocd.clusters import read_cluster_secret, redact_cluster_secret
from qoslint.gitops.objects import DATA_KINDS
from qoslint.renderers.errors import Blank, HelmCause, RenderError
from qoslint.renderers.helm.capabilities import list_builtin_apis, strip_crd_schemas
from qoslint.renderers.kustomize.inputs import TextReader
from qoslint.renderers.parsing import (
    DATA_DIGESTS_FIELD,
    DATA_SETTINGS_FIELD,
    KindFilter,
    ParsedFile,
    UnreadReason,
    digest_data_settings,
    find_data_settings,
    get_kind,
)
from qoslint.renderers.records import ChartSpec, Overlay, ValuesLayer
from qoslint.renderers.secrets import iter_scalars, iter_secret_fragments
from qoslint.renderers.target import (
    MissingValue,
    RedactedDocument,
    RenderedText,
    RenderOutput,
    RenderResult,
    RenderTarget,
)
from qoslint.rendering.caching.passed_values import has_secret_values
from qoslint.rendering.caching.secret_references import (
    RenderInputs,
    drop_ca_bundles,
    hide_secrets,
    restore_secrets,
)
from qoslint.rendering.checkout import CopyLimitError
from qoslint.rendering.context import RenderContext
from qoslint.source.document import (
    Document,
    RemoteDependency,
    SkippedDocument,
    load_yaml,
    load_yaml_cached,
)
from qoslint.source.files.remote import RemoteSource
from qoslint.source.files.urls import find_server_login, iter_credentials, strip_query_credentials
from qoslint.source.syntax.loader import YamlError
from qoslint.source.syntax.stream import CRD_KIND, split_documents


def compute_cache_key(target: RenderTarget, context: RenderContext) -> str | None:
    """Hash everything that affects the target's output. Return None if uncacheable.

    The target's name and declaration count only with a post renderer, so that equal targets can
    share a render.
    """
    spec = target.spec
    try:
        if isinstance(spec, ChartSpec):
            spec_parts = _identify_chart(spec, context)
        elif isinstance(spec, Overlay):
            spec_parts = _identify_overlay(spec, context)
        else:
            return None
    except CopyLimitError:
        return None
    # The failure of a post renderer is reported at the target's line.
    declaration = [target.id, target.declared_at]
    post_renderers = [declaration, target.post_renderers] if target.post_renderers else []
    renderer = context.renderers.kustomize_fingerprint if target.post_renderers else ""
    key_parts = [
        hash_own_code(),
        _hash_kind_filter(context.kind_filter),
        spec_parts,
        [post_renderers, renderer],
        target.substitution,
    ]
    return hashlib.sha256(json.dumps(key_parts, default=_encode_key_part).encode()).hexdigest()


def _identify_chart(spec: ChartSpec, context: RenderContext) -> list[object]:
    checkout = context.checkout
    hidden = checkout.find_hidden_files(spec)
    return [
        "chart",
        list_builtin_apis(spec.kubernetes),
        spec._replace(layers=()),
        [_identify_layer(layer) for layer in spec.layers],
        context.renderers.helm_fingerprint,
        checkout.hash_files(
            *checkout.list_chart_inputs(spec.directory, hidden), *_iter_values_files(spec)
        ),
    ]


def _identify_overlay(spec: Overlay, context: RenderContext) -> list[object]:
    checkout = context.checkout
    inputs = checkout.find_inputs(spec)
    chart_files = chain.from_iterable(map(checkout.list_chart_inputs, inputs.charts))
    authored = (origin.file for origin in spec.addition_origins.values())
    return [
        "overlay",
        spec._replace(additions=dict(spec.additions), addition_origins=dict(spec.addition_origins)),
        [(error.message, error.file, error.line) for error in inputs.errors],
        context.renderers.kustomize_fingerprint,
        context.renderers.helm_fingerprint if inputs.charts else "",
        context.renderers.kubernetes if inputs.charts else "",
        checkout.hash_files(*chart_files, *inputs.files, *authored),
    ]


def _encode_key_part(value: Location | Mapping[str, object]) -> object:
    """Convert a type that JSON lacks: the location of a Helm parameter, or a read-only mapping."""
    return astuple(value) if isinstance(value, Location) else dict(value)


def _iter_values_files(chart: ChartSpec) -> Iterable[str]:
    """Yield the values files. Inline values are hashed as a document, without their file."""
    return (layer.file for layer in chart.layers if layer.is_file or layer.is_generated)


def _identify_layer(layer: ValuesLayer) -> ValuesLayer:
    """Return a layer without the origin of rendered values; see `RenderKey.origin`."""
    layer = layer._replace(templates=())
    return layer._replace(file="", line=0, document=None) if layer.document else layer


@lru_cache(maxsize=4)
def _hash_kind_filter(kind_filter: KindFilter) -> str:
    return hashlib.sha256(json.dumps([*map(sorted, kind_filter)]).encode()).hexdigest()


HOOKS_FIELD = "qoslint.dev/hooks"
"""The key in `metadata` that holds the hook annotations, until `document_cache` restores them."""
_IDENTITY_FIELDS = frozenset({"apiVersion", "kind", "name", "namespace"})
_DEPLOYER_GROUP = re.compile(r"(?:argoproj|fluxcd)\.io/v\d")
_DATA_FIELDS = ("data", "stringData", "binaryData")
_CACHEABLE_REASONS: frozenset[object] = frozenset({None, UnreadReason.EMPTY, UnreadReason.NO_KIND})


class _UncacheableError(Exception):
    """A text cannot be redacted safely."""


def build_cache_entry(result: RenderResult, context: RenderContext) -> RenderOutput | None:
    """Return the redacted cache entry for a result, or None if caching is unsafe.

    Caching is unsafe if the target gets the values of a Secret, was not fully parsed, failed in a
    way that may not recur, or has a credential or a Secret's value in a form that no input has.
    """
    reasons = {parsed_file.reason for parsed_file in result.parsed_files}
    if has_secret_values(result.target) or not reasons <= _CACHEABLE_REASONS:
        return None
    remotes = (error.remote for error in (*result.errors, *result.output.omitted))
    if any(remote and remote.source and "?" in remote.source.url for remote in remotes):
        return None  # The query string can hold a token.
    if result.errors:
        always_recurs = all(error.cacheable for error in result.errors)
        return result.output if always_recurs else None
    redactor = _Redactor(context.kind_filter, _find_heap_keys(result))
    inputs = RenderInputs(result.target, result.output.inputs, context.checkout.read_unpacked)
    try:
        texts = tuple(
            redactor.redact_text(text, parsed_file)
            for text, parsed_file in zip(result.output.texts, result.parsed_files, strict=True)
        )
        entry = result.output._replace(texts=texts, redacted=tuple(redactor.documents))
        secrets = {*redactor.secrets, *_iter_deployer_credentials(result)}
        return _hide_secret_values(entry, secrets, inputs)
    except (_UncacheableError, YamlError):
        return None


def _iter_deployer_credentials(result: RenderResult) -> Iterator[str]:
    """Yield the credentials of the servers and other URLs that rendered deployers name."""
    for parsed_file in result.parsed_files:
        for document in parsed_file.documents:
            may_have_credential = "@" in document.text or "?" in document.text
            if not may_have_credential or not _DEPLOYER_GROUP.search(document.text):
                continue
            for path, value in walk_fields(document.data):
                if not isinstance(value, str):
                    continue
                yield from iter_credentials(value)
                is_server = path[-2:] == ("destination", "server")
                if is_server and (login := find_server_login(strip_query_credentials(value))):
                    yield login


def _hide_secret_values(
    output: RenderOutput, secrets: Set[str], inputs: RenderInputs
) -> RenderOutput:
    """Remove the `secrets` from all fields."""
    for item in output.missing_values:  # A made-up value only repeats its key.
        secrets = secrets - set(iter_secret_fragments(item.placeholder))
    if not secrets:
        return output
    hidden = drop_ca_bundles(hide_secrets(output, secrets, inputs), secrets)
    for content in _iter_searchable_texts(hidden.texts):
        if any(fragment in content for fragment in secrets):
            raise _UncacheableError
    return hidden


register_types(RenderOutput, RedactedDocument, MissingValue, HelmCause, Blank, Notice, NoticeKind)


def encode_cache_entry(entry: RenderOutput) -> object:
    """Convert a cache entry to JSON-compatible data."""
    return {
        "record": encode_record(entry._replace(texts=(), omitted=(), errors=())),
        "texts": entry.texts,
        "omitted": [_encode_error(error) for error in entry.omitted],
        "errors": [_encode_error(error) for error in entry.errors],
    }


def decode_cache_entry(data: CachedJson, target: RenderTarget, read: TextReader) -> RenderOutput:
    """Invert `encode_cache_entry`. The checksum and the code hash in the key ensure the shape."""
    entry = decode_record(data["record"])._replace(
        texts=tuple(RenderedText(*text) for text in data["texts"]),
        omitted=tuple(map(_decode_error, data["omitted"])),
        errors=tuple(map(_decode_error, data["errors"])),
    )
    return restore_secrets(entry, RenderInputs(target, entry.inputs, read))


def _encode_error(error: RenderError) -> object:
    evidence = encode_record(
        (error.cause, error.fault, error.doubts, error.missing_file, error.advice)
    )
    return [error.message, error.file, error.line, error.remote, evidence]


def _decode_error(data: CachedJson) -> RenderError:
    message, file, line, remote, evidence = data
    cause, fault, doubts, missing_file, own_advice = decode_record(evidence)
    if remote:
        url, is_chart, source, *advice = remote
        source = source and RemoteSource(*source)
        remote = RemoteDependency(url, is_chart, source, *advice)
    return RenderError(
        message,
        file,
        line,
        remote=remote,
        cacheable=True,
        cause=cause,
        fault=fault,
        doubts=doubts,
        missing_file=missing_file,
        advice=own_advice,
    )


def _find_heap_keys(result: RenderResult) -> set[str]:
    """Return the ConfigMap keys with a heap setting. Empty overrides of these are kept too."""
    keys: set[str] = set()
    for parsed_file in result.parsed_files:
        for document in parsed_file.documents:
            for obj in (document.data, *as_list(get_field(document.data, "items"))):
                if get_kind(obj) == "ConfigMap":
                    settings = read_heap_settings(as_mapping(obj))
                    keys.update(key for key, value in settings.items() if value)
    return keys


class _Redactor:
    """The removal of ConfigMap and Secret data from the texts of one render."""

    def __init__(self, kind_filter: KindFilter, heap_keys: Set[str]) -> None:
        self._kind_filter = kind_filter
        self._heap_keys = heap_keys
        self.documents: list[RedactedDocument] = []
        self.secrets: set[str] = set()
        """The fragments by which the removed values of Secrets can be recognized."""

    def redact_text(self, text: RenderedText, parsed_file: ParsedFile) -> RenderedText:
        """Redact a text, preserving document numbers."""
        parsed: list[Document | SkippedDocument] = [*parsed_file.documents, *parsed_file.unparsed]
        by_number = {item.number: item for item in parsed}
        documents = [
            self._redact_document(text.name, piece.text, by_number.get(number))
            for number, piece in enumerate(split_documents(text.text))
        ]
        joined = join_documents(documents)
        if [piece.text for piece in split_documents(joined)] != _separate_documents(documents):
            raise _UncacheableError  # The documents would get other numbers when they are read.
        return RenderedText(text.name, joined)

    def _redact_document(
        self, text_name: str, content: str, item: Document | SkippedDocument | None
    ) -> str:
        if item is None:  # not a Kubernetes object
            return "{}\n"
        if isinstance(item, SkippedDocument):
            if item.kind != CRD_KIND:
                return f"kind: {item.kind}\nmetadata: {{}}\n"
            content = strip_crd_schemas(content)
        substituted = None
        if isinstance(item, Document) and item.text == content:
            data = item.data
        else:  # A CRD was not parsed, and a parsed document has its Flux variables substituted.
            data = load_yaml_cached(content)
            substituted = item.data if isinstance(item, Document) else None
            if substituted and get_kind(data) == "ConfigMap":
                # An amount can come from a variable.
                digests = digest_data_settings(as_mapping(substituted))
                data = {**as_mapping(data), DATA_DIGESTS_FIELD: digests}
        objects = list(_iter_data_objects(data))
        if not objects:
            return content
        self.secrets.update(*map(_iter_secret_values, objects))
        parsed = substituted or data
        names = ((get_str(obj, "kind"), get_str(obj, "metadata", "name")) for obj in objects)
        self.documents.append(
            RedactedDocument(
                text_name,
                item.number,
                frozenset(names),
                is_operator_config=any(map(self._kind_filter.is_operator_config, objects)),
                may_be_looked_up=any(word in item.text for word in self._kind_filter.data_lookups),
                depends_on_variables=bool(substituted) and self._is_altered(objects, substituted),
                digest=compute_digest(parsed) if get_kind(parsed) == "ConfigMap" else "",
            )
        )
        # Argo CD finds cluster Secrets by label, so no reference would restore their data.
        if read_cluster_secret(data):
            return _dump_document(redact_cluster_secret(as_mapping(data)))
        if any(map(read_cluster_secret, objects)):
            raise _UncacheableError
        if not self._kind_filter.may_affect_pods(get_kind(data), content):
            return _dump_document(_reduce_object(as_mapping(data), self._heap_keys))
        return _dump_document(_strip_data(data, self._heap_keys))

    def _is_altered(self, objects: Iterable[Fields], substituted: object) -> bool:
        """Return whether something else would be kept of the objects after the substitution."""
        before = [_reduce_object(obj, self._heap_keys) for obj in objects]
        after = [_reduce_object(obj, self._heap_keys) for obj in _iter_data_objects(substituted)]
        return before != after


def join_documents(documents: Sequence[str]) -> str:
    """Return the stream of the documents, each of which may already start with its marker."""
    return "".join(_separate_documents(documents))


def _separate_documents(documents: Sequence[str]) -> list[str]:
    others = (text if text.startswith("---") else f"---\n{text}" for text in documents[1:])
    return [*documents[:1], *others]


def _dump_document(data: object) -> str:
    document = json.dumps(data, ensure_ascii=False) + "\n"
    if load_yaml(document) != data:
        raise _UncacheableError
    return document


def _is_data_object(value: object) -> bool:
    """Return whether a value is a ConfigMap or Secret, and not only a reference."""
    if get_kind(value) not in DATA_KINDS:
        return False
    # In a Kyverno `generate` rule, `data` is the object to create.
    if get_field(value, "metadata") is None and as_mapping(get_field(value, "data", "metadata")):
        value = get_field(value, "data")
    return any(get_field(value, key) for key in _DATA_FIELDS)


def _iter_data_objects(value: object) -> Iterator[Fields]:
    """Yield the ConfigMaps and Secrets in a value, at any depth."""
    if isinstance(value, dict):
        if _is_data_object(value):
            yield value
        value = list(value.values())
    if not isinstance(value, list):
        return
    for item in value:
        yield from _iter_data_objects(item)


def _strip_data(value: object, heap_keys: Set[str]) -> object:
    """Remove the data of a ConfigMap or Secret, or of each such item of a List."""
    if not isinstance(value, dict) or not any(_iter_data_objects(value)):
        return value
    if get_kind(value).endswith("List") and not any(_iter_data_objects({**value, "items": None})):
        items = as_list(value.get("items"))
        return {**value, "items": [_strip_data(item, heap_keys) for item in items]}
    if not _is_data_object(value) or "items" in value:
        # The data is mixed with other content, such as the values of a HelmRelease.
        raise _UncacheableError
    return _reduce_object(value, heap_keys)


def _reduce_object(obj: Fields, heap_keys: Set[str]) -> Fields:
    """Keep an object's identity, and a ConfigMap's heap settings and keys with pod settings."""

    def select(fields: object, keys: Container[str]) -> dict[str, object]:
        return {key: item for key, item in as_string_map(fields).items() if key in keys}

    metadata = select(obj.get("metadata"), _IDENTITY_FIELDS)
    if hooks := select(get_field(obj, "metadata", "annotations"), HOOK_ANNOTATIONS):
        metadata[HOOKS_FIELD] = hooks
    reduced = {**select(obj, _IDENTITY_FIELDS), "metadata": metadata}
    if get_kind(obj) != "ConfigMap":
        return reduced
    settings = read_heap_settings(obj) if heap_keys else {}
    if kept := {key: value for key, value in settings.items() if key in heap_keys}:
        reduced[HEAP_SETTINGS_FIELD] = kept
    if keys := find_data_settings(obj):
        reduced[DATA_SETTINGS_FIELD] = keys
        reduced[DATA_DIGESTS_FIELD] = digest_data_settings(obj)
    return reduced


def _iter_searchable_texts(texts: Iterable[RenderedText]) -> Iterator[str]:
    """Yield each text both as written and with its scalars unescaped."""
    for _, content in texts:
        yield content
        for piece in split_documents(content):
            yield "\n".join(iter_scalars(load_yaml_cached(piece.text)))


def _iter_secret_values(data: Fields) -> Iterator[str]:
    """Yield the fragments by which a Secret's values can be recognized."""
    if get_str(data, "kind") == "Secret":
        for value in (
            *as_string_map(get_field(data, "data")).values(),
            *as_string_map(get_field(data, "stringData")).values(),
        ):
            yield from iter_secret_fragments(value)
