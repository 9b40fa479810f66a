"""The registry of workload kinds and the paths of their pod templates.

The data is in `qoslint/data/kinds/*.yaml`. A kind either contains pod templates, or has roles whose
pods an operator builds (see `operators`).

Paths are patterns, and the wildcards of one match carry over to the template's other paths:

    spec       spec.tasks[].template.spec    matches    spec.tasks[1].template.spec
    replicas   spec.tasks[].replicas         becomes    spec.tasks[1].replicas
"""

from __future__ import annotations

import functools
import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum
from itertools import starmap
from types import MappingProxyType
from typing import Any, NamedTuple, TypeAlias

from qoslint.cluster.manifests.api_types import is_builtin_kind
from qoslint.cluster.manifests.autoscalers import POD_STARTERS, SCALER_KINDS
from qoslint.core.fields import as_list
from qoslint.core.package_data import find_data_dir
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath
from qoslint.renderers.parsing import name_values_kind
from qoslint.source.document import load_yaml

KindTable: TypeAlias = Mapping[str, Any]
"""Kind definitions that conform to `schemas/kinds.schema.json`."""

PathPattern: TypeAlias = tuple[str, ...]
"""A path that may contain the wildcards `ANY_ITEM` (lists) and `ANY_KEY` (mappings)."""

ANY_ITEM = "[]"
ANY_KEY = "*"

SCOPE_KINDS = frozenset({"LimitRange", "ResourceQuota", "PriorityClass", "RuntimeClass"})
"""The kinds that affect the admission of other objects' pods."""

_LOOKUP_PATTERNS = (
    r"config\('([^':]+)",
    r"search\('[^']*', '([^':]+)",
    r"lookup\('(\w+)[^)]*True\)",
)
"""Match the texts by which an operator model finds an object in any namespace."""
_DATA_LOOKUP = (
    r"(?:config\(|(?:search|lookup|objects)\(\W+(?:ConfigMap|Secret)\W*?[,)] ?)"
    r"(?:'([^']+)'[,)])?"
)
"""Matches the text by which a model finds a ConfigMap or Secret, or "" if it computes that."""
_RELEASE_LOOKUP = r"release\('([^']+', '[^']+)'\)"
_LOCAL_LOOKUP = r"(?:lookup\('|search\('(?![^']*', '))(\w+)"
"""Matches the kind of any other object that a model looks for."""
CONTEXT_KINDS = SCOPE_KINDS | {"Namespace", "PodDisruptionBudget", *(k for _, k in SCALER_KINDS)}
"""The kinds without pods that rules inspect."""


class GapExtent(StrEnum):
    """The part of a pod that is unknown."""

    SIDECARS = "sidecars"
    """The resources of containers that the operator adds."""
    AMOUNTS = "amounts"
    """An overhead on top of the requests and limits, which does not change the QoS class."""
    OVERRIDES = "overrides"
    """The changes that each use of a reusable template can make. The class assumes none."""
    RESOURCES = "resources"
    """Further containers, and every request or limit that is unset."""


class ModelGap(NamedTuple):
    """A change by an operator whose result is unknown. `reason` is a clause for messages."""

    reason: str
    extent: GapExtent = GapExtent.RESOURCES
    containers: tuple[str, ...] = ()
    """The names of containers whose resources are assumed defaults."""
    is_assumed: bool = False
    """Whether the model fills the gap with the operator's documented defaults."""
    remedy: str = ""
    """A sentence that says how to close the gap, if an edit can."""


def parse_gaps(partial: Json) -> tuple[ModelGap, ...]:
    """Parse the `partial` field of a pod template or role."""
    if isinstance(partial, str):
        return (ModelGap(partial),)
    return tuple(
        ModelGap(
            gap["reason"],
            GapExtent(gap["unknown"]),
            tuple(map(str, gap.get("containers", ()))),
            gap.get("assumeDefaults", False),
            gap.get("remedy", ""),
        )
        for gap in partial or ()
    )


class PodTemplatePaths(NamedTuple):
    """The paths of a pod template within a kind.

    The pod count is the product of the `replicas` fields, with `default_replicas` for missing ones.
    If both are unset, the object does not determine the count.
    """

    spec: PathPattern
    metadata: PathPattern | None
    replicas: tuple[PathPattern, ...] = ()
    default_replicas: int | None = None
    gaps: tuple[ModelGap, ...] = ()


