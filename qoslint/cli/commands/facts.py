"""`qoslint facts`: print every evaluated pod as JSON."""

from __future__ import annotations

import click

from qoslint.api import Project
from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import output_options, pass_project
from qoslint.cli.output import Output, dump_json, write_output


@click.command("facts", cls=GroupedCommand)
@pass_project
@output_options("json")
def command(project: Project, output: Output) -> int:
    """Print all computed data about each pod as JSON.

    Includes the QoS class, admission result, priority and OOM scores, and how each was derived.
    For a table, use `qoslint pods`.
    """
    write_output(dump_json(output.run(project.facts)))
    return 0
