"""Fixtures that run qoslint on small repositories."""

import json
import os
import re
import subprocess

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.schema import validate_json
from qoslint.discovery.plan.scanner import Scanner
from qoslint.project import revision_loader
from qoslint.rendering.shared_renders import SharedRenders
from tests.scenarios.builders import CONFIG

_MARK = re.compile(r"#\s*~\s*(QOS\d{3}(?:,\s*QOS\d{3})*)$")
_CASE_CONFIG = """
clusters:
  - name: c
    paths: [app.yaml]
    complete: {complete}
    kubernetes: "{kubernetes}"
    nodes: [{{name: n16, capacity: {{cpu: "4", memory: 16Gi}}}}]
"""
_SCHEMAS = {"rank": "ranking", "simulate": "simulation", "nodes": "node-list"}
_CASE_MARK = re.compile(r"\s*# ~ (QOS\d{3} \d+-\d+(, QOS\d{3} \d+-\d+)*)$")


@pytest.fixture(autouse=True)
def compare_cold_and_warm_cache(monkeypatch, tmp_path_factory):
    """Repeat each discovery that renders something from the cache, and require the same result."""

    def scan_twice(tree, paths, kind_filter, options, shared, named):
        options = options._replace(cache=options.cache or tmp_path_factory.mktemp("cache"))
        scanner = Scanner(tree, paths, kind_filter, options, shared, named)
        cold = scanner.discover()
        shared.save_plans()
        if shared.entries:
            warm = Scanner(tree, paths, kind_filter, options, SharedRenders(), named).discover()
            assert _describe_discovery(warm) == _describe_discovery(cold)
        return scanner

    monkeypatch.setattr(revision_loader, "Scanner", scan_twice)


def _describe_discovery(discovery):
    return (
        [(item.source.id, item.number, item.line, item.text) for item in discovery.documents],
        [(item.source.id, item.span, item.message, item.remote) for item in discovery.invalid],
        [(item.source.id, item.number, item.kind) for item in discovery.unparsed],
        discovery.read,
        discovery.notices,
    )


@pytest.fixture
def check_marked(repository):
    """Return a function giving the marked (`# ~ CODE`) and actual (file, line, code) sets."""

    def check(files):
        marked = {
            (file, number, code.strip())
            for file, text in files.items()
            for number, line in enumerate(text.lstrip("\n").splitlines(), start=1)
            if (mark := _MARK.search(line))
            for code in mark[1].split(",")
        }
        report = repository.write(files).check()
        actual = {
            (finding.location.file, finding.location.span.start.line, finding.rule)
            for finding in report.findings
        }
        assert marked, "nothing is marked"
        return marked, actual

    return check


@pytest.fixture
def check_case(repository):
    def run(text, kubernetes="1.36", complete="true"):
        expected = set()
        lines = []
        for number, line in enumerate(text.strip("\n").splitlines(), start=1):
            if mark := _CASE_MARK.search(line):
                for code, start, end in re.findall(r"(QOS\d{3}) (\d+)-(\d+)", mark[1]):
                    expected.add((code, "app.yaml", number, int(start), int(end)))
            lines.append(_CASE_MARK.sub("", line))
        repository.write(
            {
                ".qoslint.yaml": _CASE_CONFIG.format(kubernetes=kubernetes, complete=complete),
                "app.yaml": "\n".join(lines) + "\n",
            }
        )
        actual = {
            (
                finding.rule,
                finding.location.file,
                finding.location.span.start.line,
                finding.location.span.start.column,
                finding.location.span.end.column,
            )
            for finding in repository.check().findings
        }
        assert actual == expected
        (cluster,) = repository.facts()["clusters"]
        (pod,) = cluster["pods"]
        return pod

    return run


@pytest.fixture
def run_command(repository):
    """Return a function that runs a command on files and gives its stdout."""

    def run(name, files, *arguments):
        repository.write(files)
        result = CliRunner().invoke(cli, [name, str(repository.root), *arguments])
        assert result.exit_code == 0, result.output
        return result.stdout

    return run


@pytest.fixture
def run_text(run_command):
    """Return a function like `run_command` that collapses whitespace."""

    def run(name, files, *arguments):
        return " ".join(run_command(name, files, *arguments).split())

    return run


@pytest.fixture
def run_json(run_command):
    """Return a function like `run_command` that gives schema-validated JSON."""

    def run(name, files, *arguments):
        document = json.loads(run_command(name, files, *arguments, "--format", "json"))
        assert list(validate_json(document, _SCHEMAS[name])) == []
        return document

    return run


@pytest.fixture
def check_files(repository):
    """Return a function giving `CODE file:line` findings and the kinds of suppression used."""

    def check(files, *paths):
        report = repository.write({**CONFIG, **files}).check(*paths)
        assert not report.failed_checks
        actual = [
            f"{finding.rule} {finding.location.file}:{finding.location.span.start.line}"
            for finding in report.findings
        ]
        return actual, [finding.suppressed_by for finding in report.suppressed]

    return check


@pytest.fixture
def history(repository, monkeypatch):
    """Create an isolated Git repository with reproducible commit IDs."""
    git_history = GitHistory(repository)
    git_history.git("init", "--quiet", "--initial-branch=main")
    monkeypatch.chdir(repository.root)
    return git_history


@pytest.fixture
def list_new_suppressions(history):
    """Return a function giving (file, line, message) for the last commit's QOS007 findings."""

    def run(*arguments, since="HEAD~1"):
        result = history.run("check", "--since", since, *arguments, "--format", "json")
        assert result.exit_code in (0, 1), result.output or result.exception
        report = json.loads(result.stdout)
        return [
            (finding["at"]["file"], finding["at"]["line"], finding["message"])
            for finding in report["findings"]
            if finding["rule"] == "QOS007"
        ]

    return run


class GitHistory:
    """A Git repository with helpers to commit files and compare revisions."""

    def __init__(self, repository):
        self.repository = repository
        self.root = repository.root

    def git(self, *arguments):
        identity = {"NAME": "Ada", "EMAIL": "ada@example.org", "DATE": "2026-01-02T03:04:05Z"}
        environment = {
            f"GIT_{role}_{key}": value
            for role in ("AUTHOR", "COMMITTER")
            for key, value in identity.items()
        }
        result = subprocess.run(
            ["git", *arguments],
            cwd=self.root,
            env={**os.environ, **environment},
            capture_output=True,
            text=True,
            check=False,
        )
        assert result.returncode == 0, result.stderr
        return result.stdout

    def commit(self, files, *deleted):
        """Write `files`, remove `deleted` and commit."""
        self.repository.write(files)
        for name in deleted:
            (self.root / name).unlink()
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "--message", "change")
        return self

    def run(self, *arguments):
        return CliRunner().invoke(cli, arguments)

    def status(self, *arguments):
        result = CliRunner().invoke(cli, arguments, standalone_mode=False)
        assert result.exception is None
        return result.return_value

    def diff(self, *arguments):
        result = self.run("diff", *arguments)
        assert result.exit_code == 0, result.output
        return result.stdout

    def changes(self, *arguments):
        document = json.loads(self.diff(*arguments, "--format", "json"))
        assert list(validate_json(document, "changes")) == []
        return document
