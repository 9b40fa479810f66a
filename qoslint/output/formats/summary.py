"""The summary of a check: pod counts, unchecked input, notices and the overall result."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from qoslint.config.annotated_yaml import iter_block_lines
from qoslint.core.escaping import sanitize_text
from qoslint.core.findings import (
    ClusterSummary,
    Finding,
    Notice,
    NoticeKind,
    Report,
    SetField,
    Severity,
    fold_chart_defaults,
)
from qoslint.core.gaps import GapGroup
from qoslint.core.style import MAX_PIPED_LENGTH, Style
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.output.console import Cell, Column, Role, Table, join, styled
from qoslint.output.formats.gaps import (
    GapEntry,
    count_gaps,
    describe_groups,
    format_remark,
    format_unchecked_names,
    list_unreported_groups,
    omit_summarized_findings,
    summarize_groups,
)

SEVERITY_ROLES: Mapping[Severity, Role] = {
    Severity.ERROR: "error",
    Severity.WARNING: "warning",
    Severity.NOTE: "note",
}
_QOS_CLASSES = ("Guaranteed", "Burstable", "BestEffort")
_POD_STATUSES = (*_QOS_CLASSES, "rejected", "unknown")
_MAX_ROWS = 6
MAX_CAVEAT_LINES = 3
"""The room for unchecked input and notices after the result of any command, without `-v`."""
_MAX_GAPS = 5
"""The number of entries for unchecked input in the report of `check`, without `-v`."""
_MAX_LISTED_KINDS = 8


def format_unchecked_lines(report: Report, style: Style) -> Iterator[str]:
    """Yield the unchecked input for formats without a summary; nothing if all was checked."""
    groups = list_unreported_groups(report, style)
    for entry in _list_entries(groups, style):
        yield f"Not checked: {entry}"
    if style.verbosity > 0:
        yield from format_unchecked_names(groups)
    if _is_incomplete(report) and not _count_checked_pods(report):
        yield _describe_empty_run(report)


def format_summary(
    report: Report, style: Style, *, is_published: bool = False
) -> Iterator[Cell | Table]:
    """Yield the closing lines of a report, ending with the overall result.

    The reader of a report that `is_published` cannot pass `-v`, so it lists every gap instead.
    """
    hint_style = replace(style, verbosity=1) if is_published else style
    if style.verbosity >= 0:
        yield from _format_checked(report)
    yield from _format_gaps(list_unreported_groups(report, style), hint_style)
    yield from _format_notices(report, style)
    for line in report.failed_checks:
        yield styled(f"A check failed: {sanitize_text(line)}", "error")
    # A change that affects no workload is no news, but an empty project is.
    is_expected = report.is_change and not _is_incomplete(report)
    if style.verbosity >= 0 or not (_count_checked_pods(report) or is_expected):
        yield _format_conclusion(report, style, "; ".join(_format_remarks(report, hint_style)))


def _format_checked(report: Report) -> Iterator[Cell | Table]:
    """Say what was checked: a row for each cluster or variant, and the pods of all."""
    rows = report.checked
    if len(rows) > 1:
        yield _build_cluster_table(rows[:_MAX_ROWS])
    if rest := rows[_MAX_ROWS:]:
        guessed = sum(row.is_guessed for row in rest)
        remark = f", {guessed} of them guessed" if guessed else ""
        yield join(f"and {len(rest)} more{remark} ", styled("(list: qoslint clusters)", "faint"))
    if pods := report.coverage.pods:
        counts = ", ".join(f"{pods[key]} {key}" for key in _POD_STATUSES if pods.get(key))
        total = format_count(sum(pods.values()), "pod")
        if report.coverage.test_pods:
            total += f", including {format_count(report.coverage.test_pods, 'Helm test')}"
        # A project without clusters and variants has nothing to name.
        if len(rows) == 1 and rows[0].variant != "":
            place = sanitize_text(f"{_name_cluster(rows[0])}, from {rows[0].origin}")
            yield f"{total}: {counts} in {place}"
        elif len(rows) > 1:
            yield f"{total}: {counts}"
        else:
            yield join(f"{total}: {counts} ", styled("(list: qoslint pods)", "faint"))
    if any(row.is_guessed for row in rows) and (pods or len(rows) > 1):
        if report.has_config:
            yield "To correct a guess, run `qoslint init`, which prints the entries to copy."
        else:
            yield "To correct a guess, run `qoslint init --write` and edit .qoslint.yaml."


def _build_cluster_table(rows: Sequence[ClusterSummary]) -> Table:
    cells = []
    for row in rows:
        counts = [row.pods.get(name, 0) for name in _QOS_CLASSES]
        counts.append(sum(row.pods.values()) - sum(counts))
        cells.append([*map(sanitize_text, (_name_cluster(row), *map(str, counts), row.origin))])
    numbers = (Column(name.upper(), "right") for name in (*_QOS_CLASSES, "other"))
    return Table(("CLUSTER", *numbers, "FROM"), cells, is_shrinkable=False)


def _name_cluster(row: ClusterSummary) -> str:
    return f"{row.name} (guessed)" if row.is_guessed else row.name


def _select_notices(report: Report, kind: NoticeKind) -> list[Notice]:
    return [notice for notice in report.notices if notice.kind is kind]


def _list_entries(groups: Sequence[GapGroup], style: Style) -> list[GapEntry]:
    return describe_groups(groups) if style.verbosity > 0 else summarize_groups(groups, _MAX_GAPS)


def _format_gaps(groups: Sequence[GapGroup], style: Style) -> Iterator[Cell]:
    label = styled("Not checked: ", "warning")
    for entry in _list_entries(groups, style):
        line = join(label, str(entry))
        fits = line.cell_len <= (style.width if style.is_terminal else MAX_PIPED_LENGTH)
        if entry.remedy and (style.verbosity > 0 or not fits):
            yield from (join(label, entry.text), f"  help: {entry.remedy}")
        else:
            yield line


def _get_notice_limit(report: Report, style: Style) -> int:
    """Give notices the lines that unchecked input leaves, but only one in a clean run."""
    if report.findings or _is_incomplete(report):
        gap_lines = list(_format_gaps(list_unreported_groups(report, style), style))
        return max(MAX_CAVEAT_LINES - len(gap_lines), 0)
    return 1


def _format_notices(report: Report, style: Style) -> Iterator[Cell]:
    notices = _select_notices(report, NoticeKind.HINT)
    if style.verbosity == 0:
        notices += _select_notices(report, NoticeKind.INFO)[: _get_notice_limit(report, style)]
    # With -v, `format_details` lists them all. Even a quiet hook says what it left out.
    if style.verbosity == 0 or (style.verbosity < 0 and report.is_change):
        for notice in notices:
            yield join(styled("note:", "note"), f" {format_remark(notice)}")


def _is_incomplete(report: Report) -> bool:
    return bool(report.coverage.unchecked or report.failed_checks)


def _count_checked_pods(report: Report) -> int:
    return sum(count for status, count in report.coverage.pods.items() if status != "unknown")


def _describe_empty_run(report: Report) -> str:
    if report.coverage.unchecked:
        return f"No pods were checked: {count_gaps(report.coverage.unchecked)} unchecked"
    if report.failed_checks:
        return "No pods were checked: see above"
    if report.is_change:
        return "No pods were checked: the change affects no selected workload"
    return f"No pods were checked: no workloads in {format_count(report.coverage.files, 'file')}"


def _count_severities(findings: Iterable[Finding]) -> list[str]:
    counts = Counter(finding.severity for finding in findings)
    return [format_count(counts[key], str(key)) for key in sorted(counts, reverse=True)]


def _format_conclusion(report: Report, style: Style, remarks: str) -> Cell:
    shown = omit_summarized_findings(report, style).findings
    if style.verbosity <= 0:
        shown = fold_chart_defaults(shown)
    text = ", ".join(_count_severities(shown))
    role = SEVERITY_ROLES[max((item.severity for item in shown), default=Severity.WARNING)]
    if not _count_checked_pods(report):
        text = ". ".join(filter(None, [_describe_empty_run(report), text]))
    elif not text and _is_incomplete(report):
        text = "No findings in the checked input"
    elif not text:
        text, role = "No findings", "good"
    return join(styled(text, role), f" ({remarks})" if remarks else "")


def _format_remarks(report: Report, style: Style) -> Iterator[str]:
    if fixable := sum(bool(finding.fixes) for finding in report.findings):
        yield f"{fixable} fixable with --fix"
    if unverified := sum(map(_may_be_fixable, report.findings)):
        yield f"try --fix for {unverified}{' more' if fixable else ''}"
    if resizable := sum(finding.is_resizable for finding in report.findings):
        yield f"try --fix --unsafe-fixes for {resizable}"
    if report.suppressed:
        yield f"{len(report.suppressed)} suppressed"
    if style.verbosity <= 0 and (hidden := list(_describe_hidden(report, style))):
        yield f"-v shows {', '.join(hidden)}"


def _may_be_fixable(finding: Finding) -> bool:
    """Return whether `--fix` would try to replace a value in the source of a rendered object."""
    is_replacement = any(isinstance(edit, SetField) for edit in finding.edits[:1])
    return is_replacement and finding.location.exact and not finding.fixes


def _describe_hidden(report: Report, style: Style) -> Iterator[str]:
    shown = set(omit_summarized_findings(report, style).findings)
    if summarized := [finding for finding in report.findings if finding not in shown]:
        yield f"{join_with_and(_count_severities(summarized))} on unchecked input"
    notices = {
        "more notice": len(
            _select_notices(report, NoticeKind.INFO)[_get_notice_limit(report, style) :]
        ),
        "assumption": len(_select_notices(report, NoticeKind.ASSUMPTION)),
    }
    yield from (format_count(count, noun) for noun, count in notices.items() if count)


def format_details(report: Report) -> Iterator[str]:
    """Yield the inventory of a run, every notice and the name of every unchecked item."""
    coverage = report.coverage
    skipped, unread = sum(coverage.skipped.values()), sum(coverage.not_understood.values())
    rendered = coverage.targets - sum(coverage.unrendered.values())
    entries = {
        "Kubernetes": ", ".join(report.kubernetes),
        "Workloads": str(coverage.workloads),
        "Other objects": _format_counts(coverage.other_kinds),
        "Files": f"{coverage.read} read, {unread} not understood, {skipped} skipped",
        "  not understood": _format_counts(coverage.not_understood),
        "  skipped": _format_counts(coverage.skipped),
        "Targets": f"{rendered} of {coverage.targets} rendered" if coverage.targets else "",
        "Rules": str(len(report.rules)),
        "Suppressed": _format_counts(
            Counter(f"by {item.suppressed_by}" for item in report.suppressed)
        ),
    }
    yield from (f"{label}: {sanitize_text(text)}" for label, text in entries.items() if text)
    for notice in report.notices:
        yield f"note: {format_remark(notice)}"
    yield from format_unchecked_names(coverage.unchecked)


def format_settings(report: Report) -> Iterator[str]:
    """Yield the YAML that remedies refer to. Its lines must not be wrapped."""
    for group in report.coverage.unchecked:
        if group.setting:
            names = join_truncated(group.names, limit=1)
            yield sanitize_text(f"# The setting for {names}, to add to .qoslint.yaml:")
            yield from iter_block_lines(group.setting)


def _format_counts(counts: Mapping[str, int]) -> str:
    ordered = sorted(counts.items(), key=lambda item: (-item[1], item[0]))
    shown = [f"{count} {name}" for name, count in ordered[:_MAX_LISTED_KINDS]]
    if rest := ordered[_MAX_LISTED_KINDS:]:
        shown.append(f"{sum(count for _, count in rest)} other")
    return "; ".join(shown)
