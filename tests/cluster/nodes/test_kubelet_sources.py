"""Reading kubelet configuration from the files of provisioning tools."""

import textwrap

import pytest

from qoslint.cluster.nodes.kubelet_flags import KUBELET_FLAGS, split_flag
from qoslint.cluster.nodes.kubelet_sources import (
    KUBELET_SOURCE_READERS,
    NODE_KINDS,
    find_kubelet_sources,
)
from qoslint.core.schema import thaw_json
from qoslint.core.span import format_field_path
from qoslint.k8s.kubelet.config import KUBELET_FIELDS
from qoslint.source.document import Source, parse_documents


def read_sources(text):
    text = textwrap.dedent(text)
    return [
        source
        for document in parse_documents(Source("f.yaml", "f.yaml", text))
        for source in find_kubelet_sources(document)
    ]


def describe_fields(source):
    """Map each field name to its value and source path."""
    return {
        name: (thaw_json(setting.value), format_field_path(setting.ref.path))
        for name, setting in source.fields.items()
    }


def read_source(text):
    (source,) = read_sources(text)
    return source


def test_reads_kubelet_configuration():
    source = read_source("""\
        apiVersion: kubelet.config.k8s.io/v1beta1
        kind: KubeletConfiguration
        metadata: {name: config}
        maxPods: 50
        evictionHard: {memory.available: 5%}
    """)
    assert source.name == "KubeletConfiguration config"
    assert describe_fields(source) == {
        "maxPods": (50, "maxPods"),
        "evictionHard": ({"memory.available": "5%"}, "evictionHard"),
    }
    assert not source.from_flags


def test_reads_karpenter_v1beta1_node_pool():
    source = read_source("""\
        apiVersion: karpenter.sh/v1beta1
        kind: NodePool
        metadata: {name: default}
        spec:
          template:
            spec:
              kubelet: {maxPods: 20, systemReserved: {memory: 100Mi}}
              requirements:
              - {key: karpenter.sh/capacity-type, operator: In, values: [spot]}
              - {key: node.kubernetes.io/instance-type, operator: In, values: [m5.large, m5.xlarge]}
              - {key: node.kubernetes.io/instance-type, operator: NotIn, values: [t3.large]}
    """)
    assert (source.name, source.instance_types) == ("NodePool default", ("m5.large", "m5.xlarge"))
    assert describe_fields(source) == {
        "maxPods": (20, "spec.template.spec.kubelet.maxPods"),
        "systemReserved": ({"memory": "100Mi"}, "spec.template.spec.kubelet.systemReserved"),
    }


def test_reads_karpenter_v1_node_class():
    source = read_source("""\
        apiVersion: karpenter.k8s.aws/v1
        kind: EC2NodeClass
        metadata: {name: default}
        spec: {kubelet: {podsPerCore: 2}}
    """)
    assert source.name == "EC2NodeClass default"
    assert describe_fields(source) == {"podsPerCore": (2, "spec.kubelet.podsPerCore")}


def test_reads_each_eksctl_node_group():
    first, second = read_sources("""\
        apiVersion: eksctl.io/v1alpha5
        kind: ClusterConfig
        metadata: {name: prod}
        nodeGroups:
        - name: workers
          instanceType: m5.large
          maxPodsPerNode: 40
          kubeletExtraConfig:
            kubeReserved: {memory: 300Mi}
        managedNodeGroups:
        - name: spot
          instanceTypes: [m5.large, m6i.large]
          maxPodsPerNode: 30
          kubeletExtraConfig: {maxPods: 35}
    """)
    assert first.name == "node group workers of ClusterConfig prod"
    assert first.ref.path == ("nodeGroups", 0)
    assert describe_fields(first) == {
        "kubeReserved": ({"memory": "300Mi"}, "nodeGroups[0].kubeletExtraConfig.kubeReserved"),
        "maxPods": (40, "nodeGroups[0].maxPodsPerNode"),
    }
    assert first.instance_types == ("m5.large",)
    assert second.instance_types == ("m5.large", "m6i.large")
    assert describe_fields(second)["maxPods"] == (
        35,
        "managedNodeGroups[0].kubeletExtraConfig.maxPods",
    )


