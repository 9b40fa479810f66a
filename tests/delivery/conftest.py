"""A minimal GitHub Actions runner and Git repositories for the delivery tests."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from qoslint.source.document import load_yaml
from tests.programs import require

ROOT = Path(__file__).parent.parent.parent


def _to_expression_string(value):
    return {None: "", True: "true", False: "false"}.get(value, value)


class ActionRunner:
    """An emulator for the action's steps: environment, expressions, outputs and summary."""

    def __init__(self, workspace, temp):
        self.action = load_yaml((ROOT / "action.yml").read_text("utf-8"))
        self.workspace = workspace
        self.temp = temp
        self.install = None
        """An existing installation to use, or None to run the install step."""
        self.system = "Linux"
        self.failing_actions = set()
        self.event = {"event_name": "push", "event": {}, "action_path": str(ROOT)}

    def run(self, **inputs):
        """Run the action and return its status, outputs, used actions, log and summary."""
        self.temp.mkdir(exist_ok=True)
        defaults = {name: spec.get("default", "") for name, spec in self.action["inputs"].items()}
        overrides = {name.replace("_", "-"): value for name, value in inputs.items()}
        assert overrides.keys() <= defaults.keys(), "an input that there is not"
        self.context = {"inputs": {**defaults, **overrides}, "github": self.event, "steps": {}}
        self.context["runner"] = {"os": self.system, "temp": str(self.temp)}
        self.failed = False
        summary = self.temp / "summary"
        summary.write_text("before\n", "utf-8")
        used, caches, log = {}, {}, []
        for step in self.action["runs"]["steps"]:
            if not self._should_run(step.get("if", "success()")):
                continue
            if "uses" in step:
                name = step["uses"].partition("@")[0]
                (caches if "/cache/" in name else used)[name] = self._expand_values(step["with"])
                if name in self.failing_actions:
                    self.context["steps"][step.get("id")] = {"outcome": "failure"}
                    self.failed = self.failed or not step.get("continue-on-error")
            elif step.get("id") == "install" and self.install is not None:
                outputs = {"scratch": self.install, "pip-python": sys.executable}
                self.context["steps"]["install"] = {"outputs": outputs}
            else:
                log.append(self._run_script(step, summary))
        outputs = {
            name: self._expand(spec["value"]) for name, spec in self.action["outputs"].items()
        }
        return SimpleNamespace(
            failed=self.failed,
            outputs=outputs,
            used=used,
            caches=caches,
            log="".join(log),
            summary=summary.read_text("utf-8"),
        )

    def _should_run(self, condition):
        """Evaluate an `if`; without a status function it implies `success()`."""
        checks_status = any(
            name in condition for name in ("success()", "cancelled()", "always()", "failure()")
        )
        return bool(self._evaluate(condition)) and (checks_status or not self.failed)

    def _run_script(self, step, summary):
        output = self.temp / "output"
        output.write_text("", "utf-8")
        script = self.temp / "script.sh"
        script.write_text(step["run"], "utf-8")
        inherited = ("PATH", "HOME", "LANG", "XDG_CACHE_HOME", "PYTHONPATH", "GIT_CONFIG_GLOBAL")
        inherited += ("GIT_CONFIG_NOSYSTEM", "SSL_CERT_FILE")
        result = subprocess.run(
            ["bash", "--noprofile", "--norc", "-eo", "pipefail", str(script)],
            cwd=self.workspace / self._expand(step.get("working-directory", ".")),
            env={
                **{name: os.environ[name] for name in inherited if name in os.environ},
                **self._expand_values(step.get("env", {})),
                "GITHUB_OUTPUT": str(output),
                "GITHUB_STEP_SUMMARY": str(summary),
                "GITHUB_EVENT_NAME": self.event["event_name"],
                "GITHUB_SHA": self.event.get("sha", ""),
                "GITHUB_WORKSPACE": str(self.workspace),
                "QOSLINT_RENDERER_PATH": os.environ["QOSLINT_RENDERER_PATH"],
                "RUNNER_TEMP": str(self.temp),
            },
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            check=False,
        )
        self.failed = self.failed or result.returncode != 0
        lines = [line.partition("=") for line in output.read_text("utf-8").splitlines()]
        if "id" in step:
            outputs = {name: value for name, _, value in lines}
            self.context["steps"][step["id"]] = {"outputs": outputs}
        return result.stdout

    def _expand_values(self, mapping):
        return {name: self._expand(str(value)) for name, value in mapping.items()}

    def _expand(self, text):
        return re.sub(
            r"\$\{\{(.*?)\}\}",
            lambda match: str(_to_expression_string(self._evaluate(match[1]))),
            text,
        )

    def _evaluate(self, expression):
        expression = expression.removeprefix("${{").removesuffix("}}").strip()
        for alternative in expression.split("||"):
            for term in alternative.split("&&"):
                value = self._evaluate_comparison(term.strip())
                if not value:
                    break
            if value:
                break
        return value

    def _evaluate_comparison(self, text):
        for operator in ("==", "!="):
            left, separator, right = text.partition(operator)
            if separator:
                same = _to_expression_string(
                    self._evaluate_operand(left.strip())
                ) == _to_expression_string(self._evaluate_operand(right.strip()))
                return same == (operator == "==")
        return self._evaluate_operand(text)

    def _evaluate_operand(self, text):
        match text:
            case "success()":
                return not self.failed
            case "!cancelled()":
                return True
        if text.startswith("'"):
            return text.strip("'")
        value = self.context
        for part in text.split("."):
            value = (value or {}).get(part)
        return value


