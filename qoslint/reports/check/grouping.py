"""One list for the findings of a rule, in the formats that people read.

Thirty BestEffort pods are one thing to do, and thirty excerpts would bury the error between them:

    warning QOS103 These workloads are BestEffort, because no container requests CPU or memory.
      apps/certs.yaml:8:5  Deployment certs/webhook: set the Helm value `webhook.resources`
      apps/web.yaml:19:9  Deployment shop/web
      help: Give each container a memory request close to its usage.

A list is built from the fields of `Wording`. A rule gives one heading to each consequence, and a
short text to each entry. If it gives only a message, the messages are listed under the summary of
the rule. Entries with the same advice form a section, which ends with that advice.

Warnings to which their rule gives the same cause, such as one missing node label, share an entry.
Errors are listed only if many objects have the same one, like a removed API version, or if one
object has many in one file.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple, TypeAlias

from qoslint.core.escaping import sanitize_text
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import (
    LISTED_MISSING_REQUESTS,
    OBJECT,
    Finding,
    Listing,
    Location,
    Severity,
    Wording,
    choose_move,
    describe_values_keys,
)
from qoslint.core.results.report import Report, RuleInfo, fold_chart_defaults
from qoslint.core.span import format_field_path
from qoslint.core.text import format_count, join_truncated
from qoslint.reports.check.findings import (
    describe_causing_edit,
    describe_finding_places,
    format_location,
    join_sentences,
)

_MAX_WARNING_ENTRIES = 15
"""The number of entries that the lists of warnings share, apart from missing requests."""
_MIN_ENTRIES = 5
_MAX_KEYS = 6
_MAX_LISTED_PLACES = 2
_MAX_ENTRIES_PER_LINE = 2
"""A template that many workloads share must not crowd out the other places to edit."""
_MAX_FULL_ERRORS = 4
"""The number of errors that are alike and still each shown with an excerpt."""


class GroupEntry(NamedTuple):
    """A line of a list. `text` is sanitized."""

    location: Location
    text: str


class GroupSection(NamedTuple):
    """The entries of a list that have the same fix."""

    entries: tuple[GroupEntry, ...]
    help: str


@dataclass(frozen=True, slots=True, kw_only=True)
class FindingGroup:
    """Several findings of one rule and severity."""

    rule: str
    severity: Severity
    title: str
    sections: tuple[GroupSection, ...]
    count: int
    omitted: int
    """The number of findings that have no entry."""
    listing: Listing
    way_out: str
    """See `Finding.way_out`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NoteSummary:
    """The line that stands for all notes of a rule."""

    rule: str
    title: str
    help: str = ""


ReportItem: TypeAlias = Finding | FindingGroup
_Alike: TypeAlias = Sequence[Finding]
"""The findings of one entry."""


