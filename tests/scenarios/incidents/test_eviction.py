"""Reported incidents with the eviction order and full disks.

Each input is a minimal reproduction. Where the behavior was surprising but correct, the test checks
the ranking. Eviction loops (kubernetes/kubernetes#63005, #65240, #94245,
kubernetes/kube-scheduler#5, canonical/microk8s#3143) start with a pod that is placed on a node
despite its pressure taint.
"""

from __future__ import annotations

import json

import pytest

from tests.builders import build_memory_container, build_pod, build_workload

NODE = {"name": "n8", "capacity": {"cpu": "4", "memory": "8Gi", "ephemeral-storage": "100Gi"}}
DISK = ("--signal", "nodefs.available")
DEPLOYMENT = """
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}}}
spec:
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      {spec}
      containers:
        - name: app
          image: x
          resources: {resources}
          volumeMounts: [{{name: work, mountPath: /work}}]
      volumes:
        - name: work
          emptyDir: {volume}
"""


def make_priority_class(name, value):
    metadata = {"name": name}
    kind = "PriorityClass"
    return {
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": kind,
        "metadata": metadata,
        "value": value,
    }


@pytest.fixture
def run_rank(run_json, repository):
    """Return a function that ranks objects on a node, optionally with measured usage."""

    def run(objects, *arguments, usage=None, node=NODE):
        files = {
            ".qoslint.yaml": json.dumps({"kubernetes": "1.36", "nodes": [node]}),
            "all.json": json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)}),
        }
        if usage is not None:
            files["usage.txt"] = json.dumps({"usage": usage})
            usage_file = str(repository.root / "usage.txt")
            arguments = ("--scenario", "usage", "--usage", usage_file, *arguments)
        (ranking,) = run_json("rank", files, *arguments)["rankings"]
        return ranking

    return run


def get_order(ranking):
    return [row["pod"].rpartition("/")[2] for row in ranking["rows"]]


def get_row(ranking, name):
    (match,) = [row for row in ranking["rows"] if row["pod"].endswith(f"/{name}")]
    return match


def make_memory_usage(**pods):
    return {
        f"default/Pod/{name.replace('_', '-')}": {"memory": used} for name, used in pods.items()
    }


ONE_POD_PER_CLASS = (
    build_pod("best-effort"),
    build_pod("burstable", requests={"memory": "512Mi"}),
    build_pod("guaranteed", limits={"cpu": "1", "memory": "1Gi"}),
)


def test_eviction_order_ignores_qos_class(run_rank):
    """kubernetes/kubernetes#105270 and #78561: Burstable can be evicted before BestEffort."""
    used = make_memory_usage(best_effort="500Mi", burstable="1100Mi", guaranteed="900Mi")
    ranking = run_rank(ONE_POD_PER_CLASS, usage=used)
    assert get_order(ranking) == ["burstable", "best-effort", "guaranteed"]
    assert [(row["qosClass"], row["overage"]) for row in ranking["rows"]] == [
        ("Burstable", "588Mi"),
        ("BestEffort", "500Mi"),
        ("Guaranteed", "-124Mi"),
    ]


def test_guaranteed_pod_can_be_first_within_requests(run_rank):
    """kubernetes/kubernetes#78561."""
    pods = (
        build_pod("burstable", requests={"memory": "2Gi"}),
        build_pod("guaranteed", limits={"cpu": 1, "memory": "1Gi"}),
    )
    ranking = run_rank(pods, usage=make_memory_usage(burstable="1Gi", guaranteed="1000Mi"))
    assert get_order(ranking) == ["guaranteed", "burstable"]
    assert {row["exceedsRequest"] for row in ranking["rows"]} == {False}


