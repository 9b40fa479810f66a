"""Each module can be imported, and each command runs. `.ci/run` tries this with every Python."""

import importlib
import pkgutil
import shutil
from pathlib import Path

import pytest

import qoslint as package
from qoslint.cli.main import cli
from qoslint.reports.check.registry import FORMATS

EXAMPLES = Path(__file__).parents[2] / "examples"
PAGE = """\
---
{summary: No requests., severity: note, confidence: likely, in: default, since: 0.1.0,
 check: best_effort_pod}
---
## Examples

### No requests

```yaml
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - {name: web, image: web} # ~ ACME001, QOS103
```
"""
RUNS = [
    *((f"check --format={name}", 1, "QOS701") for name in FORMATS),
    ("check --since=HEAD", 0, "No pods were checked"),
    ("cache", 0, "qoslint"),
    ("clusters", 0, "CLUSTER"),
    ("completion bash", 0, "complete"),
    ("diff HEAD", 0, "No "),
    ("doctor", 0, "no problems found"),
    ("explain QOS803", 0, "How to fix"),
    ("facts", 0, '"clusters"'),
    ("fetch", 0, "No remote sources"),
    ("init", 0, "kubernetes:"),
    ("nodes", 0, "memory"),
    ("pods", 0, "Burstable"),
    ("rank", 0, "WORKLOAD"),
    ("report", 0, ".html"),
    ("rules", 0, "QOS803"),
    ("simulate", 0, "On node small"),
    ("snapshot", 2, "kubectl"),
    ("test pages", 0, "1 example, 0 failed"),
]
"""A command line for examples/shop, its exit status, and a text that it prints."""


def test_every_module_can_be_imported():
    names = [module.name for module in pkgutil.walk_packages(package.__path__, "qoslint.")]
    assert "qoslint.gate.check" in names
    for name in names:
        importlib.import_module(name)


def test_every_command_has_a_run():
    assert {line.split()[0] for line, *_ in RUNS} == set(cli.list_commands(None))


@pytest.mark.parametrize(("line", "status", "text"), RUNS, ids=[line for line, *_ in RUNS])
def test_command_runs(qoslint, repository, line, status, text):
    shutil.copytree(EXAMPLES / "shop", repository.root, dirs_exist_ok=True)
    repository.write_file("pages/ACME001-no-requests.md", PAGE)
    repository.commit()
    result = qoslint(*line.split())
    assert (result.returncode, text in result.stdout + result.stderr) == (status, True), result
