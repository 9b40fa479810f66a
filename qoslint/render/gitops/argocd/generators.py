"""The list, git, matrix and merge generators of ApplicationSets."""

from __future__ import annotations

import json
import posixpath
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple, NoReturn, TypeAlias

from qoslint.core.fields import (
    Fields,
    as_mapping,
    as_string_map,
    get_str,
    is_true,
    iter_mappings,
    iter_strings,
    list_items,
)
from qoslint.render.gitops.argocd.application import ArgoContext
from qoslint.render.gitops.argocd.templates import (
    ApplicationSetError,
    TemplateEvaluator,
    format_go_value,
    sanitize_name,
)
from qoslint.render.gitops.globs import compile_go_glob, compile_pathspec
from qoslint.render.gitops.repository import LocalRepository
from qoslint.source.document import load_yaml
from qoslint.source.loader import YamlError

_MAX_PARAMETER_DEPTH = 100


def _matches_selector(selector: Fields, parameters: Fields) -> bool:
    """Match a label selector against the flattened parameters (applicationset/utils)."""
    labels = _flatten_parameters(parameters)
    for key, value in as_mapping(selector.get("matchLabels")).items():
        if labels.get(key) != value:
            return False
    return all(
        _matches_requirement(requirement, labels)
        for requirement in iter_mappings(selector.get("matchExpressions"))
    )


def _matches_requirement(requirement: Fields, labels: Mapping[str, str]) -> bool:
    value = labels.get(get_str(requirement, "key"))
    values = set(iter_strings(requirement.get("values")))
    match get_str(requirement, "operator"):
        case "In":
            return value is not None and value in values
        case "NotIn":
            return value is None or value not in values
        case "Exists":
            return value is not None
        case "DoesNotExist":
            return value is None
    raise ApplicationSetError("its selector has an operator that is not known")


def _flatten_parameters(value: object, prefix: str = "", depth: int = 0) -> dict[str, str]:
    """Return the values as strings by dotted path (jeremywohl/flatten, then `%v`)."""
    if depth > _MAX_PARAMETER_DEPTH:
        raise ApplicationSetError("its parameters are nested more than 100 levels deep")
    flat: dict[str, str] = {}
    if isinstance(value, list):
        entries = [(str(number), item) for number, item in enumerate(value)]
    else:
        entries = list(as_mapping(value).items())
    for key, item in entries:
        path = f"{prefix}.{key}" if prefix else key
        if isinstance(item, Mapping | list):
            # Empty collections produce no key.
            flat.update(_flatten_parameters(item, path, depth + 1))
        else:
            flat[path] = format_go_value(item)
    return flat


ParameterSet: TypeAlias = dict[str, object]


class RemoteRepositoryError(Exception):
    """A git generator reads a repository that has no local copy."""

    def __init__(self, url: str) -> None:
        """Store the URL of the repository."""
        super().__init__(url)
        self.url = url


class GeneratorContext(NamedTuple):
    """The repository state and template options that generators use."""

    argo: ArgoContext
    evaluator: TemplateEvaluator


def _run_git_generator(options: Fields, context: GeneratorContext) -> list[ParameterSet]:
    url = get_str(options, "repoURL")
    root = context.argo.sources.find_root(url)
    if root is None:
        raise RemoteRepositoryError(url)
    if list_items(options.get("directories")):
        parameter_sets = [
            _build_path_parameters(path, "", {}, options, context)
            for path in _match_directories(options, root, context.argo)
        ]
    else:
        parameter_sets = list(_iter_file_parameters(options, root, context))
    return parameter_sets


def _match_directories(options: Fields, root: str, context: ArgoContext) -> Iterator[str]:
    """Yield the matching directories, except hidden ones and their subdirectories."""
    included = [
        compile_go_glob(path) for path in _iter_patterns(options, "directories", excluded=False)
    ]
    excluded = [
        compile_go_glob(path) for path in _iter_patterns(options, "directories", excluded=True)
    ]
    seen: set[str] = set()
    start = len(root) + 1 if root else 0
    files = context.repository.list_files(root)
    context.budget.spend(len(files) * (len(included) + len(excluded)))
    for file in files:
        directory = posixpath.dirname(file[start:])
        while directory and directory not in seen:
            seen.add(directory)
            directory = posixpath.dirname(directory)
    for directory in sorted(seen, key=lambda entry: entry.split("/")):
        if any(name.startswith(".") for name in directory.split("/")):
            continue
        if any(entry(directory) for entry in included) and not any(
            entry(directory) for entry in excluded
        ):
            yield directory


def _iter_patterns(options: Fields, key: str, *, excluded: bool) -> Iterator[str]:
    for entry in iter_mappings(options.get(key)):
        if is_true(entry, "exclude") == excluded:
            yield get_str(entry, "path")


