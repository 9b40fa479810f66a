"""The kubelet of a node profile: its configuration, allocatable and thresholds."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import cached_property
from itertools import chain
from typing import NamedTuple

from qoslint.cluster.nodes.presets import compute_uncertain_reservation
from qoslint.cluster.nodes.profile import (
    INODES,
    MAX_PODS,
    NodeProfile,
    ProfileError,
    get_capacity_key,
)
from qoslint.core.schema import thaw_json
from qoslint.core.text import format_remainder
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE, MEMORY, NO_RESOURCES, Pod, ResourceList
from qoslint.k8s.api.quantity import ZERO, QuantityFormat, new_quantity
from qoslint.k8s.gocompat.duration import MILLISECOND
from qoslint.k8s.kubelet.allocatable import NodeCapacity, NodeResources, compute_node_resources
from qoslint.k8s.kubelet.cgroups import MemoryQoSConfig
from qoslint.k8s.kubelet.config import (
    KubeletConfiguration,
    KubeletConfigurationError,
    decode_kubelet_configuration,
    resolve_kubelet_features,
)
from qoslint.k8s.kubelet.thresholds import (
    FilesystemLayout,
    Signal,
    Threshold,
    parse_threshold_config,
)
from qoslint.source.masking.messages import hide_quoted_assignments

TYPE_META = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}
_PODS = "pods"
_RESERVABLE_RESOURCES = (CPU, MEMORY, EPHEMERAL_STORAGE, "pid")
_FIELDS_BY_STEP: Mapping[str, tuple[str, ...]] = {
    "kubeReserved": ("kubeReserved",),
    "systemReserved": ("systemReserved",),
    "evictionHard": ("evictionHard",),
    "evictionThresholds": ("evictionSoft", "evictionMinimumReclaim", "evictionHard"),
    "nodeAllocatable": ("kubeReserved", "systemReserved", "evictionHard"),
}
"""The fields that each kubelet startup step reads, the most likely culprit first."""


@dataclass(frozen=True)
class Kubelet:
    """A node profile with its kubelet's feature gates, configuration and resources."""

    node: NodeProfile
    features: Features
    configuration: KubeletConfiguration
    resources: NodeResources

    def has_cgroups(self, pod: Pod) -> bool:
        """Return whether the pod has cgroups and oom_score_adj. Windows has neither."""
        return self.node.os == "linux" and pod.os != "windows"

    def has_pod_cgroups(self, pod: Pod) -> bool:
        """Return whether the pod has a pod-level cgroup, which requires `cgroupsPerQOS`."""
        return self.configuration.cgroups_per_qos and self.has_cgroups(pod)

    @property
    def kills_whole_container(self) -> bool:
        """Whether an OOM kill ends all processes of a container (`memory.oom.group`).

        `kuberuntime_container_linux.go calculateLinuxResources` sets this on cgroup v2.
        """
        return self.node.cgroup == "v2" and not self.configuration.single_process_oom_kill

    @property
    def memory_margin(self) -> int:
        """The bytes by which the allocatable memory of a real node may exceed the profile's."""
        reserved = compute_uncertain_reservation(self.node, self.configuration.kube_reserved)
        return self.node.max_memory_bytes - self.node.memory_bytes + reserved

    @property
    def allocatable(self) -> ResourceList:
        """The allocatable resources of the profile's smallest node, which every view shows."""
        allocatable = self.resources.allocatable
        return NO_RESOURCES if allocatable is None else allocatable.allocatable

    @cached_property
    def max_allocatable(self) -> ResourceList:
        """An upper bound on the allocatable resources of the profile's nodes.

        Nodes of an approximate profile vary in memory. A larger node never withholds less, because
        thresholds are quantities or percentages.
        """
        if not (self.allocatable and self.memory_margin):
            return self.allocatable
        margin = new_quantity(self.memory_margin, QuantityFormat.BINARY_SI)
        return self.allocatable.with_items({MEMORY: self.allocatable[MEMORY] + margin})

    @property
    def max_memory_before_pressure(self) -> int | None:
        """An upper bound on the bytes that all pods can use without memory pressure.

        Beyond it, the node or the kubepods cgroup crosses its hard threshold, or is full if there
        is none. Processes outside pods may lower the real value. None without cgroups, as on
        Windows.
        """
        allocatable, kubepods = self.resources.allocatable, self.resources.kubepods
        if allocatable is None or kubepods is None or kubepods.memory_max is None:
            return None
        reserve = allocatable.eviction_reserve.get(MEMORY, ZERO).value()
        return max(0, kubepods.memory_max + self.memory_margin - reserve)

    @property
    def memory_qos(self) -> MemoryQoSConfig | None:
        """The Memory QoS parameters. None on cgroup v1, where the feature has no effect."""
        allocatable = self.resources.allocatable
        if self.node.cgroup != "v2" or allocatable is None:
            return None
        return MemoryQoSConfig(
            allocatable.enforceable[MEMORY].value(),
            self.configuration.memory_throttling_factor,
            self.configuration.memory_reservation_policy,
        )

    @property
    def cfs_period(self) -> int | None:
        """The CFS quota period in microseconds. None if `cpuCFSQuota` is off.

        Truncated as in `pkg/kubelet/cm/container_manager_linux.go` and `pkg/kubelet/kubelet.go`.
        """
        configuration = self.configuration
        period = configuration.cpu_cfs_quota_period * 1000 // MILLISECOND
        return period if configuration.cpu_cfs_quota else None


