import time

import pytest
from rich.cells import cell_len

from qoslint.core.span import Position, Span
from qoslint.reports.check.text import build_excerpt
from qoslint.source.masking.excerpts import MaskedLine


def underline(line, first, last, max_width=40, last_line=1):
    span = Span(Position(1, first), Position(last_line, last))
    excerpt = build_excerpt(MaskedLine(line), span, max_width)
    assert cell_len(excerpt.text) <= max_width
    return excerpt.text, excerpt.text[excerpt.indent : excerpt.indent + excerpt.carets]


def test_carets_underline_span():
    assert underline("  memory: 2Gi", 11, 14) == ("  memory: 2Gi", "2Gi")


def test_a_tab_before_the_span_takes_four_columns():
    assert underline("\tmemory: 2Gi", 10, 13) == ("    memory: 2Gi", "2Gi")


def test_wide_characters_before_the_span_take_two_columns():
    excerpt = build_excerpt(MaskedLine("名前: 2Gi"), Span(Position(1, 5), Position(1, 8)), 40)
    assert (excerpt.indent, excerpt.carets) == (6, 3)


def test_an_escaped_character_in_the_span_has_a_caret_for_each_column():
    assert underline("a: \x1bx", 4, 6) == (r"a: \x1bx", r"\x1bx")


def test_multiline_span_is_underlined_to_end_of_first_line():
    assert underline("  resources:  # here  ", 3, 1, last_line=9)[1] == "resources:  # here"


def test_an_empty_span_has_one_caret():
    assert underline("memory: 2Gi", 9, 9)[1] == "2"


def test_span_past_line_end_has_one_caret():
    excerpt = build_excerpt(MaskedLine("abc"), Span(Position(1, 99), Position(1, 120)), 40)
    assert (excerpt.indent, excerpt.carets) == (3, 1)


@pytest.mark.parametrize("before", [0, 10, 39, 40, 41, 500])
def test_long_line_is_clipped_around_span(before):
    line = "a" * before + "SPAN" + "b" * 500
    text, marked = underline(line, before + 1, before + 5)
    assert marked == "SPAN"
    assert text.endswith("b…")
    assert text.startswith("…") == (before >= 39)


def test_overlong_span_is_shown_from_start():
    text, marked = underline("key: " + "v" * 100, 6, 106)
    assert text == "key: " + "v" * 34 + "…"
    assert marked == "v" * 34


def test_exactly_fitting_line_is_not_clipped():
    line = "x" * 40
    assert underline(line, 40, 41) == (line, "x")


def test_wide_characters_are_clipped_to_width():
    line = "日" * 300
    excerpt = build_excerpt(MaskedLine(line), Span(Position(1, 150), Position(1, 151)), 40)
    assert cell_len(excerpt.text) <= 40
    assert excerpt.carets == 2


def test_huge_line_is_clipped_quickly():
    line = "\x1b" * 10_000_000
    started = time.process_time()
    underline(line, 5_000_000, 5_000_003)
    assert time.process_time() - started < 1
