"""The limit on parallel work."""

import multiprocessing
import os
import signal
import subprocess
import sys
import threading
from unittest import mock

import pytest

from qoslint.core.errors import ResourceError
from qoslint.core.system.parallel import count_workers, limit_jobs, map_in_processes, map_parallel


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


@pytest.mark.skipif(sys.platform != "linux", reason="workers are forked only on Linux")
class TestProcesses:
    @pytest.mark.parametrize("count", [3, 100])
    def test_results_keep_their_order(self, count):
        with limit_jobs(3):
            results = map_in_processes(lambda item: (item, os.getpid()), range(count))
        assert [item for item, _ in results] == [*range(count)]
        assert len({pid for _, pid in results} - {os.getpid()}) == 3
        assert not multiprocessing.active_children()

    def test_library_never_forks(self):
        assert map_in_processes(lambda _: os.getpid(), "ab") == [os.getpid()] * 2

    def test_process_limit_falls_back_to_this_process(self):
        with limit_jobs(2), mock.patch("os.fork", side_effect=BlockingIOError):
            assert map_in_processes(str.upper, "ab") == ["A", "B"]

    def test_killed_worker_is_an_error_and_stops_the_others(self):
        def work(item):
            return signal.raise_signal(signal.SIGKILL) if item else signal.pause()

        with limit_jobs(2), pytest.raises(ResourceError, match="worker process died"):
            map_in_processes(work, [0, 1])
        assert not multiprocessing.active_children()

    def test_failing_worker_does_not_use_stderr(self, capfd):
        with limit_jobs(2), pytest.raises(ResourceError, match="worker process died"):
            map_in_processes(mock.Mock(side_effect=MemoryError), "ab")
        assert capfd.readouterr().err == ""

    def test_only_the_parent_receives_ctrl_c(self):
        with limit_jobs(2):
            assert map_in_processes(signal.raise_signal, [signal.SIGINT] * 2) == [None, None]
        assert signal.SIGINT not in signal.pthread_sigmask(signal.SIG_BLOCK, ())

    def test_progress_thread_causes_no_fork_warning(self, recwarn, request):
        timer = threading.Timer(600, print)
        timer.start()
        request.addfinalizer(timer.cancel)
        with limit_jobs(2):
            assert map_in_processes(str.upper, "ab") == ["A", "B"]
        assert not recwarn.list

    @pytest.mark.slow
    def test_workers_do_not_outlive_a_killed_parent(self):
        script = """
import os
from qoslint.core.system.parallel import limit_jobs, map_in_processes
parent = os.getpid()
with limit_jobs(3):
    map_in_processes(lambda item: os.kill(parent, 9) if item == 2 else bytes(1 << 20), range(48))
"""
        # The output ends only when every worker has exited.
        result = subprocess.run(
            [sys.executable, "-c", script], capture_output=True, timeout=60, check=False
        )
        assert (result.returncode, result.stderr) == (-signal.SIGKILL, b"")
