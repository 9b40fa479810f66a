"""`qoslint nodes`: describe node profiles and presets."""

from __future__ import annotations

import os
from collections.abc import Sequence

import click

from qoslint.api import load
from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import complete_files, load_options, output_options
from qoslint.cli.output import Output, dump_json, write_output
from qoslint.cluster.nodes.live_nodes import format_profiles_yaml
from qoslint.cluster.nodes.presets import Presets
from qoslint.config.nodes import read_kubectl_nodes
from qoslint.config.overrides import Options
from qoslint.core.errors import UsageError
from qoslint.core.results.findings import Notice, select_notices
from qoslint.project.plugin_loader import load_plugins
from qoslint.reports.nodes.document import build_presets_document
from qoslint.reports.nodes.text import render_nodes


@click.command("nodes", cls=GroupedCommand)
@click.argument("paths", nargs=-1, metavar="[PATH|PRESET]...", shell_complete=complete_files)
@load_options("config", "snapshot", "nodes", "kube_version")
@click.option(
    "--presets", is_flag=True, help="List the presets, or those whose name contains an argument."
)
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
      qoslint nodes --presets m7g
      kubectl get nodes -o json | qoslint nodes --from -
    """
    if sum(map(bool, (options["nodes"], presets, imports))) > 1:
        raise UsageError("--node, --presets and --from are mutually exclusive")
    profiles = Presets(load_plugins().node_profiles)
    if imports:
        _print_imported_profiles((*imports, *paths), output)
    elif presets:
        output.print(
            build_presets_document(profiles, _search_presets(paths, profiles)), render_nodes
        )
    elif names := _parse_preset_names(paths, profiles):
        if options["nodes"] or options["kube_version"]:
            raise UsageError("to combine a preset with other options, pass it as --node PRESET")
        output.print(build_presets_document(profiles, names), render_nodes)
    else:
        project = load(paths, **options)
        document = project.nodes()
        output.print(document, render_nodes)
        output.print_caveats(select_notices(project.config.notices))
    return 0


def _search_presets(terms: Sequence[str], presets: Presets) -> list[str]:
    # Every name contains "", so a search without terms lists all presets.
    lowercase_terms = [term.lower() for term in terms] or [""]
    names = [name for name in presets if any(term in name.lower() for term in lowercase_terms)]
    if not names:
        raise UsageError(f"no preset name contains {' or '.join(map(repr, terms))}")
    return names


def _parse_preset_names(arguments: Sequence[str], presets: Presets) -> list[str]:
    """Return the presets that the arguments name, or nothing if they are paths."""
    names = []
    for argument in arguments:
        if os.path.lexists(argument):
            continue
        if (name := presets.resolve(argument)) is None:
            raise UsageError(f"unknown preset or path {argument!r}{presets.suggest(argument)}")
        names.append(name)
    if names and len(names) < len(arguments):
        raise UsageError("presets and paths are mutually exclusive")
    return list(dict.fromkeys(names))


def _print_imported_profiles(files: tuple[str, ...], output: Output) -> None:
    imported = read_kubectl_nodes(files)
    if output.format == "json":
        version = {"kubernetes": imported.kubernetes} if imported.kubernetes else {}
        write_output(dump_json({**version, "nodes": list(imported.profiles)}))
        output.print_caveats([Notice(note) for note in imported.notes])
    else:
        write_output(format_profiles_yaml(imported))
