"""Injector profiles: the containers that a mutating webhook adds, and to which pods.

The built-in profiles are `qoslint/data/injectors/*.yaml`. The config and plugins can add more.
"""

from __future__ import annotations

import functools
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.cluster.manifests.kinds import PathPattern, parse_path_pattern
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.selectors import LabelRequirements, parse_label_requirement
from qoslint.cluster.nodes.profile import ProfileError
from qoslint.core.package_data import find_data_dir
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.api.pod import ContainerType, ResourceList, Resources
from qoslint.k8s.api.quantity import Quantity, QuantityError, quantity_from_json
from qoslint.renderers.parsing import name_values_kind
from qoslint.source.document import load_yaml

ResourceField: TypeAlias = tuple[str, str]
"""`requests` or `limits`, and a resource name."""

VALUES_KEY = "values"
"""The key under which the ConfigMap of an injector has the values of its release."""


class InjectionCondition(NamedTuple):
    """Requirements on a pod and its namespace, all of which must match."""

    labels: LabelRequirements = ()
    annotations: LabelRequirements = ()
    namespace_labels: LabelRequirements = ()
    namespace_annotations: LabelRequirements = ()
    namespaces: tuple[str, ...] = ()
    containers: tuple[str, ...] = ()
    host_network: bool | None = None

    @property
    def keys(self) -> set[str]:
        """The keys of the labels and annotations that it tests."""
        of_namespace = (*self.namespace_labels, *self.namespace_annotations)
        return {item.key for item in (*self.labels, *self.annotations, *of_namespace)}


class SelectionRule(NamedTuple):
    """A rule that enables or disables injection for matching pods."""

    inject: bool
    condition: InjectionCondition


class UnsupportedInjection(NamedTuple):
    """A condition under which the injector's effect is unknown, with a clause as reason."""

    condition: InjectionCondition
    reason: str


class SizeSource(NamedTuple):
    """A kind of object that sets an injected container's size at the path `resources`.

    With `replaces_list`, its requests or limits replace the whole default list. If it is `required`
    and missing, the size is unknown. The pod annotation `name_annotation` may select the object as
    `name` or `namespace/name`.
    """

    group: str
    kind: str
    resources: PathPattern
    filters: tuple[tuple[PathPattern, str], ...] = ()
    same_namespace: bool = False
    required: bool = False
    replaces_list: bool = False
    name_annotation: str = ""
    chart: str = ""
    """If set, the objects are the values of its releases; see `discovery.plan.release_values`."""
    config_map: str = ""
    """If set, the objects are the ConfigMaps with this name, which may have a revision after it."""
    fields: tuple[tuple[str, ResourceField], ...] = ()
    """If the amounts are not under `requests` and `limits`, the dotted path of each."""

    def matches(self, obj: KubeObject) -> bool:
        """Return whether the object has this group and kind and satisfies `filters`."""
        if self.config_map and not f"{obj.name}-".startswith(f"{self.config_map}-"):
            return False
        if self.chart and get_at_path(obj.data, (*self.resources, "enabled")) is False:
            return False
        same_kind = (obj.group, obj.kind) == (self.group, self.kind)
        return same_kind and all(get_at_path(obj.data, path) == text for path, text in self.filters)


class InjectedContainer(NamedTuple):
    """A container that is injected if `when` is empty or any of its conditions matches.

    `schemas/injector.schema.json` describes the profile that it is parsed from.
    """

    name: str
    type: ContainerType
    first: bool
    """Whether it goes before the pod's own containers of its list, instead of after them."""
    merges: bool
    """Whether a container of the same name in the manifest overrides the injected one."""
    when: tuple[InjectionCondition, ...]
    resources: Resources
    """The default requests and limits."""
    annotations: tuple[tuple[str, ResourceField], ...]
    """The pod annotations that override a default, each with the field that it sets."""
    drops_defaults: bool
    """Whether one of those annotations discards all defaults, and not only that of its field."""
    paired: bool
    """Whether an annotated request is also the limit and vice versa. Zero then removes a value."""
    size_sources: tuple[SizeSource, ...]

    def find_annotation(self, field: ResourceField) -> str | None:
        """Return the key of the annotation that sets `field`, or None."""
        return next((key for key, target in self.annotations if target == field), None)


@dataclass(frozen=True, slots=True, eq=False)
class Injector:
    """An injector profile. `inherited_annotations` may also be set on the namespace."""

    name: str
    product: str
    selection: tuple[SelectionRule, ...]
    unsupported: tuple[UnsupportedInjection, ...]
    containers: tuple[InjectedContainer, ...]
    priority_class_name: str
    inherited_annotations: tuple[str, ...]
    ignores_invalid: bool
    empty_unsets: bool
    own_config: Mapping[str, Sequence[str]]
    """The keys that only the injector reads, by ConfigMap name. A name can have wildcards."""

    def is_own_config(self, config_map: str, key: str) -> bool:
        """Return whether a key of a ConfigMap configures the injector, and so creates no pods."""
        entries = self.own_config.items()
        return any(key in keys and fnmatchcase(config_map, name) for name, keys in entries)

    @property
    def size_sources(self) -> frozenset[SizeSource]:
        """The size sources of all its containers."""
        return frozenset(
            source for container in self.containers for source in container.size_sources
        )


