"""The glob dialects of Argo CD and Flux.

wcmatch does the matching, without catastrophic backtracking. Its syntax is Bash's, so braces and
negations are first rewritten. Braces have no ranges and need no comma: `{*.yaml}` is `*.yaml`. And
most dialects negate a class with only one of `!` and `^`: for `path.Match`, `[!a]` matches `!` and
`a`. As in Go, a malformed pattern matches nothing.
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from typing import TypeAlias

from qoslint.gitops.repository import LimitError
from qoslint.source.files.paths import has_wildcard

GlobMatcher: TypeAlias = Callable[[str], bool]

_MAX_PATTERN_LENGTH = 1000
_MAX_ALTERNATIVES = 200
_TOKEN = re.compile(r"\[(?P<members>(?:\\.|[^]\\])+)]|\\.|[^[\\]", re.DOTALL)
"""A character class, an escaped character or any other character."""


def get_literal_prefix(pattern: str) -> str:
    """Return the leading path segments that contain no wildcard or brace."""
    names = pattern.split("/")
    return "/".join(
        itertools.takewhile(lambda name: not (has_wildcard(name) or "{" in name), names)
    )


@lru_cache(maxsize=256)
def compile_go_glob(pattern: str) -> GlobMatcher:
    """Compile a pattern of Go's `path.Match`: `*` does not match `/`; no braces."""
    return _compile_patterns([pattern], negation="^", is_path=True)


@lru_cache(maxsize=256)
def compile_gobwas_glob(pattern: str) -> GlobMatcher:
    """Compile a `gobwas/glob` pattern (Argo CD's include and exclude): `*` matches `/`."""
    return _compile_patterns(_expand_braces(pattern), negation="!")


@lru_cache(maxsize=256)
def compile_pathspec(pattern: str) -> GlobMatcher:
    """Compile a Git pathspec: `*` matches `/`, and a directory matches its contents."""
    pattern = pattern.removeprefix("./")
    if has_wildcard(pattern):
        return _compile_patterns([pattern], negation="!^")
    directory = pattern.rstrip("/")
    return lambda path: path == pattern or not directory or path.startswith(f"{directory}/")


@lru_cache(maxsize=256)
def compile_shell_glob(pattern: str) -> GlobMatcher:
    """Compile the pattern of `${NAME#PATTERN}`: `*` matches `/`; no braces."""
    return _compile_patterns([pattern], negation="^")


@lru_cache(maxsize=256)
def compile_doublestar_glob(pattern: str) -> GlobMatcher:
    """Compile a `bmatcuk/doublestar` pattern: a `**` segment matches any directories."""
    patterns = _expand_braces(pattern)
    # `a/**` also matches `a` itself.
    parents = [re.sub(r"(/\*\*)+$", "", item) for item in patterns if item.endswith("/**")]
    return _compile_patterns([*patterns, *parents], negation="!^", is_path=True, has_globstar=True)


def _compile_patterns(
    patterns: Sequence[str], negation: str, *, is_path: bool = False, has_globstar: bool = False
) -> GlobMatcher:
    """Compile alternatives. Wildcards match `/` unless `is_path`."""
    from wcmatch import fnmatch, glob  # Most runs match no glob.

    converted = []
    for pattern in patterns:
        # Bash ignores an empty segment, but in Go it matches no path.
        has_empty_segment = is_path and ("//" in pattern or pattern.endswith("/"))
        if not has_empty_segment and (text := _convert_pattern(pattern, negation)):
            converted.append(text)
    try:
        if is_path:
            flags = glob.FORCEUNIX | glob.DOTGLOB | (glob.GLOBSTAR if has_globstar else 0)
            return glob.compile(converted, flags=flags).match
        return fnmatch.compile(converted, flags=fnmatch.FORCEUNIX | fnmatch.DOTMATCH).match
    except re.error:
        return lambda _: False


def _convert_pattern(pattern: str, negation: str) -> str:
    """Return the pattern in Bash's syntax, or "" for a malformed or overlong pattern."""
    if len(pattern) > _MAX_PATTERN_LENGTH or _TOKEN.sub("", pattern):
        return ""
    parts = []
    for token in _TOKEN.finditer(pattern):
        members = token["members"]
        if members is None:
            parts.append(token[0])
        elif members[0] in "!^" and members[0] not in negation:
            parts.append(f"[\\{members}]")
        elif members in ("!", "^"):
            return ""
        else:
            parts.append(token[0])
    return "".join(parts)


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


def sort_doublestar_matches(paths: Iterable[str], pattern: str) -> list[str]:
    """Order paths as doublestar's `Glob` finds them.

    `**` expands to a directory before its subdirectories. So with `**/*.yaml`, `z.yaml` comes
    before `a/b.yaml`.
    """
    steps = pattern.split("/")
    tail_length = steps[::-1].index("**") if "**" in steps else 0

    def split(path: str) -> tuple[list[str], list[str]]:
        names = path.split("/")
        return names[: len(names) - tail_length], names

    return sorted(paths, key=split)
