"""End-to-end tests of the plugin in `examples/`, installed with pip."""

import csv
import importlib.util
import io
import os
import shutil
import site
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import pytest

import qoslint
from tests.cli.commands.builders import PASSING_EXAMPLE, make_page

pytestmark = pytest.mark.slow

ROOT = Path(qoslint.__file__).parent.parent
EXAMPLE = Path(__file__).parents[2] / "examples" / "plugin"

APPS = """\
apiVersion: acme.example/v1
kind: WebApp
metadata: {name: shop}
spec:
  size: 3
  pod:
    metadata: {labels: {acme.example/tier: critical}}
    spec:
      containers:
        - name: shop
          image: acme.example/shop:1
          resources:
            requests: {memory: 64Mi}
---
apiVersion: v1
kind: Pod
metadata: {name: till, labels: {acme.example/tier: critical}}
spec:
  containers:
    - {name: till, image: "acme.example/till:1", resources: {limits: {cpu: 1, memory: 1Mi}}}
"""


@pytest.fixture(scope="module")
def venv_python(tmp_path_factory):
    """Create a virtual environment with the current packages and the example plugin."""
    directory = tmp_path_factory.mktemp("environment")
    venv.create(directory, symlinks=True)
    python = directory / "bin" / "python"
    # The embedded kubectl is found in the scripts directory of the running interpreter.
    python.with_name("kubectl").symlink_to(Path(sysconfig.get_path("scripts"), "kubectl"))
    purelib = sysconfig.get_path("purelib", vars={"base": directory, "platbase": directory})
    shared = [str(ROOT), *site.getsitepackages()]
    Path(purelib, "shared.pth").write_text(
        "".join(f"import site; site.addsitedir({path!r})\n" for path in shared), "utf-8"
    )
    source = directory / "source"
    shutil.copytree(EXAMPLE, source)
    # pip downloads the build backend unless it is already installed.
    isolation = ["--no-build-isolation"] if importlib.util.find_spec("hatchling") else []
    pip = [sys.executable, "-m", "pip", "--python", python, "--disable-pip-version-check"]
    command = [*pip, "install", "-q", "--no-deps", *isolation, source]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    shutil.rmtree(source)
    return python


@pytest.fixture
def run(venv_python, repository):
    repository.write({"app.yaml": APPS})
    variables = {key: value for key, value in os.environ.items() if key != "PYTHONPATH"}

    def run(*arguments):
        return subprocess.run(
            [venv_python, "-m", "qoslint", *arguments],
            cwd=repository.root,
            env=variables,
            capture_output=True,
            text=True,
            check=False,
        )

    return run


def test_venv_uses_qoslint_under_test(venv_python):
    code = "import qoslint, acme_qoslint; print(qoslint.__file__, acme_qoslint.__file__, sep='\\n')"
    result = subprocess.run([venv_python, "-c", code], capture_output=True, text=True, check=True)
    package, plugin = result.stdout.splitlines()
    assert Path(package).samefile(qoslint.__file__)
    assert not Path(plugin).is_relative_to(EXAMPLE)


def test_plugin_rules_report_in_plugin_format(run):
    result = run("check", "--format", "csv")
    assert (result.returncode, result.stderr) == (1, "")
    header, *rows = csv.reader(io.StringIO(result.stdout))
    assert header == ["file", "line", "severity", "rule", "message"]
    # Line 12 is in a workload kind that only the plugin defines.
    assert ["app.yaml", "12", "error", "ACME101"] in [row[:4] for row in rows]
    assert ["app.yaml", "20", "warning", "ACME102"] in [row[:4] for row in rows]


def test_plugin_format_combines_with_other_outputs(run, repository):
    result = run("check", "--output", "csv:found.csv", "--output", "text:-")
    assert (
        "WebApp default/shop is labeled critical but can exceed its memory request" in result.stdout
    )
    assert (repository.root / "found.csv").read_text("utf-8").count("\n") > 2


def test_plugin_rules_are_configurable(run, repository):
    repository.write(
        {
            ".qoslint.yaml": """\
            rules:
              select: [ACME]
              severity: {ACME101: note}
              options: {ACME102: {floor: 1Mi}}
            """
        }
    )
    result = run("check", "--format", "csv")
    assert result.returncode == 0
    assert [row[2:4] for row in csv.reader(io.StringIO(result.stdout))][1:] == [["note", "ACME101"]]


def test_config_can_use_plugin_node_profile(run, repository):
    repository.write({".qoslint.yaml": "nodes: [acme/large]\n"})
    assert "acme/large" in run("check", "-v").stdout
    repository.write({".qoslint.yaml": "nodes: [acme/larg]\n"})
    assert ", did you mean 'acme/large'?" in run("check").stderr


def test_facts_include_plugin_kind(run):
    assert '"kind": "WebApp"' in run("facts").stdout


def test_plugin_rule_examples_pass(run):
    result = run("test", EXAMPLE / "acme_qoslint/rules", "--package", "acme_qoslint.checks")
    assert (result.returncode, result.stderr) == (0, "")
    assert "FAILED" not in result.stdout


def test_plugin_rules_do_not_affect_examples_of_another_pack(run, repository):
    example = PASSING_EXAMPLE.replace("ACME101", "DEMO101").replace(
        "  name: bare\n", "  name: bare\n  labels: {acme.example/tier: critical}\n"
    )
    repository.write(
        {
            "pack/DEMO101-bare.md": make_page(example),
            "bare.yaml": example.split("```")[1].removeprefix("yaml"),
        }
    )
    assert "ACME101" in run("check", "bare.yaml").stdout
    result = run("test", "pack")
    assert (result.returncode, result.stderr) == (0, "")
