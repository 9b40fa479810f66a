"""Hypothetical edits of a pod template, and the `--what-if` syntax for them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pipeline import admit_workloads
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import RESOURCE_LISTS, iter_authored_containers
from qoslint.cluster.manifests.workloads import EXPORTED, Workload
from qoslint.core.errors import UsageError, format_suggestion
from qoslint.core.fields import as_mapping, as_str
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.k8s.api.pod import COMPUTE_RESOURCES, is_hugepage
from qoslint.k8s.api.quantity import QuantityError, parse_quantity


class TemplateEdit(NamedTuple):
    """A new value for a field of the authored PodSpec. None removes the field."""

    path: FieldPath
    value: str | None


def admit_with_edits(
    workload: Workload, edits: Iterable[TemplateEdit], cluster: Cluster
) -> EvaluatedWorkload:
    """Run admission for the workload with `edits` applied to its pod template.

    Raises:
        UsageError: The path of an edit leads through a value that is not a mapping.
    """
    if workload.object.kind == "Pod":  # an edited pod has to be created again
        workload = replace(workload, tags=tuple(tag for tag in workload.tags if tag != EXPORTED))
    (evaluated,) = admit_workloads(
        replace(cluster, workloads=(_apply_template_edits(workload, edits),))
    )
    return evaluated


def _apply_template_edits(workload: Workload, edits: Iterable[TemplateEdit]) -> Workload:
    """Return a copy of the workload with `edits` applied to its pod template."""
    data: object = workload.data
    for edit in edits:
        data = _copy_with_value(data, (*workload.spec_path, *edit.path), 0, edit.value)
    unresolved = tuple(
        path
        for path in workload.unresolved
        if get_at_path(data, (*workload.spec_path, *path)) is get_at_path(workload.pod_spec, path)
    )
    return replace(workload.with_data(as_mapping(data)), unresolved=unresolved)


def _copy_with_value(data: object, path: FieldPath, depth: int, value: str | None) -> object:
    """Copy `data`, the value at `path[:depth]`, with `value` set at `path`."""
    if depth == len(path):
        return value
    step = path[depth]
    if isinstance(step, int) and isinstance(data, list) and step < len(data):
        items = list(data)
        items[step] = _copy_with_value(items[step], path, depth + 1, value)
        return items
    if data is not None and not (isinstance(data, dict) and isinstance(step, str)):
        raise UsageError(
            f"{format_field_path(path[:depth])} is not a mapping, so its fields cannot be set"
        )
    fields: dict[str | int, object] = {} if data is None else dict(data)
    if value is None and (step not in fields or depth + 1 == len(path)):
        fields.pop(step, None)
        return data if data is None else fields
    fields[step] = _copy_with_value(fields.get(step), path, depth + 1, value)
    return fields


ALL_CONTAINERS = "*"
"""The wildcard for all containers and init containers of a pod."""

_RESOURCES_KEY = "resources"
_POD_FIELDS = ("priorityClassName", "preemptionPolicy", "restartPolicy", "runtimeClassName")
_CONTAINER_FIELDS = ("restartPolicy",)
_MAX_QUOTED_LENGTH = 200


class WhatIfAssignment(NamedTuple):
    """A parsed `--what-if` argument.

    `container` is a name, `ALL_CONTAINERS`, or None for the PodSpec. A `value` of None removes the
    field.
    """

    container: str | None
    field: FieldPath
    value: str | None


def parse_what_if(argument: str) -> WhatIfAssignment:
    """Parse `[CONTAINER:]FIELD=VALUE`. An empty value removes the field.

    Without a container, `requests.NAME` and `limits.NAME` apply to every container, and
    `resources.requests.NAME` is the pod-level request.

    Raises:
        UsageError: The syntax, the field or the quantity is invalid.
    """
    left, equals, value = argument.partition("=")
    container, colon, name = left.rpartition(":")
    if not (equals and name) or (colon and not container):
        raise UsageError(
            f"--what-if {argument[:_MAX_QUOTED_LENGTH]!r} is not [CONTAINER:]FIELD=VALUE, "
            "such as 'limits.cpu=2' or 'app:requests.memory=1Gi'"
        )
    if not colon and name.partition(".")[0] in RESOURCE_LISTS:
        container = ALL_CONTAINERS
    path = _parse_field_path(name, _CONTAINER_FIELDS if container else _POD_FIELDS)
    if path == (_RESOURCES_KEY,) and value:
        raise UsageError("--what-if cannot set 'resources'; use 'resources=' to remove it")
    if len(path) > 1 and value:
        _check_quantity(name, value)
    return WhatIfAssignment(container or None, path, value or None)


def resolve_what_if_edits(
    assignments: Iterable[WhatIfAssignment], evaluated: EvaluatedWorkload
) -> Iterator[TemplateEdit]:
    """Convert assignments into edits of the workload's pod template.

    Raises:
        UsageError: An assignment names an unknown container.
    """
    containers = _list_containers(evaluated)
    for container, field, value in assignments:
        if container is None:
            yield TemplateEdit(field, value)
        elif container == ALL_CONTAINERS:
            for _, path in containers:
                yield TemplateEdit((*path, *field), value)
        else:
            paths = [path for name, path in containers if name == container]
            if not paths:
                hint = format_suggestion(container, [name for name, _ in containers])
                raise UsageError(
                    f"{evaluated.label} has no container {container[:_MAX_QUOTED_LENGTH]!r}{hint}"
                )
            for path in paths:
                yield TemplateEdit((*path, *field), value)


def _parse_field_path(name: str, other_fields: tuple[str, ...]) -> FieldPath:
    """Return the field's path relative to its container or the PodSpec."""
    head, _, rest = name.removeprefix(f"{_RESOURCES_KEY}.").partition(".")
    if head in RESOURCE_LISTS and _is_resource(rest):
        return (_RESOURCES_KEY, head, rest)
    if name in (*other_fields, _RESOURCES_KEY):
        return (name,)
    known = [f"{key}.{resource}" for key in RESOURCE_LISTS for resource in COMPUTE_RESOURCES]
    hint = format_suggestion(name, [*known, *other_fields])
    raise UsageError(f"unknown --what-if field {name[:_MAX_QUOTED_LENGTH]!r}{hint}")


def _is_resource(name: str) -> bool:
    """Return whether `name` is a built-in or a domain-qualified extended resource."""
    return name in COMPUTE_RESOURCES or is_hugepage(name) or "/" in name


def _check_quantity(name: str, value: str) -> None:
    try:
        parse_quantity(value)
    except QuantityError as error:
        truncated = value[:_MAX_QUOTED_LENGTH]
        raise UsageError(f"--what-if {name}={truncated!r} is not a quantity: {error}") from error


def _list_containers(evaluated: EvaluatedWorkload) -> list[tuple[str, FieldPath]]:
    containers = iter_authored_containers(evaluated.workload.pod_spec)
    return [(as_str(container.get("name")), path) for path, container in containers]
