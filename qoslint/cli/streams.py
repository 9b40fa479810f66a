"""Writing to standard output and standard error."""

import contextlib

import click

from qoslint.output.escaping import escape_ci_commands, escape_hidden


def print_stderr(line: str) -> None:
    """Print a line to stderr, escaping control characters and CI commands.

    Write errors are ignored.
    """

    with contextlib.suppress(OSError):
        click.echo(escape_ci_commands(escape_hidden(line)), err=True)
