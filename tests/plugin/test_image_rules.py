"""A rule that reads images is not skipped for an image update, whatever else it reads."""

import subprocess

import pytest

from qoslint.reports.check.registry import FORMATS
from tests.cli.conftest import run_in_process
from tests.project import builders

PAGE = """\
---
summary: An image is banned.
severity: error
confidence: certain
in: default
since: 0.1.0
---
# Banned image
"""
CHECK = """\
from qoslint.plugin import Problem

def {kind}(subject):
    for evaluated in {workloads}:
        if evaluated.effective.pod.containers[0].image == "app:banned":
            yield Problem(evaluated.field_ref(("containers", 0, "image")), "The image is banned.")
"""
WORKLOADS = {
    "check_priorities": "subject.workloads",
    "check_cluster": "subject.workloads",
    "check_repository": "(item for cluster in subject for item in cluster.workloads)",
    "check_usage": "[subject.evaluated]",
}


@pytest.fixture
def check_banned_image(installation, repository):
    """Return a function that stages the banned image, and yields the hook's run in each format."""

    def check(kind, description, formats):
        code = CHECK.format(kind=kind, workloads=WORKLOADS[kind])
        files = {"ACME001-banned-image.md": PAGE, "__init__.py": "", "banned_image.py": code}
        installation.add_rule_pack(files)
        web = builders.tagged_deployment("plain", "app:v1")
        repository.write(builders.DESCRIPTIONS[description] | {"web.yaml": web}).commit()
        repository.write({"web.yaml": web.replace("app:v1", "app:banned")})
        subprocess.run(["git", "add", "--all"], cwd=repository.root, check=True)
        for name in formats:
            yield run_in_process("check", "--staged", f"--format={name}", cwd=repository.root)

    return check


def test_rule_of_a_cluster_fails_the_hook_in_every_format(check_banned_image):
    for result in check_banned_image("check_cluster", "nodes", FORMATS):
        assert (result.returncode, "The image is banned." in result.stdout) == (1, True)


@pytest.mark.parametrize(
    ("kind", "description"),
    [
        ("check_cluster", "complete"),
        ("check_cluster", "snapshot"),
        ("check_priorities", "nodes"),
        ("check_repository", "nodes"),
        ("check_usage", "snapshot"),
    ],
)
def test_rule_of_any_kind_fails_the_hook(check_banned_image, kind, description):
    [result] = check_banned_image(kind, description, ["text"])
    assert (result.returncode, "The image is banned." in result.stdout) == (1, True)
