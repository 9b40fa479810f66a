"""Atomic file rewrites confined to the working tree."""

import os

import pytest

from qoslint.core.errors import UsageError
from qoslint.source.edit.rewrite import FileRewrite, apply_rewrite, prepare_rewrite
from qoslint.source.files.worktree import WorkTree


@pytest.fixture
def tree(tmp_path):
    (tmp_path / "root/sub").mkdir(parents=True)
    (tmp_path / "root/sub/a.yaml").write_bytes(b"a: 1\n")
    (tmp_path / "outside.yaml").write_bytes(b"a: 1\n")
    return WorkTree(tmp_path / "root")


CHANGE = FileRewrite("sub/a.yaml", b"a: 1\n", b"a: 2\n")


def test_replaces_file_content(tree):
    apply_rewrite(tree, CHANGE)
    assert (tree.root / "sub/a.yaml").read_bytes() == b"a: 2\n"
    assert [entry.name for entry in (tree.root / "sub").iterdir()] == ["a.yaml"]


def test_concurrently_modified_file_is_not_overwritten(tree):
    (tree.root / "sub/a.yaml").write_bytes(b"a: 3\n")
    with pytest.raises(UsageError, match=r"'sub/a\.yaml' changed during the check"):
        apply_rewrite(tree, CHANGE)
    assert tree.read("sub/a.yaml") == b"a: 3\n"
    with pytest.raises(UsageError, match="changed during"):
        prepare_rewrite(tree, "sub/a.yaml", "a: 1\n", "a: 2\n")


@pytest.mark.parametrize("path", ["../outside.yaml", "sub/../../outside.yaml", "sub/gone.yaml"])
def test_rejects_missing_and_outside_files(tree, path):
    with pytest.raises(UsageError):
        apply_rewrite(tree, CHANGE._replace(path=path))
    assert (tree.root.parent / "outside.yaml").read_bytes() == b"a: 1\n"
    assert not (tree.root / "sub/gone.yaml").exists()


@pytest.mark.parametrize("link", ["sub", "sub/a.yaml"])
def test_symlink_created_after_reading_is_not_followed(tree, link):
    target = tree.root.parent / "elsewhere"
    (tree.root / link).rename(target)
    (tree.root / link).symlink_to(target)
    with pytest.raises(UsageError):
        apply_rewrite(tree, CHANGE)
    target_file = target / "a.yaml" if link == "sub" else target
    assert target_file.read_bytes() == b"a: 1\n"


def test_failure_keeps_original_and_removes_temp_file(tree, monkeypatch):
    def fail(*_, **__):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(os, "replace", fail)
    with pytest.raises(UsageError, match=r"cannot write 'sub/a\.yaml': No space left on device"):
        apply_rewrite(tree, CHANGE)
    assert [entry.name for entry in (tree.root / "sub").iterdir()] == ["a.yaml"]
    assert tree.read("sub/a.yaml") == b"a: 1\n"


@pytest.mark.parametrize(
    "encode",
    [
        str.encode,
        lambda text: b"\xef\xbb\xbf" + text.encode(),
        lambda text: ("\ufeff" + text).encode("utf-16-le"),
        lambda text: ("\ufeff" + text).encode("utf-16-be"),
    ],
)
def test_preserves_encoding(tree, encode):
    (tree.root / "sub/a.yaml").write_bytes(encode("a: é\n"))
    assert prepare_rewrite(tree, "sub/a.yaml", "a: é\n", "b: 😀\n").after == encode("b: 😀\n")
