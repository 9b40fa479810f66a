"""A new user follows "Getting started" and then "Protect a pod from eviction", in one repository.

The commands and settings come from qoslint's output, or else from the guides.
"""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from tests.programs import require_program, require_variable

pytestmark = pytest.mark.slow

DOCS = Path(__file__).parents[2] / "docs"
START = (DOCS / "index.md").read_text("utf-8")
PROTECT = (DOCS / "guides/explain.md").read_text("utf-8")
WORKLOAD = """
    apiVersion: apps/v1
    kind: %(kind)s
    metadata:
      name: {{ .Release.Name }}-%(name)s
    spec:
      selector: {matchLabels: {app: %(name)s}}
      template:
        metadata: {labels: {app: %(name)s}}
        spec:
          containers:
            - name: %(name)s
              image: registry.example/%(name)s:1
              resources: {{- toYaml .Values.%(name)s.resources | nindent 12 }}
    """.rstrip(" ")
EXPORTER = """\
            - name: exporter
              image: registry.example/exporter:1
              resources: {{- toYaml .Values.exporter.resources | nindent 12 }}
"""
CHART = {
    "chart/Chart.yaml": "apiVersion: v2\nname: ledger\nversion: 1.0.0\n",
    "chart/values.yaml": """
        web:
          resources: {}
        postgres:
          resources:
            requests: {cpu: 250m, memory: 1Gi}
            limits: {memory: 2Gi}
        exporter:
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 64Mi}
        """.rstrip(" "),
    "chart/values-prod.yaml": "host: books.example\n",
    "chart/values-staging.yaml": "host: staging.books.example\n",
    "chart/templates/web.yaml": WORKLOAD % {"kind": "Deployment", "name": "web"},
    "chart/templates/db.yaml": WORKLOAD % {"kind": "StatefulSet", "name": "postgres"} + EXPORTER,
    "chart/templates/migrate.yaml": """
        apiVersion: batch/v1
        kind: Job
        metadata:
          name: {{ .Release.Name }}-migrate
          annotations: {helm.sh/hook: post-install}
        spec:
          template:
            spec:
              restartPolicy: Never
              containers: [{name: migrate, image: registry.example/web:1}]
        """.rstrip(" "),
}
TOP = """\
NAMESPACE    POD                          NAME      CPU(cores)  MEMORY(bytes)
finance      books-web-6d8f7c9b54-2xk7p   web       120m        310Mi
finance      books-postgres-0             postgres  40m         700Mi
finance      books-postgres-0             exporter  2m          20Mi
kube-system  coredns-7db6d8ff4d-9xk2p     coredns   3m          20Mi
"""


@pytest.fixture
def shell(clone, tmp_path, monkeypatch):
    """Return a function that runs a command line, checks its status and returns its output."""
    programs = tmp_path / "bin"
    programs.mkdir()
    helm = Path(require_variable("QOSLINT_TEST_RENDERERS"), "helm-4")
    (programs / "helm").symlink_to(helm.resolve())
    (programs / "pre-commit").symlink_to(require_program("pre-commit"))
    for name, script in (
        ("qoslint", f'exec {shlex.quote(sys.executable)} -m qoslint "$@"'),
        ("kubectl", f"printf %s {shlex.quote(TOP)}"),  # The only stand-in: there is no cluster.
    ):
        (programs / name).write_text(f"#!/bin/sh\n{script}\n", "utf-8")
        (programs / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{programs}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.setenv("QOSLINT_RENDERER_PATH", str(programs))
    monkeypatch.setenv("PRE_COMMIT_HOME", str(tmp_path / "pre-commit"))

    def run(command, status=0):
        result = subprocess.run(
            ["sh", "-c", f"{command} 2>&1"], cwd=clone.directory, capture_output=True, check=False
        )
        output = result.stdout.decode()
        assert result.returncode == status, f"{command}\n{output}"
        return output

    return run


def find(pattern, text):
    match = re.search(pattern, text, re.MULTILINE)
    assert match, f"{pattern} is not in:\n{text}"
    return match[1]


def replace_in(file, pattern, replacement):
    text, count = re.subn(pattern, replacement, file.read_text("utf-8"), count=1)
    assert count, f"{pattern} is not in {file}"
    file.write_text(text, "utf-8")


def append(file, line):
    file.write_text(f"{file.read_text('utf-8')}{line}\n", "utf-8")


def test_both_guides_in_sequence(clone, shell):
    clone.commit(CHART)
    get_started(clone, shell)
    protect_database(clone, shell)


def get_started(clone, shell):
    config = clone.directory / ".qoslint.yaml"
    first = shell(find(r"^\$ (qoslint check --fetch)$", START))
    shell(find(r"run `(qoslint init[^`]*)`", first))

    shell(find(r"^ +(kubectl top .*)$", first))
    resize = find(r"^ +(qoslint check --usage .*)$", first)
    environment = find(r"`(prod: .*)`", shell(resize))
    assert "release: books, namespace: finance" in environment
    replace_in(config, r"prod: \{.*", environment)
    assert "1 container resized in 1 file" in shell(resize)

    output = shell(find(r"^\$ (qoslint check --write-baseline .*)$", START))
    append(config, find(r"add `(baseline: .*)` to", output))
    hook = find(r'title="\.pre-commit-config\.yaml"\n([^`]*)```', START)
    clone.write({".pre-commit-config.yaml": hook})
    shell(find(r"run `(pre-commit install)`", START))
    shell("rm top.txt && git add --all && git commit -m 'Add requests and qoslint'")
    assert clone.git("diff", "--name-only", "HEAD^").split() == [
        ".pre-commit-config.yaml",
        ".qoslint.yaml",
        "chart/values-prod.yaml",
        "qoslint-baseline.json",
    ]

    replace_in(clone.directory / "chart/values-prod.yaml", "Mi", "m")
    assert "error QOS701" in shell("git commit -am 'Make a typo'", status=1)
    clone.git("reset", "--hard")


def protect_database(clone, shell):
    config, values = clone.directory / ".qoslint.yaml", clone.directory / "chart/values-prod.yaml"
    append(config, find(r"^(nodes: .*)$", PROTECT))
    ranking = shell(find(r"`(qoslint rank)`", PROTECT))
    assert "migrate" not in ranking
    database = find(r"(finance/books-postgres)", ranking)

    explanation = shell(f"qoslint explain {database}")
    assert "limits.cpu" not in explanation
    edits = {}
    pattern = r"(\w+)\.resources\.(\w+)\.([\w-]+): (\S+)"
    for key, section, resource, value in re.findall(pattern, explanation):
        edits.setdefault(key, {}).setdefault(section, {})[resource] = value
    assert list(edits) == ["postgres", "exporter"]
    advice = explanation.partition("To protect it")[2]
    assert set(re.findall(r"\S+\.yaml", advice)) == {"chart/values-prod.yaml"}
    for key, resources in edits.items():
        amounts = str(resources).replace("'", "")
        append(values, f"{key}: {{resources: {amounts}}}")
    expectation = find(r"echo '(expect: .*)'", PROTECT)
    append(config, expectation.replace("shop, name: postgres", "finance, name: books-postgres"))
    assert "No findings" in shell("qoslint check")
    shell("git commit -am 'Protect the database'")

    replace_in(values, "memory: 2Gi", "memory: 1Gi")
    output = shell("git commit -am 'Save memory'", status=1)
    assert "error QOS401" in output
    assert "--> chart/values-prod.yaml:" in output
