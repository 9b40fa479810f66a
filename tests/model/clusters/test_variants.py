"""Inference of clusters when the configuration declares none."""

import time

import pytest

from qoslint.model.clusters.cluster import assemble_clusters
from qoslint.model.clusters.inventory import Inventory, ValueInterner
from qoslint.model.clusters.spec import ClusterSpec
from qoslint.model.clusters.variants import MAX_ENVIRONMENTS
from qoslint.model.manifests.kinds import build_kind_registry, load_builtin_kinds


def list_workloads(cluster):
    return [f"{workload.object.name} in {workload.object.file}" for workload in cluster.workloads]


def list_default_limits(cluster, namespace="default"):
    ranges = cluster.get_scope(namespace).scope.limit_ranges
    return [str(item.limits[0].default["cpu"]) for item in ranges]


def list_priorities(cluster):
    return [item.value for item in cluster.get_scope("default").scope.priority_classes]


def list_messages(notices):
    return [notice.message for notice in notices]


def test_no_conflicts_give_one_cluster(repository, deployment, limit_range):
    repository.write("a/a.yaml", deployment("a"))
    repository.write("b/b.yaml", deployment("b"))
    repository.write("c/limits.yaml", limit_range(namespace="default"))
    clusters, notices = repository.assemble()
    assert list_workloads(clusters["default"]) == ["a in a/a.yaml", "b in b/b.yaml"]
    assert list_default_limits(clusters["default"]) == ["1"]
    assert (len(clusters), notices) == (1, ())


def test_inferred_cluster_is_incomplete(repository):
    clusters, _ = repository.assemble()
    assert clusters["default"].complete is False


def test_overlays_share_unconflicted_objects(repository, deployment):
    repository.write("overlays/staging/api.yaml", deployment(cpu="1"))
    repository.write("overlays/prod/api.yaml", deployment(cpu="2"))
    repository.write("monitoring/agent.yaml", deployment("agent"))
    clusters, _ = repository.assemble()
    assert {name: list_workloads(cluster) for name, cluster in clusters.items()} == {
        "prod": ["agent in monitoring/agent.yaml", "api in overlays/prod/api.yaml"],
        "staging": ["agent in monitoring/agent.yaml", "api in overlays/staging/api.yaml"],
    }


def test_directories_with_same_label_share_cluster(repository, deployment, limit_range):
    repository.write("apps/api/staging/a.yaml", deployment(cpu="1"))
    repository.write("apps/api/prod/a.yaml", deployment(cpu="2"))
    repository.write("apps/web/prod/a.yaml", deployment("web"))
    repository.write("platform/staging/limits/a.yaml", limit_range(namespace="default"))
    clusters, _ = repository.assemble()
    assert list_workloads(clusters["staging"]) == ["api in apps/api/staging/a.yaml"]
    assert list_workloads(clusters["prod"]) == [
        "api in apps/api/prod/a.yaml",
        "web in apps/web/prod/a.yaml",
    ]
    assert list_default_limits(clusters["staging"]) == ["1"]
    assert list_default_limits(clusters["prod"]) == []


def test_conflicting_priority_classes_create_variants(repository, deployment, priority_class):
    repository.write("a/classes.yaml", priority_class("high", 1))
    repository.write("b/classes.yaml", priority_class("high", 2))
    repository.write("app/app.yaml", deployment())
    clusters, _ = repository.assemble()
    assert {name: list_priorities(cluster) for name, cluster in clusters.items()} == {
        "a": [1],
        "b": [2],
    }
    assert all(list_workloads(cluster) == ["api in app/app.yaml"] for cluster in clusters.values())


def test_identical_definitions_do_not_conflict(repository, deployment, priority_class):
    for directory in ("a", "b"):
        repository.write(f"{directory}/x.yaml", deployment(), priority_class("high", 1))
    clusters, notices = repository.assemble()
    assert list_workloads(clusters["default"]) == ["api in a/x.yaml"]
    assert list_priorities(clusters["default"]) == [1]
    assert notices == ()


def test_variant_identical_to_another_keeps_its_workloads(repository, deployment):
    repository.write("overlays/dev/a.yaml", deployment(cpu="1"))
    repository.write("overlays/prod/a.yaml", deployment(cpu="2"))
    repository.write("overlays/test/a.yaml", deployment(cpu="1"))
    clusters, _ = repository.assemble()
    assert {name: list_workloads(cluster) for name, cluster in clusters.items()} == {
        "dev": ["api in overlays/dev/a.yaml"],
        "prod": ["api in overlays/prod/a.yaml"],
        "test": ["api in overlays/test/a.yaml"],
    }


