"""Flux Operator ResourceSets (flux-operator internal/builder and internal/inputs)."""

from __future__ import annotations

import itertools
import json
import math
import re
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import replace

from qoslint.core.fields import (
    Fields,
    as_list,
    as_mapping,
    as_string_map,
    get_field,
    get_str,
    is_true,
    iter_mappings,
)
from qoslint.core.span import FieldPath, get_at_path
from qoslint.gitops.flux.references import FluxContext
from qoslint.gitops.go_templates import Dialect, gather
from qoslint.gitops.objects import (
    GitOpsObject,
    TargetResolution,
    apply_merge_patch,
    build_object_key,
    parse_selector,
)
from qoslint.gitops.repository import LimitError
from qoslint.renderers.errors import TemplateError
from qoslint.renderers.secrets import UNKNOWN_VALUE
from qoslint.renderers.target import InlineManifest, InlineSpec
from qoslint.source.document import load_yaml_cached
from qoslint.source.syntax.dumper import dump_template
from qoslint.source.syntax.loader import YamlError
from qoslint.source.syntax.stream import split_documents

OPERATOR_GROUP = "fluxcd.controlplane.io"
PROVIDER_KIND = "ResourceSetInputProvider"

_MAX_INPUTS = 10_000
_FUNCTIONS = (("inputs", "$"), ("slugify", 'include "slug 63 true"'), ("mustToYaml", "toYaml"))
_DIALECT = Dialect(strict=True, delimiters=("<<", ">>"), functions=_FUNCTIONS)


