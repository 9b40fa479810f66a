"""Built-in node profiles and reservation formulas, compared with published values."""

from importlib.resources import files

import pytest

from qoslint.cluster.nodes.kubelet import build_kubelet
from qoslint.cluster.nodes.presets import (
    MachineSize,
    Presets,
    build_image_defaults,
    compute_aks_reserved,
    compute_eks_reserved,
    compute_gke_reserved,
    find_instance_preset,
    load_instance_types,
    load_provider,
)
from qoslint.cluster.nodes.profile import parse_node_profile
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.core.schema import validate_json
from qoslint.k8s.api.features import SUPPORTED_VERSIONS, resolve_features
from qoslint.source.document import load_yaml

DATA_FILES = sorted(
    (files("qoslint") / "data" / "nodes").iterdir(), key=lambda data_file: data_file.name
)
# The smallest and largest of each provider, and the special cases.
SAMPLES = [
    "eks/t3.small",
    "eks/u7in-32tb.224xlarge",
    "eks/g5.xlarge",
    "gke/e2-small",
    "gke/m2-ultramem-416",
    "aks/Standard_B1ms",
    "aks/Standard_M416ms_v2",
    "k3s/2cpu-4gi",
    "kind/2cpu-4gi",
    "kubeadm/2cpu-4gi",
]
REF = FieldRef(ObjectId("settings.yaml", 0, ()), ())


def load_preset(name):
    return parse_node_profile(Presets()[name], SUPPORTED_VERSIONS[-1], REF)


@pytest.mark.parametrize("data_file", DATA_FILES, ids=lambda data_file: data_file.name)
def test_data_files_match_schema(data_file):
    assert list(validate_json(load_yaml(data_file.read_text("utf-8")), "nodes")) == []


@pytest.mark.parametrize("name", SAMPLES)
def test_preset_is_valid_profile(name):
    assert list(validate_json(Presets()[name], "node-profile")) == []
    node = load_preset(name)
    assert node.memory_bytes < node.max_memory_bytes == node.approximate.max_memory.value()
    assert node.approximate.source.startswith("https://")
    assert (
        build_kubelet(node, resolve_features(node.version)).configuration.max_pods
        == node.capacity["pods"].value()
    )


@pytest.mark.parametrize("version", [SUPPORTED_VERSIONS[0], SUPPORTED_VERSIONS[-1]], ids=str)
@pytest.mark.parametrize("name", SAMPLES)
def test_preset_starts_with_over_half_allocatable(name, version):
    node = load_preset(name)
    resources = build_kubelet(node, resolve_features(version)).resources
    assert resources.failures == ()
    assert resources.allocatable.allocatable["memory"].value() > node.memory_bytes // 2


@pytest.mark.slow
def test_every_preset_starts():
    for name in Presets():
        node = load_preset(name)
        assert build_kubelet(node, resolve_features(node.version)).resources.failures == (), name


def test_lookup_reads_one_provider():
    load_provider.cache_clear()
    load_instance_types.cache_clear()
    assert Presets().resolve("gke/e2-medium") == "gke/e2-medium"
    assert "../kinds/argo" not in Presets()
    assert load_provider.cache_info().currsize == 1


def get_allocatable(node):
    return build_kubelet(node, resolve_features(node.version)).resources.allocatable.allocatable


# Real nodes, from `instance_capacities.yaml` (see the sources of gke.yaml). The file omits maxPods;
# 110 is what the AKS node's reservation implies.
@pytest.mark.parametrize(
    ("name", "max_pods", "millicores", "capacity_gib", "allocatable_gib"),
    [
        ("eks/m5.large", 29, 1930, 7.461, 6.803),
        ("eks/m5.xlarge", 58, 3920, 15.172, 14.202),
        ("eks/r5.xlarge", 58, 3920, 30.886, 29.916),
        ("eks/r5.4xlarge", 234, 15890, 124.352, 121.492),
        ("eks/r5.16xlarge", 737, 63770, 498.372, 490.108),
        ("eks/r7i.xlarge", 58, 3920, 30.816, 29.847),
        ("eks/g4dn.xlarge", 29, 3920, 15.324, 14.666),
        ("gke/n1-standard-2", 110, 1930, 7.272, 5.479),
        ("gke/n1-standard-64", 110, 63770, 235.947, 224.448),
        ("gke/n2-highmem-2", 110, 1930, 15.627, 12.968),
        ("gke/n2-highmem-4", 110, 3920, 31.353, 27.734),
        ("gke/n2-highmem-32", 110, 31850, 251.897, 240.079),
        ("aks/Standard_E2_v4", 110, 1900, 15.616, 13.321),
        # virtual-kubelet/virtual-kubelet#1250: an AKS 1.29 node with 2 vCPUs and 7 GiB.
        ("aks/Standard_DS2_v2", 30, 1900, 6.769, 6.036),
    ],
)
def test_allocatable_is_close_to_real_nodes(
    name, max_pods, millicores, capacity_gib, allocatable_gib
):
    data = {**Presets()[name], "kubelet": {}, "maxPods": max_pods}
    node = parse_node_profile(data, SUPPORTED_VERSIONS[-1], REF)
    node = node.with_kubelet_defaults(build_image_defaults(name[:3], node))
    allocatable = get_allocatable(node)
    assert node.memory_bytes <= capacity_gib * 2**30 <= node.max_memory_bytes
    assert allocatable["cpu"].milli_value() == millicores
    assert allocatable["memory"].value() / 2**30 == pytest.approx(allocatable_gib, rel=0.02)


