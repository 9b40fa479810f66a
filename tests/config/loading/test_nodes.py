"""Node profiles in the config and in separate files."""

import pytest

from qoslint.core.errors import ConfigError
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.k8s.api.features import KubernetesVersion


def test_loads_profile_from_file(repository):
    repository.write_file(
        "ci/nodes/n1.yaml", "name: n1\nversion: '1.35'\ncapacity: {memory: 16Gi}\n"
    )
    repository.write_file("ci/.qoslint.yaml", "nodes: [nodes/n1.yaml]\n")
    (node,) = repository.load("ci").clusters[0].nodes
    assert (node.name, node.version, node.memory_bytes) == (
        "n1",
        KubernetesVersion(1, 35),
        16 * 2**30,
    )
    assert node.ref == FieldRef(ObjectId("ci/nodes/n1.yaml", 0, ()), ())


def test_inline_profile_refers_to_config_field(repository):
    (spec,) = repository.load_text(
        "clusters: [{name: a, paths: [.], nodes: [{name: n1, capacity: {memory: 1Gi}}]}]"
    ).clusters
    assert spec.nodes[0].ref.path == ("clusters", 0, "nodes", 0)


def test_profile_inherits_cluster_version(repository):
    config = repository.load_text(
        """\
        nodes: [{name: n1, capacity: {memory: 1Gi}}]
        clusters:
        - {name: a, paths: [.], kubernetes: "1.33"}
        - {name: b, paths: [.]}
        """
    )
    assert [str(spec.nodes[0].version) for spec in config.clusters] == ["1.33", "1.36"]


KUBELET = """\
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
maxPods: 20
evictionHard: {memory.available: 500Mi}
"""
PROFILE_WITH_KUBELET_FILE = "{name: n1, capacity: {memory: 1Gi}, kubeletConfig: kubelet.yaml}"


def get_kubelet_values(node):
    return {name: setting.value for name, setting in node.kubelet.items()}


def test_kubelet_config_is_relative_to_profile(repository):
    repository.write_file("nodes/kubelet.yaml", KUBELET)
    repository.write_file("nodes/n1.yaml", PROFILE_WITH_KUBELET_FILE)
    (node,) = repository.load_text("nodes: [nodes/n1.yaml]").clusters[0].nodes
    assert get_kubelet_values(node) == {
        "maxPods": 20,
        "evictionHard": {"memory.available": "500Mi"},
    }
    assert node.kubelet["maxPods"].ref == FieldRef(
        ObjectId("nodes/kubelet.yaml", 0, ()), ("maxPods",)
    )


def test_profile_overrides_kubelet_config(repository):
    repository.write_file("kubelet.yaml", KUBELET)
    text = "{name: n1, capacity: {memory: 1Gi}, kubeletConfig: kubelet.yaml, kubelet: {maxPods: 5}}"
    (node,) = repository.load_text(f"nodes: [{text}]").clusters[0].nodes
    assert get_kubelet_values(node) == {"maxPods": 5, "evictionHard": {"memory.available": "500Mi"}}
    assert node.kubelet["maxPods"].ref.path == ("nodes", 0, "kubelet", "maxPods")


def test_reads_kubelet_config_from_kubeadm_documents(repository):
    join = """\
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
nodeRegistration:
  kubeletExtraArgs:
  - {name: max-pods, value: "40"}
"""
    cluster = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
    repository.write_file("kubelet.yaml", f"{cluster}---\n{KUBELET}---\n{join}")
    (node,) = repository.load_text(f"nodes: [{PROFILE_WITH_KUBELET_FILE}]").clusters[0].nodes
    assert get_kubelet_values(node) == {
        "maxPods": 40,
        "evictionHard": {"memory.available": "500Mi"},
    }
    assert node.kubelet["maxPods"].ref.object.document == 2
    assert node.kubelet["evictionHard"].ref.object.document == 1


INVALID_KUBELET_FILES = {
    "# nothing\n": "1: the file is empty; expected a KubeletConfiguration, or ",
    "apiVersion: v1\nkind: ConfigMap\n": (
        "2: kind 'ConfigMap' has no kubelet configuration; expected "
    ),
    "evictionHard: {}\n": "1: no kubelet configuration found; expected ",
    "kind: [\n": "1: while parsing a flow node",
    f"{KUBELET}---\n{KUBELET}": (
        "6: found a second kubelet configuration, KubeletConfiguration after "
    ),
}


