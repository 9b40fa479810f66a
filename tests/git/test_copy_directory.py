"""Copy directories and their limits."""

import errno
import os
import subprocess

import pytest

from qoslint.core.errors import UsageError
from qoslint.git.blobs import BlobReader
from qoslint.git.copy_directory import CopyDirectory, create_copy_directory
from qoslint.git.listing import list_revision
from qoslint.git.process import find_git
from qoslint.git.revisions import Commit
from qoslint.source.files.worktree import ManifestFile, SkippedFile, WorkTree


def test_invalid_names_are_skipped_and_full_disk_is_reported(tmp_path, monkeypatch):
    directory = CopyDirectory(tmp_path)
    deep = "n/" * 2_000 + "a.yaml"
    long = (f"{'n' * 300}.yaml", f"{'n' * 300}/b.yaml")
    for path in ("a", "a", "a/below", "nul\0.yaml", *long, deep):
        directory.write(path, b"1")
    assert [item.name for item in tmp_path.iterdir()] == [*directory.files] == ["a"]

    def raise_disk_full(*_, **__):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr("qoslint.git.copy_directory._write_new_file", raise_disk_full)
    with pytest.raises(UsageError, match="cannot write 'b': No space left on device"):
        directory.write("b", b"1")


def test_cleanup_removes_unrecorded_files():
    with create_copy_directory([1]) as directory:
        for path in ("a.yaml", "a/b/c.yaml", "a/b.yaml", ".git/config"):
            directory.write(path, b"1")
        (directory.root / "a/b/other").write_text("2", "utf-8")
        (directory.root / "a.yaml").unlink()
        assert (directory.root / "a/b/c.yaml").read_bytes() == b"1"
    assert not directory.root.exists()


def run_git(root, *command, stdin=b""):
    result = subprocess.run(
        ["git", *command], cwd=root, input=stdin, check=True, capture_output=True
    )
    return result.stdout.strip()


def nest_tree(root, tree, depth):
    for _ in range(depth):
        tree = run_git(root, "mktree", stdin=b"040000 tree %b\td\n" % tree)
    return tree


def commit_tree(root, tree):
    identity = ("-c", "user.name=a", "-c", "user.email=a@b.example")
    return run_git(root, *identity, "commit-tree", "-m", "a", tree.decode()).decode()


@pytest.fixture
def pod_tree(tmp_path):
    """The id of a Git tree with one file."""
    run_git(tmp_path, "init", "-q")
    blob = run_git(tmp_path, "hash-object", "-w", "--stdin", stdin=b"kind: Pod\n")
    return run_git(tmp_path, "mktree", stdin=b"100644 blob %b\ta.yaml\n" % blob)


@pytest.mark.slow
def test_tree_bomb_exceeds_directory_limit(pod_tree, tmp_path):
    """A few hundred Git objects can expand to millions of directories."""
    deep = nest_tree(tmp_path, pod_tree, 124)
    lines = [b"040000 tree %b\t%05d\n" % (deep, number) for number in range(1_601)]
    bomb = commit_tree(tmp_path, run_git(tmp_path, "mktree", stdin=b"".join(lines)))
    with pytest.raises(UsageError, match=r"1,601 files, 0 MiB and 200,125 directories"):
        list_revision(BlobReader(find_git(tmp_path)), Commit("bomb", bomb))


@pytest.mark.slow
def test_depth_limit_matches_work_tree(pod_tree, tmp_path):
    listings = {}
    for depth in (128, 129):
        commit_id = commit_tree(tmp_path, nest_tree(tmp_path, pod_tree, depth))
        listings[depth] = list_revision(BlobReader(find_git(tmp_path)), Commit("deep", commit_id))
        file = tmp_path / f"tree{depth}" / ("d/" * depth) / "a.yaml"
        file.parent.mkdir(parents=True)
        file.write_text("kind: Pod\n", "utf-8")
    assert [len(item.blobs) for item in listings.values()] == [1, 0]
    walked = [list(WorkTree(tmp_path / f"tree{depth}").walk(["."])) for depth in listings]
    assert [[type(item) for item in items] for items in walked] == [[ManifestFile], [SkippedFile]]
