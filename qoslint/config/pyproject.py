"""Parsing of `[tool.qoslint]` in pyproject.toml, and location of its keys."""

from __future__ import annotations

import datetime
import itertools
import re
import tomllib
from collections.abc import Mapping

from qoslint.core.errors import ConfigError
from qoslint.core.schema import Json
from qoslint.core.span import FieldPath
from qoslint.k8s.gocompat.integers import MAX_INT64, MIN_INT64

_MAX_LENGTH = 1_000_000
_MAX_DEPTH = 100
# tomllib takes quadratic time in the number of parts of a dotted key.
_MAX_SQUARED_DOTS = 10_000_000
_TABLE = re.compile(r"\s*(?P<open>\[\[?)(?P<name>[^\[\]]+)\]\]?\s*(?:#.*)?")
_ERROR_LINE = re.compile(
    r"(?P<message>.*) \(at (?:line (?P<line>\d+), column \d+|end of document)\)"
)


def parse_tool_table(name: str, text: str) -> Mapping[str, Json] | None:
    """Return `[tool.qoslint]` as JSON data, or None if the table is absent.

    Raises:
        ConfigError: The text mentions qoslint and is malformed or too complex.
    """
    if "qoslint" not in text:
        return None
    squared_dots = sum(line.count(".") ** 2 for line in text.split("\n"))
    if len(text) > _MAX_LENGTH or squared_dots > _MAX_SQUARED_DOTS:
        raise ConfigError(f"{name}: the file is too long, or a key has too many dots")
    tool = _parse_toml(name, text).get("tool")
    if not isinstance(tool, dict) or "qoslint" not in tool:
        return None
    try:
        data: Mapping[str, Json] = _convert_to_json(tool["qoslint"], _MAX_DEPTH)
    except RecursionError:
        location = f"{name}:{find_key_line(text, ())}"
        raise ConfigError(f"{location}: the configuration is nested too deeply") from None
    except OverflowError:
        location = f"{name}:{find_key_line(text, ())}"
        raise ConfigError(f"{location}: a number exceeds 64 bits") from None
    return data


def _parse_toml(name: str, text: str) -> dict[str, Json]:
    try:
        return tomllib.loads(text)
    except RecursionError:
        raise ConfigError(f"{name}:1: the file is nested too deeply") from None
    except tomllib.TOMLDecodeError as error:
        match = _ERROR_LINE.fullmatch(str(error))
        message, line = (match["message"], match["line"]) if match else (str(error), None)
        raise ConfigError(f"{name}:{line or text.count(chr(10)) + 1}: {message}") from error
    except ValueError:
        raise ConfigError(f"{name}: a number has too many digits") from None


def _convert_to_json(value: Json, depth: int) -> Json:
    """Convert TOML values to JSON; dates become ISO strings."""
    if depth == 0:
        raise RecursionError
    if isinstance(value, dict):
        return {key: _convert_to_json(item, depth - 1) for key, item in value.items()}
    if isinstance(value, list):
        return [_convert_to_json(item, depth - 1) for item in value]
    if isinstance(value, int) and not MIN_INT64 <= value <= MAX_INT64:
        raise OverflowError
    if isinstance(value, datetime.date | datetime.time):
        return value.isoformat()
    return value


def find_key_line(text: str, path: FieldPath) -> int:
    """Return the line of a config field, or of its nearest parent that can be found.

    tomllib reports no positions, so this searches the text for each key's table header, then for
    its first assignment.
    """
    lines = text.split("\n")
    table: tuple[str, ...] = ("tool", "qoslint")
    line_index = _find_table_header(lines, table, 0) or 0
    for step, index in itertools.zip_longest(path, path[1:]):
        if isinstance(step, int):
            continue
        table = (*table, step)
        occurrence = index if isinstance(index, int) else 0
        header = _find_table_header(lines, table, occurrence, line_index)
        line_index = _find_assignment(lines, step, line_index) if header is None else header
    return line_index + 1


def _find_table_header(
    lines: list[str], table: tuple[str, ...], occurrence: int, start: int = 0
) -> int | None:
    """Return the line index of a table header's 0-based `occurrence` from `start`."""
    for line_index in range(start, len(lines)):
        match = _TABLE.fullmatch(lines[line_index])
        if match and tuple(_split_dotted_key(match["name"])) == table:
            if occurrence == 0:
                return line_index
            occurrence -= 1
    return None


def _split_dotted_key(dotted: str) -> list[str]:
    return [part.strip().strip("\"'") for part in dotted.split(".")]


def _find_assignment(lines: list[str], key: str, start: int) -> int:
    """Return the index of the next line that assigns `key`, or `start` if none does."""
    assigns = re.compile(rf"""(?:^|[\s{{,."']){re.escape(key)}["']?\s*(?:=|\.)""")
    for line_index in range(start, len(lines)):
        if assigns.search(lines[line_index]):
            return line_index
    return start
