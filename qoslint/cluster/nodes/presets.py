"""Built-in node profiles for common instance types, and providers' reservations.

The data is in `qoslint/data/nodes/*.yaml` (see `schemas/nodes.schema.json`). Presets are
approximate, because machines of one type report different amounts of memory. The reservation
formulas use whole MiB and millicores.
"""

from __future__ import annotations

import difflib
import functools
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import Any, NamedTuple, TypeAlias

from qoslint.cluster.nodes.profile import ARCH_LABEL, INSTANCE_TYPE_LABEL, NodeProfile
from qoslint.core.package_data import find_data_dir
from qoslint.core.schema import Json
from qoslint.k8s.api.features import KubernetesVersion
from qoslint.k8s.api.pod import CPU, MEMORY
from qoslint.k8s.api.quantity import ZERO, parse_quantity
from qoslint.source.document import load_yaml

_MIB_PER_GIB = 1024
_CORE = 1000
_MAX_NAME_LENGTH = 64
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

    See https://cloud.google.com/kubernetes-engine/docs/concepts/plan-node-sizes (2026). GKE may
    reserve less since 1.37.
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


def _reserve_nothing(_: MachineSize) -> Mapping[str, str]:
    """Return no reservation, the default of kubeadm, k3s and kind."""
    return {}


