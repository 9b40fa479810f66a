"""The conda-forge builds of Helm and Kustomize that `qoslint fetch` installs."""

from __future__ import annotations

import os
import platform
import sys
from pathlib import Path
from typing import NamedTuple


class RendererPackage(NamedTuple):
    """A conda-forge package that contains one statically linked program."""

    name: str
    program: str
    version: str

    def locate(self, directory: Path) -> Path:
        """Return the path that the program has once it is installed in `directory`."""
        return directory / f"{self.program}-{self.version}-{sys.platform}-{platform.machine()}"


HELM = RendererPackage("kubernetes-helm", "helm", "4.2.0")
KUSTOMIZE = RendererPackage("kustomize", "kustomize", "5.8.1")

NO_VERSION_REASON = (
    "did not report its version; if it is a shim or wrapper, "
    "set QOSLINT_RENDERER_PATH to the directory of the real program"
)
"""Renderers run confined and without the user's environment, which some wrappers depend on."""


def get_search_path() -> str:
    """Return the directories in which to look for helm, kustomize and kubectl."""
    return os.environ.get("QOSLINT_RENDERER_PATH", os.environ.get("PATH", ""))
