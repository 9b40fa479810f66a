"""Parsing of memory growth arguments."""

import pytest

from qoslint.core.errors import UsageError
from qoslint.eviction.simulation import (
    MemoryGrowth,
    compute_ramp_end,
    parse_growth,
    parse_ramp,
)
from qoslint.k8s.eviction.simulation import UsageRamp

MI = 2**20


def test_ramp_has_start_target_and_rate():
    assert parse_ramp("900Mi..2Gi@10Mi/s") == UsageRamp(900 * MI, 2048 * MI, 10 * MI)
    assert parse_ramp("2Gi..900Mi@10Mi/s") == UsageRamp(2048 * MI, 900 * MI, 10 * MI)


def test_ramp_without_rate_takes_one_second():
    jump = parse_ramp("1Gi..2Gi")
    assert (jump.at(0), jump.at(1), compute_ramp_end(jump)) == (1024 * MI, 2048 * MI, 1)


@pytest.mark.parametrize("text", ["+100Mi@5Mi/s", "..300Mi@5Mi/s"])
def test_ramp_can_start_at_the_current_usage(text):
    assert parse_ramp(text, 200 * MI) == UsageRamp(200 * MI, 300 * MI, 5 * MI)


def test_single_amount_is_constant():
    assert parse_ramp("512Mi") == UsageRamp(512 * MI, 512 * MI)
    assert compute_ramp_end(parse_ramp("512Mi")) == 0


def test_ramp_ends_when_target_is_reached():
    slow = parse_ramp("0..25Mi@10Mi/s")
    assert [slow.at(second) // MI for second in range(compute_ramp_end(slow) + 1)] == [
        0,
        10,
        20,
        25,
    ]


def test_fractional_bytes_round_up():
    assert parse_ramp("1500m") == UsageRamp(2, 2)


@pytest.mark.parametrize(
    ("text", "workload", "container"),
    [
        ("shop/Deployment/api=1Gi", "shop/Deployment/api", None),
        ("api:app=1Gi", "api", "app"),
    ],
)
def test_growth_names_workload_or_container(text, workload, container):
    assert parse_growth(text) == MemoryGrowth(workload, container, "1Gi")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("api", "expected WORKLOAD=FROM..TO@RATE"),
        ("=1Gi", "invalid ramp"),
        ("api:=1Gi", "invalid ramp"),
        ("api=", "invalid quantity '' in ''"),
        ("api=1Gi..", "invalid quantity '' in '1Gi..'"),
        ("api=1Gi@1Mi/s", "a rate requires FROM..TO"),
        ("api=1Gi..2Gi@1Mi", "invalid rate '1Mi'"),
        ("api=1Gi..2Gi@0/s", "the rate must be positive"),
        ("api=-1Gi", "'-1Gi' in '-1Gi' is out of range"),
        ("api=9E..10E", "'10E' in '9E..10E' is out of range"),
        ("api=1Gi..lots", "invalid quantity 'lots' in '1Gi..lots'"),
        ("api=" + "9" * 5000, "invalid quantity "),
    ],
)
def test_malformed_growth_raises_usage_error(text, message):
    with pytest.raises(UsageError) as caught:
        parse_growth(text)
    assert message in str(caught.value)
    assert len(str(caught.value)) < 2000
