"""The entries for unchecked input, which all formats share.

A gap can also be a finding, such as a chart that does not render. The text shows only one of the
two: the finding if something must be fixed, and otherwise the entry.
"""

from __future__ import annotations

import posixpath
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from qoslint.core.escaping import escape_hidden, sanitize_text, take_fitting_lines
from qoslint.core.results.findings import Finding, Remark, Severity
from qoslint.core.results.gaps import Gap, GapCause, GapGroup
from qoslint.core.results.report import Report
from qoslint.core.style import Style
from qoslint.core.text import join_truncated, join_with_and

_MAX_LISTED = 3
_MAX_NAMED_FILES = 5
_MAX_NAMES_LENGTH = 60
_MAX_REMEDY_LENGTH = 320
_QUOTED_CAUSES = (
    GapCause.STANDALONE,
    GapCause.FETCH_FAILED,
    GapCause.INVALID,
    GapCause.INVALID_OUTPUT,
    GapCause.UNSUPPORTED,
    GapCause.NEEDS_PROGRAM,
)


class GapEntry(NamedTuple):
    """A sanitized description of unchecked input, and its remedy, which may be empty."""

    text: str
    remedy: str

    def __str__(self) -> str:
        """Put both on one line."""
        return f"{self.text} - {self.remedy}" if self.remedy else self.text


def omit_summarized_findings(report: Report, style: Style) -> Report:
    """Drop the findings that the entry of their gap replaces, except with `-v`."""
    if style.verbosity > 0:
        return report
    omitted: set[Finding] = set()
    for group in report.coverage.unchecked:
        findings = _select_findings(group, report.findings)
        warnings = [finding for finding in findings if finding.severity is Severity.WARNING]
        omitted.update(finding for finding in findings if finding.severity is Severity.NOTE)
        # A failure is worth reading even if there are many, unlike a limit of qoslint.
        is_limit = group.cause in (GapCause.UNSUPPORTED, GapCause.REMOTE)
        is_repetitive = is_limit and len(warnings) > _MAX_LISTED
        if is_repetitive or group.is_routine or group.cause is GapCause.FETCH_FAILED:
            omitted.update(warnings)
    return replace(report, findings=tuple(item for item in report.findings if item not in omitted))


def _select_findings(group: GapGroup, findings: Iterable[Finding]) -> list[Finding]:
    """Return the findings that report gaps of a group."""
    keys = {(gap.cause, gap.subject) for gap in group.gaps}
    return [finding for finding in findings if not keys.isdisjoint(finding.gaps)]


def list_unreported_groups(report: Report, style: Style) -> list[GapGroup]:
    """Return the groups without the gaps that are printed as findings in this style."""
    printed = omit_summarized_findings(report, style).findings
    reported = {key for finding in printed for key in finding.gaps}
    groups = []
    for group in report.coverage.unchecked:
        if gaps := tuple(gap for gap in group.gaps if (gap.cause, gap.subject) not in reported):
            groups.append(replace(group, gaps=gaps))
    return groups


def describe_groups(groups: Iterable[GapGroup]) -> list[GapEntry]:
    """Return a complete entry for each group."""
    return [
        GapEntry(sanitize_text(_describe_group(group)), escape_hidden(group.remedy))
        for group in groups
    ]


def describe_groups_verbosely(groups: Iterable[GapGroup]) -> list[GapEntry]:
    """Return the entries for a run with `-v`, which also prints all names and settings."""
    entries = []
    for group in groups:
        text = _describe_group(group)
        if len(group.gaps) == 1 and group.gaps[0].needs_message:
            text += f": {group.gaps[0].message}"
        entries.append(GapEntry(sanitize_text(text), escape_hidden(group.verbose_remedy)))
    return entries


def summarize_groups(groups: Sequence[GapGroup], limit: int) -> list[GapEntry]:
    """Return at most `limit` entries, of which the last may count the remaining groups."""
    shown = list(groups)
    if len(groups) > limit:
        # A download is the least suspicious cause, but the easiest to remove.
        shown = list(groups[: limit - 1])
        routine = [group for group in groups if group.is_routine]
        if routine and not any(group.is_routine for group in shown):
            shown[-1:] = routine[-1:]
    entries = []
    for group, entry in zip(shown, describe_groups(shown), strict=True):
        # A command is never cut, and one that lists dozens of files would drown the report.
        if len(entry.remedy) > _MAX_REMEDY_LENGTH and len(group.gaps) > _MAX_LISTED:
            hint = f"That covers only the first of {len(group.gaps)}. Add -v for the others."
            entry = entry._replace(remedy=f"{escape_hidden(group.first_remedy)} {hint}")
        entries.append(entry)
    if rest := [group for group in groups if group not in shown]:
        entries.append(GapEntry(f"{_summarize_rest(rest)}. Add -v for the list.", ""))
    return entries


