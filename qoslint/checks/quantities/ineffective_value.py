"""QOS711: a resource or priority setting in Helm values has no effect on the output."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.span import format_field_path
from qoslint.discovery.result import UnreadValue
from qoslint.plugin import OBJECT, Problem


def check_unread_value(value: UnreadValue) -> Iterator[Problem]:
    """Report the value, with the keys that the chart reads instead."""
    message = f"`{format_field_path(value.key)}` has no effect on {OBJECT}"
    if names := [f"`{format_field_path(key)}`" for key in value.suggestions]:
        message += f"; did you mean {' or '.join(names)}?"
    else:
        message += ", because no template reads it."
    advice = "Read it in a template, or remove it." if value.is_default and not names else ""
    yield Problem(value.ref, message, help=advice)
