"""`qoslint rank`: show the eviction order on each node profile."""

from __future__ import annotations

import click

from qoslint.api import commands
from qoslint.api.plugin_loader import load_plugins
from qoslint.cli.options import (
    Output,
    load_cli_config,
    output_options,
    path_and_config_options,
    print_notices_and_gaps,
    rendering_options,
    scenario_option,
    signal_option,
    usage_option,
    write_output,
)
from qoslint.cli.progress import show_progress
from qoslint.config.lookup import find_project
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.output.commands.rank import render_rankings, render_rankings_markdown
from qoslint.render.options import RendererMode


@click.command("rank")
@path_and_config_options
@rendering_options
@click.option(
    "--node", "nodes", multiple=True, metavar="NAME", help="A node profile; all by default."
)
@signal_option
@scenario_option
@usage_option
@click.option(
    "--pod",
    "pods",
    multiple=True,
    metavar="WORKLOAD",
    help="Show usages with which its pods get their earliest and latest ranks.",
)
@output_options("text", "json", "markdown")
def command(
    paths: tuple[str, ...],
    config: str | None,
    renderer: RendererMode | None,
    nodes: tuple[str, ...],
    signal: str,
    scenario: str,
    usage: tuple[str, ...],
    pods: tuple[str, ...],
    output: Output,
) -> int:
    """Rank the pods of each node profile in the kubelet's eviction order.

    Shows the order in one scenario and each pod's range of possible ranks. PATHs are files or
    directories (default: the current directory). With `-` for standard input, other PATHs only
    supply context such as LimitRanges.
    """

    project = find_project(paths, config)
    query = commands.RankOptions(Signal(signal), scenario, nodes, pods, usage)
    project_config = load_cli_config(project, load_plugins(), renderer)
    with show_progress():
        document, coverage, notices = commands.rank(project.paths, project_config, query)
    print_notices_and_gaps(notices, coverage)
    if output.format == "markdown":
        write_output(render_rankings_markdown(document))
    else:
        output.print(document, render_rankings)
    return 0
