"""Installation of renderers from conda-forge."""

from __future__ import annotations

import math
import os
import sys
from functools import partial
from pathlib import Path

from qoslint.core.errors import raise_if_exhausted
from qoslint.core.system.process import MIB, ProcessLimits, start_process
from qoslint.core.system.scratch import ScratchDirectory
from qoslint.remote.download.transfers import Supervisor, Transfer, get_progress
from qoslint.remote.options import FetchOptions
from qoslint.remote.packages import RendererPackage
from qoslint.remote.store import FetchFailure
from qoslint.remote.waiting import WaitingBudget

_CHANNEL = "conda-forge"
_SCRIPT = Path(__file__).with_name("conda_child.py")


def install_renderer(package: RendererPackage, options: FetchOptions, budget: WaitingBudget) -> str:
    """Install a program into the cache atomically. Return an error message, or "" on success."""
    transfer = Transfer(_CHANNEL, _CHANNEL, partial(_install, package, options))
    [result] = Supervisor[str](options, budget).run([transfer], f"installing {package.program}")
    return result.message if isinstance(result, FetchFailure) else result


def _install(package: RendererPackage, options: FetchOptions) -> str:
    directory = options.renderer_directory
    assert directory is not None, "fetching requires a cache"
    # Mirrors from the configuration are ignored: a repository must not choose a program to run.
    mirror = options.option_mirrors.get(_CHANNEL)
    hosts = (
        ("*",)
        if mirror or options.only_hosts is None
        else (*options.only_hosts, *options.allow_hosts, *options.option_hosts)
    )
    seconds = math.ceil(options.deadline)
    # -P, unlike -I, finds py-rattler in the user's site directory.
    command = [sys.executable, "-P", str(_SCRIPT), mirror or _CHANNEL]
    spec = f"{package.name} =={package.version}"
    progress = get_progress()
    try:
        for path in (directory.parent, directory):
            path.mkdir(mode=0o700, parents=True, exist_ok=True)
        with progress.writing(), ScratchDirectory(directory) as scratch, progress.waiting():
            with start_process(
                [*command, spec, str(scratch), str(math.ceil(seconds / 3)), *hosts],
                cwd=scratch,
                environment=os.environ,
                limits=ProcessLimits(seconds, seconds, 8192 * MIB, 1024 * MIB, is_isolated=False),
                summary=f"(conda-forge) install {spec}",
            ) as process:
                result = progress.wait_for_process(process, scratch)
            if result.status != 0:
                reason = " ".join(result.stdout.decode(errors="replace").split())[:200].rstrip(".")
                return reason or f"the installer {result.exceeded or 'crashed'}"
            program = scratch / "prefix/bin" / package.program
            os.utime(program)  # Pruning takes this for the time of the last use.
            program.replace(package.locate(directory))
    except OSError as error:
        raise_if_exhausted(error)
        return str(error)
    return ""
