"""`qoslint init`: generate a configuration file."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from qoslint.api.plugin_loader import load_plugins
from qoslint.cli.options import (
    complete_directories,
    load_cli_config,
    rendering_options,
    write_output,
)
from qoslint.cli.progress import show_progress
from qoslint.cli.streams import print_stderr
from qoslint.config.init.generator import generate_config
from qoslint.config.lookup import CONFIG_FILE_NAME, find_project
from qoslint.core.errors import UsageError
from qoslint.render.options import RendererMode

if TYPE_CHECKING:
    from pathlib import Path


@click.command("init")
@click.argument("directory", default=".", metavar="[FOLDER]", shell_complete=complete_directories)
@rendering_options
@click.option(
    "--write", "writing", is_flag=True, help="Write .qoslint.yaml, if there are no settings yet."
)
def command(directory: str, renderer: RendererMode | None, writing: bool) -> int:
    """Generate a commented .qoslint.yaml from the files in a repository.

    Reads the Git repository that contains DIR (default: the current directory) and prints its
    clusters, their Kubernetes versions and nodes, and the environments of each chart. Values that
    cannot be inferred are commented out.
    """

    project = find_project([directory])
    target = project.root / CONFIG_FILE_NAME
    if writing and project.file is not None:
        raise UsageError(f"there are settings already, in {project.file.name}; --write keeps them")
    config = load_cli_config(project._replace(file=None), load_plugins(), renderer)
    with show_progress():
        text = generate_config(config)
    if not writing:
        write_output(text)
        return 0
    _create_file(target, text)
    print_stderr(f"qoslint: wrote {target}")
    return 0


def _create_file(file: Path, text: str) -> None:
    """Create `file`, failing if it exists, even as a dangling symlink."""
    try:
        with file.open("x", encoding="utf-8") as stream:
            stream.write(text)
    except OSError as error:
        raise UsageError(f"cannot write '{file}': {error.strerror}") from error
