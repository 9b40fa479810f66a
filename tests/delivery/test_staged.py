"""`check --staged` and `check --context`, which hooks call."""

import os
import shutil
import subprocess

import pytest

from tests.cli.conftest import run_in_process
from tests.delivery.builders import BARE, LIMITS, REJECTED, limited_pod
from tests.project import builders


@pytest.fixture
def run_check(clone):
    """Return a function that runs `qoslint check` and gives (exit status, output)."""

    def run(*arguments, **environment):
        result = run_in_process(
            *("check", "--format", "concise", *arguments),
            cwd=clone.directory,
            env={**os.environ, **environment},
            stderr=subprocess.STDOUT,
        )
        return result.returncode, result.stdout

    return run


def test_checks_staged_contents(clone, run_check):
    clone.commit({"pod.yaml": limited_pod(), "old.yaml": limited_pod("old", "50Mi")})
    clone.write({"pod.yaml": REJECTED})
    clone.git("add", "--all")
    clone.write({"pod.yaml": limited_pod(), "untracked.yaml": limited_pod("untracked", "50Mi")})
    clone.git("rm", "--cached", "--quiet", "old.yaml")
    status, output = run_check("--staged")
    assert status == 1
    assert "pod.yaml:5:" in output
    assert "QOS201" in output
    assert "shop/web" in output
    assert "shop/old" not in output
    assert "shop/untracked" not in output


def test_reports_effect_of_staged_deletion(clone, run_check):
    clone.commit({"limits.yaml": LIMITS, "pod.yaml": BARE})
    clone.git("rm", "--quiet", "limits.yaml")
    status, output = run_check("--staged", "--fail-on", "warning")
    assert status == 1
    assert "QOS001 Pod shop/web changes from Guaranteed to BestEffort" in output


def test_all_staged_files_are_new_before_first_commit(clone, run_check):
    clone.write({"pod.yaml": REJECTED, "other.yaml": limited_pod("other", "50Mi")})
    clone.git("add", "pod.yaml")
    status, output = run_check("--staged")
    assert status == 1
    assert "shop/web" in output
    assert "shop/other" not in output


def test_deleting_last_manifest_passes(clone, run_check):
    clone.commit({"pod.yaml": REJECTED})
    clone.git("rm", "--quiet", "pod.yaml")
    assert run_check("--staged")[0] == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "relevant"),
    [
        ("main.go", False),
        ("docs/README.md", False),
        ("docs/index.md", False),
        ("LICENSE", False),
        ("services/new/README.md", True),
        ("docs/values.yaml.prod", True),
        ("docs/prod", True),
        ("chart/README.md", True),
        ("docs/notes.YAML", True),
        ("chart/files/anything", True),
        ("chart/templates/deep/_helpers.tpl", True),
        ("chart.go", False),
        ("overlay/.env", True),
    ],
)
def test_skips_files_that_cannot_affect_pods(clone, run_check, file, relevant):
    clone.commit(
        {
            "chart/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n",
            "overlay/kustomization.yaml": "resources: [pod.yaml]\n",
            "overlay/pod.yaml": limited_pod(),
            "docs/index.md": "",
        }
    )
    clone.write({file: "nothing: special\n"})
    clone.git("add", "--all")
    status, output = run_check("--staged")
    assert status == 0
    assert ("no staged file affects pods" in output) is not relevant


def test_link_to_a_directory_is_relevant(clone, run_check):
    clone.commit({"envs/a/pod.yaml": limited_pod()})
    (clone.directory / "current").symlink_to("envs/a")
    clone.git("add", "--all")
    assert "no staged file affects pods" not in run_check("--staged")[1]


def test_deleting_documentation_is_relevant(clone, run_check):
    clone.commit({"pod.yaml": limited_pod(), "jobs/README.md": "Jobs\n"})
    clone.git("rm", "--quiet", "jobs/README.md")
    assert "no staged file affects pods" not in run_check("--staged")[1]


@pytest.mark.parametrize(
    ("link", "destination", "relevant"),
    [
        ("pod.yaml", "docs/pod.md", True),
        ("files", "docs", True),
        ("README.md", "docs/pod.md", False),
        ("pod.yaml", "docs/other.md", False),
    ],
)
def test_edit_behind_a_link_is_judged_by_the_link(clone, run_check, link, destination, relevant):
    (clone.directory / link).symlink_to(destination)
    clone.commit({"docs/pod.md": limited_pod(), "docs/other.md": limited_pod()})
    clone.write({"docs/pod.md": REJECTED})
    clone.git("add", "--all")
    assert ("no staged file affects pods" in run_check("--staged")[1]) is not relevant


