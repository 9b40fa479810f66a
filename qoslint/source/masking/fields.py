"""Hide a setting that has slipped into a field whose value a report repeats.

`diff` shows the edits of many fields, and the API server repeats a value that it rejects:

    hard: {pods: ten, dsn: s3cret-42}        hard: {pods: ten, dsn: *********}
    volumes: [DB_PASSWORD=hunter2]           volumes: [DB_PASSWORD=***]
"""

from __future__ import annotations

from itertools import pairwise

from qoslint.core.span import FieldPath
from qoslint.source.masking.labels import hide_label_values, mask_label
from qoslint.source.masking.messages import (
    hide_assigned_value,
    hide_joined_entry,
    hide_joined_words,
    hide_quoted_assignments,
)
from qoslint.source.masking.values import QUANTITY_LISTS, is_meant_as_resource, mask_setting


def mask_field(value: object, path: FieldPath) -> object:
    """Return the value of the field at `path`, without what may be a password in it."""
    if isinstance(value, dict):
        return {key: mask_field(item, (*path, key)) for key, item in value.items()}
    if isinstance(value, list):
        return [mask_field(item, (*path, index)) for index, item in enumerate(value)]
    if not isinstance(value, str | int | float):
        return value
    masked = _mask_scalar(str(value), path)
    return value if masked == str(value) else masked


def _mask_scalar(text: str, path: FieldPath) -> str:
    key = str(path[-1]) if path else ""
    parent = str(path[-2]) if len(path) > 1 else ""
    if parent in QUANTITY_LISTS and is_meant_as_resource(key, parent):
        return hide_joined_entry(text)
    if _is_among_quantities(path):
        text = mask_setting(key, text)
    elif parent == "nodeSelector":
        text = mask_label(key, text)
    return hide_joined_words(hide_assigned_value(text))


def _is_among_quantities(path: FieldPath) -> bool:
    # The `limits` of a LimitRange are a list of items, not of quantities.
    return any(parent in QUANTITY_LISTS and isinstance(key, str) for parent, key in pairwise(path))


def mask_rejection(message: str, data: object, path: FieldPath) -> str:
    """Hide what may be a password in the API server's message about a field of `data`."""
    return hide_quoted_assignments(hide_label_values(message, data, path))