class WorkloadKind(NamedTuple):
    """The definition of one kind of one API group."""

    group: str
    kind: str
    templates: tuple[PodTemplatePaths, ...] = ()
    embedded_objects: tuple[PathPattern, ...] = ()
    """The paths of embedded objects that have their own kind."""
    built_by: str = ""
    """The controller that builds the pods of a kind without templates."""
    is_external: bool = False
    """Whether its pods are defined outside the object, as in an operator catalog."""
    resources: tuple[PathPattern, ...] = ()
    priority_class: tuple[PathPattern, ...] = ()
    targets: tuple[PathPattern, ...] = ()
    """The paths of references to workloads whose pods it changes."""
    jvm_sizes: tuple[PathPattern, ...] = ()
    """The paths of sizes in JVM notation, where `512m` is 512 MiB."""
    roles: tuple[Json, ...] = ()
    """The templates of the pods that the operator builds."""
    variables: Mapping[str, Json] = MappingProxyType({})
    """The templates that `roles` can refer to by name."""

    @property
    def is_relevant(self) -> bool:
        """Whether its objects are checked even without a pod template."""
        has_pods = self.roles or (self.templates and not self.is_builtin)
        return bool(self.targets or self.jvm_sizes or self.resources or has_pods)

    @property
    def is_opaque(self) -> bool:
        """Whether the definition says only that the kind creates pods."""
        return bool(self.built_by) and not (self.templates or self.resources or self.priority_class)

    @property
    def is_builtin(self) -> bool:
        """Whether the kind is built into Kubernetes, so that its pod template is required."""
        return is_builtin_kind(self.group, self.kind)


@dataclass(frozen=True)
class KindRegistry:
    """Workload kinds by API group and kind."""

    table: Mapping[tuple[str, str], WorkloadKind]

    def find(self, group: str, kind: str) -> WorkloadKind | None:
        """Return the definition of a kind, or None if it is unknown."""
        return self.table.get((group, kind))

    @functools.cached_property
    def names(self) -> frozenset[str]:
        """The names of all kinds relevant to a cluster.

        These are workloads, scope objects, Namespaces, PodDisruptionBudgets, autoscalers, kubelet
        configurations, and the objects that start another workload's pods.
        """
        workloads = frozenset(kind for _, kind in self.table)
        return workloads | CONTEXT_KINDS | {kind for _, kind in POD_STARTERS}

    @functools.cached_property
    def looked_up_kinds(self) -> Mapping[str, set[str]]:
        """The kinds that the operator model of each kind reads in its own namespace."""
        found: dict[str, set[str]] = {}
        for kind in self.table.values():
            model = json.dumps([kind.roles, dict(kind.variables)])
            found.setdefault(kind.kind, set()).update(re.findall(_LOCAL_LOOKUP, model))
        return found

    @functools.cached_property
    def lookup_keywords(self) -> frozenset[str]:
        """The texts by which operator models find objects in any namespace."""
        releases = (text.split("', '") for text in self._search_models([_RELEASE_LOOKUP]))
        return self._search_models(_LOOKUP_PATTERNS).union(starmap(name_values_kind, releases))

    def find_readers(self, keywords: frozenset[str]) -> set[str]:
        """Return the kinds whose models find objects by any of these `lookup_keywords`."""
        return {
            kind.kind
            for key, kind in self.table.items()
            if kind.roles and keywords & KindRegistry({key: kind}).lookup_keywords
        }

    @functools.cached_property
    def data_keys(self) -> frozenset[str]:
        """The keys that operator models may read in the data of a ConfigMap, among other names."""
        return self._search_models((r"\.data\.(\w+)", r"\['([\w.-]+)'\]"))

    @functools.cached_property
    def data_lookups(self) -> frozenset[str]:
        """Texts of which a ConfigMap or Secret contains one if an operator model can find it."""
        return self._search_models([_DATA_LOOKUP])

    def _search_models(self, patterns: Iterable[str]) -> frozenset[str]:
        return frozenset(text for pattern in patterns for text in re.findall(pattern, self._models))

    @functools.cached_property
    def _models(self) -> str:
        return json.dumps([[kind.roles, dict(kind.variables)] for kind in self.table.values()])


@functools.cache
def load_builtin_kinds() -> tuple[KindTable, ...]:
    """Load the kind tables bundled with qoslint."""
    files = sorted(find_data_dir("kinds").glob("*.yaml"))
    tables: tuple[Any, ...] = tuple(load_yaml(file.read_text("utf-8")) for file in files)
    return tables


