"""Child processes with resource limits and an isolated environment.

Renderer input comes from untrusted pull requests. Exceeding the time, memory or output limit is
reported as a result, not raised.
"""

from __future__ import annotations

import contextlib
import errno
import fcntl
import logging
import os
import resource
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
from pathlib import Path
from typing import IO, NamedTuple

from qoslint.core.errors import EXHAUSTION_MESSAGES, ResourceError
from qoslint.core.system.confinement import Confinement, call_confined
from qoslint.core.system.scratch import ScratchDirectory

_LOGGER = logging.getLogger(__name__)

MIB = 1 << 20

_DEAD_PROXY = "http://127.0.0.1:9"
"""A closed port, so that network requests fail immediately."""

_OUT_OF_MEMORY_MARKERS = (b"out of memory", b"MemoryError", b"cannot allocate", b"malloc failed")
_KILL_SIGNALS = frozenset(
    {signal.SIGKILL, signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGQUIT}
)
"""Signals that come from outside. A crash, in contrast, may be caused by the input."""
_HAS_MEMFD = hasattr(os, "memfd_create")


class ProcessLimits(NamedTuple):
    """Limits on wall-clock and CPU time (seconds) and on memory and output (bytes)."""

    seconds: int = 120
    """Generous, so that a busy machine reaches the CPU limit first."""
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
    cpu_seconds: float = 0
    peak_memory: int = 0
    """The largest resident size in bytes, or 0 if that is unknown."""


DEFAULT_LIMITS = ProcessLimits()