def test_reads_kubeadm_arguments_as_mapping_and_list():
    as_mapping, as_list = read_sources("""\
        apiVersion: kubeadm.k8s.io/v1beta3
        kind: InitConfiguration
        nodeRegistration:
          kubeletExtraArgs:
            eviction-hard: memory.available<500Mi,nodefs.available<10%
            node-labels: pool=big
        ---
        apiVersion: kubeadm.k8s.io/v1beta4
        kind: JoinConfiguration
        nodeRegistration:
          kubeletExtraArgs:
          - {name: max-pods, value: "60"}
          - {name: kube-reserved, value: "cpu=100m,memory=1Gi"}
        ---
        apiVersion: kubeadm.k8s.io/v1beta4
        kind: ClusterConfiguration
    """)
    assert as_mapping.from_flags
    assert describe_fields(as_mapping) == {
        "evictionHard": (
            {"memory.available": "500Mi", "nodefs.available": "10%"},
            "nodeRegistration.kubeletExtraArgs.eviction-hard",
        )
    }
    assert describe_fields(as_list) == {
        "maxPods": (60, "nodeRegistration.kubeletExtraArgs[0]"),
        "kubeReserved": (
            {"cpu": "100m", "memory": "1Gi"},
            "nodeRegistration.kubeletExtraArgs[1]",
        ),
    }
    assert as_list.ref.object.document == 1


def test_reads_k3s_file_without_kind():
    source = read_source("""\
        write-kubeconfig-mode: "0644"
        kubelet-arg:
        - eviction-hard=memory.available<300Mi
        - --max-pods=200
        kubelet-arg+: eviction-hard=nodefs.available<5%
    """)
    assert source.name == "k3s configuration"
    assert describe_fields(source) == {
        "evictionHard": (
            {"memory.available": "300Mi", "nodefs.available": "5%"},
            "[kubelet-arg+]",
        ),
        "maxPods": (200, "kubelet-arg[1]"),
    }


def test_reads_openshift_kubelet_config():
    source = read_source("""\
        apiVersion: machineconfiguration.openshift.io/v1
        kind: KubeletConfig
        metadata: {name: set-limits}
        spec:
          machineConfigPoolSelector: {matchLabels: {custom-kubelet: large}}
          kubeletConfig: {evictionSoft: {memory.available: 500Mi}}
    """)
    assert source.name == "KubeletConfig set-limits"
    assert describe_fields(source) == {
        "evictionSoft": ({"memory.available": "500Mi"}, "spec.kubeletConfig.evictionSoft")
    }


def test_reads_talos_fields_and_arguments():
    extra, arguments = read_sources("""\
        version: v1alpha1
        machine:
          type: worker
          kubelet:
            extraConfig: {maxPods: 30}
            extraArgs: {feature-gates: "MemoryQoS=true,NodeSwap=false"}
    """)
    assert describe_fields(extra) == {"maxPods": (30, "machine.kubelet.extraConfig.maxPods")}
    assert (extra.from_flags, arguments.from_flags) == (False, True)
    assert describe_fields(arguments) == {
        "featureGates": (
            {"MemoryQoS": True, "NodeSwap": False},
            "machine.kubelet.extraArgs.feature-gates",
        )
    }


@pytest.mark.parametrize(
    ("head", "path"),
    [
        (
            "apiVersion: bootstrap.cluster.x-k8s.io/v1beta1\nkind: KubeadmConfigTemplate\n",
            ("spec", "template", "spec"),
        ),
        (
            "apiVersion: bootstrap.cluster.x-k8s.io/v1beta2\nkind: KubeadmConfig\n",
            ("spec",),
        ),
        (
            "apiVersion: controlplane.cluster.x-k8s.io/v1beta1\nkind: KubeadmControlPlane\n",
            ("spec", "kubeadmConfigSpec"),
        ),
    ],
)
def test_reads_cluster_api_kubeadm_arguments(head, path):
    arguments = "{nodeRegistration: {kubeletExtraArgs: {max-pods: '70'}}}"
    flow = f"joinConfiguration: {arguments}"
    for step in reversed(path):
        flow = f"{step}: {{{flow}}}"
    source = read_source(f"{head}metadata: {{name: md-0}}\n{flow}\n")
    assert source.name.endswith(" md-0, joinConfiguration")
    expected_path = ".".join(
        (*path, "joinConfiguration.nodeRegistration.kubeletExtraArgs.max-pods")
    )
    assert describe_fields(source) == {"maxPods": (70, expected_path)}


