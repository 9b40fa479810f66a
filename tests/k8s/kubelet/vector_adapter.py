"""Evaluation of the kubelet_config and node vectors in their recorded output format."""

from __future__ import annotations

import json
import math
import struct

from qoslint.k8s.api.pod import CPU, MEMORY, ResourceList
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.manager import SignalObservation, thresholds_met
from qoslint.k8s.gocompat.duration import format_duration
from qoslint.k8s.kubelet.allocatable import (
    KubeletStartStep,
    NodeCapacity,
    compute_kubepods_cgroup,
    compute_node_resources,
)
from qoslint.k8s.kubelet.config import (
    KubeletConfiguration,
    KubeletConfigurationError,
    decode_kubelet_configuration,
)
from qoslint.k8s.kubelet.thresholds import FilesystemLayout, Signal, signal_to_node_condition
from qoslint.source.document import load_yaml

CONTAINER_FS = (Signal.CONTAINERFS, Signal.CONTAINERFS_INODES)
EMPTY_THRESHOLD = {"operator": "", "percentage": "0"}


def evaluate_kubelet_vector(row, features):
    inputs = row["in"]
    try:
        config = decode_kubelet_configuration(load_config(row), features)
    except KubeletConfigurationError as error:
        return {
            "accepted": False,
            "stage": error.stage,
            "errors": [format_decode_error(error, row)],
        }
    node = compute_node_resources(
        config,
        parse_capacity(inputs.get("capacity", {})),
        features,
        filesystems=parse_layout(inputs.get("fs")),
        ignore_eviction_threshold=inputs.get("experimentalAllocatableIgnoreEviction", False),
    )
    out = {
        "evictionHard": dict(node.eviction_hard),
        **dict(serialize_failures(node.failures)),
        **dict(serialize_thresholds(node, inputs)),
    }
    if inputs.get("effective"):
        out["effective"] = serialize_config(config, features)
    if "capacity" in inputs and node.allocatable is not None:
        out |= dict(serialize_allocatable(node.allocatable))
    return out


def load_config(row):
    text = row["in"].get("kubeletYaml")
    return row["in"]["kubeletConfig"] if text is None else load_yaml(text)


def format_decode_error(error, row):
    """Build the kubelet's single message, with all invalid gates or the offending text."""
    first = error.messages[0]
    if first.endswith("is missing"):
        text = row["in"].get("kubeletYaml")
        if text is None:
            text = json.dumps(row["in"]["kubeletConfig"], separators=(",", ":"))
        return f"{first} in '{text}'"
    if len(error.messages) == 1:
        return first
    head, _, _ = first.partition(", error: ")
    gates = sorted(message.partition(", error: ")[2] for message in error.messages)
    separator = "; " if "depends on" in first else ", "
    return f"{head}: {separator.join(gates)}"


def serialize_config(config: KubeletConfiguration, features):
    fields = {
        "cpuCFSQuota": config.cpu_cfs_quota,
        "cpuCFSQuotaPeriod": format_duration(config.cpu_cfs_quota_period),
        "cpuManagerPolicy": config.cpu_manager_policy,
        "enforceNodeAllocatable": list(config.enforce_node_allocatable),
        "evictionMaxPodGracePeriod": config.eviction_max_pod_grace_period,
        "evictionPressureTransitionPeriod": format_duration(
            config.eviction_pressure_transition_period
        ),
        "failCgroupV1": config.fail_cgroup_v1,
        "failSwapOn": config.fail_swap_on,
        "imageGCHighThresholdPercent": config.image_gc_high_threshold_percent,
        "imageGCLowThresholdPercent": config.image_gc_low_threshold_percent,
        "kernelMemcgNotification": config.kernel_memcg_notification,
        "localStorageCapacityIsolation": config.local_storage_capacity_isolation,
        "maxPods": config.max_pods,
        "memoryManagerPolicy": config.memory_manager_policy,
        "memorySwap": {"swapBehavior": config.swap_behavior},
        "memoryThrottlingFactor": config.memory_throttling_factor,
        "oomScoreAdj": config.oom_score_adj,
        "podPidsLimit": config.pod_pids_limit,
        "podsPerCore": config.pods_per_core,
        "topologyManagerPolicy": config.topology_manager_policy,
    }
    if features.since(32):
        fields["singleProcessOOMKill"] = config.single_process_oom_kill
    if features.since(33):
        fields["mergeDefaultEvictionSettings"] = config.merge_default_eviction_settings
    if features.since(36):
        fields["memoryReservationPolicy"] = config.memory_reservation_policy
    return fields


def parse_capacity(data):
    files = {
        "nodefs.inodes": "nodefs_inodes",
        "imagefs": "imagefs",
        "imagefs.inodes": "imagefs_inodes",
    }
    return NodeCapacity(
        ResourceList(
            {name: parse_quantity(text) for name, text in data.items() if name not in files}
        ),
        **{files[name]: int(text) for name, text in data.items() if name in files},
    )


