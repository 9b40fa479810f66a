"""`qoslint report`: write an interactive HTML report."""

from __future__ import annotations

import click

from qoslint.api.project import Project
from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import (
    complete_files,
    pass_project,
    usage_option,
)
from qoslint.cli.output import Output, write_output
from qoslint.cli.streams import print_stderr
from qoslint.output.style import Style


@click.command("report", cls=GroupedCommand)
@pass_project
@usage_option
@click.option(
    "--output",
    default="qoslint.html",
    metavar="FILE",
    shell_complete=complete_files,
    help="File to write, or - for standard output. Default: qoslint.html.",
)
def command(project: Project, usage: tuple[str, ...], output: str) -> int:
    """Write an interactive HTML report of classes and evictions.

    The file is self-contained and works offline. Findings do not affect the exit status.

    \b
    Examples:
      qoslint report --node m6i.2xlarge
      qoslint report apps/ --usage top.txt --output incident.html
    """
    page = Output("html", Style()).run(lambda: project.report(usage=usage))
    write_output(page, output)
    if output != "-":
        print_stderr(f"Wrote {output}")
    return 0
