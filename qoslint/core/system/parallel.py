"""Parallel execution: threads that wait for renderers, and processes that run Python code."""

from __future__ import annotations

import math
import os
import signal
import sys
import threading
import warnings
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from contextvars import ContextVar
from typing import TypeVar

from qoslint.core.errors import ResourceError

_Item = TypeVar("_Item")
_Result = TypeVar("_Result")
_JOBS: ContextVar[int | None] = ContextVar("jobs", default=None)
_BATCHES_PER_WORKER = 16


@contextmanager
def limit_jobs(jobs: int | None) -> Iterator[None]:
    """Use at most `jobs` workers in this context; None selects the default.

    This also enables worker processes. Only the command line does so, because a program that
    imports qoslint may not be safe to fork.
    """
    token = _JOBS.set(jobs or count_workers())
    try:
        yield
    finally:
        _JOBS.reset(token)


def count_workers() -> int:
    """Return the number of workers: by default one per usable core, up to 8."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count()
    return _JOBS.get() or min(cores or 1, 8)


def map_parallel(
    function: Callable[[_Item], _Result], items: Collection[_Item]
) -> Iterator[_Result]:
    """Yield the result for each item, in order. Nested calls share the limit of the outer one."""
    jobs = count_workers()
    workers = min(jobs, len(items))
    if workers <= 1:
        yield from map(function, items)
        return
    with ThreadPoolExecutor(workers, initializer=_JOBS.set, initargs=(jobs // workers,)) as pool:
        yield from pool.map(function, items)


def has_worker_processes() -> bool:
    """Return whether `map_in_processes` forks. On macOS, system libraries make that unsafe."""
    is_main_thread = threading.current_thread() is threading.main_thread()
    return sys.platform == "linux" and is_main_thread and (_JOBS.get() or 1) > 1


def map_in_processes(function: Callable[[_Item], _Result], items: Sequence[_Item]) -> list[_Result]:
    """Return the result for each item, in order, using forked processes if possible.

    Workers inherit `function` and `items`, so only the results are pickled. Side effects are lost.

    Raises:
        ResourceError: A worker was killed or raised an exception.
    """
    if has_worker_processes() and len(items) > 1:
        with suppress(OSError):  # A container may limit the number of processes.
            return _run_workers(function, items)
    return [*map(function, items)]


@contextmanager
def _prepare_fork() -> Iterator[None]:
    """Block SIGINT, which a worker inherits, so that only its parent handles Ctrl-C."""
    previous = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        # Python 3.12 warns about the progress thread, but workers use none of its locks.
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, previous)


def _run_workers(function: Callable[[_Item], _Result], items: Sequence[_Item]) -> list[_Result]:
    """Give each worker its own pipe, which closes if either side is killed.

    The workers of a ProcessPoolExecutor share one. They outlive a killed parent, and the parent
    hangs if one is killed while it sends a result.
    """
    from multiprocessing import connection, get_context  # Small runs never need it.

    workers = min(count_workers(), len(items))
    size = math.ceil(len(items) / (workers * _BATCHES_PER_WORKER))
    starts = range(0, len(items), size)
    pending: dict[connection.Connection, range] = {}
    batches: dict[int, list[_Result]] = {}

    def work(writer: connection.Connection, assigned: range) -> None:
        try:
            for reader in pending:
                reader.close()
            for start in assigned:
                writer.send([*map(function, items[start : start + size])])
        finally:
            # Even after an exception: using stderr could wait for a lock of the progress thread.
            os._exit(0)

    with ExitStack() as stack:
        for number in range(workers):
            reader, writer = connection.Pipe(duplex=False)
            pending[stack.enter_context(reader)] = starts[number::workers]
            process = get_context("fork").Process(target=work, args=(writer, pending[reader]))
            with writer, _prepare_fork():
                process.start()
                stack.callback(process.join)
                stack.callback(process.kill)
        while active := [reader for reader, assigned in pending.items() if assigned]:
            ready = connection.wait(active)
            for reader in filter(ready.__contains__, active):
                try:
                    batches[pending[reader][0]] = reader.recv()
                except (EOFError, OSError) as error:
                    raise ResourceError(
                        "a worker process died, possibly for lack of memory; try --jobs 1"
                    ) from error
                pending[reader] = pending[reader][1:]
    return [result for start in starts for result in batches[start]]
