"""Printing of results and caveats, and writing of report files."""

from __future__ import annotations

import json
import os
import sys
import tempfile
import textwrap
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple, TypeVar

import click

from qoslint.api import Result
from qoslint.cli.progress import show_progress
from qoslint.cli.streams import detect_layout, print_stderr
from qoslint.config.paths import escapes_repository
from qoslint.core.errors import UsageError
from qoslint.core.escaping import escape_ci_commands, sanitize_text
from qoslint.core.results.findings import Notice, NoticeKind
from qoslint.core.results.gaps import GapGroup
from qoslint.core.results.report import Coverage
from qoslint.core.style import Style
from qoslint.core.text import format_count, join_with_and
from qoslint.reports.check.gaps import (
    count_gaps,
    describe_groups,
    describe_groups_verbosely,
    format_remark,
    format_unchecked_names,
)
from qoslint.reports.check.summary import format_settings

_Document = TypeVar("_Document")
_MAX_CAVEAT_LINES = 3
_CAVEAT_WIDTH = 78
"""Leaves room in 80 columns for the indent of a second line."""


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
        """Compute a document with a progress indicator, and print its caveats at the end."""
        with show_progress():
            result = compute()
        click.get_current_context().call_on_close(
            lambda: self.print_caveats(result.notices, result.coverage)
        )
        return result.document

    def print_caveats(self, notices: Sequence[Notice], coverage: Coverage | None = None) -> None:
        """Print the unchecked input to stderr, even with --quiet, and then the notices.

        Without -v, what does not fit in three lines is only counted.
        """
        verbosity = self.style.verbosity
        groups = coverage.unchecked if coverage else ()
        if verbosity < 0:
            notices = ()
        elif verbosity == 0:
            notices = [notice for notice in notices if not notice.is_minor]
        entries = describe_groups_verbosely(groups) if verbosity > 0 else describe_groups(groups)
        lines = [f"qoslint: not checked: {entry}" for entry in entries]
        lines += (f"qoslint: {format_remark(notice)}" for notice in notices)
        if verbosity > 0:
            lines += (*format_unchecked_names(groups), *format_settings(groups))
        elif sum(len(textwrap.wrap(line, _CAVEAT_WIDTH)) for line in lines) > _MAX_CAVEAT_LINES:
            lines = [f"qoslint: {line}" for line in _count_caveats(groups, notices)]
        for line in lines:
            print_stderr(line)


def _count_caveats(groups: Sequence[GapGroup], notices: Sequence[Notice]) -> Iterator[str]:
    if groups:
        first, *others = (gap for group in groups for gap in group.gaps)
        named = f"not checked: {sanitize_text(first.subject)} ({groups[0].description}). Add -v."
        if others or len(f"qoslint: {named}") > _CAVEAT_WIDTH:
            yield f"not checked: {count_gaps(groups)}. Add -v for details."
        else:
            yield named
    counts = Counter(map(_get_notice_noun, notices))
    if counts:
        parts = [format_count(count, noun) for noun, count in counts.items()]
        yield f"Add -v to see {join_with_and(parts)}."


def _get_notice_noun(notice: Notice) -> str:
    if notice.is_usage_mismatch:
        return "usage warning"
    return "assumption" if notice.kind is NoticeKind.ASSUMPTION else "notice"


def choose_style(color: str, verbosity: int = 0) -> Style:
    """Choose colors by --color, then NO_COLOR, FORCE_COLOR and terminal detection."""
    layout = detect_layout(sys.stdout)
    return replace(layout, has_color=_is_color_enabled(color), verbosity=verbosity)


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
