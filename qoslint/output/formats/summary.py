"""The summary of a check: pod counts, unchecked input, notices and the overall result."""

from __future__ import annotations

import posixpath
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import NamedTuple

from qoslint.config.annotated_yaml import iter_block_lines
from qoslint.core.escaping import sanitize_text, take_fitting_lines
from qoslint.core.findings import (
    ClusterSummary,
    Coverage,
    Finding,
    Notice,
    NoticeKind,
    Report,
    SetField,
    Severity,
    UncheckedGroup,
    fold_chart_defaults,
)
from qoslint.core.style import MAX_PIPED_LENGTH, Style
from qoslint.core.text import format_count, join_truncated, join_with_and
from qoslint.output.console import Cell, Column, Role, Table, join, styled

SEVERITY_ROLES: Mapping[Severity, Role] = {
    Severity.ERROR: "error",
    Severity.WARNING: "warning",
    Severity.NOTE: "note",
}
_QOS_CLASSES = ("Guaranteed", "Burstable", "BestEffort")
_POD_STATUSES = (*_QOS_CLASSES, "rejected", "unknown")
_MAX_ROWS = 6
_MAX_LISTED = 3
MAX_CAVEAT_LINES = 3
"""The room for unchecked input and notices after the result of any command, without `-v`."""
_MAX_GAPS = 5
"""The number of entries for unchecked input in the report of `check`, without `-v`."""
_MAX_NAMED_FILES = 5
_MAX_NAMES_LENGTH = 60
_MAX_QUOTE_LENGTH = 240
_QUOTE = re.compile("`[^`]*`")
_MAX_LISTED_KINDS = 8


class _Gap(NamedTuple):
    text: str
    remedy: str
    kinds: Sequence[str]
    """The kind of each item; empty for a notice."""
    is_routine: bool = False


def omit_summarized_findings(report: Report, style: Style) -> Report:
    """Drop the per-target findings that `describe_unchecked` summarizes, except with `-v`.

    Errors are always shown. So are a few warnings, unless the remedy says all that they do.
    """
    findings = report.findings
    for group in report.coverage.unchecked if style.verbosity <= 0 else ():
        names = set(group.names)
        covered = {
            item
            for item in findings
            if item.rule == group.rule and not names.isdisjoint(item.objects)
        }
        warnings = sum(item.severity is Severity.WARNING for item in covered)
        has_same_advice = all(item.help == group.remedy for item in covered)
        is_repetitive = warnings > _MAX_LISTED or group.is_routine or has_same_advice
        threshold = Severity.ERROR if is_repetitive else Severity.WARNING
        findings = tuple(
            item for item in findings if item.severity >= threshold or item not in covered
        )
    return replace(report, findings=findings)


def describe_unchecked(
    report: Report, *, is_shortened: bool = True, limit: int = MAX_CAVEAT_LINES
) -> list[tuple[str, str]]:
    """Return one sanitized (description, remedy) pair per cause. The remedy may be empty.

    If `is_shortened`, the last of at most `limit` pairs counts the remaining causes.
    """
    printed = omit_summarized_findings(report, Style(verbosity=0 if is_shortened else 1)).findings
    # With --since, the items that have findings are the ones that the change added.
    reported = {name for finding in report.findings for name in finding.objects}
    gaps = []
    for group in (_locate_group(item, report.findings) for item in report.coverage.unchecked):
        text, remedy = _describe_group(group, reported), sanitize_text(group.remedy)
        if _is_explained(group, printed):
            text, remedy = sanitize_text(f"{_name_group(group)}; see {group.rule} above"), ""
        elif is_shortened:
            remedy = _QUOTE.sub(_refer_to_verbose, remedy)
        gaps.append(_Gap(text, remedy, [group.kind] * len(group.names), group.is_routine))
    # A cause that findings describe is the first to give up its line.
    gaps.sort(key=lambda gap: not gap.remedy)
    # A notice, such as one about a patch, is more suspicious than a pod that cannot be computed.
    position = len(list(takewhile(_is_about_input, gaps)))
    notices = _select_notices(report, NoticeKind.UNCHECKED)
    gaps[position:position] = [_Gap(format_notice(notice), "", []) for notice in notices]
    if not is_shortened or len(gaps) <= limit:
        return [(gap.text, gap.remedy) for gap in gaps]
    # A download is the least suspicious cause, but the easiest to remove.
    routine = [gap for gap in gaps if gap.is_routine][:1]
    shown = [gap for gap in gaps if gap not in routine][: limit - 1 - len(routine)] + routine
    kinds = Counter(kind for gap in gaps if gap not in shown for kind in gap.kinds or ["source"])
    rest = ", ".join(format_count(count, kind) for kind, count in kinds.items())
    shown.append(_Gap(f"{rest} for other reasons (list: -v)", "", []))
    return [(gap.text, gap.remedy) for gap in shown]


