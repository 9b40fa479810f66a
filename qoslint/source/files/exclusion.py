"""Exclusion of files by gitignore patterns."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Iterable, Sequence
from functools import cache, lru_cache, partial

from qoslint.source.files.paths import PathSet

_MAX_WILDCARDS = 3
"""Each wildcard multiplies the worst-case matching time, and patterns may be untrusted."""


def format_exclude_pattern(path: str) -> str:
    """Return the gitignore pattern that matches only this path."""
    return re.sub(r"[][*?\\]", r"\\\g<0>", f"/{path}")


def format_exclude_option(path: str) -> str:
    """Return the `--exclude` option that matches only this path, from any directory."""
    return f"--exclude {shlex.quote(format_exclude_pattern(path))}"


def rebase_pattern(pattern: str, directory: str) -> str:
    """Make a pattern that is relative to `directory` relative to the root.

    Raises:
        ValueError: The pattern is invalid. The message is a clause that follows its name.
    """
    negation, body = "!" * pattern.startswith("!"), pattern.removeprefix("!")
    if len(re.findall(r"\*+", body.removeprefix("**/").removesuffix("/**"))) > _MAX_WILDCARDS:
        raise ValueError(f"has more than {_MAX_WILDCARDS} wildcards")
    if "/" in body.rstrip("/"):
        prefix = "" if directory in ("", ".") else "/" + re.sub(r"[][*?\\]", r"\\\g<0>", directory)
        body = f"{prefix}/{body.removeprefix('./').lstrip('/')}"
    try:
        _compile_patterns(negation + body)
    except (ValueError, re.error) as error:
        raise ValueError("is not a valid gitignore pattern") from error
    return negation + body


def build_exclude_filter(
    patterns: Sequence[str], requested: Iterable[str]
) -> Callable[[str], bool]:
    """Return a predicate for excluded files. Requesting an excluded path overrides the patterns."""
    named = {path for path in requested if path not in ("", ".")}

    get_matcher = cache(partial(_compile_patterns, *patterns))

    @cache
    def find_overrides() -> PathSet:
        matches = get_matcher()
        return PathSet.from_paths(path for path in named if matches(path) or matches(f"{path}/"))

    def is_excluded(file: str) -> bool:
        if not patterns or file in named:
            return False
        return get_matcher()(file) and not find_overrides().contains(file)

    return is_excluded


@lru_cache(maxsize=16)
def _compile_patterns(*patterns: str) -> Callable[[str], bool]:
    from pathspec import GitIgnoreSpec  # A run that reads only named files does not need it.

    # Both revisions of a comparison ask about the same files.
    matches = lru_cache(maxsize=100_000)(GitIgnoreSpec.from_lines(patterns).match_file)
    if not all(pattern.endswith("/") for pattern in patterns):
        return matches

    def matches_directory(path: str) -> bool:
        """Ask about one name for all files of a directory, which the patterns cannot tell apart."""
        directory, slash, name = path.rpartition("/")
        return matches(f"{directory}{slash}file" if name else path)

    return matches_directory
