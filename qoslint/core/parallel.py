"""The thread pool that runs renderers, and its size."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TypeVar

_Item = TypeVar("_Item")
_Result = TypeVar("_Result")
_JOBS: ContextVar[int | None] = ContextVar("jobs", default=None)


@contextmanager
def limit_jobs(jobs: int | None) -> Iterator[None]:
    """Run at most `jobs` renders at once in this context; None selects the default."""
    token = _JOBS.set(jobs)
    try:
        yield
    finally:
        _JOBS.reset(token)


def count_workers() -> int:
    """Return how many renders to run at once: by default one per usable core, up to 8."""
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
