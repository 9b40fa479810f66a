"""Ordering, fingerprints, locations and messages of findings, shared by all formats."""

from __future__ import annotations

import hashlib
import json
import struct
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import NamedTuple, TypeAlias

from qoslint.cluster.names import rank_environment
from qoslint.core.escaping import sanitize_text
from qoslint.core.results.findings import Finding, Location, SourceTextLookup
from qoslint.core.results.report import Report
from qoslint.core.span import LineIndex, Position, Span, get_line_span
from qoslint.core.text import format_count, join_truncated
from qoslint.reports.common.prose import describe_places

_MAX_ANNOTATED_FINDINGS = 5
_MAX_PLACES = 4
_HASH_WINDOW = 100
_HASH_FACTOR = 37
_HASH_MASK = (1 << 64) - 1
_END_OF_FILE = "\uffff"


def compute_fingerprints(
    findings: Iterable[Finding], has_clusters: bool = False
) -> tuple[str, ...]:
    """Return a unique fingerprint per finding, independent of line numbers and wording.

    Duplicates are numbered in order. `has_clusters` says whether the project has several clusters.
    """
    seen: Counter[str] = Counter()
    result = []
    for finding in findings:
        identity = json.dumps([finding.rule, *_identify_subject(finding, has_clusters)])
        digest = hashlib.sha256(identity.encode("ascii")).hexdigest()[:32]
        seen[digest] += 1
        result.append(f"{digest}:{seen[digest]}")
    return tuple(result)


def _identify_subject(finding: Finding, has_clusters: bool) -> tuple[object, ...]:
    """Use only what a partial run also knows: it may see few of the targets that share a line."""
    location = finding.location
    if finding.group_key:
        return (finding.group_key,)
    if finding.line_key:
        fields = (key.field for key in finding.occurrences)
        return location.file, finding.line_key, location.values_key, min(fields, default="")
    if has_clusters or not finding.objects:  # Clusters reuse the names of objects.
        return location.file, sorted(finding.objects), finding.field
    return sorted(finding.objects), finding.field


def compute_line_hashes(text: str, lines: Collection[int]) -> Mapping[int, str]:
    """Compute GitHub's `primaryLocationLineHash` for the given 1-based lines.

    Matches codeql-action `src/fingerprints.ts`: a polynomial hash, modulo 2^64, of the 100 UTF-16
    code units from the start of the line, skipping spaces and tabs and continuing across lines. The
    number after the colon counts occurrences of the same hash.
    """
    # `re.sub` would allocate a string for every piece between two spaces.
    normalized = text.replace("\r\n", "\n").replace("\r", "\n").replace(" ", "").replace("\t", "")
    normalized += _END_OF_FILE + "\0" * _HASH_WINDOW
    windows = {
        _encode_window(normalized, start)
        for line, start in _iter_line_starts(normalized, lines)
        if line in lines
    }
    seen: Counter[bytes] = Counter()
    hashes = {}
    for line, start in _iter_line_starts(normalized, lines):
        units = _encode_window(normalized, start)
        if units in windows:
            seen[units] += 1
            if line in lines:
                hashes[line] = f"{_hash_window(units):x}:{seen[units]}"
    return hashes


def _iter_line_starts(normalized: str, lines: Collection[int]) -> Iterator[tuple[int, int]]:
    """Yield (line number, offset) up to the last of `lines`."""
    start = 0
    for line in range(1, max(lines, default=0) + 1):
        yield line, start
        start = normalized.find("\n", start) + 1
        if not start:
            return


def _encode_window(normalized: str, start: int) -> bytes:
    return normalized[start : start + _HASH_WINDOW].encode("utf-16-le", "surrogatepass")[
        : 2 * _HASH_WINDOW
    ]


def _hash_window(units: bytes) -> int:
    value = 0
    for unit in struct.unpack(f"<{_HASH_WINDOW}H", units):
        value = (_HASH_FACTOR * value + unit) & _HASH_MASK
    return value


LineLookup: TypeAlias = Callable[[str], LineIndex]
"""A function from a reported file to its lines, which are empty if it is unavailable."""


def make_line_lookup(texts: SourceTextLookup) -> LineLookup:
    """Return a lookup that reads and splits each file only once."""

    @cache
    def get_lines(file: str) -> LineIndex:
        return LineIndex(texts(file) or "")

    return get_lines


def format_location(location: Location) -> str:
    """Format the start of a location as `apps/api.yaml:12:5`."""
    line, column = location.span.start
    return f"{sanitize_text(location.file)}:{line}:{column}"


def clip_to_first_line(location: Location, lines: LineLookup) -> Span:
    """Clip a span to its first line: review tools only show spans that are inside the diff."""
    span = location.span
    line = lines(location.file).line(span.start.line).rstrip()
    if span.end.line == span.start.line or len(line) < span.start.column:
        return span
    return Span(span.start, Position(span.start.line, len(line) + 1))


def to_utf8_column(position: Position, lines: LineIndex) -> int | None:
    """Return the 1-based column in UTF-8 bytes, or None if it is past the end of the line."""
    prefix = _get_line_prefix(position, lines)
    return None if prefix is None else len(prefix.encode("utf-8", "surrogatepass")) + 1


def to_utf16_offset(position: Position, lines: LineIndex) -> int | None:
    """Return the 0-based column in UTF-16 units, or None if it is past the end of the line."""
    prefix = _get_line_prefix(position, lines)
    return None if prefix is None else len(prefix.encode("utf-16-le", "surrogatepass")) // 2


def _get_line_prefix(position: Position, lines: LineIndex) -> str | None:
    line = lines.line(position.line)
    return line[: position.column - 1] if position.column <= len(line) + 1 else None


