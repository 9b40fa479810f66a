"""Wildcard name patterns, in which only a star is special."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from qoslint.cluster.manifests.selectors import matches_any_wildcard, matches_wildcard


@pytest.mark.parametrize(
    ("pattern", "name", "expected"),
    [
        ("kube-*", "kube-system", True),
        ("kube-*", "kube-", True),
        ("kube-*", "my-kube-system", False),
        ("*", "", True),
        ("*-a-*-b", "x-a-y-b", True),
        ("*-a-*-b", "x-a-b", False),
        ("a*a", "a", False),
        ("[a]", "a", False),
        ("[a]", "[a]", True),
        ("a?", "ab", False),
        ("**/x", "/y/x", True),
    ],
)
def test_star_matches_any_characters(pattern, name, expected):
    assert matches_wildcard(name, pattern) is expected
    assert matches_any_wildcard(name, ["no", pattern]) is expected


@given(st.lists(st.tuples(st.text("ab"), st.text("ab"))), st.text("ab"))
@pytest.mark.slow
def test_pattern_matches_any_expansion_of_its_stars(pairs, last):
    name = "".join([*(piece + filling for piece, filling in pairs), last])
    assert matches_wildcard(name, "*".join([*(piece for piece, _ in pairs), last]))
