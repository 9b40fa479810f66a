"""Writing to standard output and standard error."""

import contextlib
import os
import shutil
import sys
import textwrap

import click

from qoslint.core.escaping import escape_ci_commands, escape_hidden
from qoslint.core.style import UNBREAKABLE


def print_stderr(line: str) -> None:
    """Print a line to stderr, escaping control characters and CI commands.

    A terminal gets it wrapped at spaces, unless it is indented. Write errors are ignored.
    """
    text = escape_hidden(line)
    if not text.startswith(" "):
        text = "\n".join(wrap_for_stderr(text))
    with contextlib.suppress(OSError):
        click.echo(escape_ci_commands(text), err=True)


def wrap_for_stderr(text: str) -> list[str]:
    """Break a line of prose at spaces, with a hanging indent, if stderr is a terminal."""
    if sys.stderr is None or not sys.stderr.isatty():
        return [text]
    indent = " " * (len(text) - len(text.lstrip(" ")) + 2)
    lines = textwrap.wrap(
        UNBREAKABLE.sub(lambda word: word[0].replace(" ", "\0"), text),
        shutil.get_terminal_size().columns,
        subsequent_indent=indent,
        break_long_words=False,
        break_on_hyphens=False,
    )
    return [line.replace("\0", " ") for line in lines]


def discard_unwritable_output() -> None:
    """Drop what failed writes left buffered, or Python would replace the exit status with 120."""
    for stream in filter(None, (sys.stdout, sys.stderr)):
        try:
            stream.flush()
        except OSError:
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
