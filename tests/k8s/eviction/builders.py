"""The inputs and helpers that the tests of this directory share."""

from qoslint.k8s.api.defaults import drop_disabled_fields, set_defaults_pod
from qoslint.k8s.api.workloads import decode_pod_spec
from qoslint.k8s.eviction.pod_stats import ContainerStats, FsStats, PodStats, VolumeStats

SOURCE = "kubernetes.io/config.source"


def decode_stored_pod(data, features):
    """Decode and default a pod without running admission."""
    annotations = data["metadata"].get("annotations", {})
    decoded = decode_pod_spec(data["spec"], annotations)
    pod, _ = set_defaults_pod(drop_disabled_fields(decoded, features), features)
    return pod._replace(static=annotations.get(SOURCE, "api") != "api")


def parse_pod_stats(data):
    if data is None:
        return None
    return PodStats(
        working_set=data.get("memory", {}).get("workingSetBytes"),
        processes=data.get("process_stats", {}).get("process_count"),
        containers=tuple(map(parse_container_stats, data.get("containers") or ())),
        volumes=tuple(
            VolumeStats(entry["name"], parse_fs_stats(entry)) for entry in data.get("volume", ())
        ),
    )


def parse_container_stats(data):
    return ContainerStats(
        data["name"],
        parse_fs_stats(data.get("rootfs", {})),
        parse_fs_stats(data.get("logs", {})),
        data.get("memory", {}).get("workingSetBytes"),
    )


def parse_fs_stats(data):
    return FsStats(data.get("usedBytes"), data.get("inodesUsed"))
