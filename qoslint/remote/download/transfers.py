"""Parallel downloads that are given up if their server falls silent.

Libraries and Git time out some steps, but not a DNS lookup, a proxy's tunnel or headers that arrive
byte by byte. So each download runs in a thread and reports its progress, and the calling thread
decides when to stop waiting. The thread of an abandoned download may be stuck for good, so the
calling thread waits only until it has no child process, and then removes its files.
"""

from __future__ import annotations

import shutil
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from pathlib import Path
from typing import Generic, TypeVar

from qoslint.core.progress import stage
from qoslint.core.system.process import ProcessResult, RunningProcess
from qoslint.remote.causes import FetchCause
from qoslint.remote.download.errors import FetchError
from qoslint.remote.options import FetchOptions
from qoslint.remote.store import FetchFailure
from qoslint.remote.waiting import WaitingBudget
from qoslint.source.files.remote import strip_port

_Result = TypeVar("_Result")

MAX_PARALLEL_DOWNLOADS = 6
_POLL_SECONDS = 0.05
_LATENCY_SECONDS = 1
"""A shorter silence is normal, and costs nothing."""
_PROGRESS_BYTES = 8192
"""Less than this does not end a silence, so a server that trickles counts as silent."""


class Progress:
    """What one download has received. Its thread writes this, and the supervisor reads it."""

    def __init__(self) -> None:
        """Start without waiting for anything."""
        self.silent_since: float | None = None
        """The monotonic time of the last progress. None unless it waits for a server."""
        self.scratch: Path | None = None
        """The directory to remove if the download is abandoned. It is filled within `writing`."""
        self._is_abandoned = False
        self._writing = threading.Lock()
        self._received = 0

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Mark a block that runs a child or writes to `scratch`. Raise as `add_bytes`."""
        with self._writing:
            self.add_bytes(0)
            yield

    def abandon(self) -> None:
        """Stop the download from another thread. Its child process and its files are then gone."""
        self._is_abandoned = True
        with self._writing:  # `wait_for_process` notices the flag, which ends the block.
            if self.scratch:
                shutil.rmtree(self.scratch, ignore_errors=True)

    @contextmanager
    def waiting(self) -> Iterator[None]:
        """Mark a block that uses the network. Raise FetchError if it is abandoned."""
        self.add_bytes(0)
        self.silent_since = time.monotonic()
        try:
            yield
        finally:
            self.silent_since = None

    def add_bytes(self, count: int) -> None:
        """Count received bytes. Raise FetchError if the download is abandoned."""
        if self._is_abandoned:
            raise FetchError("the download was abandoned", FetchCause.TIMEOUT)
        self._received += count
        if self._received >= _PROGRESS_BYTES and self.silent_since is not None:
            self._received, self.silent_since = 0, time.monotonic()

    def excuse_silence(self, seconds: float) -> None:
        """Announce a pause that is not held against the server."""
        self.silent_since = time.monotonic() + seconds

    def wait_for_process(self, process: RunningProcess, directory: Path | None) -> ProcessResult:
        """Wait for a child, whose progress is the growth of `directory`. Raise as `add_bytes`."""
        size = 0
        while not process.has_ended(_POLL_SECONDS):
            previous, size = size, max(size, _measure_directory(directory) if directory else 0)
            self.add_bytes(size - previous)
        return process.wait()


_PROGRESS: ContextVar[Progress] = ContextVar("progress")


def get_progress() -> Progress:
    """Return the progress of the download that runs in this thread."""
    return _PROGRESS.get(Progress())


def _measure_directory(directory: Path) -> int:
    size = 0
    with suppress(OSError):  # Temporary files are renamed.
        for path in directory.rglob("*"):
            size += path.lstat().st_size
    return size


class Transfer(Generic[_Result]):
    """One download and its outcome."""

    def __init__(self, host: str, url: str, download: Callable[[], _Result | FetchFailure]) -> None:
        """Store the arguments. Transfers with the same `url` may wait for each other."""
        self.host, self.url = host, url
        self.progress = Progress()
        self.outcome: _Result | FetchFailure | BaseException | None = None
        self.started = 0.0
        self.silence = 0.0
        """The seconds for which it had received nothing when it was last seen waiting."""
        self._download = download

    def start(self, finished: threading.Event) -> None:
        """Run the download, and set `finished` afterward."""
        self.started = time.monotonic()
        # Unlike an executor's threads, this one does not delay the exit if it is stuck.
        threading.Thread(target=self._run, args=(finished,), daemon=True).start()

    def _run(self, finished: threading.Event) -> None:
        _PROGRESS.set(self.progress)
        try:
            self.outcome = self._download()
        except BaseException as error:  # The supervisor raises it.
            self.outcome = error
        finished.set()


class Supervisor(Generic[_Result]):
    """Runs transfers within the time limits."""

    def __init__(self, options: FetchOptions, budget: WaitingBudget) -> None:
        """Charge the time to `budget`."""
        self._options, self._budget = options, budget
        self._latency = min(_LATENCY_SECONDS, options.timeout / 2)
        self._running: list[Transfer[_Result]] = []
        self._results: dict[Transfer[_Result], _Result | FetchFailure] = {}
        self._answering_hosts: set[str] = set()
        self._polled = self._charged_until = time.monotonic()

    def run(
        self, transfers: Sequence[Transfer[_Result]], activity: str
    ) -> list[_Result | FetchFailure]:
        """Return the result of each transfer. `activity` is shown as the progress."""
        pending, finished = deque(transfers), threading.Event()
        try:
            while (count := len(self._results)) < len(transfers):
                with stage(f"{activity} ({count} of {len(transfers)} done)"):
                    while len(self._results) == count:
                        self._start_next(pending, finished)
                        finished.wait(_POLL_SECONDS if self._running else 0)
                        finished.clear()
                        self._poll()
        finally:  # Ctrl-C
            for transfer in self._running:
                transfer.progress.abandon()
        return [self._results[transfer] for transfer in transfers]

    def _start_next(self, pending: deque[Transfer[_Result]], finished: threading.Event) -> None:
        while pending and len(self._running) < MAX_PARALLEL_DOWNLOADS:
            transfer = pending.popleft()
            if transfer.host in self._budget.silent_hosts:
                self._fail(transfer, f"the request to {transfer.host} timed out")
            elif self._budget.is_spent(self._options):
                self._fail(transfer, "earlier downloads timed out")
            else:
                self._running.append(transfer)
                transfer.start(finished)

    def _poll(self) -> None:
        now = time.monotonic()
        self._budget.total += now - self._polled
        self._polled = now
        longest = 0.0
        for transfer in self._running:
            if (since := transfer.progress.silent_since) is not None:
                transfer.silence = now - since
                longest = max(longest, transfer.silence)
        if longest > self._latency:
            self._budget.silent += min(longest, now - self._charged_until)
            self._charged_until = now

        timed_out = {item.url for item in self._running if self._has_timed_out(item, now)}
        for transfer in list(self._running):
            if isinstance(transfer.outcome, BaseException):
                raise transfer.outcome
            if transfer.outcome is not None:
                self._results[transfer] = transfer.outcome
            elif transfer.url in timed_out:
                transfer.progress.abandon()
                self._fail(transfer, f"the request to {transfer.host} timed out")
            else:
                continue
            self._running.remove(transfer)
            self._judge_host(transfer)

    def _has_timed_out(self, transfer: Transfer[_Result], now: float) -> bool:
        options, budget = self._options, self._budget
        if transfer.outcome is not None:
            return False
        if budget.is_overdue(options) or now - transfer.started > 2 * options.deadline:
            return True
        limit = max(budget.get_silence_limit(options, transfer.silence), self._latency)
        return transfer.progress.silent_since is not None and transfer.silence > limit

    def _judge_host(self, transfer: Transfer[_Result]) -> None:
        """Give up on a host that kept a transfer waiting in vain, unless it answered another."""
        result = self._results[transfer]
        if not (isinstance(result, FetchFailure) and result.is_unreachable):
            self._answering_hosts.add(transfer.host)
            self._budget.silent_hosts.discard(transfer.host)
        elif transfer.silence > self._latency and transfer.host not in self._answering_hosts:
            self._budget.silent_hosts.add(transfer.host)

    def _fail(self, transfer: Transfer[_Result], message: str) -> None:
        self._results[transfer] = FetchFailure(
            FetchCause.TIMEOUT, strip_port(transfer.host), message
        )