def test_directory_without_a_manifest_exists_in_the_index(clone, run_check):
    clone.git("remote", "add", "origin", builders.URL)
    clone.commit({"web.yaml": builders.application("web", "web"), "web/pod.yaml": limited_pod()})
    clone.write({"jobs.yaml": builders.application("jobs", "jobs"), "jobs/.gitkeep": ""})
    clone.git("add", "--all")
    assert run_check("--staged")[0] == 0
    clone.git("commit", "--quiet", "--message=Add jobs")
    clone.git("rm", "--quiet", "jobs/.gitkeep")
    assert run_check("--staged")[0] == 1


def test_nothing_staged_checks_everything_except_during_commit(clone, run_check):
    clone.commit({"pod.yaml": REJECTED})
    assert run_check("--staged")[0] == 1
    assert run_check("--staged", GIT_INDEX_FILE=".git/index")[0] == 0


def test_honors_git_index_file(clone, run_check):
    clone.commit({"pod.yaml": limited_pod()})
    index = str(clone.directory / ".git" / "index.other")
    clone.write({"pod.yaml": REJECTED})
    clone.git("read-tree", "HEAD", GIT_INDEX_FILE=index)
    clone.git("add", "--all", GIT_INDEX_FILE=index)
    assert run_check("--staged", GIT_INDEX_FILE=index)[0] == 1
    assert run_check("--staged", GIT_INDEX_FILE=str(clone.directory / ".git" / "index"))[0] == 0


def test_push_compares_with_from_ref(clone, run_check):
    clone.commit({"old.yaml": limited_pod("old", "50Mi")})
    first = clone.git("rev-parse", "HEAD")
    clone.commit({"pod.yaml": REJECTED})
    status, output = run_check("--staged", PRE_COMMIT_FROM_REF=first)
    assert status == 1
    assert "shop/web" in output
    assert "shop/old" not in output


def test_unresolved_merge_is_an_error(clone, run_check):
    clone.commit({"pod.yaml": limited_pod()})
    clone.git("checkout", "--quiet", "-b", "other")
    clone.commit({"pod.yaml": REJECTED})
    clone.git("checkout", "--quiet", "main")
    clone.commit({"pod.yaml": limited_pod(limit="300Mi")})
    clone.git("merge", "other", check=False)
    status, output = run_check("--staged")
    assert status == 2
    assert "the index has conflicts: resolve them and stage the result" in output


@pytest.mark.parametrize("options", [("--since", "HEAD"), ("--fix",)])
def test_rejects_incompatible_options(clone, run_check, options):
    clone.commit({"pod.yaml": limited_pod()})
    clone.write({"pod.yaml": REJECTED})
    clone.git("add", "--all")
    status, output = run_check("--staged", *options)
    assert status == 2
    assert "--s" in output


def test_context_applies_but_is_not_checked(clone, run_check):
    clone.write(
        {"a/pod.yaml": BARE, "b/limits.yaml": LIMITS, "b/old.yaml": limited_pod("old", "50Mi")}
    )
    status, without_context = run_check("--isolated", "a/pod.yaml")
    assert "QOS103" in without_context
    status, output = run_check("a/pod.yaml")
    assert status == 0
    assert "QOS103" not in output
    assert "shop/old" not in output


def test_declared_clusters_override_context(clone, run_check):
    config = "clusters: [{name: prod, paths: [a]}]\n"
    clone.write({"a/pod.yaml": BARE, "b/limits.yaml": LIMITS, ".qoslint.yaml": config})
    assert "QOS103" in run_check("--context", ".", "--", "a/pod.yaml")[1]


def test_push_checks_pushed_branch_instead_of_checkout(clone, run_check):
    clone.commit({"old.yaml": limited_pod("old")})
    first = clone.git("rev-parse", "HEAD")
    clone.git("checkout", "--quiet", "-b", "other")
    clone.commit({"pod.yaml": REJECTED})
    pushed = clone.git("rev-parse", "HEAD")
    clone.git("checkout", "--quiet", "main")
    clone.write({"untracked.yaml": limited_pod("untracked", "50Mi")})
    status, output = run_check("--staged", PRE_COMMIT_FROM_REF=first, PRE_COMMIT_TO_REF=pushed)
    assert status == 1
    assert "shop/web" in output
    assert "shop/untracked" not in output
    status, output = run_check("--staged", PRE_COMMIT_FROM_REF=first, PRE_COMMIT_TO_REF=first)
    assert status == 1
    assert "shop/untracked" in output


