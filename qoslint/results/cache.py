"""The result of `qoslint cache`; see schemas/cache.schema.json."""

from typing import TypedDict


class CacheSection(TypedDict):
    """The entries of one kind."""

    name: str
    entries: int
    bytes: int


class CacheDocument(TypedDict):
    """The content of the cache. `removedBytes` is None unless it was just cleaned."""

    schemaVersion: int
    directory: str
    maxBytes: int
    removedBytes: int | None
    sections: list[CacheSection]
