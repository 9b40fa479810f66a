"""Every format, parsed as its consumer would, contains the same findings."""

import csv
import dataclasses
import io
import json
import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote
from xml.etree import ElementTree as ET

import jsonschema
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from markdown_it import MarkdownIt

from qoslint.config.plugins import PluginContribution, merge_contributions
from qoslint.core.escaping import escape_hidden
from qoslint.core.results.findings import Finding, Location, Notice, RelatedLocation, Severity
from qoslint.core.results.report import ChangeOverview, PodChange, UncomparedInput
from qoslint.core.span import Position, Span
from qoslint.core.style import Style
from qoslint.engine.plugin_validation import call_hooks
from qoslint.project import builtin_plugin
from qoslint.reports.check.github import MAX_ANNOTATIONS
from qoslint.reports.check.registry import FORMATS, render_report

HERE = Path(__file__).parent
EXAMPLE_PLUGIN = HERE.parents[2] / "examples" / "plugin"
SCHEMAS = {
    name: json.loads((HERE / "consumers" / f"{name}.schema.json").read_text("utf-8"))
    for name in ("gitlab", "rdjson", "sonar")
}


class ParsedFinding(NamedTuple):
    """A finding as a consumer sees it. Fields that cannot be parsed reliably are None."""

    file: str | None
    line: int
    rule: str
    message: str | None


def unescape(text: str, *escapes: tuple[str, str]) -> str:
    for escape, character in escapes:
        text = text.replace(escape, character)
    return text


CONCISE_LINE = re.compile(r"(.*?):(\d+):\d+: (?:error|warning|note): (QOS\d+) (.*)")
"""The pattern of a gcc problem matcher."""


def parse_concise_line(line: str) -> ParsedFinding:
    match = CONCISE_LINE.fullmatch(line)
    assert match, line
    return ParsedFinding(None, int(match[2]), match[3], None)


def read_text(text: str):
    assert not any(map(is_github_command, text.split("\n")))
    pattern = r"^(?:error|warning|note) (QOS\d+).*\n  --> .*?:(\d+):\d+(?:  .*)?$"
    for rule, line in re.findall(pattern, text, re.MULTILINE):
        yield ParsedFinding(None, int(line), rule, None)


def read_concise(text: str):
    lines = text.split("\n")
    assert lines.pop() == ""
    for line in lines:
        assert not is_github_command(line)
        if not line.startswith("Not checked: "):
            yield parse_concise_line(line)


def is_github_command(line: str) -> bool:
    """Return whether the Actions runner treats the line as a command (`ActionCommand.cs`)."""
    return line.lstrip().startswith("::") or "##[" in line


def read_github(text: str):
    data = ("%0A", "\n"), ("%0D", "\r"), ("%25", "%")
    lines = text.split("\n")
    assert lines.pop() == ""
    for line in lines:
        if not line.startswith("::"):
            assert not is_github_command(line)
            yield parse_concise_line(line)
            continue
        command, message = line[2:].split("::", 1)
        name, _, encoded = command.partition(" ")
        if name in ("group", "endgroup") or encoded == "title=qoslint coverage":
            continue
        assert name in ("error", "warning", "notice")
        properties = dict(item.split("=", 1) for item in encoded.split(","))
        assert list(properties) == ["file", "line", "endLine", "col", "endColumn", "title"]
        file, title = (
            unescape(properties[key], ("%3A", ":"), ("%2C", ","), *data)
            for key in ("file", "title")
        )
        yield ParsedFinding(
            file, int(properties["line"]), title.split()[0], unescape(message, *data)
        )


def read_azure(text: str):
    data = ("%0A", "\n"), ("%0D", "\r"), ("%AZP25", "%")
    lines = text.split("\n")
    assert lines.pop() == ""
    for line in lines:
        if line.startswith("Not checked: ") and "##vso[" not in line:
            continue
        # The agent finds the first `##vso[` anywhere in the line, then the next `]`.
        assert line.index("##vso[") == 0
        command, message = line.split("]", 1)
        name, _, encoded = command.removeprefix("##vso[").partition(" ")
        assert name == "task.logissue"
        properties = dict(item.split("=", 1) for item in encoded.removesuffix(";").split(";"))
        assert list(properties) == ["type", "sourcepath", "linenumber", "columnnumber", "code"]
        file = unescape(properties["sourcepath"], ("%3B", ";"), ("%5D", "]"), *data)
        rule = properties["code"]
        yield ParsedFinding(file, int(properties["linenumber"]), rule, unescape(message, *data))