def parse_layout(fs):
    if not fs or not fs["imageFs"]:
        return FilesystemLayout.NODEFS
    return FilesystemLayout.SPLIT if fs["splitFs"] else FilesystemLayout.IMAGEFS


def serialize_failures(failures):
    yield "accepted", not failures
    for index, (step, messages) in enumerate(failures):
        if index:
            yield f"also_{step}", normalize_messages(step, messages)
            continue
        yield from (("stage", step), ("errors", normalize_messages(step, messages)))
        if messages[0].startswith("unrecognized feature gate"):
            yield "featureGateError", messages[0]


def normalize_messages(step, messages):
    """Substitute the vectors' placeholder for the over-reservation message."""
    if step is KubeletStartStep.NODE_ALLOCATABLE:
        return ["reservation exceeds capacity"]
    return list(messages)


def serialize_allocatable(node):
    # The recording harness always reports memory, even if it is zero.
    allocatable = ResourceList({MEMORY: parse_quantity("0"), **node.allocatable})
    yield "allocatable", format_quantities(allocatable)
    yield (
        "allocatableValues",
        {
            **{name: q.value() for name, q in allocatable.items() if name != CPU},
            "cpu_milli": allocatable[CPU].milli_value(),
        },
    )
    yield "reservation", format_quantities(node.reservation)
    if node.over_reserved:
        yield "overReserved", True
    # The vectors record the cgroup limits as if `pods` were enforced.
    cgroup = compute_kubepods_cgroup(node.enforceable)
    fields = {
        "cpuShares": cgroup.cpu_shares,
        "cpuWeight": cgroup.cpu_weight,
        "memoryLimit": cgroup.memory_max,
        "pidsLimit": cgroup.pids_max,
    }
    yield "kubepodsCgroup", {name: size for name, size in fields.items() if size is not None}


def format_quantities(resources):
    return {name: str(quantity) for name, quantity in resources.items()}


def serialize_thresholds(node, inputs):
    configured = node.configured_thresholds
    if configured is None:
        return
    # The recording harness has no stats summary, so it takes a percentage of the machine's memory.
    capacities = dict(node.capacities)
    if memory := inputs.get("capacity", {}).get(MEMORY):
        capacities[Signal.MEMORY] = parse_quantity(memory).value()
    yield (
        "thresholds",
        [
            serialize_threshold(threshold) | resolve_threshold(threshold, capacities)
            for threshold in sorted(configured, key=threshold_sort_key)
        ],
    )
    if "fs" in inputs:
        yield "containerFsThresholds", list(serialize_container_fs(configured, node.thresholds))
        if any(threshold.signal in CONTAINER_FS for threshold in configured):
            yield "containerFsIgnored", True
    if "observations" in inputs:
        observations = {
            Signal(name): SignalObservation(
                int(observation["available"]), int(observation["capacity"])
            )
            for name, observation in inputs["observations"].items()
        }
        met = sorted(thresholds_met(configured, observations), key=threshold_sort_key)
        yield "met", [serialize_threshold(threshold) for threshold in met]
        yield (
            "nodeConditions",
            sorted({signal_to_node_condition(threshold.signal) for threshold in met}),
        )


def threshold_sort_key(threshold):
    return threshold.signal, threshold.grace_period


def serialize_container_fs(configured, thresholds):
    """Yield the containerfs thresholds, with an empty placeholder for each missing one.

    The kubelet overwrites existing thresholds in place and appends the others.
    """
    for signal in CONTAINER_FS:
        hard_flags = {threshold.is_hard for threshold in configured if threshold.signal is signal}
        for hard in (True, False) if hard_flags != {False} else (False, True):
            matching = [e for e in thresholds if e.signal is signal and e.is_hard is hard]
            yield (
                serialize_threshold(matching[0])
                if matching
                else {"signal": signal.value} | EMPTY_THRESHOLD
            )


def serialize_threshold(threshold):
    fields = {"signal": threshold.signal.value, "operator": "LessThan"}
    if threshold.grace_period:
        fields["gracePeriod"] = format_duration(threshold.grace_period)
    if threshold.min_reclaim:
        fields["minReclaim"] = format_threshold_value(threshold.min_reclaim)
    kind = "percentage" if threshold.value.quantity is None else "quantity"
    return fields | {kind: format_threshold_value(threshold.value)}


def resolve_threshold(threshold, capacities):
    unresolved = (*CONTAINER_FS, Signal.ALLOCATABLE_MEMORY)
    if threshold.signal in unresolved or threshold.signal not in capacities:
        return {}
    return {"resolved": threshold.resolve(capacities[threshold.signal]).value()}


def format_threshold_value(value):
    return format_float32(value.percentage) if value.quantity is None else str(value.quantity)


def format_float32(value):
    """Format a float32 with the shortest digits that round-trip, like Go."""
    if math.isnan(value):
        return "NaN"
    return next(
        text
        for digits in range(1, 10)
        if struct.pack("<f", float(text := f"{value:.{digits}g}")) == struct.pack("<f", value)
    )