@pytest.mark.parametrize(
    ("name", "arch", "cpu", "pods"),
    [
        ("eks/t3.medium", "amd64", "1930m", 17),
        ("eks/m7g.4xlarge", "arm64", "15890m", 234),
        ("gke/e2-medium", "amd64", "940m", 110),
        ("gke/c4a-standard-4", "arm64", "3920m", 110),
        ("aks/Standard_D4ps_v5", "arm64", "3860m", 250),
        ("aks/Standard_D4lds_v7", "amd64", "3860m", 250),
        ("aks/Standard_L8s_v4", "amd64", "7820m", 250),
    ],
)
def test_architecture_cpu_and_pod_limit(name, arch, cpu, pods):
    node = load_preset(name)
    allocatable = get_allocatable(node)
    assert node.labels["kubernetes.io/arch"] == arch
    assert (str(allocatable["cpu"]), allocatable["pods"].value()) == (cpu, pods)


# nodeadm/internal/kubelet/config.go of awslabs/amazon-eks-ami, getCPUMillicoresToReserve.
@pytest.mark.parametrize(
    ("cores", "millicores"), [(1, 60), (2, 70), (4, 80), (8, 90), (16, 110), (48, 190), (96, 310)]
)
def test_eks_reserves_cpu_in_tiers(cores, millicores):
    assert compute_eks_reserved(MachineSize(1000 * cores, 4096, 29))["cpu"] == f"{millicores}m"


# https://cloud.google.com/kubernetes-engine/docs/concepts/plan-node-sizes: its node of 4 CPUs
# has 3920m allocatable; 25%, 20%, 10%, 6%, 2% of 4, 4, 8, 112 GiB and the rest. A calculator that
# cites the page reserves 9.8577 GiB of 150 GiB, the 100 MiB for eviction included
# (hatemosphere/gke-node-allocatable-memory-calculator).
@pytest.mark.parametrize(
    ("gibibytes", "mebibytes"),
    [(2, 512), (4, 1024), (8, 1843), (16, 2662), (128, 9543), (150, 9994)],
)
def test_gke_reserves_memory_in_tiers(gibibytes, mebibytes):
    assert compute_gke_reserved(MachineSize(4000, 1024 * gibibytes, 110)) == {
        "cpu": "80m",
        "memory": f"{mebibytes}Mi",
    }


def test_gke_reserves_255_mib_on_smallest_machines():
    assert compute_gke_reserved(MachineSize(1000, 1023, 110))["memory"] == "255Mi"


# https://learn.microsoft.com/azure/aks/node-resource-reservations: 8 GB and 30 pods, 650 MB; 4 GB
# and 70 pods, a quarter, for 1450 MB would be more. Nodes of 2 and 8 CPUs with 250 pods were seen
# with --kube-reserved=cpu=100m,memory=2048Mi,pid=1000 and cpu=180m,memory=5050Mi,pid=1000.
@pytest.mark.parametrize(
    ("cores", "gibibytes", "pods", "cpu", "memory"),
    [
        (2, 8, 30, "100m", "650Mi"),
        (2, 4, 70, "100m", "1024Mi"),
        (2, 8, 250, "100m", "2048Mi"),
        (8, 32, 250, "180m", "5050Mi"),
    ],
)
def test_aks_reserves_memory_per_pod_up_to_quarter(cores, gibibytes, pods, cpu, memory):
    machine = MachineSize(1000 * cores, 1024 * gibibytes, pods)
    assert compute_aks_reserved(machine) == {"cpu": cpu, "memory": memory, "pid": "1000"}


# From the CPU table on the same page.
@pytest.mark.parametrize(
    ("cores", "millicores"),
    [(1, 60), (2, 100), (4, 140), (8, 180), (16, 260), (32, 420), (64, 740)],
)
def test_aks_cpu_matches_published_table(cores, millicores):
    assert compute_aks_reserved(MachineSize(1000 * cores, 4096, 30))["cpu"] == f"{millicores}m"


@pytest.mark.parametrize("name", ["k3s/4cpu-8gi", "kind/4cpu-8gi"])
def test_k3s_and_kind_have_only_disk_thresholds(name):
    hard = load_preset(name).kubelet["evictionHard"].value
    assert hard
    assert "memory.available" not in hard


def test_finds_preset_by_instance_type():
    assert find_instance_preset("m5.large") == "eks/m5.large"
    assert find_instance_preset("Standard_D4s_v5") == "aks/Standard_D4s_v5"
    assert find_instance_preset("m5.huge") is None


def test_plugin_profile_overrides_preset():
    custom = {"name": "eks/m5.large", "capacity": {"memory": "1Gi"}}
    assert Presets({"eks/m5.large": custom})["eks/m5.large"] == custom
    assert len(Presets({"mine": custom})) == len(Presets()) + 1
