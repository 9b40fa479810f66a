"""Shortening of names."""

from itertools import product

import pytest

from qoslint.reports.common.shortening import shorten_names


def test_a_short_name_is_unchanged_and_a_long_one_loses_whole_words():
    assert shorten_names(["shop/web", "monitoring/kube-prometheus-stack-operator"], 24) == {
        "shop/web": "shop/web",
        "monitoring/kube-prometheus-stack-operator": "monitoring/…operator",
    }


def test_a_long_last_word_is_cut_in_the_middle():
    name = "shop/averylongnamewithoutanyseparator"
    assert shorten_names([name], 20) == {name: "shop/ave…nyseparator"}


def test_the_cut_moves_to_keep_a_difference_in_the_middle():
    names = [f"monitoring/kube-prometheus-{zone}-metrics-agent" for zone in ("east", "west")]
    assert list(shorten_names(names, 24).values()) == [
        "monitoring/…east-…agent",
        "monitoring/…west-…agent",
    ]


@pytest.mark.parametrize("width", [12, 16, 20, 28, 36, 50])
def test_names_that_differ_in_several_places_stay_distinct(width):
    names = [
        f"observability/prometheus-stack-{zone}-node-exporter-{shard}-with-a-long-common-suffix"
        for zone, shard in product(("eu1", "eu2", "us1"), "ab")
    ]
    shortened = set(shorten_names(names, width).values())
    assert len(shortened) == len(names)
    assert max(map(len, shortened)) <= width


@pytest.mark.parametrize("width", range(1, 8))
def test_names_without_words_are_numbered_if_there_is_room(width):
    names = ["a" * 30, "a" * 31, "a" * 15 + "b" + "a" * 15]
    shortened = set(shorten_names(names, width).values())
    assert max(map(len, shortened)) <= width
    assert len(shortened) == (3 if width > 2 else 1)
