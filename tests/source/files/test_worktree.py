"""Walking and reading of a working tree, confined to its root."""

import contextlib
import os
import shutil
import socket
import sys

import pytest

from qoslint.core.errors import UsageError
from qoslint.source.files.paths import PathSet, is_under_any
from qoslint.source.files.worktree import (
    MAX_DIRECTORY_DEPTH,
    MAX_FILE_BYTES,
    STDIN,
    ManifestFile,
    SkippedFile,
    SkipReason,
    UnreadableFileError,
    WorkTree,
    walk_files,
)


def write_files(root, *paths, content=b"a: 1\n"):
    for path in paths:
        file = root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)


def walk_entries(root, *paths):
    return list(WorkTree(root).walk(paths or ["."]))


def walk_paths(root, *paths):
    return [entry.path for entry in walk_entries(root, *paths)]


def count_open_descriptors():
    return len(os.listdir("/dev/fd"))  # noqa: PTH208 - only the count is needed


class TestWalking:
    @pytest.fixture
    def wild(self, tmp_path):
        """Create a tree with unusual names, symlinks and special files."""
        write_files(tmp_path, "a.yaml", "b/c.yml", "b/d.JSON", "b/e.txt", "b/Kustomization")
        write_files(tmp_path, ".git/config", ".git/x.yaml", "sub/.git", ".hidden/f.yaml")
        write_files(
            tmp_path, "new\nline.yaml", "\x1b[31mred.yaml", "sp ace/-dash.yaml", "ünï/cödé.yaml"
        )
        name = b"bad.yaml" if sys.platform == "darwin" else b"bad\xff.yaml"  # APFS needs UTF-8.
        (tmp_path / os.fsdecode(name)).write_bytes(b"")
        (tmp_path / "link.yaml").symlink_to(tmp_path / "a.yaml")
        (tmp_path / "loop").symlink_to(tmp_path)
        (tmp_path / "broken.yaml").symlink_to("nowhere")
        os.mkfifo(tmp_path / "fifo.yaml")
        with socket.socket(socket.AF_UNIX) as server, contextlib.chdir(tmp_path):
            server.bind("socket.yaml")  # macOS allows only 103 bytes.
        return tmp_path

    def test_every_regular_file_is_counted_once(self, wild):
        entries = walk_entries(wild)
        assert len(entries) == 14  # 11 regular files outside .git, and 3 symlinks
        assert len({entry.path for entry in entries}) == len(entries)

    def test_git_directory_is_listed_when_requested(self, wild):
        assert walk_entries(wild, ".git") == [
            SkippedFile(".git/config", SkipReason.GIT),
            SkippedFile(".git/x.yaml", SkipReason.GIT),
        ]
        assert walk_entries(wild, "sub/.git") == [SkippedFile("sub/.git", SkipReason.GIT)]

    def test_files_are_read_or_skipped_with_a_reason(self, wild):
        skipped = {
            entry.path: entry.reason
            for entry in walk_entries(wild)
            if isinstance(entry, SkippedFile)
        }
        assert skipped == {
            "b/e.txt": SkipReason.NOT_YAML,
            "loop": SkipReason.NOT_YAML,
            "link.yaml": SkipReason.BROKEN_LINK,
            "broken.yaml": SkipReason.BROKEN_LINK,
        }

    def test_every_file_can_be_read_by_its_path(self, wild):
        tree = WorkTree(wild)
        files = [entry for entry in tree.walk(["."]) if isinstance(entry, ManifestFile)]
        assert {len(tree.read(file.path)) - file.size for file in files} == {0}
        assert len(files) == 10

    def test_files_that_are_known_need_no_walk(self, wild):
        walked = list(WorkTree(wild).walk(["."]))
        assert any(isinstance(entry, ManifestFile) for entry in walked)
        sizes = dict(walk_files(wild, ""))
        tree = WorkTree(wild, files={**sizes, ".git/config": 1, "b/.git": 1})
        result = [entry for entry in walked if not entry.path.endswith("/")]
        assert list(tree.walk(["."])) == result
        assert list(tree.walk(["b"])) == [entry for entry in result if entry.path.startswith("b/")]
        with pytest.raises(UnreadableFileError):
            WorkTree(wild, files={}).read("a.yaml")

    def test_overlapping_paths_count_once(self, wild):
        paths = ["b", "b/c.yml", "./b/", str(wild / "b"), "a.yaml", "sp ace/../b"]
        assert walk_paths(wild, *paths) == [
            "a.yaml",
            "b/Kustomization",
            "b/c.yml",
            "b/d.JSON",
            "b/e.txt",
        ]

    def test_entries_are_sorted_by_full_path(self, tmp_path):
        write_files(tmp_path, "a/z.yaml", "a-b.yaml", "a.yaml", "a/b/c.yaml", "B.yaml", "a0.yaml")
        result = walk_paths(tmp_path, "a", ".", "B.yaml")
        assert result == sorted(result)
        assert len(result) == 6

    def test_a_file_that_shares_a_prefix_is_not_inside(self, tmp_path):
        write_files(tmp_path, "a/x.yaml", "ab.yaml", "a.yaml")
        assert walk_paths(tmp_path, "a", "ab.yaml", "a.yaml") == ["a.yaml", "a/x.yaml", "ab.yaml"]

    def test_deep_trees_are_walked_and_read(self, tmp_path):
        """The full path is longer than PATH_MAX."""
        directory = os.open(tmp_path, os.O_RDONLY)
        for _ in range(128):
            os.mkdir("d" * 50, dir_fd=directory)
            child_fd = os.open("d" * 50, os.O_RDONLY, dir_fd=directory)
            os.close(directory)
            directory = child_fd
        file = os.open("a.yaml", os.O_WRONLY | os.O_CREAT, dir_fd=directory)
        os.write(file, b"a: 1\n")
        os.close(file)
        os.close(directory)
        (result,) = walk_entries(tmp_path)
        assert WorkTree(tmp_path).read(result.path) == b"a: 1\n"
        shutil.rmtree(tmp_path / ("d" * 50))

    def test_open_calls_are_linear_in_depth(self, tmp_path, monkeypatch):
        """Each level has a sibling directory that is visited on the way back up."""
        # `rmtree` opens every level, and macOS allows only 256 open files.
        depth = MAX_DIRECTORY_DEPTH + 12
        directory = os.open(tmp_path, os.O_RDONLY)
        for _ in range(depth):
            for name in ("d", "e"):
                os.mkdir(name, dir_fd=directory)
            os.close(os.open("a.yaml", os.O_WRONLY | os.O_CREAT, dir_fd=directory))
            child_fd = os.open("d", os.O_RDONLY, dir_fd=directory)
            os.close(directory)
            directory = child_fd
        os.close(directory)
        opened = []
        real_open = os.open
        monkeypatch.setattr(
            os, "open", lambda *args, **kwargs: opened.append(1) or real_open(*args, **kwargs)
        )
        result = walk_entries(tmp_path)
        monkeypatch.undo()
        assert len(result) == depth
        assert [entry.path for entry in result] == sorted(entry.path for entry in result)
        assert [isinstance(entry, ManifestFile) for entry in result].count(
            True
        ) == MAX_DIRECTORY_DEPTH + 1
        assert {entry.reason for entry in result if isinstance(entry, SkippedFile)} == {
            SkipReason.TOO_DEEP
        }
        assert len(opened) < 5 * depth
        shutil.rmtree(tmp_path / "d")

    def test_a_file_that_grows_while_it_is_read_is_read_to_its_end(self, tmp_path, monkeypatch):
        (tmp_path / "a.yaml").write_bytes(b"a: 1\n" * 3)
        fstat = os.fstat

        def shorter(descriptor):
            status = fstat(descriptor)
            return os.stat_result((*status[:6], 5, *status[7:10]))

        monkeypatch.setattr(os, "fstat", shorter)
        assert WorkTree(tmp_path).read("a.yaml") == b"a: 1\n" * 3

    def test_files_added_after_walk_are_invisible(self, tmp_path):
        (tmp_path / "a.yaml").write_text("a: 1\n", "utf-8")
        tree = WorkTree(tmp_path)
        result = list(tree.walk(["."]))
        (tmp_path / "b.yaml").write_text("b: 1\n", "utf-8")
        assert list(tree.walk(["."])) == result == [ManifestFile("a.yaml", 5)]
        assert tree.read("a.yaml") == b"a: 1\n"
        with pytest.raises(UnreadableFileError):
            tree.read("b.yaml")

    def test_moved_directory_does_not_escape_root(self, tmp_path):
        write_files(tmp_path, "root/a/b/c.yaml", "root/a/d/e.yaml", "outside/d/secret.yaml")
        walk = WorkTree(tmp_path / "root").walk(["."])
        assert next(walk).path == "a/b/c.yaml"
        (tmp_path / "root/a/b").rename(tmp_path / "outside/b")
        assert list(walk) == [ManifestFile("a/d/e.yaml", 5)]

    def test_directory_that_cannot_be_reopened_is_reported(self, tmp_path):
        write_files(
            tmp_path, "root/a/b/c.yaml", "root/a/d/e.yaml", "root/f/g.yaml", "outside/x.yaml"
        )
        walk = WorkTree(tmp_path / "root").walk(["."])
        assert next(walk).path == "a/b/c.yaml"
        (tmp_path / "root/a/b").rename(tmp_path / "outside/b")
        (tmp_path / "root/a").rename(tmp_path / "outside/a")
        assert list(walk) == [
            SkippedFile("a/d/", SkipReason.UNREADABLE_DIRECTORY),
            ManifestFile("f/g.yaml", 5),
        ]


