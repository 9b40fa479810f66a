"""A real etcd and kube-apiserver on loopback.

QOSLINT_TEST_CONTROL_PLANE names a directory with both programs. `nox -s slow` sets it.
"""

import os
from pathlib import Path

import pytest

from tests.cli.conftest import qoslint, qoslint_process  # noqa: F401
from tests.control_plane.servers import run_control_plane


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    if not (directory := os.environ.get("QOSLINT_TEST_CONTROL_PLANE")):
        pytest.skip("set QOSLINT_TEST_CONTROL_PLANE to a directory with etcd and kube-apiserver")
    with run_control_plane(directory, tmp_path_factory.mktemp("control-plane")) as client:
        yield client


@pytest.fixture
def programs(tmp_path_factory, monkeypatch):
    """Put kubectl and helm on the PATH."""
    if not (renderers := os.environ.get("QOSLINT_TEST_RENDERERS")):
        pytest.skip("set QOSLINT_TEST_RENDERERS to a directory with kubectl-1.34 and helm-4")
    directory = tmp_path_factory.mktemp("bin")
    for name in ("kubectl-1.34", "helm-4"):
        (directory / name.partition("-")[0]).symlink_to(Path(renderers, name).resolve())
    monkeypatch.setenv("PATH", str(directory), prepend=os.pathsep)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
