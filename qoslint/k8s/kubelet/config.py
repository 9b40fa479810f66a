"""Decoding and defaulting of a KubeletConfiguration.

Mirrors `staging/src/k8s.io/kubelet/config/v1beta1/types.go` and, in `pkg/kubelet`,
`apis/config/types.go`, `apis/config/v1beta1/defaults.go SetDefaults_KubeletConfiguration` and
`kubeletconfig/util/codec/codec.go DecodeKubeletConfiguration`.

Only fields that affect pod resources or are validated are stored. Unknown fields are ignored, as in
the kubelet; so are `authentication`, `authorization`, `logging`, `tracing` and
`registerWithTaints`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from qoslint.k8s.api.features import Features, apply_gate_overrides, validate_feature_gates
from qoslint.k8s.api.pod import NO_RESOURCES, ResourceList
from qoslint.k8s.gocompat.duration import MILLISECOND, MINUTE, SECOND
from qoslint.k8s.kubelet.go_json import (
    BOOLEAN,
    BOOLEAN_MAP,
    DURATION,
    FLOAT64,
    INT32,
    INT64,
    OPTIONAL_DURATION,
    STRING,
    STRING_MAP,
    STRINGS,
    DecodeContext,
    FieldReader,
    GoJSONError,
    make_list_reader,
    read_object,
    read_resource_list,
)

MAX_CONTAINER_BACK_OFF = 300 * SECOND
DEFAULT_MEMORY_THROTTLING_FACTOR = 0.9
"""The default up to v1.36; later versions have none."""


class MemoryReservation(NamedTuple):
    """Memory and hugepages that the memory manager reserves on a NUMA node."""

    numa_node: int
    limits: ResourceList


class ShutdownGracePeriodByPodPriority(NamedTuple):
    """The seconds that pods of a priority get when the node shuts down."""

    priority: int
    shutdown_grace_period_seconds: int


@dataclass(frozen=True, slots=True)
class KubeletConfiguration:
    """A kubelet's configuration. Durations are in nanoseconds; reservations are unparsed.

    A field that is None has no default, or gets one from `_set_kubelet_defaults`.
    """

    # Eviction. None selects the default hard thresholds; an empty map disables them.
    eviction_hard: Mapping[str, str] | None = None
    eviction_soft: Mapping[str, str] = field(default_factory=dict)
    eviction_soft_grace_period: Mapping[str, str] = field(default_factory=dict)
    eviction_minimum_reclaim: Mapping[str, str] = field(default_factory=dict)
    eviction_max_pod_grace_period: int = 0
    """Seconds."""
    eviction_pressure_transition_period: int = 5 * MINUTE
    merge_default_eviction_settings: bool = False
    kernel_memcg_notification: bool = False

    # Node allocatable.
    enforce_node_allocatable: tuple[str, ...] = ("pods",)
    kube_reserved: Mapping[str, str] = field(default_factory=dict)
    kube_reserved_cgroup: str = ""
    system_reserved: Mapping[str, str] = field(default_factory=dict)
    system_reserved_cgroup: str = ""
    reserved_system_cpus: str = ""
    reserved_memory: tuple[MemoryReservation, ...] = ()
    qos_reserved: Mapping[str, str] = field(default_factory=dict)
    max_pods: int = 110
    pods_per_core: int = 0
    pod_pids_limit: int = -1

    # Cgroups, memory, cpu and swap.
    cgroups_per_qos: bool = True
    cgroup_root: str = ""
    system_cgroups: str = ""
    fail_cgroup_v1: bool | None = None
    memory_throttling_factor: float | None = None
    memory_reservation_policy: str = "None"
    cpu_cfs_quota: bool = True
    cpu_cfs_quota_period: int = 100 * MILLISECOND
    cpu_manager_policy: str = "none"
    memory_manager_policy: str = "None"
    topology_manager_policy: str = "none"
    topology_manager_scope: str = "container"
    fail_swap_on: bool = True
    swap_behavior: str = ""
    single_process_oom_kill: bool | None = None
    oom_score_adj: int = -999
    local_storage_capacity_isolation: bool = True
    ids_per_pod: int | None = None
    """The number of user IDs per pod in a user namespace."""

    # Images and logs.
    image_gc_high_threshold_percent: int = 85
    image_gc_low_threshold_percent: int = 80
    image_minimum_gc_age: int = 2 * MINUTE
    image_maximum_gc_age: int = 0
    serialize_image_pulls: bool | None = None
    max_parallel_image_pulls: int | None = None
    registry_pull_qps: int = 5
    registry_burst: int = 10
    container_log_max_files: int = 5
    container_log_max_workers: int = 1
    container_log_monitor_interval: int = 10 * SECOND

    # Node shutdown and restarts.
    shutdown_grace_period: int = 0
    shutdown_grace_period_critical_pods: int = 0
    shutdown_grace_period_by_pod_priority: tuple[ShutdownGracePeriodByPodPriority, ...] = ()
    max_container_restart_period: int | None = None

    # Used only by validation.
    node_lease_duration_seconds: int = 40
    node_status_max_images: int = 50
    max_open_files: int = 1_000_000
    event_record_qps: int = 50
    event_burst: int = 100
    kube_api_qps: int = 50
    kube_api_burst: int = 100
    port: int = 10250
    read_only_port: int = 0
    healthz_port: int = 10248
    iptables_masquerade_bit: int = 14
    iptables_drop_bit: int = 15
    hairpin_mode: str = "promiscuous-bridge"
    run_once: bool = False

    feature_gates: Mapping[str, bool] = field(default_factory=dict)


def resolve_kubelet_features(config: KubeletConfiguration, features: Features) -> Features:
    """Return `features` with the kubelet's own `featureGates` applied."""
    return apply_gate_overrides(features, config.feature_gates)


