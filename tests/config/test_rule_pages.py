"""Reading of rule pages, and application of their example diffs."""

import pytest

from qoslint.config.rule_pages import apply_diff, read_page
from qoslint.core.errors import PluginError
from qoslint.core.package_data import find_data_dir

NAME = "QOS103-best-effort-pod.md"


def test_edited_page_is_parsed_again(tmp_path):
    text = (find_data_dir("rules") / NAME).read_text("utf-8")
    file = tmp_path / NAME
    file.write_text(text, "utf-8")
    first = read_page(file, "checks")
    assert read_page(file, "checks") == first
    file.write_text(text.replace(first.summary, "Another summary."), "utf-8")
    assert read_page(file, "checks").summary == "Another summary."
    assert read_page(file, "others").check == "others.best_effort_pod"


TEXT = "a:\n  x: 1\n  y: 2\nb:\n  x: 1\n"


@pytest.mark.parametrize(
    ("diff", "expected"),
    [
        ("", TEXT),
        ("-  y: 2\n+  y: 3\n", TEXT.replace("2", "3")),
        (" b:\n-  x: 1\n+  x: 2\n", "a:\n  x: 1\n  y: 2\nb:\n  x: 2\n"),
        ("-  y: 2\n", TEXT.replace("  y: 2\n", "")),
        ("@@ first\n-a:\n+c:\n@@ second\n-b:\n+d:\n", TEXT.replace("a:", "c:").replace("b:", "d:")),
    ],
)
def test_diff_replaces_matching_lines(diff, expected):
    assert apply_diff(TEXT, diff) == expected


@pytest.mark.parametrize("diff", ["-  x: 1\n+  x: 2\n", "-z: 1\n", "-: 2\n+: 3\n"])
def test_hunk_must_match_exactly_once(diff):
    with pytest.raises(PluginError, match=r"a diff hunk must match once, but matches [02] times"):
        apply_diff(TEXT, diff)
