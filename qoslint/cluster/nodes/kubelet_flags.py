"""Translation of kubelet command-line flags into KubeletConfiguration fields.

Follows `cmd/kubelet/app/options/options.go AddKubeletConfigFlags`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from types import MappingProxyType
from typing import NamedTuple, TypeAlias

from qoslint.cluster.nodes.profile import KubeletField
from qoslint.core.results.findings import FieldRef

FlagParser: TypeAlias = Callable[[str], object]
"""A parser from flag text to a JSON value. Raises ValueError for invalid text."""


class _KubeletFlag(NamedTuple):
    field: str
    parse: FlagParser


def _parse_bool(value: str) -> object:
    """Parse like `strconv.ParseBool`."""
    if value in ("1", "t", "T", "true", "TRUE", "True"):
        return True
    if value in ("0", "f", "F", "false", "FALSE", "False"):
        return False
    raise ValueError(value)


def _parse_int(value: str) -> object:
    """Parse like `strconv.ParseInt` in base 10.

    The kubelet also accepts other bases, which are not supported here.
    """
    digits = value[1:] if value[:1] in ("-", "+") else value
    if not (digits.isascii() and digits.isdigit() and len(digits) < 20):
        raise ValueError(value)
    return int(value)


def _parse_list(value: str) -> object:
    return tuple(value.split(",")) if value else ()


def _build_map_parser(separator: str, parse: FlagParser = str) -> FlagParser:
    """Return a parser for comma-separated pairs, as in `component-base/cli/flag`."""

    def parse_pairs(value: str) -> object:
        pairs: dict[str, object] = {}
        for pair in value.split(","):
            key, has_value, text = pair.partition(separator)
            if has_value:
                pairs[key.strip()] = parse(text.strip())
            elif pair:
                raise ValueError(pair)
        return MappingProxyType(pairs)

    return parse_pairs


KUBELET_FLAGS: Mapping[str, _KubeletFlag] = MappingProxyType(
    {
        "cgroup-driver": _KubeletFlag("cgroupDriver", str),
        "cgroup-root": _KubeletFlag("cgroupRoot", str),
        "cgroups-per-qos": _KubeletFlag("cgroupsPerQOS", _parse_bool),
        "cpu-cfs-quota": _KubeletFlag("cpuCFSQuota", _parse_bool),
        "cpu-cfs-quota-period": _KubeletFlag("cpuCFSQuotaPeriod", str),
        "cpu-manager-policy": _KubeletFlag("cpuManagerPolicy", str),
        "cpu-manager-policy-options": _KubeletFlag(
            "cpuManagerPolicyOptions", _build_map_parser("=")
        ),
        "enforce-node-allocatable": _KubeletFlag("enforceNodeAllocatable", _parse_list),
        "eviction-hard": _KubeletFlag("evictionHard", _build_map_parser("<")),
        "eviction-max-pod-grace-period": _KubeletFlag("evictionMaxPodGracePeriod", _parse_int),
        "eviction-minimum-reclaim": _KubeletFlag("evictionMinimumReclaim", _build_map_parser("=")),
        "eviction-pressure-transition-period": _KubeletFlag(
            "evictionPressureTransitionPeriod", str
        ),
        "eviction-soft": _KubeletFlag("evictionSoft", _build_map_parser("<")),
        "eviction-soft-grace-period": _KubeletFlag(
            "evictionSoftGracePeriod", _build_map_parser("=")
        ),
        "fail-swap-on": _KubeletFlag("failSwapOn", _parse_bool),
        "feature-gates": _KubeletFlag("featureGates", _build_map_parser("=", _parse_bool)),
        "image-gc-high-threshold": _KubeletFlag("imageGCHighThresholdPercent", _parse_int),
        "image-gc-low-threshold": _KubeletFlag("imageGCLowThresholdPercent", _parse_int),
        "kernel-memcg-notification": _KubeletFlag("kernelMemcgNotification", _parse_bool),
        "kube-reserved": _KubeletFlag("kubeReserved", _build_map_parser("=")),
        "kube-reserved-cgroup": _KubeletFlag("kubeReservedCgroup", str),
        "local-storage-capacity-isolation": _KubeletFlag(
            "localStorageCapacityIsolation", _parse_bool
        ),
        "max-pods": _KubeletFlag("maxPods", _parse_int),
        "memory-manager-policy": _KubeletFlag("memoryManagerPolicy", str),
        "pod-max-pids": _KubeletFlag("podPidsLimit", _parse_int),
        "pods-per-core": _KubeletFlag("podsPerCore", _parse_int),
        "qos-reserved": _KubeletFlag("qosReserved", _build_map_parser("=")),
        "reserved-cpus": _KubeletFlag("reservedSystemCPUs", str),
        "system-reserved": _KubeletFlag("systemReserved", _build_map_parser("=")),
        "system-reserved-cgroup": _KubeletFlag("systemReservedCgroup", str),
        "topology-manager-policy": _KubeletFlag("topologyManagerPolicy", str),
        "topology-manager-scope": _KubeletFlag("topologyManagerScope", str),
    }
)
"""The flags that affect QoS classes, eviction and reservations."""


def parse_kubelet_flags(flags: Iterable[tuple[str, object, FieldRef]]) -> dict[str, KubeletField]:
    """Convert flags, as (name without dashes, value, reference), to configuration fields.

    An invalid value is left as a string, so that decoding rejects it. Repeated map flags are
    merged; otherwise the last one wins.
    """
    fields: dict[str, KubeletField] = {}
    for name, value, ref in flags:
        if name in KUBELET_FLAGS and (text := _format_scalar(value)) is not None:
            flag = KUBELET_FLAGS[name]
            fields[flag.field] = _merge_field(fields.get(flag.field), _parse_value(flag, text), ref)
    return fields


def split_flag(argument: str) -> tuple[str, str]:
    """Split `--max-pods=110` into name and value. A bare flag has the value `true`."""
    name, has_value, value = argument.partition("=")
    return name.strip().removeprefix("--"), value.strip() if has_value else "true"


def _merge_field(before: KubeletField | None, value: object, ref: FieldRef) -> KubeletField:
    earlier = before.value if before else None
    if isinstance(earlier, Mapping) and isinstance(value, Mapping):
        value = MappingProxyType({**earlier, **value})
    return KubeletField(value, ref)


def _parse_value(flag: _KubeletFlag, value: str) -> object:
    try:
        return flag.parse(value)
    except ValueError:
        return value


def _format_scalar(value: object) -> str | None:
    """Format a YAML scalar as it would appear on the command line."""
    if isinstance(value, bool):
        return str(value).lower()
    return str(value) if isinstance(value, str | int) else None
