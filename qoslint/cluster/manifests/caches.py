"""The `maxmemory` with which a container starts Redis or Valkey.

The server's first argument can be a file. Its other arguments count as further lines of that file,
and the last line for a setting wins (Valkey 9, `src/server.c main`, `src/config.c
loadServerConfig`):

    redis-server /conf/redis.conf                       the `maxmemory` of the file
    redis-server /conf/redis.conf --maxmemory 160mb     160mb
    redis-server /conf/redis.conf $MORE_OPTIONS         unknown

A file is known only if the container mounts it from a ConfigMap. If the arguments do not tell, as
when a mounted script collects them, each size in the start script and in its files may count.
"""

from __future__ import annotations

import posixpath
import re
import shlex
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import NamedTuple, TypeAlias

from qoslint.cluster.manifests.heaps import (
    ConfigMapFinder,
    ConfigMapMatch,
    ProgramInput,
    list_arguments,
    read_entries,
)
from qoslint.cluster.manifests.images import get_program
from qoslint.core.fields import Fields, as_mapping, get_field, get_str, iter_mappings
from qoslint.core.heap_flags import (
    UNKNOWN_MAX_MEMORY,
    HeapLimit,
    has_max_memory,
    may_name_cache,
    parse_max_memory,
)
from qoslint.core.start_scripts import (
    Clue,
    ClueKind,
    find_server,
    iter_options,
    list_clues,
    may_set_size,
    parse_clues,
    split_script,
)

_SCRIPT_FLAG = re.compile(r"-[a-z]*c")
_LAUNCHERS = frozenset({"sh", "ash", "bash", "dash", "exec", "source", ".", "tini", "dumb-init"})
_IMPLIED_SERVER = ProgramInput("", "redis-server", ())

_Command: TypeAlias = list[ProgramInput]
_FileFinder: TypeAlias = Callable[[str], ProgramInput | None]


class CacheSize(NamedTuple):
    """A `maxmemory` that a container may get."""

    limit: HeapLimit | None
    """None if it is unknown, or if there is no maximum."""
    source: ProgramInput
    is_in_file: bool = False
    """Whether the source is a configuration file, and not an argument or a script."""


def list_cache_sizes(container: Fields, pod_spec: Fields, find: ConfigMapFinder) -> list[CacheSize]:
    """Return each size that a container's server may get. There is none if it has no server."""
    words, image = list_arguments(container), get_str(container, "image")
    if not (may_name_cache(image) or any(may_name_cache(word.value) for word in words)):
        return []
    if words and not container.get("command") and may_name_cache(get_program(image)):
        # The `docker-entrypoint.sh` of both official images puts the server before such arguments.
        is_for_server = words[0].value.startswith("-") or words[0].value.endswith(".conf")
        words = [_IMPLIED_SERVER, *words] if is_for_server else words
    find_file = partial(_find_mounted_entry, container=container, pod_spec=pod_spec, find=find)
    script = _find_inline_script(words)
    commands = _split_script(script) if script else [words]
    sizes = list(_iter_final_sizes(commands, find_file))
    if sizes and all(size.limit for size in sizes):
        return sizes
    sizes = (
        _read_inline_script(script, words, find_file) if script else _read_command(words, find_file)
    )
    if may_name_cache(image):  # A check of a change loads mounted scripts only for such images.
        for command in commands:
            sizes += _read_mounted_script(command, find_file)
    return sizes


def _find_inline_script(words: _Command) -> ProgramInput | None:
    """Return the script after `sh -c`."""
    before_server = words[: find_server(_list_values(words))]
    for flag, script in zip(before_server, words[1:], strict=False):
        if _SCRIPT_FLAG.fullmatch(flag.value):
            return script
    return None


def _split_script(script: ProgramInput) -> list[_Command]:
    commands = split_script(script.value)
    return [[script._replace(value=word) for word in command] for command in commands]


def _list_values(words: _Command) -> list[str]:
    return [word.value for word in words]


