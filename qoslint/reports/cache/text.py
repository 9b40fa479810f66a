"""Text output of `cache`."""

from __future__ import annotations

from qoslint.core.style import Style
from qoslint.reports.cache.document import CacheDocument
from qoslint.reports.common.console import Table, render


def render_cache(document: CacheDocument, style: Style) -> str:
    """Show the removed size after cleaning, or else the size of each section."""
    sections = document["sections"]
    total = f"{document['directory']} uses {_format_size(sum(row['bytes'] for row in sections))}"
    if document["removedBytes"] is not None:
        return render([f"Removed {_format_size(document['removedBytes'])}. {total}."], style)
    rows = [[row["name"], str(row["entries"]), _format_size(row["bytes"])] for row in sections]
    summary = f"{total} of {_format_size(document['maxBytes'])}."
    return render([summary, "", Table(["CONTENT", "ENTRIES", "SIZE"], rows)], style)


def _format_size(size: int) -> str:
    for unit, scale in (("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)):
        if size >= scale:
            return f"{size / scale:.1f} {unit}"
    return f"{size} B"
