"""Flux Kustomizations: the generated kustomization and the `postBuild` variables."""

from __future__ import annotations

import json
import posixpath
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from qoslint.core.fields import (
    Fields,
    as_mapping,
    as_string_map,
    get_field,
    get_str,
    iter_mappings,
)
from qoslint.core.findings import Notice
from qoslint.render.gitops.flux import artifacts
from qoslint.render.gitops.flux.references import (
    FluxContext,
    find_data_object,
    parse_source_ref,
    reject_object,
)
from qoslint.render.gitops.flux.substitution import is_variable_name
from qoslint.render.gitops.objects import GitOpsObject
from qoslint.render.gitops.repository import LocalRepository, ReferencedPath
from qoslint.render.kustomize.references import KUSTOMIZATION_FILE_NAMES
from qoslint.render.records import Overlay
from qoslint.render.target import RenderTarget


def translate_common_metadata(metadata: object) -> dict[str, object]:
    """Return kustomization fields that apply `commonMetadata` to top-level metadata only.

    `commonLabels` and `commonAnnotations` would also change selectors and pod templates.
    """
    fields: dict[str, object] = {}
    labels, annotations = (
        as_string_map(get_field(metadata, "labels")),
        as_string_map(get_field(metadata, "annotations")),
    )
    if labels:
        fields["labels"] = [{"pairs": labels, "includeSelectors": False}]
    if annotations:
        transformer = {
            "apiVersion": "builtin",
            "kind": "AnnotationsTransformer",
            "metadata": {"name": "common-metadata"},
            "annotations": annotations,
            "fieldSpecs": [{"path": "metadata/annotations", "create": True}],
        }
        # Kustomize would treat a single line as a path.
        fields["transformers"] = [json.dumps(transformer, indent=1)]
    return fields


KUSTOMIZATION_GROUP = "kustomize.toolkit.fluxcd.io"

_COPIED_FIELDS = ("patches", "patchesStrategicMerge", "patchesJson6902", "images")


class PostBuildVariables(NamedTuple):
    """The values for `${NAME}`. Unless `all_known`, the cluster may set more."""

    known: Mapping[str, str] | None
    all_known: bool = True


def iter_kustomization_paths(obj: GitOpsObject, context: FluxContext) -> Iterator[ReferencedPath]:
    """Yield the repository paths that a Kustomization refers to."""
    spec = as_mapping(get_field(obj.data, "spec"))
    source_ref = parse_source_ref(obj, spec.get("sourceRef"))
    yield from artifacts.iter_source_paths(source_ref, get_str(spec, "path"), obj, context)


def resolve_kustomization(
    obj: GitOpsObject, context: FluxContext
) -> Iterator[RenderTarget | Notice]:
    """Yield the target of a Kustomization, after a notice about unavailable variables.

    Raises:
        UnresolvedTargetError: The directory is not available, or a variable name is invalid.
    """
    spec = as_mapping(get_field(obj.data, "spec"))
    source_ref = parse_source_ref(obj, spec.get("sourceRef"))
    path = get_str(spec, "path")
    directory = artifacts.resolve_source_path(source_ref, path, obj, context, "spec", "sourceRef")
    if not context.repository.is_directory(directory):
        reject_object(obj, f"directory '{path}' does not exist", "spec", "path")
    variables = _collect_variables(obj, spec, context)
    if not variables.all_known:
        yield _build_missing_variables_notice(obj, spec, context)
    additions = _build_additions(spec, directory, context)
    overlay = Overlay(directory, additions, load_restrictor_none=True)
    yield obj.build_target(overlay, "spec", "path")._replace(
        namespace=get_str(spec, "targetNamespace") or None,
        variables=variables.known,
        all_variables_known=variables.all_known,
    )


