"""Mapping of field paths to source spans."""

import json
import time

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from qoslint.core.results.findings import FieldPart
from qoslint.core.span import LineIndex, Position
from qoslint.source.document import load_yaml
from qoslint.source.locations import locate_field, locate_fields
from tests.source.builders import parse_last_document

MANIFEST = """\
# a comment
---
apiVersion: v1
kind: Pod
metadata: {name: a, "labels": {app: 'x'}}  # flow
spec:
  containers:
  - name: app
    image: x:1  # c
    resources:
      limits:
        cpu: 100m

        memory: 1Gi
    args:
    - -a
    - "b c"
  - image: y
  overhead:
"""
APP = ("spec", "containers", 0)


def get_text_at(document, path, part=FieldPart.VALUE):
    """Return the source text at a path, and whether the location is exact."""
    span, exact = locate_field(document, path, part)
    lines = LineIndex(document.source.text)
    return document.source.text[lines.index(span.start) : lines.index(span.end)], exact


def get_exact_text(text, path, part=FieldPart.VALUE):
    located, exact = get_text_at(parse_last_document(text), path, part)
    assert exact
    return located


@pytest.fixture
def document():
    return parse_last_document(MANIFEST)


@pytest.mark.parametrize(
    ("path", "key", "value", "entry"),
    [
        (("kind",), "kind", "Pod", "kind: Pod"),
        (("metadata", "name"), "name", "a", "name: a"),
        (("metadata", "labels"), '"labels"', "{app: 'x'}", "\"labels\": {app: 'x'}"),
        (("metadata", "labels", "app"), "app", "'x'", "app: 'x'"),
        ((*APP, "image"), "image", "x:1", "image: x:1"),
        ((*APP, "args", 1), '"b c"', '"b c"', '"b c"'),
        ((*APP, "resources", "limits", "memory"), "memory", "1Gi", "memory: 1Gi"),
        (
            (*APP, "resources", "limits"),
            "limits",
            "cpu: 100m\n\n        memory: 1Gi",
            "limits:\n        cpu: 100m\n\n        memory: 1Gi",
        ),
        (("spec", "containers", 1), "image", "image: y", "image: y"),
        (("spec", "overhead"), "overhead", "overhead", "overhead:"),
    ],
)
def test_key_value_and_entry_are_found(document, path, key, value, entry):
    located = [
        get_text_at(document, path, part)
        for part in (FieldPart.KEY, FieldPart.VALUE, FieldPart.ENTRY)
    ]
    assert located == [(key, True), (value, True), (entry, True)]


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ((*APP, "resources", "requests", "cpu"), "resources"),
        ((*APP, "resources", "limits", "nvidia.com/gpu"), "limits"),
        ((*APP, "securityContext"), "name: app"),
        (("spec", "containers", 1, "name"), "image"),
        (("spec", "containers", 7, "name"), "containers"),
        (("spec", "containers", "name"), "containers"),
        (("spec", 0), "spec"),
        (("spec", "overhead", "cpu"), "overhead"),
        (("metadata", "labels", "tier"), '"labels"'),
        (("status", "phase"), "apiVersion"),
    ],
)
def test_missing_field_maps_to_nearest_ancestor(document, path, expected):
    assert {get_text_at(document, path, part) for part in FieldPart} == {(expected, False)}


def test_spans_use_file_line_numbers():
    document = parse_last_document("a: 1\n---\n# c\nb:\n  c: 2\n")
    assert locate_field(document, ("b", "c"), FieldPart.VALUE)[0] == (
        Position(5, 6),
        Position(5, 7),
    )


def test_results_follow_query_order(document):
    fields = [
        ((*APP, "image"), FieldPart.KEY),
        (("nope",), FieldPart.KEY),
        (("kind",), FieldPart.VALUE),
    ]
    assert locate_fields(document, fields) == [locate_field(document, *field) for field in fields]


