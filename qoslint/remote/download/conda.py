"""Installation of renderers from conda-forge."""

from __future__ import annotations

import math
import os
import sys
from pathlib import Path

from qoslint.core.errors import raise_if_exhausted
from qoslint.core.process import MIB, ProcessLimits, run_process
from qoslint.core.progress import stage
from qoslint.core.scratch import ScratchDirectory
from qoslint.remote.options import FetchOptions
from qoslint.remote.packages import RendererPackage

_CHANNEL = "conda-forge"
_SCRIPT = Path(__file__).with_name("conda_child.py")


def install_renderer(package: RendererPackage, options: FetchOptions) -> str:
    """Install a program into the cache atomically. Return an error message, or "" on success."""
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
    try:
        for path in (directory.parent, directory):
            path.mkdir(mode=0o700, parents=True, exist_ok=True)
        with stage(f"installing {package.program}"), ScratchDirectory(directory) as scratch:
            result = run_process(
                [*command, spec, str(scratch), str(math.ceil(seconds / 3)), *hosts],
                cwd=scratch,
                environment=os.environ,
                limits=ProcessLimits(seconds, seconds, 8192 * MIB, 1024 * MIB, is_isolated=False),
                summary=f"(conda-forge) install {spec}",
            )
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