def _summarize_rest(groups: Sequence[GapGroup]) -> str:
    """Count the groups that have no entry, and name the cause that leaves most targets out."""
    by_cause = defaultdict(list)
    for group in (item for item in groups if item.kind == "target"):
        for gap in group.gaps:
            is_limit = gap.cause is GapCause.UNSUPPORTED and not gap.wording
            by_cause[gap.message if is_limit else group.description].append(gap)
    if not by_cause:
        return f"{count_gaps(groups)} for other reasons"
    cause = max(by_cause, key=lambda item: len(by_cause[item]))
    named = set(map(id, by_cause[cause]))
    others = _count_by_kind(gap for group in groups for gap in group.gaps if id(gap) not in named)
    text = sanitize_text(f"{_count_by_kind(by_cause[cause])} ({cause})")
    return f"{text}, and {others} for other reasons" if others else text


def count_gaps(groups: Iterable[GapGroup]) -> str:
    """Return a text such as `2 files and 1 pod`, or "" if there are no gaps."""
    return _count_by_kind(gap for group in groups for gap in group.gaps)


def _count_by_kind(gaps: Iterable[Gap]) -> str:
    counts = Counter(gap.cause.kind for gap in gaps)
    return join_with_and(_count_subjects(count, kind) for kind, count in counts.items())


def _count_subjects(count: int, kind: str) -> str:
    return f"{count} {_name_kind(kind, is_plural=count != 1)}"


def _name_kind(kind: str, *, is_plural: bool) -> str:
    if kind == "target":  # The word means nothing to a new user.
        return "charts or directories" if is_plural else "chart or directory"
    return f"{kind}s" if is_plural else kind


def _describe_group(group: GapGroup) -> str:
    """Describe the gaps by their number or name, their cause and their place."""
    first = group.gaps[0]
    if group.kind == "input":
        return format_remark(first)
    if len(group.gaps) == 1:
        return _describe_single_gap(first, group.description)
    text = f"{_count_subjects(len(group.gaps), group.kind)} ({group.description})"
    if group.kind == "file":
        places = [gap.subject for gap in group.gaps]
    else:
        places = [gap.file or gap.subject for gap in group.gaps]
    files = list(dict.fromkeys(places))
    if first.is_broken:
        return f"{text}: {join_truncated(files, limit=_MAX_NAMED_FILES)}"
    directory = posixpath.commonpath([posixpath.dirname(file).lstrip("/") for file in files])
    if directory and len(files) > (_MAX_NAMED_FILES if group.kind == "file" else 1):
        return f"{text} in {directory}/"
    if group.kind == "file":
        return f"{text}: {_join_fitting(files)}"
    if len(files) > 1:  # They have nothing in common, so the top directories say the most.
        files = list(dict.fromkeys("".join(file.partition("/")[:2]) for file in files))
    return f"{text} in {_join_fitting(files)}"


def _describe_single_gap(gap: Gap, wording: str) -> str:
    text = f"{gap.subject} ({wording})"
    if gap.line and _quote_failure(gap):
        text += f" at {gap.file}:{gap.line}"
    elif gap.file and not gap.file.startswith(gap.subject):
        text += f" in {gap.file}"
    return text + _quote_failure(gap)


def _quote_failure(gap: Gap) -> str:
    """Return the program's message, if no printed finding has it."""
    return f": {gap.message}" if gap.message and gap.cause in _QUOTED_CAUSES else ""


def _join_fitting(names: Sequence[str]) -> str:
    shown = list(take_fitting_lines(_MAX_NAMES_LENGTH, names[:_MAX_LISTED])) or names[:1]
    omitted = len(names) - len(shown)
    return ", ".join(shown) + (f" and {omitted} more" if omitted else "")


def format_unchecked_names(groups: Iterable[GapGroup]) -> Iterator[str]:
    """Yield all subjects of each group that has several."""
    for group in groups:
        if len(group.gaps) > 1:
            subjects = _name_kind(group.kind, is_plural=True)
            yield sanitize_text(f"Unchecked {subjects} ({group.description}):")
            lines = []
            for gap in group.gaps:
                if gap.needs_message:
                    lines.append(f"{gap.subject}: {gap.message}")
                else:
                    lines.append(gap.subject + _quote_failure(gap))
            yield from (f"  - {sanitize_text(line)}" for line in dict.fromkeys(lines))


def format_remark(remark: Remark) -> str:
    """Format the message of a notice or gap, prefixed with its file and line if it has them."""
    location = [str(part) for part in (remark.file, remark.line) if part is not None]
    return sanitize_text(": ".join(filter(None, [":".join(location), remark.message])))