def _locate_group(group: UncheckedGroup, findings: Iterable[Finding]) -> UncheckedGroup:
    """Prefer the files of the findings, which are traced through the parent that renders them."""
    names = set(group.names)
    files = []
    for finding in findings:
        if finding.rule == group.rule and not names.isdisjoint(finding.objects):
            files.append(finding.location.file)
            if len(finding.objects) > 1:
                files += [related.location.file for related in finding.related]
    return replace(group, files=tuple(files) or group.files)


def _is_about_input(gap: _Gap) -> bool:
    return bool(gap.remedy) and not gap.is_routine and gap.kinds[0] not in ("pod", "object")


def _is_explained(group: UncheckedGroup, printed: Iterable[Finding]) -> bool:
    """Return whether the remedy would only lead to findings that the reader has just seen."""
    names = {name for finding in printed if finding.rule == group.rule for name in finding.objects}
    return group.is_cause_in_findings and names.issuperset(group.names)


def _refer_to_verbose(quote: re.Match[str]) -> str:
    if len(quote[0]) <= _MAX_QUOTE_LENGTH:
        return quote[0]
    nouns = {"`--exclude": "--exclude options", "`qoslint": "command"}
    return f"the {nouns.get(quote[0].split()[0], 'setting')} that -v shows"


def _name_group(group: UncheckedGroup) -> str:
    count = len(group.names)
    subject = group.names[0] if count == 1 else format_count(count, group.kind)
    return f"{subject} ({group.cause})"


def _describe_group(group: UncheckedGroup, reported: set[str]) -> str:
    """Describe the items by their number or name, their cause and their place."""
    text = _name_group(group)
    names = sorted(dict.fromkeys(group.names), key=lambda name: name not in reported)
    files = list(dict.fromkeys(group.files)) or names
    if len(group.names) == 1:
        place = "" if files[0].startswith(names[0]) else f" in {files[0]}"
        return sanitize_text(text + place)
    directory = posixpath.commonpath([posixpath.dirname(file).lstrip("/") for file in files])
    if directory and len(files) > (_MAX_NAMED_FILES if group.kind == "file" else 1):
        return sanitize_text(f"{text} in {directory}/")
    if group.kind == "file":
        return sanitize_text(f"{text}: {_join_fitting(files, len(files))}")
    if len(files) > 1:  # They have nothing in common, so the top directories say the most.
        files = list(dict.fromkeys("".join(file.partition("/")[:2]) for file in files))
    return sanitize_text(f"{text} in {_join_fitting(files, len(files))}")


def _join_fitting(names: Sequence[str], total: int) -> str:
    shown = list(take_fitting_lines(_MAX_NAMES_LENGTH, names[:_MAX_LISTED])) or names[:1]
    omitted = total - len(shown)
    return ", ".join(shown) + (f" and {omitted} more" if omitted else "")


def join_remedy(text: str, remedy: str) -> str:
    """Put a description of unchecked input and its remedy on one line."""
    return f"{text} - {remedy}" if remedy else text


