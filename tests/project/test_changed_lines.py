"""Detection of changed lines in renamed files."""

import pytest

from qoslint.core.span import Position, Span
from qoslint.project.change import findings as engine_changes
from qoslint.project.change.findings import ChangedLineIndex, RevisionTexts


def line_span(number):
    return Span(Position(number, 1), Position(number, 2))


def make_revision(files):
    return RevisionTexts(files.get, files)


def make_manifest(number, image="app"):
    common = "".join(f"field{index}: value\n" for index in range(30))
    return f"name: app-{number}\nimage: {image}\n{common}"


@pytest.mark.slow
def test_matches_thousands_of_renamed_files():
    count = 3000
    before = {f"old/{number}.yaml": make_manifest(number) for number in range(count)}
    after = {f"new/{number}.yaml": make_manifest(number, "edited") for number in range(count)}
    changes = ChangedLineIndex(make_revision(before), make_revision(after))
    for file in after:
        assert not changes.touches(file, line_span(1))
        assert changes.touches(file, line_span(2))
        assert not changes.touches(file, line_span(3))


def test_file_sharing_under_half_its_lines_is_new():
    before = {"old.yaml": "a\nb\nc\nd\n"}
    half, less = {"new.yaml": "a\nb\nx\ny\n"}, {"new.yaml": "a\nv\nx\ny\n"}
    assert not ChangedLineIndex(make_revision(before), make_revision(half)).touches(
        "new.yaml", line_span(1)
    )
    assert ChangedLineIndex(make_revision(before), make_revision(less)).touches(
        "new.yaml", line_span(1)
    )


def test_rename_detection_limits_compared_lines(monkeypatch):
    before = {"old.yaml": "".join(f"{number}\n" for number in range(1000))}
    after = {f"new{number}.yaml": f"{number}\n{number + 1}\n{number + 2}\n" for number in range(20)}
    monkeypatch.setattr(engine_changes, "_MAX_COMPARED_LINES", 10_000)
    changes = ChangedLineIndex(make_revision(before), make_revision(after))
    assert [changes.touches(file, line_span(2)) for file in after].count(False) == 10


def test_rename_detection_limits_indexed_lines(monkeypatch):
    before = {"a.yaml": "a\n" * 100, "b.yaml": "b\nc\n", "c.yaml": "d\ne\n"}
    monkeypatch.setattr(engine_changes, "_MAX_INDEXED_LINES", 50)
    changes = ChangedLineIndex(
        make_revision(before), make_revision({"d.yaml": "a\n" * 100, "e.yaml": "b\nc\n"})
    )
    assert changes.touches("d.yaml", line_span(1))
    assert not changes.touches("e.yaml", line_span(1))


@pytest.mark.parametrize(
    ("end", "is_touched"), [((2, 2), False), ((3, 1), False), ((3, 2), True), ((4, 2), True)]
)
def test_span_is_touched_by_a_change_on_any_of_its_lines(end, is_touched):
    before, after = {"a.yaml": "a\nb\nc\nd\n"}, {"a.yaml": "a\nb\nx\nd\n"}
    changes = ChangedLineIndex(make_revision(before), make_revision(after))
    assert changes.touches("a.yaml", Span(Position(1, 1), Position(*end))) is is_touched
