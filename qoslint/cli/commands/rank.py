"""`qoslint rank`: show the eviction order on each node profile."""

from __future__ import annotations

from typing import Any

import click

from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import (
    cluster_option,
    output_options,
    pass_project,
    scenario_option,
    signal_option,
    usage_option,
)
from qoslint.cli.output import Output
from qoslint.project.api import Project
from qoslint.reports.rank.text import render_rankings, render_rankings_markdown


@click.command("rank", cls=GroupedCommand)
@pass_project
@cluster_option
@signal_option
@scenario_option
@usage_option
@click.option(
    "--pod",
    "pods",
    multiple=True,
    metavar="WORKLOAD",
    help="Show the usage that gives this workload its best and worst rank. Repeatable.",
)
@output_options("text", "json", "markdown")
def command(project: Project, output: Output, **query: Any) -> int:  # noqa: ANN401
    """Show the order in which the kubelet evicts pods.

    Groups the pods of each node profile, or of a generic node, by whether they can exceed their
    request. For a large cluster, -v lists every pod. PATH defaults to the current directory; - is
    standard input.

    \b
    Examples:
      qoslint rank
      qoslint rank --node m6i.2xlarge --usage top.txt
      qoslint rank --node cpu=8,memory=32Gi --scenario leak:shop/api
    """
    document = output.run(lambda: project.rank(**query))
    output.print(document, render_rankings, render_rankings_markdown)
    return 0
