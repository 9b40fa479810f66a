"""One pass of the kubelet's eviction manager, as a pure state transition.

Mirrors `pkg/kubelet/eviction/eviction_manager.go synchronize` and the functions it calls in
`pkg/kubelet/eviction/helpers.go` (v1.31 to v1.36; the grace of soft evictions changes in v1.32).
Times are nanoseconds, as Go counts them. Only memory pressure is modeled: local storage limits are
not enforced, and no garbage is collected.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from enum import StrEnum
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import Pod
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, Quantity
from qoslint.k8s.eviction.pod_stats import PodStats
from qoslint.k8s.eviction.ranking import build_rank_input, rank_for_eviction, select_victims
from qoslint.k8s.gocompat.duration import SECOND
from qoslint.k8s.kubelet.thresholds import (
    MEMORY_SIGNALS,
    FilesystemLayout,
    NodeCondition,
    Signal,
    Threshold,
    get_threshold_quantity,
    signal_to_node_condition,
)

IMMEDIATE_EVICTION_GRACE_PERIOD_SECONDS = 1
"""The grace period for hard thresholds."""


class SignalObservation(NamedTuple):
    """The available amount and capacity, in bytes or counts, and the sample time if known."""

    available: int
    capacity: int
    time: int | None = None


SignalObservations: TypeAlias = Mapping[Signal, SignalObservation]
_NO_OBSERVATIONS: SignalObservations = MappingProxyType({})


class GarbageKind(StrEnum):
    """Data that the kubelet garbage-collects under disk pressure before evicting pods."""

    DEAD_CONTAINERS = "dead containers"
    UNUSED_IMAGES = "unused images"


class EvictionConfig(NamedTuple):
    """The eviction configuration (`pkg/kubelet/eviction/types.go Config`).

    The thresholds include those that the kubelet adds for containerfs.
    """

    thresholds: tuple[Threshold, ...]
    features: Features
    filesystems: FilesystemLayout = FilesystemLayout.NODEFS
    max_pod_grace_period_seconds: int = 0
    pressure_transition_period: int = 5 * 60 * SECOND


class ActivePod(NamedTuple):
    """A running pod and its stats, None if the kubelet has none."""

    pod: Pod
    stats: PodStats | None


class EvictionState(NamedTuple):
    """The state that the eviction manager carries from one pass to the next."""

    met: tuple[Threshold, ...] = ()
    """Thresholds met in the last pass whose grace period had elapsed."""
    first_observed: Mapping[Threshold, int] = MappingProxyType({})
    condition_last_observed: Mapping[NodeCondition, int] = MappingProxyType({})
    observations: SignalObservations = _NO_OBSERVATIONS


class EvictionVictim(NamedTuple):
    """The index of an evicted pod and its grace period in seconds; below 1 counts as 1."""

    pod: int
    grace_period_override: int


class ReclaimAction(NamedTuple):
    """The kubelet's response to one threshold.

    Exactly one of `victims` is evicted; there are several only if they tie. It is empty if every
    pod is critical. `skipped_critical` lists the critical pods ranked before or tied with the
    victims.
    """

    threshold: Threshold
    ranking: tuple[tuple[int, ...], ...]
    skipped_critical: tuple[int, ...]
    victims: tuple[EvictionVictim, ...]


class SyncResult(NamedTuple):
    """The result of one eviction pass.

    The kubelet performs exactly one of `reclaims`. There are several only if its choice is
    undefined (an unstable sort of a Go map).
    """

    conditions: tuple[NodeCondition, ...]
    reclaims: tuple[ReclaimAction, ...]
    state: EvictionState


def synchronize(
    config: EvictionConfig,
    state: EvictionState,
    now: int,
    pods: Sequence[ActivePod],
    observations: SignalObservations,
) -> SyncResult:
    """Run one eviction pass at time `now`, in nanoseconds.

    The result identifies pods by their index in `pods`.
    """
    met = thresholds_met(config.thresholds, observations)
    unresolved = _find_unresolved_thresholds(state.met, observations)
    first_observed = {
        item: state.first_observed.get(item, now) for item in _merge_thresholds(met, unresolved)
    }
    last_observed = dict(state.condition_last_observed) | {
        signal_to_node_condition(e.signal): now for e in first_observed
    }
    period = config.pressure_transition_period
    conditions = tuple(
        sorted(item for item, observed_at in last_observed.items() if now - observed_at < period)
    )
    due = tuple(
        item
        for item, observed_at in first_observed.items()
        if now - observed_at >= item.grace_period
    )
    next_state = EvictionState(
        due, MappingProxyType(first_observed), MappingProxyType(last_observed), observations
    )
    updated = [item for item in due if _has_updated_stats(item, observations, state.observations)]
    reclaims = tuple(_plan_reclaim(config, threshold, pods) for threshold in updated)
    return SyncResult(conditions, reclaims, next_state)


def thresholds_met(
    thresholds: Iterable[Threshold], observations: SignalObservations
) -> tuple[Threshold, ...]:
    """Return the thresholds that are met, ignoring signals without an observation."""
    return tuple(
        threshold
        for threshold in thresholds
        if (observation := observations.get(threshold.signal)) is not None
        and get_threshold_quantity(threshold.value, observation.capacity).nanos
        > observation.available * NANOS_PER_UNIT
    )


def _find_unresolved_thresholds(
    thresholds: Iterable[Threshold], observations: SignalObservations
) -> tuple[Threshold, ...]:
    """Return the thresholds that are still met when their minimum reclaim is added.

    `thresholdsMet` with enforceMinReclaim.
    """
    return tuple(
        threshold
        for threshold in thresholds
        if (observation := observations.get(threshold.signal)) is not None
        and _compute_reclaim_target(threshold, observation.capacity).nanos
        > observation.available * NANOS_PER_UNIT
    )


def _compute_reclaim_target(threshold: Threshold, capacity: int) -> Quantity:
    value = get_threshold_quantity(threshold.value, capacity)
    if threshold.min_reclaim is None:
        return value
    return value + get_threshold_quantity(threshold.min_reclaim, capacity)


def get_reclaimable_garbage(
    signal: Signal, filesystems: FilesystemLayout
) -> tuple[GarbageKind, ...]:
    """Return the garbage deleted before pods are evicted (`buildSignalToNodeReclaimFuncs`)."""
    if signal in MEMORY_SIGNALS or signal is Signal.PID:
        return ()
    on_images = signal in (Signal.IMAGEFS, Signal.IMAGEFS_INODES)
    on_nodefs = signal in (Signal.NODEFS, Signal.NODEFS_INODES)
    if filesystems is FilesystemLayout.SPLIT:
        return (GarbageKind.UNUSED_IMAGES,) if on_images else (GarbageKind.DEAD_CONTAINERS,)
    if filesystems is FilesystemLayout.IMAGEFS and on_nodefs:
        return ()
    return GarbageKind.DEAD_CONTAINERS, GarbageKind.UNUSED_IMAGES


def _compute_grace_period_override(config: EvictionConfig, threshold: Threshold, pod: Pod) -> int:
    """Return the grace period in seconds; the pod worker raises values below 1 to 1.

    Until v1.31 a soft eviction may give a pod more than its own terminationGracePeriodSeconds.
    """
    if threshold.grace_period == 0:
        return IMMEDIATE_EVICTION_GRACE_PERIOD_SECONDS
    max_seconds, pod_seconds = (
        config.max_pod_grace_period_seconds,
        pod.termination_grace_period_seconds,
    )
    return (
        max_seconds
        if pod_seconds is None or not config.features.since(32)
        else min(max_seconds, pod_seconds)
    )


def _merge_thresholds(
    met: Iterable[Threshold], unresolved: Iterable[Threshold]
) -> Iterator[Threshold]:
    """Deduplicate thresholds, ignoring their minimum reclaim (`mergeThresholds`)."""
    seen = set()
    for threshold in (*met, *unresolved):
        quantity = threshold.value.quantity
        value = threshold.value.percentage if quantity is None else quantity.nanos
        identity = (threshold.signal, threshold.grace_period, quantity is None, value)
        if identity not in seen:
            seen.add(identity)
            yield threshold


def _has_updated_stats(
    threshold: Threshold, observations: SignalObservations, last: SignalObservations
) -> bool:
    """Return whether the signal was sampled since the last pass (`thresholdsUpdatedStats`)."""
    observation, before = observations.get(threshold.signal), last.get(threshold.signal)
    if observation is None:
        return False
    if before is None or before.time is None or observation.time is None:
        return True
    return observation.time > before.time


def _plan_reclaim(
    config: EvictionConfig,
    threshold: Threshold,
    pods: Sequence[ActivePod],
) -> ReclaimAction:
    candidates = [
        build_rank_input(pod, stats, threshold.signal, config.filesystems, config.features)
        for pod, stats in pods
    ]
    ranking = rank_for_eviction(candidates, threshold.signal)
    critical = {index for index, candidate in enumerate(candidates) if candidate.critical}
    victims = select_victims(ranking, critical)
    return ReclaimAction(
        threshold,
        ranking,
        tuple(_find_skipped_critical(ranking, victims, critical)),
        tuple(
            EvictionVictim(i, _compute_grace_period_override(config, threshold, pods[i].pod))
            for i in victims
        ),
    )


def _find_skipped_critical(
    ranking: Sequence[Sequence[int]], victims: Sequence[int], critical: set[int]
) -> Iterator[int]:
    for group in ranking:
        yield from (index for index in group if index in critical)
        if any(index in victims for index in group):
            return