def test_several_labels_create_nested_variants(repository, deployment):
    for region, stage, cpu in (("eu", "prod", "1"), ("eu", "test", "2"), ("us", "prod", "3")):
        repository.write(f"clusters/{region}/{stage}/a.yaml", deployment(cpu=cpu))
    repository.write("clusters/eu/common/b.yaml", deployment("b"))
    clusters, _ = repository.assemble()
    assert {name: list_workloads(cluster) for name, cluster in clusters.items()} == {
        "eu/prod": ["b in clusters/eu/common/b.yaml", "api in clusters/eu/prod/a.yaml"],
        "eu/test": ["b in clusters/eu/common/b.yaml", "api in clusters/eu/test/a.yaml"],
        "us/prod": ["api in clusters/us/prod/a.yaml"],
    }


def test_more_specific_definition_wins(repository, limit_range, deployment):
    repository.write("limits.yaml", limit_range(namespace="default", cpu="1"))
    repository.write("prod/limits.yaml", limit_range(namespace="default", cpu="2"))
    repository.write("prod/a.yaml", deployment())
    clusters, _ = repository.assemble()
    assert {name: list_default_limits(cluster) for name, cluster in clusters.items()} == {
        "prod": ["2"]
    }


def test_workload_overridden_everywhere_is_still_evaluated(repository, deployment):
    repository.write("a.yaml", deployment(cpu="1"))
    repository.write("prod/a.yaml", deployment(cpu="2"))
    clusters, _ = repository.assemble()
    assert {name: list_workloads(cluster) for name, cluster in clusters.items()} == {
        "default": ["api in a.yaml"],
        "prod": ["api in prod/a.yaml"],
    }


def test_conflicting_workloads_in_one_directory_are_all_evaluated(repository, deployment):
    repository.write("a/1.yaml", deployment(cpu="1"))
    repository.write("a/2.yaml", deployment(cpu="2"))
    clusters, notices = repository.assemble()
    assert list_workloads(clusters["default"]) == ["api in a/1.yaml", "api in a/2.yaml"]
    assert list_messages(notices) == [
        "Deployment default/api has conflicting definitions in a/1.yaml and a/2.yaml; each is "
        "checked."
    ]


def test_conflicting_limit_ranges_in_one_directory_are_excluded(
    repository, deployment, limit_range
):
    repository.write("a/1.yaml", limit_range(namespace="default", cpu="1"), deployment())
    repository.write("a/2.yaml", limit_range(namespace="default", cpu="2"))
    clusters, notices = repository.assemble()
    assert list_default_limits(clusters["default"]) == []
    (message,) = list_messages(notices)
    assert message == (
        "LimitRange limits in a/1.yaml (and 1 more) is ignored, because other files define it "
        "differently."
    )


def test_split_notice_has_example_and_cluster_names(repository, deployment):
    repository.write("overlays/staging/api.yaml", "\n" + deployment(cpu="1"))
    repository.write("overlays/prod/api.yaml", deployment(cpu="2"))
    _, (notice,) = repository.assemble()
    assert (notice.file, notice.line) == ("overlays/prod/api.yaml", 1)
    assert notice.message == (
        "Assuming 2 clusters (prod and staging), because Deployment default/api differs between "
        "overlays/prod/api.yaml and overlays/staging/api.yaml. Set `clusters` in the "
        "configuration to override this."
    )


def test_limit_range_without_namespace_applies_to_its_subtree(repository, deployment, limit_range):
    repository.write("a/limits.yaml", limit_range())
    repository.write("a/below/api.yaml", deployment())
    repository.write("b/web.yaml", deployment("web"))
    repository.write("a/named.yaml", deployment("named", namespace="other"))
    clusters, _ = repository.assemble()
    cluster = clusters["default"]
    ranges = {
        w.object.name: cluster.get_object_scope(w.object).limit_ranges for w in cluster.workloads
    }
    assert {name: len(limit_ranges) for name, limit_ranges in ranges.items()} == {
        "api": 1,
        "web": 0,
        "named": 0,
    }


def test_different_namespaces_do_not_conflict(repository, deployment):
    repository.write("a/a.yaml", deployment(namespace="a", cpu="1"))
    repository.write("b/a.yaml", deployment(namespace="b", cpu="2"))
    clusters, _ = repository.assemble()
    assert list(clusters) == ["default"]


def test_explicit_and_implicit_default_namespace_conflict(repository, deployment):
    repository.write("a/a.yaml", deployment(namespace="default", cpu="1"))
    repository.write("b/a.yaml", deployment(cpu="2"))
    clusters, _ = repository.assemble()
    assert sorted(clusters) == ["a", "b"]


@pytest.mark.slow
def test_rendered_name_prefixes_avoid_conflict(repository, deployment):
    for directory, cpu in (("a", "1"), ("b", "2")):
        repository.write(
            f"{directory}/kustomization.yaml", f"resources: [x.yaml]\nnamePrefix: {directory}-"
        )
        repository.write(f"{directory}/x.yaml", deployment(cpu=cpu))
    clusters, notices = repository.assemble()
    assert list_workloads(clusters["default"]) == [
        "a-api in a/kustomization.yaml",
        "b-api in b/kustomization.yaml",
    ]
    assert notices == ()


