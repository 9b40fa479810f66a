"""Detection of secret values in rendered output and error messages."""

from __future__ import annotations

import base64
import binascii
import re
from collections.abc import Iterator

from qoslint.core.fields import as_string_map, get_field, map_leaves
from qoslint.core.span import walk_fields

UNKNOWN_VALUE = "${unknown-value}"
"""The placeholder for a value that is encrypted or not in Git."""

_ENCRYPTED_VALUE = re.compile(r"ENC\[AES256_GCM,[^\[\]\n]*\]")

_PLACEHOLDER = re.compile(r"\$\{[\w-]+\}?")

_MIN_FRAGMENT_LENGTH = 8
"""Shorter strings are likely to match by coincidence."""


def iter_secret_fragments(value: str) -> Iterator[str]:
    """Yield the distinctive lines of a value: as written, base64-decoded and encoded."""
    for form in (value, _decode_base64(value), base64.b64encode(value.encode()).decode()):
        lines = (line.strip() for line in form.splitlines())
        yield from (line for line in lines if len(line) >= _MIN_FRAGMENT_LENGTH)


def iter_scalars(value: object) -> Iterator[str]:
    """Yield every string and integer in a value as a string, including keys."""
    pending = [value]
    while pending:
        item = pending.pop()
        if isinstance(item, str):
            yield item
        elif isinstance(item, dict):
            pending += reversed([*item, *item.values()])
        elif isinstance(item, list):
            pending += reversed(item)
        elif isinstance(item, int):
            yield str(item)


def is_encrypted_value(value: object) -> bool:
    """Return whether SOPS has encrypted a scalar."""
    return isinstance(value, str) and value.startswith("ENC[")


def mask_encrypted_values(text: str) -> str:
    """Replace each value that SOPS has encrypted with a placeholder, keeping the lines."""
    return _ENCRYPTED_VALUE.sub(UNKNOWN_VALUE, text)


def mask_encrypted_data(value: object) -> object:
    """Like `mask_encrypted_values`, for a parsed document."""
    return map_leaves(lambda leaf: UNKNOWN_VALUE if is_encrypted_value(leaf) else leaf, value)


def iter_placeholders(values: object) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield each `${NAME}` in Helm values, after the key whose name or value has it."""
    for path, value in walk_fields(values):
        for text in (*path[-1:], value):
            if isinstance(text, str):
                yield from ((tuple(map(str, path)), name) for name in _PLACEHOLDER.findall(text))


def name_placeholder(key: tuple[str, ...], placeholder: str) -> str:
    """Name a result of `iter_placeholders` for a message. Encrypted values are named by key."""
    return f"the value `{'.'.join(key)}`" if placeholder == UNKNOWN_VALUE else placeholder


def list_placeholder_names(message: str) -> tuple[str, ...]:
    """Name each placeholder that a renderer's message quotes."""
    found = dict.fromkeys(_PLACEHOLDER.findall(message))
    return tuple("an encrypted value" if name == UNKNOWN_VALUE else name for name in found)


def read_data_entries(data: object) -> dict[str, str]:
    """Return the decoded text entries of a ConfigMap or Secret. Encrypted ones stay as written."""
    entries = as_string_map(get_field(data, "data"))
    if get_field(data, "kind") != "Secret":
        return entries
    decoded = {}
    for key, value in entries.items():
        text = value if is_encrypted_value(value) else _decode_base64(value)
        # An entry that cannot be decoded is left out, but an empty one is kept.
        if text or not value:
            decoded[key] = text
    return decoded | as_string_map(get_field(data, "stringData"))


def _decode_base64(value: str) -> str:
    try:
        return base64.b64decode("".join(value.split()), validate=True).decode()
    except (binascii.Error, ValueError):
        return ""
