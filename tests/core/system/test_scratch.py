"""Killed runs, killed children and full disks."""

import errno
import os
import select
import subprocess
import sys
from unittest import mock

import pytest

from qoslint.core.errors import ResourceError
from qoslint.core.system.process import ExceededLimit, ProcessLimits, run_process
from qoslint.core.system.scratch import ScratchDirectory, remove_abandoned_directories

RUN = """
import os, sys
from qoslint.core.system.process import start_process
script = 'exec > "$0"; sleep 600 & echo started; wait'
with start_process(["/bin/sh", "-c", script, sys.argv[1]], cwd="/", environment=os.environ) as run:
    print(flush=True)
    run.wait()
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="needs F_SETSIG")
def test_killed_run_leaves_no_process_or_directory(tmp_path):
    fifo, environment = tmp_path / "fifo", {**os.environ, "TMPDIR": str(tmp_path)}
    os.mkfifo(fifo)
    with subprocess.Popen(
        [sys.executable, "-c", RUN, fifo], env=environment, stdout=subprocess.PIPE
    ) as run:
        assert run.stdout.readline()
        with fifo.open("rb", buffering=0) as output:
            assert output.readline() == b"started\n"
            remove_abandoned_directories(tmp_path)
            in_use = list(tmp_path.glob("qoslint-*"))
            run.kill()
            assert select.select([output], [], [], 60)[0], "a descendant still holds the pipe"
    assert in_use
    remove_abandoned_directories(tmp_path)
    assert list(tmp_path.iterdir()) == [fifo]


def test_cleanup_does_not_follow_links(tmp_path):
    (tmp_path / "mine/file").mkdir(parents=True)
    (tmp_path / "qoslint-run-12345678").symlink_to("mine")
    remove_abandoned_directories(tmp_path)
    assert (tmp_path / "mine/file").exists()


@pytest.mark.parametrize("number", [errno.ENOSPC, errno.EDQUOT])
def test_full_disk_is_fatal(tmp_path, number):
    with pytest.raises(ResourceError, match="no space left"), ScratchDirectory(tmp_path):
        raise OSError(number, "")
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("name", ["KILL", "TERM", "INT", "HUP", "QUIT"])
def test_killed_child_is_fatal(tmp_path, name):
    # A background job inherits ignored signals.
    reset = "" if name == "KILL" else f"signal(SIG{name}, SIG_DFL)"
    code = f"from signal import *\n{reset}\nraise_signal(SIG{name})"
    with pytest.raises(ResourceError, match=f"killed by SIG{name}"):
        run_process([sys.executable, "-Sc", code], cwd=tmp_path, environment={})


def test_truncated_output_fails_even_if_the_child_succeeds(tmp_path):
    command = ["/bin/sh", "-c", "trap '' XFSZ; echo 1234567890; exit 0"]
    result = run_process(command, cwd=tmp_path, environment={}, limits=ProcessLimits(output=5))
    assert (result.status, result.exceeded) == (1, ExceededLimit.OUTPUT)


def test_go_program_that_handles_sigquit_is_fatal(tmp_path):
    command = ["/bin/sh", "-c", "echo 'SIGQUIT: quit' >&2; exit 2"]
    with pytest.raises(ResourceError, match="killed by SIGQUIT"):
        run_process(command, cwd=tmp_path, environment={})


@pytest.mark.parametrize("number", [errno.EAGAIN, errno.EMFILE, errno.ENOMEM])
def test_lack_of_resources_for_a_child_is_fatal(tmp_path, number):
    with (
        mock.patch("subprocess.Popen", side_effect=OSError(number, "")),
        pytest.raises(ResourceError, match="lower --jobs"),
    ):
        run_process(["/bin/sh"], cwd=tmp_path, environment={})


@pytest.mark.slow
def test_output_truncated_by_an_inherited_limit_is_fatal():
    code = """
import resource
from qoslint.core.system.process import run_process
resource.setrlimit(resource.RLIMIT_FSIZE, (500, 500))
run_process(["/bin/sh", "-c", "trap '' XFSZ; printf %600s; exit 0"], cwd="/", environment={})
"""
    result = subprocess.run([sys.executable, "-Bc", code], capture_output=True, check=False)
    assert b"ResourceError: a temporary file exceeds the file size limit" in result.stderr