@pytest.mark.usefixtures("unrendered")
@pytest.mark.parametrize("key", ["namePrefix", "nameSuffix"])
def test_unrendered_name_changes_avoid_conflict(repository, deployment, key):
    for directory, cpu in (("a", "1"), ("b", "2")):
        repository.write(
            f"{directory}/kustomization.yaml", f"resources: [x.yaml]\n{key}: {directory}-"
        )
        repository.write(f"{directory}/x.yaml", deployment(cpu=cpu))
    clusters, notices = repository.assemble()
    assert list_workloads(clusters["default"]) == ["api in a/x.yaml", "api in b/x.yaml"]
    assert notices == ()


def test_kustomizations_that_keep_names_are_variants(repository, deployment):
    for directory, cpu in (("a", "1"), ("b", "2")):
        repository.write(f"{directory}/kustomization.yaml", "resources: [x.yaml]")
        repository.write(f"{directory}/x.yaml", deployment(cpu=cpu))
    clusters, _ = repository.assemble()
    assert sorted(clusters) == ["a", "b"]


def test_namespace_labels_do_not_create_variants(repository, deployment):
    for directory in ("a", "b"):
        text = (
            "{apiVersion: v1, kind: Namespace, metadata: {name: ns, labels: {of: "
            f"{directory}}}}}}}"
        )
        repository.write(f"{directory}/n.yaml", text)
    clusters, notices = repository.assemble()
    assert clusters["default"].namespaces["ns"].labels == {"of": "a"}
    assert notices == ()


def test_coincidental_name_clash_does_not_create_environments(repository, deployment):
    repository.write("teams/a/a.yaml", deployment(cpu="1"), deployment("one"), deployment("two"))
    repository.write("teams/b/a.yaml", deployment(cpu="2"), deployment("three"))
    repository.write("shared/a.yaml", deployment("shared"))
    clusters, _ = repository.assemble()
    assert {name: list_workloads(cluster) for name, cluster in clusters.items()} == {
        "a": [f"{name} in teams/a/a.yaml" for name in ("api", "one", "two")],
        "b": [f"{name} in teams/b/a.yaml" for name in ("api", "three")],
        "default": ["shared in shared/a.yaml"],
    }


def test_shared_workload_is_evaluated_with_each_limit_range(repository, deployment, limit_range):
    for directory, cpu in (("a", "1"), ("b", "2")):
        repository.write(
            f"{directory}/a.yaml", limit_range(namespace="default", cpu=cpu), deployment(directory)
        )
    repository.write("shared/a.yaml", deployment("shared"))
    clusters, _ = repository.assemble()
    assert {name: list_default_limits(cluster) for name, cluster in clusters.items()} == {
        "a": ["1"],
        "b": ["2"],
    }
    assert all(
        "shared in shared/a.yaml" in list_workloads(variant) for variant in clusters.values()
    )


def test_repository_with_only_scope_objects(repository, priority_class):
    for number in range(MAX_ENVIRONMENTS + 1):
        repository.write(f"{number}/a.yaml", priority_class("high", number))
    clusters, notices = repository.assemble()
    assert list_priorities(clusters["default"]) == []
    assert "is ignored" in notices[0].message


def test_collection_workloads_are_evaluated_once(repository, deployment, limit_range):
    count = MAX_ENVIRONMENTS + 1
    for number in range(count):
        repository.write(f"examples/{number}/a.yaml", deployment(cpu=str(number)))
    repository.write("shared/a.yaml", deployment("shared"), limit_range(namespace="default"))
    clusters, _ = repository.assemble()
    assert list_workloads(clusters["default"]) == ["shared in shared/a.yaml"]
    assert list_workloads(clusters["3"]) == ["api in examples/3/a.yaml"]
    assert list_default_limits(clusters["3"]) == ["1"]
    assert len(clusters) == count + 1


@pytest.mark.parametrize("channels", [2, MAX_ENVIRONMENTS + 1])
@pytest.mark.parametrize("environments", [0, 2, MAX_ENVIRONMENTS + 1])
def test_unmodeled_objects_create_no_clusters(repository, deployment, channels, environments):
    names = {f"env{number}" for number in range(environments)}
    for number, name in enumerate(names):
        repository.write(f"app/overlays/{name}/a.yaml", deployment(cpu=str(number)))
    files = {f"operator/overlays/v{number}/a.yaml" for number in range(channels)}
    for file in files:
        repository.write(
            file,
            "apiVersion: operators.coreos.com/v1alpha1\nkind: Subscription\n"
            f"metadata: {{name: a}}\nspec: {{channel: {file}}}\n",
        )
    clusters, _ = repository.assemble()
    assert set(clusters) == {"default", *names}
    assert {workload.object.file for workload in clusters["default"].workloads} == files


