"""Suppression records, and the syntax of suppression comments and annotations."""

from __future__ import annotations

import datetime
import re
from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

from qoslint.core.errors import find_closest_match
from qoslint.core.results.findings import Finding

COMMENT_MARKER = "qoslint:"
"""The prefix of a qoslint directive in a comment."""

IGNORE_ANNOTATION = "qoslint.dev/ignore"
"""The annotation for an object or its pods. A `.NAME` suffix limits it to one container."""

_VERBS = ("ignore", "disable", "suppress", "noqa", "skip")
_IGNORE_COMMENT = re.compile(r"ignore[ \t]*\[([^\]]*)\](.*)")
_WORD = re.compile(r"[A-Za-z]*")
_CODE = re.compile(r"[ \t]*([A-Za-z0-9_-]+)")
_NEXT_CODE = re.compile(r"[ \t]*,[ \t]*([A-Za-z0-9_-]+)|[ \t]+([A-Z]+[0-9]{3})(?![A-Za-z0-9_-])")
_UNTIL = re.compile(r"until[ \t]+([^\s:;,]+)[:;,]?(.*)")
_TRAILING_COMMENT = re.compile(r"\s#.*")
_MAX_CODES = 50
_MAX_LENGTH = 500


def is_ignore_annotation(key: str) -> bool:
    """Return whether an annotation key suppresses findings."""
    return key == IGNORE_ANNOTATION or key.startswith(f"{IGNORE_ANNOTATION}.")


class SuppressionForm(StrEnum):
    """The way in which a suppression is written."""

    COMMENT = "comment"
    ANNOTATION = "annotation"
    EXCEPTION = "exception"


class Suppression(NamedTuple):
    """A suppressed rule code or code prefix, with a reason and an expiry date."""

    code: str
    """Empty if no code is specified."""
    reason: str
    until: str = ""
    """The last day of validity as written, or empty."""

    @property
    def last_day(self) -> datetime.date | None:
        """The parsed `until`: `date.max` if unset, None if invalid."""
        if not self.until:
            return datetime.date.max
        try:
            return datetime.date.fromisoformat(self.until)
        except ValueError:
            return None

    def is_active_on(self, day: datetime.date) -> bool:
        """Return whether the suppression applies on `day`."""
        last = self.last_day
        return last is not None and day <= last


@dataclass(frozen=True, slots=True)
class EvaluatedSuppression:
    """A suppression with its status after a run."""

    form: SuppressionForm
    suppression: Suppression
    unknown_code_hint: str | None = None
    """None if the code exists. Otherwise a suggestion, which may be empty."""
    strict: bool = False
    """Whether the config forbids suppressing the rule."""
    unsuppressible: bool = False
    """Whether the rule can never be suppressed, regardless of the config."""
    expired: bool = False
    used: bool | None = None
    """Whether it suppressed a finding. None if its scope was not fully checked."""


@dataclass(frozen=True, slots=True)
class NewSuppression:
    """A suppression, baseline entry or relaxed setting that a change adds."""

    description: str
    """A clause such as `the configuration ignores QOS701`, or `this comment suppresses`."""
    base: str
    """The display name of the base revision."""
    suppression: Suppression | None = None
    """The written suppression, if there is one."""
    findings: tuple[Finding, ...] = ()
    """The findings that a comment or annotation hides, the most severe first."""


def parse_suppression_comment(text: str) -> Iterator[Suppression]:
    """Parse the text after `qoslint:`, such as `ignore[QOS103] the reason`.

    Yields one suppression per code. A malformed directive yields one with an empty code, and
    unrelated text yields none.
    """
    text = text[:_MAX_LENGTH]
    if match := _IGNORE_COMMENT.fullmatch(text):
        codes = [code.strip().upper() for code in re.split(r"[,\s]+", match[1]) if code.strip()]
        yield from _build_suppressions(codes, _TRAILING_COMMENT.sub("", match[2]))
        return
    word = _WORD.match(text)
    if word and find_closest_match(word[0].lower(), _VERBS):
        yield Suppression("", text)


def parse_suppression_annotation(value: str) -> Iterator[Suppression]:
    """Parse an annotation value with lines such as `QOS103, QOS405 the reason`."""
    for line in value.splitlines()[:_MAX_CODES]:
        text = line.strip()[:_MAX_LENGTH]
        match = _CODE.match(text)
        codes: list[str] = []
        end = 0
        while match and len(codes) < _MAX_CODES:
            codes.append(next(filter(None, match.groups())).upper())
            end = match.end()
            match = _NEXT_CODE.match(text, end)
        if text:
            yield from _build_suppressions(codes, text[end:])


def _build_suppressions(codes: list[str], rest: str) -> Iterator[Suppression]:
    until = ""
    reason = rest.strip(" \t:;,-")
    if match := _UNTIL.fullmatch(reason):
        until, reason = match[1], match[2].strip(" \t:;,-")
    for code in list(dict.fromkeys(codes))[:_MAX_CODES] or [""]:
        yield Suppression(code, reason, until)
