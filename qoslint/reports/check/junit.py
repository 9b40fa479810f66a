"""The `junit` format: one test suite per file and one failed test per finding."""

from __future__ import annotations

from itertools import groupby
from xml.etree import ElementTree as ET

from qoslint.core.escaping import escape_hidden, sanitize_text, serialize_xml
from qoslint.core.results.findings import Finding, SourceTextLookup
from qoslint.core.results.report import Report
from qoslint.core.style import Style
from qoslint.reports.check.concise import format_concise_line
from qoslint.reports.check.findings import format_message, prepare_findings

_TOOL_NAME = "qoslint"


def render(report: Report, texts: SourceTextLookup, style: Style) -> str:
    """Render JUnit XML. A clean run has one passing test, as some consumers require one."""
    help_by_rule = {rule.code: rule.help for rule in report.rules}
    suites = []
    for file, group in groupby(prepare_findings(report), key=lambda finding: finding.location.file):
        cases = [_build_failure_case(item, help_by_rule.get(item.rule, "")) for item in group]
        suites.append(_build_suite(file, cases))
    if report.failed_checks or not suites:
        suites.append(
            _build_suite(
                _TOOL_NAME,
                [*map(_build_error_case, report.failed_checks)] or [_build_passing_case()],
            )
        )
    return serialize_xml(_extend_with_totals(ET.Element("testsuites", name=_TOOL_NAME), suites))


def _build_suite(name: str, cases: list[ET.Element]) -> ET.Element:
    return _extend_with_totals(ET.Element("testsuite", name=escape_hidden(name)), cases)


def _extend_with_totals(parent: ET.Element, children: list[ET.Element]) -> ET.Element:
    parent.extend(children)
    for name, tag in (("tests", "testcase"), ("failures", "failure"), ("errors", "error")):
        parent.set(name, str(sum(1 for _ in parent.iter(tag))))
    return parent


def _build_failure_case(finding: Finding, help_text: str) -> ET.Element:
    case = _build_case(finding.rule, finding.location.file)
    failure = ET.SubElement(
        case,
        "failure",
        message=format_message(finding),
        type=str(finding.severity),
    )
    help_text = "" if finding.help else help_text
    failure.text = "\n".join([format_concise_line(finding), sanitize_text(help_text)]).rstrip()
    return case


def _build_error_case(line: str) -> ET.Element:
    case = _build_case("check failed", _TOOL_NAME)
    ET.SubElement(case, "error", message=sanitize_text(line), type="error")
    return case


def _build_passing_case() -> ET.Element:
    return _build_case("no findings", _TOOL_NAME)


def _build_case(name: str, classname: str) -> ET.Element:
    return ET.Element("testcase", name=sanitize_text(name), classname=escape_hidden(classname))
