"""Wrapping, truncation and escaping of terminal output."""

import pytest
from rich.cells import cell_len
from rich.padding import Padding

from qoslint.core.style import Style
from qoslint.output.console import Column, Table, join, render, styled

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
    assert "shop/a-rather-long-name     0  no memory lim…\n" in render([TABLE], terminal(45))


@pytest.mark.parametrize("width", [10, 30, 62, 63])
def test_rows_never_wrap(width: int) -> None:
    lines = render([TABLE], terminal(width)).splitlines()
    assert len(lines) == 3
    assert max(map(cell_len, lines)) == width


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