def resolve_resource_set(
    obj: GitOpsObject, providers: Sequence[str], context: FluxContext
) -> TargetResolution:
    """Return a target with the generated objects. Call this inside `GoTemplateEngine.run`.

    `providers` has the names of all ResourceSetInputProviders.
    """
    try:
        templates = dict(_iter_templates(obj))
        inputs = _combine_inputs(obj, [obj, *_find_providers(obj, providers, context)])
        context.budget.spend(len(inputs) * sum(map(len, templates.values())) // 10)
        outputs = gather(
            lambda data: context.repository.templates.render([*templates.values()], data, _DIALECT),
            inputs,
        )
        manifests: dict[tuple[str, str], InlineManifest] = {}
        for number, path in enumerate(templates):
            for output in outputs:
                for item in _parse_objects(output[number], obj):
                    manifest = InlineManifest(
                        json.dumps(item.data, ensure_ascii=False), (*obj.root, *path)
                    )
                    context.budget.spend(len(manifest.text))
                    manifests.setdefault((item.group, item.title), manifest)
    except TemplateError as error:
        # A provider adds fields that are not in Git.
        is_exact = not get_field(obj.data, "spec", "inputsFrom")
        if obj.is_mistake(error, has_exact_parameters=is_exact):
            return obj.build_error(str(error), "spec")
        return obj.build_unresolved(str(error), "spec")
    except LimitError as error:
        return obj.build_unresolved(str(error), "spec")
    except YamlError as error:
        message = f"a template produces invalid YAML: {error.message}"
        if get_field(obj.data, "spec", "inputsFrom") or "${" in obj.document.text:
            return obj.build_unresolved(message, "spec")  # A placeholder may be the cause.
        return obj.build_error(message, "spec")
    return obj.build_target(InlineSpec(obj.file, obj.document, tuple(manifests.values())), "spec")


def _iter_templates(obj: GitOpsObject) -> Iterator[tuple[FieldPath, str]]:
    steps = enumerate(as_list(get_field(obj.data, "spec", "steps")))
    paths: list[FieldPath] = [("spec",), *(("spec", "steps", number) for number, _ in steps)]
    for path in paths:
        step = get_at_path(obj.data, path)
        for number, resource in enumerate(as_list(get_field(step, "resources"))):
            try:
                yield (*path, "resources", number), dump_template(resource, "<<")
            except RecursionError as error:
                raise LimitError("a resource is nested too deeply") from error
        yield (*path, "resourcesTemplate"), get_str(step, "resourcesTemplate")


def _parse_objects(text: str, owner: GitOpsObject) -> Iterator[GitOpsObject]:
    common = {"metadata": as_mapping(get_field(owner.data, "spec", "commonMetadata"))}
    for chunk in split_documents(text):
        data = as_mapping(load_yaml_cached(chunk.text))
        reconcile = get_str(data, "metadata", "annotations", f"{OPERATOR_GROUP}/reconcile")
        if data and reconcile != "disabled":
            yield replace(owner, data=apply_merge_patch(data, common))


def _find_providers(
    obj: GitOpsObject, providers: Sequence[str], context: FluxContext
) -> list[GitOpsObject]:
    found: dict[str, GitOpsObject] = {}
    for reference in iter_mappings(get_field(obj.data, "spec", "inputsFrom")):
        name, selector = get_str(reference, "name"), parse_selector(reference.get("selector"))
        context.budget.spend(len(providers))
        nearest = (
            context.objects.find(build_object_key(PROVIDER_KIND, item), obj.namespace, obj)
            for item in providers
            if name in ("", item)
        )
        matches = {
            item.name: item
            for item in nearest
            if item and selector.matches(as_string_map(get_field(item.data, "metadata", "labels")))
        }
        if not matches:
            raise TemplateError(f"no {PROVIDER_KIND} in the repository matches inputsFrom")
        found |= matches
    return [found[name] for name in sorted(found)]


def _list_inputs(provider: GitOpsObject) -> list[Fields]:
    spec = as_mapping(provider.data.get("spec"))
    kind, defaults = get_str(spec, "type"), as_mapping(spec.get("defaultValues"))
    inputs: list[Fields]
    if provider.kind != PROVIDER_KIND:
        inputs = list(iter_mappings(spec.get("inputs")))
    elif kind == "Static":
        inputs = [defaults]
    elif kind.endswith("Tag") and get_field(spec, "filter", "limit") == 1:
        inputs = [{**defaults, **dict.fromkeys(("tag", "digest", "sha"), UNKNOWN_VALUE)}]
    else:
        raise TemplateError(f"{provider.title} ({kind}) needs data from outside the repository")
    reference = {
        "apiVersion": provider.data.get("apiVersion"),
        "kind": provider.kind,
        "name": provider.name,
        "namespace": provider.namespace,
    }
    # The operator's ids can depend on the UID of the provider. The ids here are merely unique.
    return [
        {"id": _compute_id(f"{provider.title}/{number}"), **item, "provider": reference}
        for number, item in enumerate(inputs)
    ]


def _combine_inputs(obj: GitOpsObject, providers: Sequence[GitOpsObject]) -> list[Fields]:
    """Apply `inputStrategy`. Without inputs, the templates are rendered once."""
    strategy = get_field(obj.data, "spec", "inputStrategy")
    if get_str(strategy, "name") != "Permute":
        return [item for provider in providers for item in _list_inputs(provider)] or [{}]
    factors = []
    for provider in providers:
        inputs = _list_inputs(provider)
        if inputs or is_true(strategy, "includeEmptyProviders"):
            key = re.sub("[^a-z0-9]+", "_", provider.name)
            factors.append([(key, number, item) for number, item in enumerate(inputs)])
    if math.prod(map(len, factors)) > _MAX_INPUTS:
        raise LimitError(f"the inputs have more than {_MAX_INPUTS:,} permutations")
    combinations: list[Fields] = []
    for choice in itertools.product(*factors):
        by_provider = {name: item for name, _, item in choice}
        identity = "/".join(f"{name}={number}" for name, number, _ in choice)
        combinations.append({**by_provider, "id": _compute_id(identity)})
    return combinations


def _compute_id(text: str) -> str:
    return str(zlib.adler32(text.encode()))
