"""Startup: avoiding slow imports, and rejecting unsupported platforms."""

import subprocess
import sys

import pytest

DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  selector: {matchLabels: {app: api}}
  template:
    metadata: {labels: {app: api}}
    spec:
      containers:
        - name: api
          image: registry.example/api:1
          args: ["--port", "8080"]
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
"""
UNNEEDED_MODULES = (
    *("importlib.metadata", "jsonschema", "requests", "rich.console", "sarif_om", "xml"),
    "wcmatch",
    *("qoslint.diff", "qoslint.git", "qoslint.reports.html", "qoslint.usage.snapshot"),
    *(
        "qoslint.reports.explain.document",
        "qoslint.reports.rank.document",
        "qoslint.reports.simulate.document",
    ),
    *("qoslint.remote.download", "qoslint.gitops.flux", "qoslint.renderers.helm.rendering"),
    *("qoslint.renderers.kustomize.build", "qoslint.core.system.process"),
    *("qoslint.usage.readers.loader", "qoslint.cluster.nodes.live_nodes", "statistics"),
    *("qoslint.eviction.bounds", "qoslint.analysis.scheduling", "qoslint.source.syntax.comments"),
    *("qoslint.analysis.budgets.claims", "qoslint.analysis.budgets.balances"),
)
"""If one of these appears, `python -X importtime -m qoslint check` shows what imports it."""
SCRIPT = f"""
import sys
from qoslint.cli.main import main
try:
    main()
except SystemExit as end:
    assert end.code == 0, end.code
sys.exit(" ".join({{*{UNNEEDED_MODULES}}} & {{*sys.modules}}) or 0)
"""


@pytest.mark.slow
def test_plain_check_avoids_slow_imports(repository):
    root = repository.write({"app.yaml": DEPLOYMENT}).root
    command = [sys.executable, "-c", SCRIPT, "check", "."]
    result = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr) == (0, "")
    assert "1 Burstable" in result.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "module"),
    [("check", "qoslint.renderers.helm.rendering"), ("rank", "qoslint.checks")],
)
def test_nodes_add_no_slow_import(repository, command, module):
    config = "nodes: [{name: a, maxCount: 2, capacity: {cpu: 4, memory: 8Gi}}]"
    root = repository.write({"app.yaml": DEPLOYMENT, ".qoslint.yaml": config}).root
    arguments = [sys.executable, "-X", "importtime", "-m", "qoslint", command]
    result = subprocess.run(arguments, cwd=root, capture_output=True, text=True, check=True)
    assert "qoslint.eviction.population\n" in result.stderr
    assert f" {module}" not in result.stderr


HOOK_SCRIPT = """
import sys
from qoslint.__main__ import run
run()
sys.exit(" ".join({"click", "ruamel.yaml", "qoslint.cli", "qoslint.project"} & {*sys.modules}) or 0)
"""


@pytest.mark.slow
def test_commit_without_a_relevant_file_imports_only_what_asks_git(repository):
    repository.write({"app.yaml": DEPLOYMENT}).commit()
    root = repository.write({"main.go": "package main"}).root
    subprocess.run(["git", "add", "main.go"], cwd=root, check=True)
    command = [sys.executable, "-c", HOOK_SCRIPT, "check", "--staged", "--fetch", "--quiet"]
    result = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr) == (0, "")


WINDOWS_SCRIPT = """
import os, sys
for name in ("O_DIRECTORY", "O_NOFOLLOW", "O_NONBLOCK", "O_CLOEXEC", "fork", "killpg"):
    delattr(os, name)
sys.modules.update(resource=None, fcntl=None)
from qoslint.cli.main import main
os.name = "nt"
main()
"""


@pytest.mark.parametrize(
    ("arguments", "variables", "status"),
    [
        ("check", {}, 2),
        ("check --staged --fetch --fail-on warning", {}, 0),
        ("check --staged", {"CI": "true"}, 2),
        ("diff --staged", {}, 2),
    ],
)
def test_only_the_hook_outside_ci_passes_on_windows(arguments, variables, status):
    command = [sys.executable, "-c", WINDOWS_SCRIPT, *arguments.split()]
    result = subprocess.run(command, env=variables, capture_output=True, text=True, check=False)
    assert result.returncode == status
    [message] = result.stderr.splitlines()
    assert "WSL" in message


INTERRUPTED_IMPORT = """
import runpy, signal, sys
signal.signal(signal.SIGINT, signal.default_int_handler)
def interrupt(event, arguments):
    if event == "import" and arguments[0] == {module!r}:
        signal.raise_signal(signal.SIGINT)
sys.addaudithook(interrupt)
runpy.run_module("qoslint", run_name="__main__")
"""


@pytest.mark.parametrize("module", ["click", "qoslint.project"])
def test_interrupt_during_imports_prints_no_traceback(module):
    command = [sys.executable, "-c", INTERRUPTED_IMPORT.format(module=module), "check", "--help"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (result.returncode, result.stderr.strip()) == (130, "")
