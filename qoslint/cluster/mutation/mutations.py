"""The common form of all policies: a matcher, and assignments or an unknown effect.

Each policy format is flattened into field writes. Irrelevant writes are dropped, literal ones
become assignments, and any other makes the effect unknown.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from enum import StrEnum
from typing import NamedTuple

from qoslint.cluster.manifests.objects import CONTAINER_LISTS, KubeObject
from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.cluster.mutation.matching import POD_SPEC, TEMPLATE_SPEC, Matcher
from qoslint.core.results.findings import FieldRef
from qoslint.core.span import FieldPath
from qoslint.k8s.admission.assignments import (
    POD_ATTRIBUTES,
    Assignment,
    PodAssignment,
    ResourceAssignment,
)
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.quantity import QuantityError, quantity_from_json

UNKNOWN_CONTAINER = "?"
"""A path segment for containers that are not selected by name."""

_SPEC_PATHS = (("spec", "jobTemplate", *TEMPLATE_SPEC), TEMPLATE_SPEC, POD_SPEC)
RELEVANT_FIELDS = frozenset({*POD_ATTRIBUTES, "resources", "overhead"})
_IRRELEVANT_FIELDS = frozenset(
    {"metadata", "nodeSelector", "volumes", "volumeClaimTemplates", "ephemeralContainers"}
)
_POD_SETTING = re.compile(r"\bresources\b|\bpriorityClassName\b|\bspec\.priority\b")
_MAX_WRITES = 1000
_MAX_ASSIGNMENTS = 30


class UnsupportedMutationError(ValueError):
    """A mutation is not a list of literal assignments."""


class MutationEffect(StrEnum):
    """What a webhook or policy does to the containers, resources or priority of a pod."""

    NONE = "none"
    ASSUMED_NONE = "assumed none"
    """Nothing shows that it changes them."""
    VALIDATES = "validates"
    """It changes nothing, but reads them to accept or reject the pod. It is not evaluated."""
    CONTAINERS = "containers"
    """It only adds containers."""
    RESOURCES = "resources"
    """It may change any of them."""

    @property
    def is_assumed(self) -> bool:
        """Whether a matching pod is checked as it is, under a stated assumption."""
        return self in (MutationEffect.ASSUMED_NONE, MutationEffect.VALIDATES)


class MutatorOverride(StrEnum):
    """A value of the `mutators` setting."""

    IGNORE = "ignore"
    UNKNOWN = "unknown"

    def format_setting(self, name: str) -> str:
        """Return the line of configuration that sets this value for a mutator, in backticks."""
        key = name if re.fullmatch(r"[\w.-]+", name) else json.dumps(name)
        return f"`mutators: {{{key}: {self}}}`"


class PolicyContext(NamedTuple):
    """The policy objects of a cluster by group and kind, and whether the set is complete."""

    by_kind: Mapping[tuple[str, str], tuple[KubeObject, ...]]
    complete: bool
    default_namespace: str
    overrides: Mapping[str, MutatorOverride]


class FieldWrite(NamedTuple):
    """A value that replaces a field of the admitted object. None removes the field.

    In `path`, a container list is followed by a name, `*` or `UNKNOWN_CONTAINER`.
    """

    path: tuple[str, ...]
    value: object
    overwrite: bool = True


class MutatingPolicy(NamedTuple):
    """A policy rule or webhook that may change pods, or that validates their resources."""

    name: str
    description: str
    """A clause that describes the mutation, for when its effect is unknown."""
    ref: FieldRef
    match: Matcher
    uses_namespace_labels: bool = False
    """Whether it selects on namespace labels other than the name."""
    effect: MutationEffect = MutationEffect.RESOURCES
    assignments: tuple[Assignment, ...] = ()
    """Empty if the effect is unknown."""
    spec_path: FieldPath = POD_SPEC
    """The expected path of the PodSpec in a matching object."""
    autogen_kinds: frozenset[str] = frozenset()
    """The controllers whose pod templates it treats as pods."""
    config_key: str = ""
    """Its name under `mutators` in the configuration."""


def reads_pod_settings(validation: object) -> bool:
    """Return whether the patterns or expressions of a validation name resources or priority."""
    return _POD_SETTING.search(str(validation)) is not None


def describe_validation(obj: KubeObject, ref: FieldRef, match: Matcher) -> MutatingPolicy:
    """Return the policy for a validation that reads resources or priority."""
    name = f"{obj.kind} {obj.name}"
    return MutatingPolicy(name, "it validates pods", ref, match, effect=MutationEffect.VALIDATES)


def compile_writes(policy: MutatingPolicy, writes: Iterable[FieldWrite]) -> list[MutatingPolicy]:
    """Return one policy for each PodSpec path with relevant writes, or one without an effect.

    It has no assignments if a write is not literal or `writes` raises UnsupportedMutationError.
    """
    by_root: dict[FieldPath, list[Assignment]] = {}
    try:
        for count, write in enumerate(writes):
            if count > _MAX_WRITES:
                return [policy]
            if is_relevant_path(write.path):
                root = next((path for path in _SPEC_PATHS if write.path[: len(path)] == path), ())
                relative = write._replace(path=write.path[len(root) :])
                by_root.setdefault(root, []).extend(_convert_write(relative))
    except (UnsupportedMutationError, QuantityError):
        return [policy]
    if not by_root:
        return [policy._replace(effect=MutationEffect.NONE)]
    if sum(map(len, by_root.values())) > _MAX_ASSIGNMENTS:
        return [policy]
    return [
        policy._replace(spec_path=root, assignments=tuple(assignments))
        for root, assignments in by_root.items()
    ]


def is_relevant_path(path: tuple[str, ...]) -> bool:
    """Return whether a write to `path` of an object can change its pods' resources or priority."""
    for index, key in enumerate(path):
        if key in CONTAINER_LISTS:
            return path[index + 2 : index + 3] in ((), ("resources",), ("restartPolicy",))
        if key in _IRRELEVANT_FIELDS:
            return False
        if key in RELEVANT_FIELDS:
            return True
        if has_placeholder(key):
            return _is_at_or_above_pod_spec(path[:index])
    return _is_at_or_above_pod_spec(path)


