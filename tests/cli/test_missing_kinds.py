"""A template or command that prints an object without a `kind` is listed as not checked."""

import json
import subprocess
from pathlib import Path

import pytest

from tests.cli.builders import CONFIG, GOOD, LIMITS
from tests.programs import require_variable

TEMPLATE = "web/templates/object.yaml"
OTHER_POD = GOOD.replace("extra", "other")
CHART = {
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "web/templates/other.yaml": OTHER_POD,
}
PRIORITY_CLASS = json.dumps(
    {
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": "PriorityClass",
        "metadata": {"name": "high"},
        "value": 1,
    }
)
MESSAGE = "renders a document without a `kind`"
MISTAKES = {
    "deleted": (GOOD, "kind: Pod\n", ""),
    "empty": (GOOD, "kind: Pod", "kind:"),
    "misspelled": (GOOD, "kind:", "Kind:"),
    "space before the first key": (f"# The server.\n{GOOD}", "apiVersion", " apiVersion"),
    "without apiVersion too": (GOOD, "apiVersion: v1\nkind: Pod\n", ""),
    "LimitRange after a pod": (f"{GOOD}---\n{LIMITS % '4Gi'}", "kind: LimitRange\n", ""),
    "JSON without requests": (PRIORITY_CLASS, "kind", "Kind"),
}
PROGRAMS = [pytest.param(name, marks=pytest.mark.slow) for name in ("helm-3", "helm-4")]


@pytest.fixture(params=["embedded", *PROGRAMS])
def check(request, qoslint, tmp_path_factory, monkeypatch):
    """Return a function that runs `qoslint check`, for each Helm renderer."""
    renderer = "embedded"
    if request.param != "embedded":
        renderer, programs = "path", tmp_path_factory.mktemp("bin")
        helm = Path(require_variable("QOSLINT_TEST_RENDERERS"), request.param)
        (programs / "helm").symlink_to(helm.resolve())
        monkeypatch.setenv("QOSLINT_RENDERER_PATH", str(programs))
    return lambda *options: qoslint("check", f"--renderer={renderer}", *options)


@pytest.mark.parametrize("mistake", MISTAKES)
def test_hook_lists_the_template_and_passes(repository, check, mistake):
    text, old, new = MISTAKES[mistake]
    repository.write({**CHART, TEMPLATE: text}).commit()
    repository.write({TEMPLATE: text.replace(old, new)})
    subprocess.run(["git", "add", "-A"], cwd=repository.root, check=True)

    cold = check("--staged", "--quiet")
    warm = check("--staged", "--quiet")

    assert (cold.returncode, warm.returncode) == (0, 0)
    assert f"Not checked: {TEMPLATE}" in cold.stdout
    assert MESSAGE in cold.stdout
    assert warm.stdout == cold.stdout
    assert check("--staged", "--require-complete").returncode == 1
    assert check("--require-complete").returncode == 1
    repository.write({TEMPLATE: text})
    assert check("--require-complete").returncode == 0


@pytest.mark.parametrize(
    "text",
    ["# apiVersion: v1\n# kind: Pod\n", GOOD.replace("kind:", '"kind":'), f" {GOOD}"],
    ids=["commented out", "quoted key", "space that Helm trims"],
)
def test_output_that_helm_can_install_is_not_listed(repository, check, text):
    repository.write(CHART).write_file(TEMPLATE, text)
    result = check("--require-complete")
    assert result.returncode == 0, result.stdout


def test_template_is_not_listed_while_a_dependency_is_missing(repository, check):
    dependency = "dependencies: [{name: db, version: 1.0.0, repository: 'https://charts.example'}]"
    files = {
        "web/Chart.yaml": CHART["web/Chart.yaml"] + dependency,
        TEMPLATE: GOOD.replace("Pod", "{{ (.Values.db).kind }}"),
    }
    repository.write(CHART | files)
    output = check().stdout
    assert "not downloaded" in output
    assert MESSAGE not in output

    repository.write({"web/charts/db/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}"})
    assert MESSAGE in check().stdout


def test_command_is_listed_until_its_object_has_a_kind(repository, qoslint):
    pods = f"{GOOD}---\n{OTHER_POD}"
    setting = "commands: [{run: [cat, pods.txt], file: pods.txt}]"
    repository.write({CONFIG: setting, "pods.txt": pods.replace("kind:", "Kind:", 1)}).commit()

    result = qoslint("check", "--allow-exec")

    assert result.returncode == 0
    assert MESSAGE in result.stdout
    assert qoslint("check", "--allow-exec", "--require-complete").returncode == 1
    repository.write({"pods.txt": pods})
    assert qoslint("check", "--allow-exec", "--require-complete").returncode == 0
