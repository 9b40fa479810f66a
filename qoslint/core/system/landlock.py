"""The three system calls of Landlock, which lets a Linux thread give up access to files and TCP.

A restriction cannot be undone, and child processes inherit it. Each version of the interface (ABI)
can deny more. The constants are from include/uapi/linux/landlock.h (Linux 6.12).
"""

from __future__ import annotations

import os
import stat
import struct
import sys
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from qoslint.core.errors import raise_if_exhausted

if TYPE_CHECKING:
    from ctypes import CDLL

EXECUTE = 1 << 0
WRITE_FILE = 1 << 1
READ_FILE = 1 << 2
READ_DIRECTORY = 1 << 3
_CREATE_AND_REMOVE = 0b1_1111_1111 << 4  # REMOVE_DIR to MAKE_SYM
_REFER = 1 << 13
_TRUNCATE = 1 << 14

READ = READ_FILE | READ_DIRECTORY
WRITE = WRITE_FILE | _CREATE_AND_REMOVE | _REFER | _TRUNCATE
_FILE_RIGHTS = EXECUTE | WRITE_FILE | READ_FILE | _TRUNCATE
"""The kernel rejects a rule that grants any other right on a single file."""

_BIND_AND_CONNECT_TCP = 0b11
_ABSTRACT_SOCKETS_AND_SIGNALS = 0b11

_REFER_ABI = 2
_TRUNCATE_ABI = 3
TCP_ABI = 4
_SCOPE_ABI = 6

_SYS_CREATE_RULESET = 444
_SYS_ADD_RULE = 445
_SYS_RESTRICT_SELF = 446
_CREATE_RULESET_VERSION = 1
_RULE_PATH_BENEATH = 1
_PR_SET_NO_NEW_PRIVS = 38


@cache
def query_abi() -> int:
    """Return the kernel's Landlock ABI version, or 0 if Landlock is unavailable."""
    if sys.platform != "linux":
        return 0
    try:
        return _call("syscall", _SYS_CREATE_RULESET, 0, 0, _CREATE_RULESET_VERSION)
    except (OSError, ImportError):  # Python can be built without ctypes.
        return 0


def restrict_thread(rules: Iterable[tuple[Path, int]]) -> None:
    """Deny the calling thread everything but the given rights, each on a path and all below it.

    Paths that cannot be opened are skipped.

    Raises:
        OSError: The kernel refuses the restriction.
    """
    abi = query_abi()
    handled = EXECUTE | READ | WRITE
    if abi < _REFER_ABI:
        handled &= ~_REFER
    if abi < _TRUNCATE_ABI:
        handled &= ~_TRUNCATE
    network = _BIND_AND_CONNECT_TCP if abi >= TCP_ABI else 0
    scopes = _ABSTRACT_SOCKETS_AND_SIGNALS if abi >= _SCOPE_ABI else 0
    # Older kernels accept the longer structure if the fields that they lack are zero.
    attributes = struct.pack("=QQQ", handled, network, scopes)
    ruleset = _call("syscall", _SYS_CREATE_RULESET, attributes, len(attributes), 0)
    try:
        for path, rights in rules:
            _add_rule(ruleset, path, rights & handled)
        _call("prctl", _PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
        _call("syscall", _SYS_RESTRICT_SELF, ruleset, 0)
    finally:
        os.close(ruleset)


def _add_rule(ruleset: int, path: Path, rights: int) -> None:
    try:
        descriptor = os.open(path, os.O_PATH)
    except OSError as error:
        raise_if_exhausted(error)
        return
    try:
        if not stat.S_ISDIR(os.fstat(descriptor).st_mode):
            rights &= _FILE_RIGHTS
        rule = struct.pack("=Qi", rights, descriptor)
        _call("syscall", _SYS_ADD_RULE, ruleset, _RULE_PATH_BENEATH, rule, 0)
    finally:
        os.close(descriptor)


@cache
def _load_libc() -> CDLL:
    import ctypes  # A run that renders nothing does not need it.

    return ctypes.CDLL(None, use_errno=True)


def _call(function: str, *arguments: int | bytes) -> int:
    """Call a variadic C function with longs and pointers. Raise OSError if it fails."""
    import ctypes

    values = [ctypes.c_long(item) if isinstance(item, int) else item for item in arguments]
    result: int = getattr(_load_libc(), function)(*values)
    if result < 0:
        number = ctypes.get_errno()
        raise OSError(number, f"Landlock: {os.strerror(number)}")
    return result