def _iter_file_parameters(
    options: Fields, root: str, context: GeneratorContext
) -> Iterator[ParameterSet]:
    repository = context.argo.repository
    included = [compile_pathspec(path) for path in _iter_patterns(options, "files", excluded=False)]
    excluded = [compile_pathspec(path) for path in _iter_patterns(options, "files", excluded=True)]
    start = len(root) + 1 if root else 0
    files = repository.list_files(root)
    context.argo.budget.spend(len(files) * (len(included) + len(excluded)))
    for path in files:
        relative_path = path[start:]
        if not any(entry(relative_path) for entry in included) or any(
            entry(relative_path) for entry in excluded
        ):
            continue
        directory, file = posixpath.split(relative_path)
        for entry in _read_parameter_file(path, repository):
            yield _build_path_parameters(directory or ".", file, entry, options, context)


def _read_parameter_file(path: str, repository: LocalRepository) -> Iterator[Fields]:
    """Yield the file's mapping, or each one of its list. An empty file yields {}."""
    content = _load_generator_yaml(repository.read(path) or "", path)
    for entry in content if isinstance(content, list) else [{} if content is None else content]:
        if not isinstance(entry, Mapping):
            raise ApplicationSetError(f"'{path}' holds neither a mapping nor a list of them")
        yield entry


def _build_path_parameters(
    path: str, file: str, content: Fields, options: Fields, context: GeneratorContext
) -> ParameterSet:
    """Return the parameters of a matched directory or file (generators/git.go)."""
    prefix = get_str(options, "pathParamPrefix")
    base = posixpath.basename(path)
    path_fields: dict[str, str] = {"basename": base, "basenameNormalized": sanitize_name(base)}
    if file:
        path_fields |= {"filename": file, "filenameNormalized": sanitize_name(file)}
    parameters: ParameterSet
    if context.evaluator.go_template:
        path_parameter = {"path": path, **path_fields, "segments": path.split("/")}
        parameters = {
            **content,
            **({prefix: {"path": path_parameter}} if prefix else {"path": path_parameter}),
        }
    else:
        name = f"{prefix}.path" if prefix else "path"
        parameters = dict(_flatten_parameters(content))
        parameters[name] = path
        parameters.update({f"{name}.{key}": value for key, value in path_fields.items()})
        parameters.update(
            {
                f"{name}[{index}]": segment
                for index, segment in enumerate(path.split("/"))
                if segment
            }
        )
    values = {
        key: context.evaluator.render_text(value, parameters)
        for key, value in as_string_map(options.get("values")).items()
    }
    if context.evaluator.go_template:
        return {**parameters, "values": values} if values else parameters
    return {**parameters, **{f"values.{key}": value for key, value in values.items()}}


def _load_generator_yaml(content: str, name: str) -> object:
    try:
        return load_yaml(content)
    except YamlError as error:
        raise ApplicationSetError(f"'{name}' cannot be read: {error.message}") from error


MAX_PARAMETER_SETS = 5000
_MAX_GENERATOR_DEPTH = 3

SUPPORTED_GENERATORS = ("list", "git", "matrix", "merge")
_EXTERNAL_GENERATORS = {
    "clusters": "the clusters that Argo CD knows",
    "clusterDecisionResource": "an object of the cluster",
    "scmProvider": "the repositories of a provider",
    "pullRequest": "open pull requests",
    "plugin": "a plugin",
}


def get_generator_kind(generator: Fields) -> str:
    """Return the generator's kind, or "". Raise ApplicationSetError if it has several."""
    kinds = [key for key, value in generator.items() if value is not None and key != "selector"]
    if len(kinds) > 1:
        raise ApplicationSetError(f"one generator states {' and '.join(kinds)}")
    return kinds[0] if kinds else ""


def run_generator(
    generator: Fields, context: GeneratorContext, depth: int = 0
) -> list[ParameterSet]:
    """Return the generator's parameter sets in order, filtered by its selector.

    Raises:
        ApplicationSetError: The generator is invalid, unsupported or too large.
        RemoteRepositoryError: A git generator reads a repository with no local copy.
    """
    name = get_generator_kind(generator)
    if depth > _MAX_GENERATOR_DEPTH:
        raise ApplicationSetError("its generators are nested more than three levels deep")
    options = as_mapping(generator.get(name))
    match name:
        case "list":
            parameter_sets = _run_list_generator(options, context)
        case "git":
            parameter_sets = _run_git_generator(options, context)
        case "matrix":
            parameter_sets = _run_matrix_generator(options, context, depth)
        case "merge":
            parameter_sets = _run_merge_generator(options, context, depth)
        case _:
            _reject_generator(name)
    selector = generator.get("selector")
    selected = [
        parameters
        for parameters in parameter_sets
        if selector is None or _matches_selector(as_mapping(selector), parameters)
    ]
    return _enforce_set_limit(selected)


