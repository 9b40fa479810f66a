"""Expansion of ApplicationSets into Applications."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping

from qoslint.core.fields import (
    Fields,
    as_mapping,
    get_field,
    get_str,
    is_true,
    iter_mappings,
    iter_strings,
    list_items,
)
from qoslint.core.span import FieldPath
from qoslint.render.gitops.argocd.application import (
    Application,
    ArgoContext,
    apply_merge_patch,
    iter_application_paths,
)
from qoslint.render.gitops.argocd.generators import (
    SUPPORTED_GENERATORS,
    GeneratorContext,
    ParameterSet,
    RemoteRepositoryError,
    get_generator_kind,
    run_generator,
)
from qoslint.render.gitops.argocd.templates import ApplicationSetError, TemplateEvaluator
from qoslint.render.gitops.globs import get_literal_prefix
from qoslint.render.gitops.objects import GitOpsObject
from qoslint.render.gitops.repository import (
    REMOTES_ADVICE,
    LimitError,
    ReferencedPath,
)
from qoslint.render.records import normalize_repo_url
from qoslint.render.target import UnresolvedTarget
from qoslint.source.document import RemoteDependency, load_yaml
from qoslint.source.loader import YamlError

_TEMPLATE_PATH: FieldPath = ("spec", "template")
_MAX_CHARACTERS = 50_000_000


def generate_applications(
    obj: GitOpsObject, context: ArgoContext
) -> Iterator[Application | UnresolvedTarget]:
    """Yield the generated Applications, and an UnresolvedTarget per failed generator."""
    spec = as_mapping(get_field(obj.data, "spec"))
    options = set(iter_strings(spec.get("goTemplateOptions")))
    evaluator = TemplateEvaluator(is_true(spec, "goTemplate"), "missingkey=error" in options)
    generator_context = GeneratorContext(context, evaluator)
    remaining = _MAX_CHARACTERS
    for number, generator in enumerate(list_items(spec.get("generators"))):
        path: FieldPath = ("spec", "generators", number)
        try:
            base = _merge_generator_template(spec, as_mapping(generator))
            for parameters in run_generator(as_mapping(generator), generator_context):
                application = _build_application(obj, base, parameters, evaluator)
                remaining = _spend_characters(remaining, application)
                yield application
        except (ApplicationSetError, LimitError) as error:
            yield obj.build_unresolved(str(error), *path)
        except RemoteRepositoryError as error:
            message = f"the git generator reads another repository, {error.url}; {REMOTES_ADVICE}"
            remote = RemoteDependency(normalize_repo_url(error.url))
            yield obj.build_unresolved(message, *path, remote=remote)


def _spend_characters(remaining: int, application: Application) -> int:
    remaining -= len(json.dumps(application.data))
    if remaining < 0:
        raise ApplicationSetError("the generated Applications exceed 50 MB")
    return remaining


def _build_application(
    obj: GitOpsObject, base: Fields, parameters: ParameterSet, evaluator: TemplateEvaluator
) -> Application:
    data = as_mapping(evaluator.render_value(base, parameters) if parameters else base)
    patch = get_field(obj.data, "spec", "templatePatch")
    if isinstance(patch, str):
        data = _apply_template_patch(data, evaluator.render_text(patch, parameters))
    return Application(obj, data, _TEMPLATE_PATH)


def _apply_template_patch(data: Fields, patch: str) -> Fields:
    """Apply `templatePatch`. A merge patch suffices: no list has a merge key."""
    try:
        change = load_yaml(patch)
    except YamlError as error:
        raise ApplicationSetError(f"templatePatch is not valid YAML: {error.message}") from error
    if "$patch" in patch or "$retainKeys" in patch or "$setElementOrder" in patch:
        raise ApplicationSetError("strategic merge directives in templatePatch are not supported")
    return apply_merge_patch(data, as_mapping(change))


def _merge_generator_template(spec: Fields, generator: Fields) -> Fields:
    """Merge the generator's template over that of the set (mergeGeneratorTemplate)."""
    override = get_field(generator, get_generator_kind(generator), "template")
    return _fill_defaults(as_mapping(override), as_mapping(spec.get("template")))


def _fill_defaults(override: Fields, base: Fields, depth: int = 0) -> Fields:
    merged = dict(override)
    for key, value in base.items():
        old = merged.get(key)
        if isinstance(old, Mapping) and isinstance(value, Mapping) and depth < 100:
            merged[key] = _fill_defaults(old, value, depth + 1)
        elif not old:
            merged[key] = value
    return merged


def iter_application_set_paths(obj: GitOpsObject) -> Iterator[ReferencedPath]:
    """Yield the literal repository paths that the template and generators refer to."""
    yield from iter_application_paths(
        Application(obj, as_mapping(get_field(obj.data, *map(str, _TEMPLATE_PATH))), _TEMPLATE_PATH)
    )
    yield from _iter_generator_paths(get_field(obj.data, "spec", "generators"), 0)


def _iter_generator_paths(generators: object, depth: int) -> Iterator[ReferencedPath]:
    for generator in iter_mappings(generators):
        for key in SUPPORTED_GENERATORS:
            options = generator.get(key)
            if key == "git":
                yield from _iter_git_paths(as_mapping(options))
            elif depth < 3:
                yield from _iter_generator_paths(get_field(options, "generators"), depth + 1)


def _iter_git_paths(options: Fields) -> Iterator[ReferencedPath]:
    url = get_str(options, "repoURL")
    for key in ("directories", "files"):
        for entry in iter_mappings(options.get(key)):
            path = get_str(entry, "path")
            if not url or "{{" in url + path or is_true(entry, "exclude"):
                continue
            yield ReferencedPath(url, get_literal_prefix(path))
