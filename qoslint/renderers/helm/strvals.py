"""Parser for Helm's `--set` syntax (pkg/strvals/parser.go)."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import TypeAlias

MAX_NESTING = 30
MAX_INDEX = 65536

MutableValues: TypeAlias = dict[str, object]
_Converter: TypeAlias = Callable[[str], object]

_INTEGER = re.compile(r"[+-]?[0-9]+")
_KEYWORDS = {"true": True, "false": False, "null": None}


class Int64(int):
    """An integer from `--set`. Templates see an int64, whereas files produce a float64."""


class SetSyntaxError(ValueError):
    """An invalid `--set` name or value."""


class _SetScanner:
    def __init__(self, text: str) -> None:
        self.text = text
        self.offset = 0

    def read_until(self, stops: str) -> tuple[str, str]:
        """Return the unescaped text up to a stop character, and that character ("" at the end)."""
        characters: list[str] = []
        while self.offset < len(self.text):
            character = self.text[self.offset]
            self.offset += 1
            if character in stops:
                return "".join(characters), character
            if character == "\\":
                character = self.text[self.offset : self.offset + 1]
                self.offset += 1
            characters.append(character)
        return "".join(characters), ""

    def peek_rest(self) -> str:
        return self.text[self.offset :]


def parse_into(values: MutableValues, name: str, value: str, convert: _Converter) -> None:
    """Apply `name=value` to `values` in place, passing each scalar through `convert`.

    Raises:
        SetSyntaxError: The syntax is invalid or conflicts with the existing values.
    """
    scanner = _SetScanner(f"{name}={value}")
    _parse_key(scanner, values, 0, convert)
    if scanner.peek_rest():
        raise SetSyntaxError(f"unexpected trailing text {scanner.peek_rest()!r}")


def typed_val(text: str) -> object:
    """Convert a `--set` string to a boolean, null or integer if possible (`typedVal`)."""
    lower = text.lower()
    if lower in _KEYWORDS:
        return _KEYWORDS[lower]
    if text == "0" or (not text.startswith("0") and _INTEGER.fullmatch(text)):
        number = int(text) if len(text) <= 20 else 1 << 64
        if -(1 << 63) <= number < 1 << 63:
            return Int64(number)
    return text


def escape_literal(text: str) -> str:
    """Escape text so that it is parsed as a single verbatim value."""
    return re.sub(r"([\\,{])", r"\\\1", text)


def escape_commas(text: str) -> str:
    """Escape commas unless the value is a list, as Argo CD does for `parameters`."""
    if text.startswith("{") and text.endswith("}"):
        return text
    return re.sub(r"([^\\]),", r"\1\\,", text)


def _parse_key(scanner: _SetScanner, data: MutableValues, depth: int, convert: _Converter) -> None:
    name, stop = scanner.read_until("=[,.")
    match stop:
        case "[":
            index = _parse_index(scanner)
            items = _require_list(data[name]) if name in data else []
            _set_key(data, name, _parse_list_item(scanner, items, index, depth, convert))
        case "=":
            _set_key(data, name, _parse_value(scanner, convert))
        case ".":
            if depth + 1 > MAX_NESTING:
                raise SetSyntaxError(f"name is nested more than {MAX_NESTING} levels deep")
            child = data.get(name, {})
            if not isinstance(child, dict):
                raise SetSyntaxError(f"{name!r} is not a mapping")
            _parse_key(scanner, child, depth + 1, convert)
            if not child:
                raise SetSyntaxError(f"{name!r} has no value")
            _set_key(data, name, child)
        case _:
            raise SetSyntaxError(f"{name!r} has no value")


def _set_key(data: MutableValues, name: str, value: object) -> None:
    if name:
        data[name] = value


def _require_list(value: object) -> list[object]:
    if not isinstance(value, list):
        raise SetSyntaxError("cannot index a value that is not a list")
    return value


def _parse_index(scanner: _SetScanner) -> int:
    text, stop = scanner.read_until("]")
    if not stop or not text.isdecimal() or int(text[:9]) > MAX_INDEX:
        raise SetSyntaxError(f"{text!r} is not an index from 0 to {MAX_INDEX}")
    return int(text)


def _parse_list_item(
    scanner: _SetScanner, items: list[object], index: int, depth: int, convert: _Converter
) -> list[object]:
    text, stop = scanner.read_until("[.=")
    if text:
        raise SetSyntaxError(f"unexpected {text!r} after an index")
    old = items[index] if index < len(items) else None
    value: object
    match stop:
        case "=":
            value = _parse_value(scanner, convert)
        case "[":
            nested_items = [] if old is None else _require_list(old)
            value = _parse_list_item(scanner, nested_items, _parse_index(scanner), depth, convert)
        case ".":
            child: MutableValues = old if isinstance(old, dict) else {}
            _parse_key(scanner, child, depth, convert)
            value = child
        case _:
            raise SetSyntaxError("an index has no value")
    items.extend([None] * (index + 1 - len(items)))
    items[index] = value
    return items


def _parse_value(scanner: _SetScanner, convert: _Converter) -> object:
    if not scanner.peek_rest():
        return ""
    if scanner.text[scanner.offset] != "{":
        return convert(scanner.read_until(",")[0])
    scanner.offset += 1
    items: list[object] = []
    while True:
        text, stop = scanner.read_until(",}")
        if not stop:
            raise SetSyntaxError("a list must end with '}'")
        items.append(convert(text))
        if stop == "}":
            if scanner.peek_rest().startswith(","):
                scanner.offset += 1
            return items