def test_push_ignores_staged_changes(clone, run_check):
    clone.commit({"old.yaml": limited_pod("old")})
    first = clone.git("rev-parse", "HEAD")
    clone.commit({"pod.yaml": REJECTED})
    clone.write({"pod.yaml": limited_pod()})
    clone.git("add", "--all")
    status, output = run_check("--staged", PRE_COMMIT_FROM_REF=first, PRE_COMMIT_TO_REF="HEAD")
    assert status == 1
    assert "shop/web" in output


def record_directory(directory):
    """Map each path under a directory to its modification time and contents."""
    return {
        str(path.relative_to(directory)): (
            path.stat().st_mtime_ns,
            path.is_file() and path.read_bytes(),
        )
        for path in directory.rglob("*")
    }


@pytest.mark.parametrize(
    "arguments",
    [("--staged",), ("--since", "HEAD"), ("--since", "HEAD~1", "--config-from", "HEAD")],
)
def test_does_not_write_to_git_directory(clone, run_check, arguments):
    clone.commit({"other.yaml": limited_pod("other")})
    clone.commit({"folder/pod.yaml": limited_pod()})
    clone.write({"folder/pod.yaml": REJECTED})
    clone.git("add", "--all")
    os.utime(clone.directory / "other.yaml", (1, 1))  # Invite an index refresh.
    before = record_directory(clone.directory / ".git")
    assert run_check(*arguments)[0] == 1
    assert record_directory(clone.directory / ".git") == before


def test_does_not_write_to_git_directory_before_first_commit(clone, run_check):
    clone.write({"folder/pod.yaml": REJECTED})
    clone.git("add", "--all")
    before = record_directory(clone.directory / ".git")
    assert run_check("--staged")[0] == 1
    assert record_directory(clone.directory / ".git") == before


@pytest.mark.slow
def test_ignores_intent_to_add_files(clone, run_check):
    clone.commit({"old.yaml": limited_pod("old")})
    clone.write(
        {"kustomization.yaml": "resources: [old.yaml, pod.yaml]\n", "pod.yaml": limited_pod()}
    )
    clone.git("add", "kustomization.yaml")
    clone.git("add", "--intent-to-add", "pod.yaml")
    assert "resource pod.yaml does not exist" in run_check("--staged")[1]


@pytest.mark.parametrize("object_format", ["sha1", "sha256"])
def test_supports_both_object_formats(workspace, clone, run_check, object_format):
    shutil.rmtree(workspace / ".git")
    clone.git("init", "--quiet", f"--object-format={object_format}")
    clone.write({"pod.yaml": REJECTED})
    clone.git("add", "--all")
    assert run_check("--staged")[0] == 1
    clone.git("commit", "--quiet", "--message", "First.")
    clone.git("rm", "--quiet", "pod.yaml")
    assert run_check("--staged")[0] == 0


def test_reads_config_and_baseline_from_index(clone, run_check):
    clone.write({"pod.yaml": REJECTED, "conf/strict.yaml": "rules: {severity: {QOS201: note}}\n"})
    assert run_check("--write-baseline", "known.json")[0] == 0
    clone.git("add", "--all")
    clone.write({"known.json": "broken", "conf/strict.yaml": "broken"})
    status, output = run_check("--staged", "--baseline", "known.json")
    assert status == 0, output
    assert "the baseline suppresses 1 more finding: QOS201" in output
    status, output = run_check("--staged", "--config", "conf/strict.yaml")
    assert status == 0, output
    assert "note: QOS201" in output


def test_reads_untracked_config_from_disk(clone, run_check, tmp_path):
    clone.write({"pod.yaml": REJECTED})
    clone.git("add", "--all")
    clone.write({"untracked.yaml": "rules: {severity: {QOS201: note}}\n"})
    (tmp_path / "elsewhere.yaml").write_text("rules: {severity: {QOS201: note}}\n")
    for config_path in ("untracked.yaml", str(tmp_path / "elsewhere.yaml")):
        status, output = run_check("--staged", "--config", config_path)
        assert status == 0, output
        assert "note: QOS201" in output
