"""`qoslint nodes`: describe node profiles and presets."""

from __future__ import annotations

import os
from collections.abc import Collection, Sequence

import click

from qoslint.api.plugin_loader import load_plugins
from qoslint.api.project import load
from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import complete_files, load_options, output_options
from qoslint.cli.output import Output, dump_json, write_output
from qoslint.config.nodes import read_kubectl_nodes
from qoslint.config.overrides import Options
from qoslint.core.errors import UsageError, format_suggestion
from qoslint.core.findings import Notice
from qoslint.model.nodes.live_nodes import format_profiles_yaml
from qoslint.model.nodes.presets import build_preset_aliases, load_node_profiles
from qoslint.output.commands.nodes import render_nodes
from qoslint.results.nodes import build_presets_document


@click.command("nodes", cls=GroupedCommand)
@click.argument("paths", nargs=-1, metavar="[PATH|PRESET]...", shell_complete=complete_files)
@load_options("config", "nodes", "kube_version")
@click.option("--presets", is_flag=True, help="List the built-in node presets.")
@click.option(
    "--from",
    "imports",
    multiple=True,
    metavar="FILE",
    help="Generate profiles from the output of `kubectl get nodes -o json` and, optionally, a "
    "kubelet's /configz. PATHs are further such files; - is standard input.",
)
@output_options("text", "json")
def command(
    paths: tuple[str, ...],
    options: Options,
    presets: bool,
    imports: tuple[str, ...],
    output: Output,
) -> int:
    """Show allocatable resources and eviction thresholds.

    \b
    Examples:
      qoslint nodes
      qoslint nodes eks/m5.large n2-standard-8
      kubectl get nodes -o json | qoslint nodes --from -
    """
    if sum(map(bool, (options["nodes"], presets, imports))) > 1:
        raise UsageError("--node, --presets and --from are mutually exclusive")
    profiles = load_node_profiles(load_plugins().node_profiles)
    if imports:
        _print_imported_profiles((*imports, *paths), output)
    elif presets:
        output.print(build_presets_document(profiles), render_nodes)
    elif names := _parse_preset_names(paths, profiles):
        if options["nodes"] or options["kube_version"]:
            raise UsageError("to combine a preset with other options, pass it as --node PRESET")
        output.print(build_presets_document(profiles, names), render_nodes)
    else:
        project = load(paths, **options)
        document = project.nodes()
        output.print_caveats(project.config.notices)
        output.print(document, render_nodes)
    return 0


def _parse_preset_names(arguments: Sequence[str], presets: Collection[str]) -> list[str]:
    """Return the presets that the arguments name, or nothing if they are paths."""
    aliases = build_preset_aliases(presets)
    names = [argument for argument in arguments if not os.path.lexists(argument)]
    for name in names:
        if name.lower() not in aliases:
            raise UsageError(f"unknown preset or path {name!r}{format_suggestion(name, aliases)}")
    if names and len(names) < len(arguments):
        raise UsageError("presets and paths are mutually exclusive")
    return [aliases[name.lower()] for name in names]


def _print_imported_profiles(files: tuple[str, ...], output: Output) -> None:

    imported = read_kubectl_nodes(files)
    if output.format == "json":
        output.print_caveats([Notice(note) for note in imported.notes])
        write_output(dump_json({"nodes": list(imported.profiles)}))
    else:
        write_output(format_profiles_yaml(imported))
