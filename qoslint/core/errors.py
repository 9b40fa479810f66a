"""Fatal errors (exit status 2) and "did you mean" suggestions.

Problems in manifests are reported as findings and never raise these errors.
"""

from __future__ import annotations

import difflib
import errno
from collections.abc import Collection, Iterable

from qoslint.core.text import join_truncated

EXHAUSTION_MESSAGES = {
    **dict.fromkeys(
        (errno.ENOSPC, errno.EDQUOT),
        "no space left for temporary files; free some space, or set TMPDIR or --cache-dir",
    ),
    errno.EFBIG: "a temporary file exceeds the file size limit; raise `ulimit -f`",
    errno.EMFILE: "too many open files; raise `ulimit -n` or lower --jobs",
    errno.EAGAIN: "too many processes; raise the process limit or lower --jobs",
    errno.ENOMEM: "out of memory; lower --jobs",
}

_MAX_WORD_LENGTH = 64
_MAX_CANDIDATES = 200
_MAX_COMPARISONS = 10
_MIN_PART_LENGTH = 4


class QoslintError(Exception):
    """Base class of fatal errors; the message is one sentence for the user."""


class UsageError(QoslintError):
    """An invalid option, argument or path."""


class ConfigError(QoslintError):
    """An invalid config file or node profile; the message starts with `file:line:`."""


class PluginError(QoslintError):
    """A plugin or rule pack that cannot be loaded."""


class SnapshotError(QoslintError):
    """A cluster or Prometheus server that cannot be read."""


class ResourceError(QoslintError):
    """A failure of the machine, such as a full disk, after which no result can be trusted."""


def raise_if_exhausted(error: BaseException | None) -> None:
    """Raise ResourceError if `error` is due to a full disk or another limit of the machine."""
    if isinstance(error, OSError) and error.errno in EXHAUSTION_MESSAGES:
        raise ResourceError(EXHAUSTION_MESSAGES[error.errno]) from error


def find_closest_match(word: str, known: Iterable[str]) -> str | None:
    """Return the known word most similar to `word`, or None if none is close.

    Comparison takes quadratic time and the input is untrusted, so the word length and the number of
    candidates are limited, and only those with the most letters in common are compared in full.
    """
    if len(word) > _MAX_WORD_LENGTH:
        return None
    short = (other for other in known if len(other) <= 3 * len(word))
    candidates = sorted(short, key=lambda other: abs(len(other) - len(word)))[:_MAX_CANDIDATES]
    candidates.sort(key=lambda other: -difflib.SequenceMatcher(a=other, b=word).quick_ratio())
    matches = difflib.get_close_matches(word, candidates[:_MAX_COMPARISONS], n=1)
    return matches[0] if matches else None


def correct_typo(word: str, known: Iterable[str]) -> str | None:
    """Return the only known name that is one typo away from `word`, or None.

    A typo inserts, deletes, replaces or transposes a letter in a part of at least four characters,
    as in `team-hihg`. A different digit is not a typo.
    """
    matches = [
        name for name in known if abs(len(name) - len(word)) <= 1 and _is_single_typo(word, name)
    ]
    return matches[0] if len(matches) == 1 else None


def _is_single_typo(word: str, name: str) -> bool:
    word_parts, name_parts = _split_name(word), _split_name(name)
    mismatches = [
        (actual, expected)
        for actual, expected in zip(word_parts, name_parts, strict=False)
        if actual != expected
    ]
    if len(word_parts) != len(name_parts) or len(mismatches) != 1:
        return False
    actual, expected = mismatches[0]
    if max(len(actual), len(expected)) < _MIN_PART_LENGTH or _extract_digits(
        actual
    ) != _extract_digits(expected):
        return False
    index = 0
    while actual[index : index + 1] == expected[index : index + 1]:
        index += 1
    actual_tail, expected_tail = actual[index:], expected[index:]
    is_substitution = actual_tail[1:] == expected_tail[1:]
    is_insert_or_delete = actual_tail[1:] == expected_tail or actual_tail == expected_tail[1:]
    return (
        is_substitution
        or is_insert_or_delete
        or actual_tail == expected_tail[1::-1] + expected_tail[2:]
    )


def _extract_digits(text: str) -> str:
    return "".join(filter(str.isdigit, text))


def _split_name(name: str) -> list[str]:
    return name.replace(".", "-").split("-")


def format_suggestion(word: str, known: Iterable[str]) -> str:
    """Return the clause ", did you mean 'x'?", or "" if no known word is close."""
    match = find_closest_match(word, known)
    return f", did you mean {match!r}?" if match else ""


def require_known(noun: str, name: str | None, known: Collection[str]) -> None:
    """Raise UsageError with a suggestion, or else the choices, if a given name is not known."""
    if name is not None and name not in known:
        choices = f"; choose from {join_truncated(sorted(known))}" if known else ""
        raise UsageError(f"unknown {noun} {name!r}{format_suggestion(name, known) or choices}")


def format_suggestion_sentence(word: str, known: Iterable[str]) -> str:
    """Return the sentence " Did you mean 'x'?", or "" if no known word is close."""
    match = find_closest_match(word, known)
    return f" Did you mean {match!r}?" if match else ""
