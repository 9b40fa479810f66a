"""The repeated keys that discard a setting in the Helm values or the declaration of a target.

Helm keeps the last entry of a key, so the pod below gets no requests:

    resources: {requests: {memory: 2Gi}}
    resources: {limits: {memory: 4Gi}}

In the same way, a second `patches` or `valueFiles` discards the files that the first one lists.
A build records the repeated keys of its patches, and a Kubernetes object is checked on its own.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache

from qoslint.core.fields import as_mapping, as_str
from qoslint.core.results.findings import (
    FieldPart,
    Location,
    LossKind,
    LostValues,
    SourceTextLookup,
)
from qoslint.core.span import FieldPath, get_at_path
from qoslint.discovery.plan.skipped_values import list_own_defaults
from qoslint.discovery.result import DiscardingKey
from qoslint.discovery.targets import TargetStatus
from qoslint.renderers.helm.value_use.suggestions import is_container_setting
from qoslint.renderers.helm.values import split_layers
from qoslint.renderers.kustomize.chart_releases import iter_chart_specs
from qoslint.renderers.kustomize.patching.writes import iter_settings_in_text
from qoslint.renderers.parsing import has_setting, select_settings
from qoslint.renderers.records import ValuesLayer
from qoslint.rendering.source_maps import follow_layer
from qoslint.source.document import (
    Document,
    has_ignored_content,
    parse_if_text,
    parse_valid_documents,
)
from qoslint.source.embedded import StringReader
from qoslint.source.files.paths import join_path
from qoslint.source.files.remote import is_mounted
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES
from qoslint.source.locations import find_repeated_keys, locate_field, locate_query
from qoslint.source.path_roles import is_vendored
from qoslint.source.syntax.templates import has_control_flow

_WORKLOAD_LISTS = (("resources",), ("bases",))
"""A kustomization that loses one of these lists loses whole workloads, and not their settings."""


def iter_repeated_keys(
    targets: Iterable[TargetStatus], read_text: SourceTextLookup
) -> Iterator[DiscardingKey]:
    """Yield the repeated keys in the repository's own files, once for each target."""
    find_keys = cache(_find_discarding_keys)
    parse = cache(lambda file: parse_valid_documents(file, read_text(file) or ""))
    for target in targets:
        for document in _list_declarations(target, parse):
            yield from _iter_repeated_lists(target, document, read_text)
        layers = [*target.values_layers, *_iter_template_patches(target.values_layers)]
        layers += [ValuesLayer(file, read_text(file) or "") for file in list_own_defaults(target)]
        for _, chart in iter_chart_specs(target.inputs, read_text):
            layers += chart.layers
        for layer in dict.fromkeys(split_layers(layers)):
            for key, lost in find_keys(layer):
                step = follow_layer(layer, key, read_text)
                location = step if isinstance(step, Location) else locate_query(step)
                file = location.remote_file or location.file
                if not (is_mounted(file) or is_vendored(file)):
                    yield DiscardingKey(target, key, lost, location)


def _iter_template_patches(layers: Iterable[ValuesLayer]) -> Iterator[ValuesLayer]:
    """Yield an ApplicationSet's `templatePatch`, whose repeated keys the generated values lack."""
    for layer in layers:
        for document, path, _ in layer.templates:
            if path[:2] == ("spec", "templatePatch") and isinstance(document, Document):
                text = as_str(get_at_path(document.data, path[:2]))
                if not has_control_flow(text):  # Two branches may each set one key.
                    yield ValuesLayer(layer.file, text, path[:2], document=document)


def _list_declarations(
    target: TargetStatus, parse: Callable[[str], Sequence[Document]]
) -> list[Document]:
    """Return the kustomizations of a target, and the Application or HelmRelease that deploys it."""
    documents: list[Document] = []
    for file in target.inputs:
        if posixpath.basename(file) in KUSTOMIZATION_FILE_NAMES:
            documents += parse(file)
    if target.definition and target.declared_by:
        file, line = target.definition.declared_at
        documents += [item for item in parse(file) if item.line <= line][-1:]
    files = {item.source.path for item in documents if item.notices}
    own = {file for file in files if not (is_mounted(file) or is_vendored(file))}
    return [item for item in documents if item.source.path in own]


def _iter_repeated_lists(
    target: TargetStatus, document: Document, read_text: SourceTextLookup
) -> Iterator[DiscardingKey]:
    """Yield the repeated keys that discard a file or an inline patch with a setting."""
    file, strings = document.source.path, StringReader()
    directories = [posixpath.dirname(file)]
    if target.definition:
        directories.append(target.definition.directory)
    for key in find_repeated_keys(document):
        # The settings in fields are checked with the object that has them.
        if key.path in _WORKLOAD_LISTS or select_settings(key.list_discarded()):
            continue
        settings: set[tuple[FieldPath, str]] = set()
        for entry in {text for _, text in key.list_discarded()} - {*key.entries[-1].values()}:
            # Argo CD starts a path at the root with `/` or `$values/`, and Flux always does.
            paths = {join_path(directory, entry) for directory in directories}
            paths.add(join_path("", re.sub(r"^(?:\$[\w-]+)?/", "", entry)))
            texts = [read_text(path) for path in paths.difference(target.inputs)]
            for text in (parse_if_text(entry) if entry.startswith(("|", ">")) else entry, *texts):
                settings.update(iter_settings_in_text(as_str(text), strings))
        if settings:
            span, _ = locate_field(document, key.path, FieldPart.KEY)
            lost = LostValues(LossKind.REPEATED_KEY, frozenset(settings))
            yield DiscardingKey(target, key.path, lost, Location(file, span))


def _find_discarding_keys(layer: ValuesLayer) -> list[tuple[FieldPath, LostValues]]:
    """Return each repeated key of a layer, with the settings that it discards."""
    if not has_setting(layer.text):
        return []
    text, root = layer.text, layer.path
    if root:
        owner = layer.document.data if layer.document else parse_if_text(text)
        if isinstance(values := get_at_path(owner, root), str):
            text, root = values, ()
        elif "apiVersion" in as_mapping(owner):
            return []  # The keys of a HelmRelease or Application are checked with that object.
    if not has_ignored_content(text):
        return []
    found = []
    for document in parse_valid_documents("values", text)[:1]:
        for key in find_repeated_keys(document):
            if key.path[: len(root)] != root or len(key.path) == len(root):
                continue
            discarded = (item for item in key.list_discarded() if is_container_setting(item[0]))
            lost = key.find_loss(frozenset(discarded))
            if values := frozenset((path[len(root) :], value) for path, value in lost.values):
                found.append((key.path[len(root) :], lost._replace(values=values)))
    return found