def _iter_final_sizes(commands: Sequence[_Command], find_file: _FileFinder) -> Iterator[CacheSize]:
    """Yield the size that wins in each command that starts the server."""
    for command in commands:
        start = find_server(_list_values(command))
        if start is None or not (arguments := command[start + 1 :]):
            continue  # A script may only mention the server, as in `pgrep redis-server`.
        values = _list_values(arguments)
        options = zip(iter_options(values), arguments, strict=True)
        deciding = [(option, word) for option, word in options if may_set_size(option)]
        if "--sentinel" in values:  # It stores no keys.
            yield CacheSize(None, arguments[0])
        elif deciding:
            option, word = deciding[-1]
            yield CacheSize(parse_max_memory(option.removeprefix("--")), word)
        else:
            entry = find_file(values[0])
            yield _read_file(entry) if entry else CacheSize(None, arguments[0])


def _read_file(entry: ProgramInput) -> CacheSize:
    return CacheSize(parse_max_memory(entry.value), entry, is_in_file=True)


def _read_mounted_script(command: _Command, find_file: _FileFinder) -> list[CacheSize]:
    """Return the sizes of the program that a command runs, if that is a script in a ConfigMap."""
    for index, word in enumerate(command):
        if posixpath.basename(word.value) in _LAUNCHERS or word.value.startswith("-"):
            continue
        if entry := find_file(word.value):
            return _read_script(entry, parse_clues(entry.value), command[index + 1 :], find_file)
        break
    return []


def _read_inline_script(
    script: ProgramInput, words: _Command, find_file: _FileFinder
) -> list[CacheSize]:
    arguments = words[words.index(script) + 2 :]  # The word after the script is only its name.
    return _read_script(script, list_clues(script.value), arguments, find_file)


def _read_command(words: _Command, find_file: _FileFinder) -> list[CacheSize]:
    """Return the sizes that a plain command mentions, as if it were a script."""
    if not words:
        return []
    source = next((word for word in words if "maxmemory" in word.value), words[-1])
    return _read_script(source, list_clues(shlex.join(_list_values(words))), [], find_file)


def _read_script(
    script: ProgramInput, clues: Sequence[Clue], arguments: _Command, find_file: _FileFinder
) -> list[CacheSize]:
    """Return the sizes in a start script, in its files, and in the arguments that it passes on."""
    sizes = []
    for kind, value in clues:
        entry = find_file(value) if kind in (ClueKind.FILE, ClueKind.INPUT) else None
        if entry and has_max_memory(entry.value):
            sizes.append(_read_file(entry))
        elif kind is ClueKind.SIZE:
            sizes.append(CacheSize(parse_max_memory(f"maxmemory {value}"), script))
        elif kind is ClueKind.UNKNOWN or (kind is ClueKind.INPUT and entry is None):
            sizes.append(CacheSize(None, script))
    if clues and arguments:
        sizes += _read_command([_IMPLIED_SERVER, *arguments], find_file)
    return sizes


def _find_mounted_entry(
    file: str, container: Fields, pod_spec: Fields, find: ConfigMapFinder
) -> ProgramInput | None:
    """Return what a container sees as `file`, or None if no ConfigMap or Secret provides it.

    The cache omits the entries without a setting, so one that is missing counts as empty.
    """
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
    sources = list(_iter_volume_sources(pod_spec, get_str(mount, "name")))
    entries: list[ProgramInput] = []
    is_readable = True
    for source in (as_mapping(item.get("configMap")) for item in sources):
        match = find(get_str(source, "name")) if source else ConfigMapMatch()
        by_key, is_readable = read_entries(match), is_readable and match.is_certain
        if not source.get("items"):
            entries = by_key.get(in_volume, entries)
        for item in iter_mappings(source.get("items")):
            if posixpath.normpath(get_str(item, "path")) == in_volume:
                entries = by_key.get(get_str(item, "key"), [])
    if entries and entries[0].is_certain and entries[0].value:
        return entries[0]
    return ProgramInput("", "" if is_readable else UNKNOWN_MAX_MEMORY, ()) if sources else None


def _iter_volume_sources(pod_spec: Fields, volume_name: str) -> Iterator[Fields]:
    """Yield a volume's ConfigMaps and Secrets. If it is projected, a later file replaces others."""
    for volume in iter_mappings(pod_spec.get("volumes")):
        if volume.get("name") == volume_name:
            for source in (volume, *iter_mappings(get_field(volume, "projected", "sources"))):
                if source.get("configMap") or source.get("secret"):
                    yield source
