"""Inspection and pruning of the whole cache directory."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path

from qoslint.core.errors import UsageError
from qoslint.core.system.cache import ENTRY_NAME, iter_entries, prune_entries
from qoslint.core.system.scratch import remove_abandoned_directories
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, parse_quantity
from qoslint.reports.cache.document import CacheDocument, CacheSection

_LIMIT_VARIABLE = "QOSLINT_CACHE_MAX_SIZE"
_SECTIONS = {
    "renders": ("", ENTRY_NAME),
    "sources": ("sources/trees", r"[0-9a-f]{64}"),
    "references": ("sources/refs", ENTRY_NAME),
    "renderers": ("renderers", r"(helm|kustomize)-[0-9.]+-\w+-\w+"),
}
"""Subdirectories and entry names. --cache-dir may hold other files, which are never removed."""


def parse_size(name: str, text: str) -> int:
    """Convert a quantity to bytes, or raise UsageError about the option `name`."""
    with suppress(ValueError):
        if (nanos := parse_quantity(text).nanos) >= 0 and not text.endswith("m"):
            return nanos // NANOS_PER_UNIT
    raise UsageError(f"{name} must be a size such as 500Mi or 2Gi, not {text!r}")


def read_size_limit() -> int:
    """Return the size limit of the cache in bytes, or raise UsageError."""
    return parse_size(_LIMIT_VARIABLE, os.environ.get(_LIMIT_VARIABLE) or "2Gi")


def describe_cache(directory: Path, removed: int | None = None) -> CacheDocument:
    """Measure the cache in bytes. Raise OSError if unreadable, or UsageError for a bad limit."""
    sections = []
    for name, (path, pattern) in _SECTIONS.items():
        sizes = [entry.size for entry in iter_entries(directory / path, pattern)]
        sections.append(CacheSection(name=name, entries=len(sizes), bytes=sum(sizes)))
    return CacheDocument(
        schemaVersion=1,
        directory=str(directory),
        maxBytes=read_size_limit(),
        removedBytes=removed,
        sections=sections,
    )


def prune_cache(directory: Path, max_bytes: int, *, keep_recent: bool = False) -> int:
    """Apply `prune_entries` to all sections, and return the number of bytes removed."""
    parents = (directory / path for path, _ in _SECTIONS.values())
    remove_abandoned_directories(directory / "sources", *parents)
    entries = (
        entry
        for path, pattern in _SECTIONS.values()
        for entry in iter_entries(directory / path, pattern)
    )
    return prune_entries(entries, max_bytes, keep_recent=keep_recent)
