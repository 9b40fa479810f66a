"""QOS711: a resource or priority setting in Helm values has no effect on the output."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from qoslint.core.span import FieldPath, format_field_path
from qoslint.discovery.result import UnreadValue
from qoslint.plugin import OBJECT, Problem

_NULL_HELP = (
    "Set an amount, or move the null to values that are passed to the release, such as a file "
    "for `-f`. Not every version of Helm applies a null from a parent chart's values.yaml."
)


def check_unread_value(value: UnreadValue) -> Iterator[Problem]:
    """Report the value, with the keys that the chart reads instead."""
    message = f"`{format_field_path(value.key)}` has no effect on {OBJECT}"
    if value.is_null:
        message += ": Helm ignores this null and keeps the dependency's default."
        yield Problem(value.ref, message, help=_NULL_HELP)
        return
    if value.key[:-1] in value.suggestions:
        yield Problem(value.ref, f"{message}; the chart reads its content one level higher.")
        return
    if value.suggestions:
        yield Problem(value.ref, f"{message}; did you mean {_join_keys(value.suggestions)}?")
        return
    advice = "Read it in a template, or remove it." if value.is_own_default else "Remove it."
    if value.alternatives:
        advice = (
            f"Remove it, and check the amounts in {_join_keys(value.alternatives)}, which is set."
        )
    yield Problem(value.ref, f"{message}, because no template reads it.", help=advice)


def _join_keys(keys: Iterable[FieldPath]) -> str:
    return " or ".join(f"`{format_field_path(key)}`" for key in keys)
