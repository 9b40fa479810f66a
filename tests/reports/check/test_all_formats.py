"""Golden files and properties common to all formats.

After an intended change, run `QOSLINT_UPDATE_GOLDENS=1 pytest -m golden` and review the diff.
"""

import json
import os
import re
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from qoslint import __version__
from qoslint.core.errors import UsageError
from qoslint.core.results.report import Coverage, Report
from qoslint.core.style import PLAIN_STYLE, Style
from qoslint.reports.check.registry import FORMATS, render_report

EMPTY_REPORT = Report(
    findings=(),
    notices=(),
    rules=(),
    coverage=Coverage(0, 0, {}, {}, 0, 0, {}, {}),
    kubernetes=(),
)


def test_unknown_format_suggests_closest_match(report, texts):
    with pytest.raises(UsageError, match=r"'sariff', did you mean 'sarif'\?"):
        render_report("sariff", report, texts)


@pytest.mark.parametrize("name", FORMATS)
def test_no_format_prints_a_hidden_character(name, report, texts):
    printed = render_report(name, report, texts).encode("utf-8")
    hidden = set(range(0x20)) - {0x0A} | {0x7F}
    assert not hidden & set(printed)
    assert "\u202e" not in printed.decode()


@pytest.mark.parametrize("name", FORMATS)
def test_output_is_independent_of_input_order(name, report, texts):
    coverage = replace(
        report.coverage,
        skipped=dict(reversed(report.coverage.skipped.items())),
        other_kinds=dict(reversed(report.coverage.other_kinds.items())),
    )
    shuffled = replace(report, findings=report.findings[::-1], coverage=coverage)
    assert render_report(name, shuffled, texts) == render_report(name, report, texts)


@pytest.mark.parametrize("name", FORMATS)
def test_renders_without_source_text(name, report):
    assert "QOS203" in render_report(name, report, lambda file: None)


@pytest.mark.parametrize("name", ["json", "sarif"])
def test_empty_report_is_valid_json(name):
    assert json.loads(render_report(name, EMPTY_REPORT, lambda file: None))


@pytest.mark.slow
def test_sarif_om_is_imported_for_sarif_only():
    code = (
        "import sys, qoslint.reports.check.text, qoslint.reports.check.json\n"
        "sys.exit('sarif_om' in sys.modules or 'jsonschema' in sys.modules)"
    )
    assert subprocess.run([sys.executable, "-c", code]).returncode == 0


GOLDENS = Path(__file__).parent / "goldens"
GOLDEN_CASES = {
    "report.txt": ("text", PLAIN_STYLE),
    "report-ansi-60.txt": ("text", Style(has_color=True, width=60, is_terminal=True)),
    "report-verbose.txt": ("text", Style(verbosity=1)),
    "report.json": ("json", PLAIN_STYLE),
    "report.sarif": ("sarif", PLAIN_STYLE),
    "report-concise.txt": ("concise", PLAIN_STYLE),
    "report-github.txt": ("github", PLAIN_STYLE),
    "report-gitlab.json": ("gitlab", PLAIN_STYLE),
    "report.md": ("markdown", PLAIN_STYLE),
    "report-junit.xml": ("junit", PLAIN_STYLE),
    "report-rdjson.json": ("rdjson", PLAIN_STYLE),
    "report-checkstyle.xml": ("checkstyle", PLAIN_STYLE),
    "report-azure.txt": ("azure", PLAIN_STYLE),
    "report-sonar.json": ("sonar", PLAIN_STYLE),
}


@pytest.mark.parametrize("golden", GOLDEN_CASES)
@pytest.mark.golden
def test_output_matches_golden_file(golden, report, texts):
    name, style = GOLDEN_CASES[golden]
    printed = render_report(name, report, texts, style)
    printed = re.sub(rf'ersion": "{re.escape(__version__)}"', 'ersion": "VERSION"', printed)
    rule_pages = rf"https://[\w./-]+/blob/v{re.escape(__version__)}/rules/"
    printed = re.sub(rule_pages, "REPOSITORY/blob/vVERSION/rules/", printed)
    path = GOLDENS / golden
    if os.environ.get("QOSLINT_UPDATE_GOLDENS"):
        path.write_bytes(printed.encode())
    assert printed.encode() == path.read_bytes()


def test_every_format_has_golden_file():
    assert {name for name, _ in GOLDEN_CASES.values()} == set(FORMATS)


@pytest.mark.parametrize("name", FORMATS)
def test_specific_help_appears_once(name, report, texts):
    finding = replace(report.findings[0], help="Request 1Gi instead")
    output = render_report(name, replace(report, findings=(finding,)), texts)
    assert output.count("Request 1Gi instead") == (2 if name == "junit" else 1)
    if name in ("text", "github", "junit"):
        assert "Do what above-maximum asks for" not in output