def format_unchecked_lines(report: Report, style: Style) -> Iterator[str]:
    """Yield the unchecked input for formats without a summary; nothing if all was checked."""
    for gap in describe_unchecked(report, is_shortened=style.verbosity <= 0, limit=_MAX_GAPS):
        yield f"Not checked: {join_remedy(*gap)}"
    if style.verbosity > 0:
        yield from format_unchecked_names(report.coverage)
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
    yield from _format_gaps(report, hint_style)
    yield from _format_notices(report, style)
    for line in report.failed_checks:
        yield styled(f"A check failed: {sanitize_text(line)}", "error")
    # A change that affects no workload is no news, but an empty project is.
    is_expected = report.new_gaps is not None and not _is_incomplete(report)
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


def _format_gaps(report: Report, style: Style) -> Iterator[Cell]:
    gaps = describe_unchecked(report, is_shortened=style.verbosity <= 0, limit=_MAX_GAPS)
    label = styled("Not checked: ", "warning")
    for text, remedy in gaps:
        if style.verbosity > 0:  # `format_settings` has printed it.
            remedy = remedy.replace("from `qoslint check -v`", "from this report")
        line = join(label, join_remedy(text, remedy))
        fits = line.cell_len <= (style.width if style.is_terminal else MAX_PIPED_LENGTH)
        if remedy and (style.verbosity > 0 or not fits):
            yield from (join(label, text), f"  help: {remedy}")
        else:
            yield line


def _get_notice_limit(report: Report, style: Style) -> int:
    """Give notices the lines that unchecked input leaves, but only one in a clean run."""
    if report.findings or _is_incomplete(report):
        return max(MAX_CAVEAT_LINES - len(list(_format_gaps(report, style))), 0)
    return 1


def _format_notices(report: Report, style: Style) -> Iterator[Cell]:
    notices = _select_notices(report, NoticeKind.HINT)
    if style.verbosity == 0:
        notices += _select_notices(report, NoticeKind.INFO)[: _get_notice_limit(report, style)]
    # With -v, `format_details` lists them all. Even a quiet hook says what it left out.
    if style.verbosity == 0 or (style.verbosity < 0 and report.new_gaps is not None):
        for notice in notices:
            yield join(styled("note:", "note"), f" {format_notice(notice)}")


def _is_incomplete(report: Report) -> bool:
    return bool(
        report.coverage.gaps
        or report.failed_checks
        or _select_notices(report, NoticeKind.UNCHECKED)
    )


def _count_checked_pods(report: Report) -> int:
    return sum(count for status, count in report.coverage.pods.items() if status != "unknown")


def _describe_root_gaps(coverage: Coverage) -> str:
    """Describe the gaps without the templates of a target that did not render."""
    files = {group.cause: len(group.names) for group in coverage.unchecked if group.kind == "file"}
    causes = {cause: files[cause] for cause in coverage.not_understood if cause in files}
    return describe_coverage_gaps(replace(coverage, not_understood=causes))


def _describe_empty_run(report: Report) -> str:
    if _is_incomplete(report):
        return f"No pods were checked: {_describe_root_gaps(report.coverage) or 'see above'}"
    if report.new_gaps is not None:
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
        if notice.kind is not NoticeKind.COVERAGE:
            yield f"note: {format_notice(notice)}"
    yield from format_unchecked_names(coverage)


def format_unchecked_names(coverage: Coverage) -> Iterator[str]:
    """Yield all names of each group that `describe_unchecked` has no room to list in full."""
    for group in coverage.unchecked:
        names = list(dict.fromkeys(group.names))
        text = _describe_group(group, set())
        if not all(sanitize_text(name) in text for name in names):
            yield f"Unchecked {group.kind}s ({group.cause}):"
            yield from (f"  - {sanitize_text(name)}" for name in names)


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


def format_notice(notice: Notice) -> str:
    """Format a notice, prefixed with its file and line if it has them."""
    location = [str(part) for part in (notice.file, notice.line) if part is not None]
    return sanitize_text(": ".join(filter(None, [":".join(location), notice.message])))


def describe_coverage_gaps(coverage: Coverage) -> str:
    """List what was not checked, or return "" if coverage is complete."""
    return ", ".join(
        _pluralize_phrase(count, phrase) for phrase, count in coverage.gaps.items() if count
    )


def _pluralize_phrase(count: int, phrase: str) -> str:
    noun, _, rest = phrase.partition(" ")
    return f"{format_count(count, noun)} {rest}"