def read_gitlab(text: str):
    issues = json.loads(text)
    jsonschema.Draft202012Validator(SCHEMAS["gitlab"]).validate(issues)
    assert len({issue["fingerprint"] for issue in issues}) == len(issues)
    for issue in issues:
        rule = issue["check_name"]
        message = issue["description"].removeprefix(f"{rule}: ")
        yield ParsedFinding(
            issue["location"]["path"], issue["location"]["lines"]["begin"], rule, message
        )


def read_rdjson(text: str):
    result = json.loads(text)
    jsonschema.Draft202012Validator(SCHEMAS["rdjson"]).validate(result)
    for item in result["diagnostics"]:
        location = item["location"]
        line = location["range"]["start"]["line"]
        yield ParsedFinding(location["path"], line, item["code"]["value"], item["message"])


def read_sonar(text: str):
    document = json.loads(text)
    jsonschema.Draft202012Validator(SCHEMAS["sonar"]).validate(document)
    known = {rule["id"] for rule in document["rules"]}
    for issue in document["issues"]:
        assert issue["ruleId"] in known
        location = issue["primaryLocation"]
        line = location["textRange"]["startLine"]
        yield ParsedFinding(location["filePath"], line, issue["ruleId"], location["message"])


def read_junit(text: str):
    root = ET.fromstring(text)
    assert {element.tag for element in root.iter()} <= {
        "testsuites",
        "testsuite",
        "testcase",
        "failure",
        "error",
    }
    for parent in (root, *root.iter("testsuite")):
        for name, tag in (("tests", "testcase"), ("failures", "failure"), ("errors", "error")):
            assert int(parent.get(name)) == len([*parent.iter(tag)])
    for suite in root:
        for case in suite.iter("testcase"):
            assert case.get("classname") == suite.get("name")
            for failure in case.iter("failure"):
                parsed = parse_concise_line(failure.text.split("\n")[0])
                assert parsed.rule == case.get("name")
                yield ParsedFinding(
                    suite.get("name"), parsed.line, parsed.rule, failure.get("message")
                )


def read_checkstyle(text: str):
    root = ET.fromstring(text)
    assert root.tag == "checkstyle"
    for file in root:
        for error in file:
            assert (file.tag, error.tag, len(error)) == ("file", "error", 0)
            assert error.get("severity") in ("error", "warning", "info")
            rule = error.get("source").removeprefix("qoslint.")
            yield ParsedFinding(
                file.get("name"), int(error.get("line")), rule, error.get("message")
            )


def read_sarif(text: str):
    [run] = json.loads(text)["runs"]
    for result in run["results"]:
        [location] = result["locations"]
        physical = location["physicalLocation"]
        file = unquote(physical["artifactLocation"]["uri"], errors="surrogateescape")
        line = physical["region"]["startLine"]
        yield ParsedFinding(escape_hidden(file), line, result["ruleId"], None)


def read_json(text: str):
    for item in json.loads(text)["findings"]:
        yield ParsedFinding(item["at"]["file"], item["at"]["line"], item["rule"], item["message"])


def read_markdown(text: str):
    assert len(text) <= 65_536
    tokens = MarkdownIt("commonmark", {"linkify": False}).enable("table").parse(text)
    for token in tokens:
        if token.type == "html_block":
            tags = set(re.findall(r"<[^>]*>", token.content)) - {"<!-- qoslint -->"}
            assert {tag.strip("</>") for tag in tags} <= {"details", "summary", "pre", "code"}
    assert {token.type for token in tokens} <= {
        *("html_block", "heading_open", "heading_close", "paragraph_open", "paragraph_close"),
        *("bullet_list_open", "bullet_list_close", "list_item_open", "list_item_close"),
        *("inline", "table_open", "table_close", "thead_open", "thead_close", "tbody_open"),
        *("tbody_close", "tr_open", "tr_close", "th_open", "th_close", "td_open", "td_close"),
    }
    for token in tokens:
        plain = extract_plain_text(token) if token.type == "inline" else ""
        if match := re.fullmatch(
            r"(?:Error|Warning|Note): (.*)\n(.*):(\d+) · (QOS\d+).*", plain, re.S
        ):
            yield ParsedFinding(match[2], int(match[3]), match[4], match[1])


