"""The fields of a kustomization that Flux drops.

Flux decodes the kustomization at its path into Kustomize's Go type, and writes it again
(fluxcd/pkg kustomize GenerateManifest). A field that the type lacks is lost, where Kustomize alone
refuses the file. The kustomizations that this one includes are not rewritten.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TypeAlias

from qoslint.core.span import FieldPath, omit_fields

_Type: TypeAlias = Mapping[str, "_Type | None"]
"""The fields of a Go type by their lowercase name. None stands for a value with any content."""


def _define(names: str, **nested: _Type) -> _Type:
    fields: dict[str, _Type | None] = {**dict.fromkeys(names.split()), **nested}
    return {name.casefold(): inner for name, inner in fields.items()}


# These are the types in api/types of Kustomize 5.8.
_ID = "group version kind name namespace"
_SELECTOR = _define(f"{_ID} annotationSelector labelSelector")
_PATCH = _define("path patch options", target=_SELECTOR)
_IMAGE = _define("name newName tagSuffix newTag digest")
_FIELD_OPTIONS = _define("delimiter index encoding create")
_GENERATOR_OPTIONS = _define("labels annotations disableNameSuffixHash immutable")
_GENERATOR = "namespace name behavior literals files envs env"
_KUSTOMIZATION = _define(
    "apiVersion kind openapi namePrefix nameSuffix namespace commonLabels commonAnnotations "
    "patchesStrategicMerge resources components crds bases helmGlobals helmCharts "
    "helmChartInflationGenerator configurations generators transformers validators buildMetadata",
    metadata=_define("name namespace labels annotations"),
    labels=_define(
        "pairs includeSelectors includeTemplates includeVolumeClaimTemplates",
        fields=_define("group version kind path create"),
    ),
    patches=_PATCH,
    patchesJson6902=_PATCH,
    images=_IMAGE,
    imageTags=_IMAGE,
    replacements=_define(
        "path sourceValue",
        source=_define(f"{_ID} fieldPath", options=_FIELD_OPTIONS),
        targets=_define("fieldPaths", select=_SELECTOR, reject=_SELECTOR, options=_FIELD_OPTIONS),
    ),
    replicas=_define("name count"),
    vars=_define("name", objref=_define(f"{_ID} apiVersion"), fieldref=_define("fieldPath")),
    sortOptions=_define("order legacySortOptions"),
    configMapGenerator=_define(_GENERATOR, options=_GENERATOR_OPTIONS),
    secretGenerator=_define(f"{_GENERATOR} type", options=_GENERATOR_OPTIONS),
    generatorOptions=_GENERATOR_OPTIONS,
)


def find_unknown_fields(kustomization: object) -> tuple[FieldPath, ...]:
    """Return the path of each field that Kustomize does not have. Case is ignored, as in Go."""
    if not isinstance(kustomization, dict):
        return ()
    return tuple(_iter_unknown_fields(kustomization, _KUSTOMIZATION, ()))


def drop_unknown_fields(kustomization: object) -> object:
    """Return a kustomization as Flux passes it to Kustomize."""
    return omit_fields(kustomization, find_unknown_fields(kustomization))


def _iter_unknown_fields(value: object, fields: _Type, path: FieldPath) -> Iterator[FieldPath]:
    if isinstance(value, list):
        for index, item in enumerate(value):
            yield from _iter_unknown_fields(item, fields, (*path, index))
    elif isinstance(value, dict):
        for name, item in value.items():
            if name.casefold() not in fields:
                yield (*path, name)
            elif inner := fields[name.casefold()]:
                yield from _iter_unknown_fields(item, inner, (*path, name))
