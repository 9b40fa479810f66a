"""What PATH and a change select, and what they leave unloaded."""

import json
import os

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.fetch.manifests import chart_files
from tests.scenarios.inputs.test_deployment_graph import LIMITS, RELEASE_FROM_GIT, chart, flux, pod

pytestmark = pytest.mark.slow


def overlay(directory, text):
    return {f"{directory}/kustomization.yaml": "resources: [a.yaml]", f"{directory}/a.yaml": text}


@pytest.fixture
def check(repository, monkeypatch):
    monkeypatch.chdir(repository.root)
    return lambda *arguments: CliRunner().invoke(
        cli, ["check", *arguments], standalone_mode=False, catch_exceptions=False
    )


@pytest.mark.parametrize(
    ("path", "names"),
    [("apps/db", "db"), ("apps/db/a.yaml", "db"), ("apps/web", "web"), ("clusters", "db web")],
)
def test_path_selects_a_part_of_a_build(repository, check, path, names):
    files = {"clusters/prod/a.yaml": flux("apps", "apps"), **chart(pod("web"))}
    repository.write(
        files | overlay("apps/db", pod("db")) | overlay("apps/web", RELEASE_FROM_GIT)
    ).commit()
    pods = json.loads(check(path, "-o", "json").stdout)["pods"]
    assert " ".join(item["name"] for item in pods) == names


@pytest.mark.parametrize("selection", ["web", "--since=HEAD"])
def test_unrelated_target_is_not_rendered(repository, check, selection):
    other = overlay("other", pod("other").replace("shop", "bank"))
    repository.write(
        overlay("web", pod("web", "1Gi")) | overlay("platform", LIMITS) | other
    ).commit()
    repository.write({"web/a.yaml": pod("web")})
    result = check(selection, "--debug")
    assert "QOS203" in result.stdout
    assert "skipped other" in result.stderr
    assert "cache miss for other" not in result.stderr
    assert "cache miss for platform" in result.stderr


CHARTS = chart_files(name="web") | chart_files(name="api")
QUOTA = """
    apiVersion: v1
    kind: ResourceQuota
    metadata: {name: pods, namespace: default}
    spec: {hard: {pods: 1}}
    """


@pytest.mark.parametrize("selection", ["web", "--since=HEAD"])
def test_other_charts_of_a_collection_are_not_rendered(repository, check, selection):
    repository.write(CHARTS).commit()
    repository.write(chart_files(name="web", resources="{requests: {memory: 1Gi}}"))
    result = check(selection, "--debug")
    assert "1 pod: 1 Burstable" in result.stdout
    assert "skipped api" in result.stderr


@pytest.mark.parametrize("files", [{"quota.yaml": QUOTA}, overlay("platform", QUOTA)])
def test_charts_of_a_collection_share_a_quota(repository, check, files):
    pods = {
        f"{name}/templates/pod.yaml": pod(name).replace("shop", "default")
        for name in ("web", "api")
    }
    repository.write(CHARTS | pods | files).commit()
    assert "QOS803" in check("web", "--no-cache").stdout
    repository.write({"web/templates/pod.yaml": pod("web", "1Gi").replace("shop", "default")})
    assert "2 pods" in check("--since=HEAD", "--no-cache").stdout


@pytest.mark.parametrize(("chart_name", "is_reported"), [("web", True), ("api", False)])
def test_autoscaler_stays_in_its_chart(repository, check, chart_name, is_reported):
    autoscaler = """
        apiVersion: autoscaling.k8s.io/v1
        kind: VerticalPodAutoscaler
        metadata: {name: web}
        spec: {targetRef: {kind: Pod, name: web-web}}
        """
    repository.write(CHARTS | {f"{chart_name}/templates/vpa.yaml": autoscaler}).commit()
    assert ("QOS806" in check().stdout) is is_reported
    assert ("QOS806" in check("web").stdout) is is_reported


@pytest.mark.parametrize(("text", "is_context"), [(LIMITS, True), (pod("x"), False)])
def test_broken_file_outside_the_selection(repository, check, text, is_context):
    repository.write(
        {"web/a.yaml": pod("web"), "other/a.yaml": text.replace("spec:", "spec: [")}
    ).commit()
    result = check("web")
    assert result.return_value == 0
    assert ("other/a.yaml" in result.stdout) is is_context
    assert check("web", "--require-complete").return_value == int(is_context)
    assert check("web", "--require-complete", "--isolated").return_value == 0


def test_any_user_of_a_quota_selects_its_finding(repository, check):
    quota = "{apiVersion: v1, kind: ResourceQuota, metadata: {name: q, namespace: shop}, spec: %s}"
    files = {"quota.yaml": quota % "{hard: {limits.memory: 2Gi}}"}
    repository.write(
        files | overlay("big", pod("big")) | overlay("small", pod("small", "1Gi"))
    ).commit()
    assert "QOS803" in check("small").stdout


def test_rival_definition_does_not_exempt_a_change(repository, check):
    repository.write({"platform/limits.yaml": LIMITS}).commit()
    repository.write({"web/a.yaml": pod("web"), "decoy/limits.yaml": LIMITS.replace("1Gi", "9Gi")})
    assert "QOS216" in check().stdout
    assert "error QOS203" in check("--since=HEAD").stdout


def test_program_in_the_repository_renders_no_revision(repository, check, monkeypatch):
    marker = repository.root / "ran"
    repository.write({**chart(pod("web")), "bin/helm": f"#!/bin/sh\n: > {marker}\n"})
    (repository.root / "bin/helm").chmod(0o755)
    repository.commit().write(chart(pod("new")))
    monkeypatch.setenv("QOSLINT_RENDERER_PATH", os.fspath(repository.root / "bin"))
    monkeypatch.setenv("QOSLINT_CONFINEMENT", "off")
    assert check("--since=HEAD").return_value == 0
    assert not marker.exists()


@pytest.mark.parametrize(
    ("files", "status"),
    [
        (chart("{{ end }}"), 1),
        (chart(pod("x")) | {"chart/values.yaml": "a: [b"}, 1),
        (chart('{{ include "generated" . }}'), 0),
        ({"k/kustomization.yaml": "resources: [gone.yaml]"}, 1),
        ({"k/kustomization.yaml": "patches: [{path: p.yaml}]", "k/p.yaml": "a: [b"}, 1),
        ({"k/kustomization.yaml": "patches: [{path: p.yaml}]", "k/p.yaml": pod("x")}, 0),
        ({"prod/kustomization.yaml": "patches: [{path: p.yaml}]", "prod/p.yaml": pod("x")}, 1),
    ],
)
def test_standalone_failure_is_an_error_if_plainly_broken_or_named(
    repository, check, files, status
):
    repository.write(overlay("web", pod("web")) | files).commit()
    assert check().return_value == status
    assert check(min(files).partition("/")[0]).return_value == 1
