"""The output of Kustomize for each distinct build, which many tests repeat.

A build with a patch takes over 100 ms. Its output depends only on the program, its options and the
files that qoslint copies for it, so an equal build gets the output of the first one. A build that
fails, or that runs Helm, is always run.
"""

import os
from pathlib import Path

from qoslint.core.system.process import run_process

_CHECKOUT = b"\0checkout\0"
"""What stands for the path of the copied files, which differs for each build."""


class KustomizeBuilds:
    """A replacement for the `run_process` with which qoslint starts a build."""

    def __init__(self, on_reuse):
        self.is_enabled = True
        self._on_reuse = on_reuse
        self._results = {}

    def run_process(self, command, **options):
        if not self.is_enabled or "--enable-helm" in command:
            return run_process(command, **options)
        wrapper, [checkout] = options["cwd"], options["confinement"].readable
        path = os.fsencode(os.path.relpath(checkout.resolve(), wrapper))
        key = (
            *command[:-1],
            Path(command[0]).stat().st_mtime_ns,
            options["limits"],
            (wrapper / "kustomization.yaml").read_bytes().replace(path, _CHECKOUT),
            _read_files(checkout),
        )
        if result := self._results.get(key):
            self._on_reuse(command)
            return result._replace(stdout=result.stdout.replace(_CHECKOUT, path))
        result = run_process(command, **options)
        if result.status == 0:
            self._results[key] = result._replace(stdout=result.stdout.replace(path, _CHECKOUT))
        return result


def _read_files(directory):
    return frozenset(
        (path.relative_to(directory), path.read_bytes() if path.is_file() else None)
        for path in directory.rglob("*")
    )