def _set_kubelet_defaults(config: KubeletConfiguration, features: Features) -> KubeletConfiguration:
    """Apply the defaults that depend on the version, feature gates or other fields."""
    factor = config.memory_throttling_factor
    if factor is None and not features.since(37):
        factor = DEFAULT_MEMORY_THROTTLING_FACTOR
    restart_period = config.max_container_restart_period
    if restart_period is None:
        gates = resolve_kubelet_features(config, features)
        is_enabled = gates.is_enabled("KubeletCrashLoopBackOffMax")
        restart_period = MAX_CONTAINER_BACK_OFF if is_enabled else None
    serialize = config.serialize_image_pulls
    if serialize is None:
        serialize = (config.max_parallel_image_pulls or 0) < 2
    fail_cgroup_v1 = config.fail_cgroup_v1
    return replace(
        config,
        memory_throttling_factor=factor,
        max_container_restart_period=restart_period,
        serialize_image_pulls=serialize,
        fail_cgroup_v1=features.since(35) if fail_cgroup_v1 is None else fail_cgroup_v1,
        pod_pids_limit=max(config.pod_pids_limit, -1),
    )


KUBELET_CONFIG_API_VERSION = "kubelet.config.k8s.io/v1beta1"
KUBELET_CONFIG_KIND = "KubeletConfiguration"
_SCHEME = "k8s.io/kubernetes/pkg/kubelet/apis/config/scheme/scheme.go:33"
_GATE_ERROR_PREFIX = (
    "failed to merge global and in-flight KubeletConfiguration while setting defaults, error: "
)
GATE_PANIC_SINCE = 32
"""The first minor version whose kubelet panics on an invalid gate during defaulting.

Before, the gates are validated with everything else.
"""


class KubeletConfigurationError(ValueError):
    """A kubelet configuration that fails before validation.

    `stage` is `decode`, or `decode-panic` where the kubelet crashes; one message per problem.
    """

    def __init__(self, stage: str, messages: Iterable[str]) -> None:
        """Record the failing stage and its messages."""
        self.stage = stage
        self.messages = tuple(messages)
        super().__init__("; ".join(self.messages))


def decode_kubelet_configuration(value: object, features: Features) -> KubeletConfiguration:
    """Decode and default a KubeletConfiguration.

    Only the first type error in the mapping's order is reported. The kubelet reads JSON in text
    order and YAML in alphabetical order.

    Raises:
        KubeletConfigurationError: A value or, since v1.32, a feature gate is invalid.
    """
    try:
        data = _check_type_meta(value)
        decoded = _read_configuration(data, features)
    except GoJSONError as error:
        raise KubeletConfigurationError("decode", [f"failed to decode: {error}"]) from None
    if features.since(GATE_PANIC_SINCE):
        gate_errors = [
            f"{_GATE_ERROR_PREFIX}{error}"
            for error in validate_feature_gates(features, decoded.feature_gates)
        ]
        if gate_errors:
            raise KubeletConfigurationError("decode-panic", gate_errors)
    return _set_kubelet_defaults(decoded, features)


