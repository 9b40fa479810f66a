"""Selection of the pods that share a node."""

import pytest

from qoslint.cluster.admission.cluster_evaluation import evaluate_cluster
from qoslint.cluster.admission.definitions import filter_uniquely_defined
from qoslint.cluster.nodes.profile import parse_node_profile
from qoslint.cluster.spec import ClusterSpec
from qoslint.core.results.findings import FieldRef, ObjectId
from qoslint.eviction.population import (
    PopulationKind,
    build_population,
    select_fitting_members,
)
from qoslint.k8s.api.features import KubernetesVersion
from tests.builders import deployment, format_memory, format_pod, format_workload

REF = FieldRef(ObjectId("node.yaml", 0, ()), ())
SIZE = format_memory("1Gi")


@pytest.fixture
def make_cluster(repository):
    def make(text, **profile):
        data = {"name": "node", "capacity": {"memory": "8Gi"}, **profile}
        node = parse_node_profile(data, KubernetesVersion.parse("1.36"), REF)
        repository.write_documents("all.yaml", text)
        clusters, _ = repository.assemble(ClusterSpec(nodes=(node,)))
        return evaluate_cluster(clusters["default"])

    return make


@pytest.fixture
def make_population(make_cluster):
    def make(text, **profile):
        cluster = make_cluster(text, **profile)
        return build_population(cluster, cluster.kubelets[0])

    return make


def get_names(population):
    return [member.evaluated.workload.object.name for member in population.members]


def test_defaults_to_one_pod_per_workload(make_population):
    population = make_population(deployment("a", SIZE, replicas=3) + deployment("b", SIZE))
    assert population.kind is PopulationKind.POSSIBLE
    assert get_names(population) == ["a", "b"]
    assert population.fits


def test_single_node_runs_every_replica(make_population):
    population = make_population(
        deployment("a", SIZE, replicas=3) + deployment("d", SIZE, kind="DaemonSet"), count=1
    )
    assert population.kind is PopulationKind.ALL
    assert sorted(get_names(population)) == ["a", "a", "a", "d"]


def test_single_node_runs_one_pod_of_a_kind_without_a_replica_count(make_population):
    job = format_workload("a", kind="BroadcastJob").replace("apps/v1", "apps.kruise.io/v1alpha1")
    population = make_population(job, count=1)
    assert (population.kind, get_names(population)) == (PopulationKind.ALL, ["a"])


@pytest.mark.parametrize("replicas", [8, 1000000000])
def test_overfull_single_node_falls_back_to_one_pod_per_workload(make_population, replicas):
    population = make_population(deployment("a", SIZE, replicas=replicas), count=1)
    assert population.kind is PopulationKind.POSSIBLE
    assert get_names(population) == ["a"]


def test_profile_can_list_its_pods(make_population):
    text = deployment("a", SIZE) + deployment("b", SIZE)
    population = make_population(text, pods=[{"kind": "Deployment", "name": "b*"}])
    assert population.kind is PopulationKind.LISTED
    assert get_names(population) == ["b"]
    assert [
        (exclusion.evaluated.workload.object.name, exclusion.reason)
        for exclusion in population.excluded
    ] == [("a", "it is not listed in the node profile")]


def test_requests_above_allocatable_do_not_fit(make_population):
    population = make_population(
        deployment("a", format_memory("5Gi")) + deployment("b", format_memory("4Gi"))
    )
    assert not population.fits
    (excess,) = population.excess
    assert excess.resource == "memory"
    assert excess.requested == 9 * 2**30 * 10**9
    assert excess.allocatable == (8 * 2**30 - 100 * 2**20) * 10**9


def test_workloads_without_pods_are_excluded(make_population):
    rejected = deployment("c", format_memory("1Gi", 1))
    population = make_population(deployment("a", SIZE, replicas=0) + rejected)
    assert get_names(population) == []
    assert [exclusion.reason for exclusion in population.excluded] == [
        "it has no replicas",
        "the API server rejects its pods",
    ]


def test_exported_hook_is_on_the_node(make_population):
    hook = format_pod("a", annotations="helm.sh/hook: test")
    assert get_names(make_population(hook)) == []
    exported = hook.replace("name: a,", "name: a, uid: x,") + "status: {phase: Running}\n"
    assert get_names(make_population(exported)) == ["a"]


def test_daemon_set_gets_room_before_a_stateful_set(make_cluster):
    size = format_memory("5Gi")
    text = deployment("a", size, kind="StatefulSet") + deployment("d", size, kind="DaemonSet")
    cluster = make_cluster(text)
    population = build_population(cluster, cluster.kubelets[0])
    selected = select_fitting_members(population, cluster.kubelets[0])
    assert [get_names(population)[index] for index in selected] == ["d"]


def test_pods_with_the_same_generate_name_are_distinct(make_cluster):
    generated = format_pod("job-").replace("name: job-", "generateName: job-")
    cluster = make_cluster(f"{generated}---\n{generated}")
    assert len(list(filter_uniquely_defined(cluster.workloads))) == 2
