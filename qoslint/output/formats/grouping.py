"""One list for the findings of a rule, in the formats that people read.

Thirty BestEffort pods are one thing to do, and thirty excerpts would bury the error between them:

    warning QOS103 Each of these workloads is BestEffort: no container requests CPU or memory.
      apps/certs.yaml:8:5  Application argocd/certs: resources and webhook.resources
      apps/web.yaml:19:9  Deployment shop/web
      help: Give each container a memory request close to its usage, ...

A list says once what its findings share: the first and last clauses of their messages, their
clusters and their advice. An entry is a place to edit, with the rest. Errors are listed only if
many objects have the same one, like a removed API version, or if one object has many in one file.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from qoslint.core.escaping import sanitize_text
from qoslint.core.findings import (
    LISTED_MISSING_REQUESTS,
    OBJECT,
    Finding,
    Location,
    Report,
    Severity,
    describe_values_keys,
)
from qoslint.core.span import format_field_path
from qoslint.core.text import format_count, join_truncated
from qoslint.discovery.inference.variants import is_production
from qoslint.output.formats.findings import (
    format_location,
    join_sentences,
    prepare_findings_by_severity,
)

_MAX_WARNING_ENTRIES = 15
"""The number of entries that the lists of warnings share, apart from missing requests."""
_MIN_ENTRIES = 5
_MAX_KEYS = 6
_MAX_NOTE_LENGTH = 55
"""The room for the names of a rule and its objects in a line of 80 columns."""
_MAX_FULL_ERRORS = 4
"""The number of errors that are alike and still each shown with an excerpt."""
_SAME_ADVICE = "Same fix."
_CLAUSE_START = re.compile(r"`[^`]*`|\([^()]*\)|(?P<start>[:;] |, (?=because |so ))")
_SENTENCE = re.compile(r"(?:`[^`]*`|.)+?(?:[.?](?= |$)|$)", re.DOTALL)


@dataclass(frozen=True, slots=True)
class GroupEntry:
    """A line of a list: `count` findings at one place. `text` is sanitized."""

    location: Location
    text: str
    count: int


@dataclass(frozen=True, slots=True)
class FindingGroup:
    """Several findings of one rule and severity. `omitted` counts the findings left out."""

    rule: str
    severity: Severity
    title: str
    entries: tuple[GroupEntry, ...] = ()
    help: str = ""
    omitted: int = 0
    short_title: str = ""
    """The line that stands for the notes of a rule in a long report."""


def group_findings(report: Report, *, fold_notes: bool = True) -> list[Finding | FindingGroup]:
    """Return the errors, then one finding or list for each rule with warnings, then the notes.

    With `fold_notes`, the notes of a rule are only a title.
    """
    errors = []
    by_rule: dict[tuple[Severity, str], list[Finding]] = defaultdict(list)
    for finding in prepare_findings_by_severity(report):
        if finding.severity is Severity.ERROR:
            errors.append(finding)
        else:
            by_rule[finding.severity, finding.rule].append(finding)
    items = list(_group_errors(errors, report))
    sharing = sum(_shares_entries(findings[0]) for findings in by_rule.values())
    missing_room = LISTED_MISSING_REQUESTS
    for (severity, _), findings in by_rule.items():
        if any(finding.details for finding in findings):
            items += findings  # An entry has no room for the summary of an upgrade.
        elif severity is Severity.NOTE and fold_notes:
            items.append(_summarize_notes(findings, report))
        elif len(findings) == 1:
            items += findings
        elif _shares_entries(findings[0]):
            limit = max(_MAX_WARNING_ENTRIES // sharing, _MIN_ENTRIES)
            items.append(_shorten_list(_build_list(findings, report), limit))
        elif severity is Severity.NOTE:
            items.append(_shorten_list(_build_list(findings, report), _MIN_ENTRIES))
        else:
            group = _shorten_list(_build_list(findings, report), max(missing_room, 1))
            missing_room -= len(group.entries)
            items.append(group)
    return items


def _shares_entries(finding: Finding) -> bool:
    return finding.severity is Severity.WARNING and not finding.is_missing_request


def _shorten_list(group: FindingGroup, limit: int) -> FindingGroup:
    omitted = group.omitted + sum(entry.count for entry in group.entries[limit:])
    return replace(group, entries=group.entries[:limit], omitted=omitted)


def _group_errors(errors: Sequence[Finding], report: Report) -> Iterator[Finding | FindingGroup]:
    wordings = Counter(_get_wording(finding, report) for finding in errors)
    groups: dict[object, list[Finding]] = defaultdict(list)
    for finding in errors:
        wording = _get_wording(finding, report)
        place = (finding.rule, finding.location.file, finding.objects)
        groups[wording if wordings[wording] > _MAX_FULL_ERRORS else place].append(finding)
    for findings in groups.values():
        if len(findings) <= _MAX_FULL_ERRORS:
            yield from findings
        else:
            yield _build_list(findings, report)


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


def _get_summary(finding: Finding, report: Report) -> str:
    return next((rule.summary for rule in report.rules if rule.code == finding.rule), "")


class _Row(NamedTuple):
    """A finding of a list, with what the heading and the help of the list do not say."""

    finding: Finding
    text: str
    """What the heading leaves of the message, which can be only `OBJECT`, or nothing."""
    advice: str


def _build_list(findings: Sequence[Finding], report: Report) -> FindingGroup:
    first = findings[0]
    title, texts = _split_messages(findings, report)
    shared_advice, own_advice = _split_advice([_get_advice(item, report) for item in findings])
    if len({frozenset(finding.clusters) for finding in findings}) == 1 and first.clusters:
        title += f" ({_join_clusters(first.clusters)})"
        findings = [replace(finding, clusters=()) for finding in findings]
    if _has_one_object(findings) and title.startswith(f"{first.objects[0]} "):
        findings = [replace(finding, objects=()) for finding in findings]
    by_place: dict[object, list[_Row]] = defaultdict(list)
    for row in map(_Row, findings, texts, own_advice):
        # Releases of different clusters can have the same name.
        release = (row.finding.targets, row.finding.location.file)
        place = release if _is_named_by_keys(row) else format_location(row.finding.location)
        if row.finding.is_traced:
            by_place[place, row.advice].append(row)
    entries, previous_advice = [], ""
    for rows in by_place.values():
        advice = rows[0].advice
        is_repeated = advice == previous_advice and len(advice) > len(_SAME_ADVICE)
        entries.append(_build_entry(rows, _SAME_ADVICE if is_repeated else advice))
        previous_advice = advice
    omitted = sum(not finding.is_traced for finding in findings)
    return FindingGroup(first.rule, first.severity, title, tuple(entries), shared_advice, omitted)


def _split_messages(findings: Sequence[Finding], report: Report) -> tuple[str, list[str]]:
    """Return a heading with the clauses that all messages share, and the rest of each message.

    "A is rejected: class x does not exist" and "B is rejected: class y does not exist" give
    "Each of these workloads is rejected", "A: class x does not exist" and "B: class y ...".
    """
    templates = [_get_template(finding) for finding in findings]
    if len(set(templates)) == 1:
        is_named = _has_one_object(findings) and OBJECT in templates[0]
        rest = "" if is_named else OBJECT
        return _generalize(templates[0], findings, report), [rest] * len(findings)
    messages = []
    for finding, template in zip(findings, templates, strict=True):
        messages.append(_split_clauses((finding.entry_text or template).removesuffix(".")))
    ending = ""
    while _has_shared_clause(messages, -1) and OBJECT not in messages[0][-1]:
        ending = messages[0][-1] + ending
        messages = [clauses[:-1] for clauses in messages]
    heading = _get_summary(findings[0], report).removesuffix(".")
    # An entry text can start with the object alone, which would be no heading.
    subject = messages[0][0]
    has_shared_subject = _has_shared_clause(messages, 0) and OBJECT in subject and subject != OBJECT
    if has_shared_subject and all(clauses[1].startswith(": ") for clauses in messages):
        heading = _generalize(subject, findings, report)
        prefix = "" if _has_one_object(findings) else f"{OBJECT}: "
        messages = [[prefix, second.removeprefix(": "), *tail] for _, second, *tail in messages]
    return _end_sentence(heading + ending), ["".join(clauses) for clauses in messages]


def _split_clauses(text: str) -> list[str]:
    """Split a message before each colon, semicolon or reason that is not quoted."""
    starts = [match.start() for match in _CLAUSE_START.finditer(text) if match["start"]]
    return [text[start:end] for start, end in zip([0, *starts], [*starts, None], strict=True)]


def _has_shared_clause(messages: Sequence[Sequence[str]], index: int) -> bool:
    """Return whether all messages have the same clause at `index`, and another one."""
    return all(len(clauses) > 1 and clauses[index] == messages[0][index] for clauses in messages)


def _end_sentence(text: str) -> str:
    return text if text.endswith((".", "?")) else f"{text}."


def _has_one_object(findings: Sequence[Finding]) -> bool:
    return len({finding.objects for finding in findings}) == len(findings[0].objects) == 1


def _generalize(template: str, findings: Sequence[Finding], report: Report) -> str:
    if _has_one_object(findings):
        return template.replace(OBJECT, findings[0].objects[0])
    workloads = {f"{pod.kind} {pod.namespace}/{pod.name}" for pod in report.pods}
    noun = "workloads" if workloads.issuperset(findings[0].objects) else "objects"
    subject = f"{'Each' if template.startswith(OBJECT) else 'each'} of these {noun}"
    return template.replace(OBJECT, subject)


def _split_advice(advice: Sequence[str]) -> tuple[str, list[str]]:
    """Return the sentences that are most common in some advice, and the rest of each."""
    sentences = [[match.strip() for match in _SENTENCE.findall(text)] for text in advice]
    counts = Counter(item for own in sentences for item in set(own))
    most = max([2, *counts.values()])
    shared = max(([item for item in own if counts[item] == most] for own in sentences), key=len)
    rest = [" ".join(item for item in own if item not in shared) for own in sentences]
    return " ".join(shared), rest


def _is_named_by_keys(row: _Row) -> bool:
    """Return whether the Helm values to set say all that the reader needs of a finding."""
    finding = row.finding
    has_only_names = row.text in ("", OBJECT) or (finding.is_missing_request and finding.entry_text)
    return bool(finding.values_keys and has_only_names and not row.advice)


def _build_entry(rows: Sequence[_Row], advice: str) -> GroupEntry:
    findings = [row.finding for row in rows]
    first = findings[0]
    keys = list(dict.fromkeys(key for item in findings for key in item.values_keys))
    if _is_named_by_keys(rows[0]):
        release = join_truncated(first.targets, limit=1)
        label = "Helm values" if _is_release_in_path(first) else release
        text = f"{label}: {join_truncated(map(format_field_path, keys), limit=_MAX_KEYS)}"
        sentences = []
    else:
        text = _describe_rows(row for row in rows if row.text)
        sentences = [advice, describe_values_keys(first.location, keys)]
    if clusters := [name for item in findings for name in item.clusters]:
        text = f"{text} ({_join_clusters(clusters)})".lstrip()
    text = join_sentences(*filter(None, [text, *sentences]))
    return GroupEntry(first.location, sanitize_text(text), len(findings))


def _is_release_in_path(finding: Finding) -> bool:
    """Return whether the path names the release, as `apps/web/release.yaml` names `shop/web`."""
    directories = finding.location.file.split("/")[:-1]
    return all(_shorten_label(target) in directories for target in finding.targets)


def _shorten_label(label: str) -> str:
    """Return `web` for `Deployment shop/web`."""
    return label.rpartition("/")[2]


def _describe_rows(rows: Iterable[_Row]) -> str:
    """Say each text once, with all the objects that it is about."""
    objects_by_text: dict[str, dict[str, None]] = defaultdict(dict)
    for finding, text, _ in rows:
        labels = list(finding.objects)
        if OBJECT not in text:
            # A text that a rule wrote for a list names the object if that is needed.
            others = [label for label in labels if label != finding.location.file]
            labels = [] if finding.entry_text else others
        objects_by_text[text].update(dict.fromkeys(labels))
    texts = []
    for text, objects in objects_by_text.items():
        names = join_truncated(objects, limit=2 if text == OBJECT else 1)
        if OBJECT in text:
            texts.append(text.replace(OBJECT, names))
        else:
            texts.append(f"{text} ({names})" if names and names not in text else text)
    return join_sentences(*texts)


def _join_clusters(names: Iterable[str]) -> str:
    ordered = sorted(dict.fromkeys(names), key=lambda name: not is_production(name))
    return join_truncated(ordered, limit=2 if len(ordered) == 2 else 1)


def describe_other_objects(finding: Finding, *, is_shortened: bool = True) -> str:
    """Name the objects that the message does not, and the clusters: `(also Job a/b; prod)`."""
    named = _find_named_object(finding)
    others = [label for label in finding.objects if label not in (named, finding.location.file)]
    listed = join_truncated(others, limit=1 if is_shortened else len(others))
    clusters = join_truncated(finding.clusters, separator=", ")
    if named and others:
        return f"(also {listed}; {clusters})" if clusters else f"(also {listed})"
    return f"{listed} ({clusters})".lstrip() if clusters else listed


def _summarize_notes(findings: Sequence[Finding], report: Report) -> FindingGroup:
    """Return the one line for the notes of a rule."""
    # A note on a chart's defaults is not traced to its line for this format.
    located = [finding for finding in findings if not finding.is_chart_default]
    first = (located or findings)[0]
    title = short_title = _describe_notes(findings, report)
    advice = ""
    if len(findings) == len(located) == 1:
        title = f"{format_location(first.location)}: {first.message}"
        is_minor = any(item.severity > Severity.NOTE for item in report.findings)
        advice = "" if is_minor and not report.is_change else first.help
    return FindingGroup(first.rule, first.severity, title, help=advice, short_title=short_title)


def _describe_notes(findings: Sequence[Finding], report: Report) -> str:
    """Return a line such as `best-effort-pod: backup and 2 more (list: -v)`."""
    subjects: dict[str, None] = {}
    defaults = []
    for finding in findings:
        if finding.is_chart_default:
            defaults.append(finding)
        else:
            subjects.update(dict.fromkeys(finding.objects or [finding.location.file]))
    name = next((rule.name for rule in report.rules if rule.code == findings[0].rule), "")
    places = []
    if subjects:
        names = join_truncated(map(_shorten_label, subjects), limit=1)
        count = format_count(len(findings) - len(defaults), "finding")
        places.append(names if len(name) + len(names) <= _MAX_NOTE_LENGTH else count)
    if defaults:
        charts = {target for finding in defaults for target in finding.targets}
        pods = format_count(len({name for item in defaults for name in item.objects}), "pod")
        places.append(f"{pods} with the default values of {format_count(len(charts), 'chart')}")
    return f"{name}: {', '.join(places)} (list: -v)"
