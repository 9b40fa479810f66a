"""Targets that render the objects that they are resolved from."""

import json

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.scenarios.inputs.builders import flux, sized_pod

RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: instance, namespace: flux-system}
spec:
  chart: {spec: {chart: vendor/instance, sourceRef: {kind: GitRepository, name: flux-system}}}
"""
SOURCE = """\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: flux-system, namespace: flux-system}
spec: {url: "https://git.example/deploy"}
"""
INSTANCE = """\
apiVersion: fluxcd.controlplane.io/v1
kind: FluxInstance
metadata: {name: flux, namespace: flux-system}
spec: {sync: {url: "https://git.example/deploy", path: cluster}}
"""


def check(*arguments):
    options = ("check", "--format=json", *arguments)
    result = CliRunner().invoke(cli, options, catch_exceptions=False)
    return json.loads(result.stdout)


@pytest.mark.slow
@pytest.mark.parametrize("template", [SOURCE, INSTANCE, SOURCE + "---\n" + RELEASE])
def test_stored_plan_completes_a_chart_that_renders_its_source(repository, monkeypatch, template):
    monkeypatch.chdir(repository.root)
    files = {
        ".qoslint.yaml": "remotes: {'https://git.example/deploy': .}",
        "cluster/apps.yaml": flux("apps", "apps"),
        "apps/kustomization.yaml": "resources: [apps.yaml]",
        "apps/apps.yaml": flux("instance", "apps/instance") + flux("web", "apps/web"),
        "apps/instance/release.yaml": RELEASE,
        "apps/web/pod.yaml": sized_pod("web"),
        "vendor/instance/Chart.yaml": "apiVersion: v2\nname: instance\nversion: 1.0.0\n",
        "vendor/instance/templates/source.yaml": template,
    }
    repository.write(files).commit()
    check()
    repository.write({"apps/web/pod.yaml": sized_pod("web", "1Gi")})

    report = check("--since=HEAD")

    assert [item["name"] for item in report["pods"]] == ["web"]
    assert report == check("--since=HEAD", "--no-cache")
