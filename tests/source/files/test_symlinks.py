"""Symlinks are followed only while they stay inside the repository."""

import pytest

from qoslint.source.files import worktree
from qoslint.source.files.worktree import SkippedFile, SkipReason, UnreadableFileError, WorkTree


@pytest.fixture
def root(repository):
    return repository.write({"outside": "x", "r/.git/config": "x", "r/d/e/a.txt": "a"}).root / "r"


def test_parent_of_linked_directory_is_its_real_parent(root):
    (root / "link").symlink_to("d/e")
    (root / "a.yaml").symlink_to("./link/../e/a.txt")
    assert WorkTree(root).read("a.yaml") == b"a"


@pytest.mark.parametrize(
    "target", ["../outside", "up/outside", "{root}/../outside", ".git/config", "a.yaml", "absent"]
)
def test_unusable_link_is_reported_and_not_read(root, target):
    (root / "up").symlink_to("..")
    (root / "a.yaml").symlink_to(target.format(root=root))
    assert SkippedFile("a.yaml", SkipReason.BROKEN_LINK) in WorkTree(root).walk(["."])
    with pytest.raises(UnreadableFileError):
        WorkTree(root).read("a.yaml")


def test_long_chains_are_not_followed(root):
    (root / "a").symlink_to("d/../" * 100 + "b")
    (root / "b").symlink_to("d/../" * 100 + "d")
    assert [WorkTree(root).resolve(name) for name in "ab"] == [None, "d"]


def test_directory_loops_are_not_entered(root):
    (root / "f").mkdir()
    (root / "f/d").symlink_to("../d")
    (root / "d/f").symlink_to("../f")
    (root / "d/top").symlink_to("..")
    assert [item.path for item in WorkTree(root).walk_through_links("f")] == ["f/d/e/a.txt"]


def test_multiplying_links_are_limited(root, monkeypatch):
    monkeypatch.setattr(worktree, "_MAX_LINKED_PATHS", 100)
    for level in range(30):
        (root / str(level)).mkdir()
        for name in "ab":
            (root / str(level) / name).symlink_to(f"../{level + 1}")
    [item] = WorkTree(root).walk_through_links("0")
    assert item.reason is SkipReason.TOO_MANY_LINKS
