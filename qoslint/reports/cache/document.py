"""The result of `qoslint cache`; see schemas/cache.schema.json."""

from typing import Annotated, Literal, TypedDict

from qoslint.reports.common.documents import Choices


class CacheSection(TypedDict):
    """The entries of one kind."""

    name: Annotated[str, Choices("renders", "sources", "references", "renderers")]
    entries: int
    bytes: int


class CacheDocument(TypedDict):
    """The content of the cache. `removedBytes` is None unless it was just cleaned."""

    schemaVersion: Literal[1]
    directory: str
    maxBytes: int
    """The size to which fetching prunes the cache."""
    removedBytes: int | None
    """None for `cache info`."""
    sections: list[CacheSection]
