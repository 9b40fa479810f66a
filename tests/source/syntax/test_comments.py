"""Directive comments and the lines they apply to."""

import pytest

from qoslint.source.syntax.comments import find_template_comments, find_yaml_comments
from qoslint.source.syntax.loader import YamlError


def find_scopes(text, find_comments=find_yaml_comments):
    return {
        comment.text: (comment.first_line, comment.last_line)
        for comment in find_comments(text, "m:")
    }


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a: 1 # m: x\nb: 2\n", {"x": (1, 1)}),
        ("# m: x\na: 1\n", {"x": (2, 2)}),
        ("# m: x\n\n# other\na: 1\n", {"x": (4, 4)}),
        ("a: 1\n# m: x\n", {"x": (2, 2)}),
        ("a: # m: x\n  b: 1\n  c: 2\nd: 1\n", {"x": (1, 3)}),
        ("a: # m: x\n- 1\n- 2\nd: 1\n", {"x": (1, 3)}),
        ("- a: 1 # m: x\n  b: [1,\n 2]\n- a: 2\n", {"x": (1, 3)}),
        ("- a: 1\n  name: n # m: x\n- a: 2\n", {"x": (1, 2)}),
        ("- 1 # m: x\n- 2\n", {"x": (1, 1)}),
        ("a: | # m: x\n  t\n  t\n\nb: 1\n", {"x": (1, 3)}),
        ("a: |\n  t\n  t # m: x\nb: 1 # m: y\n", {"y": (4, 4)}),
        ("a: >- # m: x\n  t\n\n\n# m: y\nb: 1\n", {"x": (1, 2), "y": (6, 6)}),
        ("a: 't # m: x\n\n  # m: y' # m: z\n", {"z": (3, 3)}),
        ('a: "\\" # m: x"\n', {}),
        ("a: b# m: x\n", {}),
        ("a: b\n  # m: x\nc: 1\n", {"x": (3, 3)}),
        ("{a: 1, # m: x\n b: {c: 1}}\n", {"x": (1, 1)}),
        ("kind: A # m: x\napiVersion: b\nc:\n- 1\n---\na: 1 # m: y\n", {"x": (1, 4), "y": (6, 6)}),
        ("# m: x\n---\nkind: A\napiVersion: b\n", {"x": (3, 4)}),
        ("a: 1\n---\n# m: x\nb: 1\n", {"x": (4, 4)}),
        ("a:\n  b: 1\n  # m: x\n---\nc: 1\n", {"x": (3, 3)}),
        ("\ufeffa: 1 # m: x\r\nb: 1\r\n", {"x": (1, 1)}),
        ("a: 1 # m: x\rb: 1\r# m: y\rc: 1\r", {"x": (1, 1), "y": (4, 4)}),
        ("a: &x # m: x\n  b: 1\nc: *x # m: y\n", {"x": (1, 2), "y": (3, 3)}),
        ("a: 1 #m: x\n", {"x": (1, 1)}),
        ("a: 1 # an m: x\n", {}),
    ],
)
def test_comment_covers_block_started_by_its_line(text, expected):
    assert find_scopes(text) == expected


def test_comment_span():
    (comment,) = find_yaml_comments("a: 1\nbé: 2  # m: x \n", "m:")
    assert comment.span == ((2, 8), (2, 15))


@pytest.mark.parametrize("text", ["a: [ # m: x\n", "[" * 300 + " # m: x\n" + "]" * 300])
def test_invalid_yaml_is_rejected(text):
    with pytest.raises(YamlError):
        find_scopes(text)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("{{ a }} # m: x\n", {"x": (1, 1)}),
        ("a {{/* m: x */}}\n", {"x": (1, 1)}),
        ("{{- /* m: x */ -}}\nb\n", {"x": (1, 2)}),
        ("  # m: x\n{{- if b }}\n# c\nd\ne\n", {"x": (1, 4)}),
        ("# m: x\n", {"x": (1, 1)}),
    ],
)
def test_template_comment_covers_its_line_or_the_next(text, expected):
    assert find_scopes(text, find_template_comments) == expected


@pytest.mark.parametrize(
    "text",
    [
        "- a: 1 # m: x\n" * 20_000,
        "# m: x\n" * 100_000 + "---\n" + "# m: x\n" * 100_000 + "a: 1\n",
        "a: 1\n" + "  # m: x\n" * 100_000 + "---\n" + "# n\n" * 100_000,
    ],
)
@pytest.mark.slow
def test_handles_many_comments(text):
    assert len([*find_yaml_comments(text, "m:")]) == text.count("m:")
    assert len([*find_template_comments(text, "m:")]) == text.count("m:")


@pytest.mark.parametrize("find_comments", [find_yaml_comments, find_template_comments])
@pytest.mark.parametrize("suffix", ["", " " * 100_000, " */" * 30_000])
def test_comments_per_line_and_their_length_are_limited(find_comments, suffix):
    count = 30_000
    texts = [
        comment.text
        for comment in find_comments(f"a: 1\n{'# m: ' * count}{suffix}\n# m: last{suffix}\n", "m:")
    ]
    assert 0 < len(texts) < count
    assert all(len(comment) <= 500 for comment in texts)
    assert texts[-1].startswith("last")
