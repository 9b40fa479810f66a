"""`qoslint cache`: inspect and clean the cache."""

from __future__ import annotations

import click

from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import load_options, output_options
from qoslint.cli.output import Output
from qoslint.config.overrides import Options, find_cache_dir
from qoslint.core.errors import UsageError
from qoslint.project.cache import describe_cache, parse_size, prune_cache
from qoslint.reports.cache.text import render_cache


@click.command("cache", cls=GroupedCommand)
@click.argument("action", type=click.Choice(("info", "clean")), default="info")
@click.option(
    "--max-size",
    metavar="SIZE",
    help="With clean, keep the most recently used entries up to SIZE, such as 500Mi.",
)
@load_options("cache_dir")
@output_options("text", "json")
def command(action: str, max_size: str | None, options: Options, output: Output) -> int:
    """Show the size of the cache, or clean it.

    The cache holds rendered output, fetched sources and installed renderers. Fetching prunes it to
    $QOSLINT_CACHE_MAX_SIZE (default: 2Gi).

    \b
    Examples:
      qoslint cache info
      qoslint cache clean --max-size 500Mi
    """
    directory = find_cache_dir(options)
    if directory is None:
        raise UsageError("there is no default cache directory; set --cache-dir")
    if max_size and action != "clean":
        raise UsageError("--max-size requires `cache clean`")
    removed = None
    try:
        if action == "clean":
            removed = prune_cache(directory, parse_size("--max-size", max_size or "0"))
        document = describe_cache(directory, removed)
    except OSError as error:
        raise UsageError(f"cannot access '{error.filename}': {error.strerror}") from error
    output.print(document, render_cache)
    return 0
