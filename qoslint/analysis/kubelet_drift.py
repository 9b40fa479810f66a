"""Differences between a kubelet configuration file and its node profile."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from qoslint.cluster.nodes.configuration import RESERVATION_FIELDS, NodeConfiguration
from qoslint.cluster.nodes.kubelet import EVICTION_HARD, Kubelet
from qoslint.cluster.nodes.profile import KubeletField
from qoslint.core.results.findings import FieldRef
from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE
from qoslint.k8s.api.quantity import QuantityError, parse_quantity
from qoslint.k8s.gocompat.duration import parse_duration

_EVICTION_MAPS = ("evictionSoft", "evictionSoftGracePeriod", "evictionMinimumReclaim")
_SCALARS = {
    "maxPods": "max_pods",
    "podsPerCore": "pods_per_core",
    "podPidsLimit": "pod_pids_limit",
    "enforceNodeAllocatable": "enforce_node_allocatable",
    "reservedSystemCPUs": "reserved_system_cpus",
    "cgroupsPerQOS": "cgroups_per_qos",
    "cpuManagerPolicy": "cpu_manager_policy",
    "memoryThrottlingFactor": "memory_throttling_factor",
    "localStorageCapacityIsolation": "local_storage_capacity_isolation",
    "evictionMaxPodGracePeriod": "eviction_max_pod_grace_period",
}
"""Fields that affect node computations, mapped to their attribute names."""

_DISABLED_THRESHOLDS = ("0%", "100%")
_OPTIONAL_CAPACITIES = (CPU, EPHEMERAL_STORAGE, "pid")
_PERCENT = re.compile(r"(\d{1,9})(?:\.(\d{1,9}))?%")


class KubeletDrift(NamedTuple):
    """A field whose value differs between the file and the profile."""

    ref: FieldRef
    field: str
    """The field name with its map key: `evictionHard memory.available`."""
    file: str
    profile: str
    """Empty if unset."""


def find_kubelet_drift(node: NodeConfiguration, kubelet: Kubelet) -> Iterator[KubeletDrift]:
    """Yield the fields that the file sets differently from the profile.

    Unset fields are skipped, since flags or tools may set them. If the file is the kubelet's entire
    configuration, defaults that its `evictionHard` disables also count.
    """
    yield from _compare_hard_thresholds(node, kubelet)
    yield from _compare_maps(node, kubelet)
    for field, name in _SCALARS.items():
        if field in node.fields:
            in_file, in_profile = (
                getattr(config, name) for config in (node.configuration, kubelet.configuration)
            )
            if _normalize(in_file) != _normalize(in_profile):
                yield KubeletDrift(
                    node.field_ref(field), field, _format_value(in_file), _format_value(in_profile)
                )


def _compare_hard_thresholds(node: NodeConfiguration, kubelet: Kubelet) -> Iterator[KubeletDrift]:
    declared = node.configuration.eviction_hard if node.configuration else None
    if EVICTION_HARD not in node.fields or node.resources is None or declared is None:
        return
    in_file, in_profile = node.resources.eviction_hard, kubelet.resources.eviction_hard
    for signal in sorted({*in_file, *in_profile} if node.is_complete else declared):
        texts = _drop_if_disabled(in_file.get(signal)), _drop_if_disabled(in_profile.get(signal))
        if not _is_equivalent(*texts):
            ref = (
                node.field_ref(EVICTION_HARD, signal)
                if signal in declared
                else node.field_ref(EVICTION_HARD)
            )
            yield KubeletDrift(ref, f"{EVICTION_HARD} {signal}", *texts)


def _drop_if_disabled(text: str | None) -> str:
    return "" if text is None or text in _DISABLED_THRESHOLDS else text


def _compare_maps(node: NodeConfiguration, kubelet: Kubelet) -> Iterator[KubeletDrift]:
    known = kubelet.node.capacity
    for field in (*RESERVATION_FIELDS, *_EVICTION_MAPS):
        for key, value in _get_string_map(node.fields, field).items():
            # A reservation has no effect if the profile does not declare that capacity.
            if field in RESERVATION_FIELDS and key in _OPTIONAL_CAPACITIES and key not in known:
                continue
            in_profile = _get_string_map(kubelet.node.kubelet, field).get(key, "")
            if not _is_equivalent(value, in_profile):
                yield KubeletDrift(node.field_ref(field, key), f"{field} {key}", value, in_profile)


def _get_string_map(fields: Mapping[str, KubeletField], field: str) -> Mapping[str, str]:
    value = fields[field].value if field in fields else None
    return {key: str(item) for key, item in value.items()} if isinstance(value, Mapping) else {}


def _is_equivalent(left: str, right: str) -> bool:
    return left == right or _normalize(left) == _normalize(right)


def _normalize(value: object) -> object:
    """Return a value that is equal for equivalent spellings; "" equals zero."""
    if not isinstance(value, str):
        return frozenset(value) if isinstance(value, tuple) else value
    if match := _PERCENT.fullmatch(value):
        return int(match[1]), (match[2] or "").rstrip("0"), "%"
    try:
        return parse_quantity(value or "0").nanos
    except QuantityError:
        pass
    try:
        return parse_duration(value), "ns"
    except ValueError:
        return value


def _format_value(value: object) -> str:
    if isinstance(value, Sequence) and not isinstance(value, str):
        return ", ".join(map(str, value))
    return "" if value is None else str(value)
