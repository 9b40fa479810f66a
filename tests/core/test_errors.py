"""Typo correction."""

from difflib import SequenceMatcher
from unittest import mock

import pytest

from qoslint.core.errors import correct_typo, find_closest_match

KNOWN = ("system-cluster-critical", "system-node-critical", "team-high", "team-10", "prod.web")


@pytest.mark.parametrize(
    ("word", "expected"),
    [
        ("team-hihg", "team-high"),
        ("team-hgh", "team-high"),
        ("team-highh", "team-high"),
        ("team-hugh", "team-high"),
        ("teem-high", "team-high"),
        ("system-cluster-criticla", "system-cluster-critical"),
        # Two typos, a digit, a short part or an extra part may indicate a different name.
        ("taem-hihg", None),
        ("team-11", None),
        ("team-highs1", None),
        ("prod.wed", None),
        ("team_high", None),
        ("team-high-x", None),
        ("team", None),
        ("", None),
    ],
)
def test_corrects_only_single_typos(word, expected):
    assert correct_typo(word, KNOWN) == expected


def test_ambiguous_typo_is_not_corrected():
    assert correct_typo("team-hilh", ("team-high", "team-hill")) is None


def test_known_name_is_not_a_typo():
    assert correct_typo("team-high", ("team-high",)) is None


def test_closest_match_compares_few_of_many_similar_names():
    known = [f"{'x' * 50}-{number}" for number in range(100, 300)]
    with mock.patch.object(
        SequenceMatcher, "ratio", autospec=True, side_effect=SequenceMatcher.ratio
    ) as ratio:
        assert find_closest_match(f"{'x' * 50}_287", known) == f"{'x' * 50}-287"
    assert ratio.call_count < len(known) / 4