@pytest.mark.parametrize(("text", "message"), INVALID_KUBELET_FILES.items())
def test_reports_invalid_kubelet_config_with_line(repository, text, message):
    repository.write_file("kubelet.yaml", text)
    assert repository.load_error(f"nodes: [{PROFILE_WITH_KUBELET_FILE}]").startswith(
        f"kubelet.yaml:{message}"
    )


def test_rejects_kubelet_config_outside_root(repository):
    text = "{name: n1, capacity: {memory: 1Gi}, kubeletConfig: ../kubelet.yaml}"
    assert repository.load_error(f"nodes: [{text}]").endswith(
        "nodes[0].kubeletConfig refers to '../kubelet.yaml', which is outside the project root"
    )


INVALID_PROFILES = {
    "capacity:\n  memory: 0\n": "3: capacity.memory must be greater than zero",
    "capacity:\n  memory: -1Gi\n": "3: capacity.memory must not be negative, not '-1Gi'",
    "capacity:\n  memory: 10E\n": "3: capacity.memory must be less than 8Ei, not '10E'",
    "capacity:\n  memory: 1Gi\n  cpu: 4 cores\n": (
        "4: capacity.cpu is not a valid quantity: quantities must match the regular expression "
        "'^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'"
    ),
    "capacity:\n  cpu: 4\n": "2: missing key 'memory' in capacity",
    "capacity: {memory: 1Gi}\nlabel: {}\n": "3: unknown key 'label', did you mean 'labels'?",
    "version: '2.30'\ncapacity: {memory: 1Gi}\n": (
        "2: version is invalid: '2.30' is not a Kubernetes version such as '1.36'"
    ),
    "capacity: {memory: 1Gi}\nkubelet:\n  evictionHrad: {}\n": (
        "4: kubelet.evictionHrad is not a KubeletConfiguration field, did you mean 'evictionHard'?"
    ),
    "capacity: {memory: 1Gi}\napproximate: {memory: 2Gi}\n": (
        "3: missing key 'source' in approximate"
    ),
    "kubeletConfig: k.yaml\ncapacity: {memory: 1Gi}\n": (
        "2: kubeletConfig refers to 'k.yaml', which does not exist"
    ),
}


@pytest.mark.parametrize(("text", "message"), INVALID_PROFILES.items())
def test_reports_invalid_profile_with_line(repository, text, message):
    repository.write_file("n1.yaml", "name: n1\n" + text)
    assert repository.load_error("nodes: [n1.yaml]") == f"n1.yaml:{message}"


def test_inline_profile_error_points_at_config(repository):
    text = "nodes:\n- name: n1\n  capacity:\n    memory: 0\n"
    assert repository.load_error(text) == (
        ".qoslint.yaml:4: nodes[0].capacity.memory must be greater than zero"
    )


def test_rejects_missing_profile_file(repository):
    assert repository.load_error("nodes:\n- n1.yaml\n") == (
        ".qoslint.yaml:2: nodes[0] refers to 'n1.yaml', which does not exist"
    )


def test_rejects_profile_outside_root(repository):
    assert repository.load_error("nodes:\n- ../n1.yaml\n") == (
        ".qoslint.yaml:2: nodes[0] refers to '../n1.yaml', which is outside the project root"
    )


def test_rejects_unknown_profile_name(repository):
    assert repository.load_error("nodes:\n- hetzner/cx22\n") == (
        ".qoslint.yaml:2: nodes[0] refers to unknown node profile 'hetzner/cx22'; see "
        "`qoslint nodes --presets`. Or write its size: "
        "`{name: hetzner/cx22, capacity: {cpu: CORES, memory: SIZE}}`"
    )


def test_size_in_the_form_of_the_option_is_not_offered_as_a_name(repository):
    message = repository.load_error('nodes: ["cpu=8,memory=32Gi"]')
    assert message.endswith("`{name: NAME, capacity: {cpu: CORES, memory: SIZE}}`")


def test_loads_preset_by_name(repository):
    config = repository.load_text("nodes:\n- eks/m5.large\n")
    (node,) = config.clusters[0].nodes
    assert (node.name, str(node.version)) == ("eks/m5.large", "1.36")
    assert node.max_memory_bytes == 8 * 2**30
    assert node.kubelet["evictionHard"].ref.path == ("nodes", 0, "kubelet", "evictionHard")
    (notice,) = config.notices
    assert notice.message == "eks/m5.large has 7.4-8Gi of memory; scores use the minimum."


def test_misspelled_preset_gets_suggestion(repository):
    assert repository.load_error("nodes:\n- eks/m5.larg\n") == (
        ".qoslint.yaml:2: nodes[0] refers to unknown node profile 'eks/m5.larg', did you mean "
        "'eks/m5.large'?"
        " Or write its size: `{name: eks/m5.larg, capacity: {cpu: CORES, memory: SIZE}}`"
    )


