"""`qoslint fetch`: download remote sources into the cache."""

from __future__ import annotations

import click

from qoslint.api import load
from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import PROJECT_OPTIONS, load_options, output_options, paths_argument
from qoslint.cli.output import Output, write_output
from qoslint.cli.progress import show_progress
from qoslint.cli.streams import print_stderr
from qoslint.config.overrides import Options
from qoslint.core.errors import UsageError
from qoslint.remote.lock import LOCK_FILE
from qoslint.reports.check.gaps import format_remark
from qoslint.reports.fetch.text import render_fetch


@click.command("fetch", cls=GroupedCommand)
@paths_argument
@click.option("--lock", is_flag=True, help="Write the versions and digests to qoslint.lock.")
@click.option(
    "--update",
    is_flag=True,
    help="Resolve all versions again, and update an existing qoslint.lock.",
)
@load_options(*(name for name in PROJECT_OPTIONS if name not in ("fetch", "nodes")))
@output_options("text", "json")
def command(
    paths: tuple[str, ...], lock: bool, update: bool, options: Options, output: Output
) -> int:
    """Download remote charts and bases, Helm and Kustomize.

    The other commands then read them from the cache, without using the network. Exits with status 1
    if a download fails.

    \b
    Examples:
      qoslint fetch
      qoslint fetch --lock
    """
    if options.get("locked") and (lock or update):
        raise UsageError("--locked cannot be used with --lock or --update")
    project = load(paths, **options)
    with show_progress():
        result = project.fetch(update=update)
    for notice in result.notices:
        print_stderr(f"qoslint: {format_remark(notice)}")
    output.print(result.document, render_fetch)
    lock_file = project.config.root / LOCK_FILE
    if lock or (update and lock_file.exists()):
        if lock_file.is_symlink():  # It could lead to a device, which would be written to.
            raise UsageError(f"cannot write {LOCK_FILE}: it is a symbolic link")
        write_output(result.lock, str(lock_file))
        if output.style.verbosity >= 0:
            print_stderr(f"qoslint: wrote {LOCK_FILE}")
    sources, renderers = result.document["sources"], result.document["renderers"]
    return int(any(row["error"] for row in sources) or any(row["error"] for row in renderers))
