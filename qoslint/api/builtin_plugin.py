"""The built-in rules, workload kinds and output formats, exposed as a plugin.

This plugin bypasses pluggy and validation to keep startup fast; the tests validate it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from qoslint.core.package_data import find_data_dir
from qoslint.engine.plugins.registry import PluginContribution
from qoslint.engine.rule_pages import BUILT_IN_CHECKS, RulePack
from qoslint.model.manifests.kinds import KindTable, load_builtin_kinds
from qoslint.output.formats.registry import FORMATS


def qoslint_rule_packs() -> Iterable[RulePack]:
    """Return the built-in rule pack."""
    return (RulePack("qoslint", find_data_dir("rules"), BUILT_IN_CHECKS),)


def qoslint_workload_kinds() -> Iterable[KindTable]:
    """Return the workload kinds of Kubernetes and of well-known operators."""
    return load_builtin_kinds()


def qoslint_reporters() -> Mapping[str, str]:
    """Return the built-in output formats."""
    return FORMATS


def build_contribution() -> PluginContribution:
    """Return the results of the built-in hooks."""
    return PluginContribution(
        "qoslint",
        rule_packs=tuple(qoslint_rule_packs()),
        workload_kinds=tuple(qoslint_workload_kinds()),
        reporters=qoslint_reporters(),
    )
