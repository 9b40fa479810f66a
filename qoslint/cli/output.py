"""Printing of results and caveats, and writing of report files."""

from __future__ import annotations

import json
import os
import shutil
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple, TypeVar

from qoslint.api.project import Result
from qoslint.cli.progress import show_progress
from qoslint.cli.streams import print_stderr
from qoslint.config.paths import escapes_repository
from qoslint.core.errors import UsageError
from qoslint.core.findings import Coverage, Notice, NoticeKind, Report
from qoslint.output.escaping import escape_ci_commands
from qoslint.output.formats.summary import describe_unchecked, format_notice
from qoslint.output.style import Style

_MAX_ASSUMPTIONS = 2

_Document = TypeVar("_Document")


class Output(NamedTuple):
    """The output options of a command."""

    format: str
    style: Style

    def print(
        self,
        document: _Document,
        render: Callable[[_Document, Style], str],
        render_markdown: Callable[[_Document, Style], str] | None = None,
    ) -> None:
        """Print a document as JSON, Markdown or text."""
        if self.format == "json":
            write_output(dump_json(document))
        elif self.format == "markdown" and render_markdown:
            print_text(render_markdown(document, self.style))
        else:
            print_text(render(document, self.style))

    def run(self, compute: Callable[[], Result[_Document]]) -> _Document:
        """Compute a document with a progress indicator, and print its caveats to stderr."""
        with show_progress():
            document, coverage, notices = compute()
        self.print_caveats(notices, coverage)
        return document

    def print_caveats(self, notices: Sequence[Notice], coverage: Coverage | None = None) -> None:
        """Print notices to stderr, then the unchecked input, which --quiet does not hide."""
        verbosity = self.style.verbosity
        kinds = (NoticeKind.INFO,) if coverage else (NoticeKind.INFO, NoticeKind.UNCHECKED)
        notes = [item for item in notices if item.kind in kinds]
        assumptions = [item for item in notices if item.kind is NoticeKind.ASSUMPTION]
        if verbosity > 0:
            notes = [item for item in notices if item.kind is not NoticeKind.COVERAGE]
        elif len(assumptions) > _MAX_ASSUMPTIONS:
            notes.append(
                Notice(f"The result depends on {len(assumptions)} assumptions (list: -v).")
            )
        else:
            notes += assumptions
        for notice in notes if verbosity >= 0 else ():
            print_stderr(f"qoslint: {format_notice(notice)}")
        if coverage is not None:
            report = Report((), () if verbosity > 0 else tuple(notices), (), coverage, ())
            for text, remedy in describe_unchecked(report):
                print_stderr(f"qoslint: not checked: {text}{' - ' if remedy else ''}{remedy}")


def choose_style(color: str, verbosity: int = 0) -> Style:
    """Choose colors by --color, then NO_COLOR, FORCE_COLOR and terminal detection."""
    has_color = _is_color_enabled(color)
    if sys.stdout is not None and sys.stdout.isatty():
        return Style(has_color, shutil.get_terminal_size().columns, verbosity, is_terminal=True)
    return Style(has_color, verbosity=verbosity)


def _is_color_enabled(color: str) -> bool:
    if color != "auto":
        return color == "always"
    if os.environ.get("NO_COLOR"):
        return False
    return bool(os.environ.get("FORCE_COLOR")) or (sys.stdout is not None and sys.stdout.isatty())


def dump_json(document: object) -> str:
    """Serialize a document as ASCII JSON with all control characters escaped."""
    return json.dumps(document, indent=1).replace("\x7f", "\\u007f") + "\n"


def print_text(text: str) -> None:
    """Print human-readable text to stdout, escaping CI commands.

    Use `write_output` for machine-readable documents.
    """
    write_output(escape_ci_commands(text))


def write_output(text: str, file: str = "-") -> None:
    """Write `text` unchanged to stdout (`-`), or atomically to a file.

    Raises:
        UsageError: The write fails, for example on a full disk.
    """
    content = text.encode("utf-8", "backslashreplace")
    if file == "-":
        if sys.stdout is None:
            return  # stdout was closed at startup (`>&-`)
        try:
            while content:  # With PYTHONUNBUFFERED, a write can be partial.
                content = content[sys.stdout.buffer.write(content) :]
            sys.stdout.buffer.flush()
        except BrokenPipeError:
            pass  # The reader has seen enough, as in `| head`.
        except OSError as error:
            raise UsageError(f"cannot write to standard output: {error.strerror}") from error
        return
    _write_atomically(file, content)


def _write_atomically(file: str, content: bytes) -> None:

    target = Path(file)
    if escapes_repository(target):
        raise UsageError(f"cannot write {file!r}: a symbolic link points outside the repository")
    try:
        if target.exists() and not target.is_file():
            target.write_bytes(content)  # do not replace a device or pipe with a file
            return
        descriptor, name = tempfile.mkstemp(dir=target.parent)
        temporary = Path(name)
        try:
            with os.fdopen(descriptor, "wb") as stream:
                stream.write(content)
            temporary.chmod(_get_file_mode(target))
            temporary.replace(target)
        finally:
            temporary.unlink(missing_ok=True)
    except OSError as error:
        raise UsageError(f"cannot write {file!r}: {error.strerror}") from error


def _get_file_mode(target: Path) -> int:
    """Return the existing or default mode: later CI steps may run as another user."""
    if target.exists():
        return target.stat().st_mode & 0o777
    mask = os.umask(0)
    os.umask(mask)
    return 0o666 & ~mask
