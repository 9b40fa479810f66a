"""Shared fixtures: a scrubbed environment and temporary repositories."""

import gc
import itertools
import os
import subprocess
import textwrap
from pathlib import Path

import pytest
from hypothesis import settings

from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.project.api import Project
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.request import Request, Selection
from qoslint.render.helm.renderers import find_helm_renderer
from qoslint.render.records import HelmRenderer
from qoslint.source.git_metadata import CI_REVISION_VARIABLES

settings.register_profile("untimed", deadline=None)
settings.load_profile("untimed")

# The command line disables garbage collection for speed. In-process runs need less of it too.
gc.set_threshold(50_000)

# Use the embedded renderers whatever is on the PATH. Set the variable to test other binaries.
os.environ.setdefault("QOSLINT_RENDERER_PATH", "")

BUILTIN_PLUGINS = load_builtin_plugins()
_SCRUBBED_VARIABLES = (
    *("CI", "NO_COLOR", "FORCE_COLOR", "COLUMNS", "TZ", "GITHUB_WORKSPACE"),
    *("QOSLINT_CACHE_DIR", "QOSLINT_CONFINEMENT", "QOSLINT_DEBUG"),
)
_CACHE_IDS = itertools.count()


@pytest.fixture(autouse=True)
def scrubbed_environment(monkeypatch, tmp_path_factory):
    for name in (*_SCRUBBED_VARIABLES, *CI_REVISION_VARIABLES):
        monkeypatch.delenv(name, raising=False)
    # Without cached bytecode, every child process would compile the package again.
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    # Give each test its own render cache.
    cache_dir = tmp_path_factory.getbasetemp() / f"cache-{next(_CACHE_IDS)}"
    monkeypatch.setenv("XDG_CACHE_HOME", str(cache_dir))


class Repository:
    """A temporary project directory."""

    def __init__(self, root):
        self.root = root

    def write(self, files):
        for name, text in files.items():
            path = self.root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(textwrap.dedent(text).lstrip("\n"), "utf-8")
        return self

    def commit(self):
        git = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.com"]
        for command in ("init -q", "add -A", "commit -q --no-gpg-sign --no-verify -m change"):
            subprocess.run([*git, *command.split()], cwd=self.root, check=True)
        return self

    def check(self, *paths):
        project = find_project([str(self.root / path) for path in paths] or [str(self.root)])
        return (
            Project(Request(load_config(project, BUILTIN_PLUGINS), Selection(project.paths)))
            .check()
            .report
        )

    def facts(self, *paths):
        project = find_project([str(self.root / path) for path in paths] or [str(self.root)])
        return (
            Project(Request(load_config(project, BUILTIN_PLUGINS), Selection(project.paths)))
            .facts()
            .document
        )


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


@pytest.fixture(scope="session")
def embedded_helm():
    """The renderer that uses the Helm SDK, unless QOSLINT_RENDERER_PATH has a helm."""
    renderer = find_helm_renderer("auto", Path("/nowhere"))
    assert isinstance(renderer, HelmRenderer)
    return renderer