@pytest.mark.slow
def test_a_mapping_is_searched_once_for_all_paths():
    """Locate 10,000 paths in a mapping with 10,000 keys and 10,000 merges."""
    keys = "".join(f"  k{number}: {number}\n" for number in range(10_000))
    merged = ", ".join(["*b"] * 10_000)
    document = parse_last_document(f"a: &b {{x: 1}}\nc:\n{keys}  <<: [{merged}]\n")
    fields = [(("c", f"k{number}"), FieldPart.VALUE) for number in range(10_000)]
    started = time.process_time()
    located = locate_fields(document, fields)
    assert time.process_time() - started < 10
    assert located[0][0].start == Position(3, 7)
    assert all(exact for _, exact in located)


class TestAnchors:
    TEXT = (
        "a: &x\n  # c\n  b: {c: 1}\n"
        "d: *x\n"
        "e:\n  <<: *x\n  f: 2\n"
        "g: {<<: [{h: 1}, {h: 2, b: 3}, *x]}\n"
        "i:\n  b: 0\n  <<: *x\n"
        "j: &y 5\n"
        "k: [*y]\n"
        "l: &z\n"
    )

    @pytest.mark.parametrize(
        ("path", "line", "expected"),
        [
            (("a",), 3, "b: {c: 1}"),
            (("d",), 4, "*x"),
            (("d", "b", "c"), 3, "1"),
            (("e", "b", "c"), 3, "1"),
            (("e", "f"), 7, "2"),
            (("g", "h"), 8, "1"),
            (("g", "b"), 8, "3"),
            # A merge after a key overrides it, as in Kubernetes.
            (("i", "b", "c"), 3, "1"),
            (("j",), 12, "5"),
            (("k", 0), 13, "*y"),
        ],
    )
    def test_paths_lead_through_aliases_and_merges(self, path, line, expected):
        document = parse_last_document(self.TEXT)
        assert get_text_at(document, path) == (expected, True)
        assert locate_field(document, path, FieldPart.VALUE)[0].start.line == line

    def test_loader_uses_same_merge_precedence(self):
        document = parse_last_document(self.TEXT)
        assert document.data["i"]["b"] == {"c": 1}
        assert document.data["g"]["b"] == 3

    def test_an_anchor_without_a_value_is_shown_by_its_key(self):
        assert get_text_at(parse_last_document(self.TEXT), ("l",), FieldPart.KEY) == ("l", True)

    def test_anchor_outside_queried_path_is_followed(self):
        text = "x: [{y: &a {b: {c: 1}}}]\nz: *a\n"
        assert get_exact_text(text, ("z", "b", "c")) == "1"

    def test_an_alias_may_be_a_key(self):
        assert get_exact_text("a: &x k\n*x : {b: 1}\n", ("k", "b")) == "1"


@pytest.mark.parametrize(
    ("text", "path", "expected"),
    [
        ("a: 1\na: 2\n", ("a",), "2"),
        ("on: {8: x}\n", ("true", "8"), "x"),
        ("a: |\n  x\n  y\n\n# c\nb: 1\n", ("a",), "|\n  x\n  y"),
        ("a: >-\n  x\n", ("a",), ">-\n  x"),
        ("a: x\n  y\nb: 1\n", ("a",), "x\n  y"),
        ('a: "x\n  y"\n', ("a",), '"x\n  y"'),
        ("a: !!str 5\n", ("a",), "!!str 5"),
        ("? a\n: b\n", ("a",), "b"),
        ("a: [b: 1, c]\n", ("a", 0, "b"), "1"),
        ("a: {b: c:d}\n", ("a", "b"), "c:d"),
        ("😀: é\nb: {😀: [x, é]}\n", ("b", "😀", 1), "é"),
        ("a: {b: 1}\r\nc:\r\n- d\r\n", ("c", 0), "d"),
        ("a: {b: 1}\rc: 2\r", ("c",), "2"),
        ("a: 'x\u2028y'\nb: {c: 1}\n", ("b", "c"), "1"),
        ('{"a": {"\\ud83d\\ude00": 1,\n "b": [true]}}', ("a", "b", 0), "true"),
        ('{\n\t"a": 1}\n', ("a",), "1"),
        ("- a\n- {b: 1}\n", (1, "b"), "1"),
        ("items:\n- kind: Pod\n  spec:\n    a: 1\n", ("items", 0, "spec", "a"), "1"),
        ("x\n", (), "x"),
    ],
)
def test_every_style_is_located(text, path, expected):
    assert get_exact_text(text, path) == expected


