"""Progress is shown only on interactive terminals."""

import os
import pty
import subprocess
import sys

import pytest

# The script raises SIGALRM itself so that tests need not wait for the timer.
SCRIPT = """\
import os, signal, sys
from qoslint.cli.progress import show_progress

def stage(name):
    exec("signal.raise_signal(signal.SIGALRM)", {"__name__": name, "signal": signal})

with show_progress():
    if signal.getsignal(signal.SIGALRM) is signal.SIG_DFL:
        sys.exit("unwatched")
    stage("qoslint.render.discovery.work_list")
    stage("somewhere.else")
print(signal.getsignal(signal.SIGALRM) is signal.SIG_DFL, signal.getitimer(signal.ITIMER_REAL)[0])
"""


def run_on_terminal(**environment):
    """Run the script with stderr on a pseudo-terminal and return (stderr, stdout)."""
    controller, terminal = pty.openpty()
    result = subprocess.run(
        [sys.executable, "-c", SCRIPT],
        env={**os.environ, "TERM": "xterm", **environment},
        stdout=subprocess.PIPE,
        stderr=terminal,
        text=True,
        check=False,
    )
    os.close(terminal)
    stderr = b""
    try:
        while block := os.read(controller, 1024):
            stderr += block
    except OSError:  # Linux raises EIO when the other end is closed
        pass
    os.close(controller)
    return stderr.decode(), result.stdout


def test_shows_stage_and_elapsed_time():
    stderr, stdout = run_on_terminal()
    assert "\r\x1b[Kqoslint: rendering charts and kustomizations, 0 s" in stderr
    assert "\r\x1b[Kqoslint: working, 0 s" in stderr
    assert stdout == "True 0.0\n"


def test_progress_line_is_cleared():
    stderr, _ = run_on_terminal()
    assert stderr.endswith("\r\x1b[K")


@pytest.mark.parametrize("environment", [{"CI": "true"}, {"TERM": "dumb"}])
def test_no_progress_in_ci_or_dumb_terminal(environment):
    stderr, stdout = run_on_terminal(**environment)
    assert (stderr, stdout) == ("unwatched\r\n", "")


def test_no_progress_when_stderr_is_redirected():
    result = subprocess.run(
        [sys.executable, "-c", SCRIPT], capture_output=True, text=True, check=False
    )
    assert (result.stdout, result.stderr) == ("", "unwatched\n")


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