class TestPaths:
    def test_symlinked_root_is_resolved(self, tmp_path):
        write_files(tmp_path / "real", "a.yaml")
        (tmp_path / "link").symlink_to("real")
        assert walk_paths(tmp_path / "link", str(tmp_path / "link" / "a.yaml")) == ["a.yaml"]

    @pytest.mark.parametrize(
        ("path", "message"),
        [
            ("link.yaml", "'link.yaml' is a symbolic link; pass its target instead"),
            ("linked", "'linked' is a symbolic link; pass its target instead"),
            ("nope.yaml", "'nope.yaml' does not exist or cannot be read"),
            ("..", "'..' is outside of "),
            ("/etc/passwd", "'/etc/passwd' is outside of "),
            ("linked/../..", "'linked/../..' is outside of "),
            ("linked/secret.yaml", "'linked/secret.yaml' is outside of "),
            ("fifo", "'fifo' is neither a file nor a directory"),
            ("a.yaml/b", "'a.yaml/b' does not exist or cannot be read"),
        ],
    )
    def test_a_path_that_cannot_be_walked_is_an_error(self, tmp_path, path, message):
        root = tmp_path / "root"
        write_files(tmp_path, "root/a.yaml", "secret.yaml")
        (root / "link.yaml").symlink_to("a.yaml")
        (root / "linked").symlink_to(tmp_path)
        os.mkfifo(root / "fifo")
        with pytest.raises(UsageError) as caught:
            walk_entries(root, path)
        assert str(caught.value).startswith(message)

    def test_root_must_be_directory(self, tmp_path):
        write_files(tmp_path, "a.yaml")
        with pytest.raises(UsageError, match="is not a directory"):
            WorkTree(tmp_path / "a.yaml")