def _check_type_meta(value: object) -> Mapping[str, object]:
    context = DecodeContext("", "", [])
    type_meta = read_object(value, context, "", {"apiVersion": STRING, "kind": STRING})
    if context.errors:
        raise GoJSONError(f"couldn't get version/kind; json parse error: {context.errors[0]}")
    kind, version = type_meta.get("kind"), type_meta.get("apiVersion")
    if isinstance(version, str) and version.count("/") > 1:
        raise GoJSONError(f"unexpected GroupVersion string: {version}")
    if not kind:
        raise GoJSONError("Object 'Kind' is missing")
    if not version:
        raise GoJSONError("Object 'apiVersion' is missing")
    if (version, kind) != (KUBELET_CONFIG_API_VERSION, KUBELET_CONFIG_KIND):
        raise GoJSONError(
            f'no kind "{kind}" is registered for version "{version}" in scheme "{_SCHEME}"'
        )
    assert isinstance(value, dict)
    return value


def _read_configuration(data: Mapping[str, object], features: Features) -> KubeletConfiguration:
    known_fields = {
        name: item
        for name, item in data.items()
        if name in _READERS and features.since(_FIELD_SINCE.get(name, 0))
    }
    context = DecodeContext("", "", [])
    values = read_object(known_fields, context, KUBELET_CONFIG_KIND, _READERS)
    if context.errors:
        raise GoJSONError(context.errors[0])
    attributes: dict[str, Any] = {}
    for name, item in values.items():
        target = _FIELDS.get(name)
        # For non-pointer Go fields, the zero value means unset.
        if target and item is not None and (item or target.optional):
            attributes[target.attribute] = item
    attributes |= _flatten_nested_fields(values)
    return KubeletConfiguration(**attributes)


def _flatten_nested_fields(values: Mapping[str, Any]) -> dict[str, Any]:
    attributes = {}
    for name, inner, attribute in _NESTED_FIELDS:
        item = (values.get(name) or {}).get(inner)
        if item is not None:
            attributes[attribute] = item
    return attributes


def _read_memory_reservation(value: object, context: DecodeContext) -> MemoryReservation:
    readers: dict[str, FieldReader] = {"numaNode": INT32, "limits": read_resource_list}
    values: Mapping[str, Any] = read_object(value, context, "MemoryReservation", readers)
    return MemoryReservation(values.get("numaNode") or 0, values.get("limits") or NO_RESOURCES)


def _read_shutdown_grace_period(
    value: object, context: DecodeContext
) -> ShutdownGracePeriodByPodPriority:
    readers: dict[str, FieldReader] = {"priority": INT32, "shutdownGracePeriodSeconds": INT64}
    name = "ShutdownGracePeriodByPodPriority"
    values: Mapping[str, Any] = read_object(value, context, name, readers)
    return ShutdownGracePeriodByPodPriority(
        values.get("priority") or 0, values.get("shutdownGracePeriodSeconds") or 0
    )


def _make_object_reader(name: str, readers: Mapping[str, FieldReader]) -> FieldReader:
    return lambda value, context: read_object(value, context, name, readers)


class _ConfigField(NamedTuple):
    attribute: str
    read: FieldReader
    optional: bool = False
    """Whether the zero value differs from an absent one."""


