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


def get_search_path() -> str:
    """Return the directories in which to look for helm, kustomize and kubectl."""
    return os.environ.get("QOSLINT_RENDERER_PATH", os.environ.get("PATH", ""))
