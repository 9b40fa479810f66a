"""What a confined process can and cannot do."""

import os
import shutil
import socket
import sys

import pytest

from qoslint.core.errors import ResourceError
from qoslint.core.system import landlock
from qoslint.core.system.confinement import SWITCH_VARIABLE, Confinement, detect_confinement
from qoslint.core.system.process import run_process

pytestmark = pytest.mark.skipif(not landlock.query_abi(), reason="needs Landlock")


@pytest.fixture
def run_shell(repository):
    root = repository.write({"in/a": "input", "out/a": "", "secret": "canary"}).root
    shutil.copy(shutil.which("true"), root / "in/true")
    confinement = Confinement(("/bin/sh",), readable=(root / "in",), writable=(root / "out",))
    return lambda script: run_process(
        ["/bin/sh", "-c", script],
        cwd=root,
        environment={"PATH": os.defpath},
        confinement=confinement,
    )


def test_inputs_are_readable_and_scratch_is_writable(run_shell):
    result = run_shell("mkdir out/b && cp in/a out/b && cp out/b/a ~ && cat ~/a 2>/dev/null")
    assert result.stdout == b"input"


@pytest.mark.parametrize(
    "script",
    [
        "cat secret",
        "ls .",
        "cat /etc/passwd",
        "cat /proc/$PPID/environ",
        'cat "/proc/$PPID/root/$PWD/secret"',
        "ln -sf ../secret out/link && cat out/link",
        "ln secret out/link",
        "echo >> in/a",
        "rm in/a",
        "touch new",
        "in/true",
        "cp in/true out && out/true",
    ],
)
def test_other_access_is_denied(script, run_shell, monkeypatch):
    assert run_shell(script).status != 0
    monkeypatch.setenv(SWITCH_VARIABLE, "off")
    assert run_shell(script).status == 0


@pytest.mark.parametrize("abi", range(1, min(landlock.query_abi(), 6) + 1))
def test_status_describes_each_kernel_generation(abi, run_shell, tmp_path, monkeypatch):
    monkeypatch.setattr(landlock, "query_abi", lambda: abi)
    assert run_shell("cat in/a secret").stdout == b"input"
    with socket.create_server(("127.0.0.1", 0)) as server:
        code = f"import _socket; _socket.socket().connect({server.getsockname()})"
        command = (sys.executable, "-S", "-c", code)
        result = run_process(
            command, cwd=tmp_path, environment={}, confinement=Confinement(command)
        )
    assert (b"PermissionError" in result.stderr) == detect_confinement().tcp == (abi >= 4)


def test_caller_is_not_confined(run_shell, tmp_path):
    run_shell("true")
    assert (tmp_path / "secret").read_text() == "canary"


def test_nothing_runs_if_the_kernel_refuses(run_shell, tmp_path, monkeypatch):
    monkeypatch.setattr(landlock, "_RULE_PATH_BENEATH", 99)
    with pytest.raises(ResourceError, match="cannot confine the renderer"):
        run_shell("touch out/started")
    assert not (tmp_path / "out/started").exists()


@pytest.mark.parametrize(
    ("wrapper", "line", "real"),
    [
        ("helm", "exec ROOT/elsewhere/cat", "elsewhere/cat"),
        ("helm", 'exec "ROOT/with space/cat"', "with space/cat"),
        ("helm", 'exec "${0%/*}/cat"', "cat"),
        ("bin/helm", 'exec "$(/usr/bin/dirname "$0")/../real/cat"', "real/cat"),
        ("bin/helm", "name=cat; exec ROOT/libexec/$name", "libexec/cat"),
        ("shims/helm", "version=3; exec ROOT/installs/$version/cat", "installs/3/cat"),
        ("cat", "PATH=ROOT/elsewhere; exec cat", "elsewhere/cat"),
        ("helm", "exec ROOT/second", "elsewhere/cat"),
    ],
)
def test_wrapper_can_start_the_real_program(wrapper, line, real, repository):
    root = repository.write({"input": "input", "secret": "canary", real: ""}).root
    shutil.copy(shutil.which("cat"), root / real)
    for name, text in {wrapper: line, "second": "exec ROOT/elsewhere/cat"}.items():
        script = f'#!/bin/sh\n{text} "$@" ROOT/secret\n'
        repository.write({name: script.replace("ROOT", str(root))})
        (root / name).chmod(0o700)
    program = str(root / wrapper)
    confinement = Confinement((program,), readable=(root / "input",))
    result = run_process([program, "input"], cwd=root, environment={}, confinement=confinement)
    assert result.stdout == b"input"