_FIELDS: dict[str, _ConfigField] = {
    "cgroupRoot": _ConfigField("cgroup_root", STRING),
    "cgroupsPerQOS": _ConfigField("cgroups_per_qos", BOOLEAN, optional=True),
    "containerLogMaxFiles": _ConfigField("container_log_max_files", INT32, optional=True),
    "containerLogMaxWorkers": _ConfigField("container_log_max_workers", INT32, optional=True),
    "containerLogMonitorInterval": _ConfigField(
        "container_log_monitor_interval", OPTIONAL_DURATION, optional=True
    ),
    "cpuCFSQuota": _ConfigField("cpu_cfs_quota", BOOLEAN, optional=True),
    "cpuCFSQuotaPeriod": _ConfigField("cpu_cfs_quota_period", OPTIONAL_DURATION, optional=True),
    "cpuManagerPolicy": _ConfigField("cpu_manager_policy", STRING),
    "enforceNodeAllocatable": _ConfigField("enforce_node_allocatable", STRINGS, optional=True),
    "eventBurst": _ConfigField("event_burst", INT32),
    "eventRecordQPS": _ConfigField("event_record_qps", INT32, optional=True),
    "evictionHard": _ConfigField("eviction_hard", STRING_MAP, optional=True),
    "evictionMaxPodGracePeriod": _ConfigField("eviction_max_pod_grace_period", INT32),
    "evictionMinimumReclaim": _ConfigField("eviction_minimum_reclaim", STRING_MAP),
    "evictionPressureTransitionPeriod": _ConfigField(
        "eviction_pressure_transition_period", DURATION
    ),
    "evictionSoft": _ConfigField("eviction_soft", STRING_MAP),
    "evictionSoftGracePeriod": _ConfigField("eviction_soft_grace_period", STRING_MAP),
    "failCgroupV1": _ConfigField("fail_cgroup_v1", BOOLEAN, optional=True),
    "failSwapOn": _ConfigField("fail_swap_on", BOOLEAN, optional=True),
    "featureGates": _ConfigField("feature_gates", BOOLEAN_MAP),
    "hairpinMode": _ConfigField("hairpin_mode", STRING),
    "healthzPort": _ConfigField("healthz_port", INT32, optional=True),
    "imageGCHighThresholdPercent": _ConfigField(
        "image_gc_high_threshold_percent", INT32, optional=True
    ),
    "imageGCLowThresholdPercent": _ConfigField(
        "image_gc_low_threshold_percent", INT32, optional=True
    ),
    "imageMaximumGCAge": _ConfigField("image_maximum_gc_age", DURATION),
    "imageMinimumGCAge": _ConfigField("image_minimum_gc_age", DURATION),
    "iptablesDropBit": _ConfigField("iptables_drop_bit", INT32, optional=True),
    "iptablesMasqueradeBit": _ConfigField("iptables_masquerade_bit", INT32, optional=True),
    "kernelMemcgNotification": _ConfigField("kernel_memcg_notification", BOOLEAN),
    "kubeAPIBurst": _ConfigField("kube_api_burst", INT32),
    "kubeAPIQPS": _ConfigField("kube_api_qps", INT32, optional=True),
    "kubeReserved": _ConfigField("kube_reserved", STRING_MAP),
    "kubeReservedCgroup": _ConfigField("kube_reserved_cgroup", STRING),
    "localStorageCapacityIsolation": _ConfigField(
        "local_storage_capacity_isolation", BOOLEAN, optional=True
    ),
    "maxOpenFiles": _ConfigField("max_open_files", INT64),
    "maxParallelImagePulls": _ConfigField("max_parallel_image_pulls", INT32, optional=True),
    "maxPods": _ConfigField("max_pods", INT32),
    "memoryManagerPolicy": _ConfigField("memory_manager_policy", STRING),
    "memoryReservationPolicy": _ConfigField("memory_reservation_policy", STRING),
    "memoryThrottlingFactor": _ConfigField("memory_throttling_factor", FLOAT64, optional=True),
    "mergeDefaultEvictionSettings": _ConfigField(
        "merge_default_eviction_settings", BOOLEAN, optional=True
    ),
    "nodeLeaseDurationSeconds": _ConfigField("node_lease_duration_seconds", INT32),
    "nodeStatusMaxImages": _ConfigField("node_status_max_images", INT32, optional=True),
    "oomScoreAdj": _ConfigField("oom_score_adj", INT32, optional=True),
    "podPidsLimit": _ConfigField("pod_pids_limit", INT64, optional=True),
    "podsPerCore": _ConfigField("pods_per_core", INT32),
    "port": _ConfigField("port", INT32),
    "qosReserved": _ConfigField("qos_reserved", STRING_MAP),
    "readOnlyPort": _ConfigField("read_only_port", INT32),
    "registryBurst": _ConfigField("registry_burst", INT32),
    "registryPullQPS": _ConfigField("registry_pull_qps", INT32, optional=True),
    "reservedMemory": _ConfigField(
        "reserved_memory", make_list_reader(_read_memory_reservation, "[]v1beta1.MemoryReservation")
    ),
    "reservedSystemCPUs": _ConfigField("reserved_system_cpus", STRING),
    "runOnce": _ConfigField("run_once", BOOLEAN),
    "serializeImagePulls": _ConfigField("serialize_image_pulls", BOOLEAN, optional=True),
    "shutdownGracePeriod": _ConfigField("shutdown_grace_period", DURATION),
    "shutdownGracePeriodByPodPriority": _ConfigField(
        "shutdown_grace_period_by_pod_priority",
        make_list_reader(_read_shutdown_grace_period, "[]v1beta1.ShutdownGracePeriodByPodPriority"),
    ),
    "shutdownGracePeriodCriticalPods": _ConfigField(
        "shutdown_grace_period_critical_pods", DURATION
    ),
    "singleProcessOOMKill": _ConfigField("single_process_oom_kill", BOOLEAN, optional=True),
    "systemCgroups": _ConfigField("system_cgroups", STRING),
    "systemReserved": _ConfigField("system_reserved", STRING_MAP),
    "systemReservedCgroup": _ConfigField("system_reserved_cgroup", STRING),
    "topologyManagerPolicy": _ConfigField("topology_manager_policy", STRING),
    "topologyManagerScope": _ConfigField("topology_manager_scope", STRING),
}

