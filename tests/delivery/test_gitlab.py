"""The guide's GitLab job, and the advice for a missing revision, in checkouts like those of CI."""

import json
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from qoslint.cli.main import cli, run_command
from qoslint.source.document import load_yaml

pytestmark = pytest.mark.slow

GUIDE = (Path(__file__).parents[2] / "docs/guides/ci.md").read_text("utf-8")
REJECTED = """
    apiVersion: v1
    kind: Pod
    metadata: {name: %s, namespace: shop}
    spec:
      containers:
        - {name: app, image: app, resources: {requests: {memory: 2Gi}, limits: {memory: 1Gi}}}
    """


@pytest.fixture
def commits(clone):
    """Create a merge request that adds and ignores an error, while main gains another one."""
    clone.commit({"old.yaml": REJECTED % "old"})
    base = clone.commit({"README.md": "The base."})
    clone.git("switch", "--quiet", "--create", "feature")
    clone.commit({"new.yaml": REJECTED % "new"})
    head = clone.commit({".qoslint.yaml": "rules: {severity: {QOS201: warning}}"})
    clone.git("switch", "--quiet", "main")
    target = clone.commit({"late.yaml": REJECTED % "late"})
    clone.git("tag", "--annotate", "--message=A release.", "v1")
    clone.git("switch", "--quiet", "--detach")
    clone.git("merge", "--quiet", "--no-edit", "feature")
    return SimpleNamespace(base=base, head=head, target=target, merge=clone.git("rev-parse", "@"))


def run_shell(script, directory, **variables):
    qoslint = f'qoslint() {{ {shlex.quote(sys.executable)} -m qoslint "$@"; }}'
    return subprocess.run(
        ["bash", "-ec", f"{qoslint}\n{script}"],
        cwd=directory,
        env={**os.environ, **variables},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        check=False,
    )


def check_out_pipeline(clone, commit, directory, options=""):
    """Fetch only the ref of the pipeline and detach HEAD, as GitLab Runner does."""
    clone.git("update-ref", "refs/pipelines/1", commit)
    script = f"""
        git init --quiet
        git remote add origin {clone.directory.as_uri()}
        git fetch --quiet --no-tags {options} origin +refs/pipelines/1:refs/pipelines/1
        git checkout --quiet {commit}
        """
    directory.mkdir()
    run_shell(script, directory).check_returncode()
    return directory


def list_rejected_pods(text):
    return set(re.findall(r"QOS201.*?shop/(\w+)", text, re.DOTALL))


@pytest.mark.parametrize(
    ("commit", "variables", "failing", "in_widget"),
    [
        ("head", {"DIFF_BASE_SHA": "base"}, {"new"}, {"old", "new"}),
        (
            "merge",
            {"DIFF_BASE_SHA": "base", "TARGET_BRANCH_SHA": "target"},
            {"new"},
            {"old", "new", "late"},
        ),
        ("target", {}, {"old", "late"}, {"old", "late"}),
    ],
    ids=["merge request", "merged result", "default branch"],
)
def test_job_of_the_guide(clone, commits, tmp_path, commit, variables, failing, in_widget):
    (text,) = re.findall(r"```yaml\n(qoslint:\n.*?)```", GUIDE, re.DOTALL)
    job = load_yaml(text)["qoslint"]
    assert job["variables"] == {"GIT_DEPTH": "0"}
    build = check_out_pipeline(clone, getattr(commits, commit), tmp_path / "build")
    environment = {f"CI_MERGE_REQUEST_{key}": getattr(commits, at) for key, at in variables.items()}
    result = run_shell("\n".join(job["script"]), build, **environment)
    assert (result.returncode, list_rejected_pods(result.stdout)) == (1, failing), result.stdout
    run_shell("\n".join(job["after_script"]), build, **environment).check_returncode()
    issues = json.loads((build / job["artifacts"]["reports"]["codequality"]).read_text("utf-8"))
    assert list_rejected_pods("\n".join(issue["description"] for issue in issues)) == in_widget


@pytest.mark.parametrize(
    ("revision", "options"),
    [
        ("origin/main", ""),
        ("origin/main", "--depth=1"),
        ("origin/main~1", "--depth=1"),
        ("main", "--depth=1"),
        ("v1", "--depth=1"),
        ("HEAD~2", "--depth=1"),
        ("{}", "--depth=1"),
        ("{:.8}", ""),
    ],
)
def test_advice_for_a_missing_revision_works(
    clone, commits, tmp_path, monkeypatch, capsys, revision, options
):
    build = check_out_pipeline(clone, commits.head, tmp_path / "build", options)
    # As in a single-branch clone, Git does not store other branches unless it is told where.
    run_shell("git remote set-branches origin feature", build).check_returncode()
    name = revision.format(commits.target)
    monkeypatch.chdir(build)
    check = ["check", "--since", name, "--config-from", name]
    assert run_command(check, cli) == 2
    commands = re.findall(r"`(git fetch .*?)`", capsys.readouterr().err)
    run_shell(commands[-1 if revision == "v1" else 0], build).check_returncode()
    assert run_command(check, cli) == 1
    assert list_rejected_pods(capsys.readouterr().out) == {"new"}
