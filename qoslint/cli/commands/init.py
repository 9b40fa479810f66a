"""`qoslint init`: generate a configuration file."""

from __future__ import annotations

import os
from pathlib import Path

import click

from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import RENDERER_OPTIONS, complete_directories, load_options
from qoslint.cli.output import dump_json, write_output
from qoslint.cli.own_files import hide_from_deployers
from qoslint.cli.progress import show_progress
from qoslint.cli.streams import print_stderr
from qoslint.config.loader import Config
from qoslint.config.lookup import CONFIG_FILE_NAME, find_project
from qoslint.config.overrides import Options, configure
from qoslint.core.errors import UsageError
from qoslint.core.schema import bundle_schema
from qoslint.project.init.generator import generate_config
from qoslint.project.plugin_loader import load_plugins

_SCHEMA_FILE_NAME = ".qoslint.schema.json"
_HOOK_FILE_NAME = ".pre-commit-config.yaml"
"""The file that users add next."""
_SCHEMA_COMMENT = f"# yaml-language-server: $schema=./{_SCHEMA_FILE_NAME}"


@click.command("init", cls=GroupedCommand)
@click.argument("directory", required=False, metavar="[DIR]", shell_complete=complete_directories)
@load_options("exclude", *RENDERER_OPTIONS)
@click.option(
    "--write", is_flag=True, help="Write DIR/.qoslint.yaml, unless a configuration applies to DIR."
)
@click.option(
    "--schema",
    is_flag=True,
    help=f"Write or update DIR/{_SCHEMA_FILE_NAME}, for completion in editors.",
)
def command(directory: str | None, options: Options, write: bool, schema: bool) -> int:
    """Generate a .qoslint.yaml for a repository or directory.

    Prints the clusters in DIR, the paths and values files that are guessed for them, and the
    Kubernetes versions and nodes that its files mention. Edit the entries to correct a guess. DIR
    defaults to the root of the Git repository. If Flux would read the file as a manifest, --write
    adds it to .sourceignore.
    """
    project = find_project([directory or "."])
    path = project.paths[0] if directory else "."
    target = project.root / path / CONFIG_FILE_NAME
    if not target.parent.is_dir():
        raise UsageError(f"{directory!r} is not a directory")
    if write and project.file is not None:
        raise UsageError(f"{project.file.name} already exists; omit --write to print instead")
    config = configure(project._replace(file=None), load_plugins(), options, project.root)
    if schema and not write:
        _write_schema(config, target.parent)
        print_stderr(f"qoslint: to use it, start {CONFIG_FILE_NAME} with `{_SCHEMA_COMMENT}`")
        return 0
    with show_progress():
        text = generate_config(config, path)
    if not write:
        write_output(text)
        return 0
    texts = {target: text, project.root / _HOOK_FILE_NAME: ""}
    if schema:
        text = f"{_SCHEMA_COMMENT}\n{text}"
        texts[target.with_name(_SCHEMA_FILE_NAME)] = ""  # So that a refusal writes neither file.
    hide_from_deployers(config, texts, "--config; `qoslint init` prints its content")
    _create_file(target, text)
    print_stderr(f"qoslint: wrote {os.path.relpath(target)}")
    if schema:
        _write_schema(config, target.parent)
    return 0


def _write_schema(config: Config, directory: Path) -> None:
    file, text = directory / _SCHEMA_FILE_NAME, dump_json(bundle_schema("config"))
    hide_from_deployers(config, {file: text}, "the `$schema` comment")
    write_output(text, str(file))
    name = os.path.relpath(file)
    print_stderr(f"qoslint: wrote {name}, for completion in editors; commit it too")


def _create_file(file: Path, text: str) -> None:
    """Create `file`, failing if it exists, even as a dangling symlink."""
    try:
        with file.open("x", encoding="utf-8") as stream:
            stream.write(text)
    except OSError as error:
        raise UsageError(f"cannot write '{file}': {error.strerror}") from error
