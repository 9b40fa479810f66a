"""Output of `qoslint rules` and `qoslint explain RULE`."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence

from qoslint.core.findings import Severity
from qoslint.core.schema import Json
from qoslint.engine.rule_pages import RulePage
from qoslint.output.escaping import display_width, escape_hidden
from qoslint.output.prose import sanitize_document, wrap_lines
from qoslint.output.style import Style

SCHEMA_VERSION = 1
"""Incremented on incompatible changes."""

_COLUMNS = ("code", "name", "severity", "preset", "confidence", "summary")
_COLUMN_GAP = "  "
_EXAMPLES_HEADING = "\n## Examples\n\n"
_LIST_ITEM = re.compile(r"(?:[-*]|[0-9]{1,2}[.])[ ]")


def build_rules_document(pages: Iterable[RulePage]) -> Json:
    """Build the rule list described by `schemas/rules.schema.json`."""
    return {"schemaVersion": SCHEMA_VERSION, "rules": [_serialize_rule(page) for page in pages]}


def build_rule_page_document(page: RulePage) -> Json:
    """Build a rule list with a single rule, including the text of its page."""
    return {
        "schemaVersion": SCHEMA_VERSION,
        "rules": [{**_serialize_rule(page), "text": page.text}],
    }


def _serialize_rule(page: RulePage) -> Json:
    return {
        "code": page.code,
        "name": page.name,
        "severity": str(page.severity),
        "preset": page.preset,
        "confidence": page.confidence,
        "summary": page.summary,
        "cites": list(page.cites),
    }


def render_rule_table(document: Json, style: Style) -> str:
    """Render the rules as a table, followed by a note on presets."""
    return "\n".join(_format_table(sanitize_document(document)["rules"], style)) + "\n"


def _format_table(rules: Sequence[Json], style: Style) -> Iterator[str]:
    palette = style.palette
    rows = [_COLUMNS, *(tuple(rule[column] for column in _COLUMNS) for rule in rules)]
    widths = [max(map(display_width, column)) for column in zip(*rows, strict=True)]
    for number, row in enumerate(rows):
        cells = [
            cell + " " * (size - display_width(cell))
            for cell, size in zip(row, widths, strict=True)
        ]
        if number == 0:
            yield palette.paint(palette.strong, _COLUMN_GAP.join(cells).rstrip())
            continue
        cells[2] = palette.paint(palette.get_severity_color(Severity[row[2].upper()]), cells[2])
        cells[3] = palette.paint(palette.good if row[3] == "default" else palette.faint, cells[3])
        yield _COLUMN_GAP.join(cells).rstrip()
    yield ""
    yield (
        "A run checks the rules of preset default; --preset pedantic and --preset strict add "
        "more, opt-in rules"
    )
    yield "run when they are selected. `qoslint explain CODE` prints a rule's page."


def render_rule_page(document: Json, style: Style) -> str:
    """Render the page of the document's only rule for a terminal."""
    (rule,) = document["rules"]
    return "\n".join(_format_page(rule, style)) + "\n"


def _format_page(rule: Json, style: Style) -> Iterator[str]:
    palette = style.palette
    severity = Severity[rule["severity"].upper()]
    name = palette.paint(palette.strong, escape_hidden(f"{rule['code']} {rule['name']}"))
    yield (
        f"{name}: {palette.paint(palette.get_severity_color(severity), rule['severity'])}, "
        f"preset {escape_hidden(rule['preset'])}, confidence {escape_hidden(rule['confidence'])}"
    )
    yield ""
    yield from _format_markdown(_insert_marker_legend(rule["text"], rule["code"]), style)
    if rule["cites"]:
        yield ""
        yield palette.paint(palette.strong, "Kubernetes source")
        yield ""
        yield from (f"  {escape_hidden(citation)}" for citation in rule["cites"])


def _insert_marker_legend(text: str, code: str) -> str:
    legend = f"`# ~ {code}` marks the line where the finding stands."
    return text.replace(_EXAMPLES_HEADING, f"{_EXAMPLES_HEADING}{legend}\n\n", 1)


def _format_markdown(text: str, style: Style) -> Iterator[str]:
    """Convert Markdown headings, paragraphs, lists and code blocks to terminal lines."""
    palette = style.palette
    paragraph: list[str] = []
    in_fence = False
    for line in [*map(escape_hidden, text.strip().splitlines()), ""]:
        is_fence = line.startswith("```")
        if not in_fence and (not line or is_fence or line[0] in "#|" or _LIST_ITEM.match(line)):
            yield from wrap_lines([" ".join(paragraph)] if paragraph else [], style.width)
            paragraph = []
        if is_fence:
            in_fence = not in_fence
            title = re.search('title="([^"]*)"', line)
            if in_fence and title:
                yield palette.paint(palette.faint, f"    # {title[1]}")
        elif in_fence:
            yield palette.paint(palette.faint, f"    {line}".rstrip())
        elif line.startswith("#"):
            yield palette.paint(palette.strong, line.lstrip("# "))
        elif not line or line.startswith("|"):
            yield line
        else:
            paragraph.append(line.strip())
