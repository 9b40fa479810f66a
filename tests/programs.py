"""The programs that tests need. A test that lacks one is skipped, but fails in CI."""

import os
import platform
import shlex
import shutil
import sys
from pathlib import Path

import pytest

# Read on import, because tests run without the variable. Some programs exist for no other platform.
_MUST_HAVE_ALL = bool(os.environ.get("CI")) and (sys.platform, platform.machine()) == (
    "linux",
    "x86_64",
)

PYTHON = shlex.quote(sys.executable)
"""This interpreter, as a word of a shell command."""


def require(found, name):
    """Return `found`, or end the test if it is empty."""
    if not found:
        stop = pytest.fail if _MUST_HAVE_ALL else pytest.skip
        stop(f"{name} is missing; `.ci/run` installs all that the tests need")
    return found


def require_program(name):
    """Return the path of a program that is next to Python or on the PATH."""
    search_path = os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"]))
    return require(shutil.which(name, path=search_path), name)


def require_variable(name):
    """Return the value of a variable with which `nox -s slow` locates a program."""
    return require(os.environ.get(name), f"${name}")


def write_python_program(path, code):
    """Write an executable script. A shell starts Python, because `#!` allows no space in a path."""
    path.write_text(f'#!/bin/sh\nexec {PYTHON} -c {shlex.quote(code)} "$@"\n', "utf-8")
    path.chmod(0o755)
