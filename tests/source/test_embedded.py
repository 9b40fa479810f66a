"""Paths that continue into the YAML in a string."""

import json

import pytest

from qoslint.core.span import LineIndex
from qoslint.source.embedded import StringReader, find_string_line, has_excessive_strings
from qoslint.source.locations import locate_field
from tests.source.builders import parse_last_document

MEMORY = ("values", "limits", "memory")
ALIASES = f"a: &a [{'x, ' * 10}]\nb: &b [{'*a, ' * 20}]\nc: [{'*b, ' * 20}]\n"
"""A text whose aliases add more than 4,000 values, which one document may have."""


def read_location(text, path):
    (start, end), exact = locate_field(parse_last_document(text), path)
    lines = LineIndex(text)
    return text[lines.index(start) : lines.index(end)], exact


@pytest.mark.parametrize(
    ("text", "path"),
    [
        ("values: |\n  limits:\n    memory: 1Gi\n", MEMORY),
        ("a: 1\n---\nvalues: |- # memory\n\n    limits: {memory: 1Gi}\n", MEMORY),
        ("values: |\r\n  limits:\r\n    memory: 1Gi\r\n", MEMORY),
        ("values: |\n  ---\n  limits: {memory: 1Gi}\n", MEMORY),
        ("values: |\n  limits: {memory: 1Gi}\n  ...\n", MEMORY),
        ("a: &a |\n  limits: {memory: 1Gi}\nvalues: *a\n", MEMORY),
        ("values: '{limits: {memory: 1Gi}}'\n", MEMORY),
        (
            "values: |\n  {{- if .a }}\n  b: {{ .b }}/c\n  limits: {memory: 1Gi}\n  {{- end }}\n",
            MEMORY,
        ),
        ("patch: |\n  values: |\n    ---\n    limits: {memory: 1Gi}\n", ("patch", *MEMORY)),
        ("patch: |\n  memory: 2Gi\n  ---\n  # a\n  ---\n  memory: 1Gi\n", ("patch", 1, "memory")),
        ("patch: |\n  - {}\n  - {memory: 1Gi}\n", ("patch", 1, "memory")),
    ],
)
def test_field_in_a_string_has_its_own_text(text, path):
    assert read_location(text, path) == ("memory: 1Gi", True)


def test_missing_field_maps_to_its_parent_in_the_string():
    assert read_location("values: |\n  limits: {cpu: 1}\n", MEMORY) == ("limits", False)


@pytest.mark.parametrize(
    "text",
    [
        "values: >\n  limits:\n    memory: 1Gi",
        'values: "limits:\\n  memory: 1Gi"',
        "values: '{a: ''b'', limits: {memory: 1Gi}}'",
        "values: |\n  limits: [",
        "values: |\n  limits: &a {<<: *a}",
        "values: |\n  limits: " + "[" * 5000,
    ],
)
def test_path_ends_at_a_string_that_cannot_be_mapped(text):
    assert read_location(text, MEMORY) == (text, False)


@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("a: |\n  b: 1\n  c: [\n", 3),
        ("a: |\n  {{- if .b }}\n  b: 1\n  {{- end }}\n  c: [\n", 5),
        ("a: |\n  b: 1\n  c: {{ .c }}\n", 1),
        ('a: "b: 1\\nc: ["\nd: |\n  c: [\n', 1),
    ],
)
def test_line_of_a_broken_string(text, line):
    assert find_string_line(text, 1, "b: 1\nc: [\n", 2) == line


def test_strings_share_one_budget():
    reader = StringReader()
    counts = [len(list(reader.read(f"{ALIASES}d: {number}"))) for number in range(30)]
    assert (counts[0], counts[-1], reader.has_skipped) == (1, 0, True)
    assert len(list(reader.read("a: 1"))) == 1


def test_copies_of_a_string_count_once():
    def is_excessive(strings):
        return has_excessive_strings("\n".join(f"- {item}" for item in strings), bool)

    quoted = [json.dumps(f"{ALIASES}d: {number}") for number in range(30)]
    assert is_excessive(quoted)
    assert not is_excessive(quoted[:1] * 30)