RESERVATION_FORMULAS: Mapping[str, ReservationFormula] = MappingProxyType(
    {
        "eks": compute_eks_reserved,
        "gke": compute_gke_reserved,
        "aks": compute_aks_reserved,
        "none": _reserve_nothing,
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


class InstanceType(NamedTuple):
    """One size of a family in a provider's data."""

    family: Mapping[str, Any]
    size: MachineSize
    gpus: int


class Presets(Mapping[str, Json]):
    """Profile data by preset name, such as `eks/m5.large`. A lookup reads only one provider."""

    def __init__(self, extra: Mapping[str, Json] = MappingProxyType({})) -> None:
        """Add `extra`, the profiles of plugins, which override built-in presets."""
        self._extra = extra

    def __getitem__(self, name: str) -> Json:
        """Build the data of one profile."""
        if name in self._extra:
            return self._extra[name]
        provider, _, instance_type = name.partition("/")
        return _build_profile(provider, instance_type)

    def __iter__(self) -> Iterator[str]:
        """Yield all names, which reads every provider."""
        builtin = (
            f"{provider}/{name}"
            for provider in _list_providers()
            for name in load_instance_types(provider)
        )
        return iter(dict.fromkeys((*builtin, *self._extra)))

    def __len__(self) -> int:
        """Count the presets."""
        return sum(1 for _ in self)

    def resolve(self, name: str) -> str | None:
        """Return the full name of a preset or instance type in any letter case, or None."""
        return name if name in self else _build_aliases(self).get(name.lower())

    def suggest(self, name: str) -> str:
        """Return the clause ", did you mean 'x'?", or "" if no preset is similar."""
        known = {
            full if "/" in alias else full.rpartition("/")[2]
            for alias, full in _build_aliases(self).items()
        }
        # `format_suggestion` compares too few candidates for thousands of similar names.
        matches = difflib.get_close_matches(name[:_MAX_NAME_LENGTH], known, n=1, cutoff=0.75)
        return f", did you mean {matches[0]!r}?" if matches else ""

    def find_provider(self, name: str) -> str | None:
        """Return the provider of an existing preset, or None if a plugin defines it."""
        return None if name in self._extra else name.partition("/")[0]


@functools.cache
def _list_providers() -> tuple[str, ...]:
    """Return the sorted names of the providers."""
    return tuple(sorted(file.stem for file in find_data_dir("nodes").glob("*.yaml")))


@functools.cache
def load_provider(name: str) -> ProviderData:
    """Load the data of a provider, raising KeyError if there is none."""
    if name not in _list_providers():
        raise KeyError(name)
    data: Any = load_yaml((find_data_dir("nodes") / f"{name}.yaml").read_text("utf-8"))
    return MappingProxyType(data)


@functools.cache
def load_instance_types(provider: str) -> Mapping[str, InstanceType]:
    """Return a provider's instance types by name, ordered by family and size."""
    data = load_provider(provider)

    def parse(family: Json, cpus: int, gib: float, pods: int = 0, gpus: int = 0) -> InstanceType:
        size = MachineSize(cpus * _CORE, round(gib * _MIB_PER_GIB), pods or data["pods"])
        return InstanceType(family, size, gpus)

    families = [(name, family) for family in data["families"] for name in family["names"]]
    instance_types = {}
    for name, family in sorted(families, key=lambda pair: pair[0]):
        for size_name, numbers in family["sizes"].items():
            instance_types[name.replace("*", size_name)] = parse(family, *numbers)
    return instance_types


def _build_aliases(presets: Collection[str]) -> dict[str, str]:
    """Map lowercase preset names and unambiguous instance types to preset names."""
    pairs = set()
    for preset in presets:
        instance_type = preset.rpartition("/")[2]
        pairs.add((instance_type.lower(), preset))
        pairs.add((preset.lower(), preset))
    counts = Counter(alias for alias, _ in pairs)
    return {alias: name for alias, name in sorted(pairs) if counts[alias] == 1}


def find_instance_preset(instance_type: str) -> str | None:
    """Return the preset name for an instance type such as `m5.large`, or None."""
    return next((name for name in Presets() if name.partition("/")[2] == instance_type), None)


def build_image_defaults(provider: str, node: NodeProfile) -> dict[str, Json]:
    """Return the kubelet fields that a provider's node image sets on the profile's nodes.

    If the instance type is unknown, the default pod limit is that of the most similar types.
    """
    types = load_instance_types(provider)
    machine = types.get(node.labels.get(INSTANCE_TYPE_LABEL, ""))
    if machine is None:
        cpu, memory = node.capacity.get(CPU, ZERO).milli_value(), node.max_memory_bytes >> 20
        limits: dict[tuple[int, int], list[int]] = {}
        for _, size, _ in types.values():
            distance = abs(size.millicores - cpu) if cpu else 0, abs(size.mebibytes - memory)
            limits.setdefault(distance, []).append(size.max_pods)
        machine = InstanceType(
            {}, MachineSize(cpu, memory, Counter(limits[min(limits)]).most_common(1)[0][0]), 0
        )
    # A provider without one default (EKS) reserves for the instance type's limit even if maxPods is
    # overridden: `UsesENILimitedMemoryOverhead` in aws/karpenter-provider-aws.
    if "pods" in load_provider(provider) and node.max_pods:
        machine = machine._replace(size=machine.size._replace(max_pods=node.max_pods))
    return _build_kubelet_fields(load_provider(provider), machine)


def compute_uncertain_reservation(node: NodeProfile, kube_reserved: Mapping[str, str]) -> int:
    """Return the bytes of `kube_reserved` that the profile's nodes may not really reserve.

    Since 1.37, the GKE formula is only an upper bound. The real amount depends on the node image
    and on the version that the pool was created with, neither of which a profile records.
    """
    if node.version < KubernetesVersion(1, 37):
        return 0
    machine = load_instance_types("gke").get(node.labels.get(INSTANCE_TYPE_LABEL, ""))
    if machine and kube_reserved.get(MEMORY) == compute_gke_reserved(machine.size)[MEMORY]:
        return parse_quantity(kube_reserved[MEMORY]).value()
    return 0


def _build_kubelet_fields(provider: ProviderData, machine: InstanceType) -> dict[str, Json]:
    reserved = {
        **RESERVATION_FORMULAS[provider["reservation"]](machine.size),
        **machine.family.get("kubeReserved", {}),
    }
    return {**provider.get("kubelet", {}), **({"kubeReserved": reserved} if reserved else {})}


def _build_profile(provider_name: str, instance_type: str) -> Json:
    provider = load_provider(provider_name)
    family, size, gpus = machine = load_instance_types(provider_name)[instance_type]
    overhead = family.get("memoryOverhead", provider["memoryOverhead"])
    minimum = size.mebibytes * (1000 - overhead["perMille"]) // 1000 - overhead["mebibytes"]
    labels = {ARCH_LABEL: family.get("arch", "amd64"), INSTANCE_TYPE_LABEL: instance_type}
    return {
        "name": f"{provider_name}/{instance_type}",
        "capacity": {
            CPU: size.millicores // _CORE,
            MEMORY: f"{minimum}Mi",
            "pods": size.max_pods,
            **({"nvidia.com/gpu": gpus} if gpus else {}),
        },
        "labels": labels if provider["instanceTypes"] else {},
        "kubelet": _build_kubelet_fields(provider, machine),
        "approximate": {"source": provider["sources"][0], MEMORY: f"{size.mebibytes}Mi"},
    }
