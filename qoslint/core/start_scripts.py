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
_HERE_DOCUMENT = re.compile(
    r"""<<-?\s*+["']?(\w++).*?(?:^[ \t]*+\1$|\Z)""", re.DOTALL | re.MULTILINE
)
_SHELL_TOKEN = re.compile(
    r"""\#.*
      | (?P<end>[;&|<>\n])
      | (?P<word>(?: [^\s;&|<>"'\\] | \\. | "(?:[^"\\]|\\.)*" | '[^']*+' )+)
    """,
    re.VERBOSE,
)
_COMMENT = re.compile(r"(?<!\S)#.*")
_ASSIGNMENT_OR_USE = re.compile(
    r"""\$\{?(?P<used>\w++)
      | (?<![\w$-]) (?P<name>\w++) \+?= (?P<value> \([^()]*+\) | "[^"]*+" | '[^']*+' | [^\s;]*+ )
    """,
    re.VERBOSE,
)
_CONSTANT = re.compile(r"[\w./][\w./-]{0,200}")
_VARIABLE = re.compile(r"\$(?:(\w++)|\{(\w++)\})")
_VARIABLE_START = re.compile(r"\$\{?([\w@*]*+)")
_OPTION = re.compile(r"(maxmemory|--include)\s++([^\s);&|\\]*+)")
_SIZE = re.compile(r"[0-9]{1,18}[kmg]?b?", re.IGNORECASE)
_PATH = re.compile(r"(?<![\w./$}:-])[\w./-]++(?<=\.conf)")
"""The path of a configuration file, but no part of a URL, which may have a token."""
_VARIABLE_PATH = re.compile(r"\$[\w./{}-]++(?<=\.conf)")
_VALUE_COUNTS = {"--replicaof": 2, "--slaveof": 2}


class ClueKind(StrEnum):
    """What a script mentions."""

    START = "start"
    """The script starts the server."""
    SIZE = "size"
    FILE = "file"
    """A file whose name the script repeats, so that it may write the file itself."""
    INPUT = "input"
    """Any other file. The container must have it from elsewhere."""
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
    """Yield each argument of the server. A value of an option has that option before it."""
    option, missing = "", 0
    for argument in arguments:
        yield f"{option} {argument}" if missing else argument
        missing = max(missing - 1, 0)
        if argument.strip().startswith("--"):
            option = argument.strip()
            missing = 0 if " " in option else _VALUE_COUNTS.get(option, 1)


def may_set_size(option: str) -> bool:
    """Return whether one of `iter_options` may set `maxmemory`. A variable can be any options."""
    return option.lower().startswith(("$", "--maxmemory ", "--include "))


def list_clues(script: str) -> list[Clue]:
    """Return what a script mentions, or nothing if it starts no server that it may give a size."""
    if len(script) > MAX_TEXT_LENGTH or not any(name in script for name in _SERVERS):
        return []
    script = _expand_constants(script)
    servers = list(_iter_server_arguments(script))
    sources = [source for arguments in servers for source in _iter_sources(arguments)]
    if not sources:
        return []
    code = _COMMENT.sub("", script).replace("\\\n", " ")
    text = _remove_quotes(code)
    paths = _PATH.findall(text)
    mentions = Counter(map(posixpath.basename, paths))
    clues = [Clue(ClueKind.START)]
    for path in paths:
        is_repeated = mentions[posixpath.basename(path)] > 1
        clues.append(Clue(ClueKind.FILE if is_repeated else ClueKind.INPUT, path))
    # A sentinel stores no keys, and it is unknown which branch a container takes.
    if _VARIABLE_PATH.search(text) or any("--sentinel" in arguments for arguments in servers):
        clues.append(_UNKNOWN)
    for option, value in _OPTION.findall(text):
        if option == "--include":
            sources.append(value)
        else:
            clues.append(Clue(ClueKind.SIZE, value) if _SIZE.fullmatch(value) else _UNKNOWN)
    if any(
        not (item in paths or item.startswith("--")) for item in _follow_variables(sources, code)
    ):
        clues.append(_UNKNOWN)
    return list(dict.fromkeys(clues))


def _iter_server_arguments(script: str) -> Iterator[list[str]]:
    for words in split_script(script):
        if (start := find_server(words)) is not None:
            yield words[start + 1 :]


def _iter_sources(arguments: Sequence[str]) -> Iterator[str]:
    """Yield the arguments through which a server can get a size: its file, and some options."""
    for position, option in enumerate(iter_options(arguments)):
        if may_set_size(option) or (position == 0 and not option.startswith("-")):
            yield option


def _follow_variables(sources: Sequence[str], code: str) -> Iterator[str]:
    """Yield the sources, with those in the script's own variables in place of these variables."""
    values, pending = _index_assignments(code), list(sources)
    seen = {"@", "*"}  # The caller looks at the script's own arguments.
    while pending:
        source = pending.pop()
        name = variable[1] if (variable := _VARIABLE_START.match(source)) else None
        if name in seen:
            continue
        if name is None or name not in values:
            yield source
            continue
        seen.add(name)
        for value in values[name]:
            pending += _iter_sources(_remove_quotes(value).strip("()").split())


def _index_assignments(code: str) -> dict[str, list[str]]:
    """Return the values of each variable. One that is read first may be from the environment."""
    values: dict[str, list[str]] = {}
    inherited = set()
    for match in _ASSIGNMENT_OR_USE.finditer(code):
        if match["used"] and match["used"] not in values:
            inherited.add(match["used"])
        elif match["name"]:
            values.setdefault(match["name"], []).append(match["value"])
            if re.search(rf"\$\{{{match['name']}:?[-=]", match["value"]):
                inherited.add(match["name"])
    return {name: found for name, found in values.items() if name not in inherited}


def _expand_constants(script: str) -> str:
    """Replace each variable that the script sets once, to a path or a size."""
    constants = {}
    for name, values in _index_assignments(_COMMENT.sub("", script)).items():
        if len(values) == 1 and _CONSTANT.fullmatch(value := _remove_quotes(values[0])):
            constants[name] = value
    return _VARIABLE.sub(lambda match: constants.get(match[1] or match[2], match[0]), script)


def _remove_quotes(text: str) -> str:
    return text.replace('"', "").replace("'", "")
