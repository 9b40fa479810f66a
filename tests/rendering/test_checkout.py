"""The checkout copies only files from inside the work tree."""

import os

import pytest

from qoslint.core.errors import UsageError
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm import charts
from qoslint.rendering.checkout import Checkout
from qoslint.source.files.worktree import WorkTree


def test_vanished_directory_is_render_error(tmp_path):
    """During a run, a directory may vanish or become a file or a symbolic link."""
    (tmp_path / "root/web").mkdir(parents=True)
    (tmp_path / "root/link").symlink_to(tmp_path)
    (tmp_path / "root/file").write_text("", "utf-8")
    checkout = Checkout(WorkTree(tmp_path / "root"))
    for directory in ("gone", "link", "/etc", ".."):
        assert checkout.add_chart(directory) == ()
    checkout.add(["/file", "../root/file", "web/../file", "//file", "link/root/file", "."])
    assert list(checkout.directory.iterdir()) == []
    with pytest.raises(RenderError, match="cannot read chart"):
        charts.read_chart_directory(checkout.directory, "gone", charts.ChartSizeBudget())


def test_overlong_path_is_skipped(tmp_path):
    descriptor = os.open(tmp_path, os.O_RDONLY)
    names = ["d" * 240] * 18
    for name in names:
        os.mkdir(name, dir_fd=descriptor)
        inner = os.open(name, os.O_RDONLY, dir_fd=descriptor)
        os.close(descriptor)
        descriptor = inner
    os.close(os.open("Chart.yaml", os.O_CREAT | os.O_WRONLY, dir_fd=descriptor))
    os.close(descriptor)
    tree = WorkTree(tmp_path)
    [file] = [item.path for item in tree.walk(["."])]
    checkout = Checkout(tree)
    assert checkout.add_chart("/".join(names)) == ()
    checkout.add([file])
    assert checkout.filter_copied([file]) == ()
    with pytest.raises(UsageError):
        list(tree.walk(["/".join(names)]))
