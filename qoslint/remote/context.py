"""References to context outside the project: in another Git repository, or on this machine."""

from __future__ import annotations

import os
import re
from dataclasses import dataclass
from pathlib import Path
from typing import TypeAlias

from qoslint.core.span import FileLine
from qoslint.remote.references import normalize_repo_url, parse_kustomize_url
from qoslint.source.files.remote import RemoteSource, split_mount

_URL = re.compile(r"(?:git::)?(?:(?:https?|ssh)://|[\w.-]+@[\w.-]+:)")
_BROWSER_URL = re.compile(
    r"(https://github\.com/[^/]+/[^/]+|https://.+?(?=/-/))(?:/-)?/(?:tree|blob)/([^/]+)/([^?#]*)"
)


@dataclass(frozen=True)
class RemoteContext:
    """A file or directory of a Git revision, and the setting that names it."""

    source: RemoteSource
    path: str
    """Relative to the root of that repository; "" for all of it."""
    reference: FileLine

    @property
    def name(self) -> str:
        """The path that stands for it in `ClusterSpec.context`."""
        return self.name_file(self.path)

    @property
    def url(self) -> str:
        """The reference as it can be configured, without credentials."""
        return f"{self.source.url}//{self.path}?ref={self.source.ref}"

    def name_file(self, file: str) -> str:
        """Return the displayed path of a file. No local file has it, because of the `//`."""
        return f"git://{normalize_repo_url(self.source.url)}@{self.source.ref}/{file}".rstrip("/")


@dataclass(frozen=True)
class OutsideContext:
    """A file or directory outside the root, which only the command line can name."""

    root: Path
    """Its own Git work tree, or else its directory."""
    path: str
    """Relative to `root`."""
    project_root: Path
    reference = FileLine("--context", 1)

    @property
    def name(self) -> str:
        """The path that stands for it in `ClusterSpec.context`."""
        return self.name_file(self.path)

    def name_file(self, file: str) -> str:
        """Return the displayed path of a file, which is relative to the project's root."""
        return os.path.relpath(self.root / file, self.project_root)


ExternalContext: TypeAlias = RemoteContext | OutsideContext


def is_git_url(text: str) -> bool:
    """Return whether a `context` entry is a URL rather than a local path."""
    return _URL.match(text) is not None


def parse_context_url(url: str, reference: FileLine) -> RemoteContext:
    """Parse `REPOSITORY//PATH?ref=REF` as Kustomize does, or a GitHub or GitLab page URL."""
    if page := _BROWSER_URL.match(url):
        url = f"{page[1]}//{page[3]}?ref={page[2]}"
    source, path = parse_kustomize_url(f"git::{url.removeprefix('git::')}", can_be_directory=True)
    return RemoteContext(source, split_mount(path)[1], reference)
