"""`qoslint clusters`: list the clusters and their targets."""

from __future__ import annotations

import click

from qoslint.api.project import Project
from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import output_options, pass_project
from qoslint.cli.output import Output
from qoslint.cli.progress import show_progress
from qoslint.output.commands.clusters import render_clusters


@click.command("clusters", cls=GroupedCommand)
@pass_project
@output_options("text", "json")
def command(project: Project, output: Output) -> int:
    """List the clusters and what is deployed to each.

    Clusters come from the configuration, from Argo CD destinations and Flux entry points, or from
    sibling overlays and values files. Use -v to list every target.
    """
    with show_progress():
        document, _, notices = project.clusters()
    output.print_caveats(notices)
    output.print(document, render_clusters)
    return 0
