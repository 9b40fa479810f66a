"""Common mistakes with the eviction order and kubelet configuration."""

from __future__ import annotations

import pytest

CONFIG = """
kubernetes: "{version}"
nodes:
  - name: n16
    capacity: {{cpu: "4", memory: 16Gi, ephemeral-storage: 100Gi}}
    daemons: {{memory: 1Gi}}
    kubelet: {kubelet}
"""
GOLD_AND_PLAIN = """
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: gold}
value: 1000000
---
apiVersion: v1
kind: Pod
metadata: {name: gold}
spec:
  priorityClassName: gold
  containers:
    - name: a
      image: x
      resources: {requests: {cpu: 100m, memory: 100Mi}, limits: {memory: 4Gi}}
---
apiVersion: v1
kind: Pod
metadata: {name: plain}
spec:
  containers:
    - name: b
      image: x
      resources: {limits: {cpu: 500m, memory: 2Gi}}
"""
NODE_CRITICAL = """
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: kube-system}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      priorityClassName: system-node-critical
      containers:
        - name: agent # ~ QOS103, QOS407
          image: x
"""
SCRATCH = """
apiVersion: v1
kind: Pod
metadata: {name: guaranteed}
spec:
  containers:
    - name: app
      image: x
      resources: # ~ QOS404
        limits: {cpu: "1", memory: 1Gi}
      volumeMounts: [{name: scratch, mountPath: /scratch}]
  volumes:
    - name: scratch
      emptyDir: {} # ~ QOS405
---
apiVersion: v1
kind: Pod
metadata: {name: batch}
spec:
  containers:
    - name: batch
      image: x
      resources: {requests: {memory: 64Mi, ephemeral-storage: 20Gi}, limits: {memory: 2Gi}}
"""
KUBELET = """
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
systemReserved: {memory: 500Mi}
"""


def make_files(text, *, version="1.36", kubelet="{}"):
    return {".qoslint.yaml": CONFIG.format(version=version, kubelet=kubelet), "app.yaml": text}


def get_rows(document):
    (ranking,) = document["rankings"]
    return {row["pod"].rpartition("/")[2]: row for row in ranking["rows"]}


def get_oom_scores(repository):
    (cluster,) = repository.facts()["clusters"]
    return {
        pod["name"]: (pod["qosClass"], [item["oomScoreAdj"]["n16"] for item in pod["containers"]])
        for pod in cluster["pods"]
    }


def test_high_priority_does_not_protect_pod_above_request(run_json, repository):
    peak = get_rows(run_json("rank", make_files(GOLD_AND_PLAIN)))
    assert list(peak) == ["gold", "plain"]
    assert (peak["gold"]["exceedsRequest"], peak["gold"]["overage"]) == (True, "3996Mi")
    assert (peak["plain"]["exceedsRequest"], peak["plain"]["overage"]) == (False, "0")
    assert peak["gold"]["earliest"]["bound"] == 1
    assert get_oom_scores(repository) == {
        "gold": ("Burstable", [994]),
        "plain": ("Guaranteed", [-997]),
    }


def test_priority_orders_pods_within_requests(run_json):
    requests = get_rows(run_json("rank", make_files(GOLD_AND_PLAIN), "--scenario", "requests"))
    assert list(requests) == ["plain", "gold"]
    assert {row["exceedsRequest"] for row in requests.values()} == {False}
    assert [row["priority"] for row in requests.values()] == [0, 1000000]


def test_node_critical_best_effort_pod_is_protected_and_unbounded(
    run_json, check_marked, repository
):
    files = make_files(NODE_CRITICAL)
    files[".qoslint.yaml"] += "rules: {extend: [QOS407]}\n"
    marked, actual = check_marked(files)
    assert marked <= actual
    severities = {item.rule: str(item.severity) for item in repository.check().findings}
    assert (severities["QOS103"], severities["QOS407"]) == ("note", "warning")
    assert get_oom_scores(repository) == {"agent": ("BestEffort", [-997])}
    agent = get_rows(run_json("rank", files))["agent"]
    assert (agent["evictable"], agent["victimEarliest"], agent["max"]) == (False, None, "16Gi")


def test_guaranteed_pod_is_last_for_memory_and_first_for_disk(run_json, check_marked, repository):
    files = make_files(SCRATCH)
    files[".qoslint.yaml"] += "rules: {preset: pedantic}\n"
    marked, actual = check_marked(files)
    assert marked <= actual
    memory = get_rows(run_json("rank", files))
    assert (list(memory)[-1], memory["guaranteed"]["exceedsRequest"]) == ("guaranteed", False)
    assert memory["guaranteed"]["max"] == memory["guaranteed"]["request"] == "1Gi"
    usage = "usage:\n  default/Pod/guaranteed: {ephemeral-storage: 1}\n"
    usage += "  default/Pod/batch: {ephemeral-storage: 19Gi}\n"
    usage_file = repository.root / "usage.txt"
    usage_file.write_text(usage, "utf-8")
    arguments = ("--signal", "nodefs.available", "--scenario", "usage", "--usage", str(usage_file))
    disk = get_rows(run_json("rank", files, *arguments))
    assert [(name, row["exceedsRequest"]) for name, row in disk.items()] == [
        ("guaranteed", True),
        ("batch", False),
    ]


@pytest.mark.parametrize(
    ("version", "thresholds"),
    [
        ("1.36", "evictionHard: {memory.available: 200Mi} # ~ QOS601"),
        ("1.32", "mergeDefaultEvictionSettings: true\n"
                 "evictionHard: {memory.available: 200Mi} # ~ QOS601"),
    ],
)  # fmt: skip
def test_one_threshold_drops_other_defaults(check_marked, version, thresholds):
    config = f"clusters: [{{name: c, kubernetes: '{version}', paths: [nodes]}}]\n"
    marked, actual = check_marked(
        {".qoslint.yaml": config, "nodes/kubelet.yaml": KUBELET.lstrip() + thresholds + "\n"}
    )
    assert marked == actual


def test_merging_keeps_default_thresholds(repository):
    config = "clusters: [{name: c, kubernetes: '1.33', paths: [nodes]}]\n"
    merged = "mergeDefaultEvictionSettings: true\nevictionHard: {memory.available: 200Mi}\n"
    repository.write({".qoslint.yaml": config, "nodes/kubelet.yaml": KUBELET.lstrip() + merged})
    assert repository.check().findings == ()


DISK_ONLY = "{evictionHard: {nodefs.available: 5%, imagefs.available: 5%}}"


def test_missing_memory_threshold_leaves_only_oom_killer(run_json, run_text, check_marked):
    hard = "evictionHard: {nodefs.available: 5%, imagefs.available: 5%} # ~ QOS601, QOS602\n"
    marked, actual = check_marked({"kubelet.yaml": KUBELET.lstrip() + hard})
    assert marked == actual
    files = make_files(GOLD_AND_PLAIN, kubelet=DISK_ONLY)
    (ranking,) = run_json("rank", files)["rankings"]
    assert ranking["thresholds"] == []
    text = run_text("rank", files)
    assert "no threshold for memory.available, so the kubelet never evicts for it." in text
    assert "The OOM killer acts instead." in text