def run_process(
    command: Sequence[str],
    *,
    stdin: bytes = b"",
    cwd: Path,
    environment: Mapping[str, str],
    limits: ProcessLimits = DEFAULT_LIMITS,
    confinement: Confinement | None = None,
    summary: str = "",
) -> ProcessResult:
    """Run a process to completion; see `start_process`."""
    with start_process(
        command,
        stdin=stdin,
        cwd=cwd,
        environment=environment,
        limits=limits,
        confinement=confinement,
        summary=summary,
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

    def has_ended(self, seconds: float) -> bool:
        """Wait at most `seconds`. Return whether the process has exited or used up its time."""
        try:
            _wait(self._process, seconds)
        except subprocess.TimeoutExpired:
            return time.monotonic() > self._deadline
        return True

    def wait(self) -> ProcessResult:
        """Wait for the process, kill its remaining children and return the result.

        Raises:
            ResourceError: Something else killed the process, or its output may be truncated.
        """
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
            cpu_seconds, peak_memory = _kill_process_group(process)
        stdout, stderr = _read_output(self._stdout, limits), _read_output(self._stderr, limits)
        result = ProcessResult(process.returncode, stdout, stderr, None, cpu_seconds, peak_memory)
        exceeded = ExceededLimit.TIME if timed_out else _detect_exceeded_limit(result, limits)
        outcome = exceeded or f"exited with status {result.status}"
        _LOGGER.debug("process %d %s (CPU: %.2f s)", process.pid, outcome, cpu_seconds)
        if exceeded is not None:
            # Helm ignores write errors and exits with 0.
            return result._replace(status=result.status or 1, exceeded=exceeded)
        # The Go runtime handles SIGQUIT by printing its stacks and exiting with 2.
        number = signal.SIGQUIT if stderr.startswith(b"SIGQUIT: quit\n") else -result.status
        if number in _KILL_SIGNALS:
            raise ResourceError(
                f"a child process was killed by {signal.Signals(number).name}; "
                "check that the machine has enough memory, and try again"
            )
        if {len(stdout), len(stderr)} & {*resource.getrlimit(resource.RLIMIT_FSIZE)}:
            raise ResourceError(EXHAUSTION_MESSAGES[errno.EFBIG])
        may_be_truncated = not _HAS_MEMFD or b"no space left" in stderr.lower()
        if may_be_truncated and shutil.disk_usage(tempfile.gettempdir()).free < MIB:
            raise ResourceError(EXHAUSTION_MESSAGES[errno.ENOSPC])
        return result


@contextlib.contextmanager
def start_process(
    command: Sequence[str],
    *,
    stdin: bytes = b"",
    cwd: Path,
    environment: Mapping[str, str],
    limits: ProcessLimits = DEFAULT_LIMITS,
    confinement: Confinement | None = None,
    summary: str = "",
) -> Iterator[RunningProcess]:
    """Start a process that is killed when the context exits.

    It runs in its own session with an empty home directory and inherits no environment variables.
    With `confinement`, the kernel also restricts its files and network, where that is supported.
    The debug log shows `summary` in place of the arguments, which may hold secrets.

    Raises:
        OSError: The program cannot be started.
    """
    with (
        ScratchDirectory() as home,
        _open_buffer() as stdin_file,
        _open_buffer() as stdout,
        _open_buffer() as stderr,
        _open_lifeline() as lifeline,
    ):
        stdin_file.write(stdin)
        stdin_file.seek(0)
        isolation = _build_isolated_environment(str(home), limits) if limits.is_isolated else {}

        def spawn() -> subprocess.Popen[bytes]:
            return subprocess.Popen(
                command,
                stdin=stdin_file,
                stdout=stdout,
                stderr=stderr,
                cwd=cwd,
                env={**isolation, **environment},
                start_new_session=True,
                pass_fds=(lifeline,),
            )

        process = call_confined(spawn, confinement, home) if confinement else spawn()
        try:
            _apply_limits(process.pid, limits)
            _attach_lifeline(lifeline, process.pid)
            _LOGGER.debug("process %d: %s %s", process.pid, command[0], summary or "...")
            yield RunningProcess(process, stdout, stderr, limits)
        finally:
            # The pid of a reaped process may have been reused.
            if process.returncode is None:
                _kill_process_group(process)


def _open_buffer() -> IO[bytes]:
    """Open an anonymous file, in memory if possible, where a full disk cannot truncate it."""
    return os.fdopen(os.memfd_create("qoslint"), "w+b") if _HAS_MEMFD else tempfile.TemporaryFile()


@contextlib.contextmanager
def _open_lifeline() -> Iterator[int]:
    """Yield the read end of a pipe whose write end only this process holds."""
    reader, writer = os.pipe()
    try:
        yield reader
    finally:
        os.close(reader)
        os.close(writer)


def _attach_lifeline(reader: int, group: int) -> None:
    """Make Linux kill a process group when the pipe closes, even if this process gets SIGKILL."""
    if hasattr(fcntl, "F_SETSIG"):
        with contextlib.suppress(OSError):
            fcntl.fcntl(reader, fcntl.F_SETOWN, -group)
            fcntl.fcntl(reader, fcntl.F_SETSIG, signal.SIGKILL)
            fcntl.fcntl(reader, fcntl.F_SETFL, os.O_ASYNC)


def _build_isolated_environment(home: str, limits: ProcessLimits) -> dict[str, str]:
    """Return environment variables that hide the user's files and block HTTP requests."""
    proxies = {}
    for name in ("http_proxy", "https_proxy", "all_proxy"):
        proxies[name] = proxies[name.upper()] = _DEAD_PROXY
    return {
        **proxies,
        "HOME": home,
        "PATH": home,
        "TMPDIR": home,
        "LANG": "C.UTF-8",
        # Make Go collect garbage rarely, but before it reaches the hard limit.
        "GOGC": "400",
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
            inherited = resource.getrlimit(rlimit)[1]
            value = maximum if inherited == resource.RLIM_INFINITY else min(maximum, inherited)
            resource.prlimit(pid, rlimit, (value, value))


def _wait(process: subprocess.Popen[bytes], seconds: float) -> None:
    """Wait for the process to exit, or raise TimeoutExpired. Poll only without a pidfd."""
    try:
        descriptor = os.pidfd_open(process.pid)
    except (AttributeError, OSError):
        _poll(process, seconds)
        return
    try:
        poller = select.poll()
        poller.register(descriptor, select.POLLIN)
        if not poller.poll(seconds * 1000):
            raise subprocess.TimeoutExpired(process.args, seconds)
    finally:
        os.close(descriptor)


def _poll(process: subprocess.Popen[bytes], seconds: float) -> None:
    deadline = time.monotonic() + seconds
    # Reaping the process here loses its CPU time, but macOS lacks `waitid` before Python 3.13.
    while (
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)
        if hasattr(os, "waitid")
        else process.poll()
    ) is None:
        if time.monotonic() > deadline:
            raise subprocess.TimeoutExpired(process.args, seconds)
        time.sleep(0.003)


def _kill_process_group(process: subprocess.Popen[bytes]) -> tuple[float, int]:
    """Kill and reap the process. Return its CPU seconds and peak bytes, or zeros if unknown."""
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(process.pid, signal.SIGKILL)
    if process.returncode is None:
        with contextlib.suppress(ChildProcessError):
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            # Only Linux limits memory, and it counts in KiB.
            peak_memory = usage.ru_maxrss * 1024 if sys.platform == "linux" else 0
            return usage.ru_utime + usage.ru_stime, peak_memory
    process.wait()
    return 0, 0


def _read_output(stream: IO[bytes], limits: ProcessLimits) -> bytes:
    stream.seek(0)
    return stream.read(limits.output)


def _detect_exceeded_limit(result: ProcessResult, limits: ProcessLimits) -> ExceededLimit | None:
    if max(len(result.stdout), len(result.stderr)) >= limits.output:
        return ExceededLimit.OUTPUT
    # The kernel enforces the CPU limit with a coarser clock than the one that it reports.
    if result.status < 0 and result.cpu_seconds > limits.cpu_seconds / 2:
        return ExceededLimit.TIME
    if result.status and any(marker in result.stderr for marker in _OUT_OF_MEMORY_MARKERS):
        return ExceededLimit.MEMORY
    # A program can also crash on a failed allocation without saying so.
    if result.status == -signal.SIGABRT and result.peak_memory > limits.memory / 2:
        return ExceededLimit.MEMORY
    return None
