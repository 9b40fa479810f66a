"""The eviction manager, compared with results recorded from the kubelet."""

from __future__ import annotations

import struct

import pytest

from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import Container, Pod
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.manager import (
    ActivePod,
    EvictionConfig,
    EvictionState,
    GarbageKind,
    SignalObservation,
    get_reclaimable_garbage,
    synchronize,
)
from qoslint.k8s.eviction.pod_stats import PodStats
from qoslint.k8s.kubelet.thresholds import FilesystemLayout, Signal, Threshold, ThresholdValue
from tests.k8s.eviction.builders import decode_stored_pod, parse_pod_stats

HOUR = 3600 * 10**9


@pytest.mark.vectors("evict")
def test_evictions_match_kubelet(vectors):
    vectors.check(lambda row: evaluate_vector(row, vectors.features))


def evaluate_vector(row, features):
    inputs, expected = row["in"], row["out"].get("passes", ())
    config = build_config(inputs["kubeletConfig"], features)
    pods = [
        ActivePod(decode_stored_pod(entry["pod"], features), parse_pod_stats(entry["stats"]))
        for entry in inputs["pods"]
    ]
    memory = inputs["nodeMemory"]
    capacity = memory["available"] + memory["workingSet"]
    observations = {Signal.MEMORY: SignalObservation(memory["available"], capacity)}
    state, passes = EvictionState(), []
    for number in range(inputs["passes"]):
        sync_result = synchronize(config, state, number * HOUR, pods, observations)
        passes.append(serialize_pass(sync_result, expected[number].get("evicted")))
        state = sync_result.state
    return {"accepted": True, "passes": passes}


def serialize_pass(sync_result, evicted):
    """Serialize a pass, choosing the recorded victim if several are possible."""
    possible = {
        victim.pod: victim for reclaim in sync_result.reclaims for victim in reclaim.victims
    }
    victim = possible.get(evicted, next(iter(possible.values()), None))
    result = {"evicted": victim and victim.pod, "nodeConditions": list(sync_result.conditions)}
    return result | ({"graceOverride": victim.grace_period_override} if victim else {})


def parse_threshold_value(text):
    if text.endswith("%"):
        (share,) = struct.unpack("f", struct.pack("f", float(text[:-1])))
        (share,) = struct.unpack("f", struct.pack("f", share / 100))
        return ThresholdValue(percentage=share)
    return ThresholdValue(parse_quantity(text))


def build_config(data, kubelet):
    reclaim = data.get("evictionMinimumReclaim", {})
    grace_periods = data.get("evictionSoftGracePeriod", {})
    hard = data.get("evictionHard", {"memory.available": "100Mi"})
    soft = data.get("evictionSoft", {})
    unit = {"s": 10**9, "m": 60 * 10**9, "h": HOUR}

    def make_threshold(signal, text, grace):
        return Threshold(
            Signal(signal),
            parse_threshold_value(text),
            grace,
            parse_threshold_value(reclaim[signal]) if signal in reclaim else None,
        )

    thresholds = [make_threshold(s, t, 0) for s, t in hard.items()]
    thresholds += [
        make_threshold(s, t, int(grace_periods[s][:-1]) * unit[grace_periods[s][-1]])
        for s, t in soft.items()
    ]
    return EvictionConfig(
        tuple(thresholds),
        kubelet,
        max_pod_grace_period_seconds=data.get("evictionMaxPodGracePeriod", 0),
    )


HARD = Threshold(Signal.MEMORY, parse_threshold_value("100Mi"))
SOFT = Threshold(Signal.MEMORY, parse_threshold_value("500Mi"), 10**9)
LARGE_POD = ActivePod(Pod((Container("c"),)), PodStats(working_set=2**30))


def run_passes(config, *observed, pods=(LARGE_POD,)):
    """Run passes 10 s apart on a 1 GiB node, one per `(available bytes, sample time)`."""
    state = EvictionState()
    for number, (available, time) in enumerate(observed):
        observations = {Signal.MEMORY: SignalObservation(available, 2**30, time)}
        sync_result = synchronize(config, state, number * 10 * 10**9, pods, observations)
        state = sync_result.state
        yield sync_result


def test_stale_stats_cause_no_eviction():
    config = EvictionConfig((HARD,), resolve_features("1.36"))
    results = run_passes(config, (0, 5), (0, 5), (0, 6), (0, None))
    assert [len(result.reclaims) for result in results] == [1, 0, 1, 1]


def test_either_memory_threshold_can_set_grace_period():
    config = EvictionConfig((HARD, SOFT), resolve_features("1.36"), max_pod_grace_period_seconds=60)
    first, second = run_passes(config, (0, None), (0, None))
    assert [reclaim.threshold for reclaim in first.reclaims] == [HARD]
    grace_periods = [reclaim.victims[0].grace_period_override for reclaim in second.reclaims]
    assert grace_periods == [1, 60]


def test_any_tied_pod_can_be_evicted():
    config = EvictionConfig((HARD,), resolve_features("1.36"))
    critical = ActivePod(LARGE_POD.pod._replace(static=True), LARGE_POD.stats)
    (sync_result,) = run_passes(config, (0, None), pods=(LARGE_POD, critical, LARGE_POD))
    (reclaim,) = sync_result.reclaims
    assert (reclaim.ranking, reclaim.skipped_critical) == (((0, 1, 2),), (1,))
    assert [victim.pod for victim in reclaim.victims] == [0, 2]


def test_a_kubelet_without_thresholds_does_nothing():
    config = EvictionConfig((), resolve_features("1.36"))
    (sync_result,) = run_passes(config, (0, None))
    assert (sync_result.conditions, sync_result.reclaims) == ((), ())


def test_unobserved_signal_meets_no_threshold():
    config = EvictionConfig((HARD,), resolve_features("1.36"))
    sync_result = synchronize(config, EvictionState(), 0, (LARGE_POD,), {})
    assert (sync_result.conditions, sync_result.reclaims) == ((), ())


def test_garbage_frees_nodefs_only_without_an_image_filesystem():
    assert get_reclaimable_garbage(Signal.NODEFS, FilesystemLayout.NODEFS) == (
        GarbageKind.DEAD_CONTAINERS,
        GarbageKind.UNUSED_IMAGES,
    )
    assert get_reclaimable_garbage(Signal.NODEFS, FilesystemLayout.IMAGEFS) == ()
