"""Lookup of workloads by pod name."""

import pytest

from qoslint.cluster.admission.pipeline import admit_workloads
from qoslint.cluster.admission.pod_names import PodOwnerIndex, build_pod_owner
from qoslint.cluster.assembly.cluster import Cluster

LONG = "a" * 50


@pytest.mark.parametrize(
    ("label", "pod"),
    [
        ("Pod api", "api"),
        ("Deployment api", "api-5f7d8c9b4-x2k4z"),
        ("Deployment api", "api-6b8bf4d6b5-bbbbb"),
        ("Rollout api", "api-5f7d8c9b4-x2k4z"),
        ("ReplicaSet api", "api-x2k4z"),
        ("ReplicationController api", "api-x2k4z"),
        ("DeploymentConfig api", "api-12-x2k4z"),
        ("StatefulSet api", "api-0"),
        ("StatefulSet api-1", "api-1-10"),
        ("DaemonSet api", "api-x2k4z"),
        ("Job api", "api-x2k4z"),
        ("Job api", "api-3-x2k4z"),
        ("CronJob api", "api-28391520-x2k4z"),
        ("CronJob api", "api-1603450020-x2k4z"),
        ("CronJob api", "api-28391520-0-x2k4z"),
        # 58 characters are kept before the random ones.
        (f"Deployment {LONG}", f"{LONG}-5f7d8c9x2k4z"),
        (f"Deployment {LONG}aaaaaaa", f"{LONG}aaaaaaa-x2k4z"),
        (f"Deployment {LONG}aaaaaaaaaaaa", f"{LONG}aaaaaaaax2k4z"),
        (f"DaemonSet {LONG}aaaaaaaaaaaa", f"{LONG}aaaaaaaax2k4z"),
        (f"CronJob {LONG}", f"{LONG}-2839152x2k4z"),
        (f"Job {LONG}aaaaaaaaa", f"{LONG}aaaaa-3-x2k4z"),
    ],
)
def test_generated_pod_name_matches_workload(make_owner, label, pod):
    assert PodOwnerIndex([make_owner(label)]).find_by_pod("shop", pod) == [make_owner(label)]


@pytest.mark.parametrize(
    ("label", "pod"),
    [
        ("Pod api", "api-0"),
        ("Deployment api", "api"),
        ("Deployment api", "api-x2k4z"),
        ("Deployment api", "api-web-x2k4z"),  # a hash has neither w nor e
        ("Deployment api", "api-5f7d8c9b4-x2k4a"),  # the random suffix has no vowels
        ("Deployment api", "api-5f7d8c9b4fff-x2k4z"),
        ("Deployment api", "api-web-5f7d8c9b4-x2k4z"),
        ("Deployment api", "web-5f7d8c9b4-x2k4z"),
        ("StatefulSet api", "api-01"),
        ("StatefulSet api", "api-x2k4z"),
        ("DaemonSet api", "api-5f7d8c9b4-x2k4z"),
        ("CronJob api", "api-2839152-x2k4z"),
        ("CronJob api", "api-x2k4z"),
        ("Canary api", "api-x2k4z"),
        (f"DaemonSet {LONG}", f"{LONG}-5f7d8c9x2k4z"),
    ],
)
def test_impossible_pod_name_does_not_match(make_owner, label, pod):
    assert PodOwnerIndex([make_owner(label)]).find_by_pod("shop", pod) == []


def test_lookup_is_limited_to_namespace(make_owner):
    owners = PodOwnerIndex([make_owner("DaemonSet a/log"), make_owner("DaemonSet b/log")])
    assert owners.find_by_pod("b", "log-x2k4z") == [make_owner("DaemonSet b/log")]
    assert len(owners.find_by_pod(None, "log-x2k4z")) == 2


def test_pod_object_takes_precedence(make_owner):
    owners = PodOwnerIndex(
        [make_owner("StatefulSet db"), make_owner("Pod db-0"), make_owner("StatefulSet other/db")]
    )
    assert owners.find_by_pod("shop", "db-0") == [make_owner("Pod db-0")]
    assert owners.find_by_pod(None, "db-0") == [
        make_owner("Pod db-0"),
        make_owner("StatefulSet other/db"),
    ]


def test_hostile_name_does_not_backtrack(make_owner):
    owners = PodOwnerIndex([make_owner("Deployment api")])
    assert owners.find_by_pod("shop", "-4" * 10_000_000) == []
    assert owners.find_by_pod("shop", "-4" * 100 + "-bbbbb") == []


def test_owner_has_containers_of_effective_pod(repository):
    repository.write_documents(
        "a.yaml",
        """
        apiVersion: v1
        kind: Pod
        metadata: {name: p, namespace: shop}
        spec:
          initContainers:
          - {name: setup, image: i}
          - {name: proxy, image: i, restartPolicy: Always}
          containers:
          - {name: main, image: i}
        """,
    )
    clusters, _ = repository.assemble()
    cluster: Cluster
    (cluster,) = clusters.values()
    (result,) = map(build_pod_owner, admit_workloads(cluster))
    assert result.label == "Pod shop/p"
    assert (result.running, result.completed) == ({"main", "proxy"}, {"setup"})
