import pytest

from qoslint.core.escaping import escape_hidden, sanitize_text


@pytest.mark.parametrize(
    ("text", "escaped"),
    [
        ("plain", "plain"),
        ("日本 é", "日本 é"),
        ("\x1b[31m", r"\x1b[31m"),
        ("a\nb\tc\r", r"a\nb\tc\r"),
        ("\x9b2J", r"\x9b2J"),
        ("\u202eevil\u2066", r"\u202eevil\u2066"),
        ("\u200b\ufeff\u2028", r"\u200b\ufeff\u2028"),
        ("\udc80", r"\x80"),
        ("\ud800", r"\ud800"),
        ("\U000e0041", r"\U000e0041"),
    ],
)
def test_hidden_characters_are_written_as_escapes(text, escaped):
    assert escape_hidden(text) == escaped


def test_short_text_is_not_truncated():
    assert sanitize_text("a\x1b" * 300) == escape_hidden("a\x1b" * 300)
    assert sanitize_text("a" * 2000) == "a" * 2000


@pytest.mark.parametrize("text", ["a" * 2001, "\x1b" * 501, "a" * 4_000_000])
def test_long_text_is_truncated_with_ellipsis(text):
    escaped = sanitize_text(text)
    assert len(escaped) == 2000
    assert escaped.endswith("…")
