"""Selection of the Helm and Kustomize renderers, and their status for `qoslint doctor`."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from qoslint.core.system.cache import mark_used
from qoslint.core.system.programs import RejectedProgram
from qoslint.core.system.scratch import ScratchDirectory
from qoslint.remote.packages import HELM, KUSTOMIZE, RendererPackage
from qoslint.renderers.errors import RendererDownloadError, RendererUnavailableError
from qoslint.renderers.helm import renderers as helm_renderers
from qoslint.renderers.helm.renderers import find_helm_renderer
from qoslint.renderers.kustomize import renderers as kustomize_renderers
from qoslint.renderers.kustomize.helm_command import write_helm_command
from qoslint.renderers.options import RenderOptions
from qoslint.renderers.records import HelmCommand, HelmRenderer

_NOEXEC_CACHE = (
    "programs in the cache cannot be run; set QOSLINT_CACHE_DIR to a directory without noexec"
)


class Renderers:
    """The renderers of a run, each located on first use."""

    def __init__(self, options: RenderOptions, root: Path) -> None:
        """Store the options. Programs under `root` are never run."""
        self.kubernetes = options.kubernetes(".")
        """The version passed to the charts that Kustomize inflates."""
        self.is_hook = options.fetch.is_hook
        self._options = options
        self._mode = options.renderer
        self._root = root
        self._helm_package = HELM._replace(version=options.helm_version or HELM.version)

    @cached_property
    def helm(self) -> HelmRenderer:
        """The Helm renderer. Raises RendererUnavailableError."""
        try:
            return find_helm_renderer(self._mode, self._root, version=self._options.helm_version)
        except RendererUnavailableError as error:
            path = self._require_package(self._helm_package, error)
        return HelmRenderer("cache", self._helm_package.version, (path,))

    @cached_property
    def kustomize(self) -> kustomize_renderers.KustomizeRenderer:
        """The Kustomize renderer. Raises RendererUnavailableError."""
        try:
            return kustomize_renderers.find_kustomize_renderer(self._mode, self._root)
        except RendererUnavailableError as error:
            command = self._require_package(KUSTOMIZE, error), "build"
        return kustomize_renderers.KustomizeRenderer(
            "cache", "kustomize", KUSTOMIZE.version, command
        )

    @cached_property
    def helm_command(self) -> HelmCommand:
        """The `--helm-command` for Kustomize. Raises RendererUnavailableError."""
        self._scratch = ScratchDirectory()
        return write_helm_command(self._scratch.path, self.helm, self.kubernetes)

    @cached_property
    def helm_fingerprint(self) -> str:
        """The identity of Helm for cache keys. Helm is started only while fetching."""
        if self._options.mounts.install:
            with suppress(RendererUnavailableError):
                _ = self.helm  # Installing Helm changes the identity.
        found = helm_renderers.fingerprint_helm(self._mode, self._root)
        return (
            f"{found} {self._options.helm_version} {bool(self._find_package(self._helm_package))}"
        )

    @cached_property
    def kustomize_fingerprint(self) -> str:
        """The identity of Kustomize for cache keys. Kustomize is started only while fetching."""
        if self._options.mounts.install:
            with suppress(RendererUnavailableError):
                _ = self.kustomize
        found = kustomize_renderers.fingerprint_kustomize(self._mode, self._root)
        return f"{found} {bool(self._find_package(KUSTOMIZE))}"

    def _find_package(self, package: RendererPackage) -> str | None:
        """Return the path of a program that the current user installed in the cache."""
        if directory := self._options.fetch.renderer_directory:
            path = package.locate(directory)
            if os.access(path, os.X_OK) and path.lstat().st_uid == os.geteuid():
                mark_used(path)
                return str(path)
        return None

    def _require_package(self, package: RendererPackage, error: RendererUnavailableError) -> str:
        """Return a program from the cache, after installing it if allowed, or raise."""
        if self._mode != "auto":
            raise error
        if path := self._find_package(package):
            return path
        if self._options.mounts.install is None:
            raise RendererUnavailableError(f"{error}. Run `qoslint fetch` to install it")
        problem = self._options.mounts.install(package) or _NOEXEC_CACHE
        if path := self._find_package(package):
            return path
        raise RendererDownloadError(f"{error}, and installing it failed: {problem}")


class RendererStatus(NamedTuple):
    """The renderer for one kind of target. `problem` says why none is available, or is ""."""

    what: str
    """`charts` or `kustomizations`."""
    engine: str = ""
    """`path`, `embedded`, or `cache` if `qoslint fetch` installed it."""
    program: str = ""
    version: str = ""
    at: str = ""
    """The path of the program or library."""
    problem: str = ""


class ProgramStatus(NamedTuple):
    """A program on the PATH. `problem` says why the program is unusable, or is ""."""

    path: str
    version: str
    problem: str


def describe_renderers(options: RenderOptions, root: Path) -> Iterator[RendererStatus]:
    """Yield the renderers for the charts and kustomizations of the repository at `root`."""
    if options.renderer == "none":
        problem = "rendering is disabled (renderer: none)"
        yield from (
            RendererStatus("charts", problem=problem),
            RendererStatus("kustomizations", problem=problem),
        )
        return
    renderers = Renderers(options, root)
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
    yield from map(_describe_program, helm_renderers.find_helm_executables(root))
    yield from map(_describe_program, kustomize_renderers.find_kustomize_executables(root))


def _describe_program(
    program: HelmRenderer | kustomize_renderers.KustomizeRenderer | RejectedProgram,
) -> ProgramStatus:
    if isinstance(program, RejectedProgram):
        return ProgramStatus(program.path, program.version, program.reason)
    return ProgramStatus(program.command[0], program.version, problem="")
