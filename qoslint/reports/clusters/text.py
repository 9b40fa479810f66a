"""The text output of `qoslint clusters`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from qoslint.core.escaping import sanitize_text
from qoslint.core.style import Style
from qoslint.core.text import join_truncated
from qoslint.reports.clusters.document import ClusterEntry, ClustersDocument
from qoslint.reports.common.console import Block, Column, Table, join, render, styled
from qoslint.reports.common.prose import infer_variant, label_places
from qoslint.reports.placement.text import describe_corrections, describe_placement

_COLUMNS = (
    *(Column(header, "right") for header in ("WORKLOADS", "SOURCES", "UNRENDERED")),
    Column("BASED ON", shrink=1, wraps=True),
)


def render_clusters(document: ClustersDocument, style: Style) -> str:
    """Return a table of the clusters, then their gaps or, if verbose, all targets."""
    blocks: list[Block] = []
    entries = sorted(document["clusters"], key=lambda item: item["standalone"])
    variants = {
        item["name"]: infer_variant(item["name"], is_standalone=item["standalone"])
        for item in entries
    }
    header, labels = label_places(variants)
    if entries:
        rows = [_build_row(item, labels[item["name"]], variants[item["name"]]) for item in entries]
        blocks.append(Table((Column(header), *_COLUMNS), rows))
    if style.verbosity > 0 and len(entries) > 1:
        for name, label in labels.items():
            if name not in (label, variants[name]):
                blocks.append(
                    f"With --cluster and in .qoslint.yaml, the row {label} is called `{name}`."
                )
    if style.verbosity >= 0 and any(item["guessed"] for item in document["clusters"]):
        blocks.append("To correct a guess, edit the configuration that `qoslint init` prints.")
    if style.verbosity > 0:
        blocks += _iter_details(document, labels)
    elif style.verbosity == 0 and (gaps := [*_iter_gaps(document)]):
        blocks += ["", *gaps, styled("Add -v to list every chart and directory.", "faint")]
    return render(blocks, style)


def render_cluster_names(names: Sequence[str], _: Style) -> str:
    """Return one name per line, without wrapping."""
    return "".join(f"{sanitize_text(name)}\n" for name in names)


def _build_row(cluster: ClusterEntry, label: str, variant: str | None) -> list[str]:
    incomplete = sum(not target["rendered"] for target in cluster["targets"])
    counts = cluster["workloads"], len(cluster["targets"]), incomplete
    name = f"{label} (guessed)" if cluster["guessed"] and variant != "" else label
    return [name, *map(str, counts), cluster["evidence"]]


def _iter_gaps(document: ClustersDocument) -> Iterator[Block]:
    targets = (target for cluster in document["clusters"] for target in cluster["targets"])
    if names := {target["name"] for target in targets if not target["rendered"]}:
        yield join(styled("Not fully rendered: ", "strong"), join_truncated(sorted(names)))


def _iter_details(document: ClustersDocument, labels: Mapping[str, str]) -> Iterator[Block]:
    for cluster in document["clusters"]:
        if cluster["targets"]:
            yield from ("", styled(labels[cluster["name"]], "strong"))
        for target in cluster["targets"]:
            failure = (": ", styled(target["reason"], "warning")) if target["reason"] else ()
            yield join("- ", target["name"], *failure)
            if cluster["standalone"]:
                yield f"  {describe_placement(target['placement'], cluster['name'])}"
                if corrections := describe_corrections(target["placement"]):
                    yield f"  help: {corrections}"
