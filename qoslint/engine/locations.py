"""Source locations of violations, including Helm templates named in piped input."""

from __future__ import annotations

import bisect
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import NamedTuple, TypeAlias

from qoslint.core.results.findings import (
    FieldPart,
    FieldRef,
    Finding,
    Location,
    RelatedLocation,
    SourceTextLookup,
)
from qoslint.core.span import FILE_START, FieldPath, Position, Span, split_lines
from qoslint.engine.runner import Violation
from qoslint.source.document import Document
from qoslint.source.files.encoding import NotTextError, decode_text
from qoslint.source.files.worktree import STDIN
from qoslint.source.locations import DocumentIndex, locate_fields, locate_refs

_CONTAINER_FIELDS = ("containers", "initContainers", "ephemeralContainers")


CommentAnchors: TypeAlias = Mapping[Violation, Sequence[tuple[str, int]]]
"""For each violation, the (file or source id, line) pairs where a comment suppresses it."""


def find_comment_anchors(
    items: Iterable[Violation], documents: DocumentIndex, commented: Collection[str]
) -> CommentAnchors:
    """Return the lines of the `commented` texts where a comment suppresses each violation.

    A violation's own line always counts. For a rendered object, so do its line in the rendered
    text, which retains template comments, and the lines that declare the object and container in a
    base or template.
    """
    if not commented:
        return {}
    anchors: dict[Violation, list[tuple[str, int]]] = defaultdict(list)
    rendered: dict[Document, list[Violation]] = defaultdict(list)
    for item in items:
        if item.location.file in commented:
            anchors[item].append((item.location.file, item.location.span.start.line))
        owner = item.ref.object
        document = documents.get((owner.source, owner.document))
        if isinstance(document, Document) and document.source.rendered is not None:
            rendered[document].append(item)
    for document, document_items in rendered.items():
        if document.source.id in commented:
            for item, anchor in _locate_in_rendered_text(document, document_items):
                anchors[item].append(anchor)
    for item, location in _locate_declarations(rendered, documents, commented):
        anchors[item].append((location.file, location.span.start.line))
    return anchors


def _locate_in_rendered_text(
    document: Document, items: Sequence[Violation]
) -> Iterator[tuple[Violation, tuple[str, int]]]:
    refs = [item.ref for item in items]
    queries = [((*ref.object.root, *ref.path), ref.part) for ref in refs]
    for item, (span, _) in zip(items, locate_fields(document, queries), strict=True):
        yield item, (document.source.id, span.start.line)


def _locate_declarations(
    rendered: Mapping[Document, Sequence[Violation]],
    documents: DocumentIndex,
    commented: Collection[str],
) -> Iterator[tuple[Violation, Location]]:
    """Locate the object and container declarations, which needs no further render."""
    queries = []
    for document, items in rendered.items():
        info = document.source.rendered
        if info and any(file in commented for file in info.inputs):
            for item in items:
                queries += [(item, ref) for ref in _build_declaration_refs(item.ref)]
    if queries:
        locations = locate_refs((ref for _, ref in queries), documents)
        for item, ref in queries:
            location = locations[ref]
            if location.exact and location.file in commented:
                yield item, location


def _build_declaration_refs(ref: FieldRef) -> Iterator[FieldRef]:
    """Yield the object's `apiVersion` (its first line) and the container's `name`."""
    yield replace(ref, path=("apiVersion",), part=FieldPart.ENTRY)
    path = find_container_path(ref.path)
    if path is not None:
        yield replace(ref, path=(*path, "name"), part=FieldPart.ENTRY)


def find_container_path(path: FieldPath) -> FieldPath | None:
    """Return the prefix of `path` that identifies a container, or None if there is none."""
    for end in range(1, len(path)):
        if path[end - 1] in _CONTAINER_FIELDS and isinstance(path[end], int):
            return path[: end + 1]
    return None


_LINE_END = re.compile(r"\r\n|\r|\n")
_HELM_SOURCE_COMMENT = re.compile(r"# Source: (\S.*?)\s*")


class _TemplateBoundary(NamedTuple):
    """The line of a `# Source:` comment, or of a document start, which resets the template."""

    line: int
    comment: Location | None = None
    template: str = ""


def annotate_stdin_findings(
    findings: tuple[Finding, ...], stdin: bytes | None
) -> tuple[Finding, ...]:
    """Link findings on standard input to the template in Helm's `# Source:` comment.

    Also drops their fixes, because standard input cannot be rewritten.
    """
    if stdin is None:
        return findings
    try:
        boundaries = list(_find_template_boundaries(decode_text(stdin)))
    except NotTextError:
        return findings
    return tuple(_annotate_finding(finding, boundaries) for finding in findings)


def _annotate_finding(finding: Finding, boundaries: Sequence[_TemplateBoundary]) -> Finding:
    if finding.location.file != STDIN:
        return finding
    related = (*_find_template(finding.location, boundaries), *finding.related)
    return replace(finding, related=related, fixes=(), edits=())


def _find_template(
    location: Location, boundaries: Sequence[_TemplateBoundary]
) -> Iterator[RelatedLocation]:
    line = location.span.start.line
    boundary = boundaries[
        bisect.bisect_right(boundaries, line, key=lambda boundary: boundary.line) - 1
    ]
    if boundary.comment is not None:
        yield RelatedLocation(boundary.comment, f"rendered from {boundary.template}")


def _find_template_boundaries(text: str) -> Iterator[_TemplateBoundary]:
    """Yield boundaries, trusting `# Source:` only on the first line of a document."""
    yield _TemplateBoundary(0)
    at_start = True
    for number, line in enumerate(_LINE_END.split(text), start=1):
        if at_start and (match := _HELM_SOURCE_COMMENT.fullmatch(line)):
            span = Span(Position(number, 1), Position(number, len(line.rstrip()) + 1))
            yield _TemplateBoundary(number, Location(STDIN, span), match[1])
        at_start = line.startswith("---")
        if at_start:
            yield _TemplateBoundary(number)


def add_line_keys(findings: Iterable[Finding], read_text: SourceTextLookup) -> Iterator[Finding]:
    """Set `Finding.line_key`, which identifies a line without its number or value."""

    @cache
    def list_keys(file: str) -> dict[int, str]:
        seen: Counter[str] = Counter()
        keys = {}
        for number, line in enumerate(split_lines(read_text(file) or ""), start=1):
            key = line.partition(":")[0].strip()
            seen[key] += 1
            keys[number] = f"{key}:{seen[key]}"
        return keys

    for finding in findings:
        keys = list_keys(finding.location.file) if finding.targets else {}
        key = keys.get(finding.location.span.start.line, "")
        if keys and finding.location.span == FILE_START:  # It stays there if a comment is added.
            key = next((item for item in keys.values() if not item.startswith(("#", ":"))), "")
        yield replace(finding, line_key=key)