def build_kind_registry(tables: Iterable[KindTable]) -> KindRegistry:
    """Merge kind tables into a registry. Later entries override earlier ones."""
    kinds = (kind for table in tables for kind in parse_kind_table(table))
    return KindRegistry(MappingProxyType({(kind.group, kind.kind): kind for kind in kinds}))


def parse_kind_table(table: KindTable) -> Iterator[WorkloadKind]:
    """Yield a definition for each group and kind in the table."""
    for entry in table["kinds"]:
        for group in entry["groups"]:
            for kind in entry["kinds"]:
                yield _parse_kind(group, kind, entry)


def parse_path_pattern(text: str) -> PathPattern:
    """Parse a dotted path such as `spec.tasks[].template.spec`."""
    steps: list[str] = []
    for name in text.split("."):
        steps.append(name.removesuffix(ANY_ITEM))
        if name.endswith(ANY_ITEM):
            steps.append(ANY_ITEM)
    return tuple(steps)


def match_path_pattern(value: object, pattern: PathPattern) -> Iterator[tuple[FieldPath, object]]:
    """Yield the path and value of each match of `pattern`, in document order."""
    yield from _match_steps(value, pattern, ())


def bind_wildcards(
    pattern: PathPattern, path: FieldPath, matched_pattern: PathPattern
) -> FieldPath:
    """Fill the wildcards of `pattern` from `path`, a match of `matched_pattern`."""
    if ANY_ITEM not in pattern and ANY_KEY not in pattern:
        return pattern
    bindings = iter(
        step
        for step, name in zip(path, matched_pattern, strict=True)
        if name in (ANY_ITEM, ANY_KEY)
    )
    return tuple(next(bindings) if name in (ANY_ITEM, ANY_KEY) else name for name in pattern)


def _match_steps(
    value: object, pattern: PathPattern, path: FieldPath
) -> Iterator[tuple[FieldPath, object]]:
    if not pattern:
        yield path, value
        return
    step, rest = pattern[0], pattern[1:]
    if step == ANY_ITEM:
        for index, item in enumerate(as_list(value)):
            yield from _match_steps(item, rest, (*path, index))
    elif not isinstance(value, dict):
        return
    elif step == ANY_KEY:
        for key, item in value.items():
            yield from _match_steps(item, rest, (*path, key))
    elif step in value:
        yield from _match_steps(value[step], rest, (*path, step))


def _parse_kind(group: str, kind: str, entry: Mapping[str, Any]) -> WorkloadKind:
    return WorkloadKind(
        group=group,
        kind=kind,
        templates=tuple(_parse_template_paths(template) for template in entry.get("pods", ())),
        embedded_objects=_parse_patterns(entry.get("objects", ())),
        built_by=entry.get("builtBy", ""),
        is_external=entry.get("external", False),
        resources=_parse_patterns(entry.get("resources", ())),
        priority_class=_parse_patterns(entry.get("priorityClass", ())),
        targets=_parse_patterns(entry.get("targets", ())),
        jvm_sizes=_parse_patterns(entry.get("jvmSizes", ())),
        roles=tuple(entry.get("roles", ())),
        variables=entry.get("let", {}),
    )


def _parse_template_paths(template: Mapping[str, Any]) -> PodTemplatePaths:
    spec = parse_path_pattern(template["spec"])
    # The metadata is beside the spec by default. An explicit null means that there is none.
    metadata: PathPattern | None = (*spec[:-1], "metadata")
    if "metadata" in template:
        text = template["metadata"]
        metadata = None if text is None else parse_path_pattern(text)

    # `replicas` is a fixed number, one path, or a list of paths to multiply.
    replicas, default = template.get("replicas", ()), template.get("default")
    if isinstance(replicas, int | float):  # The schema accepts 3.0 too.
        replicas, default = (), replicas
    elif isinstance(replicas, str):
        replicas = (replicas,)
    gaps, count = parse_gaps(template.get("partial")), None if default is None else int(default)
    return PodTemplatePaths(spec, metadata, _parse_patterns(replicas), count, gaps)


def _parse_patterns(texts: Iterable[str]) -> tuple[PathPattern, ...]:
    return tuple(parse_path_pattern(text) for text in texts)
