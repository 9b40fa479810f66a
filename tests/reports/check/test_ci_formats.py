"""Details of the GitHub, GitLab, rdjson, Sonar, JUnit and Markdown formats."""

import dataclasses
import json
from dataclasses import replace
from xml.etree import ElementTree as ET

from qoslint.core.results.findings import Location, Replacement
from qoslint.core.span import Position, Span
from qoslint.reports.check.registry import render_report


def make_span(line, first, last):
    return Span(Position(line, first), Position(line, last))


def keep_first_finding(report, **changes):
    """Return the report with only its first finding, modified, and no failed checks."""
    finding = dataclasses.replace(report.findings[0], **changes)
    return replace(
        report,
        findings=(finding,),
        failed_checks=(),
        coverage=replace(report.coverage, unchecked=()),
    )


def test_github_annotation_ends_with_help_line(report, texts):
    assert render_report("github", keep_first_finding(report), texts).endswith(
        "%0ADo what above-maximum asks for.\n"
    )


def test_github_multiline_annotation_has_no_columns(report):
    long = Location("gone.yaml", Span(Position(3, 1), Position(5, 2)))
    printed = render_report("github", keep_first_finding(report, location=long), lambda file: None)
    assert printed.startswith(
        "::error file=gone.yaml,line=3,endLine=5,title=QOS203 above-maximum::"
    )


def test_gitlab_fingerprint_survives_line_moves(report, texts):
    def fingerprint(line):
        moved = Location("deploy/api.yaml", make_span(line, 1, 2))
        [issue] = json.loads(
            render_report("gitlab", keep_first_finding(report, location=moved), texts)
        )
        return issue["fingerprint"]

    assert fingerprint(3) == fingerprint(8)


def test_rdjson_suggestion_contains_whole_fix(report, texts):
    [item] = json.loads(render_report("rdjson", keep_first_finding(report), texts))["diagnostics"]
    [suggestion] = item["suggestions"]
    assert suggestion["text"] == "1Gi\r\n            limits:\r\n\t      x: 1"
    assert suggestion["range"] == {
        "start": {"line": 11, "column": 23},
        "end": {"line": 11, "column": 26},
    }


def test_rdjson_suggestion_keeps_text_between_edits(report, texts):
    fixes = tuple(Replacement("deploy/api.yaml", make_span(1, n, n + 3), "X") for n in (13, 1))
    [item] = json.loads(render_report("rdjson", keep_first_finding(report, fixes=fixes), texts))[
        "diagnostics"
    ]
    assert item["suggestions"][0]["text"] == "XVersion: X"


def test_rdjson_omits_fix_in_another_file(report, texts):
    fixes = (*report.findings[0].fixes, Replacement("ns/limits.yaml", make_span(4, 1, 2), ""))
    [item] = json.loads(render_report("rdjson", keep_first_finding(report, fixes=fixes), texts))[
        "diagnostics"
    ]
    assert item["suggestions"] == []


def test_sonar_columns_are_zero_based(report, texts):
    [issue] = json.loads(render_report("sonar", keep_first_finding(report), texts))["issues"]
    assert issue["primaryLocation"]["textRange"] == {
        "startLine": 11, "endLine": 11, "startColumn": 14, "endColumn": 25,
    }  # fmt: skip
    [related] = issue["secondaryLocations"]
    assert related["filePath"] == "ns/limits.yaml"


def test_sonar_empty_range_becomes_line(report, texts):
    empty = Location("deploy/api.yaml", make_span(3, 5, 5))
    [issue] = json.loads(render_report("sonar", keep_first_finding(report, location=empty), texts))[
        "issues"
    ]
    assert issue["primaryLocation"]["textRange"] == {"startLine": 3}


def test_junit_clean_run_has_one_passing_test(report, texts):
    clean = replace(report, findings=(), failed_checks=())
    root = ET.fromstring(render_report("junit", clean, texts))
    assert (root.get("tests"), root.get("failures"), root.get("errors")) == ("1", "0", "0")


def test_junit_failed_check_is_an_error(report, texts):
    root = ET.fromstring(render_report("junit", replace(report, findings=()), texts))
    [error] = root.iter("error")
    assert error.get("message") == "QOS999 raised ValueError at shop/Deployment/api\\x07"
    assert (root.get("tests"), root.get("errors")) == ("1", "1")


def test_markdown_lists_coverage_gaps(report, texts):
    printed = render_report("markdown", report, texts)
    assert "- Not checked: 2 files (templates, not plain YAML)" in printed
    assert "**Failure:** A check failed: QOS999" in printed
    assert "note: charts/a b/Chart.yaml:1: The chart was not rendered.\n" in printed


def test_markdown_escapes_mentions(report, texts):
    with_mentions = keep_first_finding(report, message="Ask @team, see #12.", objects=())
    assert "Ask <span>@</span>team, see <span>\\#</span>12." in render_report(
        "markdown", with_mentions, texts
    )
