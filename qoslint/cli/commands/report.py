"""`qoslint report`: write an HTML report."""

from __future__ import annotations

import click

from qoslint.api import Project
from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import complete_files, pass_project, usage_option, verbosity_options
from qoslint.cli.output import Output, write_output
from qoslint.cli.streams import print_stderr
from qoslint.core.errors import UsageError
from qoslint.core.style import Style
from qoslint.reports.check.registry import FORMATS


@click.command("report", cls=GroupedCommand)
@pass_project
@usage_option
@click.option(
    "-o",
    "--output",
    default="qoslint.html",
    metavar="FILE",
    shell_complete=complete_files,
    help="File to write, or - for standard output. Default: qoslint.html.",
)
@verbosity_options
def command(project: Project, output: str, verbosity: int) -> int:
    """Write an HTML report of QoS classes and evictions.

    The file is interactive and works offline. Findings do not affect the exit status.

    \b
    Examples:
      qoslint report --node m6i.2xlarge
      qoslint report apps/ --usage top.txt --output incident.html
    """
    if output in ("html", *FORMATS):  # In the other commands, -o selects a format.
        raise UsageError(f"-o takes a file name such as report.html, not the format {output!r}")
    page = Output("html", Style(verbosity=verbosity)).run(project.report)
    write_output(page, output)
    if output != "-" and verbosity >= 0:
        print_stderr(f"Wrote {output}")
    return 0
