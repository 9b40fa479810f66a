"""Fixtures that run the command line."""

import contextlib
import io
import resource
import subprocess
import sys
from unittest import mock

import pytest

from qoslint.cli.main import run_command
from tests.cli.ranking_helpers import CONFIG, FOUR_PODS, USAGE

MAX_MEMORY_BYTES = 1 << 30


def _set_resource_limits():
    # Not RLIMIT_AS: the renderers reserve far more address space than they use.
    resource.setrlimit(resource.RLIMIT_DATA, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
    # Limit CPU time, because wall time is unreliable on a busy machine.
    resource.setrlimit(resource.RLIMIT_CPU, (120, 120))


@pytest.fixture
def qoslint_process(tmp_path):
    """Return a function that runs qoslint as a child process, limited to 1 GiB of memory."""

    def run(*arguments, cwd=tmp_path, **kwargs):
        return subprocess.run(
            [sys.executable, "-m", "qoslint", *map(str, arguments)],
            cwd=cwd,
            capture_output=True,
            text=True,
            encoding="utf-8",
            timeout=600,
            preexec_fn=_set_resource_limits,
            check=False,
            **kwargs,
        )

    return run


@pytest.fixture
def qoslint(tmp_path, qoslint_process):
    """Return a function that runs qoslint in `tmp_path` and returns a CompletedProcess.

    The command runs in this process, unless it needs further options of `subprocess.run`.
    """

    def run(*arguments, cwd=tmp_path, input="", **kwargs):
        if kwargs:
            return qoslint_process(*arguments, cwd=cwd, input=input or None, **kwargs)
        stdin, stdout, stderr = (
            io.TextIOWrapper(
                io.BytesIO(text.encode()), "utf-8", "backslashreplace", write_through=True
            )
            for text in (input, "", "")
        )
        argv = ["qoslint", *map(str, arguments)]
        with (
            contextlib.chdir(cwd),
            mock.patch.multiple(sys, argv=argv, stdin=stdin, stdout=stdout, stderr=stderr),
        ):
            status = run_command(argv[1:])
        output = (stream.buffer.getvalue().decode() for stream in (stdout, stderr))
        return subprocess.CompletedProcess(argv, status, *output)

    return run


@pytest.fixture
def run_rank(qoslint, tmp_path):
    def run(*arguments, text=FOUR_PODS, config=CONFIG, usage=USAGE):
        (tmp_path / ".qoslint.yaml").write_text(config, "utf-8")
        (tmp_path / "all.yaml").write_text(text, "utf-8")
        (tmp_path / "usage.txt").write_text(usage, "utf-8")
        return qoslint("rank", ".", *arguments)

    return run
