"""Membership, scopes and duplicate definitions in declared clusters."""

import pytest

from qoslint.cluster.manifests.workloads import KUSTOMIZED
from qoslint.cluster.spec import ClusterSpec
from qoslint.k8s.api.admission_outcome import AdmissionCause
from tests.cluster.builders import cpu_deployment

QUOTA = "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: q}\nspec: {hard: {pods: '1'}}\n"
RUNTIME_CLASS = "apiVersion: node.k8s.io/v1\nkind: RuntimeClass\nmetadata: {name: r}\nhandler: r\n"


def make_prod_spec(*paths, **changes):
    return ClusterSpec(name="prod", paths=paths or (".",), **changes)


def list_workloads(cluster):
    return [f"{cluster.qualified_name(w.object)} in {w.object.file}" for w in cluster.workloads]


def list_default_limits(cluster, namespace):
    """Return the default CPU limit of each LimitRange in a namespace."""
    ranges = cluster.get_scope(namespace).scope.limit_ranges
    return [str(item.limits[0].default["cpu"]) for item in ranges]


@pytest.fixture
def assemble_one(repository):
    """Return a function that assembles one cluster and returns it with its notice messages."""

    def run(*specs):
        clusters, notices = repository.assemble(*specs)
        (cluster,) = clusters.values()
        return cluster, [notice.message for notice in notices]

    return run


def test_cluster_contains_objects_under_its_paths(repository, assemble_one):
    for path in ("prod/a.yaml", "prod/deep/b.yaml", "prod-old/c.yaml", "d.yaml"):
        repository.write_documents(path, cpu_deployment(path[-6]))
    assert list_workloads(assemble_one(make_prod_spec("prod"))[0]) == [
        "default/a in prod/a.yaml",
        "default/b in prod/deep/b.yaml",
    ]
    edge = make_prod_spec("d.yaml")._replace(name="edge")
    assert list_workloads(assemble_one(edge)[0]) == ["default/d in d.yaml"]
    assert len(list_workloads(assemble_one(make_prod_spec("."))[0])) == 4


def test_overlapping_paths_yield_each_object_once(repository, assemble_one):
    repository.write_documents("prod/a.yaml", cpu_deployment())
    assert len(list_workloads(assemble_one(make_prod_spec("prod", "prod/a.yaml", "."))[0])) == 1


def test_workload_can_be_in_several_clusters(repository):
    repository.write_documents("base/a.yaml", cpu_deployment())
    clusters, _ = repository.assemble(
        ClusterSpec(name="x", paths=("base",)), ClusterSpec(name="y", paths=("base",))
    )
    assert clusters["x"].workloads[0].object is clusters["y"].workloads[0].object


def test_objects_without_namespace_use_cluster_default(repository, assemble_one, limit_range):
    repository.write_documents("a.yaml", cpu_deployment(), limit_range())
    repository.write_documents("b.yaml", cpu_deployment("b", namespace="default"))
    cluster, _ = assemble_one(make_prod_spec(namespace="shop"))
    assert list_workloads(cluster) == ["shop/api in a.yaml", "default/b in b.yaml"]
    assert list_default_limits(cluster, "shop") == ["1"]
    assert list_default_limits(cluster, "default") == []


def test_limit_range_applies_only_in_its_namespace(repository, assemble_one, limit_range):
    repository.write_documents(
        "a.yaml", limit_range(namespace="a"), limit_range("x", namespace="b", cpu="2")
    )
    cluster, _ = assemble_one(make_prod_spec())
    assert [list_default_limits(cluster, name) for name in "abc"] == [["1"], ["2"], []]


def test_priority_and_runtime_classes_apply_in_every_namespace(
    repository, assemble_one, limit_range, priority_class
):
    repository.write_documents(
        "a.yaml", priority_class("high", 7), RUNTIME_CLASS, limit_range(namespace="a")
    )
    cluster, _ = assemble_one(make_prod_spec())
    for namespace in ("a", "b"):
        scope = cluster.get_scope(namespace).scope
        assert [item.value for item in scope.priority_classes] == [7]
        assert [item.name for item in scope.runtime_classes] == ["r"]


def test_scope_includes_quota(repository, assemble_one):
    repository.write_documents("a.yaml", QUOTA)
    cluster, _ = assemble_one(make_prod_spec())
    assert [quota.name for quota in cluster.get_scope("default").scope.quotas] == ["q"]


def test_scope_has_version_gates_and_completeness(repository, assemble_one):
    spec = make_prod_spec(
        kubernetes="1.33", feature_gates={"PodLevelResources": True}, complete=False
    )
    scope = assemble_one(spec)[0].get_scope("default").scope
    assert str(scope.features.version) == "1.33"
    assert scope.features.is_enabled("PodLevelResources")
    assert scope.complete is False


