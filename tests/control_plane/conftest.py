"""A real control plane on loopback.

QOSLINT_TEST_CONTROL_PLANE names a directory with etcd, kube-apiserver, kube-controller-manager and
kube-scheduler. `nox -s slow` sets it.
"""

import os
from pathlib import Path

import pytest

from tests.cli.conftest import qoslint, qoslint_process  # noqa: F401
from tests.control_plane.servers import run_control_plane
from tests.programs import require_variable
from tests.scenarios.conftest import history  # noqa: F401


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = require_variable("QOSLINT_TEST_CONTROL_PLANE")
    with run_control_plane(directory, tmp_path_factory.mktemp("control-plane")) as client:
        yield client


@pytest.fixture
def programs(tmp_path_factory, monkeypatch):
    """Put kubectl and helm on the PATH."""
    renderers = require_variable("QOSLINT_TEST_RENDERERS")
    directory = tmp_path_factory.mktemp("bin")
    for name in ("kubectl-1.34", "helm-4"):
        (directory / name.partition("-")[0]).symlink_to(Path(renderers, name).resolve())
    monkeypatch.setenv("PATH", str(directory), prepend=os.pathsep)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
