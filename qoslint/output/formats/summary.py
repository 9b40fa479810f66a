"""The summary of a check: notices, coverage and the overall result."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping

from qoslint.core.findings import GAP_NOT_UNDERSTOOD, Coverage, Notice, Report, Severity
from qoslint.core.text import format_count
from qoslint.output.escaping import sanitize_text
from qoslint.output.style import Palette

_POD_STATUSES = ("Guaranteed", "Burstable", "BestEffort", "refused", "unknown")
_SUPPRESSION_LABELS = {
    "annotation": "annotations",
    "baseline": "the baseline",
    "comment": "comments",
    "exception": "exceptions of the settings",
}
_LABEL_WIDTH = 16
_MAX_LISTED = 8


def format_summary(report: Report, palette: Palette) -> Iterator[str]:
    """Yield notices, coverage statistics and failed checks, then the conclusion."""
    yield from _format_notices(report, palette)
    yield from _format_coverage(report)
    yield ""
    for line in report.failed_checks:
        yield palette.paint(palette.error, f"A check failed: {sanitize_text(line)}")
    yield from format_conclusion(report, palette)


def _format_notices(report: Report, palette: Palette) -> Iterator[str]:
    if not report.notices:
        return
    yield palette.paint(palette.strong, "Assumed, or not checked:")
    for notice in report.notices:
        yield f"  - {format_notice(notice)}"
    yield ""


def format_notice(notice: Notice) -> str:
    """Format a notice, prefixed with its file and line if it has them."""
    location = [str(part) for part in (notice.file, notice.line) if part is not None]
    return sanitize_text(": ".join(filter(None, [":".join(location), notice.message])))


def _format_coverage(report: Report) -> Iterator[str]:
    coverage = report.coverage
    yield _format_entry("Kubernetes", ", ".join(map(sanitize_text, report.kubernetes)))
    by_status = {key: coverage.pods.get(key, 0) for key in (*_POD_STATUSES, *sorted(coverage.pods))}
    pods = f"{sum(by_status.values())} from {format_count(coverage.workloads, 'workload')}: "
    yield _format_entry(
        "Pods", pods + ", ".join(f"{n} {sanitize_text(key)}" for key, n in by_status.items())
    )
    yield _format_entry("Other objects", _format_counts(coverage.other_kinds))
    yield _format_entry("Files", _format_file_counts(coverage))
    yield from _format_reasons("not understood", coverage.not_understood)
    yield from _format_reasons("skipped", coverage.skipped)
    if coverage.targets:
        failed = sum(coverage.unrendered.values())
        details = f"{coverage.targets - failed} rendered, {failed} not rendered"
        yield _format_entry("Targets", f"{coverage.targets}: {details}")
        yield from _format_reasons("not rendered", coverage.unrendered)
    yield _format_entry("Rules", f"{len(report.rules)} ran")
    if report.suppressed:
        by_source = Counter(suppressed.suppressed_by for suppressed in report.suppressed)
        details = ", ".join(
            f"{count} by {_SUPPRESSION_LABELS[source]}"
            for source, count in sorted(by_source.items())
        )
        yield _format_entry(
            "Accepted", f"{format_count(len(report.suppressed), 'finding')}: {details}"
        )


def _format_file_counts(coverage: Coverage) -> str:
    skipped, failed = sum(coverage.skipped.values()), sum(coverage.not_understood.values())
    return f"{coverage.files}: {coverage.read} read, {failed} not understood, {skipped} skipped"


def _format_reasons(label: str, counts: Mapping[str, int]) -> Iterator[str]:
    if counts:
        yield _format_entry(f"  {label}", _format_counts(counts))


def _format_counts(counts: Mapping[str, int]) -> str:
    ordered = sorted(counts.items(), key=lambda item: (-item[1], item[0]))
    shown = [f"{count} {sanitize_text(name)}" for name, count in ordered[:_MAX_LISTED]]
    if rest := ordered[_MAX_LISTED:]:
        shown.append(f"{sum(count for _, count in rest)} of {len(rest)} other kinds")
    return "; ".join(shown) or "none"


def _format_entry(label: str, text: str) -> str:
    return f"{label:<{_LABEL_WIDTH}}  {text}"


def format_conclusion(report: Report, palette: Palette) -> Iterator[str]:
    """Yield the closing lines: the number of findings and any coverage gaps."""
    gaps = _describe_all_gaps(report)
    if report.findings:
        worst = max(finding.severity for finding in report.findings)
        total = (
            f"{format_count(len(report.findings), 'finding')}: {_format_severity_counts(report)}."
        )
        if fixable := sum(bool(finding.fixes) for finding in report.findings):
            total += f" {fixable} can be fixed with --fix."
        yield palette.paint(palette.get_severity_color(worst), total)
        if gaps:
            yield palette.paint(palette.warning, f"Not checked: {gaps}.")
    elif not report.coverage.workloads:
        nothing = (
            "Nothing was checked: no workload was found in "
            f"{_describe_scanned_files(report.coverage)}."
        )
        yield palette.paint(palette.warning, nothing)
    elif gaps:
        yield palette.paint(
            palette.warning, f"No findings, but not everything was checked: {gaps}."
        )
    else:
        pods = format_count(sum(report.coverage.pods.values()), "pod")
        yield palette.paint(palette.good, f"No findings: {pods} checked.")


def _describe_scanned_files(coverage: Coverage) -> str:
    return f"{format_count(coverage.files, 'file')}, {coverage.read} of them read"


def _format_severity_counts(report: Report) -> str:
    counts = [
        (severity, sum(finding.severity is severity for finding in report.findings))
        for severity in sorted(Severity, reverse=True)
    ]
    return ", ".join(format_count(count, str(severity)) for severity, count in counts if count)


def _describe_all_gaps(report: Report) -> str:
    failed = len(report.failed_checks)
    gaps = [
        describe_coverage_gaps(report.coverage),
        _pluralize_phrase(failed, "check failed") if failed else "",
    ]
    return ", ".join(filter(None, gaps))


def describe_coverage_gaps(coverage: Coverage, reported_unread: int = 0) -> str:
    """List what was not checked, or return "" if coverage is complete.

    `reported_unread` is the number of unread files to omit because notices cover them.
    """
    gaps = coverage.gaps.items()
    remaining = (
        (phrase, count - reported_unread if phrase == GAP_NOT_UNDERSTOOD else count)
        for phrase, count in gaps
    )
    return ", ".join(_pluralize_phrase(count, phrase) for phrase, count in remaining if count)


def describe_unread_files(unread: int) -> str:
    """Return a sentence warning that unread files are missing, or "" if there are none."""
    if not unread:
        return ""
    return f" What is in {'it' if unread == 1 else 'them'} is missing from this answer."


def _pluralize_phrase(count: int, phrase: str) -> str:
    noun, _, rest = phrase.partition(" ")
    return f"{format_count(count, noun)} {rest}"
