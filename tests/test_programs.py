"""Fast tests cannot use the other programs that a machine has."""

import os
from pathlib import Path

import pytest

from tests.programs import write_python_program

TESTS = """
import subprocess

import pytest

from tests.programs import require_program, require_variable

@pytest.fixture(scope="session")
def server():
    subprocess.run(["installed"], check=True)

def test_session_fixture(server):
    pass

def test_shell():
    subprocess.run("installed", shell=True, check=True)

def test_required_program():
    require_program("installed")

def test_required_variable():
    require_variable("INSTALLED")
"""


@pytest.mark.parametrize("ci", ["", "true"])
def test_only_slow_tests_can_use_an_installed_program(pytester, monkeypatch, tmp_path, ci):
    write_python_program(tmp_path / "installed", "")
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("INSTALLED", str(tmp_path))
    monkeypatch.setenv("CI", ci)
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[1]))
    pytester.makeini("[pytest]\nmarkers = slow")
    pytester.makepyfile(test_fast=TESTS, test_slow=f"{TESTS}\npytestmark = pytest.mark.slow")

    result = pytester.runpytest_subprocess("-p", "tests.conftest", "--tb=line")

    result.stdout.fnmatch_lines(["test_fast.py EFFF *", "test_slow.py .... *"])
    result.stdout.fnmatch_lines(["*a test that needs installed must be marked as slow"])
