"""Conversion of kubectl output into node profiles."""

import copy
import json

import pytest

from qoslint.cluster.nodes.kubelet import build_kubelet
from qoslint.cluster.nodes.live_nodes import (
    NodeImportError,
    format_profiles_yaml,
    import_node_profiles,
)
from qoslint.core.schema import validate_json
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.quantity import parse_quantity

# Abridged `kubectl get node -o json` output for an EKS node.
NODE = {
    "apiVersion": "v1",
    "kind": "Node",
    "metadata": {
        "name": "ip-10-0-1-7.ec2.internal",
        "labels": {
            "alpha.eksctl.io/instance-id": "i-0abc",
            "eks.amazonaws.com/nodegroup": "workers",
            "kubernetes.io/hostname": "ip-10-0-1-7.ec2.internal",
            "kubernetes.io/os": "linux",
            "node.kubernetes.io/instance-type": "m5.large",
        },
    },
    "spec": {
        "taints": [
            {"key": "dedicated", "value": "batch", "effect": "NoSchedule"},
            {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule", "timeAdded": "x"},
        ]
    },
    "status": {
        "allocatable": {"cpu": "1930m", "memory": "7245172Ki", "pods": "29"},
        "capacity": {
            "attachable-volumes-aws-ebs": "39",
            "cpu": "2",
            "ephemeral-storage": "83873772Ki",
            "hugepages-1Gi": "0",
            "memory": "7935348Ki",
            "nvidia.com/gpu": "1",
            "pods": "29",
        },
        "nodeInfo": {
            "kubeletVersion": "v1.33.5-eks-113cf36",
            "operatingSystem": "linux",
            "osImage": "Amazon Linux 2023",
        },
    },
}
CONFIGZ = {
    "kubeletconfig": {
        "evictionHard": {"memory.available": "100Mi", "nodefs.available": "10%"},
        "kubeReserved": {"cpu": "70m", "memory": "574Mi"},
        "maxPods": 29,
        "staticPodPath": "/etc/kubernetes/manifests",
        "systemReservedCgroup": "",
    }
}


def make_node(name, memory="7935348Ki", **labels):
    changed = copy.deepcopy(NODE)
    changed["metadata"]["name"] = name
    changed["metadata"]["labels"] |= {"kubernetes.io/hostname": name, **labels}
    changed["status"]["capacity"]["memory"] = memory
    changed["status"]["allocatable"]["memory"] = str(parse_quantity(memory).value() - (674 << 20))
    return changed


def make_node_list(*items):
    return {"apiVersion": "v1", "kind": "List", "items": list(items)}


def test_converts_node_to_profile():
    (profile,) = import_node_profiles([NODE]).profiles
    assert profile == {
        "name": "workers",
        "version": "v1.33.5-eks-113cf36",
        "os": "linux",
        "capacity": {
            "cpu": "2",
            "nvidia.com/gpu": "1",
            "pods": "29",
            "memory": "7935348Ki",
            "ephemeral-storage": "83873772Ki",
        },
        "labels": {
            "eks.amazonaws.com/nodegroup": "workers",
            "kubernetes.io/os": "linux",
            "node.kubernetes.io/instance-type": "m5.large",
        },
        "taints": [{"key": "dedicated", "value": "batch", "effect": "NoSchedule"}],
        "count": 1,
        "kubelet": {"kubeReserved": {"cpu": "70m", "memory": "574Mi"}},
    }
    assert list(validate_json(profile, "node-profile")) == []


def test_custom_reservation_prompts_for_configz():
    (remark,) = import_node_profiles([NODE]).notes
    assert remark.endswith(
        "`kubectl get --raw /api/v1/nodes/ip-10-0-1-7.ec2.internal/proxy/configz`."
    )
    assert import_node_profiles([NODE, CONFIGZ]).notes == ()


def test_default_reservation_needs_no_configz():
    plain = copy.deepcopy(NODE)
    plain["status"]["allocatable"] = {"cpu": "2", "memory": f"{7935348 - 100 * 1024}Ki"}
    assert import_node_profiles([plain]).notes == ()


@pytest.mark.parametrize(
    ("capacity", "allocatable"),
    [
        ({}, {"cpu": "1930m", "memory": "7245172Ki", "ephemeral-storage": "76224326324"}),
        ({}, {"cpu": "2", "memory": "7935348Ki", "ephemeral-storage": "81592405338"}),
        ({}, {"memory": "7900000Ki"}),
        ({"hugepages-1Gi": "2Gi"}, {"memory": "5Gi"}),
    ],
    ids=["eks", "k3s", "low-threshold", "hugepages"],
)
def test_profile_reproduces_allocatable(repository, capacity, allocatable):
    status = {"capacity": NODE["status"]["capacity"] | capacity, "allocatable": allocatable}
    text = format_profiles_yaml(import_node_profiles([NODE | {"status": status}]))
    (node,) = repository.load_text(text).clusters[0].nodes
    actual = build_kubelet(node, resolve_features(node.version)).max_allocatable
    for name, amount in allocatable.items():
        assert actual[name].nanos == parse_quantity(amount).nanos, name


def test_nodes_with_different_reservations_stay_apart():
    other = make_node("b")
    other["status"]["allocatable"]["memory"] = "5Gi"
    assert len(import_node_profiles([NODE, other]).profiles) == 2


def test_imports_only_relevant_configz_fields():
    (profile,) = import_node_profiles([make_node_list(NODE), CONFIGZ]).profiles
    assert profile["kubelet"] == {
        "evictionHard": {"memory.available": "100Mi", "nodefs.available": "10%"},
        "kubeReserved": {"cpu": "70m", "memory": "574Mi"},
        "maxPods": 29,
    }


def test_configz_without_thresholds_disables_them():
    (profile,) = import_node_profiles([NODE, {"kubeletconfig": {"maxPods": 10}}]).profiles
    assert profile["kubelet"] == {"evictionHard": {}, "maxPods": 10}


def test_similar_nodes_merge_with_minimum_memory():
    imported = import_node_profiles(
        [make_node_list(make_node("a"), make_node("b", "7935340Ki"), make_node("c", "7935344Ki"))]
    )
    (profile,) = imported.profiles
    assert profile["count"] == 3
    assert profile["capacity"]["memory"] == "7935340Ki"
    assert profile["approximate"] == {
        "source": "capacity of 3 nodes",
        "memory": "7935348Ki",
    }


def test_different_labels_give_separate_profiles():
    first, second = import_node_profiles(
        [make_node_list(make_node("a"), make_node("b", zone="x"))]
    ).profiles
    assert (first["name"], second["name"]) == ("workers", "workers-2")
    assert second["labels"]["zone"] == "x"


def test_output_loads_as_config(repository):
    imported = import_node_profiles(
        [make_node_list(make_node("a"), make_node("b", zone="x"), make_node("c", "1Gi")), CONFIGZ]
    )
    (spec,) = repository.load_text(format_profiles_yaml(imported)).clusters
    first, second = spec.nodes
    assert (first.name, first.memory_bytes, first.count) == ("workers", 2**30, 2)
    assert first.max_memory_bytes == 7935348 * 1024
    assert str(second.version) == "1.33"
    assert second.kubelet["kubeReserved"].value == {"cpu": "70m", "memory": "574Mi"}
    assert second.taints[0].key == "dedicated"


def test_remarks_are_printed_as_comments():
    lines = format_profiles_yaml(import_node_profiles([NODE])).splitlines()
    assert lines[0].startswith("# The kubelet fields of workers are inferred")
    assert lines[1] == 'kubernetes: "1.33"'
    assert lines[2].startswith("# To fail a change that overfills a pool")
    assert lines[3:5] == ["nodes:", "  - name: workers"]


@pytest.mark.parametrize(
    ("documents", "message"),
    [
        ([], "No nodes found; pass the output of `kubectl get nodes -o json`."),
        ([make_node_list()], "No nodes found; pass "),
        ([{"kind": "PodList", "items": [{"status": {}}, 3]}], "No nodes found; pass "),
        (["text", None, 3], "No nodes found; pass "),
        ([CONFIGZ], "/configz output has no node capacity; pass "),
        ([NODE, CONFIGZ, CONFIGZ], "Found 2 kubelet configurations; pass "),
        ([{"status": {"capacity": {"cpu": "1"}}}], "The node '' reports no memory in "),
        (
            [{"status": {"capacity": {"memory": "much"}}}],
            "Node '' has an invalid memory capacity: 'much'.",
        ),
    ],
)
def test_rejects_input_without_valid_nodes(documents, message):
    with pytest.raises(NodeImportError) as raised:
        import_node_profiles(documents)
    assert str(raised.value).startswith(message)


def test_rejects_unprintable_text():
    imported = import_node_profiles(
        [json.loads(json.dumps(make_node("a", **{"eks.amazonaws.com/nodegroup": "\x1b"})))]
    )
    with pytest.raises(NodeImportError, match="unprintable characters"):
        format_profiles_yaml(imported)


def test_configz_defaults_are_left_out():
    config = {"cpuCFSQuota": False, "cpuCFSQuotaPeriod": "100ms", "maxPods": 110, "memorySwap": {}}
    (profile,) = import_node_profiles([NODE, {"kubeletconfig": config}]).profiles
    assert profile["kubelet"] == {"evictionHard": {}, "cpuCFSQuota": False}


def test_admission_follows_the_newest_kubelet(repository):
    older = make_node("b")
    older["status"]["nodeInfo"]["kubeletVersion"] = "v1.32.1"
    (spec,) = repository.load_text(
        format_profiles_yaml(import_node_profiles([older, NODE]))
    ).clusters
    assert spec.kubernetes == "1.33"
