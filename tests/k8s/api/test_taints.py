"""Matching of tolerations and taints."""

import pytest

from qoslint.k8s.api.pod import Toleration
from qoslint.k8s.api.scheduling import (
    DAEMON_SET_TOLERATIONS,
    Taint,
    find_untolerated_taint,
    tolerates_taint,
)

TAINT = Taint("gpu", "NoSchedule", "yes")


@pytest.mark.parametrize(
    ("toleration", "expected"),
    [
        (Toleration("gpu", "Exists"), True),
        (Toleration("", "Exists"), True),
        (Toleration("gpu", "Equal", "yes"), True),
        (Toleration("gpu", "", "yes"), True),
        (Toleration("gpu", "Equal", "no"), False),
        (Toleration("gpu", "Exists", effect="NoExecute"), False),
        (Toleration("gpu", "Exists", effect="NoSchedule"), True),
        (Toleration("cpu", "Exists"), False),
        (Toleration("gpu", "Odd", "yes"), False),
    ],
)
def test_toleration_matches_by_key_value_and_effect(toleration, expected):
    assert tolerates_taint(toleration, TAINT) is expected


def test_finds_first_untolerated_taint():
    other = Taint("team", "NoExecute", "a")
    assert find_untolerated_taint((), (TAINT, other)) == TAINT
    assert find_untolerated_taint((Toleration("gpu", "Exists"),), (TAINT, other)) == other
    assert find_untolerated_taint((Toleration(operator="Exists"),), (TAINT, other)) is None


def test_prefer_no_schedule_is_ignored():
    assert find_untolerated_taint((), (TAINT._replace(effect="PreferNoSchedule"),)) is None


def test_daemon_sets_tolerate_pressure_but_not_custom_taints():
    pressure = Taint("node.kubernetes.io/memory-pressure", "NoSchedule")
    assert find_untolerated_taint(DAEMON_SET_TOLERATIONS, (pressure,)) is None
    assert find_untolerated_taint(DAEMON_SET_TOLERATIONS, (TAINT,)) == TAINT