def test_reads_nodeadm_fields_and_flags():
    config, flags = read_sources("""\
        apiVersion: node.eks.aws/v1alpha1
        kind: NodeConfig
        spec:
          kubelet:
            config: {shutdownGracePeriod: 30s}
            flags: ["--max-pods=110", "--node-labels=a=b"]
    """)
    assert describe_fields(config) == {
        "shutdownGracePeriod": ("30s", "spec.kubelet.config.shutdownGracePeriod")
    }
    assert describe_fields(flags) == {"maxPods": (110, "spec.kubelet.flags[0]")}


def test_list_items_have_their_own_refs():
    source = read_source("""\
        apiVersion: v1
        kind: List
        items:
        - {apiVersion: v1, kind: ConfigMap}
        - apiVersion: karpenter.k8s.aws/v1
          kind: EC2NodeClass
          metadata: {name: a}
          spec: {kubelet: {maxPods: 1}}
    """)
    assert source.ref.object.root == ("items", 1)
    assert source.fields["maxPods"].ref.path == ("spec", "kubelet", "maxPods")


@pytest.mark.parametrize(
    "text",
    [
        "apiVersion: karpenter.sh/v1\nkind: NodePool\nspec: {template: {spec: {requirements: 3}}}",
        "apiVersion: karpenter.k8s.aws/v1\nkind: EC2NodeClass\nspec: [kubelet]\n",
        "apiVersion: eksctl.io/v1alpha5\nkind: ClusterConfig\nnodeGroups: [3, {instanceType: []}]",
        "kubelet-arg: {eviction-hard: 1}\n",
        "kubelet-arg: [3, [], 'max-pods']\n",
        "machine: {kubelet: {extraConfig: 7, extraArgs: [1]}}\n",
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\n"
        "nodeRegistration: {kubeletExtraArgs: [1, {name: max-pods}, {value: '3'}]}\n",
    ],
)
def test_wrong_types_are_ignored(text):
    assert all(
        setting.value == "true"
        for source in read_sources(text)
        for setting in source.fields.values()
    )


@pytest.mark.parametrize(
    "text",
    [
        "machine: {size: large}\n",
        "kind: Deployment\napiVersion: apps/v1\nkubelet-arg: [max-pods=1]\n",
        "apiVersion: example.com/v1\nkind: NodePool\n"
        "spec: {template: {spec: {kubelet: {maxPods: 1}}}}\n",
    ],
)
def test_unrelated_documents_have_no_sources(text):
    assert read_sources(text) == []


@pytest.mark.parametrize(
    ("argument", "value"),
    [
        ("eviction-hard=memory.available<100Mi, nodefs.available<10%,", {
            "memory.available": "100Mi", "nodefs.available": "10%",
        }),
        ("eviction-hard=", {}),
        # Invalid values stay strings, for rules to reject.
        ("eviction-hard=memory.available=100Mi", "memory.available=100Mi"),
        ("max-pods=many", "many"),
        ("max-pods=1_0", "1_0"),
        ("fail-swap-on=false", False),
        ("fail-swap-on", True),
        ("fail-swap-on=no", "no"),
        ("enforce-node-allocatable=pods,kube-reserved", ["pods", "kube-reserved"]),
        ("enforce-node-allocatable=", []),
        ("feature-gates=MemoryQoS=yes", "MemoryQoS=yes"),
    ],
)  # fmt: skip
def test_parses_flag_values_like_kubelet(argument, value):
    (setting,) = read_source(f"kubelet-arg: ['{argument}']\n").fields.values()
    assert thaw_json(setting.value) == value


def test_flag_dashes_are_optional():
    assert split_flag("--max-pods=3") == split_flag("max-pods=3") == ("max-pods", "3")


def test_every_flag_maps_to_configuration_field():
    assert {flag.field for flag in KUBELET_FLAGS.values()} <= KUBELET_FIELDS


def test_node_kinds_match_readers():
    assert {kind for _, kind in KUBELET_SOURCE_READERS} == NODE_KINDS
