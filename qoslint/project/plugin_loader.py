"""Loading of the built-in and installed plugins."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from qoslint.config.plugins import (
    ENTRY_POINT_GROUP,
    PluginContribution,
    PluginRegistry,
    merge_contributions,
)
from qoslint.core.errors import PluginError
from qoslint.engine.plugin_validation import call_hooks, validate_contribution
from qoslint.project import builtin_plugin

if TYPE_CHECKING:
    from importlib.metadata import Distribution


@cache
def load_builtin_plugins() -> PluginRegistry:
    """Return a registry with only the built-in plugin."""
    return merge_contributions([call_hooks(builtin_plugin, "qoslint")])


def load_plugins() -> PluginRegistry:
    """Load the built-in plugin, then the installed plugins in order of distribution name.

    Raises:
        PluginError: A plugin cannot be loaded or is invalid.
    """
    installed = [
        contribution
        for distribution in find_plugin_distributions()
        for contribution in _load_distribution(distribution)
    ]
    if not installed:
        return load_builtin_plugins()
    return merge_contributions([call_hooks(builtin_plugin, "qoslint"), *installed])


def diagnose_plugins() -> Iterator[tuple[str, str]]:
    """Yield ("name version", error) for each installed plugin. The error is "" on success."""
    for distribution in find_plugin_distributions():
        try:
            _load_distribution(distribution)
        except PluginError as error:
            yield _format_distribution_name(distribution), str(error)
        else:
            yield _format_distribution_name(distribution), ""


def find_plugin_distributions() -> list[Distribution]:
    """Return the installed distributions with a qoslint entry point, sorted by name."""
    # `python -m qoslint` puts the current directory first. That is often the checked repository,
    # whose metadata must not bring code into the run.
    path = sys.path[1:] if sys.path[:1] in ([""], [str(Path.cwd())]) else sys.path
    if not any(_may_have_plugin(Path(entry)) for entry in path):
        return []
    from importlib.metadata import distributions

    names = {
        re.sub(r"[-_.]+", "-", distribution.name).lower()
        for distribution in distributions(path=path)
        if _has_plugin(distribution)
    }
    # As with imports, the first distribution of a name shadows the others.
    visible = (next(iter(distributions(name=name, path=path))) for name in sorted(names))
    return list(filter(_has_plugin, visible))


def _may_have_plugin(entry: Path) -> bool:
    """Test an entry of `sys.path` without `importlib.metadata`, which is slow to import."""
    try:
        if entry.is_file() or entry.suffix == ".egg":
            return True
        header = f"[{ENTRY_POINT_GROUP}]".encode()
        return any(header in file.read_bytes() for file in entry.glob("*-info/entry_points.txt"))
    except OSError:
        return True


def _has_plugin(distribution: Distribution) -> bool:
    # Not parsed: malformed entry points of an unrelated package must not abort the run.
    return f"[{ENTRY_POINT_GROUP}]" in (distribution.read_text("entry_points.txt") or "").split()


def _format_distribution_name(distribution: Distribution) -> str:
    return f"{distribution.name} {distribution.version}"


def _load_distribution(distribution: Distribution) -> list[PluginContribution]:
    """Load and validate a distribution's plugins, converting any failure to PluginError."""
    name = _format_distribution_name(distribution)
    try:
        entries = distribution.entry_points.select(group=ENTRY_POINT_GROUP)
        return [validate_contribution(call_hooks(entry.load(), name)) for entry in entries]
    except PluginError as error:
        raise PluginError(f"plugin {name}: {error}") from error
    except (Exception, SystemExit) as error:
        raise PluginError(
            f"plugin {name} cannot be loaded: {type(error).__name__}: {error}"
        ) from error