def test_cause_resolves_to_source_object(repository, assemble_one, limit_range, priority_class):
    repository.write_documents("a.yaml", limit_range("bad", cpu="x"), limit_range("good"))
    repository.write_documents("b.yaml", priority_class("low", 1), priority_class("high", 2))
    scope = assemble_one(make_prod_spec())[0].get_scope("default")
    assert scope.resolve_cause(AdmissionCause(0, "LimitRange", ())).name == "good"
    assert scope.resolve_cause(AdmissionCause(1, "PriorityClass", ())).name == "high"


def test_unconstrained_namespaces_share_scope(repository, assemble_one, limit_range):
    repository.write_documents("a.yaml", limit_range(namespace="a"))
    cluster, _ = assemble_one(make_prod_spec())
    assert cluster.get_scope("b") is cluster.get_scope("c")
    assert cluster.get_scope("a") is cluster.get_scope("a") is not cluster.get_scope("b")


@pytest.mark.parametrize(
    ("text", "path", "message"),
    [
        (
            "apiVersion: v1\nkind: LimitRange\nmetadata: {name: a}\n"
            "spec: {limits: [{type: Container, min: {cpu: 2}, max: {cpu: 1}}]}",
            ("spec", "limits", 0, "min", "cpu"),
            'spec.limits[0].min[cpu]: Invalid value: "2": min value 2 is greater than max value 1',
        ),
        (
            "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: a}\n"
            "value: 1000000001",
            ("value",),
            "value: Forbidden: maximum allowed value of a user defined priority is 1000000000",
        ),
        (
            "apiVersion: scheduling.k8s.io/v1beta1\nkind: PriorityClass\nmetadata: {name: a}\n"
            "value: 1",
            ("apiVersion",),
            'no matches for kind "PriorityClass" in version "scheduling.k8s.io/v1beta1"',
        ),
        (
            "{apiVersion: v1, kind: LimitRange, metadata: {name: a}, spec: {limits: text}}",
            ("spec", "limits"),
            "'limits' must be a list, not a string.",
        ),
    ],
)
def test_invalid_object_is_excluded_and_recorded(repository, assemble_one, text, path, message):
    repository.write_documents("a.yaml", text)
    scope = assemble_one(make_prod_spec())[0].get_scope("default")
    assert (scope.limit_ranges, scope.priority_classes) == ((), ())
    (invalid,) = scope.invalid
    assert (invalid.errors[0].path, invalid.errors[0].message) == (path, message)
    assert (invalid.object.file, invalid.unresolved) == ("a.yaml", False)


def test_placeholder_makes_object_unresolved(repository, assemble_one, limit_range):
    repository.write_documents("a.yaml", limit_range(cpu="${CPU}"))
    (invalid,) = assemble_one(make_prod_spec())[0].get_scope("default").invalid
    assert invalid.unresolved
    assert invalid.errors[0].path == ("spec", "limits", 0, "default", "cpu")


def test_limit_range_of_other_api_group_is_ignored(repository, assemble_one, limit_range):
    repository.write_documents(
        "a.yaml", limit_range().replace("apiVersion: v1", "apiVersion: x.io/v1")
    )
    scope = assemble_one(make_prod_spec())[0].get_scope("default")
    assert (scope.limit_ranges, scope.invalid) == ((), ())


def test_finds_invalid_objects_in_all_namespaces(repository, assemble_one, limit_range):
    bad = [limit_range(namespace=name).replace("Container", "Nonsense") for name in ("b", "a")]
    repository.write_documents("a.yaml", *bad, limit_range(namespace="c"))
    invalid = assemble_one(make_prod_spec())[0].find_invalid_objects()
    assert sorted(entry.object.namespace or "" for entry in invalid) == ["a", "b"]


def test_context_applies_but_is_not_checked(repository, assemble_one, limit_range):
    repository.write_documents("prod/a.yaml", cpu_deployment())
    repository.write_documents("exported/b.yaml", limit_range(), cpu_deployment("other"))
    cluster, _ = assemble_one(make_prod_spec("prod", context=("exported",)))
    assert list_workloads(cluster) == ["default/api in prod/a.yaml"]
    assert list_default_limits(cluster, "default") == ["1"]
    assert [obj.kind for obj in cluster.objects] == ["Deployment"]


def test_context_inside_paths_is_not_checked(repository, assemble_one):
    repository.write_documents("prod/a.yaml", cpu_deployment())
    repository.write_documents("prod/exported/b.yaml", cpu_deployment("b"))
    assert list_workloads(assemble_one(make_prod_spec("prod", context=("prod/exported",)))[0]) == [
        "default/api in prod/a.yaml"
    ]


