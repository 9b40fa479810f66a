"""YAML and JSON loading behavior that the Kubernetes test vectors do not cover."""

import pytest

from qoslint.core.span import Position
from qoslint.source.syntax.loader import YamlError, create_python_parser, load_document, load_events


def load_value(text):
    return load_document(text).value


def load_warnings(text):
    return [(warning.position, warning.message) for warning in load_document(text).warnings]


def load_error(text):
    with pytest.raises(YamlError) as caught:
        load_document(text)
    return caught.value.message, caught.value.position


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("{image: nginx:1.25}", {"image": "nginx:1.25"}),
        ("[a:1, http://x:80/y]", ["a:1", "http://x:80/y"]),
        ('{"a":b:c, d: !!str 5, e: "x:y"}', {"a": "b:c", "d": "5", "e": "x:y"}),
        ("a: {b: c:d}\ne: |\n  f:g\n# h:i\n", {"a": {"b": "c:d"}, "e": "f:g\n"}),
        ("{a: &x b:c, d: *x}", {"a": "b:c", "d": "b:c"}),
    ],
)
def test_plain_flow_scalar_may_contain_colon(text, expected):
    assert load_value(text) == expected


def test_overridden_infinity_is_accepted():
    assert load_value("a: .inf\na: 1\n") == {"a": 1}


def test_infinity_is_rejected():
    assert load_error("a:\n  b: .inf\n") == (
        "NaN and infinity are not valid in JSON",
        Position(2, 6),
    )


@pytest.mark.parametrize(
    ("key", "expected"),
    [
        ("1e6", "1e+06"),
        ("123456.5", "123456.5"),
        ("1234567.5", "1.2345675e+06"),
        ("0.0001", "0.0001"),
        ("0.00001", "1e-05"),
        ("-0.0", "-0"),
        ("-1.5e-7", "-1.5e-07"),
        ("9223372036854775807", "9223372036854775807"),
    ],
)
def test_numeric_key_is_formatted_like_go(key, expected):
    assert load_value(f"{key}: x") == {expected: "x"}


def test_key_above_int64_is_rejected():
    message, _ = load_error("9223372036854775808: x")
    assert message == "the key 9223372036854775808 is out of range"


def test_colliding_keys_of_different_types_warn():
    assert load_warnings('1: a\n"1": b\n') == [
        (Position(2, 1), 'key "1" appears with two types; the result is undefined')
    ]


def test_equal_keys_with_different_spelling_are_duplicates():
    assert load_warnings("yes: a\non: b\n0x10: c\n16: d\n") == [
        (Position(2, 1), 'key "true" already set in map'),
        (Position(4, 1), 'key "16" already set in map'),
    ]


def test_invalid_utf8_binary_gets_one_replacement_per_byte():
    assert load_value("a: !!binary 4oLi\n") == {"a": "\ufffd\ufffd\ufffd"}


@pytest.mark.parametrize("text", ["2001-12-14", "2001-1-1T1:2:3Z", "2001-12-14 21:59:43.10"])
def test_timestamp_remains_string(text):
    assert load_value(f"a: !!timestamp {text}\n") == {"a": text}


@pytest.mark.parametrize("text", ["x", "2001-13-14", "2001-12-14 25:00:00", "5"])
def test_invalid_timestamp_is_rejected(text):
    assert load_error(f"a: !!timestamp {text}\n")[0].endswith("as a !!timestamp")


def test_trailing_content_warns():
    assert load_warnings("{a: 1}\nb: 2\n") == [
        (Position(2, 1), "content after the end of the document is ignored")
    ]


def test_alias_shares_anchored_value():
    data = load_value("a: &x {b: 1}\nc: *x\n")
    assert data["a"] is data["c"]


def test_redefined_anchor_uses_last_value():
    assert load_value("a: &x 1\nb: &x 2\nc: *x\n") == {"a": 1, "b": 2, "c": 2}


