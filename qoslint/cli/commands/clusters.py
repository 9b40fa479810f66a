"""`qoslint clusters`: list the clusters and their targets."""

from __future__ import annotations

from dataclasses import replace

import click

from qoslint.api import Project
from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import output_options, pass_project
from qoslint.cli.output import Output
from qoslint.cli.progress import show_progress
from qoslint.reports.clusters.text import render_cluster_names, render_clusters


@click.command("clusters", cls=GroupedCommand)
@pass_project
@click.option(
    "--names", is_flag=True, help="Print only the names, for a CI matrix. Skips most rendering."
)
@output_options("text", "json")
def command(project: Project, output: Output, names: bool) -> int:
    """List the clusters and what is deployed to each.

    Clusters come from the configuration, Argo CD destinations and Flux entry points. Other charts
    and directories are grouped by the environment in their path. Use -v to list them all.
    """
    if names:
        with show_progress():
            found = project.cluster_names()
        output.print(found, render_cluster_names)
        return 0
    with show_progress():
        result = project.clusters()
    output.print(result.document, render_clusters)
    # The document itself lists the unchecked targets, and is not about pods.
    others = tuple(group for group in result.coverage.unchecked if group.kind == "input")
    output.print_caveats(result.notices, replace(result.coverage, unchecked=others))
    return 0