class TestReading:
    @pytest.mark.parametrize(
        "path", ["../secret.yaml", "/etc/passwd", "a/../../secret.yaml", "a//b"]
    )
    def test_no_path_leads_outside(self, tmp_path, path):
        write_files(tmp_path, "root/a/b", "secret.yaml")
        with pytest.raises(UnreadableFileError):
            WorkTree(tmp_path / "root").read(path)

    def test_file_replaced_by_symlink_is_rejected(self, tmp_path):
        write_files(tmp_path, "root/a.yaml", "secret.yaml")
        tree = WorkTree(tmp_path / "root")
        (file,) = tree.walk(["."])
        (tree.root / "a.yaml").unlink()
        (tree.root / "a.yaml").symlink_to(tmp_path / "secret.yaml")
        with pytest.raises(UnreadableFileError) as caught:
            tree.read(file.path)
        assert caught.value.reason is SkipReason.UNREADABLE

    def test_directory_replaced_by_symlink_is_rejected(self, tmp_path):
        write_files(tmp_path, "root/a/b.yaml", "outside/b.yaml")
        tree = WorkTree(tmp_path / "root")
        (file,) = tree.walk(["."])
        shutil.rmtree(tree.root / "a")
        (tree.root / "a").symlink_to(tmp_path / "outside")
        with pytest.raises(UnreadableFileError):
            tree.read(file.path)

    def test_a_file_that_became_a_fifo_does_not_block(self, tmp_path):
        os.mkfifo(tmp_path / "a.yaml")
        with pytest.raises(UnreadableFileError) as caught:
            WorkTree(tmp_path).read("a.yaml")
        assert caught.value.reason is SkipReason.NOT_REGULAR

    def test_missing_file_is_unreadable(self, tmp_path):
        with pytest.raises(UnreadableFileError) as caught:
            WorkTree(tmp_path).read("a.yaml")
        assert caught.value.reason is SkipReason.UNREADABLE

    def test_cached_failure_does_not_retain_frames(self, tmp_path):
        """A reused exception would keep every caller's frames and their data alive."""
        tree = WorkTree(tmp_path)
        for _ in range(3):
            with pytest.raises(UnreadableFileError) as error:
                tree.read("gone.yaml")
        assert len(error.traceback) <= 3

    def test_walk_continues_after_unreadable_directory(self, tmp_path):
        write_files(tmp_path, "a.yaml", "b/c.yaml", "d.yaml")
        walk = WorkTree(tmp_path).walk(["."])
        first = next(walk)
        shutil.rmtree(tmp_path / "b")
        assert [first.path, *walk] == [
            "a.yaml",
            SkippedFile("b/", SkipReason.UNREADABLE_DIRECTORY),
            ManifestFile("d.yaml", 5),
        ]

    def test_a_file_above_the_limit_is_skipped_and_never_read(self, tmp_path):
        with (tmp_path / "a.yaml").open("wb") as file:
            file.truncate(MAX_FILE_BYTES + 1)
        assert walk_entries(tmp_path) == [SkippedFile("a.yaml", SkipReason.TOO_LARGE)]
        with pytest.raises(UnreadableFileError) as caught:
            WorkTree(tmp_path).read("a.yaml")
        assert caught.value.reason is SkipReason.TOO_LARGE

    def test_a_file_at_the_limit_is_read(self, tmp_path):
        with (tmp_path / "a.yaml").open("wb") as file:
            file.truncate(MAX_FILE_BYTES)
        assert walk_entries(tmp_path) == [ManifestFile("a.yaml", MAX_FILE_BYTES)]
        assert len(WorkTree(tmp_path).read("a.yaml")) == MAX_FILE_BYTES

    def test_no_directory_stays_open(self, tmp_path):
        write_files(tmp_path, "a/b/c.yaml", "d/e.yaml", "f.yaml")
        before = count_open_descriptors()
        tree = WorkTree(tmp_path)
        for entry in tree.walk(["."]):
            tree.read(entry.path)
            with pytest.raises(UnreadableFileError):
                tree.read("a/b/nope")
        assert count_open_descriptors() == before


