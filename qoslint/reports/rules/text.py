"""Output of `qoslint rules` and `qoslint explain RULE`."""

import json
import re
from collections.abc import Iterable
from typing import Annotated, Final, Literal, NotRequired, TypedDict

from rich.markdown import Markdown

from qoslint.config.rule_pages import RulePage, split_details
from qoslint.core.escaping import escape_hidden_multiline
from qoslint.core.style import Style
from qoslint.reports.common.console import Block, Cell, Column, Role, Table, join, render, styled
from qoslint.reports.common.documents import Choices
from qoslint.reports.common.links import resolve_links

SCHEMA_VERSION: Final = 1
"""Incremented on incompatible changes."""

_EXAMPLES_HEADING = re.compile(r"\n## Examples?\n\n")
_WEB_LINK = re.compile(r"\[(?P<label>[^\[\]]+)\]\((?P<url>https://[^()\s]+)\)")
_TITLE = re.compile(r"\A\s*# .*")
_HEADING = re.compile(r"(?m)^#+ (.*)")
_CODE_BLOCK = re.compile(r"(?ms)^```(.*?)^```$")
_MIN_WIDTH_FOR_SUMMARY = 110
_SEVERITY_ROLES: dict[str, Role] = {"error": "error", "warning": "warning", "note": "note"}


class RuleJson(TypedDict):
    """A rule's metadata. `text` is its page in Markdown."""

    code: str
    name: str
    severity: Annotated[str, Choices("error", "warning", "note")]
    preset: Annotated[str, Choices("default", "pedantic", "opt-in")]
    """The smallest preset that enables the rule."""
    confidence: str
    summary: str
    cites: list[str]
    """Sources in Kubernetes, or incidents."""
    text: NotRequired[str]
    """The page in Markdown, without its front matter."""


class RulesDocument(TypedDict):
    """The result of `qoslint rules` and `qoslint explain RULE`."""

    schemaVersion: Literal[1]
    rules: list[RuleJson]
    """Sorted by code."""


def build_rules_document(pages: Iterable[RulePage]) -> RulesDocument:
    """Build the rule list described by `schemas/rules.schema.json`."""
    return {"schemaVersion": SCHEMA_VERSION, "rules": [_serialize_rule(page) for page in pages]}


def build_rule_page_document(page: RulePage) -> RulesDocument:
    """Build a rule list with a single rule, including the text of its page."""
    text = resolve_links(page.code, format_rule_markdown(page))
    return {"schemaVersion": SCHEMA_VERSION, "rules": [{**_serialize_rule(page), "text": text}]}


def format_rule_markdown(page: RulePage) -> str:
    """Return the text of a page, with the options from its front matter before the examples."""
    if not page.options:
        return page.text
    section = (
        f"\n## Options\n\nSet these under `rules.options.{page.code}` in the configuration.\n\n"
    )
    for name, option in page.options.items():
        values = ", ".join(f"`{choice}`" for choice in option.choices) or option.type
        default = "unset" if option.default is None else f"`{json.dumps(option.default)}`"
        section += f"- `{name}` ({values}): {option.description} Default: {default}.\n"
    heading = _EXAMPLES_HEADING.search(page.text)
    offset = heading.start() if heading else len(page.text)
    return page.text[:offset] + section + page.text[offset:]


def add_marker_legend(code: str, text: str) -> str:
    """Explain the markers of the examples, above the first example in the text of a page."""
    legend = f"`# ~ {code}` marks the reported line.\n\n"
    return _EXAMPLES_HEADING.sub(lambda heading: heading[0] + legend, text, count=1)


def _serialize_rule(page: RulePage) -> RuleJson:
    return {
        "code": page.code,
        "name": page.name,
        "severity": str(page.severity),
        "preset": page.preset,
        "confidence": page.confidence,
        "summary": page.summary,
        "cites": list(page.cites),
    }


def render_rule_table(document: RulesDocument, style: Style) -> str:
    """Render one row per rule. A narrow terminal gets the summaries only if verbose."""
    rules = document["rules"]
    if style.verbosity > 0:
        lines = []
        for rule in rules:
            lines += [_format_heading(rule), f"  {rule['summary']}"]
        return render(lines, style)
    has_room = not style.is_terminal or style.width >= _MIN_WIDTH_FOR_SUMMARY
    columns: list[Column | str] = [
        "CODE",
        "NAME",
        "SEVERITY",
        "PRESET",
        Column("SUMMARY" if has_room else "", shrink=1),
    ]
    rows = [
        (
            rule["code"],
            rule["name"],
            _format_severity(rule),
            rule["preset"],
            rule["summary"] if has_room else "",
        )
        for rule in rules
    ]
    footer = (
        "",
        "Enable more rules with --preset pedantic or --extend CODE.",
        "Full summaries: -v. Documentation: qoslint explain CODE",
    )
    table = Table(columns, rows)
    if style.verbosity == 0:
        return render([table, *footer], style)
    return render([table], style)


def render_rule_page(document: RulesDocument, style: Style) -> str:
    """Render the page of the document's only rule, with its details only if verbose."""
    (rule,) = document["rules"]
    text = add_marker_legend(rule["code"], _TITLE.sub("", rule["text"]))
    short, details = split_details(text)
    blocks: list[Block] = [_format_heading(rule), rule["summary"]]
    if details and style.verbosity <= 0:
        blocks += [*_format_markdown(short), "", "Add -v for the details and more examples."]
        return render(blocks, style)
    blocks += _format_markdown(text)
    if rule["cites"]:
        blocks += ["", styled("Sources", "strong"), *(f"  - {cite}" for cite in rule["cites"])]
    return render(blocks, style)


def _format_markdown(text: str) -> list[Block]:
    """Format prose and code, and list the links after them, where no line break cuts a URL."""
    blocks: list[Block] = []
    numbers: dict[str, int] = {}

    def number_link(link: re.Match[str]) -> str:
        number = numbers.setdefault(link["url"], len(numbers) + 1)
        return f"{link['label']} [{number}]"

    # Code bypasses Markdown, which would wrap it and drop the file names.
    for index, part in enumerate(_CODE_BLOCK.split(escape_hidden_multiline(text))):
        if index % 2:
            info, *lines = part.splitlines()
            titles = [f"# {title}" for title in re.findall('title="([^"]*)"', info)]
            blocks += ["", *(join(f"    {line}", wrap=False) for line in (*titles, *lines))]
        elif part.strip():
            prose = _WEB_LINK.sub(number_link, _HEADING.sub(r"**\1**\n", part))
            blocks += ["", Markdown(prose, hyperlinks=False)]
    if numbers:
        blocks += ["", *(join(f"[{number}] {url}", wrap=False) for url, number in numbers.items())]
    return blocks


def _format_heading(rule: RuleJson) -> Cell:
    return join(
        styled(f"{rule['code']} {rule['name']}", "strong"),
        ": ",
        _format_severity(rule),
        f", preset {rule['preset']}, confidence {rule['confidence']}",
    )


def _format_severity(rule: RuleJson) -> Cell:
    return styled(rule["severity"], _SEVERITY_ROLES[rule["severity"]])
