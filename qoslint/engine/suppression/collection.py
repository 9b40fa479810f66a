"""Collection of suppressions from comments, annotations and config exceptions."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.manifests.objects import KubeObject, truncate_label
from qoslint.cluster.manifests.suppressions import (
    COMMENT_MARKER,
    IGNORE_ANNOTATION,
    SuppressionForm,
    is_ignore_annotation,
    parse_suppression_annotation,
    parse_suppression_comment,
)
from qoslint.config.rules import RuleException
from qoslint.core.fields import as_string_map
from qoslint.core.results.findings import FieldPart, FieldRef, Location, ObjectId
from qoslint.core.span import FILE_START, FieldPath, get_at_path
from qoslint.engine.suppression.coverage import ScanCoverage
from qoslint.engine.suppression.matching import (
    LineScope,
    ObjectScope,
    PatternScope,
    ScopedSuppression,
)
from qoslint.source.document import Document, LocationQuery
from qoslint.source.syntax.loader import YamlError

if TYPE_CHECKING:
    from qoslint.source.syntax.comments import DirectiveComment

_TEMPLATE_COMMENT = re.compile(r"\{\{-?\s?/\*")


def collect_suppressions(
    scanned: ScanCoverage, exceptions: Sequence[RuleException], config_name: str
) -> Iterator[ScopedSuppression]:
    """Yield all suppressions; `config_name` is the file that declares `exceptions`."""
    files = {file: scan_comments(text) for file, text in scanned.texts.items()}
    yield from _collect_from_files(files, scanned.checked_files)
    yield from _collect_from_rendered(scanned.rendered, files, scanned.checked_files)
    yield from _collect_from_annotations(scanned.clusters, scanned.covers_object)
    yield from _collect_from_exceptions(exceptions, config_name, scanned.covers_pattern)


def _collect_from_exceptions(
    exceptions: Iterable[RuleException], config_name: str, covers_pattern: Callable[[str], bool]
) -> Iterator[ScopedSuppression]:
    """Yield a suppression for each `rules.exceptions` entry."""
    for index, exception in enumerate(exceptions):
        yield ScopedSuppression(
            SuppressionForm.EXCEPTION,
            exception.suppression,
            PatternScope(exception.object, exception.container),
            FieldRef(ObjectId(config_name, 0, ()), ("rules", "exceptions", index)),
            config_name,
            covers_pattern(exception.object),
        )


class FileComments(NamedTuple):
    """The qoslint comments of a file, and whether it is a template."""

    comments: Sequence[DirectiveComment]
    is_template: bool


def scan_comments(text: str) -> FileComments:
    """Return the qoslint comments of a YAML file or a template, with the lines that they cover."""
    from qoslint.source.syntax.comments import find_template_comments, find_yaml_comments

    if _TEMPLATE_COMMENT.search(text) is None:
        with contextlib.suppress(YamlError):
            return FileComments(tuple(find_yaml_comments(text, COMMENT_MARKER)), "{{" in text)
    return FileComments(tuple(find_template_comments(text, COMMENT_MARKER)), is_template=True)


def _collect_from_files(
    files: Mapping[str, FileComments], checked_files: Container[str]
) -> Iterator[ScopedSuppression]:
    for file, parsed in files.items():
        for comment in parsed.comments:
            scope = LineScope(file, comment.first_line, comment.last_line)
            origin = Location(file, comment.span)
            for suppression in parse_suppression_comment(comment.text):
                # Only the rendered text shows which template lines were used.
                is_fully_checked = file in checked_files and not parsed.is_template
                yield ScopedSuppression(
                    SuppressionForm.COMMENT, suppression, scope, origin, file, is_fully_checked
                )


def _collect_from_rendered(
    documents: Iterable[Document], files: Mapping[str, FileComments], checked_files: Container[str]
) -> Iterator[ScopedSuppression]:
    """Yield suppressions in rendered text, located at the identical template comment."""
    by_text: dict[tuple[str, str], Location] = {}
    for file, parsed in files.items():
        for comment in parsed.comments:
            by_text.setdefault((file, comment.text), Location(file, comment.span))
    first = {document.source.id: document for document in reversed([*documents])}
    for source_id, document in first.items():
        rendered = document.source.rendered
        assert rendered is not None, "the caller passes only rendered documents"
        file = rendered.source_map.guess_location(LocationQuery(document, (), FieldPart.KEY)).file
        for comment in scan_comments(document.source.text).comments:
            unknown = Location(file, FILE_START, exact=False)
            origin = by_text.get((file, comment.text), unknown)
            scope = LineScope(source_id, comment.first_line, comment.last_line)
            is_fully_checked = origin is not unknown and file in checked_files
            for suppression in parse_suppression_comment(comment.text):
                yield ScopedSuppression(
                    SuppressionForm.COMMENT, suppression, scope, origin, file, is_fully_checked
                )


def _collect_from_annotations(
    clusters: Iterable[EvaluatedCluster], covers_object: Callable[[KubeObject], bool]
) -> Iterator[ScopedSuppression]:
    """Yield the suppressions in annotations of objects and of their pod templates."""
    visited: dict[ObjectId, None] = {}
    for cluster in clusters:
        metadata: dict[ObjectId, list[FieldPath]] = {}
        for evaluated in cluster.workloads:
            workload = evaluated.workload
            path = workload.data_ref(
                (*(workload.metadata_path or ("metadata",)), "annotations")
            ).path
            if path[:-1] not in (("metadata",), *metadata.get(workload.object.id, ())):
                metadata.setdefault(workload.object.id, []).append(path[:-1])
        for obj in cluster.cluster.objects:
            if obj.id not in visited:
                visited[obj.id] = None
                name = truncate_label(f"{obj.kind} {cluster.cluster.qualified_name(obj)}")
                for path in (("metadata",), *metadata.get(obj.id, ())):
                    yield from _read_annotations(obj, path, name, covers_object)


def _read_annotations(
    obj: KubeObject, metadata: FieldPath, name: str, covers_object: Callable[[KubeObject], bool]
) -> Iterator[ScopedSuppression]:
    for key, value in as_string_map(get_at_path(obj.data, (*metadata, "annotations"))).items():
        if is_ignore_annotation(key):
            container = key[len(IGNORE_ANNOTATION) + 1 :] or None
            scope = ObjectScope(obj.id, container)
            origin = obj.field_ref((*metadata, "annotations", key))
            for suppression in parse_suppression_annotation(value):
                yield ScopedSuppression(
                    SuppressionForm.ANNOTATION, suppression, scope, origin, name, covers_object(obj)
                )