def test_stdin_shadows_file_of_same_name(tmp_path):
    (tmp_path / "a.yaml").write_text("a")
    (tmp_path / STDIN).write_text("a stranger's")
    tree = WorkTree(tmp_path, stdin=b"given")
    assert [*tree.walk([".", STDIN])] == [ManifestFile(STDIN, 5), ManifestFile("a.yaml", 1)]
    assert tree.read(STDIN) == b"given"
    assert STDIN not in [item.path for item in tree.walk(["."])]


def test_stdin_path_requires_stdin_content(tmp_path):
    with pytest.raises(UsageError):
        list(WorkTree(tmp_path).walk([STDIN]))
    assert [*WorkTree(tmp_path, stdin=b"").walk([STDIN])] == [ManifestFile(STDIN, 0)]


@pytest.mark.parametrize(
    ("members", "file", "contained", "parent_contained"),
    [
        ([], "a/b.yaml", False, False),
        (["."], "a/b.yaml", True, True),
        ([""], "b.yaml", True, True),
        (["a"], "a/b/c.yaml", True, True),
        (["a/b"], "a/bc/d.yaml", False, False),
        (["a/b.yaml"], "a/b.yaml", True, False),
        (["a/b.yaml", "a"], "a/b.yaml", True, True),
        (["b.yaml"], "a/b.yaml", False, False),
    ],
)
def test_path_set_contains_members_and_descendants(members, file, contained, parent_contained):
    paths = PathSet.from_paths(members)
    assert (paths.contains(file), paths.contains_parent(file)) == (contained, parent_contained)
    assert is_under_any(members, file) == contained
