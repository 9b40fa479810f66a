"""The Git hook, installed and run by pre-commit and prek in real commits."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.builders import format_container, format_pod
from tests.conftest import REPOSITORY_NAME
from tests.delivery.builders import BARE, LIMITS, REJECTED, limited_pod
from tests.programs import require_program

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parent.parent.parent
GUIDE = (ROOT / "docs/guides/ci.md").read_text("utf-8")
SIZE = "{requests: {cpu: 100m, memory: 100Mi}, limits: {memory: 200Mi}}"
CHART = {
    "chart/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n",
    "chart/templates/pod.yaml": format_pod(
        "charted", format_container('{{ include "resources" . }}'), namespace="shop"
    ),
    "chart/templates/_helpers.tpl": '{{ define "resources" }} ' + SIZE + " {{ end }}\n",
}


def run(*command, directory):
    return subprocess.run(
        command,
        cwd=directory,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        check=False,
    )


@pytest.fixture(scope="session")
def hook_cache(tmp_path_factory):
    """Return the directory in which all tests share installed hook environments."""
    return tmp_path_factory.mktemp("store")


@pytest.fixture(params=["pre-commit", "prek"])
def hook_tool(request, hook_cache, source_copy, monkeypatch):
    """Return the path of pre-commit or prek."""
    monkeypatch.setenv("PRE_COMMIT_HOME", str(hook_cache / "pre-commit"))
    monkeypatch.setenv("PREK_HOME", str(hook_cache / "prek"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(hook_cache / "cache"))
    monkeypatch.setenv("PIP_COMPILE", "false")  # It would take most of the time.
    monkeypatch.delenv("PYTHONPATH", raising=False)
    return require_program(request.param)


class HookedRepository:
    """A repository whose commits run a qoslint hook."""

    def __init__(self, clone, tool):
        self.clone = clone
        self.tool = tool

    def install_hook(self, source, arguments=""):
        """Install the hook using the guide's configuration."""
        revision = run("git", "rev-parse", "HEAD", directory=source).stdout.strip()
        (text,) = re.findall(r"```yaml\n(repos:\n  - repo: https.*?)```", GUIDE, re.DOTALL)
        for old, new in (
            (f"https://github.com/{REPOSITORY_NAME}", f"file://{source}"),
            ("v0.1.0", revision),
            ("{id: qoslint}", f"{{id: qoslint{arguments}}}"),
        ):
            assert old in text
            text = text.replace(old, new)
        self.clone.write({".pre-commit-config.yaml": text})
        result = run(self.tool, "install", directory=self.clone.directory)
        assert result.returncode == 0, result.stdout

    def commit(self, *arguments):
        """Run `git commit` and return (whether it committed, output)."""
        before = self.clone.git("rev-parse", "HEAD", check=False).stdout
        # With the same message, a commit that is amended within a second would keep its hash.
        message = f"A change after {before}"
        result = run("git", "commit", "-m", message, *arguments, directory=self.clone.directory)
        committed = self.clone.git("rev-parse", "HEAD", check=False).stdout != before
        assert committed is (result.returncode == 0), result.stdout
        return committed, result.stdout


@pytest.fixture
def hooked_repo(clone, hook_tool, source_copy):
    """Create an empty repository with the `qoslint` hook installed."""
    repo = HookedRepository(clone, hook_tool)
    repo.install_hook(source_copy)
    return repo


def test_try_repo_runs_the_hook(clone, hook_tool, source_copy):
    clone.commit({"pod.yaml": REJECTED})
    result = run(hook_tool, "try-repo", str(source_copy), "--all-files", directory=clone.directory)
    assert result.returncode == 1, result.stdout
    assert result.stdout.count("--> pod.yaml:5:") == result.stdout.count("QOS201") == 1


def test_first_commit_is_checked_in_full(hooked_repo):
    hooked_repo.clone.write({"pod.yaml": REJECTED})
    hooked_repo.clone.git("add", "--all")
    committed, output = hooked_repo.commit()
    assert not committed
    assert "QOS201" in output
    hooked_repo.clone.write({"pod.yaml": limited_pod()})
    hooked_repo.clone.git("add", "--all")
    assert hooked_repo.commit()[0]


def test_omits_preexisting_findings(hooked_repo):
    hooked_repo.clone.commit({"old.yaml": limited_pod("old", "50Mi"), "pod.yaml": limited_pod()})
    hooked_repo.clone.write({"pod.yaml": limited_pod(limit="300Mi")})
    hooked_repo.clone.git("add", "--all")
    committed, output = hooked_repo.commit()
    assert committed
    assert "QOS201" not in output


def test_skips_commit_of_unrelated_files(hooked_repo):
    hooked_repo.clone.commit({"old.yaml": limited_pod("old", "50Mi")})
    hooked_repo.clone.write({"main.go": "package main\n"})
    hooked_repo.clone.git("add", "--all")
    committed, output = hooked_repo.commit()
    assert committed
    assert "QOS" not in output
    committed, output = hooked_repo.commit("--amend")
    assert committed
    assert "QOS" not in output