def test_rejects_duplicate_node_name(repository):
    text = "nodes:\n- {name: n1, capacity: {memory: 1Gi}}\n- {name: n1, capacity: {memory: 2Gi}}\n"
    assert repository.load_error(text) == ".qoslint.yaml:3: nodes[1] duplicates node profile 'n1'"


def test_rejects_symlinked_profile(repository, tmp_path_factory):
    outside = tmp_path_factory.mktemp("outside") / "n1.yaml"
    outside.write_text("name: n1\n")
    (repository.root / "n1.yaml").symlink_to(outside)
    with pytest.raises(ConfigError, match=r"but 'n1.yaml' is a symbolic link$"):
        repository.load_text("nodes: [n1.yaml]")


def load_node(repository, text):
    return repository.load_text(f"nodes: [{text}]").clusters[0].nodes[0]


def test_profile_extends_preset(repository):
    node = load_node(
        repository,
        "{extends: m7g.large, labels: {pool: a}, taints: [{key: a, effect: NoSchedule}], "
        "kubelet: {evictionHard: {memory.available: 5%}, kubeReserved: {cpu: 200m}}}",
    )
    values = get_kubelet_values(node)
    assert (node.name, len(node.taints), node.max_memory_bytes) == ("eks/m7g.large", 1, 8 << 30)
    assert (node.labels["pool"], node.labels["kubernetes.io/arch"]) == ("a", "arm64")
    assert values["evictionHard"]["memory.available"] == "5%"
    assert values["evictionHard"]["nodefs.available"] == "10%"
    assert values["kubeReserved"] == {"cpu": "200m", "memory": "574Mi", "ephemeral-storage": "1Gi"}


@pytest.mark.parametrize("field", ["maxPods: 50", "kubelet: {maxPods: 50}", "capacity: {pods: 50}"])
@pytest.mark.parametrize(
    ("preset", "reserved"), [("aks/Standard_D4s_v5", "1050Mi"), ("eks/m5.large", "574Mi")]
)
def test_max_pods_changes_reservation_only_on_aks(repository, field, preset, reserved):
    node = load_node(repository, f"{{extends: {preset}, {field}}}")
    assert (node.max_pods, node.kubelet["kubeReserved"].value["memory"]) == (50, reserved)


def test_declared_memory_makes_preset_exact(repository):
    node = load_node(repository, "{extends: eks/m5.large, capacity: {memory: 7700Mi}}")
    assert (node.approximate, node.memory_bytes, node.capacity["cpu"].value()) == (
        None,
        7700 << 20,
        2,
    )


def test_unknown_preset_is_reported_at_extends(repository):
    with pytest.raises(ConfigError, match=r":3: .*'eks/m5.larg', did you mean 'eks/m5.large'"):
        repository.load_text("nodes:\n- name: a\n  extends: eks/m5.larg\n")


@pytest.mark.parametrize("base", ["name: a, capacity: {cpu: 4, memory: 16Gi}", "extends: %s"])
@pytest.mark.parametrize(
    ("group", "kind", "preset", "reserved"),
    [
        ("karpenter.k8s.aws", "EC2NodeClass", "eks/m5.xlarge", "893Mi"),
        ("karpenter.azure.com", "AKSNodeClass", "aks/Standard_D4s_v5", "650Mi"),
    ],
)
def test_node_class_merges_over_image_defaults(repository, base, group, kind, preset, reserved):
    repository.write_file(
        "class.yaml",
        f"apiVersion: {group}/v1\nkind: {kind}\nmetadata: {{name: a}}\n"
        "spec: {maxPods: 30, kubelet: {evictionHard: {memory.available: 300Mi}}}\n",
    )
    node = load_node(repository, f"{{{base.replace('%s', preset)}, kubeletConfig: class.yaml}}")
    hard = node.kubelet["evictionHard"].value
    assert (hard["memory.available"], hard["nodefs.available"]) == ("300Mi", "10%")
    assert node.kubelet["kubeReserved"].value["memory"] == reserved


def test_flag_replaces_mapping_of_preset(repository):
    repository.write_file("k3s.yaml", "kubelet-arg: ['eviction-hard=memory.available<1Gi']\n")
    node = load_node(repository, "{extends: k3s/4cpu-8gi, kubeletConfig: k3s.yaml}")
    assert node.kubelet["evictionHard"].value == {"memory.available": "1Gi"}