def _build_additions(spec: Fields, directory: str, context: FluxContext) -> dict[str, object]:
    """Return the fields that Flux adds (fluxcd/pkg kustomize GenerateManifest).

    They include `resources` if the directory has no kustomization.
    """
    repository = context.repository
    fields: dict[str, object] = {}
    names = {"namespace": "targetNamespace", "namePrefix": "namePrefix", "nameSuffix": "nameSuffix"}
    fields.update({key: get_str(spec, name) for key, name in names.items()})
    fields.update({key: list(iter_mappings(spec.get(key))) for key in _COPIED_FIELDS})
    fields["components"] = repository.list_components(spec, directory)
    fields.update(translate_common_metadata(spec.get("commonMetadata")))
    if not any(
        repository.is_file(posixpath.join(directory, name)) for name in KUSTOMIZATION_FILE_NAMES
    ):
        if directory not in context.resources_cache:
            context.budget.spend(len(repository.list_files(directory)))
            context.resources_cache[directory] = list(_scan_manifests(directory, repository))
        fields["resources"] = context.resources_cache[directory]
    return {key: value for key, value in fields.items() if value}


def _scan_manifests(directory: str, repository: LocalRepository) -> Iterator[str]:
    """Yield the YAML files; a directory with a kustomization is one entry (scanManifests)."""
    start = len(directory) + 1 if directory else 0
    relative_paths = [path[start:] for path in repository.list_files(directory)]
    kustomization_directories = {
        posixpath.dirname(path)
        for path in relative_paths
        if posixpath.basename(path) in KUSTOMIZATION_FILE_NAMES
    }
    seen: set[str] = set()
    for path in relative_paths:
        parent = posixpath.dirname(path)
        ancestors = [parent[:end] for end in _iter_segment_ends(parent)]
        outermost = next(
            (ancestor for ancestor in ancestors if ancestor in kustomization_directories), None
        )
        if outermost is None:
            if path.endswith((".yaml", ".yml")):
                yield f"./{path}"
        elif outermost not in seen:
            seen.add(outermost)
            yield f"./{outermost}"


def _iter_segment_ends(directory: str) -> Iterator[int]:
    yield from (index for index, char in enumerate(directory) if char == "/")
    if directory:
        yield len(directory)


def _collect_variables(obj: GitOpsObject, spec: Fields, context: FluxContext) -> PostBuildVariables:
    """Collect the `postBuild` variables. Later references win, and inline ones win overall."""
    post_build = spec.get("postBuild")
    if not isinstance(post_build, Mapping):
        return PostBuildVariables(None)
    variables: dict[str, str] = {}
    all_known = True
    for reference in iter_mappings(post_build.get("substituteFrom")):
        data_object = find_data_object(
            get_str(reference, "kind"), get_str(reference, "name"), obj, context
        )
        if data_object is not None:
            variables.update(data_object.entries)
        else:
            all_known = False
    variables.update(as_string_map(post_build.get("substitute")))
    for name in variables:
        if not is_variable_name(name):
            message = f"Flux rejects the postBuild variable name '{name}'"
            reject_object(obj, message, "spec", "postBuild")
    always = get_str(post_build, "substituteStrategy") == "Always"
    if not variables and not always and all_known:
        return PostBuildVariables(None)
    return PostBuildVariables(
        {key: value.replace("\n", "") for key, value in variables.items()}, all_known
    )


def _build_missing_variables_notice(
    obj: GitOpsObject, spec: Fields, context: FluxContext
) -> Notice:
    missing = [
        f"{get_str(reference, 'kind')} {get_str(reference, 'name')}"
        for reference in iter_mappings(get_field(spec, "postBuild", "substituteFrom"))
        if find_data_object(get_str(reference, "kind"), get_str(reference, "name"), obj, context)
        is None
    ]
    return Notice(
        f"{obj.title} takes variables from {', '.join(missing)}, which the repository does not "
        "hold in plain text; what they replace stays unknown.",
        *obj.locate("spec", "postBuild", "substituteFrom"),
    )
