"""The programs that tests need.

A fast test that needs more than Python, Git and a shell fails, even if the program is installed.
A slow test that lacks a program is skipped, but fails in CI.
"""

import os
import platform
import shlex
import shutil
import sys
import tempfile
from pathlib import Path

import pytest

# Read on import, because tests run without the variable. Some programs exist for no other platform.
_MUST_HAVE_ALL = bool(os.environ.get("CI")) and (sys.platform, platform.machine()) == (
    "linux",
    "x86_64",
)
# Git, and what every Linux and macOS system has. Git's own scripts need such utilities too.
_FAST_PROGRAMS = (
    *("git", "sh", "bash", "basename", "cat", "cp", "dirname", "echo", "false", "head"),
    *("mkdir", "sed", "seq", "sleep", "touch", "true", "uname"),
)
_FAST_PATH = pytest.StashKey[str]()
_is_fast_test = False

PYTHON = shlex.quote(sys.executable)
"""This interpreter, as a word of a shell command."""


def pytest_configure(config):
    """Create the only directory on the PATH of fast tests."""
    directory = tempfile.TemporaryDirectory(prefix="fast-programs-")
    config.add_cleanup(directory.cleanup)
    config.stash[_FAST_PATH] = directory.name
    for name in _FAST_PROGRAMS:
        if program := shutil.which(name):
            Path(directory.name, name).symlink_to(program)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    """Hide other programs from a fast test. A fixture would start after those of a wider scope."""
    with pytest.MonkeyPatch.context() as patch:
        if not (item.get_closest_marker("slow") or item.get_closest_marker("corpus")):
            patch.setenv("PATH", item.config.stash[_FAST_PATH])
            patch.setattr(sys.modules[__name__], "_is_fast_test", True)
        return (yield)


def require(found, name):
    """Return `found`. End the test if that is empty, or if the test is not marked as slow."""
    if _is_fast_test:
        pytest.fail(f"a test that needs {name} must be marked as slow")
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


@pytest.fixture(params=["embedded", "helm-3", "helm-4"])
def each_renderer(request, monkeypatch, tmp_path_factory, own_renderers):
    """Run a test with the embedded renderers, and with each real Helm beside a real Kustomize."""
    programs = tmp_path_factory.mktemp("renderers")
    if request.param != "embedded":
        helm = Path(require_variable("QOSLINT_TEST_RENDERERS"), request.param)
        kustomize = Path(require_variable("QOSLINT_TEST_ARGOCD"), "kustomize")
        (programs / "helm").symlink_to(helm.resolve())
        (programs / "kustomize").symlink_to(kustomize.resolve())
    monkeypatch.setenv("QOSLINT_RENDERER_PATH", str(programs))


def write_python_program(path, code):
    """Write an executable script. A shell starts Python, because `#!` allows no space in a path."""
    path.write_text(f'#!/bin/sh\nexec {PYTHON} -c {shlex.quote(code)} "$@"\n', "utf-8")
    path.chmod(0o755)
