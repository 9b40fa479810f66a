"""Eviction signals and thresholds: defaults, parsing and conversion to quantities.

Mirrors `pkg/kubelet/eviction/helpers.go` ParseThresholdConfig and UpdateContainerFsThresholds, and
`pkg/kubelet/eviction/api/types.go` (unchanged in v1.31 to v1.36).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from enum import StrEnum
from types import MappingProxyType
from typing import NamedTuple, TypeVar

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.quantity import Quantity, QuantityFormat, new_quantity, parse_quantity
from qoslint.k8s.gocompat.duration import parse_duration
from qoslint.k8s.gocompat.integers import MAX_INT64, MIN_INT64
from qoslint.k8s.gocompat.strconv import divide_float32, parse_float32


class Signal(StrEnum):
    """An eviction signal, including the kubelet's internal one for allocatable memory."""

    MEMORY = "memory.available"
    ALLOCATABLE_MEMORY = "allocatableMemory.available"
    NODEFS = "nodefs.available"
    NODEFS_INODES = "nodefs.inodesFree"
    IMAGEFS = "imagefs.available"
    IMAGEFS_INODES = "imagefs.inodesFree"
    CONTAINERFS = "containerfs.available"
    CONTAINERFS_INODES = "containerfs.inodesFree"
    PID = "pid.available"


class StarvedResource(StrEnum):
    """The resource that a signal monitors, as named in eviction messages."""

    MEMORY = "memory"
    EPHEMERAL_STORAGE = "ephemeral-storage"
    INODES = "inodes"
    PIDS = "pids"


class NodeCondition(StrEnum):
    """A condition of a node under pressure."""

    MEMORY_PRESSURE = "MemoryPressure"
    DISK_PRESSURE = "DiskPressure"
    PID_PRESSURE = "PIDPressure"


class FilesystemLayout(StrEnum):
    """The distribution of images, writable layers, logs and volumes over filesystems.

    `NODEFS`: everything on nodefs. `IMAGEFS`: images and writable layers on imagefs. `SPLIT`: only
    images on imagefs.
    """

    NODEFS = "nodefs"
    IMAGEFS = "imagefs"
    SPLIT = "split"


MEMORY_SIGNALS = frozenset({Signal.MEMORY, Signal.ALLOCATABLE_MEMORY})
INODE_SIGNALS = frozenset({Signal.NODEFS_INODES, Signal.IMAGEFS_INODES, Signal.CONTAINERFS_INODES})


def signal_to_resource(signal: Signal) -> StarvedResource:
    """Return the resource that a signal monitors (`helpers.go signalToResource`)."""
    if signal in MEMORY_SIGNALS:
        return StarvedResource.MEMORY
    if signal in INODE_SIGNALS:
        return StarvedResource.INODES
    return StarvedResource.PIDS if signal is Signal.PID else StarvedResource.EPHEMERAL_STORAGE


def signal_to_node_condition(signal: Signal) -> NodeCondition:
    """Return the condition that a met threshold sets (`helpers.go signalToNodeCondition`)."""
    if signal in MEMORY_SIGNALS:
        return NodeCondition.MEMORY_PRESSURE
    return NodeCondition.PID_PRESSURE if signal is Signal.PID else NodeCondition.DISK_PRESSURE


PODS_ENFORCEMENT = "pods"
"""The entry of enforceNodeAllocatable that limits the pods' cgroup."""

_NODE_FS = (Signal.NODEFS, Signal.NODEFS_INODES)
_IMAGE_FS = (Signal.IMAGEFS, Signal.IMAGEFS_INODES)
_CONTAINER_FS = (Signal.CONTAINERFS, Signal.CONTAINERFS_INODES)
_EMPTY: Mapping[str, str] = MappingProxyType({})
_DEFAULT_EVICTION_HARD: Mapping[str, Mapping[str, str]] = MappingProxyType(
    {
        "linux": MappingProxyType(
            {
                "memory.available": "100Mi",
                "nodefs.available": "10%",
                "nodefs.inodesFree": "5%",
                "imagefs.available": "15%",
                "imagefs.inodesFree": "5%",
            }
        ),
        "windows": MappingProxyType(
            {
                "memory.available": "500Mi",
                "nodefs.available": "10%",
                "imagefs.available": "15%",
            }
        ),
    }
)
_T = TypeVar("_T")


