"""Tests for `qoslint nodes`."""

import json

import pytest

from qoslint.core.schema import validate_json
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.source.document import load_yaml

CONFIG = """\
clusters:
  - name: main
    paths: ["."]
    nodes:
      - eks/m5.large
      - n1.yaml
      - name: n2
        version: "1.32"
        capacity: {cpu: 4, memory: 16Gi, ephemeral-storage: 100Gi, hugepages-2Mi: 1Gi}
        kubelet:
          systemReserved: {memory: 512Mi}
          reservedSystemCPUs: "0-1"
          evictionSoft: {memory.available: 1Gi}
          evictionSoftGracePeriod: {memory.available: 1m30s}
          evictionMinimumReclaim: {memory.available: 64Mi}
          podsPerCore: 5
  - name: other
    paths: [other]
    nodes: [n1.yaml, {name: win, os: windows, capacity: {memory: 8Gi}}]
"""
N1 = """\
name: n1
capacity: {cpu: 4, memory: 16Gi}
kubelet:
  evictionHard: {memory.available: 5%}
  mergeDefaultEvictionSettings: true
  kubeReserved:
    memory: 1Gi
"""
NODE_OBJECT = {
    "kind": "Node",
    "metadata": {"name": "a", "labels": {}},
    "spec": {},
    "status": {
        "capacity": {"cpu": "2", "memory": "8Gi", "pods": "110"},
        "nodeInfo": {"kubeletVersion": "v1.35.1", "operatingSystem": "linux"},
    },
}
CONFIGZ = {"kubeletconfig": {"maxPods": 50, "evictionHard": {"memory.available": "200Mi"}}}


@pytest.fixture
def run_nodes(qoslint, tmp_path):
    (tmp_path / ".git").mkdir()
    (tmp_path / "other").mkdir()

    def run(*arguments, config=CONFIG, **kwargs):
        (tmp_path / ".qoslint.yaml").write_text(config, "utf-8")
        (tmp_path / "n1.yaml").write_text(N1, "utf-8")
        return qoslint("nodes", *arguments, **kwargs)

    return run


def parse_profiles(result, key="nodes"):
    assert result.returncode == 0, result.stderr
    printed = json.loads(result.stdout)
    assert list(validate_json(printed, "node-list")) == []
    return {entry["name"]: entry for entry in printed[key]}


def get_resource(node, name):
    return next(entry for entry in node["resources"] if entry["resource"] == name)


def format_location(at):
    return at and f"{at['file']}:{at['line']}"


def test_each_profile_is_listed_once_with_its_clusters(run_nodes):
    profiles = parse_profiles(run_nodes("--format", "json"))
    assert {name: entry["clusters"] for name, entry in profiles.items()} == {
        "eks/m5.large": ["main"],
        "n1": ["main", "other"],
        "n2": ["main"],
        "win": ["other"],
    }


def test_each_reservation_has_source_location(run_nodes):
    profiles = parse_profiles(run_nodes("--format", "json"))
    memory = get_resource(profiles["n2"], "memory")
    assert [
        (entry["by"], entry["quantity"], format_location(entry["at"]))
        for entry in memory["reserved"]
    ] == [
        ("systemReserved", "512Mi", ".qoslint.yaml:11"),
        ("evictionHard", "100Mi", None),
        ("hugePages", "1Gi", ".qoslint.yaml:9"),
    ]
    assert memory["allocatable"] == "14748Mi"
    assert get_resource(profiles["n2"], "cpu")["reserved"][0]["by"] == "reservedSystemCPUs"
    pods = get_resource(profiles["n2"], "pods")
    assert (pods["by"], pods["capacity"], format_location(pods["at"])) == (
        "podsPerCore",
        "20",
        ".qoslint.yaml:16",
    )
    assert (
        format_location(get_resource(profiles["n1"], "memory")["reserved"][0]["at"]) == "n1.yaml:7"
    )
    assert (
        format_location(get_resource(profiles["eks/m5.large"], "cpu")["reserved"][0]["at"])
        == ".qoslint.yaml:5"
    )


def test_allocatable_is_capacity_minus_reservations(run_nodes):
    presets = parse_profiles(
        run_nodes("--presets", "m5.large", "e2-medium", "D4s_v5", "4cpu", "--format", "json"),
        "presets",
    )
    configured = parse_profiles(run_nodes("--format", "json"))
    for node in (*presets.values(), *configured.values()):
        for entry in node["resources"]:
            remaining = parse_quantity(entry["capacity"]).nanos
            remaining -= sum(parse_quantity(term["quantity"]).nanos for term in entry["reserved"])
            assert parse_quantity(entry["allocatable"]).nanos == remaining, (
                node["name"],
                entry["resource"],
            )


def test_thresholds_report_their_origin(run_nodes):
    profiles = parse_profiles(run_nodes("--format", "json"))
    thresholds = {entry["signal"]: entry for entry in profiles["n1"]["thresholds"]}
    assert (thresholds["memory.available"]["origin"], thresholds["memory.available"]["value"]) == (
        "set",
        "5%",
    )
    # 5% of node capacity, and 5% of the kubepods cgroup limit.
    assert thresholds["memory.available"]["resolved"] == "858993472"
    assert thresholds["allocatableMemory.available"]["resolved"] == "805306380"
    assert thresholds["nodefs.available"]["origin"] == "merged"
    assert format_location(thresholds["nodefs.available"]["at"]) == "n1.yaml:5"
    assert thresholds["containerfs.available"]["copyOf"] == "nodefs.available"
    soft = next(entry for entry in profiles["n2"]["thresholds"] if entry["kind"] == "soft")
    assert (soft["gracePeriod"], soft["minimumReclaim"], format_location(soft["at"])) == (
        "1m30s",
        "64Mi",
        ".qoslint.yaml:13",
    )
    assert {entry["origin"] for entry in profiles["win"]["thresholds"]} == {"default"}
    assert profiles["eks/m5.large"]["missingThresholds"] == [
        "imagefs.available",
        "imagefs.inodesFree",
    ]


