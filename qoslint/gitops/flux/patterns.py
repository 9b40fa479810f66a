"""The patterns of `.sourceignore` and `spec.ignore`, as Flux matches them.

They look like the patterns of Git, but differ from those in these ways:

    /**                    matches nothing, because it names nothing
    apps/**.values.yaml    matches nothing: with a slash, `**` must be a whole name
    [!w]eb                 matches `!eb` and `web`; only `^` negates a class
    **/apps/base           misses apps/apps/base, because `**` stops at the first `apps`

See fluxcd/pkg sourceignore v0.24.0 (ReadPatterns, gitignore.ParsePattern and pattern.Match), which
compares each name with Go's `filepath.Match`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from qoslint.source.files.encoding import identify_stand_in
from qoslint.source.files.paths import has_wildcard
from qoslint.source.files.worktree import UnreadableFileError, WorkTree

_MAX_LINE_BYTES = 64 * 1024
"""Flux stops reading at a line of this length (bufio.MaxScanTokenSize)."""
_BOM = "\ufeff"
_STRAY_BYTE = re.compile("[\udc80-\udcff]")
"""Matches a byte that is not UTF-8, in the result of `read_patterns`."""
_ANY_DIRECTORIES = "**"
_MEMBER = r"(\\.|[^-\]\\])"
_RANGE = re.compile(f"{_MEMBER}(?:-{_MEMBER})?", re.DOTALL)
_TERM = re.compile(
    rf"\*+|\[(?P<negation>\^?+)(?P<ranges>(?:{_RANGE.pattern})+)\]|\\.|[^\[\\]", re.DOTALL
)
"""Stars, a character class, an escaped character or any other character."""


class _Step(NamedTuple):
    """The part of a pattern between two slashes."""

    is_match: Callable[[str], object]
    skips_names: bool
    """Whether the step takes the first name that matches, instead of the next name."""


class IgnorePattern(NamedTuple):
    """One line of an ignore file. A pattern without steps matches nothing."""

    steps: tuple[_Step, ...]
    is_negated: bool
    needs_directory: bool

    def matches(self, names: Sequence[str], *, is_directory: bool) -> bool:
        """Return whether the pattern matches a path, given as its names, or a parent directory."""
        remaining = iter(names)
        for is_match, skips_names in self.steps:
            for name in remaining:
                if is_match(name):
                    break
                if not skips_names:
                    return False
            else:
                return False
        has_matched_file = not is_directory and next(remaining, None) is None
        return bool(self.steps) and not (self.needs_directory and has_matched_file)


def read_patterns(tree: WorkTree, file: str) -> str:
    """Return the text of an ignore file as Flux sees it, byte for byte, or "" if it is unreadable.

    A byte order mark is part of the first line, and each line in UTF-16 has null bytes.
    """
    try:
        content = tree.read(file)
    except UnreadableFileError:
        return ""
    return "" if identify_stand_in(content) else content.decode(errors="surrogateescape")


def describe_wrong_encoding(text: str) -> str:
    """Say how the encoding of an ignore file spoils a pattern, or return "" if it does not.

    The file is the subject of the result, as in ".sourceignore starts with ...".
    """
    if "\0" in text:
        return "has text in an encoding such as UTF-16, and Flux matches no pattern in that text"
    meant = text.removeprefix(_BOM)
    if meant != text and has_patterns(meant.partition("\n")[0]):
        return "starts with a byte order mark, so Flux does not match its first pattern"
    if meant != text and not has_patterns(meant):
        return "starts with a byte order mark, which Flux takes for a pattern"
    if any(map(_STRAY_BYTE.search, _iter_lines(meant))):
        return "has a pattern whose encoding is not UTF-8, so Flux does not match it"
    return ""


def has_patterns(text: str) -> bool:
    """Return whether an ignore file has more than comments."""
    return any(_iter_lines(text))


def parse_patterns(text: str) -> tuple[IgnorePattern, ...]:
    """Return the patterns of an ignore file, in their order."""
    return tuple(map(_parse_pattern, _iter_lines(text)))


def _iter_lines(text: str) -> Iterator[str]:
    for line in text.split("\n"):
        if len(line.encode(errors="replace")) >= _MAX_LINE_BYTES:
            return
        if line.strip() and not line.startswith("#"):
            yield line.removesuffix("\r")


def _parse_pattern(line: str) -> IgnorePattern:
    text = line.removeprefix("!")
    if not text.endswith("\\ "):
        text = text.rstrip(" ")
    steps = _parse_steps(text.removesuffix("/"))
    return IgnorePattern(steps, is_negated=line.startswith("!"), needs_directory=text.endswith("/"))


def _parse_steps(text: str) -> tuple[_Step, ...]:
    if "/" not in text:
        return (_Step(_compile_name(text), skips_names=True),)
    steps, previous = [], ""
    for part in text.split("/"):
        if part not in ("", _ANY_DIRECTORIES):
            if _ANY_DIRECTORIES in part:
                return ()
            steps.append(_Step(_compile_name(part), skips_names=previous == _ANY_DIRECTORIES))
        previous = part
    return tuple(steps)


def _compile_name(glob: str) -> Callable[[str], object]:
    """Compile a pattern of `filepath.Match` for one name. A malformed one matches nothing."""
    if not has_wildcard(glob) and "\\" not in glob:
        return glob.__eq__
    runs: list[list[str]] = [[]]  # The expressions for the characters between the stars.
    position = 0
    while position < len(glob):
        term = _TERM.match(glob, position)
        if term is None:
            return lambda _: False
        if term[0].startswith("*"):
            runs.append([])
        else:
            runs[-1].append(_translate_term(term))
        position = term.end()

    expression, *after_stars = map("".join, runs)
    # The first place that fits a run is the best one. An atomic group never tries another, so the
    # time does not grow exponentially with the number of stars.
    expression += "".join(f"(?>.*?{run})" for run in after_stars[:-1])
    if after_stars:
        expression += f".*{after_stars[-1]}"
    return re.compile(expression, re.DOTALL).fullmatch


def _translate_term(term: re.Match[str]) -> str:
    """Return the regular expression for a term that matches one character."""
    if term["ranges"] is None:
        return "." if term[0] == "?" else re.escape(term[0][-1])
    ranges = []
    for member in _RANGE.finditer(term["ranges"]):
        low, high = member[1][-1], member[0][-1]
        if low <= high:  # Go accepts a reversed range, which is empty.
            ranges.append(f"{re.escape(low)}-{re.escape(high)}")
    if not ranges:
        return "." if term["negation"] else "(?!)"
    return f"[{term['negation']}{''.join(ranges)}]"
