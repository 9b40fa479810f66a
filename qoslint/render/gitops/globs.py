"""The glob dialects of Argo CD and Flux.

Each star but the last is an atomic group that takes the shortest match, which prevents catastrophic
backtracking.
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import TypeAlias

from qoslint.render.gitops.repository import LimitError

GlobMatcher: TypeAlias = Callable[[str], bool]

_MAX_PATTERN_LENGTH = 1000
_MAX_ALTERNATIVES = 200


class _BadPatternError(Exception):
    """A malformed pattern, which matches nothing."""


def has_wildcard(pattern: str) -> bool:
    """Return whether the string is a glob (Argo CD reposerver/repository isGlobPath)."""
    return any(char in pattern for char in "*?[")


def get_literal_prefix(pattern: str) -> str:
    """Return the leading path segments that contain no wildcard or brace."""
    names = pattern.split("/")
    return "/".join(
        itertools.takewhile(lambda name: not (has_wildcard(name) or "{" in name), names)
    )


@lru_cache(maxsize=256)
def compile_go_glob(pattern: str) -> GlobMatcher:
    """Compile a pattern of Go's `path.Match`: `*` does not match `/`; no braces."""
    return _compile_patterns([pattern], "/", negation="^")


@lru_cache(maxsize=256)
def compile_gobwas_glob(pattern: str) -> GlobMatcher:
    """Compile a `gobwas/glob` pattern (Argo CD's include and exclude): `*` matches `/`."""
    return _compile_patterns(_expand_braces(pattern), "", negation="!")


@lru_cache(maxsize=256)
def compile_pathspec(pattern: str) -> GlobMatcher:
    """Compile a Git pathspec: `*` matches `/`, and a directory matches its contents."""
    pattern = pattern.removeprefix("./")
    if has_wildcard(pattern):
        return _compile_patterns([pattern], "", negation="!^")
    directory = pattern.rstrip("/")
    return lambda path: path == pattern or not directory or path.startswith(f"{directory}/")


@lru_cache(maxsize=256)
def compile_shell_glob(pattern: str) -> GlobMatcher:
    """Compile the pattern of `${NAME#PATTERN}`: `*` matches `/`; no braces."""
    return _compile_patterns([pattern], "", negation="^")


@lru_cache(maxsize=256)
def compile_doublestar_glob(pattern: str) -> GlobMatcher:
    """Compile a `bmatcuk/doublestar` pattern: a `**` segment matches any directories."""
    alternatives = [
        segments
        for alternative in _expand_braces(pattern)
        if (segments := _compile_segments(alternative)) is not None
    ]
    return lambda path: any(
        _match_segments(alternative, path.split("/")) for alternative in alternatives
    )


def _compile_patterns(patterns: Sequence[str], separator: str, negation: str) -> GlobMatcher:
    compiled = []
    for pattern in patterns:
        try:
            compiled.append(re.compile(_translate_glob(pattern, separator, negation), re.DOTALL))
        except (_BadPatternError, re.error):
            continue
    return lambda path: any(regex.match(path) for regex in compiled)


_Segments: TypeAlias = list[re.Pattern[str] | None]


def _compile_segments(pattern: str) -> _Segments | None:
    """Return a regex per path segment, with None for `**`; None if malformed."""
    segments: _Segments = []
    for name in pattern.split("/"):
        if name == "**":
            if not segments or segments[-1] is not None:
                segments.append(None)
            continue
        try:
            segments.append(re.compile(_translate_glob(name, "/", "!^"), re.DOTALL))
        except (_BadPatternError, re.error):
            return None
    return segments


def _match_segments(pattern: _Segments, names: list[str]) -> bool:
    pattern_index, backtrack_index = 0, -1
    index = 0
    after_star = -1
    while index < len(names):
        if pattern_index < len(pattern) and pattern[pattern_index] is None:
            after_star, backtrack_index = pattern_index + 1, index
            pattern_index += 1
            continue
        if (
            pattern_index < len(pattern)
            and (regex := pattern[pattern_index]) is not None
            and regex.match(names[index])
        ):
            pattern_index += 1
            index += 1
            continue
        if after_star < 0:
            return False
        backtrack_index += 1
        pattern_index, index = after_star, backtrack_index
    return all(regex is None for regex in pattern[pattern_index:])


def _expand_braces(pattern: str) -> list[str]:
    pending = [pattern]
    expanded: list[str] = []
    while pending:
        if len(pattern) > _MAX_PATTERN_LENGTH or len(pending) + len(expanded) > _MAX_ALTERNATIVES:
            raise LimitError(
                f"a glob exceeds {_MAX_PATTERN_LENGTH:,} characters or "
                f"{_MAX_ALTERNATIVES} alternatives"
            )
        current = pending.pop()
        braces = _find_braces(current)
        if braces is None:
            expanded.append(current)
            continue
        start, commas, end = braces
        bounds = [start, *commas, end]
        pending.extend(
            current[:start] + current[left + 1 : right] + current[end + 1 :]
            for left, right in itertools.pairwise(bounds)
        )
    return expanded


def _find_braces(pattern: str) -> tuple[int, list[int], int] | None:
    """Return the indexes of the first outer `{`, its commas and its `}`."""
    depth, start = 0, 0
    commas: list[int] = []
    index = 0
    while index < len(pattern):
        char = pattern[index]
        if char == "\\":
            index += 1
        elif char == "{":
            depth += 1
            start = index if depth == 1 else start
        elif char == "," and depth == 1:
            commas.append(index)
        elif char == "}" and depth:
            depth -= 1
            if not depth:
                return start, commas, index
        index += 1
    return None


def _translate_glob(pattern: str, separator: str, negation: str) -> str:
    if len(pattern) > _MAX_PATTERN_LENGTH:
        raise _BadPatternError
    any_char = f"[^{separator}]" if separator else "."
    chunks = [""]
    index = 0
    while index < len(pattern):
        char = pattern[index]
        index += 1
        if char == "*":
            if chunks[-1] or len(chunks) == 1:
                chunks.append("")
        elif char == "?":
            chunks[-1] += any_char
        elif char == "[":
            end, part = _translate_character_class(pattern, index, negation)
            chunks[-1] += f"(?!{separator}){part}" if separator else part
            index = end
        else:
            if char == "\\":
                if index == len(pattern):
                    raise _BadPatternError
                char = pattern[index]
                index += 1
            chunks[-1] += re.escape(char)
    first, *others = chunks
    if not others:
        return f"{first}\\Z"
    middle = "".join(f"(?>{any_char}*?{chunk})" for chunk in others[:-1])
    return f"{first}{middle}{any_char}*{others[-1]}\\Z"


def _translate_character_class(pattern: str, start: int, negation: str) -> tuple[int, str]:
    """Return the index after the character class at `start`, and its regex."""
    index = start
    negated = pattern[index : index + 1] != "" and pattern[index] in negation
    index += negated
    content = ""
    while True:
        char = pattern[index : index + 1]
        if char == "" or (char == "]" and not content):
            raise _BadPatternError
        if char == "]":
            break
        if char == "\\":
            index += 1
            char = pattern[index : index + 1]
            if char == "":
                raise _BadPatternError
            content += re.escape(char)
        else:
            content += char if char == "-" and content else re.escape(char)
        index += 1
    return index + 1, f"[{'^' if negated else ''}{content}]"