@pytest.mark.parametrize("different", ["dev", "prod", "staging"])
def test_equal_environments_stay_separate(repository, deployment, limit_range, different):
    for name in ("dev", "prod", "staging"):
        repository.write(f"{name}/a.yaml", deployment(cpu="2" if name == different else "1"))
    repository.write("staging/limits.yaml", limit_range(namespace="default"))
    clusters, _ = repository.assemble()
    assert {name: list_default_limits(cluster) for name, cluster in clusters.items()} == {
        "dev": [],
        "prod": [],
        "staging": ["1"],
    }


def test_unrelated_overlays_of_a_collection_share_a_cluster(repository, deployment, limit_range):
    repository.write("api/overlays/default/a.yaml", deployment(cpu="1"))
    repository.write("api/overlays/large/a.yaml", deployment(cpu="2"))
    repository.write("api/overlays/edu/a.yaml", deployment("edu"))
    repository.write("infra/envs/large/a.yaml", deployment("dns"))
    repository.write("infra/envs/strict/a.yaml", limit_range(namespace="default"))
    for number in range(MAX_ENVIRONMENTS):
        repository.write(f"tool/overlays/v{number}/a.yaml", deployment("tool"))
    clusters, _ = repository.assemble()
    assert {name: list_workloads(cluster) for name, cluster in clusters.items()} == {
        "default": ["tool in tool/overlays/v0/a.yaml"],
        "default (directory)": ["api in api/overlays/default/a.yaml"],
        "edu": ["edu in api/overlays/edu/a.yaml"],
        "large": ["api in api/overlays/large/a.yaml", "dns in infra/envs/large/a.yaml"],
    }
    assert list_default_limits(clusters["default"]) == []


@pytest.mark.corpus
def test_every_corpus_workload_is_assigned(corpus):
    inventory = Inventory(corpus.discovery, build_kind_registry(load_builtin_kinds()))
    clusters, _ = assemble_clusters([ClusterSpec(complete=False, declared=False)], inventory)
    number = inventory.items[0].interner.intern
    evaluated_ids = {
        number(workload.object.data) for cluster in clusters for workload in cluster.workloads
    }
    all_ids = {item.content_id() for item in inventory.items if item.workloads}
    assert evaluated_ids == all_ids
    assert len(all_ids) > 300


@pytest.mark.slow
def test_many_conflicts_are_not_quadratic(repository, deployment, limit_range):
    for number in range(1500):
        text = [deployment(cpu=str(number)), limit_range(namespace="default", cpu=str(number))]
        repository.write(f"{number // 50}/{number}/a.yaml", *text)
    started = time.process_time()
    clusters, _ = repository.assemble()
    assert len(clusters) == 1500
    assert time.process_time() - started < 20


@pytest.mark.parametrize(
    ("left", "right", "same"),
    [
        ({"a": 1, "b": [1, 2]}, {"b": [1, 2], "a": 1}, True),
        ([1, 2], [2, 1], False),
        ({"a": True}, {"a": 1}, False),
        ({"a": 1}, {"a": 1.0}, False),
        ({"a": None}, {}, False),
        ({}, [], False),
        ([], "", False),
        ("1", 1, False),
    ],
)
def test_interner_gives_equal_values_same_id(left, right, same):
    interner = ValueInterner()
    assert (interner.intern(left) == interner.intern(right)) is same


def test_interner_visits_shared_value_once():
    value = ["x"]
    for _ in range(200):
        value = [value, value]
    assert ValueInterner().intern(value) == 201


def test_overlay_names_that_applications_share_are_clusters(repository, deployment):
    names = {f"site{number}" for number in range(MAX_ENVIRONMENTS + 1)}
    for name in names:
        repository.write(f"agent/overlays/{name}/a.yaml", deployment("agent"))
    for cpu in "12":
        repository.write(f"api/overlays/site{cpu}/a.yaml", deployment(cpu=cpu))
    namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: a}}"
    repository.write("agent/overlays/new/a.yaml", namespace)
    repository.write("operator/overlays/stable/a.yaml", namespace)
    clusters, _ = repository.assemble()
    assert set(clusters) == {*names, "new"}
    assert all(cluster.is_environment for cluster in clusters.values())


def test_groups_of_a_collection_are_not_called_clusters(repository, deployment):
    for number in range(MAX_ENVIRONMENTS + 1):
        repository.write(f"examples/{number}/a.yaml", deployment(cpu=str(number)))
    clusters, (notice,) = repository.assemble()
    assert notice.message.startswith("No clusters detected. Checking 9 groups")
    assert clusters["1"].evidence.startswith("group of")