def build_kubelet(node: NodeProfile, features: Features) -> Kubelet:
    """Build the kubelet of a profile. `features` must be those of its version.

    If the profile omits a capacity, reservations of that resource are ignored and its percentage
    thresholds have no value.

    Raises:
        ProfileError: The kubelet would not start with this configuration.
    """

    values = {name: thaw_json(kubelet_field.value) for name, kubelet_field in node.kubelet.items()}
    if _PODS in node.capacity:
        values.setdefault(MAX_PODS, node.capacity[_PODS].value())
    try:
        configuration = decode_kubelet_configuration({**TYPE_META, **values}, features)
    except KubeletConfigurationError as error:
        raise _build_startup_error(node, (), error.messages) from error
    effective = replace(
        configuration,
        kube_reserved=dict(_filter_reservations(configuration.kube_reserved, node)),
        system_reserved=dict(_filter_reservations(configuration.system_reserved, node)),
    )
    gates = resolve_kubelet_features(effective, features)
    resources = compute_node_resources(
        effective, _build_capacity(node), features, node.os, node.filesystems
    )
    # A node too small for the defaults is not a config error, and its OOM scores are valid.
    if node.kubelet and resources.failures:
        failure = resources.failures[0]
        raise _build_startup_error(node, _FIELDS_BY_STEP.get(failure.step, ()), failure.messages)
    return Kubelet(node, gates, effective, resources)


def _build_capacity(node: NodeProfile) -> NodeCapacity:
    sizes = {
        name: quantity.value()
        for name, quantity in chain(node.capacity.items(), node.disks.items())
    }
    imagefs, imagefs_inodes = (
        sizes.get(get_capacity_key(signal, node.filesystems))
        for signal in (Signal.IMAGEFS, Signal.IMAGEFS_INODES)
    )
    return NodeCapacity(node.capacity, sizes.get(INODES), imagefs, imagefs_inodes)


def _filter_reservations(
    reserved: Mapping[str, str], node: NodeProfile
) -> Iterator[tuple[str, str]]:
    for name, text in reserved.items():
        if name in node.capacity or name not in _RESERVABLE_RESOURCES:
            yield name, text


def _build_startup_error(
    node: NodeProfile, fields: tuple[str, ...], messages: tuple[str, ...]
) -> ProfileError:
    subpath = next(((name,) for name in fields if name in node.kubelet), ())
    reason = hide_quoted_assignments(messages[0]) + format_remainder(len(messages))
    return ProfileError(
        ("kubelet", *subpath),
        f"is rejected by the Kubernetes {node.version} kubelet: {reason}",
    )


EVICTION_HARD = "evictionHard"
EVICTION_SOFT = "evictionSoft"
_NODEFS_TO_IMAGEFS = {Signal.NODEFS: Signal.IMAGEFS, Signal.NODEFS_INODES: Signal.IMAGEFS_INODES}
_CONTAINERFS_TO_NODEFS = {
    Signal.CONTAINERFS: Signal.NODEFS,
    Signal.CONTAINERFS_INODES: Signal.NODEFS_INODES,
}


class ThresholdOrigin(StrEnum):
    """The reason why an eviction threshold is in effect."""

    SET = "set"
    DEFAULT = "default"
    """`evictionHard` is unset, so all defaults for the version and OS apply."""
    MERGED = "merged"
    """A default retained by `mergeDefaultEvictionSettings` (since v1.33)."""


class ConfiguredThreshold(NamedTuple):
    """The text of a threshold, from the configuration or the defaults."""

    text: str
    field: str
    """`evictionHard` or `evictionSoft`."""
    signal: Signal
    """The signal that it is configured under, which differs for a derived threshold."""


def find_configured_threshold(threshold: Threshold, kubelet: Kubelet) -> ConfiguredThreshold:
    """Return the text that an effective threshold was parsed from.

    Both fields are searched, because a soft threshold with a zero grace period is hard.
    """

    signal = _get_source_signal(threshold.signal, kubelet.node.filesystems)
    fields = {
        EVICTION_HARD: kubelet.resources.eviction_hard,
        EVICTION_SOFT: kubelet.configuration.eviction_soft,
    }
    order = (EVICTION_HARD, EVICTION_SOFT) if threshold.is_hard else (EVICTION_SOFT, EVICTION_HARD)
    for field in order:
        text = fields[field].get(signal)
        if text and any(
            parsed.value == threshold.value for parsed in parse_threshold_config({signal: text})
        ):
            return ConfiguredThreshold(text, field, signal)
    raise AssertionError("every threshold has source text")


def _get_source_signal(signal: Signal, filesystems: FilesystemLayout) -> Signal:
    """Return the signal whose configured threshold applies to `signal`.

    The thresholds for containerfs and allocatable memory are copies (`helpers.go
    UpdateContainerFsThresholds` and `addAllocatableThresholds`).
    """
    if signal is Signal.ALLOCATABLE_MEMORY:
        return Signal.MEMORY
    source = _CONTAINERFS_TO_NODEFS.get(signal, signal)
    if signal in _CONTAINERFS_TO_NODEFS and filesystems is FilesystemLayout.IMAGEFS:
        return _NODEFS_TO_IMAGEFS[source]
    return source


def get_threshold_origin(configured: ConfiguredThreshold, kubelet: Kubelet) -> ThresholdOrigin:
    """Return whether a threshold is explicit, a default or a merged default."""
    declared = kubelet.configuration.eviction_hard
    if configured.field == EVICTION_SOFT:
        return ThresholdOrigin.SET
    if declared is None:
        return ThresholdOrigin.DEFAULT
    return ThresholdOrigin.SET if configured.signal in declared else ThresholdOrigin.MERGED