def group_findings(findings: Sequence[Finding], report: Report) -> list[ReportItem]:
    """Return the errors, and then one finding or list for each heading of each rule.

    `findings` are in the order of `prepare_findings_by_severity`.
    """
    errors = [item for item in findings if item.severity is Severity.ERROR]
    others = [item for item in findings if item.severity is not Severity.ERROR]
    items = list(_group_errors(errors, report))
    lists = group_by(others, _identify_list).values()
    warning_list_count = sum(_shares_entries(members[0]) for members in lists)
    missing_room = LISTED_MISSING_REQUESTS
    for members in lists:
        first = members[0]
        has_details = any(finding.details for finding in members)  # An entry has no room for them.
        if has_details or (len(members) == 1 and first.listing.is_traced):
            items += members
        elif _shares_entries(first):
            limit = max(_MAX_WARNING_ENTRIES // warning_list_count, _MIN_ENTRIES)
            items.append(_build_list(members, _choose_entries(members, limit), report))
        elif first.severity is Severity.NOTE:
            items.append(_build_list(members, _choose_entries(members, _MIN_ENTRIES), report))
        else:  # The lists of missing requests share a limit of their own.
            entries = _choose_entries(members, max(missing_room, 1))
            missing_room -= len(entries)
            items.append(_build_list(members, entries, report))
    return items


def _get_wording(finding: Finding) -> Wording:
    return finding.wording or Wording(template=finding.message, advice=finding.help)


def _find_rule(finding: Finding, report: Report) -> RuleInfo | None:
    return next((rule for rule in report.rules if rule.code == finding.rule), None)


def _identify_list(finding: Finding) -> Hashable:
    return finding.severity, finding.rule, _get_wording(finding).heading


def _shares_entries(finding: Finding) -> bool:
    return finding.severity is Severity.WARNING and not finding.listing.is_missing_request


def _group_errors(errors: Sequence[Finding], report: Report) -> Iterator[ReportItem]:
    counts = Counter(map(_identify_problem, errors))

    def identify_group(finding: Finding) -> Hashable:
        problem = _identify_problem(finding)
        if counts[problem] > _MAX_FULL_ERRORS:
            return problem
        return _identify_list(finding), finding.location.file, finding.objects

    for members in group_by(errors, identify_group).values():
        if len(members) <= _MAX_FULL_ERRORS:
            yield from members
        else:
            yield _build_list(members, list(group_by(members, _identify_entry).values()), report)


def _identify_problem(finding: Finding) -> Hashable:
    """Return the key shared by findings that differ only in their objects and locations."""
    return _identify_list(finding), _get_entry_text(finding), _get_wording(finding).advice


def _get_entry_text(finding: Finding) -> str:
    wording = _get_wording(finding)
    return wording.entry_text or wording.template


def _identify_cause(finding: Finding) -> Hashable:
    cause = _get_wording(finding).cause if finding.severity is Severity.WARNING else ""
    return cause or _identify_entry(finding)


def _identify_entry(finding: Finding) -> Hashable:
    if _is_named_by_keys(finding):
        # Releases of different clusters can have the same name.
        return finding.targets, finding.location.file, _get_wording(finding).advice
    field = _get_wording(finding).field_to_set
    return format_location(finding.location), _identify_problem(finding), field


def _is_named_by_keys(finding: Finding) -> bool:
    """Return whether the heading and the Helm values to set say all that the reader needs."""
    has_heading = bool(_get_wording(finding).heading)
    return finding.listing.is_missing_request and has_heading and bool(finding.values_keys)


def _choose_entries(findings: Sequence[Finding], limit: int) -> list[_Alike]:
    """Return the entries to show, in their order.

    Each file gets one before any gets a second, and Helm's tests get what is left.
    """
    entries: list[_Alike] = []
    turns = []
    per_line: Counter[str] = Counter()
    per_file: Counter[str] = Counter()
    traced = [finding for finding in findings if finding.listing.is_traced]
    for members in group_by(traced, _identify_cause).values():
        alike = members
        if _get_wording(members[0]).cause:
            # An entry names more objects, but no further problem, such as another rejected field.
            alike, *_ = group_by(members, _get_entry_text).values()
        location = alike[0].location
        per_line[format_location(location)] += 1
        if per_line[format_location(location)] <= _MAX_ENTRIES_PER_LINE:
            per_file[location.file] += 1
            entries.append(alike)
            turns.append((alike[0].listing.order[:1], per_file[location.file]))
    chosen = sorted(range(len(entries)), key=turns.__getitem__)[:limit]
    return [entries[index] for index in sorted(chosen)]


def _build_list(
    findings: Sequence[Finding], entries: Sequence[_Alike], report: Report
) -> FindingGroup:
    first = findings[0]
    rule = _find_rule(first, report)
    title = _get_wording(first).heading or (rule.summary if rule else "")
    places = describe_finding_places([first], _MAX_LISTED_PLACES)
    if places and all(set(item.clusters) == set(first.clusters) for item in findings):
        title = join_sentences(title, f"Found {places}.")
        entries = [[replace(item, clusters=()) for item in alike] for alike in entries]
    edit = first.edit_elsewhere
    if edit and all(item.edit_elsewhere == edit for item in findings):
        title = join_sentences(title, describe_causing_edit(first))
        entries = [[replace(item, causing_edit=None) for item in alike] for alike in entries]
    if move := choose_move(item.move for item in findings):
        title = join_sentences(title, f"{move.text}.")
    sections = []
    for advice, members in group_by(entries, lambda alike: _get_wording(alike[0]).advice).items():
        advice = advice or (rule.help if rule else "")
        sections.append(GroupSection(tuple(_build_entries(members)), advice))
    if rule and not sections:
        sections.append(GroupSection((), rule.help))
    return FindingGroup(
        rule=first.rule,
        severity=first.severity,
        title=title,
        sections=tuple(sections),
        count=len(findings),
        omitted=len(findings) - sum(map(len, entries)),
        listing=first.listing,
        way_out=max(finding.way_out for finding in findings),
    )


def _build_entries(entries: Iterable[_Alike]) -> Iterator[GroupEntry]:
    previous_problem = None
    for alike in entries:
        finding = _merge_findings(alike)
        wording, problem = _get_wording(finding), _identify_problem(finding)
        objects = join_truncated(finding.objects, limit=1)
        places = describe_finding_places([finding], _MAX_LISTED_PLACES)
        clusters = f" ({places})" if places else ""
        keys = describe_values_keys(finding.location, finding.values_keys)
        if _is_named_by_keys(finding):
            sentences = [f"{objects}{clusters}: set {_name_values(finding)}"]
        elif wording.field_to_set and wording.heading:
            sentences = [f"{objects}{clusters}: set `{wording.field_to_set}`"]
        elif wording.entry_text:
            sentences = [wording.entry_text.replace(OBJECT, objects) + clusters, keys]
        elif problem == previous_problem and objects:
            sentences = [f"The same applies to {objects}{clusters}.", keys]
        else:
            sentences = [finding.message, keys, describe_other_objects(finding)]
        sentences += dict.fromkeys(_get_wording(item).amounts_to_keep for item in alike)
        sentences.append(describe_causing_edit(finding))
        previous_problem = problem
        yield GroupEntry(finding.location, sanitize_text(join_sentences(*filter(None, sentences))))


def _merge_findings(alike: _Alike) -> Finding:
    objects = dict.fromkeys(label for item in alike for label in item.objects)
    clusters = dict.fromkeys(name for item in alike for name in item.clusters)
    keys = dict.fromkeys(key for item in alike for key in item.values_keys)
    return replace(
        alike[0], objects=tuple(objects), clusters=tuple(clusters), values_keys=tuple(keys)
    )


def _name_values(finding: Finding) -> str:
    names = [f"`{format_field_path(key)}`" for key in finding.values_keys]
    noun = "values" if len(names) > 1 else "value"
    return f"the Helm {noun} {join_truncated(names, limit=_MAX_KEYS)}"


def describe_other_objects(finding: Finding, *, is_shortened: bool = True) -> str:
    """Name the places and objects that the message omits: `(in cluster a; affects Job a/b)`."""
    named = _get_wording(finding).subject
    others = [label for label in finding.objects if label not in (named, finding.location.file)]
    parts = []
    if places := describe_finding_places([finding]):
        parts.append(places)
    if others:
        listed = join_truncated(others, limit=1 if is_shortened else len(others))
        verb = "also affects" if named else "affects"
        parts.append(f"{verb} {listed}")
    return f"({'; '.join(parts)})" if parts else ""


def count_notes(notes: Sequence[Finding], report: Report) -> str:
    """Return the line that stands for the notes that are not shown, and names their rules."""
    names = {rule.code: rule.name for rule in report.rules}
    rules = (f"{code} {names[code]}" for code in dict.fromkeys(note.rule for note in notes))
    count = format_count(len(fold_chart_defaults(notes)), "note")
    return f"Not shown: {count} ({', '.join(rules)})."


def summarize_notes(notes: Iterable[Finding], report: Report) -> Iterator[NoteSummary]:
    """Yield one line for the notes of each rule."""
    has_worse_findings = any(item.severity > Severity.NOTE for item in report.findings)
    for code, findings in group_by(notes, lambda finding: finding.rule).items():
        first = findings[0]
        # A note on a chart's defaults is traced to its line only if a change may have added it.
        is_added = report.is_change and first.listing.is_traced
        if len(findings) == 1 and (is_added or not first.listing.is_chart_default):
            cause = describe_causing_edit(first)
            title = f"{format_location(first.location)}: {first.message} {cause}".rstrip()
            advice = "" if has_worse_findings and not report.is_change else first.help
            yield NoteSummary(rule=code, title=title, help=advice)
        else:
            rule = _find_rule(first, report)
            sentences = [rule.summary] if rule else []
            sentences.append(f"This affects {_describe_subjects(findings)}.")
            yield NoteSummary(rule=code, title=join_sentences(*sentences))


def _describe_subjects(findings: Sequence[Finding]) -> str:
    subjects: dict[str, None] = {}
    defaults = []
    for finding in findings:
        if finding.listing.is_chart_default:
            defaults.append(finding)
        else:
            subjects.update(dict.fromkeys(finding.objects or [finding.location.file]))
    places = [join_truncated(subjects, limit=1)] if subjects else []
    if defaults:
        charts = {target for finding in defaults for target in finding.targets}
        pod_labels = {name for item in defaults for name in item.objects}
        pods = format_count(len(pod_labels), "pod")
        places.append(f"{pods} with the default values of {format_count(len(charts), 'chart')}")
    return ", as well as ".join(places)