class TestPositions:
    def test_tab_indentation_is_reported(self):
        assert load_error("a:\n\tb: 1\n") == (
            "tabs are not allowed in YAML indentation",
            Position(2, 1),
        )

    @pytest.mark.parametrize(("character", "name"), [("\x01", "U+0001"), ("\ud800", "U+D800")])
    def test_forbidden_character_is_reported(self, character, name):
        message = f"the character {name} is not allowed in YAML"
        assert load_error(f"a: x\nb: {character}\n") == (message, Position(2, 4))

    def test_unterminated_string_is_reported_at_its_start(self):
        assert load_error('a: 1\nb: "x\nc: 2\n')[1] == Position(2, 4)

    def test_position_is_within_text(self):
        assert load_error("a: [1, 2\n\n\n")[1] == Position(1, 4)

    def test_line_numbers_match_editors(self):
        assert load_error('a: "x\u2028y"\r\nb: c: d\r\n')[1] == Position(2, 5)

    def test_columns_are_code_points(self):
        assert load_error('a: "😀": c\n')[1] == Position(1, 7)

    def test_unknown_anchor_is_reported(self):
        assert load_error("a: 1\nb: *x\n") == ("unknown anchor 'x' referenced", Position(2, 4))


class TestJson:
    def test_tabs_indent_json(self):
        assert load_value('{\n\t"a": [\n\t\t1\n\t]\n}\n') == {"a": [1]}

    def test_escaped_surrogates_are_read(self):
        assert load_value(r'{"a": "\ud83d\ude00"}') == {"a": "😀"}

    def test_half_a_surrogate_pair_is_replaced_as_go_does(self):
        assert load_value(r'{"a": "\ud83d x \ude00", "b": "\\ud83d"}') == {
            "a": "\ufffd x \ufffd",
            "b": r"\ud83d",
        }

    def test_duplicate_key_warns_and_last_wins(self):
        text = '{"a": 1,\n "b": "\\ud83d\\ude00",\n "a": 2}'
        assert load_value(text) == {"a": 2, "b": "😀"}
        assert load_warnings(text) == [(Position(3, 2), 'key "a" already set in map')]

    def test_number_ranges_match_go(self):
        assert load_value('{"a": 18446744073709551615, "b": 18446744073709551616}') == {
            "a": 18446744073709551615,
            "b": 18446744073709552000.0,
        }

    def test_invalid_json_falls_back_to_yaml(self):
        assert load_value("{a: NaN, b: yes}") == {"a": "NaN", "b": True}


class TestLimits:
    def test_depth_200_is_read(self):
        assert load_document("[" * 200 + "]" * 200).value

    @pytest.mark.parametrize("text", ["[" * 201 + "1" + "]" * 201, "- " * 201 + "x"])
    def test_depth_201_is_rejected(self, text):
        assert load_error(text)[0] == "nested deeper than 200 levels"

    def test_aliases_add_to_the_depth(self):
        nested = "[" * 120
        text = f"a: &a {nested}{']' * 120}\nb: &b {nested}*a{']' * 120}\n"
        assert load_error(text)[0] == "nested deeper than 200 levels"

    def test_aliases_may_multiply_a_small_document(self):
        text = "a: &a [1, 2, 3]\nb: [" + ", ".join(["*a"] * 100) + "]\n"
        assert len(load_value(text)["b"]) == 100

    def test_excessive_aliasing_is_rejected(self):
        items = ", ".join("x" * 200)
        text = f"a: &a [{items}]\nb: [" + ", ".join(["*a"] * 2000) + "]\n" + "#" * 400_000
        assert load_error(text)[0] == "document contains excessive aliasing"


def test_python_parser_matches_c_parser(monkeypatch):
    """For platforms without the C library."""
    text = "a: &x [1, 'b', \"c\"]\nd: {e: *x}\nf: |\n  g\n<<: {h: !!str 1}\n"
    fast = load_events(text)
    monkeypatch.setattr("qoslint.source.syntax.loader.CParser", None)
    assert load_events(text) == fast
    assert create_python_parser(text)() is not None
