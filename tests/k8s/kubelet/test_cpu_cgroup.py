"""CPU shares, weight and quota against every cpu vector."""

from __future__ import annotations

import pytest

from qoslint.k8s.kubelet.cgroups import (
    cpu_shares_to_weight,
    milli_cpu_to_quota,
    milli_cpu_to_shares,
)


@pytest.mark.vectors("cpu")
def test_shares_weight_and_quota_match_kubernetes(vectors):
    vectors.check(evaluate_vector)


def evaluate_vector(row):
    milli_cpu = row["in"]["milliCPU"]
    shares = milli_cpu_to_shares(milli_cpu)
    return {
        "shares": shares,
        "weight": cpu_shares_to_weight(shares),
        "quota": milli_cpu_to_quota(milli_cpu),
    }


def test_disabled_cfs_quota_gives_zero():
    assert milli_cpu_to_quota(500, None) == 0


def test_quota_scales_with_period_down_to_one_millisecond():
    assert [milli_cpu_to_quota(milli, 20_000) for milli in (500, 10)] == [10_000, 1000]
