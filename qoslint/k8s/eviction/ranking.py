"""The kubelet's ranking of pods for node-pressure eviction.

Mirrors `pkg/kubelet/eviction/helpers.go`: rankMemoryPressure, rankDiskPressureFunc and
rankPIDPressure with their comparators (unchanged in v1.31 to v1.36; requests change in v1.34).

The comparators are written as sort keys. Pods with equal keys tie: the kubelet's sort is not
stable, so any of them may come first.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from itertools import groupby
from typing import NamedTuple, TypeAlias

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import EPHEMERAL_STORAGE, MEMORY, Pod, is_critical_pod
from qoslint.k8s.api.pod_resources import compute_eviction_requests
from qoslint.k8s.api.quantity import NANOS_PER_UNIT, ZERO, Quantity, QuantityFormat, new_quantity
from qoslint.k8s.eviction.pod_stats import PodStats, compute_signal_usage
from qoslint.k8s.kubelet.thresholds import (
    FilesystemLayout,
    Signal,
    StarvedResource,
    signal_to_resource,
)

RankKey: TypeAlias = tuple[int, int, int]
"""A sort key: the smaller key is evicted first, and equal keys tie."""

RankKeyFunction: TypeAlias = Callable[[int | None, int, int], RankKey]
"""A function of usage (None without stats), request in billionths, and priority."""


_NO_STATS, _EXCEEDS, _WITHIN = range(3)


def _request_rank_key(usage: int | None, request_nanos: int, priority: int) -> RankKey:
    """Return the sort key for memory and disk space pressure.

    Pods without stats come first, then pods strictly above their request. Within each group, lower
    priority comes first, then larger usage minus request (`exceedMemoryRequests`, `priority`,
    `memory`; `exceedDiskRequests`, `disk`).
    """
    if usage is None:
        return _NO_STATS, priority, 0
    overage = usage * NANOS_PER_UNIT - request_nanos
    return _EXCEEDS if overage > 0 else _WITHIN, priority, -overage


def _inodes_rank_key(usage: int | None, request_nanos: int, priority: int) -> RankKey:
    """Return the sort key for inode pressure, where any usage exceeds the request.

    `disk` still subtracts the ephemeral-storage request, bytes from inodes, so that a pod with
    such a request goes after all others of its priority.
    """
    if usage is None:
        return _NO_STATS, priority, 0
    exceeds = _EXCEEDS if usage > 0 else _WITHIN
    return exceeds, priority, request_nanos - usage * NANOS_PER_UNIT


def process_rank_key(usage: int | None, request_nanos: int, priority: int) -> RankKey:
    """Return the sort key for PID pressure (`priority`, `process`).

    Lower priority comes first, then pods without stats, then more processes. Requests are ignored.
    """
    if usage is None:
        return priority, _NO_STATS, 0
    return priority, _EXCEEDS, -usage


def get_rank_key_function(signal: Signal) -> RankKeyFunction:
    """Return the sort key function for a signal (`helpers.go buildSignalToRankFunc`)."""
    match signal_to_resource(signal):
        case StarvedResource.MEMORY | StarvedResource.EPHEMERAL_STORAGE:
            return _request_rank_key
        case StarvedResource.INODES:
            return _inodes_rank_key
        case StarvedResource.PIDS:
            return process_rank_key


def get_signal_request(pod: Pod, signal: Signal, features: Features) -> Quantity:
    """Return the request that usage is compared with: memory, storage, or zero for PIDs.

    `features` are the kubelet's. For inodes the request is in bytes; see `_inodes_rank_key`.
    """
    match signal_to_resource(signal):
        case StarvedResource.MEMORY:
            return compute_eviction_requests(pod, features)[MEMORY]
        case StarvedResource.PIDS:
            return ZERO
        case _:
            return compute_eviction_requests(pod, features)[EPHEMERAL_STORAGE]


def exceeds_request(signal: Signal, usage: int | None, request_nanos: int) -> bool:
    """Return whether the pod ranks as above its request; false without stats and for PIDs."""
    if usage is None or signal is Signal.PID:
        return False
    return get_rank_key_function(signal)(usage, request_nanos, 0)[0] == _EXCEEDS


class RankInput(NamedTuple):
    """A pod's ranking data for one signal. Critical pods are ranked but never evicted."""

    usage: int | None
    """Bytes, inodes or processes; None if the kubelet found no stats."""
    request: Quantity
    priority: int
    critical: bool


def build_rank_input(
    pod: Pod,
    stats: PodStats | None,
    signal: Signal,
    filesystems: FilesystemLayout,
    features: Features,
) -> RankInput:
    """Extract a pod's ranking data for a signal; a missing priority counts as 0."""
    return RankInput(
        None if stats is None else compute_signal_usage(pod, stats, signal, filesystems),
        get_signal_request(pod, signal, features),
        pod.priority or 0,
        is_critical_pod(pod),
    )


def rank_for_eviction(
    candidates: Sequence[RankInput], signal: Signal
) -> tuple[tuple[int, ...], ...]:
    """Return the indexes of the candidates in eviction order, grouped by ties."""
    key = get_rank_key_function(signal)
    return group_ties(
        [
            key(candidate.usage, candidate.request.nanos, candidate.priority)
            for candidate in candidates
        ]
    )


def group_ties(keys: Sequence[RankKey]) -> tuple[tuple[int, ...], ...]:
    """Return the indexes of the keys in ascending key order, grouped by equal keys."""
    order = sorted(range(len(keys)), key=keys.__getitem__)
    return tuple(tuple(group) for _, group in groupby(order, key=keys.__getitem__))


def select_victims(groups: Sequence[Sequence[int]], critical: Collection[int]) -> tuple[int, ...]:
    """Return the first non-critical pods in a ranking (`eviction_manager.go evictPod`).

    The kubelet evicts one of them. There are several if they tie, and none if all pods are
    critical.
    """
    for group in groups:
        if evictable := tuple(index for index in group if index not in critical):
            return evictable
    return ()


def usage_to_quantity(signal: Signal, usage: int) -> Quantity:
    """Convert usage to a quantity: binary suffixes for bytes, decimal ones for counts."""
    is_count = signal_to_resource(signal) in (StarvedResource.INODES, StarvedResource.PIDS)
    return new_quantity(usage, QuantityFormat.DECIMAL_SI if is_count else QuantityFormat.BINARY_SI)
