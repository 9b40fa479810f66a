"""Tests for `qoslint rank` with disk and inode signals."""

import json

import pytest

from tests.cli.builders import RANKING_CONFIG

PODS = """\
apiVersion: v1
kind: Pod
metadata: {name: a}
spec:
  containers: [{name: app, image: i}]
---
apiVersion: v1
kind: Pod
metadata: {name: b}
spec:
  containers: [{name: app, image: i, resources: {requests: {ephemeral-storage: 1Gi}}}]
"""


@pytest.fixture
def run_rank(qoslint, tmp_path):
    def run(*arguments, config=RANKING_CONFIG, usage=""):
        (tmp_path / ".qoslint.yaml").write_text(config, "utf-8")
        (tmp_path / "all.yaml").write_text(PODS, "utf-8")
        (tmp_path / "usage.txt").write_text(usage, "utf-8")
        return qoslint("rank", ".", *arguments)

    return run


def make_config(filesystems, capacity, daemons=""):
    return RANKING_CONFIG.replace(
        "capacity: {memory: 4Gi}, daemons: {memory: 512Mi}",
        f"filesystems: {filesystems}, capacity: {{memory: 4Gi, {capacity}}}"
        + (f", daemons: {{{daemons}}}" if daemons else ""),
    )


@pytest.mark.parametrize(
    ("filesystems", "signal", "limits"),
    [
        ("nodefs", "nodefs.inodesFree", {"min": "861", "max": "910"}),
        ("nodefs", "imagefs.available", None),
        ("imagefs", "imagefs.inodesFree", {"min": "1701", "max": "1800"}),
        ("imagefs", "containerfs.inodesFree", {"min": "1701", "max": "1800"}),
        ("split", "containerfs.inodesFree", {"min": "861", "max": "910"}),
    ],
)
def test_feasible_ranks_need_filesystem_capacity(run_rank, filesystems, signal, limits):
    has_imagefs = filesystems != "nodefs"
    config = make_config(
        filesystems,
        "inodes: 1k" + ", imagefs-inodes: 2k" * has_imagefs,
        "inodes: 90" + ", imagefs-inodes: 200" * has_imagefs,
    )
    result = run_rank("--signal", signal, "--format", "json", config=config)
    (ranking,) = json.loads(result.stdout)["rankings"]
    actual = ranking["limits"] and {end: ranking["limits"][end] for end in ("min", "max")}
    assert actual == limits
    assert (ranking["capacity"]["quantity"] is None) == (limits is None)


def test_names_missing_capacity(run_rank):
    text = run_rank("-v", "--signal", "imagefs.inodesFree").stdout
    assert "can use is unknown. Set capacity.inodes" in text
    assert "9223372036854775807" not in text


def test_split_imagefs_ranks_small_requests_first(run_rank):
    config = make_config("split", "imagefs: 10Gi")
    result = run_rank("-v", "--signal", "imagefs.available", config=config)
    rows = [line.split() for line in result.stdout.splitlines() if "default/" in line]
    assert [row[:2] for row in rows[:2]] == [["1", "default/a"], ["2", "default/b"]]
    assert [row[2:4] for row in rows[2:4]] == [["1", "1"], ["2", "2"]]  # RANGE and FEASIBLE
    assert "Every pod's usage is 0 for this signal." in result.stdout
    assert "The kubelet deletes unused images before it evicts pods." in (result.stdout)


def test_total_disk_usage_is_upper_bound_per_filesystem(run_rank):
    usage = "usage:\n  default/Pod/a: {ephemeral-storage: 5Gi}\n"
    arguments = ("--scenario", "usage", "--usage", "usage.txt", "--format", "json")
    for filesystems, minimum, used in (("nodefs", "5Gi", "5Gi"), ("imagefs", "0", "0")):
        capacity = "ephemeral-storage: 100Gi"
        if filesystems == "imagefs":
            capacity += ", imagefs: 100Gi"
        result = run_rank(
            *arguments,
            "--signal",
            "imagefs.available",
            usage=usage,
            config=make_config(filesystems, capacity),
        )
        row = next(
            row
            for row in json.loads(result.stdout)["rankings"][0]["rows"]
            if row["pod"] == "default/Pod/a"
        )
        assert (row["min"], row["max"], row["usage"]) == (minimum, "5Gi", used)


def test_imagefs_capacity_requires_separate_filesystem(run_rank):
    result = run_rank(config=make_config("nodefs", "imagefs: 10Gi"))
    assert result.returncode == 2
    assert "requires `filesystems: imagefs` or `filesystems: split`" in result.stderr
