"""`--debug` shows what a run does, and no secrets."""

import json
import re

import pytest

from qoslint.cli.main import cli
from qoslint.source.files.urls import abbreviate_url
from tests.renderers.builders import CANARY, CHART, OVERLAY

pytestmark = pytest.mark.usefixtures("own_renderers")


def test_every_command_has_the_option(qoslint):
    for command in cli.list_commands(None):
        assert "--debug" in qoslint(command, "--help").stdout


def test_log_ends_with_its_command(qoslint):
    assert qoslint("cache", "--debug").stderr.startswith("debug ")
    assert qoslint("cache", "--debug", "--color", "invalid").returncode == 2
    assert qoslint("cache").stderr == ""


def test_environment_variable_enables_the_log(qoslint, monkeypatch):
    monkeypatch.setenv("QOSLINT_DEBUG", "1")
    assert qoslint("cache").stderr.startswith("debug ")


@pytest.mark.slow
def test_logs_renderers_and_git_without_changing_the_output(qoslint, repository):
    repository.write({"README.md": ""}).commit().write({**CHART, **OVERLAY}).commit()
    arguments = ("check", "--since", "HEAD~", "--format", "json")
    result = qoslint(*arguments, "--debug")
    assert result.stdout == qoslint(*arguments).stdout
    for command in ("git rev-parse", "template web charts/web", "kustomize (build )?base"):
        pid = re.search(rf"process (\d+): .*{command}", result.stderr)[1]
        assert f"process {pid} exited with status 0" in result.stderr
    assert CANARY not in result.stderr


@pytest.mark.slow
def test_values_are_not_logged(qoslint, repository):
    repository.write(CHART)
    log = qoslint("check", "charts/web", "--set", "password=hunter2", "--debug").stderr
    assert "template web" in log
    assert "hunter2" not in log


@pytest.mark.slow
def test_names_cannot_inject_terminal_or_ci_commands(qoslint, repository):
    repository.write({"a\x1b[2J\n::error::/kustomization.yaml": "resources: []"})
    log = qoslint("check", "--debug").stderr
    assert r"a\x1b[2J\n::error::" in log
    assert "\x1b" not in log


def test_arguments_of_configured_commands_are_not_logged(qoslint, repository):
    command = {"run": ["true", "--token", "hunter2"], "file": "a.txt"}
    repository.write({".qoslint.yaml": json.dumps({"commands": [command]}), "a.txt": ""})
    log = qoslint("check", "--allow-exec", "--debug").stderr
    assert re.search(r"process \d+: true", log), log
    assert "hunter2" not in log


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("https://example.com", "https://example.com"),
        ("https://user:secret@example.com:8443/index.yaml", "https://example.com:8443/index.yaml"),
        ("https://user:se/cr@et@example.com/a.tgz", "https://..."),
        ("https://example.com/t/secret/a.tgz?sig=se/cret#secret", "https://example.com/.../a.tgz"),
        ("https://example.com?user=a@secret", "https://..."),
        ("--depth=1", "--depth=1"),
    ],
)
def test_urls_are_abbreviated(url, expected):
    assert abbreviate_url(url) == expected
