"""Built-in node profiles for common instance types, and providers' reservations.

The data is in `qoslint/data/nodes/*.yaml` (see `schemas/nodes.schema.json`). Presets are
approximate, because machines of one type report different amounts of memory. The reservation
formulas use whole MiB and millicores.
"""

from __future__ import annotations

import functools
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import Any, NamedTuple, TypeAlias

from qoslint.core.package_data import find_data_dir
from qoslint.core.schema import Json
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.source.document import load_yaml

_MIB_PER_GIB = 1024
_CORE = 1000
_CPU_TIERS = ((1 * _CORE, 600), (1 * _CORE, 100), (2 * _CORE, 50), (None, 25))
"""6% of the first core, 1% of the next, 0.5% of the next two, 0.25% of all others."""
_MEMORY_TIERS = (
    (4 * _MIB_PER_GIB, 2500),
    (4 * _MIB_PER_GIB, 2000),
    (8 * _MIB_PER_GIB, 1000),
    (112 * _MIB_PER_GIB, 600),
    (None, 200),
)
_AKS_CPU_TIERS = ((1 * _CORE, 600), (1 * _CORE, 400), (2 * _CORE, 200), (None, 100))


class MachineSize(NamedTuple):
    """The nominal size of a machine and its kubelet's `maxPods`."""

    millicores: int
    mebibytes: int
    max_pods: int


ReservationFormula: TypeAlias = Callable[[MachineSize], Mapping[str, str]]
"""A function that computes the `kubeReserved` of a machine."""


def compute_eks_reserved(machine: MachineSize) -> Mapping[str, str]:
    """Return `kubeReserved` on Amazon EKS.

    Follows `getCPUMillicoresToReserve` and `getMemoryMebibytesToReserve` in
    `nodeadm/internal/kubelet/config.go` of awslabs/amazon-eks-ami at 81fec2e8 (July 2026). The
    bootstrap script of older images computes the same.
    """
    return {
        "cpu": f"{_sum_tiers(machine.millicores, _CPU_TIERS)}m",
        "memory": f"{255 + 11 * machine.max_pods}Mi",
        "ephemeral-storage": "1Gi",
    }


def compute_gke_reserved(machine: MachineSize) -> Mapping[str, str]:
    """Return an upper bound for `kubeReserved` on GKE Standard.

    See https://cloud.google.com/kubernetes-engine/docs/concepts/plan-node-sizes (2026). GKE applies
    the tiers to the reported memory, a few percent below the nominal size, and may reserve less
    since 1.37.
    """
    small = machine.mebibytes < _MIB_PER_GIB
    memory = 255 if small else _sum_tiers(machine.mebibytes, _MEMORY_TIERS)
    return {"cpu": f"{_sum_tiers(machine.millicores, _CPU_TIERS)}m", "memory": f"{memory}Mi"}


def compute_aks_reserved(machine: MachineSize) -> Mapping[str, str]:
    """Return `kubeReserved` on AKS since Kubernetes 1.29.

    See https://learn.microsoft.com/azure/aks/node-resource-reservations (2026). The page says MB,
    but nodes use MiB. Its CPU table grows by 40m, 20m and 10m per core.
    """
    memory = min(20 * machine.max_pods + 50, machine.mebibytes // 4)
    cpu = _sum_tiers(machine.millicores, _AKS_CPU_TIERS)
    return {"cpu": f"{cpu}m", "memory": f"{memory}Mi", "pid": "1000"}


def reserve_nothing(_: MachineSize) -> Mapping[str, str]:
    """Return no reservation, the default of kubeadm, k3s and kind."""
    return {}


RESERVATION_FORMULAS: Mapping[str, ReservationFormula] = MappingProxyType(
    {
        "eks": compute_eks_reserved,
        "gke": compute_gke_reserved,
        "aks": compute_aks_reserved,
        "none": reserve_nothing,
    }
)
"""The formulas by their `reservation` name in the provider data."""


def _sum_tiers(amount: int, tiers: Iterable[tuple[int | None, int]]) -> int:
    """Apply tiers of (size, basis points) to `amount`. A size of None covers the rest."""
    reserved = 0
    for size, basis_points in tiers:
        part = amount if size is None else min(amount, size)
        reserved += part * basis_points
        amount -= part
    return reserved // 10_000


ProviderData: TypeAlias = Mapping[str, Any]
"""The data of one provider's machines."""

_KIB = 1024
_MIB = 1024 * 1024


def load_node_profiles(extra: Mapping[str, Json]) -> Mapping[str, Json]:
    """Return the profile data of the presets by name, extended or overridden by `extra`."""
    return MappingProxyType({**load_presets(), **extra})


@functools.cache
def load_presets() -> Mapping[str, Json]:
    """Return the profile data of the presets by name, such as `eks/m5.large`."""
    return MappingProxyType(
        {profile["name"]: profile for profile in _build_profiles(load_providers())}
    )


def load_providers() -> tuple[ProviderData, ...]:
    """Load the data of all providers, sorted by file name."""
    files = sorted(find_data_dir("nodes").glob("*.yaml"))
    providers: tuple[Any, ...] = tuple(load_yaml(file.read_text("utf-8")) for file in files)
    return providers


def build_preset_aliases(presets: Collection[str]) -> dict[str, str]:
    """Map lowercase preset names and unambiguous instance types to preset names."""
    pairs = {(alias.lower(), name) for name in presets for alias in (name.rpartition("/")[2], name)}
    counts = Counter(alias for alias, _ in pairs)
    return {alias: name for alias, name in sorted(pairs) if counts[alias] == 1}


def find_instance_preset(instance_type: str) -> str | None:
    """Return the preset name for an instance type such as `m5.large`, or None."""
    return next((name for name in load_presets() if name.partition("/")[2] == instance_type), None)


def _build_profiles(providers: Iterable[ProviderData]) -> Iterator[Json]:
    for provider in providers:
        for instance_type, machine in provider["machines"].items():
            yield _build_profile(provider, instance_type, machine)


def _build_profile(provider: ProviderData, instance_type: str, machine: Mapping[str, Any]) -> Json:
    max_bytes = parse_quantity(machine["memory"]).value()
    pods = machine.get("pods") or provider["pods"]
    reserved = RESERVATION_FORMULAS[provider["reservation"]](
        MachineSize(1000 * machine["cpu"], max_bytes // _MIB, pods)
    )
    kubelet = {"maxPods": pods, **provider.get("kubelet", {})}
    if reserved:
        kubelet["kubeReserved"] = dict(reserved)
    min_kib = max_bytes * (1000 - provider["memoryOverheadPerMille"]) // 1000 // _KIB
    labels = {"kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64"}
    if provider["instanceTypes"]:
        labels["node.kubernetes.io/instance-type"] = instance_type
    return {
        "name": f"{provider['name']}/{instance_type}",
        "capacity": {"cpu": machine["cpu"], "memory": f"{min_kib}Ki", "pods": pods},
        "labels": labels,
        "kubelet": kubelet,
        "approximate": {"source": provider["sources"][0], "memory": machine["memory"]},
    }
