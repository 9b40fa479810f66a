"""`qoslint nodes`: describe node profiles and presets."""

from __future__ import annotations

import click

from qoslint.api import commands
from qoslint.api.plugin_loader import load_plugins
from qoslint.cli.options import (
    Output,
    dump_json,
    output_options,
    path_and_config_options,
    print_notices,
    write_output,
)
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.config.nodes import read_kubectl_nodes
from qoslint.core.errors import UsageError
from qoslint.core.findings import Notice
from qoslint.model.nodes.live_nodes import format_profiles_yaml
from qoslint.output.commands.nodes import render_nodes, render_presets


@click.command("nodes")
@path_and_config_options
@click.option("--node", "nodes", multiple=True, metavar="NAME", help="A profile; all by default.")
@click.option("--presets", "listed", is_flag=True, help="List the profiles that qoslint ships.")
@click.option(
    "--preset", "presets", multiple=True, metavar="NAME", help="Explain one, such as eks/m5.large."
)
@click.option(
    "--from",
    "seen",
    multiple=True,
    metavar="FILE",
    help="Print profiles of nodes that exist: FILEs hold `kubectl get nodes -o json`, and one the "
    "`/configz` of their kubelets; - is standard input. PATHs are then more such files.",
)
@output_options("text", "json")
def command(
    paths: tuple[str, ...],
    config: str | None,
    nodes: tuple[str, ...],
    listed: bool,
    presets: tuple[str, ...],
    seen: tuple[str, ...],
    output: Output,
) -> int:
    """Show the allocatable resources and eviction thresholds of node profiles.

    PATHs are files or directories whose configuration lists the profiles (default: the current
    directory), or preset names such as eks/m5.large.
    """

    if sum(map(bool, (nodes, listed, presets, seen))) > 1:
        raise UsageError("--node, --presets, --preset and --from exclude each other")
    if seen:
        _print_imported_profiles((*seen, *paths), output)
        return 0
    plugins = load_plugins()
    names = presets or (() if listed or nodes else commands.parse_preset_names(paths, plugins))
    if listed or names:
        document = commands.list_presets(plugins, names)
    else:
        project_config = load_config(find_project(paths, config), plugins)
        document = commands.list_nodes(project_config, nodes)
        print_notices(project_config.notices)

    output.print(document, render_presets if listed else render_nodes)
    return 0


def _print_imported_profiles(files: tuple[str, ...], output: Output) -> None:

    imported = read_kubectl_nodes(files)
    if output.format == "json":
        print_notices(Notice(remark) for remark in imported.notes)
        write_output(dump_json({"nodes": list(imported.profiles)}))
    else:
        write_output(format_profiles_yaml(imported))