def test_byte_order_mark_does_not_shift_columns():
    assert locate_field(parse_last_document("\ufeffa: 1\n"), ("a",), FieldPart.KEY)[
        0
    ].start == Position(1, 1)


def test_json_rejected_by_yaml_parser_maps_to_start():
    document = parse_last_document(json.dumps({"k" * 2000: {"a": 1}}))
    assert locate_field(document, ("k" * 2000, "a")) == ((Position(1, 1), Position(1, 1)), False)


def test_null_document_has_inexact_location(parse_document):
    assert locate_field(parse_document("--- # c\nnull\n"), ("a",))[1] is False


KEYS = st.text("abcxyz 'é😀:-#{", max_size=5)
SCALARS = st.one_of(st.none(), st.booleans(), st.integers(-9, 99), KEYS)
VALUES = st.recursive(
    SCALARS,
    lambda inner: st.one_of(st.lists(inner, max_size=3), st.dictionaries(KEYS, inner, max_size=3)),
    max_leaves=12,
)


def format_scalar(value):
    text = json.dumps(value, ensure_ascii=False)
    return value if isinstance(value, str) and value.isalpha() and len(value) > 1 else text


def format_block(value, indent, style):
    """Return block-style lines, with scalars and some collections in flow style."""
    if not isinstance(value, dict | list) or not value or len(json.dumps(value)) % style == 0:
        return [json.dumps(value, ensure_ascii=False)]
    if isinstance(value, dict):
        entries = (
            format_entry(format_scalar(key), inner, indent, style) for key, inner in value.items()
        )
        return [line for lines in entries for line in lines]
    return [line for inner in value for line in format_item(inner, indent, style)]


def format_entry(key, value, indent, style):
    lines = format_block(value, indent, style)
    if len(lines) == 1 and not lines[0].startswith(("- ", "#")) and is_flow(value, lines[0]):
        return [f"{key}: {lines[0]}", "  # between"]
    inner = indent if isinstance(value, dict) else indent - 2
    return [f"{key}:   # c", *(" " * inner + line for line in lines)]


def format_item(value, indent, style):
    lines = format_block(value, indent, style)
    if isinstance(value, list) and value and not is_flow(value, lines[0]):
        return ["-", *(f"  {line}" for line in lines)]
    return [f"- {lines[0]}", *(f"  {line}" for line in lines[1:])]


def is_flow(value, line):
    return line == json.dumps(value, ensure_ascii=False)


def iter_paths(value, path=()):
    yield path, value
    children = value.items() if isinstance(value, dict) else enumerate(value)
    for step, inner in children:
        if isinstance(inner, dict | list):
            yield from iter_paths(inner, (*path, step))
        else:
            yield (*path, step), inner


@settings(max_examples=250, deadline=None)
@given(
    st.dictionaries(KEYS, VALUES, min_size=1, max_size=4),
    st.sampled_from([2, 4]),
    st.integers(2, 9),
    st.sampled_from(["\n", "\r\n", "\r"]),
    st.booleans(),
)
@pytest.mark.slow
def test_located_text_parses_to_field_value(value, indent, style, line_end, as_json):
    lines = (
        json.dumps(value, indent=2).splitlines() if as_json else format_block(value, indent, style)
    )
    # JSON parsing applies only to a standalone file.
    text = line_end.join([*lines, ""] if as_json else ["first: 1", "---", *lines, ""])
    document = parse_last_document(text)
    assert document.data == value
    all_paths = list(iter_paths(value))
    spans = locate_fields(document, [(path, FieldPart.VALUE) for path, _ in all_paths])
    line_index = LineIndex(text)
    for (path, inner), (span, exact) in zip(all_paths, spans, strict=True):
        located = text[line_index.index(span.start) : line_index.index(span.end)]
        # Restore the indentation of the first line, which the span excludes.
        reparsed = (
            json.loads(located) if as_json else load_yaml(" " * (span.start.column - 1) + located)
        )
        assert (path, reparsed, exact) == (path, inner, True)
