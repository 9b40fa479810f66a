"""The flags and variables that limit the heap of a language runtime, or the size of a cache.

The JVM uses `-Xmx` and `-XX:MaxRAMPercentage` (`src/hotspot/share/runtime/arguments.cpp
set_heap_size`), Go uses GOMEMLIMIT (`src/runtime/mgcpacer.go readGOMEMLIMIT`), and Node.js uses
`--max-old-space-size` in MiB. Redis and Valkey use `maxmemory`.

A ConfigMap can hold passwords, so its values are reduced to these settings before they are used or
cached:

    JAVA_OPTS: -Xms1g -Xmx3g -Ddb.password=s3cret    ->    JAVA_OPTS: -Xmx3g
    redis.conf: (a whole file)                       ->    redis.conf: maxmemory 1gb
    start.sh: (a script that starts Redis)           ->    start.sh: (its sizes and paths)
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from qoslint.core.fields import Fields, as_string_map
from qoslint.core.start_scripts import MAX_TEXT_LENGTH, list_clues

HEAP_SETTINGS_FIELD = "qoslint.dev/heap-settings"
"""The field that replaces the `data` of a ConfigMap in the render cache."""

JVM_HINT = re.compile(r"(?<![a-z])(?:java|jvm|jdk|jre|openjdk)(?![a-z])|-Xm[sx]", re.IGNORECASE)
"""Matches text which suggests that a container runs a JVM."""

_XMX = re.compile(r"(?<![\w-])-(?:Xmx|XX:MaxHeapSize=)(\d{1,18})([kKmMgGtT]?)(?![\w.])")
_VARIABLE_SIZE = re.compile(r"-Xmx\d{0,18}[${<%@]")
_PERCENTAGE = re.compile(r"(?<![\w-])-XX:MaxRAMPercentage=(\d{1,3})(?:\.(\d{1,4})\d{0,20})?(?!\w)")
_OLD_SPACE = re.compile(r"(?<![\w-])--max[-_]old[-_]space[-_]size[= ](\d{1,9})(?![\w.])")
_GO_LIMIT = re.compile(r"(\d{1,18})(?:B|([KMGT])iB)?")
_PLACEHOLDER = re.compile(r"\$[{(]|\{\{|<path:")
_DECIDING_LINE = re.compile(
    r"^[ \t]*+(?:(?:maxmemory|include)[ \t]|\$|\{\{|<path:).*", re.IGNORECASE | re.MULTILINE
)
"""A line that sets `maxmemory`, or that may do so through another file or a placeholder."""
_MAX_MEMORY = re.compile(r"""\s*+maxmemory\s++(["']?)([0-9]{1,18})([kmg]?)(b?)\1\s*+""")
_MAX_MEMORY_LINE = re.compile(r"^[ \t]*+maxmemory[ \t]", re.IGNORECASE | re.MULTILINE)
UNKNOWN_MAX_MEMORY = "maxmemory unknown"

_POWERS = {"": 0, "k": 1, "m": 2, "g": 3, "t": 4}
MILLION = 1_000_000


class HeapLimit(NamedTuple):
    """A heap limit in bytes, or in millionths of the container's memory limit."""

    setting: str
    """The flag or variable as written, such as `-Xmx2g`."""
    bytes: int = 0
    millionths: int = 0

    @property
    def is_jvm(self) -> bool:
        """Whether the setting is a flag of the JVM."""
        return self.setting.startswith("-X")

    @property
    def is_cache(self) -> bool:
        """Whether the setting is that of Redis or Valkey."""
        return self.setting.startswith("maxmemory")

    def resolve_bytes(self, limit: int) -> int:
        """Return the heap size in bytes under a container memory limit of `limit` bytes."""
        return self.bytes or limit * self.millionths // MILLION


def parse_heap_limits(name: str, text: str) -> Iterator[HeapLimit]:
    """Yield the heap limits in the variable `name`, or in an argument if the name is empty.

    The last flag wins, and an absolute size takes precedence over a percentage.
    """
    if name == "GOMEMLIMIT" and (match := _GO_LIMIT.fullmatch(text)):
        number, unit = match.groups("")
        yield HeapLimit(f"GOMEMLIMIT={text}", int(number) * 1024 ** _POWERS[unit.lower()])
    has_flag = "-X" in text or "--max" in text  # The patterns are much slower.
    if not has_flag or len(text) > MAX_TEXT_LENGTH or _VARIABLE_SIZE.search(text):
        return
    if sizes := [*_XMX.finditer(text)]:
        number, unit = sizes[-1].groups()
        yield HeapLimit(sizes[-1][0], int(number) * 1024 ** _POWERS[unit.lower()])
    elif percentages := [*_PERCENTAGE.finditer(text)]:
        whole, fraction = percentages[-1].groups("")
        yield HeapLimit(percentages[-1][0], millionths=int(whole + fraction.ljust(4, "0")))
    if sizes := [*_OLD_SPACE.finditer(text)]:
        yield HeapLimit(sizes[-1][0], int(sizes[-1][1]) * 1024**2)


def may_name_cache(text: str) -> bool:
    """Return whether a text, such as an image or a whole manifest, mentions Redis or Valkey."""
    return "redis" in text or "valkey" in text


def parse_max_memory(config: str) -> HeapLimit | None:
    """Return the last `maxmemory` in a configuration of Redis or Valkey.

    The result is None if it is unknown, invalid or 0, which means no maximum. `1g` is 1000^3 bytes,
    and `1gb` is 1024^3 (Valkey 9, `src/util.c memtoull`).
    """
    if "maxmemory" not in config.lower():  # The pattern is much slower.
        return None
    lines = _DECIDING_LINE.findall(config)
    match = _MAX_MEMORY.fullmatch(lines[-1].lower()) if lines else None
    if match is None:
        return None
    _, number, prefix, suffix = match.groups()
    size = int(number) * (1024 if suffix else 1000) ** _POWERS[prefix]
    return HeapLimit(f"maxmemory {number}{prefix}{suffix}", size) if size else None


def has_max_memory(config: str) -> bool:
    """Return whether a configuration has a line for `maxmemory`, with whichever value."""
    return "maxmemory" in config.lower() and bool(_MAX_MEMORY_LINE.search(config))


def read_heap_settings(config_map: Fields) -> dict[str, str]:
    """Return the heap settings in each entry of a ConfigMap, or "" for an entry without any.

    An entry that suggests a JVM, but states no certain size, gives "java".
    """
    if HEAP_SETTINGS_FIELD in config_map:
        return as_string_map(config_map[HEAP_SETTINGS_FIELD])
    entries = as_string_map(config_map.get("data"))
    return {key: _reduce_entry(key, value) for key, value in entries.items()}


def _reduce_entry(key: str, value: str) -> str:
    lines = [_reduce_to_heap(key, value), *(clue.format() for clue in list_clues(value))]
    # The default redis.conf has 100 kB of comments, so the length of such a file is not limited.
    if cache := parse_max_memory(value):
        lines.append(cache.setting)
    elif has_max_memory(value):
        lines.append(UNKNOWN_MAX_MEMORY)
    return "\n".join(filter(None, lines))


def _reduce_to_heap(key: str, value: str) -> str:
    if len(value) > MAX_TEXT_LENGTH:
        return ""
    # `configMapKeyRef` can give any key the name GOMEMLIMIT, but a bare number could be a PIN.
    if _GO_LIMIT.fullmatch(value) and (value.endswith("iB") or "MEMLIMIT" in key.upper()):
        return value
    flags = " ".join(limit.setting for limit in parse_heap_limits("", value))
    if flags and not _PLACEHOLDER.search(value):  # A placeholder can add a flag that wins.
        return flags
    return "java" if JVM_HINT.search(f"{key} {value}") else ""
