"""Pressure ranges and usage caps of eviction signals."""

from __future__ import annotations

import pytest

from qoslint.cluster.nodes.kubelet import build_kubelet
from qoslint.cluster.nodes.profile import parse_node_profile
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.eviction.usage import PressureRange, compute_pressure
from qoslint.k8s.api.features import KubernetesVersion, resolve_features
from qoslint.k8s.kubelet.thresholds import FilesystemLayout, Signal

VERSION = KubernetesVersion(1, 36)
SIZES = {
    "memory": "4Gi",
    "ephemeral-storage": 1000,
    "inodes": 100,
    "imagefs": 2000,
    "imagefs-inodes": 200,
    "pid": 500,
}
USED = {"ephemeral-storage": 100, "inodes": 10, "imagefs": 200, "imagefs-inodes": 20, "pid": 50}
IMAGEFS_RESOURCES = ("imagefs", "imagefs-inodes")
THRESHOLDS = {
    "nodefs.available": "30",
    "nodefs.inodesFree": "3",
    "imagefs.available": "70",
    "imagefs.inodesFree": "7",
    "pid.available": "40",
}
ON_NODEFS = (1000, PressureRange(1000 - 30 + 1 - 100, 900))
NODEFS_INODES = (100, PressureRange(100 - 3 + 1 - 10, 90))
ON_IMAGEFS = (2000, PressureRange(2000 - 70 + 1 - 200, 1800))
IMAGEFS_INODES = (200, PressureRange(200 - 7 + 1 - 20, 180))


def make_kubelet(filesystems, sizes=SIZES, used=USED, **config):
    def filter_for_layout(amounts):
        shared = filesystems is FilesystemLayout.NODEFS
        return {
            name: n for name, n in amounts.items() if not shared or name not in IMAGEFS_RESOURCES
        }

    data = {
        "name": "n1",
        "capacity": filter_for_layout(sizes),
        "daemons": filter_for_layout(used),
        "filesystems": str(filesystems),
        "kubelet": {"evictionHard": THRESHOLDS, **config},
    }
    ref = FieldRef(ObjectId("nodes.yaml", 0, ()), ())
    return build_kubelet(parse_node_profile(data, VERSION, ref), resolve_features(VERSION))


@pytest.mark.parametrize(
    ("filesystems", "signal", "expected"),
    [
        (FilesystemLayout.NODEFS, Signal.NODEFS, ON_NODEFS),
        (FilesystemLayout.NODEFS, Signal.NODEFS_INODES, NODEFS_INODES),
        # The imagefs threshold applies to the single shared filesystem.
        (FilesystemLayout.NODEFS, Signal.IMAGEFS, (1000, PressureRange(1000 - 70 + 1 - 100, 900))),
        (
            FilesystemLayout.NODEFS,
            Signal.IMAGEFS_INODES,
            (100, PressureRange(100 - 7 + 1 - 10, 90)),
        ),
        (FilesystemLayout.NODEFS, Signal.CONTAINERFS, ON_NODEFS),
        (FilesystemLayout.NODEFS, Signal.CONTAINERFS_INODES, NODEFS_INODES),
        (FilesystemLayout.IMAGEFS, Signal.NODEFS, ON_NODEFS),
        (FilesystemLayout.IMAGEFS, Signal.NODEFS_INODES, NODEFS_INODES),
        (FilesystemLayout.IMAGEFS, Signal.IMAGEFS, ON_IMAGEFS),
        (FilesystemLayout.IMAGEFS, Signal.IMAGEFS_INODES, IMAGEFS_INODES),
        (FilesystemLayout.IMAGEFS, Signal.CONTAINERFS, ON_IMAGEFS),
        (FilesystemLayout.IMAGEFS, Signal.CONTAINERFS_INODES, IMAGEFS_INODES),
        (FilesystemLayout.SPLIT, Signal.NODEFS, ON_NODEFS),
        (FilesystemLayout.SPLIT, Signal.NODEFS_INODES, NODEFS_INODES),
        (FilesystemLayout.SPLIT, Signal.IMAGEFS, ON_IMAGEFS),
        (FilesystemLayout.SPLIT, Signal.IMAGEFS_INODES, IMAGEFS_INODES),
        (FilesystemLayout.SPLIT, Signal.CONTAINERFS, ON_NODEFS),
        (FilesystemLayout.SPLIT, Signal.CONTAINERFS_INODES, NODEFS_INODES),
    ],
)
def test_disk_signal_watches_filesystem_of_layout(filesystems, signal, expected):
    pressure = compute_pressure(make_kubelet(filesystems), signal)
    assert (pressure.capacity, pressure.pressure_range) == expected


def test_undeclared_capacity_gives_unbounded_range():
    sizes = {"memory": "4Gi"}
    pressure = compute_pressure(
        make_kubelet(FilesystemLayout.SPLIT, sizes, {}), Signal.IMAGEFS_INODES
    )
    assert (pressure.capacity, pressure.pressure_range) == (None, PressureRange(None, None))


def test_pid_range_starts_at_zero_because_threads_count():
    assert compute_pressure(
        make_kubelet(FilesystemLayout.NODEFS), Signal.PID
    ).pressure_range == PressureRange(0, 450)


def test_reserved_pids_reduce_range():
    pressure = compute_pressure(
        make_kubelet(FilesystemLayout.NODEFS, kubeReserved={"pid": "100"}), Signal.PID
    )
    assert pressure.pressure_range == PressureRange(0, 400)


MI = 2**20
MEMORY = {"memory": "1000Mi"}
RESERVED = {
    "evictionHard": {"memory.available": "100Mi"},
    "systemReserved": {"memory": "200Mi"},
}


@pytest.mark.parametrize(("enforced", "maximum"), [(["pods"], 800), (["none"], 1000)])
def test_enforced_kubepods_limit_caps_pod_memory(enforced, maximum):
    kubelet = make_kubelet(
        FilesystemLayout.NODEFS, MEMORY, {}, **RESERVED, enforceNodeAllocatable=enforced
    )
    assert compute_pressure(kubelet, Signal.MEMORY).caps.maximum == maximum * MI


def test_kubepods_limit_caps_pod_processes():
    pressure = compute_pressure(
        make_kubelet(FilesystemLayout.NODEFS, kubeReserved={"pid": "100"}), Signal.PID
    )
    assert pressure.caps.maximum == 400
