"""Property test: edits of random documents are exact and preserve comments."""

import copy
import json

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from qoslint.source.document import load_yaml
from qoslint.source.edit.changes import NewValue, is_json_equal
from tests.source.builders import parse_last_document

pytestmark = pytest.mark.slow

KEYS = st.one_of(
    st.sampled_from(["cpu", "memory", "a b", "on", "é", "x/y", "1"]), st.text(max_size=3)
)
WORDS = ["500m", "1", "null", "a: b", "# c", "", "it's", '"', "1e3", "-"]
SCALARS = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(-9, 2**40),
    st.sampled_from(WORDS),
    st.text(max_size=5),
)
VALUES = st.recursive(
    SCALARS,
    lambda inner: st.one_of(st.lists(inner, max_size=3), st.dictionaries(KEYS, inner, max_size=3)),
    max_leaves=10,
)
SMALL_VALUES = st.recursive(
    SCALARS, lambda inner: st.dictionaries(KEYS, inner, max_size=2), max_leaves=4
)


COMMENT = "#~c~"


class RandomStyleWriter:
    """A YAML writer that picks a random style for each line."""

    def __init__(self, rng, step):
        self.rng, self.step = rng, step

    def format_scalar(self, value):
        text = json.dumps(value, ensure_ascii=not str(value).isprintable())
        if not isinstance(value, str) or not value.isprintable():
            return text if not isinstance(value, str) or value.isascii() else json.dumps("x")
        options = [text, "'" + value.replace("'", "''") + "'"]
        if (
            value.isalnum()
            and value.isascii()
            and len(value) > 1
            and is_json_equal(load_yaml(value), value)
        ):
            options.append(value)
        return self.rng.choice(options)

    def format_flow(self, value):
        gap = self.rng.choice(["", " "])
        if isinstance(value, dict):
            inner = f",{gap or ' '}".join(
                f"{self.format_scalar(k)}: {self.format_flow(v)}" for k, v in value.items()
            )
            return f"{{{gap}{inner}{gap}}}"
        if isinstance(value, list):
            return f"[{gap}{', '.join(map(self.format_flow, value))}{gap}]"
        return self.format_scalar(value)

    def format_block(self, value):
        """Return block-style lines, or None to use flow style."""
        if not isinstance(value, dict | list) or not value or self.rng.random() < 0.2:
            return None
        return [
            line
            for item in (value.items() if isinstance(value, dict) else value)
            for line in (
                self.format_entry(*item) if isinstance(value, dict) else self.format_item(item)
            )
        ]

    def choose_comment(self):
        return self.rng.choice(["", "", f"  {COMMENT}", f" {COMMENT}"])

    def format_entry(self, key, value):
        between = self.rng.choice([[], [], [COMMENT], [""]])
        lines = self.format_block(value)
        if lines is None:
            text = (
                "" if value is None and self.rng.random() < 0.5 else f" {self.format_flow(value)}"
            )
            return [*between, f"{self.format_scalar(key)}:{text}{self.choose_comment()}"]
        step = 0 if isinstance(value, list) and self.rng.random() < 0.5 else self.step
        return [
            *between,
            f"{self.format_scalar(key)}:{self.choose_comment()}",
            *(" " * step + line for line in lines),
        ]

    def format_item(self, value):
        lines = self.format_block(value)
        if lines is None:
            return [f"- {self.format_flow(value)}{self.choose_comment()}"]
        if isinstance(value, list) or lines[0][:1] in ("", "#"):
            return ["-", *(f"  {line}" for line in lines)]
        dash = "-" + " " * self.rng.randint(1, 3)
        return [dash + lines[0], *(" " * len(dash) + line for line in lines[1:])]


def iter_paths(value, path=()):
    yield path, value
    if isinstance(value, dict | list):
        for step, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from iter_paths(inner, (*path, step))


def copy_with_value(value, path, new):
    """Return a copy with the field set and missing parents created, or None if impossible."""
    wrapper = {"": copy.deepcopy(value)}
    parent, last = wrapper, ""
    for step in path:
        if parent[last] is None if isinstance(parent, list) else parent.get(last) is None:
            parent[last] = {}
        parent, last = parent[last], step
        if isinstance(parent, dict) != isinstance(step, str) or not isinstance(parent, dict | list):
            return None
        if isinstance(parent, list) and step >= len(parent):
            return None
    parent[last] = new
    return wrapper[""]


def get_value(value, path):
    for step in path:
        value = value.get(step) if isinstance(value, dict) else value and value[step]
    return value


def is_printable(value):
    if isinstance(value, list):
        return all(map(is_printable, value))
    if isinstance(value, dict):
        return all(key.isprintable() and is_printable(item) for key, item in value.items())
    return str(value).isprintable()


@settings(max_examples=600, deadline=None)
@given(
    st.dictionaries(KEYS, VALUES, min_size=1, max_size=4),
    st.randoms(use_true_random=False),
    st.sampled_from([2, 4]),
    st.sampled_from(["\n", "\r\n", "\r"]),
    SMALL_VALUES,
    KEYS,
)
def test_edit_makes_exactly_the_requested_change(apply_edits, value, rng, step, line_end, new, key):
    writer = RandomStyleWriter(rng, step)
    lines = writer.format_block(value) or [writer.format_flow(value)]
    text = line_end.join(["first: 1", "---", *lines, ""])
    document = parse_last_document(text)
    before = document.data
    path, old = rng.choice(list(iter_paths(before))[1:])
    if isinstance(old, dict | type(None)) and rng.random() < 0.7:
        path = (*path, key, *(["inner"] if rng.random() < 0.3 else []))
    after = apply_edits(text, (path, NewValue(new)))
    expected = copy_with_value(before, path, new)
    if expected is None:
        assert after is None
        return
    if after is None:
        names = [step for step in path if isinstance(step, str)]
        is_nonempty_collection = isinstance(get_value(before, path), dict | list) and get_value(
            before, path
        )
        assert (
            is_json_equal(expected, before)
            or is_nonempty_collection
            or not is_printable([*names, new])
        )
        return
    assert is_json_equal(parse_last_document(after).data, expected)
    assert parse_last_document(after).number == document.number
    assert after.count(COMMENT) == text.count(COMMENT)
    lines, edited_lines = text.split(line_end), after.split(line_end)
    assert sum(line not in edited_lines for line in lines) <= 1
