"""Version ranges for `kubeVersion` and dependencies (github.com/Masterminds/semver/v3)."""

from __future__ import annotations

import re
from typing import NamedTuple

_NUMBER = r"(?:0|[1-9][0-9]*)"
_SUFFIX = r"(?:-([0-9A-Za-z.-]+))?(?:\+[0-9A-Za-z.-]+)?"
_VERSION = re.compile(rf"v?({_NUMBER})(?:\.({_NUMBER}))?(?:\.({_NUMBER}))?{_SUFFIX}")
_LOOSE_VERSION = re.compile(rf"v?[0-9]+(?:\.[0-9]+){{0,2}}{_SUFFIX}")
"""NewVersion also accepts leading zeros, as in a date or an abbreviated commit."""
_PART = r"([0-9]+|[xX*])"
_CONSTRAINT = re.compile(
    rf"\s*(=|!=|>|<|>=|=>|<=|=<|~|~>|\^|)\s*(v?{_PART}(?:\.{_PART})?(?:\.{_PART})?{_SUFFIX})"
    r"(?:\s*,(?=.)|\s|$)"
)
_HYPHEN_RANGE = re.compile(r"([^\s,]+)\s+-\s+([^\s,]+)")

_MAX_LENGTH = 256
_MAX_RANGE_LENGTH = 512


class SemanticVersion(NamedTuple):
    """A semantic version. A prerelease sorts before its release."""

    major: int
    minor: int
    patch: int
    prerelease: str = ""

    @property
    def sort_key(self) -> tuple[object, ...]:
        """The key that orders versions by precedence."""
        # Numbers are compared as numbers, and go before any identifier with a letter.
        identifiers = tuple(
            (0, int(part), "") if part.isdigit() else (1, 0, part)
            for part in self.prerelease.split(".")
        )
        return (self.major, self.minor, self.patch, not self.prerelease, identifiers)


class _Constraint(NamedTuple):
    operator: str
    version: SemanticVersion
    precision: int
    """The number of components specified, from 0 to 3."""


def parse_semver(text: str) -> SemanticVersion | None:
    """Parse a version, defaulting missing components to 0. Return None if it is invalid."""
    match = _VERSION.fullmatch(text.strip()) if len(text) <= _MAX_LENGTH else None
    if match is None:
        return None
    major, minor, patch, prerelease = match.groups()
    return SemanticVersion(int(major), int(minor or 0), int(patch or 0), prerelease or "")


def is_version_in_range(version: str, ranges: str) -> bool | None:
    """Return whether `version` satisfies `ranges`, or None if either is invalid."""
    parsed = parse_semver(version)
    if parsed is None or len(ranges) > _MAX_RANGE_LENGTH:
        return None
    alternatives = [_parse_constraints(part) for part in ranges.split("||")]
    if any(constraints is None for constraints in alternatives):
        return None
    for constraints in filter(None, alternatives):
        # One constraint with a prerelease admits prereleases to its whole group.
        if parsed.prerelease and not any(item.version.prerelease for item in constraints):
            continue
        if all(_is_satisfied(constraint, parsed) for constraint in constraints):
            return True
    return False


def is_range(revision: str) -> bool:
    """Return whether `revision` is a valid range and not a single version.

    Mirrors Argo CD's `util/versions` IsConstraint.
    """
    is_valid = is_version_in_range("0.0.0", revision) is not None
    return is_valid and not _LOOSE_VERSION.fullmatch(revision)


def _parse_constraints(text: str) -> list[_Constraint] | None:
    text = _HYPHEN_RANGE.sub(r">=\1 <=\2", text).strip()
    constraints: list[_Constraint] = []
    position = 0
    while match := _CONSTRAINT.match(text, position):
        constraints.append(_parse_constraint(match))
        position = match.end()
    return constraints if constraints and position == len(text) else None


def _parse_constraint(match: re.Match[str]) -> _Constraint:
    operator, _, *parts, prerelease = match.groups()
    numbers: list[int] = []
    for part in parts:
        if part is None or not part.isdigit():
            break
        numbers.append(int(part))
    major, minor, patch = (*numbers, 0, 0, 0)[:3]
    version = SemanticVersion(major, minor, patch, prerelease or "")
    return _Constraint(operator, version, len(numbers))


def _is_satisfied(constraint: _Constraint, version: SemanticVersion) -> bool:
    operator, bound, precision = constraint
    is_lower = version.sort_key < bound.sort_key
    match operator:
        case "!=":
            if precision == 2 and version.prerelease != bound.prerelease:
                return True
            return (
                version[:precision] != bound[:precision] if 0 < precision < 3 else version != bound
            )
        case ">":
            return (
                version.sort_key > bound.sort_key
                if precision in (0, 3)
                else version[:precision] > bound[:precision]
            )
        case "<":
            return is_lower
        case ">=" | "=>":
            return not is_lower
        case "<=" | "=<":
            return (
                version.sort_key <= bound.sort_key
                if precision == 3
                else version[: precision or 2] <= bound[: precision or 2]
            )
        case "^":
            return not is_lower and _is_caret_compatible(bound, precision or 3, version)
        case "~" | "~>":
            # "~0.0.0" accepts every version.
            fixed = 0 if precision == 3 and not any(bound[:3]) else min(precision, 2)
            return not is_lower and version[:fixed] == bound[:fixed]
        case _:
            return version[:precision] == bound[:precision] and (
                not is_lower if precision < 3 else version == bound
            )


def _is_caret_compatible(bound: SemanticVersion, precision: int, version: SemanticVersion) -> bool:
    """Compare components up to and including the first nonzero one of `bound`."""
    numbers = bound[:3]
    fixed = next((index for index in range(precision) if numbers[index]), precision - 1) + 1
    return version[:fixed] == numbers[:fixed]