def _reject_generator(name: str) -> NoReturn:
    if name in _EXTERNAL_GENERATORS:
        raise ApplicationSetError(
            f"its {name} generator asks for {_EXTERNAL_GENERATORS[name]}, which the repository "
            "does not tell"
        )
    raise ApplicationSetError(f"it has a generator that is not known: '{name}'")


def _enforce_set_limit(parameter_sets: list[ParameterSet]) -> list[ParameterSet]:
    if len(parameter_sets) > MAX_PARAMETER_SETS:
        raise ApplicationSetError(
            f"its generators yield more than {MAX_PARAMETER_SETS:,} sets of parameters"
        )
    return parameter_sets


def _run_list_generator(options: Fields, context: GeneratorContext) -> list[ParameterSet]:
    elements = list_items(options.get("elements"))
    parameter_sets = [_parse_list_element(element, context.evaluator) for element in elements]
    if get_str(options, "elementsYaml"):
        yaml_elements = _load_generator_yaml(get_str(options, "elementsYaml"), "elementsYaml")
        parameter_sets += [dict(element) for element in iter_mappings(yaml_elements)]
    return parameter_sets


def _parse_list_element(element: object, evaluator: TemplateEvaluator) -> ParameterSet:
    if not isinstance(element, Mapping):
        raise ApplicationSetError("an element of its list is no mapping")
    if evaluator.go_template:
        return dict(element)
    parameters: ParameterSet = {}
    for key, value in element.items():
        prefixed = {f"values.{name}": item for name, item in as_mapping(value).items()}
        for name, item in (prefixed if key == "values" else {key: value}).items():
            if not isinstance(item, str):
                raise ApplicationSetError(f"the value of '{name}' in its list is no text")
            parameters[name] = item
    return parameters


def _run_matrix_generator(
    options: Fields, context: GeneratorContext, depth: int
) -> list[ParameterSet]:
    children = list(iter_mappings(options.get("generators")))
    if len(children) != 2:
        raise ApplicationSetError("its matrix generator needs exactly two generators")
    combine = _deep_merge if context.evaluator.go_template else _combine_string_maps
    parameter_sets: list[ParameterSet] = []
    for first in run_generator(children[0], context, depth + 1):
        second = context.evaluator.render_value(children[1], first) if first else children[1]
        for parameters in run_generator(as_mapping(second), context, depth + 1):
            parameter_sets.append(combine(parameters, first))
        _enforce_set_limit(parameter_sets)
    return parameter_sets


def _combine_string_maps(second: ParameterSet, first: ParameterSet) -> ParameterSet:
    """Combine two parameter sets as strings, rejecting conflicts (CombineStringMaps)."""
    combined = {key: _format_parameter(value) for key, value in first.items()}
    for key, value in second.items():
        if combined.setdefault(key, _format_parameter(value)) != _format_parameter(value):
            raise ApplicationSetError(f"both generators of its matrix set '{key}', and differently")
    return dict(combined)


def _format_parameter(value: object) -> str:
    try:
        return format_go_value(value)
    except ValueError as error:
        raise ApplicationSetError("a parameter is a list or a mapping") from error


def _deep_merge(base: ParameterSet, override: ParameterSet) -> ParameterSet:
    merged = dict(base)
    for key, value in override.items():
        old = merged.get(key)
        both = isinstance(old, Mapping) and isinstance(value, Mapping)
        merged[key] = _deep_merge(dict(as_mapping(old)), dict(as_mapping(value))) if both else value
    return merged


def _run_merge_generator(
    options: Fields, context: GeneratorContext, depth: int
) -> list[ParameterSet]:
    children = list(iter_mappings(options.get("generators")))
    keys = [key for key in list_items(options.get("mergeKeys")) if isinstance(key, str)]
    if len(children) < 2 or not keys:
        raise ApplicationSetError("its merge generator needs two generators and a key")
    first, *others = (
        _index_by_merge_keys(run_generator(child, context, depth + 1), keys) for child in children
    )
    for other in others:
        for key in first.keys() & other.keys():
            base, override = first[key], other[key]
            first[key] = (
                _deep_merge(base, override)
                if context.evaluator.go_template
                else {**base, **override}
            )
    return list(first.values())


def _index_by_merge_keys(
    parameter_sets: Iterable[ParameterSet], keys: list[str]
) -> dict[str, ParameterSet]:
    by_key: dict[str, ParameterSet] = {}
    for parameters in parameter_sets:
        key = json.dumps([parameters.get(name) for name in keys], default=str)
        if key in by_key:
            raise ApplicationSetError(f"its merge generator finds two sets with the same {keys}")
        by_key[key] = parameters
    return by_key
