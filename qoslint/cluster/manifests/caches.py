"""The `maxmemory` with which a container starts Redis or Valkey.

The server's first argument can be a file. Its other arguments count as further lines of that file,
and the last line for a setting wins (Valkey 9, `src/server.c main`, `src/config.c
loadServerConfig`):

    redis-server /conf/redis.conf                       the `maxmemory` of the file
    redis-server /conf/redis.conf --maxmemory 160mb     160mb
    redis-server /conf/redis.conf $MORE_OPTIONS         unknown

A file is known only if the container mounts it from a ConfigMap.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence

from qoslint.cluster.manifests.heaps import (
    ConfigMapFinder,
    ProgramInput,
    list_arguments,
    read_entries,
)
from qoslint.cluster.manifests.images import get_program
from qoslint.core.fields import Fields, as_mapping, get_field, get_str, iter_mappings
from qoslint.core.heap_flags import MAX_TEXT_LENGTH, HeapLimit, may_name_cache, parse_max_memory

_SERVERS = ("redis-server", "valkey-server")
_SCRIPT_FLAG = re.compile(r"-[a-z]*c")
_SUBSTITUTION = re.compile(r"\$\([^()]*+\)|`[^`]*+`")
_HERE_DOCUMENT = re.compile(r"""<<-?\s*+["']?(\w++).*?(?:^\s*\1$|\Z)""", re.DOTALL | re.MULTILINE)
_SHELL_TOKEN = re.compile(
    r"""\#.*
      | (?P<end>[;&|<>\n])
      | (?P<word>(?: [^\s;&|<>"'\\] | \\. | "(?:[^"\\]|\\.)*" | '[^']*+' )+)
    """,
    re.VERBOSE,
)


def find_cache_limit(
    container: Fields, pod_spec: Fields, find: ConfigMapFinder
) -> tuple[HeapLimit, ProgramInput] | None:
    """Return a container's `maxmemory` and its source, or None if there is no certain one.

    If a script can start the server in several ways, the smallest size counts.
    """
    found = []
    for arguments in _iter_server_arguments(container):
        if not arguments:
            continue  # The script only mentions the server, as in `pgrep redis-server`.
        source = _find_last_option(arguments)
        if source is None:
            source = _find_mounted_entry(arguments[0].value, container, pod_spec, find)
        limit = parse_max_memory(source.value) if source else None
        is_sentinel = any(item.value == "--sentinel" for item in arguments)  # It stores no keys.
        if source is None or limit is None or is_sentinel:
            return None
        found.append((limit, source))
    return min(found, key=lambda item: item[0].bytes, default=None)


def _iter_server_arguments(container: Fields) -> Iterator[Sequence[ProgramInput]]:
    """Yield the arguments of each command that starts the server."""
    words = list_arguments(container)
    if words and not container.get("command"):
        # The `docker-entrypoint.sh` of both official images puts the server before such arguments.
        is_for_server = words[0].value.startswith("-") or words[0].value.endswith(".conf")
        if is_for_server and may_name_cache(get_program(get_str(container, "image"))):
            yield words
            return
    if not any(may_name_cache(word.value) for word in words):
        return
    for command in _list_commands(words):
        for index, word in enumerate(command):
            if _is_server(word):
                yield command[index + 1 :]
                break


def _is_server(word: ProgramInput) -> bool:
    return posixpath.basename(word.value) in _SERVERS


def _list_commands(words: list[ProgramInput]) -> list[list[ProgramInput]]:
    """Return the commands of the script after `sh -c`, or else the words as the only command."""
    for index, word in enumerate(words[:-1]):
        if _is_server(word):
            break
        if _SCRIPT_FLAG.fullmatch(word.value):
            return _split_script(words[index + 1])
    return [words]


def _split_script(script: ProgramInput) -> list[list[ProgramInput]]:
    if len(script.value) > MAX_TEXT_LENGTH:
        return []
    # A pipe within `$(...)` does not end the command around it.
    text = _SUBSTITUTION.sub("$_", script.value.replace("\\\n", " "))
    text = _HERE_DOCUMENT.sub("\n", text)
    commands: list[list[ProgramInput]] = [[]]
    for token in _SHELL_TOKEN.finditer(text):
        if token["end"]:
            commands.append([])
        elif word := token["word"]:
            commands[-1].append(script._replace(value=word.replace('"', "").replace("'", "")))
    return commands


def _find_last_option(arguments: Sequence[ProgramInput]) -> ProgramInput | None:
    """Return the last argument that may set `maxmemory`, with its value as a line of a file."""
    found, option = None, ""
    for argument in arguments:
        is_value = option.startswith("--") and " " not in option
        line = f"{option} {argument.value}" if is_value else argument.value
        is_variable = line.startswith("$")  # It can expand to any options.
        if is_variable or line.lower().startswith(("--maxmemory ", "--include ")):
            found = argument._replace(value=line.removeprefix("--"))
        option = argument.value.strip()
    return found


def _find_mounted_entry(
    file: str, container: Fields, pod_spec: Fields, find: ConfigMapFinder
) -> ProgramInput | None:
    """Return the entry of a ConfigMap that a container sees as `file`, if that is certain."""
    path = posixpath.normpath(posixpath.join(get_str(container, "workingDir"), file))
    mounts = {}
    for mount in iter_mappings(container.get("volumeMounts")):
        root = posixpath.normpath(get_str(mount, "mountPath"))
        if f"{path}/".startswith(f"{root}/"):
            mounts[root] = mount
    if not mounts:
        return None
    root = max(mounts, key=len)  # An inner mount hides the others.
    mount = mounts[root]
    if mount.get("subPathExpr"):
        return None
    in_volume = posixpath.normpath(f"./{get_str(mount, 'subPath')}{path.removeprefix(root)}")
    entries: list[ProgramInput] = []
    for source in _iter_config_map_sources(pod_spec, get_str(mount, "name")):
        by_key = read_entries(find(get_str(source, "name")))
        if not source.get("items"):
            entries = by_key.get(in_volume, entries)
        for item in iter_mappings(source.get("items")):
            if posixpath.normpath(get_str(item, "path")) == in_volume:
                entries = by_key.get(get_str(item, "key"), [])
    return entries[0] if entries and entries[0].is_certain else None


def _iter_config_map_sources(pod_spec: Fields, volume_name: str) -> Iterator[Fields]:
    """Yield the ConfigMaps of a volume. In a projected volume, a later file replaces an earlier."""
    for volume in iter_mappings(pod_spec.get("volumes")):
        if volume.get("name") == volume_name:
            for source in (volume, *iter_mappings(get_field(volume, "projected", "sources"))):
                if config_map := as_mapping(source.get("configMap")):
                    yield config_map