def prepare_findings(report: Report, *, keep_clusters: bool = False) -> tuple[Finding, ...]:
    """Return the sorted findings with fingerprints; a report's only cluster is omitted."""
    findings = _sort_findings(report)
    show_clusters = keep_clusters or _has_multiple_clusters(report)
    fingerprints = compute_fingerprints(findings, len(report.clusters) > 1)
    environments = {**report.environments, **report.overview.environments}
    prepared = []
    for finding, fingerprint in zip(findings, fingerprints, strict=True):
        clusters = finding.clusters if show_clusters else ()
        prepared.append(
            replace(finding, fingerprint=fingerprint, clusters=clusters, environments=environments)
        )
    return tuple(prepared)


def prepare_findings_by_severity(report: Report) -> tuple[Finding, ...]:
    """Return the fingerprinted findings, most severe first, for formats that truncate."""
    findings = prepare_findings(report)
    return tuple(sorted(findings, key=lambda finding: (-finding.severity, finding.listing.order)))


def _sort_findings(report: Report) -> tuple[Finding, ...]:
    """Return the findings sorted by file, position, severity and rule."""
    return tuple(sorted(report.findings, key=_finding_sort_key))


def _has_multiple_clusters(report: Report) -> bool:
    """Return whether the project has more than one cluster."""
    return len(report.clusters | {pod.cluster for pod in report.pods}) > 1


def _finding_sort_key(finding: Finding) -> tuple[object, ...]:
    return (
        finding.location.file,
        finding.location.span,
        -finding.severity,
        finding.rule,
        finding.message,
        finding.objects,
        finding.field,
    )


def join_sentences(*sentences: str) -> str:
    """Join sentences, adding a period between them where one is missing."""
    *leading, last = sentences or [""]
    complete = [text if text.endswith((".", "?")) else f"{text}." for text in leading]
    return " ".join([*complete, last])


def describe_finding_places(findings: Sequence[Finding], limit: int = _MAX_PLACES) -> str:
    """Say where prepared findings apply, as in `in cluster prod`; "" if the place has no name."""
    names = (name for finding in findings for name in finding.clusters)
    return sanitize_text(describe_places(names, findings[0].environments, limit, rank_environment))


def describe_affected(objects: Sequence[str], places: str = "") -> Iterator[str]:
    """Yield sentences that list the objects, if there are several, and their places."""
    if len(objects) > 1:
        yield f"This affects {join_truncated(objects)}."
    if places:
        yield f"Found {places}."


def format_message_with_help(finding: Finding) -> str:
    """Return the message and the finding's own help, for formats without a help field."""
    message = sanitize_text(finding.full_message)
    advice = sanitize_text(f"{finding.help} {finding.way_out}".strip())
    return join_sentences(message, f"Help: {advice}") if advice else message


def format_message(finding: Finding) -> str:
    """Return the finding's message followed by its own help, objects and clusters."""
    affected = describe_affected(
        [*map(sanitize_text, finding.objects)], describe_finding_places([finding])
    )
    return join_sentences(format_message_with_help(finding), *affected)


def format_message_with_related(finding: Finding) -> str:
    """Return the result of `format_message` followed by the related locations."""
    related = [
        f"{sanitize_text(note.message)} ({format_location(note.location)})"
        for note in finding.related
    ]
    suffix = [f"Related: {join_truncated(related, separator='; ')}."] if related else []
    return join_sentences(format_message(finding), *suffix)


def describe_causing_edit(finding: Finding) -> str:
    """Return a sentence that names the causing edit, or "" if that is the finding's own line."""
    edit = finding.edit_elsewhere
    if edit is None:
        return ""
    if edit.line:
        return sanitize_text(f"Caused by the edit at {edit.file}:{edit.line}.")
    if edit.renamed_to:
        return sanitize_text(f"Caused by renaming {edit.file} to {edit.renamed_to}.")
    return sanitize_text(f"Caused by deleting or replacing {edit.file}.")


class Annotation(NamedTuple):
    """A remark on a line in a code review, for one or more findings of a rule."""

    findings: Sequence[Finding]
    location: Location
    message: str
    """One line for each finding."""


def build_annotations(findings: Iterable[Finding], texts: SourceTextLookup) -> list[Annotation]:
    """Put each finding on its causing edit, which is the line that a reviewer sees.

    Findings of one rule and severity with one edited line share an annotation.
    """
    groups: dict[object, list[Finding]] = {}
    for index, finding in enumerate(findings):
        edit = finding.causing_edit
        key = (finding.rule, finding.severity, edit) if edit and edit.line else index
        groups.setdefault(key, []).append(finding)
    return [_build_annotation(group, texts) for group in groups.values()]


def _build_annotation(findings: Sequence[Finding], texts: SourceTextLookup) -> Annotation:
    first = findings[0]
    location, edit = first.location, first.causing_edit
    if edit and edit.line and (edit.file, edit.line) != (location.file, location.span.start.line):
        location = Location(edit.file, get_line_span(texts(edit.file) or "", edit.line))
    lines = []
    for finding in findings[:_MAX_ANNOTATED_FINDINGS]:
        sentences = [format_message_with_related(finding)]
        if finding.location != location:
            sentences.append(f"Location: {format_location(finding.location)}.")
        elif cause := describe_causing_edit(finding):
            sentences.append(cause)
        lines.append(join_sentences(*sentences))
    if omitted := len(findings) - len(lines):
        lines.append(f"This edit causes {format_count(omitted, 'more finding')} of this rule.")
    return Annotation(findings, location, "\n".join(lines))
