"""Progress is shown only on interactive terminals."""

import contextlib
import os
import pty
import re
import select
import subprocess
import sys

import pytest

# The stage lasts until stdin is closed.
SCRIPT = """\
import sys, threading
from qoslint.cli.progress import show_progress
from qoslint.core.progress import stage

with show_progress(delay=float(sys.argv[1])), stage("running rules"):
    sys.stdin.read()
    print("active" if threading.active_count() > 1 else "inactive")
"""
pytestmark = pytest.mark.slow


def run_on_terminal(delay="0", wait_for=b"", **environment):
    """Run the script with stderr on a pseudo-terminal and return (stderr, stdout)."""
    controller, terminal = pty.openpty()
    stderr = b""
    with subprocess.Popen(
        [sys.executable, "-c", SCRIPT, delay],
        env={**os.environ, "TERM": "xterm", "CI": "", **environment},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=terminal,
        text=True,
    ) as process:
        os.close(terminal)
        while wait_for not in stderr and len(stderr) < 4096:
            assert select.select([controller], [], [], 120)[0]
            stderr += os.read(controller, 1024)
        stdout, _ = process.communicate()
    with contextlib.suppress(OSError):  # Linux raises EIO when the other end is closed
        while block := os.read(controller, 1024):
            stderr += block
    os.close(controller)
    return stderr.decode(), stdout


def test_shows_stage_and_elapsed_time_then_clears_the_line():
    stderr, stdout = run_on_terminal(wait_for=b"running rules")
    assert re.search(r"running rules \(\d+ s\)", stderr)
    assert stderr.endswith("\x1b[2K")
    assert stdout == "active\n"


def test_short_run_prints_nothing():
    assert run_on_terminal(delay="600") == ("", "active\n")


@pytest.mark.parametrize("environment", [{"CI": "true"}, {"TERM": "dumb"}])
def test_no_progress_in_ci_or_dumb_terminal(environment):
    assert run_on_terminal(**environment) == ("", "inactive\n")


def test_no_progress_when_stderr_is_redirected():
    result = subprocess.run(
        [sys.executable, "-c", SCRIPT, "0"], input="", capture_output=True, text=True, check=False
    )
    assert (result.stdout, result.stderr) == ("inactive\n", "")


def test_closed_stderr_is_tolerated():
    code = "from qoslint.cli.progress import show_progress\nwith show_progress(): print('through')"
    result = subprocess.run(
        ["/bin/sh", "-c", 'exec "$@" 2>&-', "sh", sys.executable, "-c", code],
        env={**os.environ, "TERM": "xterm", "CI": ""},
        stdout=subprocess.PIPE,
        text=True,
        check=False,
    )
    assert (result.returncode, result.stdout) == (0, "through\n")
