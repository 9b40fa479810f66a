"""The limit on parallel work."""

import threading

import pytest

from qoslint.core.parallel import count_workers, limit_jobs, map_parallel


@pytest.mark.parametrize("jobs", [1, 3])
def test_nested_calls_use_exactly_the_allowed_threads(jobs):
    barrier, threads = threading.Barrier(jobs, timeout=60), set()

    def work(item):
        threads.add(threading.current_thread())
        barrier.wait()
        return item

    rows = [[1, 2], [3, 4], [5, 6]]
    default = count_workers()
    with limit_jobs(jobs):
        assert [*map_parallel(lambda row: [*map_parallel(work, row)], rows)] == rows
    assert len(threads) == jobs
    assert count_workers() == default
