"""What a shell script that starts Redis or Valkey says about `maxmemory`.

Such a script collects options in variables, copies files and has branches. Nothing here follows
that. Each size and each configuration file that the script mentions may be the one that counts:

    cp /mounted/redis.conf /etc/redis.conf          file /mounted/redis.conf
    ARGS=("--include" "/etc/redis.conf")            file /etc/redis.conf
    ARGS+=("--maxmemory 1gb")                       size 1gb
    exec redis-server "${ARGS[@]}"

A script can hold passwords, so only these clues are kept.
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from enum import StrEnum
from typing import NamedTuple

MAX_TEXT_LENGTH = 20_000
"""Longer arguments and variables are scripts with embedded data, and are skipped."""

_SERVERS = ("redis-server", "valkey-server")
_SUBSTITUTION = re.compile(r"\$\([^()]*+\)|`[^`]*+`")
_HERE_DOCUMENT = re.compile(r"""<<-?\s*+["']?(\w++).*?(?:^\s*\1$|\Z)""", re.DOTALL | re.MULTILINE)
_SHELL_TOKEN = re.compile(
    r"""\#.*
      | (?P<end>[;&|<>\n])
      | (?P<word>(?: [^\s;&|<>"'\\] | \\. | "(?:[^"\\]|\\.)*" | '[^']*+' )+)
    """,
    re.VERBOSE,
)
_COMMENT = re.compile(r"(?<!\S)#.*")
_ASSIGNED_NAME = re.compile(r"(?<![\w$-])(\w++)\+?=")
_CONSTANT = re.compile(r"""(?<![\w$-])(\w++)=(["']?)([\w./][\w./-]{0,200}+)\2(?![^\s;])""")
_VARIABLE = re.compile(r"\$(?:(\w++)|\{(\w++)\})")
_VARIABLE_START = re.compile(r"\$\{?([\w@*]*+)")
_OPTION = re.compile(r"(maxmemory|--include)\s++([^\s);&|\\]*+)")
_SIZE = re.compile(r"[0-9]{1,18}[kmg]?b?", re.IGNORECASE)
_PATH = re.compile(r"(?<![\w./$}-])[\w./-]++")


class ClueKind(StrEnum):
    """What a script mentions."""

    START = "start"
    """The script starts the server."""
    SIZE = "size"
    FILE = "file"
    """A file that the script may copy, write or pass to the server."""
    INPUT = "input"
    """A file that the server reads, and that the script does not write."""
    UNKNOWN = "unknown"
    """A size or further options that the script does not state."""


class Clue(NamedTuple):
    """A size such as `1gb`, or the path of a file."""

    kind: ClueKind
    value: str = ""

    def format(self) -> str:
        """Return one line, which no reader of heap flags or of a redis.conf takes for its own."""
        return f"script {self.kind} {self.value}".rstrip()


_UNKNOWN = Clue(ClueKind.UNKNOWN)


def parse_clues(text: str) -> list[Clue]:
    """Return the clues among the lines of a text; see `Clue.format`."""
    lines = re.findall(rf"^script ({'|'.join(ClueKind)}) ?(.*)", text, re.MULTILINE)
    return [Clue(ClueKind(kind), value) for kind, value in lines]


def find_server(words: Sequence[str]) -> int | None:
    """Return the position of the server in a command, if the command has it."""
    positions = (i for i, word in enumerate(words) if posixpath.basename(word) in _SERVERS)
    return next(positions, None)


def split_script(script: str) -> list[list[str]]:
    """Return the words of each command, without their quotes."""
    if len(script) > MAX_TEXT_LENGTH:
        return []
    # A pipe within `$(...)` does not end the command around it.
    text = _SUBSTITUTION.sub("$_", script.replace("\\\n", " "))
    text = _HERE_DOCUMENT.sub("\n", text)
    commands: list[list[str]] = [[]]
    for token in _SHELL_TOKEN.finditer(text):
        if token["end"]:
            commands.append([])
        elif word := token["word"]:
            commands[-1].append(_remove_quotes(word))
    return commands


def iter_options(arguments: Sequence[str]) -> Iterator[str]:
    """Yield each argument of the server. The value of an option has that option before it."""
    option = ""
    for argument in arguments:
        is_value = option.startswith("--") and " " not in option
        yield f"{option} {argument}" if is_value else argument
        option = argument.strip()


def may_set_size(option: str) -> bool:
    """Return whether one of `iter_options` may set `maxmemory`. A variable can be any options."""
    return option.lower().startswith(("$", "--maxmemory ", "--include "))


def list_clues(script: str) -> list[Clue]:
    """Return what a script mentions, or nothing if it starts no server that it may give a size."""
    if len(script) > MAX_TEXT_LENGTH or not any(name in script for name in _SERVERS):
        return []
    assigned = Counter(_ASSIGNED_NAME.findall(_COMMENT.sub("", script)))
    script = _expand_constants(script, assigned)
    sources = list(_iter_sources(script))
    if not sources:
        return []
    text = _remove_quotes(_COMMENT.sub("", script).replace("\\\n", " "))
    paths = [path for path in _PATH.findall(text) if path.endswith(".conf")]
    mentions = Counter(map(posixpath.basename, paths))
    clues = [Clue(ClueKind.START), *(Clue(ClueKind.FILE, path) for path in paths)]
    for option, value in _OPTION.findall(text):
        if option == "--include":
            sources.append(value)
        else:
            clues.append(Clue(ClueKind.SIZE, value) if _SIZE.fullmatch(value) else _UNKNOWN)
    for source in sources:
        if variable := _VARIABLE_START.match(source):
            # The caller looks at the script's own arguments.
            if variable[1] not in {*assigned, "@", "*"}:
                clues.append(_UNKNOWN)
        elif not source.startswith("--") and mentions[posixpath.basename(source)] <= 1:
            is_path = "/" in source and _PATH.fullmatch(source)
            clues.append(Clue(ClueKind.INPUT, source) if is_path else _UNKNOWN)
    return list(dict.fromkeys(clues))


def _iter_sources(script: str) -> Iterator[str]:
    """Yield the arguments through which a server can get a size: its file, and some options."""
    for words in split_script(script):
        start = find_server(words)
        if start is None or "--sentinel" in words:  # A sentinel stores no keys.
            continue
        for position, option in enumerate(iter_options(words[start + 1 :])):
            if may_set_size(option) or (position == 0 and not option.startswith("-")):
                yield option


def _expand_constants(script: str, assigned: Counter[str]) -> str:
    """Replace each variable that the script sets once, to a path or a size."""
    found = _CONSTANT.findall(_COMMENT.sub("", script))
    constants = {name: value for name, _, value in found if assigned[name] == 1}
    return _VARIABLE.sub(lambda match: constants.get(match[1] or match[2], match[0]), script)


def _remove_quotes(text: str) -> str:
    return text.replace('"', "").replace("'", "")