@pytest.fixture
def workspace(tmp_path):
    """Create the checkout directory."""
    directory = tmp_path / "work space"
    directory.mkdir()
    return directory


def create_installation(tmp_path):
    """Fake the install step's result with a wrapper around the interpreter under test."""
    programs = tmp_path / "scratch" / "venv" / "bin"
    programs.mkdir(parents=True)
    program = programs / "python"
    program.write_text(f'#!/bin/sh\nexec "{sys.executable}" "$@"\n', "utf-8")
    program.chmod(0o755)
    return str(tmp_path / "scratch")


@pytest.fixture
def runner(workspace, tmp_path):
    """Return a runner that skips the install step."""
    action_runner = ActionRunner(workspace, tmp_path / "runner")
    action_runner.install = create_installation(tmp_path)
    return action_runner


class GitClone:
    """A Git repository with helpers to write and commit files."""

    def __init__(self, directory):
        self.directory = directory
        self.git("init", "--quiet", "--initial-branch=main")

    def git(self, *arguments, check=True, **environment):
        result = subprocess.run(
            ["git", *arguments],
            cwd=self.directory,
            env={**os.environ, **environment},
            capture_output=True,
            text=True,
            check=False,
        )
        assert result.returncode == 0 or not check, result.stderr
        return result.stdout.strip() if check else result

    def write(self, files):
        for name, text in files.items():
            path = self.directory / name
            path.parent.mkdir(parents=True, exist_ok=True)
            lines = text.removeprefix("\n").splitlines()
            margin = min((len(line) - len(line.lstrip()) for line in lines if line), default=0)
            path.write_text("".join(f"{line[margin:]}\n" for line in lines), "utf-8")

    def commit(self, files=(), message="A change."):
        self.write(dict(files))
        self.git("add", "--all")
        self.git("commit", "--quiet", "--no-verify", "--message", message)
        return self.git("rev-parse", "HEAD")


@pytest.fixture
def clone(workspace, monkeypatch):
    """Create a repository that ignores the user's settings for pre-commit and prek."""
    for name in [key for key in os.environ if key.startswith(("PRE_COMMIT", "PREK"))]:
        monkeypatch.delenv(name)
    return GitClone(workspace)


@pytest.fixture(scope="session")
def source_copy(tmp_path_factory):
    """Commit this project's working tree to a new repository to install qoslint from."""
    if not (ROOT / ".git").exists():
        pytest.skip("this is no clone, whose files Git could list")
    download_dir = str(tmp_path_factory.mktemp("reached"))
    download = (
        "-m",
        "pip",
        "download",
        "--quiet",
        "--no-deps",
        "--dest",
        download_dir,
        "hatchling",
    )
    result = subprocess.run([sys.executable, *download], capture_output=True, check=False)
    require(result.returncode == 0, "a package index")
    directory = tmp_path_factory.mktemp("source")
    listing = ("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    names = subprocess.run(listing, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    for name in names.split("\0"):
        if (ROOT / name).is_file() and not name.startswith("tests/"):
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, directory / name)
    identity = ("-c", "user.name=Ada", "-c", "user.email=ada@example.org")
    for command in (("init", "--quiet"), ("add", "--all"), ("commit", "--quiet", "-m", "All.")):
        subprocess.run(["git", *identity, *command], cwd=directory, check=True, capture_output=True)
    return directory
