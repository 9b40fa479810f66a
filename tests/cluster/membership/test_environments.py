"""Cluster membership of chart environments and of objects on stdin."""

import pytest

from qoslint.cluster.spec import ClusterSpec
from qoslint.core.results.findings import OBJECT
from qoslint.renderers.options import ChartEnvironment
from qoslint.renderers.records import HelmParameter
from tests.cluster.builders import cpu_deployment

DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }}}
spec:
  selector: {matchLabels: {app: x}}
  template:
    metadata: {labels: {app: x}}
    spec:
      containers:
        - name: main
          image: image
          resources: {requests: {cpu: {{ .Values.cpu | quote }}}}
"""


@pytest.fixture
def write_chart(repository):
    """Return a function that writes a chart with a CPU request per environment."""

    def write(directory, **cpus):
        name = directory.rpartition("/")[2]
        repository.write_documents(
            f"{directory}/Chart.yaml", f"apiVersion: v2\nname: {name}\nversion: 1.0.0\n"
        )
        repository.write_documents(f"{directory}/values.yaml", "cpu: 9\n")
        repository.write_documents(f"{directory}/templates/deployment.yaml", DEPLOYMENT)
        for environment, cpu in cpus.items():
            repository.write_documents(f"{directory}/values-{environment}.yaml", f"cpu: {cpu}\n")
        repository.charts[directory] = tuple(
            ChartEnvironment(name, (f"{directory}/values-{name}.yaml",)) for name in cpus
        )

    return write


@pytest.fixture
def write_overlays(repository):
    """Return a function that writes a base with a CPU request per overlay."""

    def write(directory, **cpus):
        name = directory.rpartition("/")[2]
        repository.write_documents(f"{directory}/base/kustomization.yaml", "resources: [d.yaml]\n")
        repository.write_documents(f"{directory}/base/d.yaml", cpu_deployment(name, cpu="9"))
        for environment, cpu in cpus.items():
            patch = (
                f"resources: [../../base]\npatches:\n- target: {{kind: Deployment}}\n  patch: |\n"
                "    - op: replace\n"
                "      path: /spec/template/spec/containers/0/resources/requests/cpu\n"
                f"      value: '{cpu}'\n"
            )
            repository.write_documents(
                f"{directory}/overlays/{environment}/kustomization.yaml", patch
            )

    return write


def get_cpu_requests(cluster):
    cpu_requests = {}
    for workload in cluster.workloads:
        (container,) = workload.object.data["spec"]["template"]["spec"]["containers"]
        cpu_requests[workload.object.name] = container["resources"]["requests"]["cpu"]
    return cpu_requests


def get_requests_by_cluster(clusters):
    return {name: get_cpu_requests(cluster) for name, cluster in clusters.items()}


@pytest.mark.slow
def test_overlays_and_chart_environments_pair_by_name(repository, write_overlays, write_chart):
    write_overlays("apps/a", staging=1, prod=2)
    write_chart("charts/b", staging=3, prod=4)
    clusters, notices = repository.assemble()
    assert get_requests_by_cluster(clusters) == {
        "prod": {"a": "2", "b": "4"},
        "staging": {"a": "1", "b": "3"},
    }
    assert notices == ()


@pytest.mark.parametrize("first", ["overlays", "charts"])
@pytest.mark.slow
def test_two_apps_with_two_environments_make_two_clusters(
    repository, write_overlays, write_chart, first
):
    for directory in ("x/a", "x/b"):
        write = write_overlays if first == "overlays" else write_chart
        write(directory, staging=1, prod=2)
    clusters, _ = repository.assemble()
    assert get_requests_by_cluster(clusters) == {
        "prod": {"a": "2", "b": "2"},
        "staging": {"a": "1", "b": "1"},
    }


@pytest.mark.slow
def test_limit_range_applies_to_environment_in_its_path(repository, write_chart, limit_range):
    write_chart("charts/web", staging=1, prod=2)
    repository.write_documents("platform/prod/limits.yaml", limit_range(namespace="default"))
    repository.write_documents("platform/everywhere.yaml", cpu_deployment("agent"))
    clusters, _ = repository.assemble()
    ranges = {
        name: len(cluster.get_scope("default").limit_ranges) for name, cluster in clusters.items()
    }
    assert ranges == {"default": 0, "prod": 1, "staging": 0}
    assert get_requests_by_cluster(clusters)["staging"] == {"web": "1"}


@pytest.mark.slow
def test_ambiguous_limit_range_is_excluded_with_notice(repository, write_chart, limit_range):
    write_chart("charts/web", staging=1, prod=2)
    repository.write_documents("limits/a.yaml", limit_range(namespace="default", cpu="1"))
    repository.write_documents("limits/b.yaml", limit_range(namespace="default", cpu="2"))
    clusters, notices = repository.assemble()
    assert [len(cluster.get_scope("default").limit_ranges) for cluster in clusters.values()] == [
        0,
        0,
        0,
    ]
    assert [notice.message for notice in notices] == [
        "LimitRange default/limits is defined 2 times, in limits/a.yaml and limits/b.yaml; "
        "each applies only where it is defined."
    ]


@pytest.mark.slow
def test_chart_with_environments_skips_default_render(repository, write_chart):
    write_chart("charts/web", prod=2)
    write_chart("charts/bare")
    clusters, _ = repository.assemble()
    assert get_requests_by_cluster(clusters) == {"prod": {"web": "2"}, "default": {"bare": "9"}}


@pytest.mark.slow
def test_later_values_file_and_set_take_precedence(repository, write_chart):
    write_chart("charts/web", a=1, b=2)
    files = ("charts/web/values-a.yaml", "charts/web/values-b.yaml")
    for parameters, cpu in (((), "2"), ((HelmParameter("cpu", "3"),), "3")):
        repository.charts["charts/web"] = (ChartEnvironment("prod", files, parameters),)
        clusters, _ = repository.assemble()
        assert get_requests_by_cluster(clusters) == {"prod": {"web": cpu}}


@pytest.mark.slow
def test_environment_sets_release_name_and_kubernetes_version(repository, write_chart):
    write_chart("charts/web")
    repository.write_documents(
        "charts/web/templates/deployment.yaml",
        DEPLOYMENT.replace(".Values.cpu", ".Capabilities.KubeVersion.Minor"),
    )
    repository.charts["charts/web"] = (ChartEnvironment("prod", release="shop", kubernetes="1.33"),)
    clusters, _ = repository.assemble()
    assert get_requests_by_cluster(clusters) == {"prod": {"shop": "33"}}


def test_unreadable_values_are_reported_at_their_file(repository, write_chart):
    write_chart("charts/web", prod=2)
    (repository.root / "charts/web/values-prod.yaml").write_bytes(b"\0")
    discovery = repository.discover()
    assert [(item.source.path, item.message) for item in discovery.invalid] == [
        (
            "charts/web/values-prod.yaml",
            f"{OBJECT} is not rendered: the values file is not readable text",
        )
    ]
    [unrendered] = discovery.plan.unrendered
    assert unrendered.name == "charts/web (prod)"
    assert unrendered.files == ("charts/web/values-prod.yaml",)


def test_library_chart_is_not_rendered(repository, write_chart):
    write_chart("charts/lib", prod=1)
    repository.write_documents(
        "charts/lib/Chart.yaml", "apiVersion: v2\nname: lib\nversion: 1.0.0\ntype: library\n"
    )
    assert not repository.discover().plan.targets


# Declared clusters.


def make_prod_spec(*paths, **overrides):
    return ClusterSpec(name="prod", paths=paths, **overrides)


@pytest.mark.slow
def test_declared_cluster_uses_environment_with_its_name(repository, write_chart):
    write_chart("charts/web", staging=1, prod=2)
    specs = [
        ClusterSpec(name=name, paths=("charts",), charts=("charts/web",))
        for name in ("staging", "prod")
    ]
    clusters, notices = repository.assemble(*specs)
    assert get_requests_by_cluster(clusters) == {"staging": {"web": "1"}, "prod": {"web": "2"}}
    assert notices == ()


@pytest.mark.slow
def test_chart_outside_paths_contributes_only_its_environment(repository, write_chart):
    write_chart("charts/web", staging=1, prod=2)
    repository.write_documents("charts/web/more/plain.yaml", cpu_deployment("plain"))
    repository.write_documents("clusters/prod/api.yaml", cpu_deployment("api", cpu="3"))
    clusters, _ = repository.assemble(make_prod_spec("clusters/prod", charts=("charts/web",)))
    assert get_requests_by_cluster(clusters) == {"prod": {"api": "3", "web": "2"}}


@pytest.mark.slow
def test_cluster_without_matching_environment_includes_all(repository, write_chart):
    write_chart("charts/web", eu=1, us=2)
    write_chart("other/web", eu=3)
    clusters, notices = repository.assemble(make_prod_spec("charts"))
    assert [item.object.variant for item in clusters["prod"].workloads] == ["eu", "us"]
    assert [notice.message for notice in notices] == [
        "Deployment default/web is defined 2 times in cluster prod, in charts/web/Chart.yaml (eu) "
        "and charts/web/Chart.yaml (us); each is checked."
    ]


@pytest.mark.slow
def test_environment_is_selected_per_chart(repository, write_chart):
    write_chart("charts/web", staging=1, prod=2)
    write_chart("charts/api", eu=3)
    clusters, _ = repository.assemble(make_prod_spec("charts", charts=("charts/web",)))
    assert get_requests_by_cluster(clusters) == {"prod": {"web": "2", "api": "3"}}


@pytest.mark.slow
def test_environment_is_selected_for_root_chart(repository, write_chart):
    write_chart(".", staging=1, prod=2)
    repository.charts = {
        "": tuple(ChartEnvironment(name, (f"values-{name}.yaml",)) for name in ("staging", "prod"))
    }
    repository.write_documents("Chart.yaml", "apiVersion: v2\nname: web\nversion: 1.0.0\n")
    clusters, _ = repository.assemble(make_prod_spec(".", charts=(".",)))
    assert get_requests_by_cluster(clusters) == {"prod": {"web": "2"}}


@pytest.mark.slow
def test_excludes_disruption_budgets_of_other_environments(repository, write_chart):
    write_chart("charts/web", staging=1, prod=2)
    repository.write_documents(
        "charts/web/templates/pdb.yaml",
        "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: web}\n"
        "spec: {minAvailable: {{ .Values.cpu }}, selector: {matchLabels: {app: x}}}\n",
    )
    clusters, _ = repository.assemble(make_prod_spec("charts", charts=("charts/web",)))
    assert [
        entry.data["spec"]["minAvailable"] for entry in clusters["prod"].disruption_budgets
    ] == [2]


# Standard input.


def test_stdin_replaces_object_with_same_name(repository):
    repository.write_documents("a.yaml", cpu_deployment(cpu="1"), cpu_deployment("other", cpu="1"))
    repository.stdin = cpu_deployment(cpu="2").encode()
    for spec in (ClusterSpec(complete=False, declared=False), make_prod_spec("a.yaml")):
        clusters, notices = repository.assemble(spec, paths=["<stdin>", "."])
        assert get_requests_by_cluster(clusters) == {spec.name: {"api": "2", "other": "1"}}
        assert notices == ()


def test_stdin_belongs_to_every_declared_cluster(repository):
    repository.write_documents("a/a.yaml", cpu_deployment("a"))
    repository.write_documents("b/b.yaml", cpu_deployment("b"))
    repository.stdin = cpu_deployment("c").encode()
    specs = [ClusterSpec(name=name, paths=(name,)) for name in ("a", "b")]
    clusters, _ = repository.assemble(*specs, paths=["<stdin>", "."])
    assert {
        name: sorted(cpu_requests)
        for name, cpu_requests in get_requests_by_cluster(clusters).items()
    } == {
        "a": ["a", "c"],
        "b": ["b", "c"],
    }


def test_limit_range_without_namespace_applies_to_stdin(repository, limit_range):
    repository.write_documents("platform/limits.yaml", limit_range())
    repository.stdin = cpu_deployment().encode()
    clusters, _ = repository.assemble(paths=["<stdin>", "platform"])
    (workload,) = clusters["default"].workloads
    assert len(clusters["default"].get_object_scope(workload.object).limit_ranges) == 1


@pytest.mark.parametrize("named", ["<stdin>", "kustomization.yaml"])
def test_file_cannot_impersonate_stdin(repository, named):
    if named == "<stdin>":
        repository.write_documents(named, cpu_deployment("file"))
    else:
        repository.write_documents(named, "resources: ['<stdin>']")
    repository.stdin = cpu_deployment("piped").encode()
    discovery = repository.discover("<stdin>", ".")
    assert [item.data["metadata"]["name"] for item in discovery.documents][:1] == ["piped"]
    assert discovery.read[0] == "<stdin>"


def test_stdin_is_not_rendered_in_chart_repository(repository, write_chart):
    write_chart(".", prod=1)
    repository.stdin = cpu_deployment("piped").encode()
    discovery = repository.discover("<stdin>")
    assert (len(discovery.plan.targets), discovery.read) == (0, ("<stdin>",))