def test_ranking_prints_sort_keys(run_text):
    """kubernetes/kubernetes#129759, kubernetes/website#57005: read as a sort by class."""
    files = {
        ".qoslint.yaml": json.dumps({"kubernetes": "1.36", "nodes": [NODE]}),
        "all.json": json.dumps(
            {"apiVersion": "v1", "kind": "List", "items": list(ONE_POD_PER_CLASS)}
        ),
    }
    keys = "the lowest priority goes first, and then the pod that is furthest over its request"
    for arguments in (("--format", "text"), ("--format", "markdown"), DISK):
        text = run_text("rank", files, "-v", *arguments)
        assert "Can exceed their request, so evicted first" in text
        assert keys in text


DEFAULTS = {
    "apiVersion": "v1",
    "kind": "LimitRange",
    "metadata": {"name": "defaults", "namespace": "internal"},
    "spec": {
        "limits": [
            {
                "type": "Container",
                "default": {"ephemeral-storage": "32Gi"},
                "defaultRequest": {"ephemeral-storage": "256Mi"},
            }
        ]
    },
}
CRITICAL = {"priorityClassName": "system-node-critical", "namespace": "kube-system"}


def test_storage_defaults_allow_large_excess(run_rank):
    """kubernetes/kubernetes#101167: a pod fills a disk that it shares with critical pods.

    The critical pods request no storage and so exceed their requests, but are never evicted.
    """
    jumpbox = build_pod("jumpbox", namespace="internal")
    calico = build_pod("calico-node", **CRITICAL)
    ranking = run_rank((DEFAULTS, jumpbox, calico), *DISK)
    first, second = ranking["rows"]
    assert (first["pod"], first["request"], first["max"]) == (
        "internal/Pod/jumpbox",
        "256Mi",
        "32Gi",
    )
    assert (second["pod"], second["exceedsRequest"]) == ("kube-system/Pod/calico-node", True)
    assert (second["evictable"], second["victimEarliest"]) == (False, None)
    assert first["victimLatest"]["bound"] == 1


def test_small_disk_usage_without_request_is_evicted_first(run_rank, repository):
    """kubernetes/kubernetes#91600: a pod is evicted for a few MB while another uses 55Gi.

    Logs are enough to cause this. A manifest does not show them, so only the ranking warns.
    """
    app = build_pod("app", limits={"cpu": "1", "memory": "1Gi"})
    batch = build_pod("batch", requests={"memory": "64Mi", "ephemeral-storage": "60Gi"})
    used = {"ephemeral-storage": "34260Ki"}
    usage = {"default/Pod/app": used, "default/Pod/batch": {"ephemeral-storage": "55Gi"}}
    ranking = run_rank((app, batch), *DISK, usage=usage)
    assert get_order(ranking) == ["app", "batch"]
    assert (get_row(ranking, "app")["request"], get_row(ranking, "app")["qosClass"]) == (
        "0",
        "Guaranteed",
    )
    repository.write({".qoslint.yaml": ALL_PODS})
    assert not {"QOS404", "QOS405"} & {finding.rule for finding in repository.check().findings}


