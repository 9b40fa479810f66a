"""Untrusted names must not become logging commands of a CI service."""

import json
import re

import pytest

from qoslint.cli.output import print_text
from qoslint.cli.streams import print_stderr
from qoslint.core.escaping import escape_ci_commands

HOSTILE_NAME = "##vso[task.setvariable variable=A]1"
CONFIG = f"""\
clusters:
  - name: prod
    paths: [.]
    complete: true
    nodes: [{{name: "{HOSTILE_NAME}", capacity: {{cpu: 4, memory: 16Gi}}}}]
"""
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: api}
spec:
  containers: [{name: app, image: x, resources: {requests: {memory: 1Gi}}}]
"""
CI_COMMAND = re.compile(r"(?m)^\s*::|##(?:vso|teamcity)?\[")


@pytest.fixture
def run_hostile(qoslint, tmp_path):
    (tmp_path / ".qoslint.yaml").write_text(CONFIG, "utf-8")
    (tmp_path / f"{HOSTILE_NAME}.yaml").write_text(POD, "utf-8")
    (tmp_path / f"{HOSTILE_NAME}-broken.yaml").write_text("kind: Pod\nspec: [", "utf-8")
    return qoslint


@pytest.mark.parametrize(
    "arguments",
    [
        ("rank", "."),
        ("nodes", "."),
        ("explain", "default/api", "."),
        ("simulate", ".", "--node", HOSTILE_NAME),
        ("doctor", "."),
        ("explain", HOSTILE_NAME, "."),
        ("check", ".", "--format", HOSTILE_NAME),
        ("check", ".", "--output-file", f"{HOSTILE_NAME}/none"),
        (HOSTILE_NAME,),
    ],
)
def test_output_contains_no_ci_commands(run_hostile, arguments):
    result = run_hostile(*arguments)
    printed = result.stdout + result.stderr
    assert CI_COMMAND.search(printed) is None
    assert "Traceback" not in printed


@pytest.mark.parametrize("command", ["rank", "nodes", "explain", "simulate"])
def test_escaped_name_remains_readable(run_hostile, command):
    arguments = {"explain": ["default/api", "-v"], "simulate": ["--node", HOSTILE_NAME]}.get(
        command, []
    )
    result = run_hostile(command, *arguments, ".")
    assert escape_ci_commands(HOSTILE_NAME)[:12] in result.stdout


def test_json_keeps_name_unchanged(run_hostile):
    [node] = json.loads(run_hostile("nodes", ".", "--format", "json").stdout)["nodes"]
    assert node["name"] == HOSTILE_NAME


def test_indented_ci_command_is_escaped(capfdbinary):
    print_text("first\n  ::error::text\n")
    assert capfdbinary.readouterr().out == b"first\n  : :error::text\n"


def test_wrapping_on_a_terminal_creates_no_command(capsys, monkeypatch):
    monkeypatch.setattr("sys.stderr.isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "20")
    print_stderr("one two three four ::error::five")
    assert capsys.readouterr().err == "one two three four\n  : :error::five\n"
