"""Tracking of fully checked files and objects, to detect unused suppressions safely.

A suppression is unused only if the run could have produced its finding. If values.yaml is read by
two releases and one fails to render, a comment in it may be for that release. So the file does not
count as checked, and the comment is not reported. The same holds for files with unknown pods.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.summary import UNKNOWN, get_pod_status
from qoslint.cluster.manifests.objects import KubeObject, truncate_label
from qoslint.cluster.manifests.suppressions import COMMENT_MARKER
from qoslint.core.results.gaps import GapCause
from qoslint.discovery.result import Discovery
from qoslint.engine.suppression.matching import qualify_label
from qoslint.renderers.parsing import UnreadReason
from qoslint.source.document import Document
from qoslint.source.files.paths import PathSet
from qoslint.source.locations import DocumentIndex


class ScanCoverage(NamedTuple):
    """The inputs that a run fully checked, and those that may contain suppressions."""

    documents: DocumentIndex
    clusters: Sequence[EvaluatedCluster]
    rendered: tuple[Document, ...]
    """Rendered documents whose text may contain qoslint comments."""
    texts: Mapping[str, str]
    """Source texts that may contain qoslint comments, keyed by file."""
    checked_files: frozenset[str]
    """Files whose deployed objects were all checked."""
    is_complete: bool
    """Whether the whole project was read and rendered without gaps."""
    unknown_workloads: frozenset[str]
    """Workloads whose pods are not fully known, as `namespace/Kind/name`."""

    @property
    def commented_sources(self) -> frozenset[str]:
        """The files and rendered source ids that may contain qoslint comments."""
        return frozenset([*self.texts, *(document.source.id for document in self.rendered)])

    @property
    def checked_labels(self) -> frozenset[tuple[str, str]]:
        """(cluster, path or label) of the fully checked files and objects; "" is any cluster."""
        labels = set(product([""], self.checked_files))
        for evaluated in self.clusters:
            cluster = evaluated.cluster
            labels.update(product([cluster.name], self.checked_files))
            for obj in filter(self.covers_object, cluster.objects):
                label = truncate_label(f"{obj.kind} {cluster.qualified_name(obj)}")
                labels.update([(cluster.name, label), ("", label)])
        return frozenset(labels)

    def covers_object(self, obj: KubeObject) -> bool:
        """Return whether every input file of `obj` was fully checked."""
        rendered = obj.document.source.rendered
        files = rendered.inputs if rendered else (obj.file,)
        return self.checked_files.issuperset(files)

    def covers_pattern(self, pattern: str) -> bool:
        """Return whether every object that could match `pattern` was checked."""
        if "*" in pattern:
            return self.is_complete and not self.unknown_workloads
        return self.is_complete and pattern not in self.unknown_workloads


def compute_scan_coverage(
    documents: DocumentIndex,
    requested: Discovery,
    clusters: Sequence[EvaluatedCluster],
    unassigned_files: Iterable[str],
    paths: Iterable[str],
    read: Callable[[str], str | None],
) -> ScanCoverage:
    """Compute the coverage of a run on `paths`; `read` returns a file's text or None."""
    plain, inputs = _collect_source_files(requested)
    texts = {}
    for file in sorted({*plain, *inputs, *_list_chart_files(requested)}):
        text = plain[file] if file in plain else read(file)
        if text is not None and COMMENT_MARKER in text:
            texts[file] = text
    sources = {document.source for document in requested.documents}
    commented = {source for source in sources if source.rendered and COMMENT_MARKER in source.text}
    rendered = (document for document in requested.documents if document.source in commented)
    unchecked = {*unassigned_files, *_list_unchecked_files(requested)}
    unknown = list(_iter_unknown_workloads(clusters))
    requested_paths = PathSet.from_paths(paths)
    files = {*plain, *inputs} - unchecked - {*_list_workload_files(unknown)}
    return ScanCoverage(
        documents,
        clusters,
        tuple(rendered),
        texts,
        # A file requested by itself may have related files that were not read.
        frozenset(filter(requested_paths.contains_parent, files)),
        is_complete=not unchecked and not requested_paths.paths.isdisjoint((".", "")),
        unknown_workloads=frozenset(qualify_label(entry.label) for entry in unknown),
    )


def _collect_source_files(requested: Discovery) -> tuple[dict[str, str], set[str]]:
    """Return the text of each plain manifest by path, and the inputs of rendered targets."""
    sources = {}
    for items in (requested.documents, requested.values, requested.invalid, requested.unparsed):
        sources.update({item.source.id: item.source for item in items})
    plain: dict[str, str] = {}
    inputs: set[str] = set()
    for source in sources.values():
        if source.rendered is None:
            plain[source.path] = source.text
        else:
            inputs.update(source.rendered.inputs)
    return plain, inputs


def _iter_unknown_workloads(clusters: Iterable[EvaluatedCluster]) -> Iterator[EvaluatedWorkload]:
    for cluster in clusters:
        for evaluated in cluster.workloads:
            if get_pod_status(evaluated) == UNKNOWN or evaluated.workload.operator_changes:
                yield evaluated


def _list_chart_files(requested: Discovery) -> Iterator[str]:
    """Yield values files and templates, whose comments are validated even if unrendered."""
    yield from requested.skipped.get(UnreadReason.VALUES, ())
    yield from requested.not_understood.get(GapCause.CHART_TEMPLATE, ())


def _list_unchecked_files(requested: Discovery) -> Iterator[str]:
    for item in requested.invalid:
        yield item.source.path
        if item.source.rendered:
            yield from item.source.rendered.inputs
    for files in requested.not_understood.values():
        yield from files
    yield from requested.list_joined_files()
    for target in requested.plan.unrendered:
        yield from target.files


def _list_workload_files(workloads: Iterable[EvaluatedWorkload]) -> Iterator[str]:
    for evaluated in workloads:
        source = evaluated.workload.object.document.source
        yield source.path
        if source.rendered:
            yield from source.rendered.inputs
