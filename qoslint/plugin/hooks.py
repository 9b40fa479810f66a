"""Plugin hook specifications. All hooks are optional and return data.

A plugin is a module registered in the `qoslint` entry point group that marks its hooks with
`hookimpl`. Hooks are called once at startup; any error aborts the run and names the plugin.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

import pluggy

from qoslint.config.rule_pages import RulePack

hookimpl = pluggy.HookimplMarker("qoslint")
"""The decorator that marks a function of a plugin as a hook."""
# pluggy reads only the name and signature of a hookspec; its body never runs.
hookspec = pluggy.HookspecMarker("qoslint")


@hookspec
def qoslint_rule_packs() -> Iterable[RulePack]:
    """Return rule packs: directories of rule pages, each with its package of checks."""
    raise NotImplementedError


@hookspec
def qoslint_workload_kinds() -> Iterable[Mapping[str, Any]]:
    """Return tables of workload kinds that follow `schemas/kinds.schema.json`.

    An entry overrides the built-in one for the same kind.
    """
    raise NotImplementedError


@hookspec
def qoslint_node_profiles() -> Iterable[Mapping[str, Any]]:
    """Return node profiles that follow `schemas/node-profile.schema.json`.

    A profile overrides the built-in one of the same name. It cannot use `kubeletConfig`, which
    refers to a file in the repository.
    """
    raise NotImplementedError


@hookspec
def qoslint_injectors() -> Iterable[Mapping[str, Any]]:
    """Return injector profiles that follow `schemas/injector.schema.json`.

    The config enables them under `injectors`. A profile overrides the built-in one of the same
    name.
    """
    raise NotImplementedError


@hookspec
def qoslint_reporters() -> Mapping[str, str]:
    """Return the dotted name of a reporter function for each format name.

    The function's module is imported only if the format is requested.
    """
    raise NotImplementedError
