"""The result of `fetch`; see schemas/fetch.schema.json."""

from __future__ import annotations

from typing import Annotated, Literal, TypeAlias, TypedDict

from qoslint.reports.common.documents import Choices

SourceStatus: TypeAlias = Literal["fetched", "cached", "failed"]


class SourceRow(TypedDict):
    """A remote source, with the first line that refers to it."""

    kind: Annotated[str, Choices("chart", "oci", "git", "file")]
    """A chart in an HTTP repository, an OCI chart or artifact, a Git repository or a file."""
    url: str
    """The URL in the reference, without credentials."""
    requested: str
    """The version, range, tag or branch in the reference; empty for a file."""
    version: str | None
    """The resolved version."""
    digest: str | None
    """The Git commit, or the SHA-256 digest of the archive, OCI manifest or file."""
    status: SourceStatus
    """`cached` if the server was not needed or not reachable."""
    error: str | None
    """The reason for a failure."""
    file: str
    """The first file that refers to the source."""
    line: int
    """The line of the reference."""


class RendererRow(TypedDict):
    """A missing renderer, which is now installed unless there is an `error`."""

    program: Annotated[str, Choices("helm", "kustomize")]
    version: str
    error: str | None


class FetchDocument(TypedDict):
    """The remote sources of a project, sorted by URL."""

    schemaVersion: Literal[1]
    sources: list[SourceRow]
    renderers: list[RendererRow]
    """The renderers that were missing. Each is now installed, unless it has an error."""
