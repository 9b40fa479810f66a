"""Variants of standalone targets, and the context that reaches them."""

from unittest.mock import create_autospec

import pytest

from qoslint.cluster.assembly.cluster import _ObjectFinder
from qoslint.discovery.inference.variants import VariantIndex
from qoslint.source.document import Route
from tests.builders import deployment
from tests.cluster.builders import cpu_deployment


@pytest.mark.parametrize(
    ("file", "sibling", "variant"),
    [
        ("web/overlays/eu/kustomization.yaml", "", "eu"),
        ("clusters/overlays/eu/prod/a.yaml", "", "eu"),
        ("web/overlays/base/kustomization.yaml", "", ""),
        ("clusters/postgres.yaml", "", ""),
        ("prod/test.yaml", "", "prod"),
        ("deploy/staging.yaml", "", "staging"),
        ("web-prod.yaml", "web-dev.yaml", "prod"),
        ("web.prod.yaml", "web.yaml", "prod"),
        ("k8s-dev/a.yaml", "k8s-prod/b.yaml", "dev"),
        ("load-test.yaml", "web-dev.yaml", ""),
        ("products/a.yaml", "devices/a.yaml", ""),
    ],
)
def test_variant_comes_from_the_path(file, sibling, variant):
    assert VariantIndex([file, sibling]).find(Route(file)) == variant


def test_directory_of_the_project_names_no_variant():
    assert VariantIndex(["test/a.yaml"], "test").find(Route("test/a.yaml")) == ""


@pytest.fixture
def find_reach(repository):
    """Return a function that tells how a LimitRange reaches the workload of a file."""

    def find(file):
        clusters, _ = repository.assemble()
        ((cluster, obj),) = (
            (cluster, workload.object)
            for cluster in clusters.values()
            for workload in cluster.workloads
            if workload.object.file == file
        )
        if applied := cluster.get_object_scope(obj).limit_ranges:
            return " ".join(item.file for item in applied)
        return "maybe" if cluster.find_reach(obj).possible else "never"

    return find


@pytest.mark.parametrize(
    ("limits", "namespace", "workload", "expected"),
    [
        ("platform/l.yaml", "shop", "apps/w.yaml", "platform/l.yaml"),
        ("platform/l.yaml", "shop", "prod/w.yaml", "platform/l.yaml"),
        ("a/prod/l.yaml", "shop", "b/prod/w.yaml", "a/prod/l.yaml"),
        ("dev/l.yaml", "shop", "prod/w.yaml", "never"),
        ("production/l.yaml", "shop", "a/prod/w.yaml", "production/l.yaml"),
        ("prod/l.yaml", "shop", "envs/prod-eu/w.yaml", "maybe"),
        ("envs/prod-us/l.yaml", "shop", "envs/prod-eu/w.yaml", "never"),
        ("dev.yaml", None, "prod.yaml", "never"),
        ("dev/l.yaml", "shop", "apps/w.yaml", "maybe"),
        ("namespaces/prod/l.yaml", "shop-prod", "apps/w.yaml", "namespaces/prod/l.yaml"),
        ("team/l.yaml", None, "team/w.yaml", "team/l.yaml"),
        ("team/l.yaml", None, "team/web/w.yaml", "team/l.yaml"),
        ("team/l.yaml", None, "other/w.yaml", "maybe"),
    ],
)
def test_reach(repository, limit_range, find_reach, limits, namespace, workload, expected):
    repository.write_documents(limits, limit_range(namespace=namespace))
    repository.write_documents(workload, cpu_deployment(namespace=namespace))
    assert find_reach(workload) == expected


@pytest.mark.parametrize(("cpu", "elsewhere"), [("2", "maybe"), ("1", "north/a.yaml")])
def test_rivals_apply_in_their_targets(repository, limit_range, find_reach, cpu, elsewhere):
    repository.write_documents("north/a.yaml", limit_range(namespace="x"), cpu_deployment("n", "x"))
    repository.write_documents(
        "south/a.yaml", limit_range(namespace="x", cpu=cpu), cpu_deployment("s", "x")
    )
    repository.write_documents("apps/w.yaml", cpu_deployment("w", "x"))
    assert find_reach("north/a.yaml") == "north/a.yaml"
    assert find_reach("south/a.yaml") == "south/a.yaml"
    assert find_reach("apps/w.yaml") == elsewhere


@pytest.mark.parametrize("file", ["south/a.yaml", "prod/a.yaml"])
def test_target_with_the_same_workload_is_an_alternative(repository, limit_range, find_reach, file):
    repository.write_documents(
        "north/a.yaml", limit_range(namespace="x"), cpu_deployment("web", "x")
    )
    repository.write_documents(file, cpu_deployment("web", "x"))
    assert find_reach(file) == "maybe"


def test_variant_overrides_the_shared_definition(repository, limit_range, find_reach):
    repository.write_documents("platform/l.yaml", limit_range(namespace="x"))
    repository.write_documents("platform/prod/l.yaml", limit_range(namespace="x", cpu="2"))
    repository.write_documents("apps/prod/w.yaml", cpu_deployment("web", "x"))
    assert find_reach("apps/prod/w.yaml") == "platform/prod/l.yaml"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("written", "namespace", "expected"),
    [
        (None, None, "never"),
        ("'{{ .Release.Namespace }}'", None, "never"),
        ("x", "x", "c/Chart.yaml"),
    ],
)
def test_only_a_literal_namespace_leaves_a_chart(
    repository, limit_range, find_reach, written, namespace, expected
):
    repository.write_documents("c/Chart.yaml", "{apiVersion: v2, name: c, version: 1.0.0}")
    repository.write_documents(
        "c/templates/a.yaml", limit_range(namespace=written), cpu_deployment("own", written)
    )
    repository.write_documents("apps/w.yaml", cpu_deployment("web", namespace))
    assert find_reach("c/Chart.yaml") == "c/Chart.yaml"
    assert find_reach("apps/w.yaml") == expected


def test_variant_does_not_scan_the_objects_of_the_others(repository, monkeypatch):
    budget = "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: web}\n"
    for number in range(20):
        repository.write_documents(f"envs/site{number}/web.yaml", budget + deployment())
    is_present = create_autospec(_ObjectFinder.is_present, side_effect=_ObjectFinder.is_present)
    monkeypatch.setattr(_ObjectFinder, "is_present", is_present)
    clusters, _ = repository.assemble()
    assert [len(cluster.disruption_budgets) for cluster in clusters.values()] == [1] * 20
    assert is_present.call_count == 20
    for cluster in clusters.values():
        (workload,) = cluster.objects
        assert len(cluster.list_named("web", workload)) == 2
    assert is_present.call_count == 60
