"""One spelling for each field of a kustomization or plugin configuration.

Kustomize matches field names without regard to case (encoding/json decode.go object), so
`patchesJSON6902` and `Resources` are valid. Names are normalized as soon as a file is parsed, and
Kustomize is given the normalized data. No spelling can therefore hide a path from `inputs.py`.
"""

from __future__ import annotations

import re
from dataclasses import replace

from qoslint.source.document import Document

_FREE_FORM_FIELDS = (
    *("commonLabels", "commonAnnotations", "labels", "annotations", "pairs"),
    *("valuesInline", "valuesLocal"),
)
"""The fields whose keys are chosen by the user."""
_FIELDS = (
    *_FREE_FORM_FIELDS,
    # The fields that lead to a file or URL. Confinement depends on this group being complete.
    *("resources", "bases", "components", "crds", "configurations", "openapi", "path", "paths"),
    *("generators", "transformers", "validators", "apiVersion", "kind", "targetFilePath"),
    *("patches", "patchesJson6902", "patchesStrategicMerge", "replacements"),
    *("configMapGenerator", "secretGenerator", "files", "env", "envs"),
    *("helmCharts", "helmGlobals", "chartHome", "name", "repo", "version"),
    *("valuesFile", "additionalValuesFiles"),
    *("helmChartInflationGenerator", "chartName", "chartRepoUrl", "chartVersion", "values"),
    # The other fields that qoslint reads, or merges with those of a GitOps controller.
    *("metadata", "namespace", "namePrefix", "nameSuffix", "images", "replicas"),
    *("buildMetadata", "sortOptions", "behavior", "literals"),
    *("patch", "target", "group", "labelSelector", "annotationSelector"),
    *("source", "fieldPath", "vars", "objref", "fieldref"),
    *("releaseName", "valuesMerge", "kubeVersion", "apiVersions"),
)
_BY_FOLDED_NAME = {name.casefold(): name for name in _FIELDS}
_KEY = re.compile(r"""\b\w++(?=["']?:)""")


def spell_field(key: str) -> str:
    """Return the documented spelling of a field name, or `key` if qoslint does not read it."""
    return _BY_FOLDED_NAME.get(key.casefold(), key)


def normalize_fields(value: object) -> object:
    """Return a kustomization or plugin configuration with the documented field names.

    Kustomize decodes the keys in sorted order. Of two spellings, the later one therefore wins, but
    mappings are merged.
    """
    if isinstance(value, list):
        return [normalize_fields(item) for item in value]
    if not isinstance(value, dict):
        return value
    result: dict[str, object] = dict.fromkeys(map(spell_field, value))
    for key in sorted(value):
        name = spell_field(key)
        item = value[key] if name in _FREE_FORM_FIELDS else normalize_fields(value[key])
        earlier = result[name]
        if isinstance(earlier, dict) and isinstance(item, dict):
            item = earlier | item
        elif name == "patchesStrategicMerge" and isinstance(item, list):
            item = [_end_inline_patch(entry) for entry in item]
        result[name] = item
    return result


def _end_inline_patch(entry: object) -> object:
    """Give a patch in flow style the line break by which it is told from a path."""
    if isinstance(entry, str) and entry.startswith("{") and entry.endswith("}"):
        return f"{entry}\n"
    return entry


def normalize_document(document: Document) -> Document:
    """Return a kustomization with normalized data, whose fields can still be located."""
    data = normalize_fields(document.data)
    if data == document.data:
        return document

    def respell(key: re.Match[str]) -> str:
        name = spell_field(key[0])
        return name if len(name) == len(key[0]) else key[0]  # Positions must not move.

    source = document.source._replace(text=_KEY.sub(respell, document.source.text))
    return replace(document, source=source, data=data)