ALL_PODS = "rules: {preset: pedantic, options: {QOS404: {pods: all}, QOS405: {pods: all}}}\n"
BURSTABLE = "{requests: {cpu: 100m, memory: 512Mi}}"
DISK_INCIDENTS = {
    "kubernetes/kubernetes#91600 Guaranteed is of no use on a disk": {
        "app.yaml": DEPLOYMENT.format(
            name="app",
            spec="terminationGracePeriodSeconds: 30",
            resources="{limits: {cpu: 1, memory: 1Gi}} # ~ QOS404",
            volume="{} # ~ QOS405",
        ),
    },
    "kestra-io/helm-charts#227 neither a request nor a bound": {
        ".qoslint.yaml": ALL_PODS,
        "app.yaml": DEPLOYMENT.format(
            name="kestra",
            spec="terminationGracePeriodSeconds: 60",
            resources=f"{BURSTABLE} # ~ QOS404",
            volume="{} # ~ QOS405",
        ),
    },
    "vtmocanu/uzi#224 workers lose all that is in flight": {
        "app.yaml": """
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: workers}
value: 1000
---"""
        + DEPLOYMENT.format(
            name="worker",
            spec="priorityClassName: workers",
            resources=f"{BURSTABLE} # ~ QOS404",
            volume="{sizeLimit: 10Gi}",
        ),
    },
    "kubernetes/kubernetes#65240 a DaemonSet of the system without the class": {
        "app.yaml": """
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: kube-system}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: # ~ QOS305
      containers: [{name: a, image: x, resources: {requests: {memory: 64Mi}}}]
""",
    },
    "kubernetes/kubernetes#128604 in memory, and evicted for the disk all the same": {
        "app.yaml": DEPLOYMENT.format(
            name="haproxy",
            spec="terminationGracePeriodSeconds: 30",
            resources=BURSTABLE,
            volume="{medium: Memory} # ~ QOS505",
        ),
    },
    "kubernetes/website#36453, #36494 the volume is larger than what its writer may use": {
        "app.yaml": DEPLOYMENT.format(
            name="app",
            spec="terminationGracePeriodSeconds: 30",
            resources="{requests: {memory: 256Mi}, limits: {memory: 512Mi}}",
            volume="{medium: Memory, sizeLimit: 8Gi} # ~ QOS505",
        ),
    },
}


@pytest.mark.parametrize("files", DISK_INCIDENTS.values(), ids=DISK_INCIDENTS)
def test_reports_incident_cause_at_its_line(check_marked, files):
    marked, actual = check_marked({".qoslint.yaml": "rules: {preset: pedantic}", **files})
    assert marked == actual


def test_memory_volume_does_not_prevent_disk_eviction(run_rank):
    """kubernetes/kubernetes#128604: the same input, ranked for the disk."""
    shm = {"name": "shm", "emptyDir": {"medium": "Memory", "sizeLimit": "1Gi"}}
    app = build_memory_container(request="2Gi", volumeMounts=[{"name": "shm", "mountPath": "/shm"}])
    ranking = run_rank((build_pod("haproxy", app, volumes=[shm]), build_pod("other")), *DISK)
    haproxy = get_row(ranking, "haproxy")
    assert (haproxy["request"], haproxy["exceedsRequest"]) == ("0", True)
    assert haproxy["earliest"]["feasible"] == 1


NODE_UNDER_PRESSURE = {
    **NODE,
    "taints": [{"key": "node.kubernetes.io/disk-pressure", "effect": "NoSchedule"}],
}


def test_daemon_set_and_pinned_pods_return_under_pressure(run_rank):
    """These pods bypass the taint, are rejected by the kubelet and are then recreated."""
    objects = (
        build_workload("agent", kind="DaemonSet", namespace=None),
        build_pod("pinned", nodeName="n8"),
        build_pod("other"),
    )
    ranking = run_rank(objects, node=NODE_UNDER_PRESSURE)
    assert set(get_order(ranking)) == {"agent", "pinned"}
    (excluded,) = ranking["population"]["excluded"]
    assert excluded["pod"] == "default/Pod/other"
    assert (
        "does not tolerate the taint node.kubernetes.io/disk-pressure:NoSchedule"
        in excluded["reason"]
    )


def test_full_disk_evicts_lowest_priority_first(run_rank):
    """spatiumddi/spatiumddi#1012: 10000 was evicted again and again, 100000 never."""
    values = {"node-exporter": 10000, "filler": 90000, "dns": 100000}
    classes = (make_priority_class(f"of-{name}", value) for name, value in values.items())
    pods = (build_pod(name, priorityClassName=f"of-{name}") for name in values)
    used = {"node-exporter": "20Mi", "filler": "30Gi", "dns": "2Gi"}
    usage = {f"default/Pod/{name}": {"ephemeral-storage": amount} for name, amount in used.items()}
    ranking = run_rank((*classes, *pods), *DISK, usage=usage)
    assert get_order(ranking) == ["node-exporter", "filler", "dns"]
    assert {row["exceedsRequest"] for row in ranking["rows"]} == {True}
