"""The `json` format: the versioned, reproducible report of `qoslint check`.

`schemas/report.schema.json` describes it. Hidden characters are escaped in all strings except fix
texts, so values are safe to print and lone surrogates in file names cannot break strict parsers.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import TypeAlias

from qoslint.core.findings import (
    Coverage,
    Finding,
    Location,
    Notice,
    PodSummary,
    RelatedLocation,
    Replacement,
    Report,
    RuleInfo,
)
from qoslint.output.escaping import escape_hidden
from qoslint.output.formats.findings import prepare_findings
from qoslint.output.formats.registry import SourceTextLookup
from qoslint.output.style import Style

SCHEMA_VERSION = 1
"""Incremented on incompatible changes."""

_JsonObject: TypeAlias = dict[str, object]


class _VerbatimText(str):
    """Fix text, which must not be escaped. It is validated when the fix is built."""


def build_report_document(report: Report) -> _JsonObject:
    """Convert a report to JSON data. Every key is always present."""
    names = {rule.code: rule.name for rule in report.rules}
    raw = {
        "schemaVersion": SCHEMA_VERSION,
        "kubernetes": list(report.kubernetes),
        "findings": [
            _serialize_finding(finding, names)
            for finding in prepare_findings(report, keep_clusters=True)
        ],
        "pods": [_serialize_pod(pod) for pod in sorted(report.pods, key=_pod_sort_key)],
        "coverage": _serialize_coverage(report.coverage),
        "notices": [_serialize_notice(notice) for notice in report.notices],
        "failedChecks": list(report.failed_checks),
        "rules": [_serialize_rule(rule) for rule in report.rules],
    }
    return {key: _escape_strings(value) for key, value in raw.items()}


def _escape_strings(value: object) -> object:
    if isinstance(value, str):
        return value if isinstance(value, _VerbatimText) else escape_hidden(value)
    if isinstance(value, list):
        return [_escape_strings(item) for item in value]
    if isinstance(value, dict):
        return {escape_hidden(key): _escape_strings(item) for key, item in value.items()}
    return value


def _serialize_finding(finding: Finding, names: Mapping[str, str]) -> _JsonObject:
    return {
        "rule": finding.rule,
        "name": names.get(finding.rule, ""),
        "severity": str(finding.severity),
        "message": finding.message,
        "help": finding.help,
        "at": _serialize_location(finding.location),
        "objects": list(finding.objects),
        "clusters": list(finding.clusters),
        "field": finding.field,
        "related": [_serialize_related(related) for related in finding.related],
        "fixes": [_serialize_fix(replacement) for replacement in finding.fixes],
        "fingerprint": finding.fingerprint,
    }


def _serialize_location(location: Location) -> _JsonObject:
    (line, column), (end_line, end_column) = location.span
    return {
        "file": location.file,
        "line": line,
        "column": column,
        "endLine": end_line,
        "endColumn": end_column,
        "exact": location.exact,
    }


def _serialize_related(related: RelatedLocation) -> _JsonObject:
    return {"message": related.message, "at": _serialize_location(related.location)}


def _serialize_fix(replacement: Replacement) -> _JsonObject:
    file, span, text = replacement
    return {"at": _serialize_location(Location(file, span)), "text": _VerbatimText(text)}


def _pod_sort_key(pod: PodSummary) -> tuple[str, str, str, str]:
    return pod.cluster, pod.namespace, pod.kind, pod.name


def _serialize_pod(pod: PodSummary) -> _JsonObject:
    return {
        "cluster": pod.cluster,
        "namespace": pod.namespace,
        "kind": pod.kind,
        "name": pod.name,
        "became": pod.status,
        "reason": pod.reason,
        "classes": list(pod.classes),
        "priority": pod.priority,
        "oomScoreAdj": {
            node: [
                {"container": score.container, "oomScoreAdj": score.oom_score_adj}
                for score in scores
            ]
            for node, scores in sorted(pod.scores.items())
        },
    }


def _serialize_coverage(coverage: Coverage) -> _JsonObject:
    return {
        "files": coverage.files,
        "read": coverage.read,
        "skipped": _sort_by_key(coverage.skipped),
        "notUnderstood": _sort_by_key(coverage.not_understood),
        "objects": coverage.objects,
        "undecided": coverage.admission_unknown,
        "targets": coverage.targets,
        "unrendered": _sort_by_key(coverage.unrendered),
        "unjudged": list(coverage.unassigned_files),
        "workloads": coverage.workloads,
        "pods": _sort_by_key(coverage.pods),
        "otherKinds": _sort_by_key(coverage.other_kinds),
    }


def _sort_by_key(counts: Mapping[str, int]) -> _JsonObject:
    return dict(sorted(counts.items()))


def _serialize_notice(notice: Notice) -> _JsonObject:
    return {"message": notice.message, "file": notice.file, "line": notice.line}


def _serialize_rule(rule: RuleInfo) -> _JsonObject:
    return {
        "code": rule.code,
        "name": rule.name,
        "summary": rule.summary,
        "help": rule.help,
        "severity": str(rule.severity),
        "confidence": rule.confidence,
        "tags": list(rule.tags),
    }


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render the report as indented ASCII JSON."""
    return json.dumps(build_report_document(report), indent=2, allow_nan=False) + "\n"