def test_paths_override_context(repository, assemble_one, limit_range):
    repository.write_documents("prod/a.yaml", limit_range(cpu="2"))
    repository.write_documents("exported/a.yaml", limit_range(cpu="1"))
    cluster, messages = assemble_one(make_prod_spec("prod", context=("exported",)))
    assert list_default_limits(cluster, "default") == ["2"]
    assert messages == []


def test_context_list_is_flattened(repository, assemble_one):
    repository.write_documents(
        "exported.yaml",
        """
        apiVersion: v1
        kind: List
        items:
          - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: a}, value: 1}
          - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: b}, value: 2}
        """,
    )
    scope = assemble_one(make_prod_spec("prod", context=("exported.yaml",)))[0].get_scope("default")
    assert [item.value for item in scope.scope.priority_classes] == [1, 2]


def test_identical_definitions_are_deduplicated(repository, assemble_one, limit_range):
    repository.write_documents("b.yaml", cpu_deployment(), limit_range())
    repository.write_documents("a.yaml", "# the same\n" + cpu_deployment(), limit_range())
    cluster, messages = assemble_one(make_prod_spec())
    assert list_workloads(cluster) == ["default/api in a.yaml"]
    assert [obj.file for obj in cluster.get_scope("default").limit_ranges] == ["a.yaml"]
    assert messages == []


def test_conflicting_workloads_are_all_evaluated(repository, assemble_one):
    repository.write_documents("a.yaml", cpu_deployment(cpu="1"))
    repository.write_documents("b.yaml", cpu_deployment(cpu="2"))
    cluster, messages = assemble_one(make_prod_spec())
    assert list_workloads(cluster) == ["default/api in a.yaml", "default/api in b.yaml"]
    assert messages == [
        "Deployment default/api is defined 2 times in cluster prod, in a.yaml and b.yaml; "
        "each is checked."
    ]


@pytest.mark.parametrize(("files", "limits"), [("12", ["2"]), ("121", ["1"]), ("112", ["2"])])
def test_last_conflicting_limit_range_wins(repository, assemble_one, limit_range, files, limits):
    for index, cpu in enumerate(files):
        repository.write_documents(f"{index}.yaml", limit_range(cpu=cpu))
    cluster, messages = assemble_one(make_prod_spec())
    assert list_default_limits(cluster, "default") == limits
    (message,) = messages
    assert "the last one applies" in message


def test_generated_names_never_collide(repository, assemble_one):
    job = "{apiVersion: batch/v1, kind: Job, metadata: {generateName: a-}, spec: {parallelism: %s}}"
    repository.write_documents("a.yaml", job % 1 + "\n", job % 1 + "\n", job % 2)
    cluster, messages = assemble_one(make_prod_spec())
    assert len(cluster.workloads) == 3
    assert messages == []


def test_namespaces_keep_their_labels(repository, assemble_one):
    repository.write_documents(
        "a.yaml", "{apiVersion: v1, kind: Namespace, metadata: {name: a, labels: {b: c}}}"
    )
    assert assemble_one(make_prod_spec())[0].namespaces["a"].labels == {"b": "c"}


@pytest.mark.usefixtures("unrendered")
def test_kustomized_workload_is_tagged(repository, assemble_one):
    repository.write_documents("kustomization.yaml", "resources: [a.yaml]")
    repository.write_documents("a.yaml", cpu_deployment())
    repository.write_documents("b/b.yaml", cpu_deployment("b"))
    assert [workload.tags for workload in assemble_one(make_prod_spec())[0].workloads] == [
        (KUSTOMIZED,),
        (),
    ]


def test_objects_are_in_file_order(repository, assemble_one, limit_range):
    repository.write_documents("a.yaml", limit_range())
    repository.write_documents("b.yaml", cpu_deployment())
    repository.write_documents("c.yaml", limit_range("c"))
    objects = assemble_one(make_prod_spec())[0].objects
    assert [(obj.kind, obj.file) for obj in objects] == [
        ("LimitRange", "a.yaml"),
        ("Deployment", "b.yaml"),
        ("LimitRange", "c.yaml"),
    ]


def test_cluster_without_files_is_empty(repository, assemble_one):
    cluster, messages = assemble_one(make_prod_spec("nothing"))
    assert (cluster.workloads, messages) == ((), [])


def test_inventory_lists_non_workloads(repository, limit_range):
    default = "{apiVersion: kubeflow.org/v1alpha1, kind: PodDefault, spec: {sidecars: []}}"
    repository.write_documents("a.yaml", cpu_deployment(), limit_range(), default)
    inventory = repository.build_inventory()
    assert [obj.kind for obj in inventory.non_workloads] == ["LimitRange", "PodDefault"]
