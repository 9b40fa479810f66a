import pytest

from qoslint.core.results.findings import Location
from qoslint.core.span import Position, Span
from qoslint.reports.check.findings import (
    clip_to_first_line,
    make_line_lookup,
    to_utf8_column,
    to_utf16_offset,
)

LINES = make_line_lookup({"a.yaml": "é𐐀b: x  \r\nsecond: y\n"}.get)


def make_location(start, end):
    return Location("a.yaml", Span(Position(*start), Position(*end)))


def test_utf8_column_counts_bytes():
    columns = [to_utf8_column(Position(1, column), LINES("a.yaml")) for column in (1, 2, 3, 4)]
    assert columns == [1, 3, 7, 8]


def test_utf16_offset_is_zero_based_and_counts_surrogates():
    offsets = [to_utf16_offset(Position(1, column), LINES("a.yaml")) for column in (1, 2, 3, 4)]
    assert offsets == [0, 1, 3, 4]


@pytest.mark.parametrize("file", ["a.yaml", "gone.yaml"])
def test_position_past_line_end_has_no_column(file):
    lines = LINES(file)
    assert to_utf8_column(Position(2, 11), lines) is None
    assert to_utf16_offset(Position(2, 11), lines) is None


def test_multiline_span_is_clipped_to_first_line():
    assert (
        clip_to_first_line(make_location((1, 3), (2, 4)), LINES)
        == make_location((1, 3), (1, 7)).span
    )


def test_single_line_span_is_unchanged():
    location = make_location((2, 1), (2, 7))
    assert clip_to_first_line(location, LINES) == location.span


def test_span_in_missing_file_is_unchanged():
    location = Location("gone.yaml", make_location((1, 3), (2, 4)).span)
    assert clip_to_first_line(location, LINES) == location.span
