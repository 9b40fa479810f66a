"""Renderer selection by configuration and --renderer."""

import json

import pytest

POD = """
apiVersion: v1
kind: Pod
metadata: {name: bare}
spec:
  containers: [{name: app, image: x}]
"""
OVERLAY = {
    "base/kustomization.yaml": "resources: [pod.yaml]",
    "base/pod.yaml": POD,
    "prod/kustomization.yaml": "{resources: [../base], namePrefix: built-}",
}
NODE = "nodes: [{name: n1, capacity: {memory: 8Gi, cpu: 4}}]\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("config", "arguments", "name"),
    [
        ("", [], "built-bare"),
        ("renderer: none", [], "bare"),
        ("renderer: none", ["--renderer", "auto"], "built-bare"),
        ("renderer: embedded", ["--renderer", "none"], "bare"),
    ],
)
def test_option_overrides_config(qoslint, repository, config, arguments, name):
    repository.write({**OVERLAY, ".qoslint.yaml": config})
    result = qoslint("facts", *arguments)
    (cluster,) = json.loads(result.stdout)["clusters"]
    assert [pod["name"] for pod in cluster["pods"]] == [name]


@pytest.mark.parametrize(
    "command",
    [
        ["check", "--fail-on", "never"],
        ["facts"],
        ["rank"],
        ["explain", "bare"],
        ["simulate", "--format", "json"],
    ],
)
def test_every_command_that_renders_has_the_option(qoslint, repository, command):
    repository.write({**OVERLAY, ".qoslint.yaml": NODE})
    result = qoslint(*command, "--renderer", "none")
    assert result.returncode == 0
    assert "bare" in result.stdout
    assert "built-bare" not in result.stdout
    assert "not checked" in (result.stdout + result.stderr).lower()


def test_rejects_unknown_renderer(qoslint):
    result = qoslint("check", "--renderer", "docker")
    assert result.returncode == 2
    assert "'docker' is not one of 'auto', 'embedded', 'path', 'none'" in result.stderr


def test_missing_program_is_reported_at_render_target(qoslint, repository, tmp_path):
    repository.write(OVERLAY)
    result = qoslint(
        *("check", "--renderer", "path", "--format", "json"),
        env={"PATH": str(tmp_path)},
    )
    (finding,) = [
        entry for entry in json.loads(result.stdout)["findings"] if entry["rule"] == "QOS901"
    ]
    assert finding["at"]["file"] == "prod/kustomization.yaml"
    assert "Kustomize is not available" in finding["message"]


@pytest.mark.slow
@pytest.mark.parametrize(("chart", "release"), [("My_Chart", "my-chart"), ("a" * 60, "a" * 53)])
def test_default_release_name_is_valid_for_helm(repository, chart, release):
    repository.write(
        {
            "Chart.yaml": f"apiVersion: v2\nname: {chart}\nversion: 1.0.0\n",
            "templates/pod.yaml": POD.replace("bare", "'{{ .Release.Name }}'"),
        }
    )
    (cluster,) = repository.facts()["clusters"]
    assert [pod["name"] for pod in cluster["pods"]] == [release]
