"""Text output of `fetch`."""

from __future__ import annotations

from collections import Counter

from qoslint.core.style import Style
from qoslint.core.text import format_count
from qoslint.reports.common.console import Block, Table, join, render, styled
from qoslint.reports.fetch.document import FetchDocument


def render_fetch(document: FetchDocument, style: Style) -> str:
    """List the new sources (all with -v), then the failures and the totals."""
    sources = document["sources"]
    listed = ("fetched", "cached")[: style.verbosity + 1]
    rows = [
        [row["url"], row["requested"] or "-", row["version"] or "-", row["status"]]
        for row in sources
        if row["status"] in listed
    ]
    blocks: list[Block] = (
        [Table(["SOURCE", "REQUESTED", "VERSION", "STATUS"], rows), ""] if rows else []
    )
    for row in sources:
        if row["error"]:
            name = f"{row['url']} {row['requested']}".rstrip()
            location = styled(f"{row['file']}:{row['line']}:", "strong")
            blocks.append(join(location, f" cannot fetch {name}: {row['error']}"))
    for renderer in document["renderers"]:
        name, error = f"{renderer['program']} {renderer['version']}", renderer["error"]
        blocks.append(f"Cannot install {name}: {error}" if error else f"Installed {name}.")
    counts = Counter(row["status"] for row in sources)
    totals = ", ".join(
        f"{counts[key]} {key}" for key in ("fetched", "cached", "failed") if counts[key]
    )
    summary = f"{format_count(len(sources), 'remote source')}: {totals}."
    return render([*blocks, summary if sources else "No remote sources to fetch."], style)
