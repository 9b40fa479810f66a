"""`qoslint facts`: print every evaluated pod as JSON."""

from __future__ import annotations

import click

from qoslint.api import commands
from qoslint.api.plugin_loader import load_plugins
from qoslint.cli.options import (
    Output,
    dump_json,
    load_cli_config,
    output_options,
    path_and_config_options,
    print_notices_and_gaps,
    rendering_options,
    write_output,
)
from qoslint.cli.progress import show_progress
from qoslint.config.lookup import find_project
from qoslint.render.options import RendererMode


@click.command("facts")
@path_and_config_options
@rendering_options
@output_options("json")
def command(
    paths: tuple[str, ...], config: str | None, renderer: RendererMode | None, output: Output
) -> int:
    """Print each pod's QoS class, admission, priority and OOM scores, with derivations.

    PATHs are files or directories (default: the current directory). With `-` for standard input,
    other PATHs only supply context such as LimitRanges.
    """

    project = find_project(paths, config)
    project_config = load_cli_config(project, load_plugins(), renderer)
    with show_progress():
        document, coverage, notices = commands.facts(project.paths, project_config)
    print_notices_and_gaps(notices, coverage)
    write_output(dump_json(document))
    return 0
