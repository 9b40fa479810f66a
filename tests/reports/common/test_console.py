"""Wrapping, truncation and escaping of terminal output."""

import json

import pytest
from rich.cells import cell_len
from rich.padding import Padding

from qoslint.core.style import Style
from qoslint.reports.common.console import Column, Table, join, render, styled
from qoslint.source.document import load_yaml

TABLE = Table(
    ["WORKLOAD", Column("PRIO", "right"), Column("REASON", shrink=1)],
    [["shop/a-rather-long-name", "0", "no memory limit in any container"], ["日本", "1000", ""]],
)


def terminal(width: int) -> Style:
    return Style(width=width, is_terminal=True)


def test_piped_output_is_neither_wrapped_nor_truncated() -> None:
    assert render(["one two three four five", "", TABLE], Style(width=20)).splitlines() == [
        "one two three four five",
        "",
        "WORKLOAD                 PRIO  REASON",
        "shop/a-rather-long-name     0  no memory limit in any container",
        "日本                     1000",
    ]


def test_low_value_column_is_shortened_first() -> None:
    assert "shop/a-rather-long-name     0  no memory…\n" in render([TABLE], terminal(45))


@pytest.mark.parametrize("width", [10, 30, 62, 63])
def test_rows_never_wrap(width: int) -> None:
    lines = render([TABLE], terminal(width)).splitlines()
    assert len(lines) == 3
    assert max(map(cell_len, lines)) <= width


def test_prose_wraps_at_words_with_a_hanging_indent() -> None:
    line = "  - one two three four five"
    assert render([line], terminal(20)) == "  - one two three\n    four five\n"
    assert render([join(line, wrap=False)], terminal(20)) == f"{line}\n"


@pytest.mark.parametrize(
    "copied", ["`qoslint check web -f values.yaml`", "deploy/charts/web/values.yaml"]
)
def test_commands_and_paths_are_never_broken(copied: str) -> None:
    assert render([f"  help: Use {copied} now."], terminal(24)).splitlines() == [
        "  help: Use",
        f"        {copied}",
        "        now.",
    ]


def test_setting_is_broken_only_if_it_fits_on_no_line() -> None:
    short = "`kinds: [{groups: [example.com], kinds: [Gateway]}]`"
    assert f"        {short}." in render([f"  help: {'word ' * 8}{short}."], terminal(80))
    setting = {"context": [f"platform/namespaces/team-{number}.yaml" for number in range(4)]}
    text = render([f"  help: Add `context: {json.dumps(setting['context'])}`."], terminal(80))
    assert max(map(len, text.splitlines())) <= 80
    assert load_yaml(text.split("`")[1]) == setting


def test_long_piped_prose_is_broken_between_clauses() -> None:
    clauses = [
        f"  help: Check {'all ' * 25}(first; second);",
        f"run `kubectl get pods; qoslint check {'apps ' * 10}-`,",
        f"or pass `--exclude {'x' * 80}`. (staging and production)",
    ]
    lines = render([" ".join(clauses)], Style()).splitlines()
    assert lines == [clauses[0], *(f"        {clause}" for clause in clauses[1:])]


def test_last_column_can_continue_on_the_next_lines() -> None:
    table = Table(
        ["POD", Column("REASON", shrink=1, wraps=True)], [["a", "no memory limit at all"]]
    )
    assert render([table], terminal(20)) == "POD  REASON\na    no memory limit\n     at all\n"


def test_text_is_escaped_and_never_markup() -> None:
    name = "[red]:smile:\x1b[2J\n"
    text = render([name, join(name), Table([""], [[name]])], Style(has_color=True))
    assert text == "[red]:smile:\\x1b[2J\\n\n" * 3


def test_color_follows_the_style() -> None:
    line = join(styled("error", "error"), " text")
    assert render([line], Style(has_color=True)) == "\x1b[1;31merror\x1b[0m text\n"
    assert render([line], Style()) == "error text\n"


def test_rich_renderables_have_no_trailing_spaces() -> None:
    assert render([Padding("text", (0, 2))], Style()) == "  text\n"
