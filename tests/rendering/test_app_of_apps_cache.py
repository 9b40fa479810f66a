"""The cache for releases whose values are the output of another chart."""

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.renderers.builders import CHART, assert_second_run_is_cached, make_cached_runner

pytestmark = pytest.mark.slow

APPLICATIONS = """
    {{- range $name, $values := .Values.apps }}
    ---
    apiVersion: argoproj.io/v1alpha1
    kind: Application
    metadata: {name: {{ $name }}, namespace: argocd}
    spec:
      destination: {namespace: {{ $name }} }
      source:
        repoURL: https://github.com/acme/fleet
        path: charts/web
        helm: {valuesObject: {{ toJson $values }} }
    {{- end }}
    """
VALUES = """\
apps:
  bank:
    resources:
      requests:
        memory: 1Gi
  shop:
    resources:
      requests:
        memory: 100m
"""
PARENT = {
    "apps/Chart.yaml": "{apiVersion: v2, name: apps, version: 1.0.0}",
    "apps/values.yaml": VALUES,
    "apps/templates/all.yaml": APPLICATIONS,
}


@pytest.fixture
def run(repository, tmp_path_factory):
    repository.write(CHART | PARENT)
    return make_cached_runner(repository, tmp_path_factory.mktemp("cache"))


def locate_wrong_unit(result):
    [location] = [item.location for item in result.report.findings if "100m" in item.message]
    return location.file, location.span.start.line


def test_location_is_cached(run):
    assert locate_wrong_unit(assert_second_run_is_cached(run)) == ("apps/values.yaml", 9)


def test_location_follows_a_line_that_moved(repository, run):
    run()
    repository.write({"apps/values.yaml": "# One more line.\n" + VALUES})
    result, _ = run()
    assert locate_wrong_unit(result) == ("apps/values.yaml", 10)


def test_edit_renders_only_the_release_that_it_changes(repository, run, caplog):
    run()
    repository.write({"apps/values.yaml": VALUES.replace("1Gi", "2Gi")})
    with caplog.at_level("DEBUG", logger="qoslint"):
        run()
    assert "cache miss for Application argocd/bank: no entry" in caplog.text
    assert "cache miss for Application argocd/shop: no entry" not in caplog.text


@pytest.mark.parametrize("old", ["100m  # qoslint: ignore[QOS701] for the test", '"100m"'])
def test_edit_that_changes_no_output_is_a_change(repository, monkeypatch, old):
    repository.write(CHART | PARENT | {"apps/values.yaml": VALUES.replace("100m", old)}).commit()
    repository.write({"apps/values.yaml": VALUES})
    monkeypatch.chdir(repository.root)
    assert "apps/values.yaml:9" in CliRunner().invoke(cli, ["check", "--since=HEAD"]).stdout


def test_location_follows_a_line_that_moved_in_a_resource_set(repository, tmp_path_factory):
    resource_set = """
        apiVersion: fluxcd.controlplane.io/v1
        kind: ResourceSet
        metadata: {name: apps, namespace: flux-system}
        spec:
          inputs: [{tenant: a}]
          resources:
            - apiVersion: helm.toolkit.fluxcd.io/v2
              kind: HelmRelease
              metadata: {name: web, namespace: flux-system}
              spec:
                chart:
                  spec: {chart: charts/web, sourceRef: {kind: GitRepository, name: flux-system}}
                values: {resources: {requests: {memory: 100m}}}
        """
    repository.write(CHART | {"set.yaml": resource_set})
    run = make_cached_runner(repository, tmp_path_factory.mktemp("cache"))
    assert locate_wrong_unit(run()[0]) == ("set.yaml", 13)
    repository.write({"set.yaml": resource_set.replace("  inputs:", "\n          inputs:")})
    assert locate_wrong_unit(run()[0]) == ("set.yaml", 14)


def test_link_to_rendered_values_is_not_reported_again(repository):
    values = VALUES.replace("1Gi", "2Gi\n      limits:\n        memory: 1Gi")
    repository.write(CHART | PARENT | {"apps/values.yaml": values})
    (repository.root / "apps/ci").mkdir()
    (repository.root / "apps/ci/test-values.yaml").symlink_to("../values.yaml")
    rules = [finding.rule for finding in repository.check().findings]
    assert "QOS201" in rules
    assert "QOS907" not in rules
