"""Child processes with resource limits and an isolated environment.

Renderer input comes from untrusted pull requests. Exceeding the time, memory or output limit is
reported as a result, not raised.
"""

from __future__ import annotations

import contextlib
import os
import resource
import select
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
from pathlib import Path
from typing import IO, NamedTuple

MIB = 1 << 20

_DEAD_PROXY = "http://127.0.0.1:9"
"""A closed port, so that network requests fail immediately."""

_OUT_OF_MEMORY_MARKERS = (b"out of memory", b"MemoryError", b"cannot allocate", b"malloc failed")
_CPU_LIMIT_SIGNALS = frozenset({signal.SIGKILL, signal.SIGXCPU})


class ProcessLimits(NamedTuple):
    """Limits on wall-clock and CPU time (seconds) and on memory and output (bytes)."""

    seconds: int = 30
    cpu_seconds: int = 30
    memory: int = 1024 * MIB
    output: int = 64 * MIB
    is_isolated: bool = True
    """Whether to hide the user's home directory and block HTTP requests."""


class ExceededLimit(StrEnum):
    """The limit that terminated a process; each value continues a sentence after "it"."""

    TIME = "exceeded the time limit"
    MEMORY = "exceeded the memory limit"
    OUTPUT = "exceeded the output limit"


class ProcessResult(NamedTuple):
    """The result of a process; `status` is its exit status or a negated signal number."""

    status: int
    stdout: bytes
    stderr: bytes
    exceeded: ExceededLimit | None = None


DEFAULT_LIMITS = ProcessLimits()


def run_process(
    command: Sequence[str],
    *,
    stdin: bytes = b"",
    cwd: Path,
    environment: Mapping[str, str],
    limits: ProcessLimits = DEFAULT_LIMITS,
) -> ProcessResult:
    """Run a process to completion; see `start_process`."""
    with start_process(
        command, stdin=stdin, cwd=cwd, environment=environment, limits=limits
    ) as running:
        return running.wait()


class RunningProcess:
    """A started process and its captured output."""

    def __init__(
        self,
        process: subprocess.Popen[bytes],
        stdout: IO[bytes],
        stderr: IO[bytes],
        limits: ProcessLimits,
    ) -> None:
        """Start the wall-clock timeout."""
        self._result: ProcessResult | None = None
        self._process = process
        self._stdout = stdout
        self._stderr = stderr
        self._limits = limits
        self._deadline = time.monotonic() + limits.seconds

    def wait(self) -> ProcessResult:
        """Wait for the process, kill its remaining children and return the result."""
        if self._result is None:
            self._result = self._collect_result()
        return self._result

    def _collect_result(self) -> ProcessResult:
        process, limits = self._process, self._limits
        timed_out = False
        try:
            _wait(process, max(self._deadline - time.monotonic(), 0))
        except subprocess.TimeoutExpired:
            timed_out = True
        finally:
            _kill_process_group(process)
        stdout, stderr = _read_output(self._stdout, limits), _read_output(self._stderr, limits)
        return ProcessResult(
            process.returncode,
            stdout,
            stderr,
            ExceededLimit.TIME
            if timed_out
            else _detect_exceeded_limit(process.returncode, stdout, stderr, limits),
        )


@contextlib.contextmanager
def start_process(
    command: Sequence[str],
    *,
    stdin: bytes = b"",
    cwd: Path,
    environment: Mapping[str, str],
    limits: ProcessLimits = DEFAULT_LIMITS,
) -> Iterator[RunningProcess]:
    """Start a process that is killed when the context exits.

    It runs in its own session with an empty home directory and inherits no environment variables.

    Raises:
        OSError: The program cannot be started.
    """
    with (
        tempfile.TemporaryDirectory(prefix="qoslint-") as home,
        tempfile.TemporaryFile() as stdin_file,
        tempfile.TemporaryFile() as stdout,
        tempfile.TemporaryFile() as stderr,
    ):
        stdin_file.write(stdin)
        stdin_file.seek(0)
        isolation = _build_isolated_environment(home, limits) if limits.is_isolated else {}
        process = subprocess.Popen(
            command,
            stdin=stdin_file,
            stdout=stdout,
            stderr=stderr,
            cwd=cwd,
            env={**isolation, **environment},
            start_new_session=True,
        )
        try:
            _apply_limits(process.pid, limits)
            yield RunningProcess(process, stdout, stderr, limits)
        finally:
            # The pid of a reaped process may have been reused.
            if process.returncode is None:
                _kill_process_group(process)


def _build_isolated_environment(home: str, limits: ProcessLimits) -> dict[str, str]:
    """Return environment variables that hide the user's files and block HTTP requests."""
    proxies = {
        name: _DEAD_PROXY
        for key in ("http_proxy", "https_proxy", "all_proxy")
        for name in (key, key.upper())
    }
    return {
        **proxies,
        "HOME": home,
        "PATH": home,
        "TMPDIR": home,
        "LANG": "C.UTF-8",
        # Make Go collect garbage before it reaches the hard limit.
        "GOMEMLIMIT": str(limits.memory * 3 // 4),
    }


def _apply_limits(pid: int, limits: ProcessLimits) -> None:
    """Set limits with prlimit, because running code between fork and exec is unsafe."""
    if not hasattr(resource, "prlimit"):
        return  # macOS: wall-clock time and captured output are still bounded
    for rlimit, maximum in (
        (resource.RLIMIT_CPU, limits.cpu_seconds),
        (resource.RLIMIT_DATA, limits.memory),
        (resource.RLIMIT_FSIZE, limits.output),
        (resource.RLIMIT_CORE, 0),
    ):
        # The process may already have exited.
        with contextlib.suppress(ProcessLookupError):
            resource.prlimit(pid, rlimit, (maximum, maximum))


def _wait(process: subprocess.Popen[bytes], seconds: float) -> None:
    """Wait for the process to exit, or raise TimeoutExpired.

    Uses a pidfd if available, because `Popen.wait` polls and can be 50 ms late.
    """
    try:
        descriptor = os.pidfd_open(process.pid)
    except (AttributeError, OSError):
        process.wait(seconds)
        return
    try:
        poller = select.poll()
        poller.register(descriptor, select.POLLIN)
        if not poller.poll(seconds * 1000):
            raise subprocess.TimeoutExpired(process.args, seconds)
    finally:
        os.close(descriptor)


def _kill_process_group(process: subprocess.Popen[bytes]) -> None:
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def _read_output(stream: IO[bytes], limits: ProcessLimits) -> bytes:
    stream.seek(0)
    return stream.read(limits.output)


def _detect_exceeded_limit(
    status: int, stdout: bytes, stderr: bytes, limits: ProcessLimits
) -> ExceededLimit | None:
    if status == 0:
        return None
    if max(len(stdout), len(stderr)) >= limits.output:
        return ExceededLimit.OUTPUT
    if -status in _CPU_LIMIT_SIGNALS:
        return ExceededLimit.TIME
    if any(marker in stderr for marker in _OUT_OF_MEMORY_MARKERS):
        return ExceededLimit.MEMORY
    return None