def test_reports_unsupported_version_skew(run_nodes):
    result = run_nodes("--node", "n2")
    assert "kubelet 1.32 is not supported with API server 1.36" in (result.stdout)
    assert "n1" not in result.stdout


def test_the_text_shows_the_derivation(run_nodes):
    text = run_nodes("-v").stdout
    assert "n1: kubelet 1.36, linux, cgroup v2 (n1.yaml:1)" in text
    assert "- 1Gi  kubeReserved (n1.yaml:7)" in text
    assert "= 15247133888  allocatable" in text
    assert "5% = 819.2Mi (hard)  set (n1.yaml:4)" in text
    assert "7.4-8Gi" in text
    assert "kubepods cgroup: none" in text


def test_text_shows_daemon_usage(run_nodes):
    assert "rank allows any usage, simulate assumes 0" in run_nodes("-v", "--node", "n1").stdout
    with_daemons = CONFIG.replace("name: n2", "name: n2\n        daemons: {memory: 300Mi}")
    text = run_nodes("-v", "--node", "n2", config=with_daemons).stdout
    assert "System daemons: memory 300Mi" in text


def test_presets_are_listed_and_one_is_explained_with_its_formula(run_nodes):
    table = run_nodes("--presets", "EKS/t3.", "-q").stdout.splitlines()
    assert sum(row.split(" ")[0].count("/") for row in table) == 7
    for arguments in (("eks/m5.large",), ("m5.large",)):
        text = run_nodes("-v", *arguments).stdout
        assert "Reserved memory: 255Mi" in text
        assert "574Mi  kubeReserved" in text
        assert "awslabs/amazon-eks-ami" in text


def test_reports_node_too_small_for_defaults(run_nodes):
    config = "nodes: [{name: tiny, capacity: {memory: 50Mi}}]\n"
    profiles = parse_profiles(run_nodes("--format", "json", config=config))
    assert get_resource(profiles["tiny"], "memory")["allocatable"] == "0"
    assert "tiny: the kubelet does not start: invalid Node Allocatable configuration." in (
        run_nodes(config=config).stdout
    )


def test_k3s_never_evicts_for_memory(run_nodes):
    assert "no threshold for memory.available" in run_nodes("k3s/4cpu-8gi").stdout


def test_from_converts_live_nodes_to_profiles(run_nodes, tmp_path):
    (tmp_path / "nodes.json").write_text(json.dumps({"items": [NODE_OBJECT]}), "utf-8")
    (tmp_path / "configz.json").write_text(json.dumps(CONFIGZ), "utf-8")
    result = run_nodes("--from", "nodes.json", "configz.json")
    assert result.returncode == 0
    config = load_yaml(result.stdout)
    assert config["nodes"][0]["kubelet"]["maxPods"] == 50
    # The output is a valid configuration.
    profiles = parse_profiles(run_nodes("--format", "json", config=result.stdout))
    assert get_resource(profiles["a"], "memory")["allocatable"] == "7992Mi"
    piped = run_nodes("--from", "-", "--format", "json", input=json.dumps(NODE_OBJECT))
    assert list(validate_json(json.loads(piped.stdout), "config")) == []


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--node", "n3"), "unknown node profile 'n3'"),
        (("eks/m5.larg",), "unknown preset or path 'eks/m5.larg', did you mean 'eks/m5.large'?"),
        (("m5.larg",), "did you mean 'm5.large'"),
        (("eks/m5.large", "."), "presets and paths are mutually exclusive"),
        (("absent",), "unknown preset or path 'absent'"),
        (("--presets", "--from", "-"), "mutually exclusive"),
        (("--from", "absent.json"), "absent.json"),
        (("--from", "n1.yaml"), "No nodes found"),
    ],
)
def test_invalid_argument_gives_usage_error(run_nodes, arguments, message):
    result = run_nodes(*arguments)
    assert result.returncode == 2
    assert message in result.stderr
    assert "Traceback" not in result.stderr


def test_control_characters_are_not_printed(run_nodes):
    hostile = {**NODE_OBJECT, "metadata": {"name": "\x1b[31mx"}}
    result = run_nodes("--from", "-", input=json.dumps(hostile))
    assert result.returncode == 2
    assert "The nodes contain unprintable characters." in result.stderr
    printed = run_nodes("--from", "-", "--format", "json", input=json.dumps(hostile))
    assert "\x1b" not in printed.stdout + printed.stderr


@pytest.mark.parametrize("text", ["", "[", '"x"', "[" * 100_000, "\0", "a: &a [*a]"])
def test_from_rejects_invalid_input(run_nodes, text):
    result = run_nodes("--from", "-", input=text)
    assert result.returncode == 2
    assert "Traceback" not in result.stderr


def test_missing_profile_error_shows_remedy(run_nodes):
    result = run_nodes(config="kubernetes: '1.36'\n")
    assert result.returncode == 2
    assert "no node profiles are configured" in (result.stderr)
    assert "qoslint nodes --presets" in result.stderr
