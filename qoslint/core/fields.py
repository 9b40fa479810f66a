"""Lenient access to untrusted YAML data. A value of the wrong type counts as absent."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping

Fields = Mapping[str, object]


def as_mapping(value: object) -> Fields:
    """Return the value if it is a mapping, else an empty mapping."""
    # Test None and dict first: the abstract class check is slow.
    return value if value is not None and isinstance(value, (dict, Mapping)) else {}


def as_list(value: object) -> list[object]:
    """Return the value if it is a list, otherwise an empty one."""
    return value if isinstance(value, list) else []


def as_str(value: object) -> str:
    """Return the value if it is a string, otherwise an empty one."""
    return value if isinstance(value, str) else ""


def get_field(value: object, *path: str) -> object:
    """Return the value at `path`, or None if it is absent."""
    for key in path:
        if value is None or not isinstance(value, (dict, Mapping)):
            return None
        value = value.get(key)
    return value


def get_str(value: object, *path: str) -> str:
    """Return the string at `path`, or "" if there is none."""
    return as_str(get_field(value, *path))


def iter_strings(value: object) -> Iterator[str]:
    """Yield the non-empty strings in a list."""
    return (item for item in as_list(value) if isinstance(item, str) and item)


def iter_mappings(value: object) -> Iterator[Fields]:
    """Yield the mappings in a list."""
    return (item for item in as_list(value) if isinstance(item, Mapping))


def as_string_map(value: object) -> dict[str, str]:
    """Return the entries of a mapping whose values are strings."""
    return {key: item for key, item in as_mapping(value).items() if isinstance(item, str)}


def is_true(value: object, *path: str) -> bool:
    """Return whether the value at `path` is the boolean true."""
    return get_field(value, *path) is True


def iter_children(value: object) -> Iterable[tuple[str | int, object]]:
    """Return the key or index and the value of each entry of a mapping or item of a list."""
    return value.items() if isinstance(value, dict) else enumerate(as_list(value))


def map_leaves(function: Callable[[object], object], value: object) -> object:
    """Copy nested mappings and lists, and pass every other value through `function`."""
    if isinstance(value, dict):
        return {key: map_leaves(function, item) for key, item in value.items()}
    if isinstance(value, list):
        return [map_leaves(function, item) for item in value]
    return function(value)
