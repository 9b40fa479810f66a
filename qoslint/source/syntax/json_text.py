"""Reading and writing JSON. Unlike YAML, JSON allows escaped surrogates and long keys."""

from __future__ import annotations

import json
import math
import re
from collections.abc import Callable
from typing import NamedTuple

from qoslint.k8s.gocompat.integers import MIN_INT64

_MAX_UINT64 = 2**64 - 1
_SURROGATE = re.compile(r"\\[uU][dD][89a-fA-F]")
# Match every escape, so that an escaped backslash never starts another one.
_ESCAPE = re.compile(
    r"(?P<pair>\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2})"
    r"|(?P<lone>\\u[dD][89a-fA-F][0-9a-fA-F]{2})|\\."
)
_SPECIAL_IN_YAML = re.compile("[\x7f-\x9f\u2028\u2029\ud800-\udfff\ufeff\ufffe\uffff]")


class ParsedJson(NamedTuple):
    """A JSON value, and whether it had duplicate keys (the last one wins)."""

    value: object
    has_duplicate_keys: bool


def parse_json(text: str) -> ParsedJson | None:
    """Parse a JSON object or array. Return None for any other text."""
    if text.lstrip(" \t\r\n")[:1] not in ("{", "["):
        return None
    has_duplicates = False

    def build_mapping(pairs: list[tuple[str, object]]) -> dict[str, object]:
        nonlocal has_duplicates
        mapping = dict(pairs)
        has_duplicates = has_duplicates or len(mapping) != len(pairs)
        return mapping

    try:
        value = json.loads(
            _replace_lone_surrogates(text),
            object_pairs_hook=build_mapping,
            parse_constant=_reject_constant,
        )
    except (ValueError, RecursionError):
        return None
    return ParsedJson(value, has_duplicates)


def parse_json_string(text: str) -> str | None:
    """Parse a JSON string literal. Return None for any other text."""
    try:
        value = json.loads(_replace_lone_surrogates(text))
    except (ValueError, RecursionError):
        return None
    return value if isinstance(value, str) else None


def dump_json(
    data: object, *, indent: int | None = None, default: Callable[[object], object] | None = None
) -> str:
    """Return JSON that has the same value for a YAML parser. The options are those of `json.dumps`.

    Use this for any text that Helm or Kustomize reads. `json.dumps` writes an emoji as a pair of
    escaped surrogates, which is invalid both in YAML and in a string of a Go template.
    """
    text = json.dumps(data, ensure_ascii=False, indent=indent, default=default)
    return _SPECIAL_IN_YAML.sub(lambda match: f"\\u{ord(match[0]):04x}", text)


def is_within_limits(value: object, max_depth: int, max_nodes: int) -> bool:
    """Return whether a value is within the size limits and its numbers fit Go's types."""
    level, nodes, depth = [value], 0, -1
    while level:
        nodes += len(level)
        depth += 1
        if depth > max_depth or nodes > max_nodes or not all(map(_is_in_range, level)):
            return False
        children: list[object] = []
        for parent in level:
            if isinstance(parent, dict):
                children.extend(parent.values())
            elif isinstance(parent, list):
                children.extend(parent)
        level = children
    return True


def mask_surrogates(text: str) -> str:
    """Replace escaped surrogates so that the YAML parser accepts them, preserving offsets."""
    if _SURROGATE.search(text) is None:
        return text
    return _ESCAPE.sub(_mask_escape, text)


def _replace_lone_surrogates(text: str) -> str:
    """Replace unpaired surrogates with U+FFFD, as Go does."""
    if _SURROGATE.search(text) is None:
        return text
    return _ESCAPE.sub(lambda match: "\\ufffd" if match["lone"] else match[0], text)


def _mask_escape(escape: re.Match[str]) -> str:
    if escape["pair"]:
        return "\\ufffd\\ufffd"
    return "\\ufffd" if escape["lone"] else escape[0]


def _is_in_range(value: object) -> bool:
    if isinstance(value, float):
        return math.isfinite(value)
    if isinstance(value, int):
        return MIN_INT64 <= value <= _MAX_UINT64
    return True


def _reject_constant(constant: str) -> object:
    raise ValueError(f"{constant} is not JSON")
