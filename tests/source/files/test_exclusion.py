"""Exclusion by patterns, compared with asking pathspec about each file."""

from itertools import product

import pytest
from pathspec import GitIgnoreSpec

from qoslint.source.files.exclusion import build_exclude_filter

NAMES = ("tests", "file", "apps", "a.yaml")
PATHS = [
    "/".join(names) + end
    for depth in (1, 2, 3)
    for names in product(NAMES, repeat=depth)
    for end in ("", "/")
]


@pytest.mark.parametrize(
    "patterns",
    [
        ["**/tests/"],
        ["file/"],
        ["/apps/*/", "!**/tests/"],
        ["apps/**/"],
        ["*/", "!/apps/"],
        ["**/tests/", "!/tests/a.yaml"],
        ["file"],
    ],
)
def test_filter_agrees_with_pathspec(patterns):
    expected = filter(GitIgnoreSpec.from_lines(patterns).match_file, PATHS)
    assert list(filter(build_exclude_filter(patterns, ()), PATHS)) == list(expected)
