"""Shared fixtures: a scrubbed environment and temporary repositories."""

import gc
import itertools
import os
import shlex
import shutil
import subprocess
import sys
import textwrap
import tomllib
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import settings

from qoslint.api import Project
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.core.system import process
from qoslint.project import plugin_loader
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection
from qoslint.renderers.helm import renderers
from qoslint.renderers.records import HelmRenderer

pytest_plugins = ["pytester", "tests.programs", "tests.reuse.fixtures"]

settings.register_profile("untimed", deadline=None)
settings.load_profile("untimed")

# The command line disables garbage collection for speed. In-process runs need less of it too.
gc.set_threshold(50_000)

# Use the embedded renderers whatever is on the PATH. `nox -s slow` names a real Kustomize here.
os.environ.setdefault("QOSLINT_RENDERER_PATH", "")

_PYPROJECT = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text("utf-8"))
REPOSITORY_NAME = _PYPROJECT["project"]["urls"]["Repository"].removeprefix("https://github.com/")
BUILTIN_PLUGINS = load_builtin_plugins()
_SCRUBBED_VARIABLES = (
    *("CI", "NO_COLOR", "FORCE_COLOR", "COLUMNS", "TZ", "GITHUB_WORKSPACE"),
    *("QOSLINT_ALLOW_HOSTS", "QOSLINT_CACHE_DIR", "QOSLINT_CONFINEMENT", "QOSLINT_DEBUG"),
    *("GITHUB_BASE_REF", "GITHUB_REF_NAME", "CI_COMMIT_REF_NAME", "CI_DEFAULT_BRANCH"),
    *("CI_EXTERNAL_PULL_REQUEST_TARGET_BRANCH_NAME", "CI_MERGE_REQUEST_TARGET_BRANCH_NAME"),
)
_CACHE_IDS = itertools.count()
# Unless these files are named, Git reads them from ~/.config/git. Maintenance would start another
# process after each commit.
_GIT_CONFIG = f"""\
[core]
excludesFile = {os.devnull}
attributesFile = {os.devnull}
[maintenance]
auto = false
[user]
name = Ada
email = ada@example.org
"""
# The limit on the size of files is set after those on CPU time and memory.
_WAIT_FOR_LIMITS = """\
tries=0
while [ "$(ulimit -f)" = unlimited ]; do
    tries=$((tries + 1))
    [ $tries -le 1000 ] || {{ echo "no limits were set" >&2; exit 1; }}
    {sleep} 0.02
done
exec "$@"
"""


def _remember(patch, module, name, known_calls):
    """Make a function answer the given tuples of arguments from one real call each."""
    function = getattr(module, name)
    results = {arguments: function(*arguments) for arguments in known_calls}

    def call(*arguments):
        return results[arguments] if arguments in results else function(*arguments)

    patch.setattr(module, name, call)


@pytest.fixture(scope="session", autouse=True)
def inspect_installation_once():
    """Spare in-process runs the probes of this environment, whose packages do not change."""
    directories = [(Path(entry),) for entry in sys.path]
    with pytest.MonkeyPatch.context() as patch:
        _remember(patch, plugin_loader, "_may_have_plugin", directories)
        yield


@pytest.fixture(scope="session", autouse=True)
def isolate_git(tmp_path_factory):
    """Hide the Git configuration of the user and the system, and the variables of a Git hook."""
    config = tmp_path_factory.mktemp("git") / "config"
    config.write_text(_GIT_CONFIG, "utf-8")
    with pytest.MonkeyPatch.context() as patch:
        for name in list(os.environ):
            if name.startswith("GIT_") and name != "GIT_EXEC_PATH":
                patch.delenv(name)
        patch.setenv("GIT_CONFIG_GLOBAL", str(config))
        patch.setenv("GIT_CONFIG_NOSYSTEM", "1")
        patch.setenv("GIT_ATTR_NOSYSTEM", "1")
        yield


@pytest.fixture(autouse=True)
def scrubbed_environment(monkeypatch, tmp_path_factory):
    for name in _SCRUBBED_VARIABLES:
        monkeypatch.delenv(name, raising=False)
    # Under `pytest -n0`, readline sets this for child processes, but not in `os.environ`.
    os.unsetenv("COLUMNS")
    # Without cached bytecode, every child process would compile the package again.
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    # Give each test its own render cache.
    cache_dir = tmp_path_factory.getbasetemp() / f"cache-{next(_CACHE_IDS)}"
    monkeypatch.setenv("XDG_CACHE_HOME", str(cache_dir))


class Repository:
    """A temporary project directory."""

    def __init__(self, root):
        self.root = root
        self.cache = None

    def write(self, files):
        for name, text in files.items():
            self.write_file(name, textwrap.dedent(text).lstrip("\n"))
        return self

    def write_file(self, name, text=""):
        """Write a text as it is, and return its path."""
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, "utf-8")
        return path

    def commit(self):
        git = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.com"]
        for command in ("init -q", "add -A", "commit -q -m change"):
            subprocess.run([*git, *command.split()], cwd=self.root, check=True)
        return self

    def build_run_spec(self, *paths):
        project = find_project([str(self.root / path) for path in paths] or [str(self.root)])
        config = load_config(project, BUILTIN_PLUGINS)
        config = config._replace(rendering=config.rendering._replace(cache=self.cache))
        return RunSpec(config, Selection(project.paths))

    def check(self, *paths):
        return Project(self.build_run_spec(*paths)).check().report

    def facts(self, *paths):
        return Project(self.build_run_spec(*paths)).facts().document


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


@pytest.fixture
def cached(repository, tmp_path_factory):
    """Give the methods of `repository` a cache. By default, only the command line has one."""
    repository.cache = tmp_path_factory.mktemp("cache")


@pytest.fixture
def wait_for_limits(monkeypatch, own_renderers):
    """Make each program that qoslint starts wait for its limits, and fail if it gets none.

    qoslint sets the limits just after a program starts. On a busy machine, the program could
    otherwise finish first, or start a child that has no limits.
    """
    script = _WAIT_FOR_LIMITS.format(sleep=shlex.quote(shutil.which("sleep")))

    def start(command, **options):
        return subprocess.Popen(["/bin/sh", "-c", script, "sh", *command], **options)

    # The test's own programs, such as servers, still use the real module.
    replacement = SimpleNamespace(Popen=start, TimeoutExpired=subprocess.TimeoutExpired)
    monkeypatch.setattr(process, "subprocess", replacement)


@pytest.fixture(scope="session")
def embedded_helm():
    """The renderer that uses the Helm SDK, unless QOSLINT_RENDERER_PATH has a helm."""
    renderer = renderers.find_helm_renderer("auto", Path("/nowhere"))
    assert isinstance(renderer, HelmRenderer)
    return renderer


@pytest.fixture
def run_clusters():
    """Return a function that gives, for each cluster of a repository, whether it is guessed."""

    def run(repository):
        config = load_config(find_project([str(repository.root)]), BUILTIN_PLUGINS)
        document = Project(RunSpec(config)).clusters().document
        return {item["name"]: item["guessed"] for item in document["clusters"]}

    return run
