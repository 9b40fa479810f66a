"""Lenient access to untrusted YAML data. A value of the wrong type counts as absent."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from types import MappingProxyType

Fields = Mapping[str, object]

_EMPTY: Fields = MappingProxyType({})


def as_mapping(value: object) -> Fields:
    """Return the value if it is a mapping, else an empty mapping."""
    return value if isinstance(value, Mapping) else _EMPTY


def get_field(value: object, *path: str) -> object:
    """Return the value at `path`, or None if it is absent."""
    for key in path:
        value = as_mapping(value).get(key)
    return value


def get_str(value: object, *path: str) -> str:
    """Return the string at `path`, or "" if there is none."""
    field = get_field(value, *path)
    return field if isinstance(field, str) else ""


def iter_strings(value: object) -> Iterator[str]:
    """Yield the non-empty strings in a list."""
    return (item for item in list_items(value) if isinstance(item, str) and item)


def iter_mappings(value: object) -> Iterator[Fields]:
    """Yield the mappings in a list."""
    return (item for item in list_items(value) if isinstance(item, Mapping))


def as_string_map(value: object) -> dict[str, str]:
    """Return the entries of a mapping whose values are strings."""
    return {key: item for key, item in as_mapping(value).items() if isinstance(item, str)}


def is_true(value: object, *path: str) -> bool:
    """Return whether the value at `path` is the boolean true."""
    return get_field(value, *path) is True


def join_under_root(*parts: str) -> str | None:
    """Join and normalize a root-relative path: "" for the root, None if it escapes."""
    segments: list[str] = []
    for segment in "/".join(parts).split("/"):
        if segment == "..":
            if not segments:
                return None
            segments.pop()
        elif segment not in ("", "."):
            segments.append(segment)
    return "/".join(segments)


def secure_join(*parts: str) -> str:
    """Join and normalize a path, ignoring `..` at the root (securejoin.SecureJoin)."""
    segments: list[str] = []
    for segment in "/".join(parts).split("/"):
        if segment == "..":
            del segments[-1:]
        elif segment not in ("", "."):
            segments.append(segment)
    return "/".join(segments)


def list_items(value: object) -> Iterable[object]:
    """Return `value` if it is a list, or else an empty tuple."""
    return value if isinstance(value, list) else ()
