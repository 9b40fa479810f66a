"""`qoslint diff`: show how pods differ between two revisions."""

from __future__ import annotations

import click

from qoslint.api import comparison
from qoslint.api.plugin_loader import load_plugins
from qoslint.cli.options import (
    Output,
    output_options,
    print_notices_and_gaps,
    rendering_options,
    write_output,
)
from qoslint.cli.revisions import ComparisonRequest, check_out_revisions
from qoslint.cli.streams import print_stderr
from qoslint.output.commands.diff import render_diff, render_diff_markdown
from qoslint.output.formats.summary import describe_coverage_gaps
from qoslint.render.options import RendererMode


@click.command("diff")
@click.argument("base")
@click.argument("head", required=False)
@click.option(
    "--path",
    "paths",
    multiple=True,
    metavar="PATH",
    help="A file or folder to compare, by default the current folder; may be given several times.",
)
@click.option(
    "--config",
    metavar="FILE",
    help="Settings for both revisions instead of those that each of them has.",
)
@click.option(
    "--settings-from",
    metavar="REF",
    help="The settings of this revision count for both.",
)
@click.option(
    "--exact",
    is_flag=True,
    help="Compare with BASE itself, not with the commit at which HEAD left it.",
)
@rendering_options
@output_options("text", "json", "markdown")
def command(
    base: str,
    head: str | None,
    paths: tuple[str, ...],
    config: str | None,
    settings_from: str | None,
    exact: bool,
    renderer: RendererMode | None,
    output: Output,
) -> int:
    """Show changes in QoS class, admission, priority, OOM scores and eviction order.

    BASE and HEAD are revisions, such as main, v1.2 or HEAD~1. HEAD defaults to the working tree,
    including uncommitted changes. As in a pull request, the comparison starts at the merge base, so
    later commits on BASE are ignored.
    """

    request = ComparisonRequest(
        base,
        head,
        paths,
        config,
        settings_from,
        exact,
        renderer,
        no_merge_base_hint="give --exact to compare them all the same",
    )
    with check_out_revisions(request, load_plugins()) as (older, newer):
        result = comparison.diff(older, newer)
    coverage = result.head or result.base
    if coverage:
        print_notices_and_gaps(result.notices, coverage)
    if result.base and result.head and (gaps := describe_coverage_gaps(result.base, 0)):
        print_stderr(f"qoslint: at the older revision, not checked: {gaps}")
    if output.format == "markdown":
        write_output(render_diff_markdown(result.document))
    else:
        output.print(result.document, render_diff)
    return 0
