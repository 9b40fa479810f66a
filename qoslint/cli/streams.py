"""Writing to standard output and standard error."""

import contextlib
import os
import shutil
import sys
from itertools import pairwise
from typing import TextIO

import click

from qoslint.core.escaping import escape_ci_commands, escape_hidden
from qoslint.core.style import PLAIN_STYLE, Style, find_line_starts


def detect_layout(stream: TextIO | None) -> Style:
    """Return a style with the width from COLUMNS, or else of the terminal that `stream` is."""
    columns = os.environ.get("COLUMNS", "")
    if (columns.isdecimal() and columns.strip("0")) or (stream is not None and stream.isatty()):
        return Style(width=shutil.get_terminal_size().columns, is_terminal=True)
    return PLAIN_STYLE


def print_stderr(line: str) -> None:
    """Print a line to stderr, escaping control characters and CI commands.

    It is wrapped like other prose, unless it is indented. Write errors are ignored.
    """
    text = escape_hidden(line)
    if not text.startswith(" "):
        text = "\n".join(wrap_for_stderr(text))
    with contextlib.suppress(OSError):
        click.echo(escape_ci_commands(text), err=True)


def wrap_for_stderr(text: str) -> list[str]:
    """Break a line of prose to fit stderr, with a hanging indent."""
    indent = len(text) - len(text.lstrip(" ")) + 2
    starts = find_line_starts(text, indent, detect_layout(sys.stderr))
    first, *rest = (text[start:end].rstrip() for start, end in pairwise([0, *starts, len(text)]))
    return [first, *(" " * indent + line for line in rest)]


def discard_unwritable_output() -> None:
    """Drop what failed writes left buffered, or Python would replace the exit status with 120."""
    for stream in filter(None, (sys.stdout, sys.stderr)):
        try:
            stream.flush()
        except OSError:
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
