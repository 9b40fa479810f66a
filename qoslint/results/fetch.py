"""The result of `fetch`; see schemas/fetch.schema.json."""

from __future__ import annotations

from typing import Literal, TypeAlias, TypedDict

SourceStatus: TypeAlias = Literal["fetched", "cached", "failed"]


class SourceRow(TypedDict):
    """A remote source, with the first line that refers to it."""

    kind: str
    url: str
    requested: str
    version: str | None
    digest: str | None
    status: SourceStatus
    error: str | None
    file: str
    line: int


class RendererRow(TypedDict):
    """A missing renderer, which is now installed unless there is an `error`."""

    program: str
    version: str
    error: str | None


class FetchDocument(TypedDict):
    """The remote sources of a project, sorted by URL."""

    schemaVersion: int
    sources: list[SourceRow]
    renderers: list[RendererRow]
