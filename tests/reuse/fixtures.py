"""Fewer starts of Helm and Kustomize, for the tests that run qoslint in their own process."""

import sys

import pytest

from qoslint.core.system import process
from qoslint.renderers.kustomize import build
from tests.reuse.helm import SharedHelm
from tests.reuse.kustomize import KustomizeBuilds

REUSE_EVENT = "tests.reuse.render"
"""An audit event like `subprocess.Popen`, for the tests that count the starts of renderers."""


def _report_reuse(command):
    sys.audit(REUSE_EVENT, command[0], command)


@pytest.fixture(scope="session", autouse=True)
def shared_renderers():
    helm, kustomize = SharedHelm(_report_reuse), KustomizeBuilds(_report_reuse)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(process, "run_process", helm.run_process)
        patch.setattr(build, "run_process", kustomize.run_process)
        yield helm, kustomize
    helm.stop()


@pytest.fixture
def own_renderers(shared_renderers, monkeypatch):
    """Let qoslint start, confine and limit a process for each render, as it does for a user."""
    for renderer in shared_renderers:
        monkeypatch.setattr(renderer, "is_enabled", False)
