"""`qoslint diff`: show how pods differ between two revisions."""

from __future__ import annotations

from typing import Any

import click

from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import PROJECT_OPTIONS, config_from_option, load_options, output_options
from qoslint.cli.output import Output
from qoslint.cli.progress import show_progress
from qoslint.config.overrides import Options
from qoslint.core.results.findings import Notice
from qoslint.gate.comparing.comparison import compare
from qoslint.reports.check.gaps import count_gaps
from qoslint.reports.diff.text import render_diff, render_diff_markdown


@click.command("diff", cls=GroupedCommand)
@click.argument("base", default="HEAD")
@click.argument("head", required=False)
@click.option(
    "--path",
    "paths",
    multiple=True,
    metavar="PATH",
    help="File or directory to compare. Default: the current directory. Repeatable.",
)
@config_from_option
@click.option("--exact", is_flag=True, help="Compare with BASE itself, not with the merge base.")
@load_options(*PROJECT_OPTIONS)
@output_options("text", "json", "markdown")
def command(options: Options, output: Output, **run_spec: Any) -> int:  # noqa: ANN401
    """Show how a change affects QoS, priority and eviction order.

    BASE and HEAD are Git revisions, or one range. By default, the last commit is compared with the
    working tree. As in a pull request, the comparison starts at the merge base, so later commits
    on BASE are ignored.

    \b
    Examples:
      qoslint diff main --path apps/web
      qoslint diff main..HEAD -o markdown
    """
    with show_progress():
        result = compare(**run_spec, **options)
    output.print(result.document, render_diff, render_diff_markdown)
    notices = list(result.notices)
    if gaps := count_gaps(result.base.unchecked):
        notices.insert(0, Notice(f"not checked at the base revision: {gaps}"))
    output.print_caveats(notices, result.head)
    return 0
