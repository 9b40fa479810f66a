"""Compact lists for repeats of one rule, in the formats that people read.

Thirty BestEffort pods are one thing to do, and thirty excerpts would bury the error between them:

    warning QOS103 Each of these workloads is BestEffort: no container requests CPU or memory.
      apps/certs.yaml:8:5  Application argocd/certs: resources, webhook.resources
      apps/web.yaml:19:9  Deployment shop/web
      help: Give each container a memory request close to its usage, ...

Findings that differ only in their object share a title, and those in one file of a Helm release
share an entry. Other findings of the rule keep their own message. Errors are listed only if many
objects have the same one, like a removed API version, or if one object has many in one file.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from qoslint.core.escaping import sanitize_text
from qoslint.core.findings import OBJECT, Finding, Location, Report, Severity, describe_values_keys
from qoslint.core.span import format_field_path
from qoslint.core.text import format_count, join_truncated
from qoslint.output.formats.findings import (
    format_location,
    join_sentences,
    prepare_findings_by_severity,
)

_MAX_WARNING_ENTRIES = 20
"""The number of entries that all lists of warnings share."""
_MIN_ENTRIES = 3
_MAX_FULL_ITEMS = 4
"""The number of findings and lists after which notes are shortened."""
_MAX_KEYS = 12
_MAX_FULL_ERRORS = 4
"""The number of errors that are alike and still each shown with an excerpt."""


@dataclass(frozen=True, slots=True)
class GroupEntry:
    """A line of a list: a finding, or the findings of one release. `text` is sanitized."""

    location: Location
    text: str
    objects: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class FindingGroup:
    """Several findings of one rule and severity. `omitted` counts the entries left out."""

    rule: str
    severity: Severity
    title: str
    entries: tuple[GroupEntry, ...] = ()
    help: str = ""
    omitted: int = 0


def group_findings(report: Report, *, fold_notes: bool = True) -> list[Finding | FindingGroup]:
    """Return the findings, most severe first, with a short list in place of repeats.

    `fold_notes` reduces the notes of a long report to a title, locations and object names.
    """
    errors = []
    by_rule: dict[tuple[Severity, str], list[Finding]] = defaultdict(list)
    chart_defaults = []
    for finding in prepare_findings_by_severity(report):
        if finding.severity is Severity.ERROR:
            errors.append(finding)
        elif finding.is_chart_default:
            chart_defaults.append(finding)
        else:
            by_rule[finding.severity, finding.rule].append(finding)
    items = list(_group_errors(errors, report))
    for findings in by_rule.values():
        items += _group_repeats(findings, report)
    if chart_defaults:
        items.append(_summarize_chart_defaults(chart_defaults))
    if fold_notes:
        items = _fold_late_notes(items)
    return list(_shorten_lists(items))


def _group_errors(errors: Sequence[Finding], report: Report) -> Iterator[Finding | FindingGroup]:
    wordings = Counter(_get_wording(finding, report) for finding in errors)
    groups: dict[object, list[Finding]] = defaultdict(list)
    for finding in errors:
        wording = _get_wording(finding, report)
        place = (finding.rule, finding.location.file, finding.objects)
        groups[wording if wordings[wording] > _MAX_FULL_ERRORS else place].append(finding)
    for key, findings in groups.items():
        if len(findings) <= _MAX_FULL_ERRORS:
            yield from findings
        elif key in wordings:
            yield _list_objects(findings, report)
        else:
            yield _list_messages(findings, report)


def _group_repeats(findings: Sequence[Finding], report: Report) -> Iterator[Finding | FindingGroup]:
    """Yield a list for the wording that most findings share, and one for the others."""
    if findings[0].details:  # An entry has no room for them.
        yield from findings
        return
    by_wording: dict[tuple[str, str], list[Finding]] = defaultdict(list)
    for finding in findings:
        by_wording[_get_wording(finding, report)].append(finding)
    alike = max(by_wording.values(), key=len)
    if len(alike) > 1 and 2 * len(alike) >= len(findings):
        yield _list_objects(alike, report)
        listed = {finding.fingerprint for finding in alike}
        findings = [finding for finding in findings if finding.fingerprint not in listed]
    if len(findings) > 1:
        yield _list_messages(findings, report)
    else:
        yield from findings


def _get_wording(finding: Finding, report: Report) -> tuple[str, str]:
    return _get_template(finding), _get_advice(finding, report)


def _get_template(finding: Finding) -> str:
    """Return the message with `OBJECT` in place of the object that it names."""
    named = _find_named_object(finding)
    return finding.message.replace(named, OBJECT, 1) if named else finding.message


def _find_named_object(finding: Finding) -> str:
    named = (label for label in finding.objects if label in finding.message)
    return max(named, key=len, default="")


def _get_advice(finding: Finding, report: Report) -> str:
    """Return the help without the values key, which the entry shows."""
    own = finding.help.removesuffix(_describe_keys(finding)).rstrip()
    return own or next((rule.help for rule in report.rules if rule.code == finding.rule), "")


def _describe_keys(finding: Finding) -> str:
    return describe_values_keys(finding.location, finding.values_keys)


def _list_objects(findings: Sequence[Finding], report: Report) -> FindingGroup:
    by_entry: dict[object, list[Finding]] = defaultdict(list)
    for finding in findings:
        # Releases of different clusters can have the same name.
        release = (finding.targets, finding.location.file)
        by_entry[release if finding.values_keys else finding.location].append(finding)
    entries = tuple(map(_build_entry, by_entry.values()))
    workloads = {f"{pod.kind} {pod.namespace}/{pod.name}" for pod in report.pods}
    first = findings[0]
    noun = "workloads" if workloads.issuperset(first.objects) else "objects"
    template = _get_template(first)
    subject = f"{'Each' if template.startswith(OBJECT) else 'each'} of these {noun}"
    title = template.replace(OBJECT, subject)
    return FindingGroup(first.rule, first.severity, title, entries, _get_advice(first, report))


def _build_entry(findings: Sequence[Finding]) -> GroupEntry:
    first = findings[0]
    objects = tuple(dict.fromkeys(name for item in findings for name in item.objects))
    if first.values_keys:
        keys = dict.fromkeys(
            format_field_path(key) for item in findings for key in item.values_keys
        )
        text = f"{join_truncated(first.targets, limit=1)}: {join_truncated(keys, limit=_MAX_KEYS)}"
    else:
        text = join_truncated(objects, limit=2)
    if clusters := dict.fromkeys(name for item in findings for name in item.clusters):
        text += f" ({join_truncated(clusters, limit=3)})"
    return GroupEntry(first.location, sanitize_text(text), objects)


def _list_messages(findings: Sequence[Finding], report: Report) -> FindingGroup:
    first = findings[0]
    advice = {_get_advice(finding, report) for finding in findings}
    shared = advice.pop() if len(advice) == 1 else ""
    entries = []
    for finding in _spread_over_objects(findings):
        own = _describe_keys(finding) if shared else finding.help
        text = join_sentences(finding.message, *filter(None, [own]))
        text = f"{text} {describe_other_objects(finding)}".rstrip()
        entries.append(GroupEntry(finding.location, sanitize_text(text), finding.objects))
    title = next((rule.summary for rule in report.rules if rule.code == first.rule), "")
    return FindingGroup(first.rule, first.severity, title, tuple(entries), shared)


def _spread_over_objects(findings: Sequence[Finding]) -> list[Finding]:
    """Put the first finding of each object first, so that a shortened list shows more objects."""
    by_objects: dict[tuple[str, ...], list[Finding]] = defaultdict(list)
    for finding in findings:
        by_objects[finding.objects].append(finding)
    firsts = [group[0] for group in by_objects.values()]
    return firsts + [finding for group in by_objects.values() for finding in group[1:]]


def describe_other_objects(finding: Finding, *, is_shortened: bool = True) -> str:
    """Name the objects that the message does not, and the clusters: `(also Job a/b; prod)`."""
    named = _find_named_object(finding)
    others = [label for label in finding.objects if label not in (named, finding.location.file)]
    listed = join_truncated(others, limit=1 if is_shortened else len(others))
    clusters = join_truncated(finding.clusters, separator=", ")
    if named and others:
        return f"(also {listed}; {clusters})" if clusters else f"(also {listed})"
    return f"{listed} ({clusters})".lstrip() if clusters else listed


def _summarize_chart_defaults(findings: Sequence[Finding]) -> FindingGroup:
    charts = {target for finding in findings for target in finding.targets}
    pods = format_count(len({name for finding in findings for name in finding.objects}), "pod")
    title = (
        f"BestEffort or unsized with default values: {pods} of "
        f"{format_count(len(charts), 'chart')} (list: -v)"
    )
    return FindingGroup(min(finding.rule for finding in findings), Severity.NOTE, title)


def _fold_late_notes(items: Sequence[Finding | FindingGroup]) -> list[Finding | FindingGroup]:
    """Shorten a note if many items precede it, or one of its rule does."""
    result: list[Finding | FindingGroup] = []
    rules = set()
    for item in items:
        is_late = len(result) >= _MAX_FULL_ITEMS or item.rule in rules
        result.append(_fold_note(item) if is_late and item.severity is Severity.NOTE else item)
        rules.add(item.rule)
    return result


def _fold_note(item: Finding | FindingGroup) -> FindingGroup:
    if isinstance(item, Finding):
        title = f"{format_location(item.location)}: {item.message}"
        return FindingGroup(item.rule, item.severity, title)
    entries = []
    for entry in item.entries:
        names = sanitize_text(join_truncated(entry.objects, limit=1))
        entries.append(replace(entry, text=names))
    return replace(item, entries=tuple(entries), help="")


def _shorten_lists(items: Sequence[Finding | FindingGroup]) -> Iterator[Finding | FindingGroup]:
    warnings = sum(
        isinstance(item, FindingGroup) and item.severity is Severity.WARNING for item in items
    )
    for item in items:
        if isinstance(item, Finding):
            yield item
            continue
        share = _MAX_WARNING_ENTRIES // warnings if item.severity is Severity.WARNING else 0
        limit = max(share, _MIN_ENTRIES)
        # "and 1 more" would take as much room as the entry.
        if len(item.entries) > limit + 1:
            yield replace(item, entries=item.entries[:limit], omitted=len(item.entries) - limit)
        else:
            yield item
