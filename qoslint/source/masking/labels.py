"""Hide a setting that a wrong indentation has put among labels or in a node selector.

The API server repeats an invalid label, and `diff` shows each edit of a node selector. Labels are
public, so only a value that does not look like one is hidden:

    nodeSelector:                            nodeSelector:
      pool: gpu-a100                           pool: gpu-a100
      dsn: s3cret!                             dsn: *******
      adminPassword: hunter2                   adminPassword: *******

`facts` lists all labels and annotations of a pod. An annotation can be any text, such as the login
of a monitoring agent, so only a value that is known to be harmless is shown.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping

from qoslint.core.span import FieldPath, get_at_path, walk_fields
from qoslint.k8s.api.validation.field import format_bad_value
from qoslint.k8s.api.validation.names import is_valid_label_value
from qoslint.source.files.urls import iter_private_ranges
from qoslint.source.masking.messages import HIDDEN, hide_assigned_value
from qoslint.source.masking.values import (
    is_amount,
    is_password_key,
    is_prose,
    list_entries,
    mask_setting,
    strip_value,
)

_LABEL_MAPS = ("labels", "matchLabels", "nodeSelector")
_JOINED_NAME = re.compile(r"(?:(?:[A-Z]++|[a-z\d]{1,24}+)(?:[._+-]++|$))+")
"""A name that may be too long for a label, or has a version such as `1.2.3+a1`."""
_NAME_PART = re.compile(
    r"""[a-z]{0,16}(?:\d{1,5}[a-z]?)?                 # proxy, v1, k8s
      | \d{1,2}[a-z]{1,6}                             # 2xlarge
      | [A-Z]{1,16}
      | (?:[A-Z][a-z]{2,15}+)+                        # RuntimeDefault, True
    """,
    re.VERBOSE,
)
"""A word of a name. A token has a longer word or number, or alternates letters and digits."""
_QUANTITY = re.compile(r"\d{1,13}(?:\.\d{1,9})?(?:[KMGTPE]i|[numkMGTPE])?")


def mask_label(key: str, value: str) -> str:
    """Overwrite the value of a label if it may be a password."""
    if _is_meant_as_label(key, value) and not is_password_key(key):
        return value
    return mask_setting(key, value)


def _is_meant_as_label(key: str, value: str) -> bool:
    if any(iter_private_ranges(value)):
        return False
    has_prefix = "/" in key  # No setting has a key such as `helm.sh/chart`.
    is_valid = not any(is_valid_label_value(value))
    return has_prefix or is_valid or is_prose(value) or bool(_JOINED_NAME.fullmatch(value))


def mask_labels(labels: Mapping[str, str]) -> dict[str, str]:
    """Return the labels, with `***` for each value that a finding would hide."""
    return _hide_entries(labels, lambda key, value: mask_label(key, value) == value)


def mask_annotations(annotations: Mapping[str, str]) -> dict[str, str]:
    """Return the annotations, with `***` for each value but an amount, a Boolean or a name."""
    return _hide_entries(annotations, _is_public_annotation)


def _is_public_annotation(key: str, value: str) -> bool:
    if is_password_key(key):
        return False
    if is_amount(value) or _QUANTITY.fullmatch(value):
        return True
    return all(map(_NAME_PART.fullmatch, re.split("[._+-]", value)))


def _hide_entries(
    entries: Mapping[str, str], is_public: Callable[[str, str], bool]
) -> dict[str, str]:
    return {
        hide_assigned_value(key): value if is_public(key, value) else HIDDEN
        for key, value in entries.items()
    }


def is_label_field(field: str) -> bool:
    """Return whether a field, such as `metadata.labels.app`, is a label or a mapping of them."""
    return any(name in _LABEL_MAPS for name in re.split(r"[.\[]", field))


def mask_label_line(line: str) -> str:
    """Apply `mask_label` to each entry of a source line, so that no position moves."""
    parts, offset = [], 0
    for key, start, end in list_entries(line):
        value = strip_value(line[start:end])
        if mask_label(key, value) != value:
            parts += [line[offset:start], mask_setting(key, line[start:end])]
            offset = end
    return "".join(parts) + line[offset:]


def hide_label_values(message: str, data: object, path: FieldPath) -> str:
    """Hide the labels that may be passwords in the API server's message about a field of `data`."""
    field = get_at_path(data, path)
    for inner_path, value in ((path, field), *walk_fields(field, path)):
        is_label = len(inner_path) > 1 and inner_path[-2] in _LABEL_MAPS
        if is_label and isinstance(value, str) and mask_label(str(inner_path[-1]), value) != value:
            # One value has the quotes of Go, and a whole mapping has those of JSON.
            for quoted in (format_bad_value(value), json.dumps(value, ensure_ascii=False)):
                message = message.replace(quoted, f'"{HIDDEN}"')
    return message
