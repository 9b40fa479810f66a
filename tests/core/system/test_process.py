"""Resource limits and isolation of child processes."""

import os
import sys
import time
from pathlib import Path

import pytest

from qoslint.core.system import process
from qoslint.core.system.process import (
    ExceededLimit,
    ProcessLimits,
    ProcessResult,
    run_process,
    start_process,
)

pytestmark = pytest.mark.slow

MIB = 1 << 20


def run_python(code: str, cwd: Path, **limits: int) -> ProcessResult:
    return run_process(
        [sys.executable, "-I", "-S", "-c", code],
        stdin=b"given",
        cwd=cwd,
        environment={"GREETING": "hello"},
        limits=ProcessLimits(**limits),
    )


def test_process_receives_stdin_and_environment(tmp_path):
    result = run_python("import os; print(input(), os.environ['GREETING'])", tmp_path)
    assert result[:4] == (0, b"given hello\n", b"", None)


def test_process_does_not_inherit_environment(tmp_path, monkeypatch):
    monkeypatch.setenv("GITHUB_TOKEN", "canary")
    code = (
        "import os, shutil; print(os.environ, shutil.which('git'), os.listdir(os.environ['HOME']))"
    )
    output = run_python(code, tmp_path).stdout.decode()
    assert "canary" not in output
    assert output.endswith("None []\n")
    assert os.environ["HOME"] not in output.replace(str(tmp_path), "")


@pytest.mark.parametrize(
    ("code", "limits", "exceeded"),
    [
        # An endless loop would also reach the limit on wall-clock time.
        (
            "import time\nwhile time.process_time() < 10: pass",
            {"cpu_seconds": 1},
            ExceededLimit.TIME,
        ),
        ("import time; time.sleep(60)", {"seconds": 1}, ExceededLimit.TIME),
        ("'x' * (1 << 31)", {"memory": 512 * MIB}, ExceededLimit.MEMORY),
        (
            "import os; kept = 'x' * (300 << 20); os.abort()",
            {"memory": 512 * MIB},
            ExceededLimit.MEMORY,
        ),
        ("while True: print('x' * 9999)", {"output": MIB}, ExceededLimit.OUTPUT),
    ],
)
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux limits a program from outside")
@pytest.mark.usefixtures("wait_for_limits")
def test_process_exceeding_limit_is_killed(code, limits, exceeded, tmp_path):
    result = run_python(code, tmp_path, **limits)
    assert result.exceeded is exceeded
    assert result.status != 0


# `alive` exists before its first byte is written, so the tests wait for another file.
ENDLESS = """
import time
while True:
    open("alive", "a").write(".")
    open("started", "w").close()
    time.sleep(0.01)
"""


def test_children_are_killed_with_process(tmp_path):
    code = f"""
import os, subprocess, sys, time
subprocess.Popen([sys.executable, "-c", {ENDLESS!r}])
while not os.path.exists("started"): time.sleep(0.01)
"""
    assert run_python(code, tmp_path).status == 0
    written = (tmp_path / "alive").stat().st_size
    time.sleep(0.2)
    assert (tmp_path / "alive").stat().st_size == written > 0


def test_process_is_killed_on_context_exit(tmp_path):
    with start_process([sys.executable, "-c", ENDLESS], cwd=tmp_path, environment={}):
        while not (tmp_path / "started").exists():
            time.sleep(0.01)
    written = (tmp_path / "alive").stat().st_size
    time.sleep(0.2)
    assert (tmp_path / "alive").stat().st_size == written > 0


def test_process_runs_concurrently_until_wait(tmp_path):
    code = """
import os, time
while not os.path.exists("ready"): time.sleep(0.01)
print(open("given").read())
"""
    with start_process([sys.executable, "-c", code], cwd=tmp_path, environment={}) as running:
        (tmp_path / "given").write_text("later", "utf-8")
        (tmp_path / "ready").touch()
        assert running.wait()[:4] == (0, b"later\n", b"", None)
        assert running.wait() is running.wait()


def test_timeout_counts_from_process_start(tmp_path, monkeypatch):
    timeouts = []
    wait = process._wait
    monkeypatch.setattr(process, "_wait", lambda *a: (timeouts.append(a[1]), wait(*a)))
    command = [sys.executable, "-c", "import time; time.sleep(60)"]
    limits = ProcessLimits(seconds=1)
    with start_process(command, cwd=tmp_path, environment={}, limits=limits) as running:
        time.sleep(1)
        assert running.wait().exceeded is ExceededLimit.TIME
    assert timeouts == [0]


def test_missing_program_raises(tmp_path):
    with pytest.raises(FileNotFoundError):
        run_process(["qoslint-has-no-such-program"], cwd=tmp_path, environment={})
