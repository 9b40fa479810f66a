"""Unified diff generation."""

import subprocess

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from qoslint.reports.common.unified_diff import format_unified_diff

LINES = st.lists(st.sampled_from(["a", "b", "", "  c", "d\t", "+x", "-y", "@@"]), max_size=30)


def make_diff(before, after):
    return "".join(f"{line}\n" for line in format_unified_diff("a.yaml", before, after))


def apply_with_git(directory, before, after):
    file = directory / "a.yaml"
    file.write_bytes(before.encode())
    subprocess.run(
        ["git", "apply", "--whitespace=nowarn", "-"],
        cwd=directory, input=make_diff(before, after).encode(), check=True, capture_output=True,
    )  # fmt: skip
    return file.read_bytes().decode()


def apply_strictly(text, lines):
    """Apply a diff without fuzz: each hunk must match at its declared position."""
    old, new, consumed = text.split("\n"), [], 0
    for line in lines[2:]:
        if line.startswith("@@"):
            start, _, count = line.split()[1][1:].partition(",")
            hunk_start = int(start) - (count != "0")
            new += old[consumed:hunk_start]
            consumed = hunk_start
        elif line[0] in " -":
            assert old[consumed] == line[1:]
            new += [old[consumed]] if line[0] == " " else []
            consumed += 1
        elif line[0] == "+":
            new.append(line[1:])
    return "\n".join(new + old[consumed:])


@settings(max_examples=300)
@given(LINES, LINES)
@pytest.mark.slow
def test_applying_diff_gives_new_text(before, after):
    before, after = ("".join(f"{line}\n" for line in lines) for lines in (before, after))
    assert apply_strictly(before, list(format_unified_diff("a.yaml", before, after))) == after


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("a\nb\nc\n", "a\nB\nc\n"),
        ("a\nb\n", "a\nb\nc\n"),
        ("a\nb", "a\nb\nc"),
        ("a\nb", "a\nb\n"),
        ("a\r\nb\r\n", "a\r\nB\r\n"),
        ("a\tb\n", "a\tc\n"),
        ("\n" * 20 + "a\n" + "\n" * 20 + "b\n", "\n" * 20 + "A\n" + "\n" * 20 + "B\n"),
        ("".join(f"{n}\n" for n in range(300)), "".join(f"{n}\n" for n in range(300, 600))),
    ],
)
def test_git_applies_diff(tmp_path, before, after):
    assert apply_with_git(tmp_path, before, after) == after


def test_equal_texts_have_no_diff():
    assert make_diff("a\n", "a\n") == ""


def test_distant_changes_get_separate_hunks():
    before = "".join(f"{n}\n" for n in range(40))
    after = before.replace("\n5\n", "\nfive\n").replace("\n12\n", "\ntwelve\n").replace("30", "x")
    assert [line for line in make_diff(before, after).splitlines() if line.startswith("@@")] == [
        "@@ -3,14 +3,14 @@",
        "@@ -28,7 +28,7 @@",
    ]


def test_handles_many_identical_lines():
    before = "".join(f"name: {number}\n" + "a\n" * 9 for number in range(20_000))
    after = f"b\n{before}b\n"
    assert len(make_diff(before, after).splitlines()) == 12


def test_hidden_characters_are_escaped():
    assert "\x1b" not in make_diff("a\x1b[2J\nb\n", "a\x1b[2J\nc\n")
