"""Revisions are served from memory."""

import subprocess
from contextlib import contextmanager

import pytest

from qoslint.gate.revisions.checkouts import RevisionArguments
from qoslint.gate.revisions.pairs import check_out_revisions
from qoslint.project.plugin_loader import load_builtin_plugins

NAMES = ("same.yaml", "a/b/edited.yaml", "a/c/deleted.yaml")
COMMITTED = {name: f"kind: {name}\n".encode() for name in NAMES}


def run_git(root, *arguments):
    identity = ("-c", "user.name=a", "-c", "user.email=a@b.example")
    subprocess.run(["git", *identity, *arguments], cwd=root, check=True)


@pytest.fixture
def root(tmp_path, request):
    """A commit, and staged and unstaged changes to it."""
    root = tmp_path / "repository"
    for name, content in COMMITTED.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(content)
    (root / "link").symlink_to("a/b")
    run_git(root, "init", "-q", f"--object-format={getattr(request, 'param', 'sha1')}")
    run_git(root, "add", ".")
    run_git(root, "commit", "-q", "-m", "a")
    (root / "a/b/edited.yaml").write_bytes(COMMITTED["a/b/edited.yaml"].upper())
    (root / "link").unlink()
    (root / "link").symlink_to("a")
    run_git(root, "add", ".")
    (root / "a/c/deleted.yaml").unlink()
    (root / "untracked.yaml").touch()
    return root


@contextmanager
def check_out(root):
    request = RevisionArguments({"no_cache": True}, "HEAD", paths=(str(root),), staged=True)
    with check_out_revisions(request, load_builtin_plugins()) as revisions:
        yield revisions.pairs[0]


@pytest.mark.parametrize("root", ["sha1", "sha256"], indirect=True)
def test_revisions_share_their_contents_and_are_not_written(root):
    with check_out(root) as (base, head):
        assert {name: base.tree.read(name) for name in NAMES} == COMMITTED
        assert base.tree.read("same.yaml") is head.tree.read("same.yaml")
        assert base.tree.list_subdirectories("a") == ["b", "c"]
        assert [item.path for item in base.tree.walk(["a/c"])] == ["a/c/deleted.yaml"]
        assert [item.path for item in base.tree.walk_through_links("link")] == ["link/edited.yaml"]
        assert not list(base.tree.root.rglob("*.yaml"))


def test_added_files_beyond_the_memory_limit_are_read_from_disk(root, monkeypatch):
    monkeypatch.setattr("qoslint.git.revision_tree.MAX_IN_MEMORY_BYTES", 30)
    added = {"first.tgz": b"1" * 20, "second.tgz": b"2" * 20}
    with check_out(root) as (base, _):
        for name, content in added.items():
            base.tree.add_file(name, content)
        assert {name: base.tree.read(name) for name in added} == added
        assert [path.name for path in base.tree.root.rglob("*.tgz")] == ["second.tgz"]
