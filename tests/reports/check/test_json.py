"""The `json` format and its schema."""

import json

import pytest

from qoslint.core.results.findings import (
    Finding,
    Location,
    Notice,
    RelatedLocation,
    Replacement,
    Severity,
)
from qoslint.core.results.report import ContainerScore, Coverage, PodSummary, Report, RuleInfo
from qoslint.core.schema import validate_json
from qoslint.core.span import Position, Span
from qoslint.reports.check.json import build_report_document
from qoslint.reports.check.registry import render_report


def test_document_matches_schema(report):
    assert list(validate_json(build_report_document(report), "report")) == []


def test_json_format_serializes_document(report, texts):
    assert json.loads(render_report("json", report, texts)) == build_report_document(report)


def test_all_findings_have_same_keys(report):
    findings = build_report_document(report)["findings"]
    assert len({tuple(finding) for finding in findings}) == 1


def test_non_utf8_file_name_gives_valid_unicode(report, texts):
    json.loads(render_report("json", report, texts)).__repr__().encode("utf-8")


def test_coverage_counts_every_file_once(report):
    coverage = build_report_document(report)["coverage"]
    accounted = [coverage["skipped"], coverage["notUnderstood"]]
    assert coverage["files"] == coverage["read"] + sum(sum(item.values()) for item in accounted)


def test_fix_text_is_not_escaped(report):
    [rejection] = [
        item for item in build_report_document(report)["findings"] if item["rule"] == "QOS203"
    ]
    assert rejection["fixes"][1]["text"] == "\r\n            limits:\r\n\t      x: 1"


def list_schema_errors(report):
    return [problem.message for problem in validate_json(report, "report")]


def make_full_report():
    """Build a report that fills every field of the document."""
    location = Location("a.yaml", Span(Position(3, 5), Position(3, 9)), exact=False)
    return Report(
        findings=(
            Finding(
                rule="QOS103",
                severity=Severity.WARNING,
                message="Deployment shop/api runs as BestEffort.",
                location=location,
                objects=("shop/Deployment/api",),
                clusters=("prod",),
                field="spec.template.spec",
                related=(RelatedLocation(location, "the LimitRange"),),
                fixes=(Replacement("a.yaml", location.span, "x:\n\ty"),),
            ),
        ),
        notices=(Notice("A chart was not rendered.", "Chart.yaml", 1), Notice("Assumed.")),
        rules=(
            RuleInfo("QOS103", "best-effort", "It is.", "Do.", Severity.WARNING, "certain", ("x",)),
        ),
        coverage=Coverage(4, 2, {"binary": 1}, {"broken": 1}, 3, 1, {"Burstable": 1}, {"Role": 2}),
        kubernetes=("1.36",),
        failed_checks=("QOS103 failed.",),
        pods=(
            PodSummary(
                "prod",
                "shop",
                "Deployment",
                "api",
                "Burstable",
                "",
                (),
                0,
                {"n1": (ContainerScore("a", 985),)},
            ),
            PodSummary(
                "prod",
                "shop",
                "Deployment",
                "web",
                "unknown",
                "unclear",
                ("Burstable", "BestEffort"),
            ),
        ),
    )


FREE_FORM_MAPPINGS = {"skipped", "unrendered", "notUnderstood", "otherKinds", "oomScoreAdj"}
"""Mappings of the report whose keys are names from the repository."""


def iter_fixed_mappings(value, name=""):
    """Yield every nested mapping whose keys are defined by the schema."""
    if isinstance(value, list):
        for item in value:
            yield from iter_fixed_mappings(item, name)
    elif isinstance(value, dict) and name not in FREE_FORM_MAPPINGS and "Burstable" not in value:
        yield value
        for key, item in value.items():
            yield from iter_fixed_mappings(item, key)


def test_schema_accepts_full_report():
    assert list_schema_errors(build_report_document(make_full_report())) == []


@pytest.mark.slow
def test_schema_requires_every_key():
    report = build_report_document(make_full_report())
    for mapping in iter_fixed_mappings(report):
        for key in list(mapping):
            value = mapping.pop(key)
            assert any("missing key" in message for message in list_schema_errors(report)), key
            mapping[key] = value


def test_schema_rejects_unknown_keys():
    report = build_report_document(make_full_report())
    for mapping in iter_fixed_mappings(report):
        mapping["extra"] = 1
        assert any(message.startswith("unknown key") for message in list_schema_errors(report))
        del mapping["extra"]
