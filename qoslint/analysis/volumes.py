"""Writable volume mounts and disk-backed emptyDirs of a pod template."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.objects import iter_authored_containers
from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.fields import as_list, as_mapping, as_str
from qoslint.core.span import FieldPath
from qoslint.k8s.api.pod import Volume
from qoslint.k8s.eviction.pod_stats import is_local_volume

_SMALL_CONTENT = re.compile(
    r"\b(?:sock|socket|key|cert|certificate|tls|token|secret|credential)s?\b"
)
_RUNTIME_DIRECTORIES = ("/run/", "/var/run/")


def find_data_writers(workload: Workload) -> Mapping[str, tuple[FieldPath, ...]]:
    """Map each volume name to the PodSpec paths of the containers that mount it writable.

    Volumes for sockets and keys are skipped as negligible.
    """
    return {
        name: _list_writers(mounts)
        for name, mounts in _find_writable_mounts(workload).items()
        if not _has_small_content(name, mounts)
    }


class _Mount(NamedTuple):
    writer: FieldPath
    """The container, as a path in the PodSpec."""
    mount_path: str


def _find_writable_mounts(workload: Workload) -> Mapping[str, list[_Mount]]:
    """Group writable mounts by volume (`staging/src/k8s.io/api/core/v1/types.go VolumeMount`)."""
    by_volume: dict[str, list[_Mount]] = {}
    for path, container in iter_authored_containers(workload.pod_spec):
        for mount in map(as_mapping, as_list(container.get("volumeMounts"))):
            if mount.get("readOnly") is not True:
                mounts = by_volume.setdefault(as_str(mount.get("name")), [])
                mounts.append(_Mount(path, as_str(mount.get("mountPath"))))
    return by_volume


def _list_writers(mounts: Iterable[_Mount]) -> tuple[FieldPath, ...]:
    return tuple(dict.fromkeys(mount.writer for mount in mounts))


class ScratchDisk(NamedTuple):
    """A disk-backed emptyDir and the containers that can write to it."""

    path: FieldPath
    """Relative to the PodSpec, like the paths in `writers`."""
    volume: Volume
    writers: tuple[FieldPath, ...]

    @property
    def writer(self) -> FieldPath:
        """The first writer, preferring regular containers to init containers."""
        return next((path for path in self.writers if path[0] == "containers"), self.writers[0])


def find_scratch_disks(evaluated: EvaluatedWorkload) -> list[ScratchDisk]:
    """Return the writable emptyDirs that count toward the pod's disk usage.

    The kubelet does not measure hostPath (`pkg/volume/hostpath/host_path.go` MetricsNil).
    """
    volumes = evaluated.effective.pod.volumes if evaluated.effective else ()
    writers = find_data_writers(evaluated.workload) if any(map(_is_scratch_disk, volumes)) else {}
    return [
        ScratchDisk(("volumes", index), volume, writers[volume.name])
        for index, volume in enumerate(volumes)
        if volume.name in writers and _is_scratch_disk(volume)
    ]


def _is_scratch_disk(volume: Volume) -> bool:
    return volume.source in ("", "emptyDir") and is_local_volume(volume)


def _has_small_content(name: str, mounts: Iterable[_Mount]) -> bool:
    """Return whether the name or mount paths suggest only sockets, keys and PID files.

    See `/run` in the Filesystem Hierarchy Standard 3.0, section 3.15.
    """
    return bool(_SMALL_CONTENT.search(name)) or all(
        f"{mount.mount_path}/".startswith(_RUNTIME_DIRECTORIES)
        or _SMALL_CONTENT.search(mount.mount_path)
        for mount in mounts
    )
