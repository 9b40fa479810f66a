"""Kernel confinement of renderers, in case an input gets past qoslint's own checks.

A confined program reads its inputs and its own files, writes to its scratch directories, and has no
TCP. The difficulty is to know its own files, because `helm` may be a wrapper:

    /opt/tools/bin/helm:  #!/bin/sh
                          exec /srv/helm-3.19/helm "$@"

Here they are the script, the two executables that it names, /opt/tools/lib and similar directories,
and the programs and libraries of the system. The rest of /opt/tools and /srv stays unreadable.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import TypeVar

from qoslint.core.errors import ResourceError
from qoslint.core.system import landlock

_Result = TypeVar("_Result")

SWITCH_VARIABLE = "QOSLINT_CONFINEMENT"

_SYSTEM_PATHS = (
    # Not all of /usr: container images keep projects in /usr/src and settings in /usr/local/etc.
    *("/bin", "/usr/bin", "/usr/libexec", "/usr/local/bin"),
    *("/lib", "/lib64", "/usr/lib", "/usr/lib64", "/usr/local/lib", "/etc/ld.so.cache"),
    *("/nix/store", "/gnu/store", "/home/linuxbrew/.linuxbrew/Cellar"),
    # For the date and random functions of templates.
    *("/usr/share/zoneinfo", "/etc/localtime", "/dev/urandom"),
)
_PROGRAM_DIRECTORIES = ("bin", "shims")
_INSTALLATION_PATHS = ("lib", "lib64", "libexec", "installs", "versions", "pyvenv.cfg")
"""What an installation prefix or a version manager keeps next to its directory of programs."""

_MAX_SCRIPT_BYTES = 64 * 1024
_PATH_IN_SCRIPT = re.compile(r"""(?<=["'])/[\w.+@/ -]+(?=["'])|/[\w.+@/-]+""")
"""A quoted path, which may contain spaces, or an unquoted one."""


@dataclass(frozen=True)
class Confinement:
    """The files that a process may use. A directory includes everything below it."""

    programs: tuple[str, ...]
    """Trusted command words. The absolute paths among them can be run, with their own files."""
    readable: tuple[Path, ...] = ()
    writable: tuple[Path, ...] = ()


@dataclass(frozen=True)
class ConfinementStatus:
    """What the kernel restricts on this machine. `reason` says why something is unrestricted."""

    files: bool
    tcp: bool
    reason: str = ""


def detect_confinement() -> ConfinementStatus:
    """Return the restrictions that `call_confined` applies."""
    if os.environ.get(SWITCH_VARIABLE) == "off":
        return ConfinementStatus(files=False, tcp=False, reason=f"{SWITCH_VARIABLE} is off")
    abi = landlock.query_abi()
    if not abi:
        return ConfinementStatus(files=False, tcp=False, reason="needs Linux 5.13 with Landlock")
    if abi < landlock.TCP_ABI:
        return ConfinementStatus(files=True, tcp=False, reason="blocking TCP needs Linux 6.7")
    return ConfinementStatus(files=True, tcp=True)


def call_confined(spawn: Callable[[], _Result], confinement: Confinement, home: Path) -> _Result:
    """Call `spawn` so that the process that it starts is confined, and can also write to `home`.

    A short-lived thread takes the restriction and passes it on. That needs no helper program, and
    no Python code between fork and exec, which is unsafe in a process with threads.

    Raises:
        ResourceError: The kernel supports confinement, but it cannot be applied.
    """
    if not detect_confinement().files:
        return spawn()
    rules = list(_iter_rules(confinement, home))
    with ThreadPoolExecutor(max_workers=1) as thread:
        try:
            thread.submit(landlock.restrict_thread, rules).result()
        except (OSError, RuntimeError) as error:  # A container may limit the number of threads.
            raise ResourceError(
                f"cannot confine the renderer: {error}; "
                f"if you trust the repository, set {SWITCH_VARIABLE}=off"
            ) from error
        return thread.submit(spawn).result()


def _iter_rules(confinement: Confinement, home: Path) -> Iterator[tuple[Path, int]]:
    for path in _find_program_files(confinement.programs):
        yield path, landlock.READ | landlock.EXECUTE
    for path in confinement.readable:
        yield path, landlock.READ
    for path in (*confinement.writable, home, Path(os.devnull)):
        yield path, landlock.READ | landlock.WRITE
    # Names only. If `subprocess` cannot list /proc/self/fd, it may close every possible descriptor.
    yield Path("/proc"), landlock.READ_DIRECTORY


@cache
def _find_program_files(programs: tuple[str, ...]) -> frozenset[Path]:
    """Return the existing files and directories that the programs need in order to start."""
    pending = [Path(word) for word in programs if word.startswith("/")]
    paths = set(map(Path, _SYSTEM_PATHS))
    if sys.executable in programs:
        # A virtual environment may hold a copy of the interpreter, far from its libraries.
        paths.update(Path(sys.base_prefix, name) for name in _INSTALLATION_PATHS)
    while pending:
        program = pending.pop()
        if program in paths:
            continue
        paths.add(program)
        if program.parent.name in _PROGRAM_DIRECTORIES:
            paths.update(program.parent.with_name(name) for name in _INSTALLATION_PATHS)
        pending.append(program.resolve())
        pending.extend(_iter_named_executables(program))
    return frozenset(path.resolve() for path in paths if os.access(path, os.R_OK))


def _iter_named_executables(program: Path) -> Iterator[Path]:
    """Yield the executables that a script names, including its interpreter."""
    try:
        with program.open("rb") as stream:
            head = stream.read(_MAX_SCRIPT_BYTES)
    except OSError:
        return
    if not head.startswith(b"#!"):
        return
    for name in _PATH_IN_SCRIPT.findall(os.fsdecode(head)):
        candidates = (
            name,
            f"{program.parent}{name}",  # "$(dirname "$0")/helm-3"
            f"{name}/{program.name}",  # PATH=/srv/helm-3.19 helm
        )
        for candidate in candidates:
            path = Path(os.path.normpath(candidate))
            if os.access(path, os.X_OK) and path.is_file():
                yield path
