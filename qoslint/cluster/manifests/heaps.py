"""The arguments and environment of a container, and the heap limits that they declare.

Variables follow `pkg/kubelet/kubelet_pods.go makeEnvironmentVariables` (v1.34): the sources in
`envFrom` apply in order, then the entries of `env`, and the last definition of a name wins.

    envFrom   ConfigMap defaults   JAVA_OPTS=-Xmx4g   NODE_OPTIONS=--max-old-space-size=512
    env                            JAVA_OPTS=-Xmx1g
    result                         JAVA_OPTS=-Xmx1g   NODE_OPTIONS=--max-old-space-size=512

Secrets are never read. One in `envFrom` is assumed to override nothing.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple, TypeAlias

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.fields import Fields, as_list, as_mapping, as_str, get_field, get_str
from qoslint.core.heap_flags import MILLION, HeapLimit, parse_heap_limits, read_heap_settings
from qoslint.core.span import FieldPath

_JAVA_COMMAND = re.compile(r"(?<![^\s/])java\s+[-$@]")
_JAVA_VARIABLES = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")
"""The only variables whose flags the `java` launcher reads by itself."""
_BUILD_TOOLS = {
    "MAVEN_OPTS": {"maven", "mvn", "mvnw"},
    "GRADLE_OPTS": {"gradle", "gradlew"},
    "SBT_OPTS": {"sbt"},
    "ANT_OPTS": {"ant"},
}
"""The names of the programs that read each variable."""


class ConfigMapMatch(NamedTuple):
    """The ConfigMaps that a workload can mean by a name; none if it is missing."""

    objects: Sequence[KubeObject] = ()
    is_certain: bool = False
    """Whether there is exactly one, and it is in the workload's own target."""


ConfigMapFinder: TypeAlias = Callable[[str], ConfigMapMatch]


class ProgramInput(NamedTuple):
    """An argument or environment variable of a container."""

    name: str
    """Empty for an argument."""
    value: str
    """For the entry of a ConfigMap, only what `read_heap_settings` keeps."""
    path: FieldPath
    """Relative to the container, or to `config_map` if there is one."""
    config_map: KubeObject | None = None
    is_certain: bool = True
    """False if the container may not get it, or it looks like a file rather than a setting."""
    is_memory_limit: bool = False
    """Whether the value is the container's own memory limit in bytes."""

    def list_heap_limits(self) -> list[HeapLimit]:
        """Return the heap limits that it declares."""
        if self.is_memory_limit and self.name == "GOMEMLIMIT":
            return [HeapLimit("GOMEMLIMIT from its memory limit", millionths=MILLION)]
        return list(parse_heap_limits(self.name, self.value))


def find_heap_limit(inputs: Iterable[ProgramInput]) -> tuple[HeapLimit, ProgramInput] | None:
    """Return the smallest heap limit and its source, or None if there is no certain one.

    It is unknown which variable a start script uses. Absolute sizes take precedence over
    percentages.
    """
    found = [(limit, source) for source in inputs for limit in source.list_heap_limits()]
    sizes = [item for item in found if item[0].bytes]
    smallest = min(
        sizes or found, key=lambda item: item[0].bytes or item[0].millionths, default=None
    )
    return smallest if smallest and smallest[1].is_certain else None


def iter_used_inputs(inputs: Sequence[ProgramInput], image: str) -> Iterator[ProgramInput]:
    """Omit the variables that the container's program evidently does not read."""
    command = " ".join(item.value for item in inputs if not item.name)
    words = set(re.findall(r"[a-z]+", f"{image} {command}"))
    expanded = set(re.findall(r"\$[({]?(\w+)", " ".join(item.value for item in inputs)))
    is_java = bool(_JAVA_COMMAND.search(command))
    for item in inputs:
        if not item.name or item.name in expanded:
            yield item
        elif item.name in _BUILD_TOOLS:
            if words & _BUILD_TOOLS[item.name]:
                yield item
        elif item.name in _JAVA_VARIABLES or not is_java:  # A start script can read any of them.
            yield item


def list_arguments(container: Fields) -> list[ProgramInput]:
    """Return the words of a container's `command` and `args`."""
    inputs = []
    for field in ("command", "args"):
        for index, argument in enumerate(as_list(container.get(field))):
            inputs.append(ProgramInput("", as_str(argument), (field, index)))
    return inputs


def resolve_program_inputs(container: Fields, find: ConfigMapFinder) -> list[ProgramInput]:
    """Return a container's arguments, and the variables that remain after all overrides."""
    variables: dict[str, list[ProgramInput]] = {}
    for source in as_list(container.get("envFrom")):
        match = find(get_str(source, "configMapRef", "name"))
        for key, entries in read_entries(match).items():
            name = get_str(source, "prefix") + key
            is_certain = match.is_certain and name.isidentifier()
            earlier = [] if match.is_certain else variables.get(name, [])
            variables[name] = [
                item._replace(name=name, is_certain=is_certain) for item in (*earlier, *entries)
            ]
    for index, variable in enumerate(map(as_mapping, as_list(container.get("env")))):
        name = as_str(variable.get("name"))
        # `JAVA_OPTS=$(JAVA_OPTS) -ea` extends the earlier value.
        extended = variables.get(name, []) if f"$({name})" in as_str(variable.get("value")) else []
        values = _resolve_variable(variable, ("env", index), find)
        variables[name] = [*extended, *(item._replace(name=name) for item in values)]
    return list_arguments(container) + [item for items in variables.values() for item in items]


def read_entries(match: ConfigMapMatch) -> dict[str, list[ProgramInput]]:
    """Return the possible values of each key of a ConfigMap."""
    by_key: dict[str, list[ProgramInput]] = {}
    for obj in match.objects:
        for key, value in read_heap_settings(obj.data).items():
            entry = ProgramInput(key, value, ("data", key), obj, match.is_certain)
            by_key.setdefault(key, []).append(entry)
    return by_key


def _resolve_variable(
    variable: Fields, path: FieldPath, find: ConfigMapFinder
) -> list[ProgramInput]:
    """Return the possible values of an entry of `env`. An unknown one is empty."""
    if selector := get_field(variable, "valueFrom", "configMapKeyRef"):
        entries = read_entries(find(get_str(selector, "name"))).get(get_str(selector, "key"))
        return entries or [ProgramInput("", "", path)]
    source = as_mapping(get_field(variable, "valueFrom", "resourceFieldRef"))
    in_bytes = source.get("divisor") in (None, "", "0", "1", 0, 1)
    if in_bytes and not source.get("containerName") and source.get("resource") == "limits.memory":
        field = (*path, "valueFrom", "resourceFieldRef", "resource")
        return [ProgramInput("", "", field, is_memory_limit=True)]
    return [ProgramInput("", as_str(variable.get("value")), (*path, "value"))]
