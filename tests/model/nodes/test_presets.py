"""Built-in node profiles and reservation formulas, compared with published values."""

from importlib.resources import files

import pytest

from qoslint.core.findings import FieldRef, ObjectId
from qoslint.core.schema import validate_json
from qoslint.k8s.api.features import SUPPORTED_VERSIONS, resolve_features
from qoslint.model.nodes.kubelet import build_kubelet
from qoslint.model.nodes.presets import (
    MachineSize,
    compute_aks_reserved,
    compute_eks_reserved,
    compute_gke_reserved,
    find_instance_preset,
    load_node_profiles,
    load_presets,
    load_providers,
)
from qoslint.model.nodes.profile import parse_node_profile
from qoslint.source.document import load_yaml

DATA_FILES = sorted(
    (files("qoslint") / "data" / "nodes").iterdir(), key=lambda data_file: data_file.name
)
REF = FieldRef(ObjectId("settings.yaml", 0, ()), ())


def load_preset(name):
    return parse_node_profile(load_presets()[name], SUPPORTED_VERSIONS[-1], REF)


@pytest.mark.parametrize("data_file", DATA_FILES, ids=lambda data_file: data_file.name)
def test_data_files_match_schema(data_file):
    assert list(validate_json(load_yaml(data_file.read_text("utf-8")), "nodes")) == []


@pytest.mark.parametrize("name", load_presets())
def test_every_preset_is_valid_profile(name):
    assert list(validate_json(load_presets()[name], "node-profile")) == []
    node = load_preset(name)
    assert node.memory_bytes < node.max_memory_bytes == node.approximate.max_memory.value()
    assert node.approximate.source.startswith("https://")
    assert node.kubelet["maxPods"].value == node.capacity["pods"].value()


@pytest.mark.parametrize("version", [SUPPORTED_VERSIONS[0], SUPPORTED_VERSIONS[-1]], ids=str)
@pytest.mark.parametrize("name", load_presets())
def test_every_preset_starts_with_over_half_allocatable(name, version):
    node = load_preset(name)
    resources = build_kubelet(node, resolve_features(version)).resources
    assert resources.failures == ()
    assert resources.allocatable.allocatable["memory"].value() > node.memory_bytes // 2


def test_every_machine_has_pod_capacity():
    for provider in load_providers():
        for machine in provider["machines"].values():
            assert "pods" in machine or "pods" in provider


# Allocatable memory and CPU as Karpenter publishes them for the AL2023 images, which is its
# estimate of capacity (7.5% below the nominal size), less kubeReserved and 100Mi for eviction:
# https://karpenter.sh/docs/reference/instance-types/ (generated August 2026).
@pytest.mark.parametrize(
    ("name", "millicores", "mebibytes", "pods"),
    [
        ("c5.large", 1930, 3114, 29),
        ("c5.4xlarge", 15890, 27381, 234),
        ("m5.large", 1930, 6903, 29),
        ("m5.4xlarge", 15890, 57691, 234),
        ("m6i.large", 1930, 6903, 29),
        ("m6i.4xlarge", 15890, 57691, 234),
        ("r5.large", 1930, 14481, 29),
    ],
)
def test_eks_allocatable_matches_published_values(name, millicores, mebibytes, pods):
    node = load_preset(f"eks/{name}")
    allocatable = build_kubelet(
        node, resolve_features(node.version)
    ).resources.allocatable.allocatable
    cpu, memory = allocatable["cpu"].milli_value(), allocatable["memory"].value()
    assert (cpu, memory // 2**20, node.capacity["pods"].value()) == (millicores, mebibytes, pods)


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


@pytest.mark.parametrize(
    "name", [name for name in load_presets() if name.startswith(("k3s/", "kind/"))]
)
def test_k3s_and_kind_have_only_disk_thresholds(name):
    hard = load_preset(name).kubelet["evictionHard"].value
    assert hard
    assert "memory.available" not in hard


def test_finds_preset_by_instance_type():
    assert find_instance_preset("m5.large") == "eks/m5.large"
    assert find_instance_preset("Standard_D4s_v5") == "aks/Standard_D4s_v5"
    assert find_instance_preset("m5.metal") is None


def test_plugin_profile_overrides_preset():
    custom = {"name": "eks/m5.large", "capacity": {"memory": "1Gi"}}
    assert load_node_profiles({"eks/m5.large": custom})["eks/m5.large"] == custom
    assert len(load_node_profiles({"mine": custom})) == len(load_presets()) + 1