def extract_plain_text(inline) -> str:
    """Return the text of a paragraph, asserting that it has only our own markup and links."""
    text = raw = ""
    for child in inline.children:
        if child.type == "link_open":
            assert re.fullmatch(r"https://\S+/rules/QOS\S+\.md", child.attrs["href"])
        elif child.type == "html_inline":
            assert child.content in ("<span>", "</span>", "<br>")
            text += "\n" if child.content == "<br>" else ""
            raw += "\0"
        elif child.type == "code_inline":
            text += f"`{child.content}`"
        elif child.type not in ("link_close", "strong_open", "strong_close"):
            assert child.type in ("text", "text_special")
            text += child.content
            raw += child.content
    assert not re.search(r"@\w|[#!]\d|://|\bwww\.|:\w+:", raw), "a forge would link it"
    return text


READERS: dict[str, Callable] = {
    name.removeprefix("read_"): reader
    for name, reader in list(globals().items())
    if name.startswith("read_")
}


def test_every_format_has_a_reader():
    assert set(READERS) == set(FORMATS)


def make_span(line):
    return Span(Position(line, 1), Position(line, 2))


def make_finding(number, severity, **changes):
    """Build a finding on line `number`."""
    finding = Finding(
        f"QOS{103 + 100 * (number % 2)}",
        severity,
        f"It is number-{number:04}.",
        Location(f"apps/{number // 10}.yaml", make_span(number)),
        (f"shop/Deployment/{number}",),
    )
    return dataclasses.replace(finding, **changes)


def list_lines_and_rules(findings):
    return sorted((item.location.span.start.line, item.rule) for item in findings)


@pytest.fixture
def formats(monkeypatch):
    """Return the built-in formats and that of the example plugin."""
    monkeypatch.syspath_prepend(str(EXAMPLE_PLUGIN))
    plugin = PluginContribution("acme", reporters={"csv": "acme_qoslint.table.render"})
    return merge_contributions([call_hooks(builtin_plugin, "qoslint"), plugin]).formats


def test_built_in_and_plugin_formats_include_every_finding(report, texts, formats):
    findings = tuple(
        make_finding(number, severity)
        for severity in Severity
        for number in range(severity * 100, severity * 100 + MAX_ANNOTATIONS)
    )
    changed = replace(report, findings=findings, coverage=replace(report.coverage, unchecked=()))
    expected = {f"number-{entry.location.span.start.line:04}" for entry in findings}
    assert "csv" in formats
    for name in formats:
        printed = render_report(name, changed, texts, Style(verbosity=1), formats)
        assert set(re.findall(r"number-\d{4}", printed)) == expected, name
        if name in READERS:
            parsed = [*READERS[name](printed)]
            assert sorted((item.line, item.rule) for item in parsed) == list_lines_and_rules(
                findings
            ), name
    table = render_report("csv", changed, texts, formats=formats)
    assert len([*csv.DictReader(io.StringIO(table))]) == len(findings)


@pytest.mark.parametrize("name", READERS)
def test_clean_report_parses_without_findings(name, report, texts):
    clean = replace(report, findings=(), failed_checks=())
    assert [*READERS[name](render_report(name, clean, texts))] == []


def test_github_logs_findings_beyond_annotation_limit(report, texts):
    findings = tuple(make_finding(number, Severity.WARNING) for number in range(1, 26))
    lines = render_report("github", replace(report, findings=findings), texts).split("\n")
    assert sum(line.startswith("::warning ") for line in lines) == MAX_ANNOTATIONS
    assert "::group::15 more findings" in lines
    assert len([*read_github("\n".join(lines))]) == 25


def test_github_counts_the_unchecked_input_as_a_notice(report, texts):
    findings = tuple(make_finding(number, Severity.NOTE) for number in range(1, 26))
    lines = render_report("github", replace(report, findings=findings), texts).split("\n")
    notices = [line for line in lines if line.startswith("::notice ")]
    assert len(notices) == MAX_ANNOTATIONS
    assert notices[-1].startswith("::notice title=qoslint coverage::")


