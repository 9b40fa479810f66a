"""Node selectors and required node affinity."""

import pytest

from qoslint.k8s.api.pod import Pod
from qoslint.k8s.api.scheduling import find_unmatched_node_selector, matches_required_affinity
from tests.k8s.builders import make_affinity_pod

LABELS = {"zone": "a", "disk": "ssd", "cores": "8", "odd": "8x"}


def matches_node(pod):
    return matches_required_affinity(pod, LABELS, "n1")


def test_node_selector_requires_every_label():
    assert find_unmatched_node_selector(Pod((), node_selector=(("zone", "a"),)), LABELS) is None
    pod = Pod((), node_selector=(("disk", "hdd"), ("zone", "a")))
    assert find_unmatched_node_selector(pod, LABELS) == ("disk", "hdd")
    pod = Pod((), node_selector=(("gpu", ""),))
    assert find_unmatched_node_selector(pod, LABELS) == ("gpu", "")


@pytest.mark.parametrize(
    ("requirement", "expected"),
    [
        (("zone", "In", ("b", "a")), True),
        (("zone", "In", ("b",)), False),
        (("gpu", "In", ("",)), False),
        (("zone", "NotIn", ("a",)), False),
        (("gpu", "NotIn", ("a",)), True),
        (("disk", "Exists"), True),
        (("gpu", "Exists"), False),
        (("gpu", "DoesNotExist"), True),
        (("disk", "DoesNotExist"), False),
        (("cores", "Gt", ("7",)), True),
        (("cores", "Gt", ("8",)), False),
        (("cores", "Lt", ("+9",)), True),
        (("cores", "Lt", ("8",)), False),
        (("odd", "Gt", ("1",)), False),
        (("gpu", "Lt", ("1",)), False),
        (("cores", "Gt", ("x",)), False),
        (("cores", "Gt", ()), False),
        (("cores", "Gt", ("-9223372036854775809",)), False),
        (("cores", "Gt", ("-9223372036854775808",)), True),
        (("zone", "Odd", ("a",)), False),
    ],
)
def test_requirement_operators_match_scheduler(requirement, expected):
    assert matches_node(make_affinity_pod(requirement)) is expected


def test_all_requirements_of_any_term_must_match():
    same_zone, other_zone = ("zone", "In", ("a",)), ("zone", "In", ("b",))
    assert not matches_node(make_affinity_pod(same_zone, other_zone))
    either = (
        make_affinity_pod(other_zone).required_node_affinity
        + make_affinity_pod(same_zone).required_node_affinity
    )
    assert matches_node(Pod((), required_node_affinity=either))


def test_match_fields_selects_node_name():
    assert matches_node(make_affinity_pod(fields=[("metadata.name", "In", ("n1",))]))
    assert not matches_node(make_affinity_pod(fields=[("metadata.name", "In", ("n2",))]))


def test_empty_affinity_matches_no_node():
    assert matches_node(Pod(()))
    assert not matches_node(Pod((), required_node_affinity=()))
    assert not matches_node(make_affinity_pod())
