"""The environment in which Git runs."""

from qoslint.core.system.process import run_process
from qoslint.git.process import Git, run_git


def test_git_inherits_the_temporary_directory_but_other_programs_do_not(tmp_path, monkeypatch):
    program = tmp_path / "program"
    program.write_text('#!/bin/sh\nprintf %s "$TMPDIR"\n')
    program.chmod(0o755)
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    assert run_git(Git(program, tmp_path), "version") == bytes(tmp_path)
    other = run_process([str(program)], cwd=tmp_path, environment={})
    assert other.stdout not in (b"", bytes(tmp_path))