def test_markdown_shows_100_most_severe_findings(report, texts):
    notes = tuple(make_finding(number, Severity.NOTE) for number in range(1, 150))
    changed = replace(report, findings=(*notes, make_finding(150, Severity.ERROR)))
    printed = render_report("markdown", changed, texts, Style(verbosity=1))
    rows = [*read_markdown(printed)]
    assert (len(rows), rows[0].line) == (100, 150)
    assert "Shortened to fit: 50 more findings not shown here." in printed


@pytest.mark.slow
def test_markdown_always_fits_a_comment(report, texts):
    findings = tuple(
        make_finding(number, Severity.ERROR, message="<" * (3000 + number))
        for number in range(1, 100)
    )
    notices = tuple(Notice("&" * 3000) for _ in range(100))
    printed = render_report("markdown", replace(report, findings=findings, notices=notices), texts)
    rows = [*read_markdown(printed)]
    assert 5 < len(rows) < 99
    assert f"{99 - len(rows)} more findings not shown here." in printed


HOSTILE_FRAGMENTS = """
\x1b[31m \u2028 \u202e \ufffe \U0001f600 é a 1 q0 Q ; : , = %
:: ::error:: ::error::x ::stop-commands::x ##[error] ##[set-output=x]y ##vso[task.complete] ##
##teamcity[x] %0A %0D %25 %3A %AZP25 %5D ] [ [x](http://y) ![x](y) <https://x> http://x
:smile: !1
www.example.com ]]> <![CDATA[ <script> </pre> </details> <!-- --> -- & &amp; &#64; | \\ ` ``` ~~~
* ** _ # @user #1 $ ! " ' - + 1. > {{x}} / .. ./
"""
HOSTILE = st.lists(
    st.sampled_from(
        [*HOSTILE_FRAGMENTS.split(), *(" \n\r\t\0\udc80\ud83d"), "\r\n", "\u00a0", "\\|"]
    ),
    min_size=1,
    max_size=8,
).map("".join)
NON_BLANK = HOSTILE.filter(lambda text: text.strip())
# Paths are relative, and their only lone surrogates come from surrogateescape.
FILES = NON_BLANK.filter(lambda text: "\ud83d" not in text and not text.startswith(("/", "./")))


@pytest.mark.parametrize("name", READERS)
@given(file=FILES, message=NON_BLANK, other=HOSTILE)
@example(file="`a`", message="`b`", other="`c`")
@pytest.mark.slow
def test_hostile_text_cannot_break_format(name, report, texts, file, message, other):
    related = (RelatedLocation(Location(file, make_span(7)), other),)
    findings = tuple(
        make_finding(
            line,
            severity,
            message=message,
            location=Location(file, make_span(line)),
            objects=(other, message),
            related=related,
        )
        for line, severity in ((3, Severity.ERROR), (5, Severity.NOTE))
    )
    changed = replace(
        report,
        findings=findings,
        rules=tuple(replace(item, name=other, summary=other, help=other) for item in report.rules),
        notices=(Notice(other, file, 1), Notice(message)),
        failed_checks=(other,),
        overview=ChangeOverview(
            (PodChange(file, (other,), (message, other), (other, message)),),
            {other: file},
            UncomparedInput((file,), (other,)),
            {other: message},
        ),
    )
    printed = render_report(name, changed, texts)
    printed.encode("utf-8")
    if name in ("text", "concise"):
        # A file name can mimic the rest of its line, but cannot inject a command or a line.
        assert not any(map(is_github_command, printed.split("\n")))
        assert name == "text" or printed.count("\n") == len(findings) + len(
            report.coverage.unchecked
        )
        return
    parsed = [*READERS[name](printed)]
    assert sorted((item.line, item.rule) for item in parsed) == list_lines_and_rules(findings)
    # Table cells lose surrounding whitespace.
    for entry in parsed:
        assert entry.file is None or entry.file.strip() == escape_hidden(file).strip()
        assert entry.message is None or entry.message.strip().startswith(
            escape_hidden(message).strip()
        )