class KubeletStartError(ValueError):
    """A configuration error that prevents the kubelet from starting.

    The kubelet reports an arbitrary one of the messages, because Go maps are unordered.
    """

    def __init__(self, messages: Iterable[str]) -> None:
        """Store the messages, sorted and deduplicated."""
        self.messages = tuple(sorted(set(messages)))
        super().__init__("; ".join(self.messages))


class ThresholdValue(NamedTuple):
    """A quantity or, if that is None, a float32 fraction of the capacity (1 is 100%)."""

    quantity: Quantity | None = None
    percentage: float = 0.0


class Threshold(NamedTuple):
    """An eviction threshold, which is met when less than `value` is available."""

    signal: Signal
    value: ThresholdValue
    grace_period: int = 0
    """Nanoseconds."""
    min_reclaim: ThresholdValue | None = None

    @property
    def is_hard(self) -> bool:
        """Whether the grace period is 0, even in `evictionSoft` (`isHardEvictionThreshold`)."""
        return self.grace_period == 0

    def resolve(self, capacity: int) -> Quantity:
        """Return the threshold as an absolute quantity: bytes, inodes or PIDs."""
        return get_threshold_quantity(self.value, capacity)


def get_default_eviction_hard(os: str) -> Mapping[str, str]:
    """Return the default hard thresholds for `linux` or `windows`.

    `pkg/kubelet/eviction/defaults_{linux,windows}.go`; `imagefs.inodesFree` since v1.30.
    """
    return _DEFAULT_EVICTION_HARD[os]


def resolve_eviction_hard(
    configured: Mapping[str, str] | None, merge_defaults: bool, os: str, features: Features
) -> Mapping[str, str]:
    """Return the effective hard thresholds.

    Setting `evictionHard` discards all defaults, unless mergeDefaultEvictionSettings is enabled
    (since v1.33).
    """
    if configured is None:
        return get_default_eviction_hard(os)
    if merge_defaults and features.since(33):
        return {**get_default_eviction_hard(os), **configured}
    return configured


def get_threshold_quantity(value: ThresholdValue, capacity: int) -> Quantity:
    """Convert a threshold value to a quantity (`project/types.go GetThresholdQuantity`).

    Percentages carry float32 rounding error: 10% of 100Gi is 10737418400.
    """
    if value.quantity is not None:
        return value.quantity
    product = float(capacity) * value.percentage
    return new_quantity(_to_int64(product), QuantityFormat.BINARY_SI)


def _to_int64(value: float) -> int:
    # On amd64, Go converts an out-of-range float to the smallest int64.
    return int(value) if abs(value) <= MAX_INT64 else MIN_INT64


def parse_threshold_config(
    eviction_hard: Mapping[str, str],
    eviction_soft: Mapping[str, str] = _EMPTY,
    grace_periods: Mapping[str, str] = _EMPTY,
    minimum_reclaims: Mapping[str, str] = _EMPTY,
    enforce_node_allocatable: Iterable[str] = (),
) -> tuple[Threshold, ...]:
    """Parse the eviction thresholds, hard ones first, or raise KubeletStartError."""
    hard = _parse_statements(eviction_hard, _parse_threshold_value)
    soft = _parse_statements(eviction_soft, _parse_threshold_value)
    periods = _parse_statements(grace_periods, _parse_grace_period)
    reclaims = _parse_statements(minimum_reclaims, _parse_minimum_reclaim)
    missing = [signal for signal, value in soft.items() if value and signal not in periods]
    if missing:
        text = "grace period must be specified for the soft eviction threshold"
        raise KubeletStartError(f"{text} {signal}" for signal in missing)
    thresholds = (
        *(Threshold(s, value, 0, reclaims.get(s)) for s, value in hard.items() if value),
        *(Threshold(s, value, periods[s], reclaims.get(s)) for s, value in soft.items() if value),
    )
    if PODS_ENFORCEMENT in enforce_node_allocatable:
        return _add_allocatable_thresholds(thresholds)
    return thresholds


