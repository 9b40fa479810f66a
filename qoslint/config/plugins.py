"""Plugin contributions and the registry that merges them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple, TypeVar

from qoslint.cluster.manifests.kinds import KindRegistry, build_kind_registry, parse_kind_table
from qoslint.config.rule_pages import RulePack
from qoslint.core.errors import PluginError
from qoslint.core.schema import Json

ENTRY_POINT_GROUP = "qoslint"


class PluginContribution(NamedTuple):
    """One plugin's hook results; the hook `qoslint_<field>` fills each field."""

    plugin: str
    """The plugin's name, for messages."""
    rule_packs: tuple[RulePack, ...] = ()
    workload_kinds: tuple[Json, ...] = ()
    node_profiles: tuple[Json, ...] = ()
    injectors: tuple[Json, ...] = ()
    reporters: Mapping[str, str] = MappingProxyType({})


HOOK_FIELDS = PluginContribution._fields[1:]


_T = TypeVar("_T")


class PluginRegistry(NamedTuple):
    """The merged contributions of all plugins, including the built-in one."""

    rule_packs: tuple[RulePack, ...]
    kinds: KindRegistry
    node_profiles: Mapping[str, Json]
    """Node profiles, keyed by the name used in the config."""
    injectors: tuple[Json, ...]
    """Injector profiles, which override built-in ones of the same name."""
    formats: Mapping[str, str]
    """Dotted names of reporter functions, keyed by format name."""


def merge_contributions(contributions: Sequence[PluginContribution]) -> PluginRegistry:
    """Merge contributions; the first must be the built-in one.

    Raises:
        PluginError: Two plugins define the same name. Built-in kinds may be overridden.
    """
    _index_by_name("the kind", _list_kinds(contributions[1:]))
    profiles = (
        (contribution.plugin, item["name"], item)
        for contribution in contributions
        for item in contribution.node_profiles
    )
    injectors = (
        (contribution.plugin, item["name"], item)
        for contribution in contributions
        for item in contribution.injectors
    )
    formats = (
        (contribution.plugin, *item)
        for contribution in contributions
        for item in contribution.reporters.items()
    )
    rule_packs = [pack for contribution in contributions for pack in contribution.rule_packs]
    kind_tables = [table for contribution in contributions for table in contribution.workload_kinds]
    return PluginRegistry(
        rule_packs=tuple(rule_packs),
        kinds=build_kind_registry(kind_tables),
        node_profiles=_index_by_name("the node profile", profiles),
        injectors=tuple(_index_by_name("the injector", injectors).values()),
        formats=_index_by_name("the format", formats),
    )


def _list_kinds(contributions: Iterable[PluginContribution]) -> Iterator[tuple[str, str, None]]:
    for contribution in contributions:
        for table in contribution.workload_kinds:
            for kind in parse_kind_table(table):
                yield contribution.plugin, f"{kind.kind}.{kind.group}", None


def _index_by_name(noun: str, entries: Iterable[tuple[str, str, _T]]) -> Mapping[str, _T]:
    owners: dict[str, str] = {}
    by_name: dict[str, _T] = {}
    for plugin, name, value in entries:
        if name in by_name:
            raise PluginError(f"{owners[name]} and {plugin} both define {noun} {name!r}")
        owners[name], by_name[name] = plugin, value
    return MappingProxyType(by_name)