_NESTED_FIELDS = (
    ("crashLoopBackOff", "maxContainerRestartPeriod", "max_container_restart_period"),
    ("memorySwap", "swapBehavior", "swap_behavior"),
    ("userNamespaces", "idsPerPod", "ids_per_pod"),
)

# These fields are not stored, but a value of the wrong type stops the kubelet.
_TYPE_CHECKED_FIELDS: dict[FieldReader, str] = {
    BOOLEAN: (
        "enableContentionProfiling enableControllerAttachDetach enableDebugFlagsHandler "
        "enableDebuggingHandlers enableProfilingHandler enableServer enableSystemLogHandler "
        "enableSystemLogQuery makeIPTablesUtilChains protectKernelDefaults registerNode "
        "rotateCertificates seccompDefault serverTLSBootstrap"
    ),
    DURATION: (
        "cpuManagerReconcilePeriod fileCheckFrequency httpCheckFrequency nodeStatusReportFrequency "
        "nodeStatusUpdateFrequency runtimeRequestTimeout streamingConnectionIdleTimeout "
        "syncFrequency volumeStatsAggPeriod"
    ),
    STRING: (
        "address cgroupDriver clusterDomain configMapAndSecretChangeDetectionStrategy "
        "containerLogMaxSize containerRuntimeEndpoint contentType healthzBindAddress "
        "imageServiceEndpoint kubeletCgroups podCIDR podLogsDir providerID resolvConf "
        "showHiddenMetricsForVersion staticPodPath staticPodURL tlsCertFile tlsMinVersion "
        "tlsPrivateKeyFile volumePluginDir"
    ),
    STRINGS: "allowedUnsafeSysctls clusterDNS tlsCipherSuites",
    STRING_MAP: "cpuManagerPolicyOptions topologyManagerPolicyOptions",
}

_READERS: dict[str, FieldReader] = {
    **{name: item.read for name, item in _FIELDS.items()},
    **{name: read for read, names in _TYPE_CHECKED_FIELDS.items() for name in names.split()},
    "crashLoopBackOff": _make_object_reader(
        "CrashLoopBackOffConfig", {"maxContainerRestartPeriod": OPTIONAL_DURATION}
    ),
    "memorySwap": _make_object_reader("MemorySwapConfiguration", {"swapBehavior": STRING}),
    "userNamespaces": _make_object_reader("UserNamespaces", {"idsPerPod": INT64}),
}

_FIELD_SINCE = {
    "crashLoopBackOff": 32,
    "memoryReservationPolicy": 36,
    "mergeDefaultEvictionSettings": 33,
    "singleProcessOOMKill": 32,
    "userNamespaces": 33,
}
"""The minor version that introduced each field; older kubelets ignore it."""

KUBELET_FIELDS = frozenset(_READERS) | {
    "authentication",
    "authorization",
    "defaultPodSysctls",
    "imagePullCredentialsVerificationPolicy",
    "logging",
    "preloadedImagesVerificationAllowlist",
    "registerWithTaints",
    "staticPodURLHeader",
    "tlsCurvePreferences",
    "tracing",
}
"""All KubeletConfiguration fields up to v1.37, including the ignored ones."""
