"""Fixtures that run `fetch` against loopback servers, with an empty home directory."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.cli.conftest import qoslint, qoslint_process  # noqa: F401
from tests.conftest import Repository
from tests.programs import require_variable
from tests.remote.download.servers import LOGIN, Registry, WebServer, create_certificate


@pytest.fixture(scope="session")
def certificate(tmp_path_factory):
    return create_certificate(tmp_path_factory.mktemp("tls"))


@pytest.fixture
def home(tmp_path_factory, monkeypatch, certificate):
    directory = tmp_path_factory.mktemp("home")
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith(("HELM_", "DOCKER_", "XDG_CONFIG")):
            monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(directory))
    monkeypatch.delenv("GIT_CONFIG_GLOBAL")  # Tests write their own ~/.gitconfig.
    monkeypatch.setenv("HELM_CONFIG_HOME", str(directory / "helm"))
    for name in ("SSL_CERT_FILE", "GIT_SSL_CAINFO"):
        monkeypatch.setenv(name, str(certificate))
    return Repository(directory)


@pytest.fixture
def helm(home):
    """Return a function that runs the real Helm as the user, and tells whether it succeeds."""
    program = Path(require_variable("QOSLINT_TEST_RENDERERS"), "helm-4").resolve()
    return lambda *arguments: subprocess.call([program, *arguments], cwd=home.root) == 0


def _serve(tmp_path_factory, certificate, home):
    server = WebServer(tmp_path_factory.mktemp("served"), certificate)
    yield server
    server.stop()


server = pytest.fixture(_serve, name="server")
other_server = pytest.fixture(_serve, name="other_server")


@pytest.fixture(scope="session")
def running_registry(tmp_path_factory, certificate):
    registry = Registry(tmp_path_factory.mktemp("registry"), certificate)
    yield registry
    registry.stop()


@pytest.fixture
def registry(running_registry, home):
    auths = {running_registry.host: {"auth": LOGIN}}
    home.write({".docker/config.json": json.dumps({"auths": auths})})
    return running_registry


class Project(Repository):
    def __init__(self, root, run):
        super().__init__(root)
        self.run = run
        self.cache = Path(os.environ["XDG_CACHE_HOME"], "qoslint")
        self.configure(allowHosts=["127.0.0.1"])

    def configure(self, **fetch):
        self.write({".qoslint.yaml": json.dumps({"fetch": fetch})})

    def git(self, *arguments):
        return subprocess.check_output(["git", *arguments], cwd=self.root, text=True)

    def run_json(self, *arguments, **keywords):
        result = self.run(*arguments, "--format=json", **keywords)
        assert result.returncode in (0, 1), result.stderr
        assert ".qoslint-remote" not in result.stdout + result.stderr
        return json.loads(result.stdout)

    def fetch(self, *arguments):
        """Return the error, or else the version, of each source."""
        return [
            row["error"] or row["version"] for row in self.run_json("fetch", *arguments)["sources"]
        ]

    def classes(self, *arguments):
        return {row["name"]: row["qos"] for row in self.run_json("pods", *arguments)["pods"]}

    def findings(self, rules, *arguments):
        """Return the text of the line and the message of each finding."""
        result = self.run("check", "--select", rules, "-vo", "concise", *arguments)
        assert result.returncode in (0, 1), result.stderr
        assert ".qoslint-remote" not in result.stdout + result.stderr
        return [
            ((self.root / file).read_text().splitlines()[int(line) - 1].strip(), message)
            for file, line, message in re.findall(r"(?m)^(\S+?):(\d+):\d+: (.*)", result.stdout)
        ]


@pytest.fixture
def project(tmp_path, qoslint, home):  # noqa: F811
    return Project(tmp_path, qoslint)
