"""The arguments with which the commands in the HTML report read the same input as the report."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, TypedDict

from qoslint.config.loader import Config
from qoslint.config.overrides import Invocation
from qoslint.config.paths import format_relative_path
from qoslint.remote.context import is_git_url
from qoslint.source.files.urls import redact_url

_FLAGS = {
    "config": "--config",
    "snapshot": "--snapshot",
    "isolated": "--isolated",
    "kube_version": "--kube-version",
    "exclude": "--exclude",
    "values": "--values",
    "release_namespace": "--release-namespace",
    "renderer": "--renderer",
}
_PERMISSION_FLAGS = {
    "allow_exec": "--allow-exec",
    "fetch": "--fetch",
    "allow_hosts": "--allow-host",
}
"""The reader may paste a command into a stranger's checkout, where no --config-from guards it."""
_PRIVATE_FLAGS = {"set": "--set", "mirrors": "--mirror"}
"""Reports are shared widely, and these values can contain a password or a token."""
_STDIN = "-"


class ExplorerArguments(TypedDict):
    """Words for a command that runs in the directory in which the report was written."""

    paths: list[str]
    projectPaths: list[str] | None
    """The paths for a workload outside `paths`. None if the options do not allow other paths."""
    options: list[str]
    """The options of every command. `usage` and `nodes` depend on what the page shows."""
    usage: list[str]
    nodes: list[str]
    nodeFiles: list[tuple[str, str]]
    """The name and the file of each profile that --node read from a file."""
    omitted: list[str]
    """The options that the user has to add."""
    permissions: list[str]
    """The options that the user may add, for a repository that they trust."""
    hasSnapshot: bool
    """Whether a command may read measured usage even without --usage."""


def serialize_arguments(invocation: Invocation, config: Config) -> ExplorerArguments:
    """Convert the arguments of `load` to words for the command line."""
    options = invocation.options
    paths, context = list(invocation.paths), invocation.context
    if url := options.get("chart_url"):
        paths = [redact_url(url), *(path for path in paths if path != options["values"][0])]
    paths = [path for path in map(_format_value, paths) if path != "." or len(paths) > 1]
    omitted = [flag for name, flag in _PRIVATE_FLAGS.items() if options.get(name)]
    if any(redact_url(url) != url or "#" in url for url in filter(is_git_url, context)):
        context, omitted = (), [*omitted, "--context"]
    return {
        "paths": paths,
        "projectPaths": _find_project_paths(invocation, config, paths),
        "options": [*_repeat_flag("--context", context), *_iter_options(options)],
        "usage": _repeat_flag("--usage", options.get("usage", ())),
        "nodes": _repeat_flag("--node", options.get("nodes", ())),
        "nodeFiles": _list_node_files(options.get("nodes", ()), config),
        "omitted": omitted,
        "permissions": [flag for name, flag in _PERMISSION_FLAGS.items() if options.get(name)],
        "hasSnapshot": bool(config.snapshots),
    }


def _iter_options(options: Mapping[str, Any]) -> Iterator[str]:
    for name, flag in _FLAGS.items():
        value = options.get(name)
        if value is True:
            yield flag
        elif value:
            is_many = isinstance(value, Iterable) and not isinstance(value, str)
            yield from _repeat_flag(flag, value if is_many else [value])


def _repeat_flag(flag: str, values: Iterable[object]) -> list[str]:
    return [word for value in values for word in (flag, _format_value(str(value)))]


def _format_value(value: str) -> str:
    """Make a path relative, since the directories above it can name a user or a machine."""
    return os.path.relpath(value) if Path(value).is_absolute() else value


def _find_project_paths(
    invocation: Invocation, config: Config, paths: list[str]
) -> list[str] | None:
    if config.is_release or invocation.context or _STDIN in paths:
        return None
    if config.directory is None:
        return paths
    directory = os.path.relpath(config.root / config.directory)
    return [] if directory == "." else [directory]


def _list_node_files(arguments: Iterable[str], config: Config) -> list[tuple[str, str]]:
    by_file = {format_relative_path(argument, config.root): argument for argument in arguments}
    files = {node.name: node.ref.object.source for item in config.clusters for node in item.nodes}
    return [(name, _format_value(by_file[file])) for name, file in files.items() if file in by_file]
