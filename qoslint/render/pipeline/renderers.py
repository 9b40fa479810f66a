"""Selection of the Helm and Kustomize renderers, and their status for `qoslint doctor`."""

from __future__ import annotations

import shutil
import tempfile
import weakref
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from qoslint.core.programs import RejectedProgram
from qoslint.render.errors import RendererUnavailableError
from qoslint.render.helm import renderers as helm_renderers
from qoslint.render.helm.renderers import find_helm_renderer
from qoslint.render.kustomize import renderers as kustomize_renderers
from qoslint.render.kustomize.helm_command import write_helm_command
from qoslint.render.options import RendererMode
from qoslint.render.records import HelmRenderer


class Renderers:
    """The renderers of a run, each located on first use."""

    def __init__(self, mode: RendererMode, root: Path, kubernetes: str) -> None:
        """Store the options. Programs under `root` are never run.

        `kubernetes` is the version passed to the charts that Kustomize inflates.
        """
        self.kubernetes = kubernetes
        self._mode = mode
        self._root = root

    @cached_property
    def helm(self) -> HelmRenderer:
        """The Helm renderer. Raises RendererUnavailableError."""

        return find_helm_renderer(self._mode, self._root)

    @cached_property
    def helm_command(self) -> Path:
        """The `--helm-command` for Kustomize. Raises RendererUnavailableError."""
        directory = Path(tempfile.mkdtemp(prefix="qoslint-helm-"))
        weakref.finalize(self, shutil.rmtree, directory, ignore_errors=True)
        return write_helm_command(directory, self.helm, self.kubernetes)

    @cached_property
    def helm_fingerprint(self) -> str:
        """The identity of Helm for cache keys, computed without running it."""
        return helm_renderers.fingerprint_helm(self._mode, self._root)

    @cached_property
    def kustomize_fingerprint(self) -> str:
        """The identity of Kustomize for cache keys, computed without running it."""
        return kustomize_renderers.fingerprint_kustomize(self._mode, self._root)

    @cached_property
    def kustomize(self) -> kustomize_renderers.KustomizeRenderer:
        """The Kustomize renderer. Raises RendererUnavailableError."""
        return kustomize_renderers.find_kustomize_renderer(self._mode, self._root)


class RendererStatus(NamedTuple):
    """The renderer for one kind of target. `problem` is non-empty if there is none."""

    what: str
    """`charts` or `kustomizations`."""
    engine: str = ""
    """`embedded` if installed with qoslint, `path` for a program on the PATH."""
    program: str = ""
    version: str = ""
    at: str = ""
    """The path of the program or library."""
    problem: str = ""


class ProgramStatus(NamedTuple):
    """A program on the PATH. `problem` is non-empty if it cannot be used."""

    path: str
    version: str
    problem: str


def describe_renderers(mode: RendererMode, root: Path, kubernetes: str) -> Iterator[RendererStatus]:
    """Yield the renderers for the charts and kustomizations of the repository at `root`."""
    if mode == "none":
        problem = "rendering is disabled (renderer: none)"
        yield from (
            RendererStatus("charts", problem=problem),
            RendererStatus("kustomizations", problem=problem),
        )
        return
    renderers = Renderers(mode, root, kubernetes)
    try:
        helm = renderers.helm
    except RendererUnavailableError as error:
        yield RendererStatus("charts", problem=str(error))
    else:
        # For embedded Helm, the last argument is the directory of the library.
        yield RendererStatus("charts", helm.name, "helm", helm.version, helm.command[-1])
    try:
        kustomize = renderers.kustomize
    except RendererUnavailableError as error:
        yield RendererStatus("kustomizations", problem=str(error))
    else:
        path = kustomize.command[0]
        yield RendererStatus(
            "kustomizations", kustomize.name, kustomize.program, kustomize.version, path
        )


def describe_path_programs(root: Path) -> Iterator[ProgramStatus]:
    """Yield every helm, kustomize and kubectl on the PATH, usable or not."""
    for helm in helm_renderers.find_helm_executables(root):
        yield _describe_program(
            helm, helm.path if isinstance(helm, RejectedProgram) else helm.command[0]
        )
    for kustomize in kustomize_renderers.find_kustomize_executables(root):
        yield _describe_program(
            kustomize,
            kustomize.path if isinstance(kustomize, RejectedProgram) else kustomize.command[0],
        )


def _describe_program(
    program: HelmRenderer | kustomize_renderers.KustomizeRenderer | RejectedProgram, path: str
) -> ProgramStatus:
    return ProgramStatus(
        path, program.version, program.reason if isinstance(program, RejectedProgram) else ""
    )