def test_checks_index_instead_of_working_tree(hooked_repo):
    hooked_repo.clone.commit({"pod.yaml": limited_pod(), "other.yaml": limited_pod("other")})
    hooked_repo.clone.write({"pod.yaml": REJECTED})
    hooked_repo.clone.git("add", "--all")
    hooked_repo.clone.write(
        {"pod.yaml": limited_pod(), "other.yaml": format_pod("other", namespace="shop")}
    )
    hooked_repo.clone.write({"untracked.yaml": limited_pod("untracked", "50Mi")})
    committed, output = hooked_repo.commit()
    assert not committed
    assert "QOS201" in output
    assert "shop/web" in output
    assert "shop/other" not in output
    assert "shop/untracked" not in output
    assert "memory: 200Mi" in (hooked_repo.clone.directory / "pod.yaml").read_text("utf-8")


def test_checks_temporary_commit_index(hooked_repo):
    """`git commit --all` and `git commit FILE` use a temporary index."""
    hooked_repo.clone.commit({"pod.yaml": limited_pod(), "other.yaml": limited_pod("other")})
    hooked_repo.clone.write({"pod.yaml": REJECTED})
    committed, output = hooked_repo.commit("--all")
    assert not committed
    assert "QOS201" in output
    assert "shop/web" in output
    hooked_repo.clone.write({"other.yaml": limited_pod("other", "300Mi")})
    committed, output = hooked_repo.commit("other.yaml")
    assert committed
    assert "shop/web" not in output


def test_reports_effect_of_deleted_limit_range(hooked_repo):
    hooked_repo.clone.commit({"pod.yaml": BARE, "limits.yaml": LIMITS})
    hooked_repo.clone.git("rm", "--quiet", "limits.yaml")
    committed, output = hooked_repo.commit()
    assert committed
    assert "QOS001 Pod shop/web changes from Guaranteed to BestEffort" in output
    assert "This is because LimitRange shop/limits" in output


def test_fail_on_argument_blocks_commit(clone, hook_tool, source_copy):
    hooked_repo = HookedRepository(clone, hook_tool)
    hooked_repo.install_hook(source_copy, ", args: [--fail-on, warning]")
    clone.commit({"pod.yaml": BARE, "limits.yaml": LIMITS})
    clone.git("rm", "--quiet", "limits.yaml")
    committed, output = hooked_repo.commit()
    assert not committed
    assert "QOS001" in output


def test_reports_effect_of_edited_chart_helper(hooked_repo):
    hooked_repo.clone.commit(CHART)
    helpers = "chart/templates/_helpers.tpl"
    hooked_repo.clone.write({helpers: CHART[helpers].replace("200Mi", "50Mi")})
    hooked_repo.clone.git("add", "--all")
    committed, output = hooked_repo.commit()
    assert not committed
    assert "QOS201" in output
    assert "charted" in output


def test_runs_once_if_other_hook_types_are_installed(hooked_repo):
    hook_types = ("--hook-type=commit-msg", "--hook-type=post-commit")
    run(hooked_repo.tool, "install", *hook_types, directory=hooked_repo.clone.directory)
    hooked_repo.clone.write({"main.go": "package main\n"})
    hooked_repo.clone.git("add", "--all")
    committed, output = hooked_repo.commit()
    assert committed
    assert output.count("hook id: qoslint") == 1
    assert "--all-files" not in output


def test_all_files_says_that_it_checks_only_staged_changes(hooked_repo):
    hooked_repo.clone.commit({"old.yaml": limited_pod("old", "50Mi")})
    hooked_repo.clone.write({"main.go": "package main\n"})
    hooked_repo.clone.git("add", "--all")
    result = run(hooked_repo.tool, "run", "--all-files", directory=hooked_repo.clone.directory)
    assert "checking only the staged changes" in result.stdout


def test_push_checks_pushed_range(hooked_repo):
    first = hooked_repo.clone.commit({"old.yaml": limited_pod("old", "50Mi")})
    second = hooked_repo.clone.commit({"pod.yaml": REJECTED})
    refs = ("run", "--from-ref", first, "--to-ref", second)
    result = run(hooked_repo.tool, *refs, directory=hooked_repo.clone.directory)
    assert result.returncode == 1, result.stdout
    assert "shop/web" in result.stdout
    assert "shop/old" not in result.stdout


@pytest.mark.parametrize("example", ["gitops", "shop"])
def test_checks_whole_example_when_nothing_is_staged(hooked_repo, example):
    shutil.copytree(ROOT / "examples" / example, hooked_repo.clone.directory, dirs_exist_ok=True)
    # The hook would try to download this release's chart.
    (hooked_repo.clone.directory / "clusters/branch/metrics.yaml").unlink(missing_ok=True)
    hooked_repo.clone.commit()
    result = run(hooked_repo.tool, "run", "--all-files", directory=hooked_repo.clone.directory)
    qoslint = ("env", f"PYTHONPATH={ROOT}", sys.executable, "-m", "qoslint")
    check = (*qoslint, "check", "--quiet")
    direct = run(*check, directory=hooked_repo.clone.directory)
    assert result.returncode == direct.returncode == 1
    assert " ".join(direct.stdout.split()) in " ".join(result.stdout.split())
