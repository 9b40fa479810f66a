"""The text output of `qoslint clusters`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.core.escaping import sanitize_text
from qoslint.core.style import Style
from qoslint.core.text import join_truncated
from qoslint.reports.clusters.document import ClusterEntry, ClustersDocument
from qoslint.reports.common.console import Block, Column, Table, join, render, styled

_COLUMNS = (
    *(Column(header, "right") for header in ("WORKLOADS", "TARGETS", "INCOMPLETE")),
    Column("EVIDENCE", shrink=1, wraps=True),
)


def render_clusters(document: ClustersDocument, style: Style) -> str:
    """Return a table of the clusters, then their gaps or, if verbose, all targets."""
    blocks: list[Block] = []
    if entries := sorted(document["clusters"], key=lambda item: item["standalone"]):
        blocks.append(Table((Column("CLUSTER"), *_COLUMNS), [*map(_build_row, entries)]))
    if style.verbosity >= 0 and any(item["guessed"] for item in document["clusters"]):
        blocks.append("To correct a guess, edit the configuration that `qoslint init` prints.")
    if style.verbosity > 0:
        blocks += _iter_details(document)
    elif style.verbosity == 0 and (gaps := [*_iter_gaps(document)]):
        blocks += ["", *gaps, styled("Use -v to list every target, with reasons.", "faint")]
    return render(blocks, style)


def render_cluster_names(names: Sequence[str], _: Style) -> str:
    """Return one name per line, without wrapping."""
    return "".join(f"{sanitize_text(name)}\n" for name in names)


def _build_row(cluster: ClusterEntry) -> list[str]:
    incomplete = sum(not target["rendered"] for target in cluster["targets"])
    counts = cluster["workloads"], len(cluster["targets"]), incomplete
    name = f"{cluster['name']} (guessed)" if cluster["guessed"] else cluster["name"]
    return [name, *map(str, counts), cluster["evidence"]]


def _iter_gaps(document: ClustersDocument) -> Iterator[Block]:
    targets = (target for cluster in document["clusters"] for target in cluster["targets"])
    if names := {target["name"] for target in targets if not target["rendered"]}:
        yield join(styled("Not fully rendered: ", "strong"), join_truncated(sorted(names)))


def _iter_details(document: ClustersDocument) -> Iterator[Block]:
    for cluster in document["clusters"]:
        if cluster["targets"]:
            yield from ("", styled(cluster["name"], "strong"))
        for target in cluster["targets"]:
            failure = (": ", styled(target["reason"], "warning")) if target["reason"] else ()
            yield join("- ", target["name"], *failure)
