"""Validation of CronJob schedules.

Mirrors `github.com/robfig/cron/v3` parser.go ParseStandard.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from qoslint.k8s.gocompat.duration import DurationError, parse_duration
from qoslint.k8s.gocompat.strconv import atoi

_DESCRIPTORS = frozenset(
    f"@{word}"
    for word in ("yearly", "annually", "monthly", "weekly", "daily", "midnight", "hourly")
)
_EVERY = "@every "
_MAX_SCHEDULE_LENGTH = 1000


class _CronFieldBounds(NamedTuple):
    """The numbers and names that one field may have."""

    min: int
    max: int
    names: Mapping[str, int]


def _enumerate_names(first: int, names: str) -> dict[str, int]:
    return {name: first + index for index, name in enumerate(names.split())}


_FIELDS = (
    _CronFieldBounds(0, 59, {}),
    _CronFieldBounds(0, 23, {}),
    _CronFieldBounds(1, 31, {}),
    _CronFieldBounds(1, 12, _enumerate_names(1, "jan feb mar apr may jun jul aug sep oct nov dec")),
    _CronFieldBounds(0, 6, _enumerate_names(0, "sun mon tue wed thu fri sat")),
)


class _ScheduleError(ValueError):
    """An invalid schedule, with the upstream parser's message."""


def find_schedule_error(schedule: str) -> str | None:
    """Return the parser's error message, or None if the schedule is valid."""
    try:
        _check_schedule(schedule)
    except _ScheduleError as error:
        return str(error)
    return None


def _check_schedule(schedule: str) -> None:
    if len(schedule) > _MAX_SCHEDULE_LENGTH:
        raise _ScheduleError(
            f"schedules of more than {_MAX_SCHEDULE_LENGTH} characters are not evaluated"
        )
    if schedule.startswith(("TZ=", "CRON_TZ=")):
        # The time zone itself is not checked: CronJobs may not name one here anyway.
        schedule = schedule.partition(" ")[2].strip()
    if schedule.startswith("@"):
        _check_descriptor(schedule)
        return
    fields = schedule.split()
    if len(fields) != len(_FIELDS):
        joined = " ".join(fields)
        raise _ScheduleError(
            f"expected exactly {len(_FIELDS)} fields, found {len(fields)}: [{joined}]"
        )
    for field, bounds in zip(fields, _FIELDS, strict=True):
        for expression in filter(None, field.split(",")):
            _check_range(expression, bounds)


def _check_descriptor(schedule: str) -> None:
    if schedule.startswith(_EVERY):
        try:
            parse_duration(schedule.removeprefix(_EVERY))
        except DurationError as error:
            raise _ScheduleError(f"failed to parse duration {schedule}: {error}") from None
    elif schedule not in _DESCRIPTORS:
        raise _ScheduleError(f"unrecognized descriptor: {schedule}")


def _check_range(expression: str, bounds: _CronFieldBounds) -> None:
    """Check a number, range or wildcard with an optional step (`getRange`)."""
    span, *steps = expression.split("/")
    low, *highs = span.split("-")
    if low in ("*", "?"):
        start, end = bounds.min, bounds.max
    else:
        start = end = _parse_int_or_name(low, bounds)
        if len(highs) > 1:
            raise _ScheduleError(f"too many hyphens: {expression}")
        if highs:
            end = _parse_int_or_name(highs[0], bounds)
    if len(steps) > 1:
        raise _ScheduleError(f"too many slashes: {expression}")
    step = _parse_int(steps[0]) if steps else 1
    if steps and not highs:
        end = bounds.max
    _check_bounds(start, end, bounds, expression)
    if step == 0:
        raise _ScheduleError(f"step of range should be a positive number: {expression}")


def _check_bounds(start: int, end: int, bounds: _CronFieldBounds, expression: str) -> None:
    if start < bounds.min:
        raise _ScheduleError(
            f"beginning of range ({start}) below minimum ({bounds.min}): {expression}"
        )
    if end > bounds.max:
        raise _ScheduleError(f"end of range ({end}) above maximum ({bounds.max}): {expression}")
    if start > end:
        raise _ScheduleError(
            f"beginning of range ({start}) beyond end of range ({end}): {expression}"
        )


def _parse_int_or_name(text: str, bounds: _CronFieldBounds) -> int:
    named = bounds.names.get(text.lower())
    return _parse_int(text) if named is None else named


def _parse_int(text: str) -> int:
    """Parse a non-negative integer with the errors of Go's `strconv.Atoi`."""
    try:
        number = atoi(text)
    except ValueError as error:
        raise _ScheduleError(f"failed to parse int from {text}: {error}") from None
    if number < 0:
        raise _ScheduleError(f"negative number ({number}) not allowed: {text}")
    return number
