"""Pod statistics, and the usage that counts toward each eviction signal.

Mirrors `staging/src/k8s.io/kubelet/pkg/apis/stats/v1alpha1/types.go PodStats` and, in
`pkg/kubelet/eviction/helpers.go`, memoryUsage, podDiskUsage, processUsage, localVolumeNames and
the filesystem parts of buildSignalToRankFunc (unchanged in v1.31 to v1.36).
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import Enum, auto
from typing import NamedTuple

from qoslint.k8s.api.pod import Pod, Volume
from qoslint.k8s.kubelet.thresholds import (
    FilesystemLayout,
    Signal,
    StarvedResource,
    signal_to_resource,
)


class FsStats(NamedTuple):
    """Bytes and inodes used; None where nothing was measured, which counts as zero."""

    used_bytes: int | None = None
    inodes_used: int | None = None


class ContainerStats(NamedTuple):
    """A container's writable layer, logs, and working set in bytes."""

    name: str
    rootfs: FsStats = FsStats()
    logs: FsStats = FsStats()
    working_set: int | None = None


class VolumeStats(NamedTuple):
    """The filesystem usage of a volume."""

    name: str
    fs: FsStats = FsStats()


class PodStats(NamedTuple):
    """Measured usage of a pod: working set in bytes, processes, containers and volumes."""

    working_set: int | None = None
    processes: int | None = None
    containers: tuple[ContainerStats, ...] = ()
    volumes: tuple[VolumeStats, ...] = ()


class FsPart(Enum):
    """A part of a pod's disk usage; image layers are never counted."""

    ROOTFS = auto()
    LOGS = auto()
    LOCAL_VOLUMES = auto()


_ALL_PARTS = frozenset(FsPart)
_NODEFS_PARTS = frozenset({FsPart.LOGS, FsPart.LOCAL_VOLUMES})
IMAGEFS_SIGNALS = frozenset({Signal.IMAGEFS, Signal.IMAGEFS_INODES})
_NODEFS_SIGNALS = frozenset({Signal.NODEFS, Signal.NODEFS_INODES})
_LOCAL_SOURCES = frozenset({"hostPath", "configMap", "gitRepo"})


def compute_signal_usage(
    pod: Pod, stats: PodStats, signal: Signal, filesystems: FilesystemLayout
) -> int:
    """Return the pod's usage for a signal in bytes, inodes or processes.

    Missing measurements count as zero. The working set includes active page cache but not swap.
    """
    resource = signal_to_resource(signal)
    if resource is StarvedResource.MEMORY:
        return stats.working_set or 0
    if resource is StarvedResource.PIDS:
        return stats.processes or 0
    parts = get_measured_fs_parts(signal, filesystems)
    used = _iter_fs_stats(pod, stats, parts)
    if resource is StarvedResource.INODES:
        return sum(part.inodes_used or 0 for part in used)
    return sum(part.used_bytes or 0 for part in used)


def get_measured_fs_parts(signal: Signal, filesystems: FilesystemLayout) -> frozenset[FsPart]:
    """Return the parts of disk usage that count for a signal (`buildSignalToRankFunc`).

    With a split image filesystem, every pod's imagefs usage is 0.
    """
    match filesystems:
        case FilesystemLayout.NODEFS:
            return _ALL_PARTS
        case FilesystemLayout.IMAGEFS:
            return _NODEFS_PARTS if signal in _NODEFS_SIGNALS else frozenset({FsPart.ROOTFS})
        case FilesystemLayout.SPLIT:
            return frozenset() if signal in IMAGEFS_SIGNALS else _ALL_PARTS


def has_partial_disk_usage(signal: Signal, filesystems: FilesystemLayout) -> bool:
    """Return whether this is a disk signal that ignores some or all of a pod's disk usage."""
    starved = signal_to_resource(signal)
    on_disk = starved in (StarvedResource.EPHEMERAL_STORAGE, StarvedResource.INODES)
    return on_disk and get_measured_fs_parts(signal, filesystems) != _ALL_PARTS


def is_local_volume(volume: Volume) -> bool:
    """Return whether the volume counts toward the pod's disk usage.

    `helpers.go localVolumeNames`, `pkg/volume/util/util.go IsLocalEphemeralVolume`. Secret,
    projected and downwardAPI volumes do not, and an emptyDir in memory is part of the working set.
    """
    # Without a source it is an emptyDir (`pkg/apis/core/v1/defaults.go SetDefaults_Volume`).
    return volume.source in _LOCAL_SOURCES or (
        volume.source in ("", "emptyDir") and volume.medium == ""
    )


def _iter_fs_stats(pod: Pod, stats: PodStats, parts: frozenset[FsPart]) -> Iterator[FsStats]:
    for container in stats.containers:
        if FsPart.ROOTFS in parts:
            yield container.rootfs
        if FsPart.LOGS in parts:
            yield container.logs
    if FsPart.LOCAL_VOLUMES in parts:
        # If names repeat, the first entry wins.
        volume_stats = {volume.name: volume.fs for volume in reversed(stats.volumes)}
        for volume in pod.volumes:
            if is_local_volume(volume) and volume.name in volume_stats:
                yield volume_stats[volume.name]