def _is_at_or_above_pod_spec(path: tuple[str, ...]) -> bool:
    return any(root[: len(path)] == path for root in _SPEC_PATHS)


def _convert_write(write: FieldWrite) -> Iterator[Assignment]:
    path, value, overwrite = write
    if UNKNOWN_CONTAINER in path or any(map(has_placeholder, path)):
        raise UnsupportedMutationError
    in_container = bool(path) and path[0] in CONTAINER_LISTS
    match path:
        case ("priority" | "preemptionPolicy" as field,) if value is None:
            yield PodAssignment(field, None, overwrite)
        case ("priority",) if type(value) is int:
            yield PodAssignment("priority", value, overwrite)
        case ("priorityClassName" | "preemptionPolicy" | "runtimeClassName" as field,) if (
            isinstance(value, str) and not has_placeholder(value) and "$(" not in value
        ):
            yield PodAssignment(field, value, overwrite)
        case (_, _, "resources") if in_container and overwrite and isinstance(value, dict):
            for key in ("requests", "limits"):
                yield from _convert_write(FieldWrite((*path, key), value.get(key, {})))
        case (containers, name, "resources", "requests" | "limits" as field) if (
            in_container and isinstance(value, dict) and not any("(" in key for key in value)
        ):
            amounts = ResourceList((key, quantity_from_json(item)) for key, item in value.items())
            yield ResourceAssignment(containers, name, field, "*", amounts, overwrite)
        case (containers, name, "resources", "requests" | "limits" as field, resource) if (
            in_container and value is not None
        ):
            quantity = quantity_from_json(value)
            yield ResourceAssignment(containers, name, field, resource, quantity, overwrite)
        case _:
            raise UnsupportedMutationError
