"""The repeated keys that discard a setting in the Helm values of a target.

Helm keeps the last entry of a key, so the pod below gets no requests:

    resources: {requests: {memory: 2Gi}}
    resources: {limits: {memory: 4Gi}}

A build records the same for its patches, and a Kubernetes object is checked on its own.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import cache

from qoslint.core.fields import as_mapping
from qoslint.core.findings import Location, SourceTextLookup
from qoslint.core.span import FieldPath, get_at_path
from qoslint.discovery.plan.skipped_values import list_own_defaults
from qoslint.discovery.result import RepeatedSetting
from qoslint.discovery.targets import TargetStatus
from qoslint.renderers.helm.value_use.suggestions import is_container_setting
from qoslint.renderers.helm.values import split_layers
from qoslint.renderers.kustomize.chart_releases import iter_chart_specs
from qoslint.renderers.parsing import has_setting
from qoslint.renderers.records import ValuesLayer
from qoslint.rendering.source_maps import follow_layer
from qoslint.source.document import has_ignored_content, parse_if_text, parse_valid_documents
from qoslint.source.locations import find_repeated_keys, locate_query
from qoslint.source.path_roles import is_vendored
from qoslint.source.remote import is_mounted


def iter_repeated_values(
    targets: Iterable[TargetStatus], read_text: SourceTextLookup
) -> Iterator[RepeatedSetting]:
    """Yield the repeated keys in the repository's own values, once for each target."""
    find_keys = cache(_find_discarding_keys)
    for target in targets:
        layers = list(target.values_layers)
        layers += [ValuesLayer(file, read_text(file) or "") for file in list_own_defaults(target)]
        for _, chart in iter_chart_specs(target.inputs, read_text):
            layers += chart.layers
        for layer in dict.fromkeys(split_layers(layers)):
            for key, discarded in find_keys(layer):
                step = follow_layer(layer, key, read_text)
                location = step if isinstance(step, Location) else locate_query(step)
                file = location.remote_file or location.file
                if not (is_mounted(file) or is_vendored(file)):
                    yield RepeatedSetting(target, key, discarded, location)


def _find_discarding_keys(
    layer: ValuesLayer,
) -> list[tuple[FieldPath, tuple[tuple[FieldPath, str], ...]]]:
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
            discarded = []
            for path, value in sorted(key.list_discarded(), key=str):
                if path[: len(root)] == root and is_container_setting(path):
                    discarded.append((path[len(root) :], value))
            if discarded and len(key.path) > len(root):
                found.append((key.path[len(root) :], tuple(discarded)))
    return found