def load_injectors(extra: Iterable[Mapping[str, Json]] = ()) -> Mapping[str, Injector]:
    """Return the built-in injectors by name, extended or overridden by `extra` profiles.

    The profiles must conform to `schemas/injector.schema.json`. Raises ProfileError.
    """
    custom = map(parse_injector, extra)
    return MappingProxyType(
        {injector.name: injector for injector in (*_load_builtin_injectors(), *custom)}
    )


@functools.cache
def _load_builtin_injectors() -> tuple[Injector, ...]:
    return tuple(map(_read_file, sorted(find_data_dir("injectors").glob("*.yaml"))))


def _read_file(file: Path) -> Injector:
    profile: Json = load_yaml(file.read_text("utf-8"))
    return parse_injector(profile)


def parse_injector(profile: Mapping[str, Json]) -> Injector:
    """Parse a schema-valid profile. Raises ProfileError for an invalid value."""
    return Injector(
        name=profile["name"],
        product=profile.get("product", profile["name"]),
        selection=tuple(
            SelectionRule(entry["inject"], _parse_condition(entry))
            for entry in profile["selection"]
        ),
        unsupported=tuple(
            UnsupportedInjection(_parse_condition(entry), entry["reason"])
            for entry in profile.get("unsupported", ())
        ),
        containers=tuple(
            _parse_container(entry, ("containers", index))
            for index, entry in enumerate(profile["containers"])
        ),
        priority_class_name=profile.get("priorityClassName", ""),
        inherited_annotations=tuple(profile.get("inherits", ())),
        ignores_invalid=profile.get("unreadable") == "ignored",
        empty_unsets=profile.get("empty") == "unset",
        own_config=profile.get("ownConfigMaps", {}),
    )


def _parse_condition(entry: Mapping[str, Json]) -> InjectionCondition:
    def selector(key: str) -> LabelRequirements:
        return tuple(map(parse_label_requirement, entry.get(key, ())))

    return InjectionCondition(
        labels=selector("labels"),
        annotations=selector("annotations"),
        namespace_labels=selector("namespaceLabels"),
        namespace_annotations=selector("namespaceAnnotations"),
        namespaces=tuple(entry.get("namespaces", ())),
        containers=tuple(entry.get("containers", ())),
        host_network=entry.get("hostNetwork"),
    )


def _parse_container(entry: Mapping[str, Json], path: FieldPath) -> InjectedContainer:
    init = entry["in"] == "initContainers"
    sidecar = entry.get("restartPolicy") == "Always"
    if sidecar and not init:
        raise ProfileError((*path, "restartPolicy"), "is only valid for an init container")
    init_type = ContainerType.SIDECAR if sidecar else ContainerType.INIT
    resources_path = (*path, "resources")
    resources = entry.get("resources", {})
    return InjectedContainer(
        name=entry["name"],
        type=init_type if init else ContainerType.CONTAINER,
        first=entry.get("at") == "first",
        merges=entry.get("merges", False),
        when=tuple(map(_parse_condition, entry.get("when", ()))),
        resources=Resources(
            ResourceList(
                _parse_quantities(resources.get("requests", {}), (*resources_path, "requests"))
            ),
            ResourceList(
                _parse_quantities(resources.get("limits", {}), (*resources_path, "limits"))
            ),
        ),
        annotations=tuple(_parse_resource_fields(entry.get("annotations", {}))),
        drops_defaults=entry.get("drops") == "all",
        paired=entry.get("paired", False),
        size_sources=tuple(map(_parse_size_source, entry.get("values", ()))),
    )


def _parse_quantities(
    entries: Mapping[str, Json], path: FieldPath
) -> Iterator[tuple[str, Quantity]]:
    for name, value in entries.items():
        try:
            yield name, quantity_from_json(value)
        except QuantityError as error:
            raise ProfileError((*path, name), f"is not a valid quantity: {error}") from error


def _parse_resource_fields(entries: Mapping[str, str]) -> Iterator[tuple[str, ResourceField]]:
    for key, field in entries.items():
        list_name, _, resource = field.strip().partition(".")
        yield key, (list_name, resource)


def _parse_size_source(entry: Mapping[str, Json]) -> SizeSource:
    kind, path = entry.get("kind", "ConfigMap"), entry["resources"]
    if "chart" in entry:
        kind, path = name_values_kind(entry["chart"], path), "value"
    return SizeSource(
        group=entry.get("group", ""),
        kind=kind,
        resources=parse_path_pattern(path),
        chart=entry.get("chart", ""),
        config_map=entry.get("configMap", ""),
        fields=tuple(_parse_resource_fields(entry.get("fields", {}))),
        filters=tuple(
            (parse_path_pattern(path), expected)
            for path, expected in entry.get("where", {}).items()
        ),
        same_namespace=entry.get("sameNamespace", False),
        required=entry.get("required", False),
        replaces_list=entry.get("drops") == "list",
        name_annotation=entry.get("namedBy", ""),
    )
