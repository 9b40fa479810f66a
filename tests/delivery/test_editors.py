"""The recipes for editors in the guide to `check`, one of them in a real Neovim."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.programs import require_program

GUIDE = (Path(__file__).parents[2] / "docs/reference/findings.md").read_text("utf-8")
PODS = """\
apiVersion: v1
kind: Pod
metadata: {name: tiny}
spec:
  containers:
    - name: app
      image: app:1
      resources:
        requests: {cpu: 100m, memory: 500m}
---
apiVersion: v1
kind: Pod
metadata: {name: unsized}
spec:
  containers:
    - name: app
      image: app:1
"""
JOB = """\
apiVersion: batch/v1
kind: Job
metadata: {name: once}
spec:
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: app
          image: app:1
"""
FINDINGS = [
    ("my apps/job.yaml", 9, 11, "note", "QOS103"),
    ("my apps/pods.yaml", 9, 39, "error", "QOS701"),
    ("my apps/pods.yaml", 16, 7, "warning", "QOS103"),
]
SAVE_QUICKFIX_LIST = """
local entries = vim.fn.getqflist()
for _, entry in ipairs(entries) do
  entry.file = vim.api.nvim_buf_get_name(entry.bufnr)
end
vim.fn.writefile({ vim.fn.json_encode(entries) }, vim.env.HOME .. "/quickfix.json")
"""


def read_recipe(title):
    return re.search(rf'(?s)title="{title}"\n(.*?)\n```', GUIDE)[1]


@pytest.fixture
def project(tmp_path):
    root = tmp_path.resolve() / "project"
    (root / "my apps").mkdir(parents=True)
    (root / "my apps/pods.yaml").write_text(PODS)
    (root / "my apps/job.yaml").write_text(JOB)
    subprocess.run(["git", "init", "-q"], cwd=root, check=True)
    return root


@pytest.fixture
def run_neovim(tmp_path):
    """Return a function that runs a command, and gives the quickfix list and the messages."""
    neovim = require_program("nvim")
    home = tmp_path / "neovim"
    home.mkdir()
    (home / "init.lua").write_text(read_recipe("init.lua"))
    (home / "save.lua").write_text(SAVE_QUICKFIX_LIST)
    search_path = os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"]))

    def run(command, directory):
        commands = ["-c", command, "-c", f"luafile {home}/save.lua", "-c", "qall!"]
        result = subprocess.run(
            [neovim, "--headless", "-n", "-i", "NONE", "-u", home / "init.lua", *commands],
            cwd=directory,
            env=os.environ | {"HOME": str(home), "PATH": search_path},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=True,
        )
        return json.loads((home / "quickfix.json").read_text("utf-8")), result.stderr

    return run


@pytest.mark.slow
@pytest.mark.parametrize(
    ("directory", "command", "findings"),
    [(".", "Qoslint", FINDINGS), ("my apps", "edit pods.yaml | Qoslint %", FINDINGS[1:])],
)
def test_neovim_lists_each_finding(run_neovim, project, directory, command, findings):
    entries, _ = run_neovim(command, project / directory)
    assert [
        (entry["file"], entry["lnum"], entry["col"], entry["type"], entry["text"].split()[0])
        for entry in entries
    ] == [
        (str(project / file), line, column, severity[0], rule)
        for file, line, column, severity, rule in findings
    ]


@pytest.mark.slow
def test_neovim_shows_why_qoslint_could_not_run(run_neovim, project):
    entries, _ = run_neovim("Qoslint missing.yaml", project)
    assert "missing.yaml" in entries[0]["text"]
    assert not any(entry["valid"] for entry in entries)


@pytest.mark.slow
def test_neovim_asks_for_a_repository(run_neovim, tmp_path):
    entries, messages = run_neovim("Qoslint", tmp_path)
    assert entries == []
    assert "in a Git repository" in messages


def test_pattern_reads_each_finding(project):
    output = CliRunner().invoke(cli, ["check", str(project), "--format", "concise"]).stdout
    assert [
        (file, int(line), int(column), severity, rule)
        for file, line, column, severity, rule, _ in re.findall(
            read_recipe("pattern"), output, re.MULTILINE
        )
    ] == FINDINGS
