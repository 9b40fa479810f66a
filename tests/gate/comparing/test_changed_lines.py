"""Detection of changed lines in renamed files."""

import pytest

from qoslint.core.span import Position, Span
from qoslint.gate.comparing import files as changed_files
from qoslint.gate.comparing.files import ChangedFiles


def line_span(number):
    return Span(Position(number, 1), Position(number, 2))


def compare(before, after):
    return ChangedFiles(before, before.get, after.get)


def make_similar_file(number, image="app"):
    common = "".join(f"field{index}: value\n" for index in range(30))
    return f"name: app-{number}\nimage: {image}\n{common}"


@pytest.mark.slow
def test_matches_thousands_of_renamed_files():
    count = 3000
    before = {f"old/{number}.yaml": make_similar_file(number) for number in range(count)}
    after = {f"new/{number}.yaml": make_similar_file(number, "edited") for number in range(count)}
    changes = compare(before, after)
    for file in after:
        assert not changes.has_edited_line(file, line_span(1))
        assert changes.has_edited_line(file, line_span(2))
        assert not changes.has_edited_line(file, line_span(3))


def test_file_sharing_under_half_its_lines_is_new():
    before = {"old.yaml": "a\nb\nc\nd\n"}
    half, less = {"new.yaml": "a\nb\nx\ny\n"}, {"new.yaml": "a\nv\nx\ny\n"}
    assert not compare(before, half).has_edited_line("new.yaml", line_span(1))
    assert compare(before, less).has_edited_line("new.yaml", line_span(1))


def test_rename_detection_limits_compared_lines(monkeypatch):
    before = {"old.yaml": "".join(f"{number}\n" for number in range(1000))}
    after = {f"new{number}.yaml": f"{number}\n{number + 1}\n{number + 2}\n" for number in range(20)}
    monkeypatch.setattr(changed_files, "_MAX_COMPARED_LINES", 10_000)
    changes = compare(before, after)
    assert [changes.has_edited_line(file, line_span(2)) for file in after].count(False) == 10


def test_rename_detection_limits_indexed_lines(monkeypatch):
    before = {"a.yaml": "a\n" * 100, "b.yaml": "b\nc\n", "c.yaml": "d\ne\n"}
    monkeypatch.setattr(changed_files, "_MAX_INDEXED_LINES", 50)
    changes = compare(before, {"d.yaml": "a\n" * 100, "e.yaml": "b\nc\n"})
    assert changes.has_edited_line("d.yaml", line_span(1))
    assert not changes.has_edited_line("e.yaml", line_span(1))


@pytest.mark.parametrize(
    ("end", "is_touched"), [((2, 2), False), ((3, 1), False), ((3, 2), True), ((4, 2), True)]
)
def test_span_is_touched_by_a_change_on_any_of_its_lines(end, is_touched):
    before, after = {"a.yaml": "a\nb\nc\nd\n"}, {"a.yaml": "a\nb\nx\nd\n"}
    changes = compare(before, after)
    assert changes.has_edited_line("a.yaml", Span(Position(1, 1), Position(*end))) is is_touched


def test_deletion_next_to_a_span_does_not_edit_it():
    changes = compare({"a.yaml": "a\nb\nc\n"}, {"a.yaml": "a\nc\n"})
    assert not changes.has_edited_line("a.yaml", line_span(2))
    assert changes.is_near_edit("a.yaml", line_span(2))
    assert changes.has_edited_line("a.yaml", Span(Position(1, 1), Position(2, 2)))


def test_line_is_not_edited_if_only_lines_of_other_depths_displace_it():
    before = {"a.yaml": "chartRef: a\nvalues: b\n---\nkind: c\nspec:\n  url: d\n"}
    after = {"a.yaml": "chart:\n    kind: c\n    spec:\n      url: d\nvalues: b\n"}
    changes = compare(before, after)
    assert changes.has_edited_line("a.yaml", line_span(1))
    assert not changes.has_edited_line("a.yaml", line_span(5))


def test_only_the_files_in_question_are_compared():
    before, after = dict.fromkeys("abcd", "1"), {"a": "2", "b": "1", "c": "2", "e": ""}
    compared = []

    def differs(file):
        compared.append(file)
        return before[file] != after.get(file)

    files = ChangedFiles(before, before.get, after.get, ["e"], differs)
    assert files.select_base_files({"a", "b"}.__contains__) == ["a"]
    assert [*filter(files.has_file, "abef")] == ["a", "e"]
    assert sorted(compared) == ["a", "b"]
    assert files.base_files == ["a", "c", "d"]