def _parse_statements(
    statements: Mapping[str, str], parse_value: Callable[[Signal, str], _T]
) -> dict[Signal, _T]:
    values, messages = {}, []
    for name, text in sorted(statements.items()):
        try:
            signal = _parse_signal(name)
            values[signal] = parse_value(signal, text)
        except ValueError as error:
            messages.append(str(error))
    if messages:
        raise KubeletStartError(messages)
    return values


def _parse_signal(name: str) -> Signal:
    try:
        return Signal(name)
    except ValueError:
        raise ValueError(f"unsupported eviction signal {name}") from None


def _parse_threshold_value(signal: Signal, text: str) -> ThresholdValue | None:
    """Parse a quantity or percentage; `0%` and `100%` disable the threshold and give None."""
    if text in ("0%", "100%"):
        return None
    if text.endswith("%"):
        percentage = _parse_percentage(text)
        if percentage < 0:
            raise ValueError(f"eviction percentage threshold {signal} must be >= 0%: {text}")
        if percentage > 1:
            raise ValueError(f"eviction percentage threshold {signal} must be <= 100%: {text}")
        return ThresholdValue(percentage=percentage)
    quantity = parse_quantity(text)
    if quantity.sign <= 0:
        raise ValueError(f"eviction threshold {signal} must be positive: {quantity}")
    return ThresholdValue(quantity)


def _parse_percentage(text: str) -> float:
    return divide_float32(parse_float32(text.rstrip("%")), 100)


def _parse_grace_period(_: Signal, text: str) -> int:
    period = parse_duration(text)
    if period < 0:
        raise ValueError(
            f"invalid eviction grace period specified: {text}, must be a positive value"
        )
    return period


def _parse_minimum_reclaim(signal: Signal, text: str) -> ThresholdValue:
    if text.endswith("%"):
        percentage = _parse_percentage(text)
        if percentage <= 0:
            raise ValueError(
                f"eviction percentage minimum reclaim {signal} must be positive: {text}"
            )
        return ThresholdValue(percentage=percentage)
    quantity = parse_quantity(text)
    if quantity.sign < 0:
        raise ValueError(f"negative eviction minimum reclaim specified for {signal}")
    return ThresholdValue(quantity)


def _add_allocatable_thresholds(thresholds: tuple[Threshold, ...]) -> tuple[Threshold, ...]:
    """Add an `allocatableMemory.available` copy of each hard memory threshold.

    A copied percentage is relative to the kubepods cgroup limit, not to the node's memory.
    """
    copies = (
        Threshold(Signal.ALLOCATABLE_MEMORY, threshold.value, 0, threshold.min_reclaim)
        for threshold in thresholds
        if threshold.signal is Signal.MEMORY and threshold.is_hard
    )
    return (*thresholds, *copies)


def update_container_fs_thresholds(
    thresholds: Iterable[Threshold], filesystems: FilesystemLayout
) -> tuple[Threshold, ...]:
    """Derive the containerfs thresholds, which are not configurable (since v1.29).

    They are copied from the filesystem that stores the writable layers. The kubelet logs and
    discards any configured ones.
    """
    retained = tuple(threshold for threshold in thresholds if threshold.signal not in _CONTAINER_FS)
    sources = _IMAGE_FS if filesystems is FilesystemLayout.IMAGEFS else _NODE_FS
    copies = (
        threshold
        for signal, source in zip(_CONTAINER_FS, sources, strict=True)
        for threshold in _copy_thresholds(retained, source, signal)
    )
    return (*retained, *copies)


def _copy_thresholds(
    thresholds: tuple[Threshold, ...], source: Signal, signal: Signal
) -> Iterator[Threshold]:
    """Copy the hard and soft thresholds of `source` to `signal`.

    A soft threshold with a zero grace period counts as hard; the kubelet then copies the later one.
    """
    for hard in (True, False):
        matching = [
            threshold
            for threshold in thresholds
            if threshold.signal is source and threshold.is_hard is hard
        ]
        if matching:
            yield matching[-1]._replace(signal=signal)
