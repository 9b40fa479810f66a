"""The script that compares two versions on public repositories."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.conftest import Repository
from tests.scenarios.inputs.builders import sized_pod

SCRIPT = Path(__file__).parents[2] / "bench" / "ecosystem.py"
REJECTED = {"rule": "QOS213", "path": "b.yaml", "verdict": "true"}

pytestmark = pytest.mark.slow


@pytest.fixture
def compare(tmp_path, monkeypatch):
    """Return a function that runs the script on two pods. The old version sees only pod a."""
    upstream = Repository(tmp_path / "acme" / "web")
    upstream.write(
        {"a.yaml": sized_pod("a"), "b.yaml": sized_pod("b", spec="restartPolicy: Maybe")}
    ).commit()
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=upstream.root, text=True)
    monkeypatch.setenv("GIT_CONFIG_COUNT", "1")
    monkeypatch.setenv("GIT_CONFIG_KEY_0", f"url.{tmp_path.as_uri()}/.insteadOf")
    monkeypatch.setenv("GIT_CONFIG_VALUE_0", "https://github.com/")
    for name, options in {"old": "--exclude b.yaml", "new": ""}.items():
        (tmp_path / name).write_text(f'#!/bin/sh\n"{sys.executable}" -m qoslint "$@" {options}\n')
        (tmp_path / name).chmod(0o755)

    def run(**recorded):
        entry = {"repo": "acme/web", "commit": commit.strip(), **recorded}
        (tmp_path / "list.json").write_text(json.dumps([entry]))
        command = [sys.executable, SCRIPT, "old", "new", "--clones=clones", "--list=list.json"]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    return run


def test_new_error_fails_until_it_has_a_verdict(compare):
    lost = {"rule": "QOS201", "path": "a.yaml", "verdict": "true"}
    result = compare(clusters={"default": 2}, errors=[lost])
    assert result.returncode == 1
    for line in (
        "exit status 0 -> 1",
        "+ error QOS213 b.yaml:6",
        "+ pod default Pod shop/b",
        "without a verdict: QOS213 b.yaml",
        "lost: QOS201 a.yaml",
    ):
        assert line in result.stdout
    assert compare(clusters={"default": 2}, errors=[REJECTED]).returncode == 0
    assert compare(clusters=None, errors=[REJECTED]).returncode == 0


@pytest.mark.parametrize(
    ("recorded", "expected"),
    [
        ({"clusters": {"default": 1}}, ["default is 2, not 1"]),
        ({"clusters": {"prod": 2}}, ["default is 2, not 0", "prod is 0, not 2"]),
        ({}, ["default is 2, not 0"]),
    ],
    ids=["another number", "another name", "nothing recorded"],
)
def test_pods_that_differ_from_the_record_fail(compare, recorded, expected):
    result = compare(errors=[REJECTED], **recorded)
    assert result.returncode == 1
    assert re.findall(r"other clusters: the number of pods in (.*)", result.stdout) == expected
    assert "other clusters: 1\n" in result.stdout
