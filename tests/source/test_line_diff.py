"""Detection of changed lines."""

import string

import pytest
from hypothesis import given
from hypothesis import strategies as st

from qoslint.core.span import LineIndex
from qoslint.source.line_diff import find_changed_lines

TEXTS = st.lists(st.sampled_from(string.ascii_lowercase[:6]), max_size=30).map("\n".join)


def find_edited(before, after):
    return find_changed_lines(before, after).edited


def test_edited_and_added_lines_are_changed():
    assert find_edited("a\nb\nc\n", "a\nB\nc\nd\n") == {2, 4}


def test_deletion_is_located_by_the_line_before_it():
    assert find_changed_lines("a\nb\nc\n", "a\nc\n") == (set(), {1})
    assert find_changed_lines("a\nb\n", "b\n") == (set(), {0})


def test_shifted_lines_are_unchanged():
    assert find_edited("a\nb\nc\n", "x\ny\na\nb\nc\n") == {1, 2}


def test_lines_between_distant_edits_are_unchanged():
    lines = [f"line {number}" for number in range(5000)]
    edited = ["first", *lines[1:-1], "last"]
    assert find_edited("\n".join(lines), "\n".join(edited)) == {1, 5000}


def test_handles_many_identical_lines():
    assert find_edited("a\n" * 100_000, "b\n" + "a\n" * 100_000) == {1}
    assert len(find_edited("a\nb\n" * 20_000, "b\na\n" * 20_000)) <= 40_000


@given(TEXTS)
@pytest.mark.slow
def test_identical_texts_have_no_changes(text):
    assert find_edited(text, text) == frozenset()


@given(TEXTS, TEXTS)
@pytest.mark.slow
def test_unchanged_lines_are_subsequence_of_old_text(before, after):
    changed = find_edited(before, after)
    new = after.splitlines()
    old_lines = iter(before.splitlines())
    unchanged = [line for number, line in enumerate(new, start=1) if number not in changed]
    assert all(line in old_lines for line in unchanged)
    assert all(1 <= number <= len(new) for number in changed)


@pytest.mark.parametrize("separator", ["\u2028", "\u2029", "\x85", "\f", "\v", "\x1c"])
def test_only_lf_and_cr_end_lines(separator):
    text = f"a{separator}b\r\nc\rd\n"
    assert find_edited(text, text.replace("c", "C")) == {2}
    assert find_edited(text, text.replace("d", "D")) == {3}
    assert LineIndex(text).position(text.index("d")).line == 3
