"""The text output of `qoslint clusters`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.core.text import join_truncated
from qoslint.output.console import Block, Column, Table, join, render, styled
from qoslint.output.escaping import sanitize_text
from qoslint.output.style import Style
from qoslint.results.clusters import ClusterEntry, ClustersDocument, TargetEntry

_COLUMNS = (
    Column("CLUSTER"),
    *(Column(header, "right") for header in ("WORKLOADS", "RENDERED", "UNCHECKED")),
    Column("EVIDENCE", shrink=1),
)


def render_clusters(document: ClustersDocument, style: Style) -> str:
    """Return a table of the clusters, followed by their gaps or, if verbose, all targets."""
    blocks: list[Block] = [Table(_COLUMNS, [*map(_build_row, document["clusters"])])]
    if style.verbosity > 0:
        blocks += _iter_details(document)
    elif style.verbosity == 0 and (gaps := [*_iter_gaps(document)]):
        blocks += ["", *gaps, styled("Use -v to list every target, with reasons.", "faint")]
    return render(blocks, style)


def render_cluster_names(names: Sequence[str], _: Style) -> str:
    """Return one name per line, without wrapping."""
    return "".join(f"{sanitize_text(name)}\n" for name in names)


def _build_row(cluster: ClusterEntry) -> list[str]:
    rendered = sum(target["rendered"] for target in cluster["targets"])
    counts = cluster["workloads"], rendered, len(cluster["targets"]) - rendered
    return [cluster["name"], *map(str, counts), cluster["evidence"]]


def _iter_gaps(document: ClustersDocument) -> Iterator[Block]:
    targets = (target for cluster in document["clusters"] for target in cluster["targets"])
    unused = document["notDeployed"]
    for title, names in (
        ("Unchecked", {target["name"] for target in targets if not target["rendered"]}),
        ("Not deployed", {*(target["name"] for target in unused["targets"]), *unused["files"]}),
    ):
        if names:
            yield join(styled(f"{title}: ", "strong"), join_truncated(sorted(names)))


def _iter_details(document: ClustersDocument) -> Iterator[Block]:
    for cluster in document["clusters"]:
        yield from _iter_section(cluster["name"], cluster["targets"], ())
    yield from _iter_section("Not deployed", **document["notDeployed"])


def _iter_section(
    title: str, targets: Sequence[TargetEntry], files: Sequence[str]
) -> Iterator[Block]:
    if targets or files:
        yield from ("", styled(title, "strong"))
    for target in targets:
        failure = (
            ()
            if target["reason"] is None
            else (styled(" unchecked: ", "warning"), target["reason"])
        )
        yield join("- ", target["name"], *failure)
    yield from (f"- {file}" for file in files)
