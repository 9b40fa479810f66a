"""Hostile Git config and objects cannot run programs or write outside a copy."""

import os
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.system import process
from qoslint.git import revision_copies
from qoslint.git.copy_directory import choose_temp_root
from qoslint.git.process import find_git
from qoslint.git.revisions import WorktreeFiles, resolve_revision

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: api, namespace: shop}
spec:
  containers:
    - name: app
      image: registry.example/app:1
      resources: {limits: {cpu: "1", memory: 1Gi}}
"""
HOOKS = (
    *("post-checkout", "pre-commit", "post-index-change", "reference-transaction", "post-merge"),
    *("fsmonitor-watchman", "post-rewrite", "pre-auto-gc", "proc-receive"),
)
CONFIG = """
[core]
	fsmonitor = {trap}
	hooksPath = {hooks}
	pager = {trap}
	editor = {trap}
	sshCommand = {trap}
	askPass = {trap}
	gitProxy = {trap}
	alternateRefsCommand = {trap}
	attributesFile = {attributes}
[pager]
	ls-tree = {trap}
	cat-file = {trap}
	rev-parse = {trap}
[diff]
	external = {trap}
[diff "x"]
	textconv = {trap}
	command = {trap}
[filter "x"]
	clean = {trap}
	smudge = {trap}
	process = {trap}
	required = true
[merge "x"]
	driver = {trap}
[alias]
	ls-tree = !{trap}
	cat-file = !{trap}
	merge-base = !{trap}
[credential]
	helper = {trap}
[gpg]
	program = {trap}
[uploadpack]
	packObjectsHook = {trap}
[include]
	path = {included}
[remote "origin"]
	url = ext::{trap}
	uploadpack = {trap}
	promisor = true
	partialclonefilter = blob:none
[extensions]
	partialClone = origin
[submodule "sub"]
	url = ext::{trap}
	update = !{trap}
"""


class TrappedRepository:
    """A repository with a trap program that creates a marker file when run."""

    def __init__(self, directory):
        self.root = directory / "root"
        self.marker = directory / "started"
        self.trap = directory / "trap"
        self.trap.write_text(f"#!/bin/sh\necho \"$0 $*\" >> '{self.marker}'\ncat\n", "utf-8")
        self.trap.chmod(0o755)
        self.root.mkdir()
        self.git("init", "--quiet", "--initial-branch=main")

    def git(self, *arguments, stdin=None):
        identity = {"NAME": "Ada", "EMAIL": "ada@example.org", "DATE": "2026-01-02T03:04:05Z"}
        roles = ("AUTHOR", "COMMITTER")
        names = {f"GIT_{role}_{key}": value for role in roles for key, value in identity.items()}
        result = subprocess.run(
            ["git", *arguments],
            cwd=self.root,
            env={**os.environ, **names},
            input=stdin,
            capture_output=True,
            check=False,
        )
        assert result.returncode == 0, result.stderr
        return result.stdout.decode().strip()

    def commit(self, files):
        for name, text in files.items():
            path = self.root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, "utf-8")
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message", "change")

    def arm(self):
        """Point every hook and program option at the trap."""
        hooks, included = self.root.parent / "hooks", self.root.parent / "included"
        hooks.mkdir()
        for name in HOOKS:
            (hooks / name).symlink_to(self.trap)
        included.write_text(f"[core]\n\tfsmonitor = {self.trap}\n", "utf-8")
        attributes = self.root.parent / "attributes"
        attributes.write_text("* filter=x diff=x merge=x\n", "utf-8")
        with (self.root / ".git/config").open("a", encoding="utf-8") as stream:
            stream.write(
                CONFIG.format(trap=self.trap, hooks=hooks, included=included, attributes=attributes)
            )


@pytest.fixture
def trapped(tmp_path, monkeypatch):
    repository = TrappedRepository(tmp_path)
    monkeypatch.chdir(repository.root)
    return repository


@pytest.fixture
def started_programs(monkeypatch):
    """The names of the programs that the test starts."""
    names = []
    start = subprocess.Popen

    def recording(command, **options):
        names.append(Path(command[0]).name)
        return start(command, **options)

    monkeypatch.setattr(process.subprocess, "Popen", recording)
    return names


def run_diff(*arguments):
    result = CliRunner().invoke(cli, ["diff", *arguments])
    return result.stdout if result.exit_code == 0 else str(result.exception)


@pytest.mark.slow
def test_configured_programs_are_not_run(trapped, started_programs):
    trapped.commit({"api.yaml": POD, ".gitattributes": "* filter=x diff=x merge=x ident\n"})
    trapped.commit({"api.yaml": POD.replace("1Gi", "2Gi")})
    trapped.arm()
    (trapped.root / "api.yaml").write_text(POD.replace("1Gi", "3Gi"), "utf-8")
    output = run_diff("HEAD~1")
    assert "limits.memory: 1Gi → 3Gi" in output
    assert "limits.memory: 1Gi → 2Gi" in run_diff("HEAD~1", "HEAD")
    assert set(started_programs) == {"git"}
    assert not trapped.marker.exists(), trapped.marker.read_text()


def test_plain_git_triggers_trap(trapped):
    trapped.commit({"api.yaml": POD})
    trapped.arm()
    subprocess.run(["git", "status"], cwd=trapped.root, capture_output=True, check=False)
    assert trapped.marker.exists()


@pytest.mark.slow
def test_partial_clone_does_not_fetch(trapped, started_programs):
    trapped.commit({"api.yaml": POD})
    blob = trapped.git("rev-parse", "HEAD:api.yaml")
    trapped.commit({"api.yaml": POD.replace("1Gi", "2Gi")})
    trapped.arm()
    (trapped.root / ".git/objects" / blob[:2] / blob[2:]).unlink()
    assert "git fetch --refetch --no-filter" in run_diff("HEAD~1")
    assert set(started_programs) == {"git"}
    assert not trapped.marker.exists(), trapped.marker.read_text()


@pytest.mark.slow
def test_git_inside_repository_is_not_run(trapped, monkeypatch):
    trapped.commit({"api.yaml": POD, "bin/git": "#!/bin/sh\ntouch started\n"})
    (trapped.root / "bin/git").chmod(0o755)
    monkeypatch.setenv("PATH", f"{trapped.root / 'bin'}{os.pathsep}{os.environ['PATH']}")
    assert "or eviction changes in 1 workload" in run_diff("HEAD")
    assert not (trapped.root / "started").exists()


@pytest.mark.slow
def test_committed_symlinks_are_ignored(trapped, tmp_path):
    outside = tmp_path / "outside.yaml"
    outside.write_text(POD.replace("name: api", "name: outside"), "utf-8")
    (trapped.root / "link.yaml").symlink_to(outside)
    (trapped.root / "folder").symlink_to(tmp_path)
    trapped.commit({"api.yaml": POD})
    (trapped.root / "link.yaml").unlink()
    (trapped.root / "folder").unlink()
    trapped.commit({"folder/api.yaml": POD.replace("name: api", "name: inner")})
    output = run_diff("HEAD~1", "HEAD")
    assert "outside" not in output
    assert "Pod shop/inner" in output


@pytest.mark.slow
def test_unusual_file_names_are_read(trapped):
    trapped.commit({"api.yaml": POD})
    trapped.commit({'a\nb "c"\t\u202e.yaml': POD.replace("name: api", "name: odd")})
    output = run_diff("HEAD~1", "HEAD")
    assert "Pod shop/odd" in output
    assert "\u202e" not in output


@pytest.mark.slow
@pytest.mark.parametrize("name", ["..", ".git", ".GIT"])
def test_unsafe_tree_entries_are_not_extracted(trapped, name, tmp_path):
    trapped.commit({"api.yaml": POD})
    content = POD.replace("name: api", "name: escaped")
    blob = trapped.git("hash-object", "-w", "--stdin", stdin=content.encode())
    inner = trapped.git("mktree", stdin=f"100644 blob {blob}\tescaped.yaml\n".encode())
    good = trapped.git("rev-parse", "HEAD:api.yaml")
    entries = f"040000 tree {inner}\t{name}\n100644 blob {good}\tapi.yaml\n"
    tree = trapped.git("mktree", stdin=entries.encode())
    commit = trapped.git("commit-tree", tree, "-p", "HEAD", "-m", "escape")
    output = run_diff("HEAD", commit)
    assert "or eviction changes in 1 workload" in " ".join(output.split())
    assert list(tmp_path.rglob("escaped.yaml")) == []


@pytest.mark.slow
def test_submodule_is_not_cloned(trapped, started_programs):
    trapped.commit({"api.yaml": POD})
    commit = trapped.git("rev-parse", "HEAD")
    trapped.git("update-index", "--add", "--cacheinfo", f"160000,{commit},sub")
    (trapped.root / ".gitmodules").write_text(
        f'[submodule "sub"]\n\tpath = sub\n\turl = ext::{trapped.trap}\n', "utf-8"
    )
    tree = trapped.git("write-tree")
    with_module = trapped.git("commit-tree", tree, "-p", "HEAD", "-m", "module")
    trapped.arm()
    result = CliRunner().invoke(cli, ["diff", "HEAD", with_module])
    assert result.exit_code == 0
    assert "Manifests in submodule sub" in result.stderr
    assert set(started_programs) == {"git"}
    assert not trapped.marker.exists(), trapped.marker.read_text()


@pytest.mark.slow
def test_ten_thousand_files_are_compared(trapped):
    containers = "[{name: a, image: b}]"
    pod = (
        f"apiVersion: v1\nkind: Pod\nmetadata: {{name: p%d}}\nspec: {{containers: {containers}}}\n"
    )
    trapped.commit({f"d{n % 100}/p{n}.yaml": pod % n for n in range(10_000)})
    trapped.commit(
        {
            "d7/p7.yaml": pod.replace(
                "{name: a, ", "{name: a, resources: {requests: {memory: 1Gi}}, "
            )
            % 7
        }
    )
    assert ", 9999 unchanged" in run_diff("HEAD~1", "HEAD")


@pytest.mark.slow
def test_ignored_subcharts_exist_in_both_revisions(trapped):
    dependency = "dependencies: [{name: sub, version: 1.x.x}]\n"
    trapped.commit(
        {
            ".gitignore": "charts/\n",
            "web/Chart.yaml": f"apiVersion: v2\nname: web\nversion: 1.0.0\n{dependency}",
            "web/templates/pod.yaml": POD,
        }
    )
    files = {
        "web/charts/sub/Chart.yaml": "apiVersion: v2\nname: sub\nversion: 1.0.0\n",
        "web/charts/sub/templates/pod.yaml": POD.replace("name: api", "name: sub"),
    }
    for name, content in files.items():
        path = trapped.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content, "utf-8")
    assert "or eviction changes in 2 workloads" in " ".join(run_diff("HEAD").split())


def test_revision_has_files_with_any_suffix(trapped):
    files = {"api.yaml": POD, "nodes/kubelet.conf": "", "main.go": "", "jobs/.gitkeep": ""}
    trapped.commit(files)
    assert list_copied_files(trapped) == set(files)


def list_copied_files(trapped):
    git = find_git(trapped.root)
    with ExitStack() as stack:
        copies = revision_copies.RevisionCopies(git, stack, from_work_tree=True)
        return set(copies.open_commit(resolve_revision(git, "HEAD")).files)


@pytest.fixture
def with_submodule(trapped):
    """A repository with a submodule that has a pod, and with an ignored file."""
    trapped.commit({"api.yaml": POD, ".gitignore": "ignored/\n"})
    commit = trapped.git("rev-parse", "HEAD")
    trapped.git("update-index", "--add", "--cacheinfo", f"160000,{commit},sub")
    trapped.git("commit", "--quiet", "--message", "module")
    for name in ("ignored/more.yaml", "sub/pod.yaml", "sub/Chart.yaml", "sub/templates/_helper"):
        path = trapped.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(POD, "utf-8")
    return trapped


@pytest.mark.slow
def test_submodule_notice_is_printed_once(with_submodule):
    with_submodule.commit({"api.yaml": POD.replace("1Gi", "2Gi")})
    messages = [
        CliRunner().invoke(cli, ["diff", *item]).stderr for item in (["HEAD~1"], ["HEAD~1", "HEAD"])
    ]
    assert [item.count("Manifests in submodule sub") for item in messages] == [1, 1]
    assert "are read from the working tree for both revisions" in messages[0]
    assert "are not compared" in messages[1]


def test_root_chart_does_not_include_all_ignored_files(with_submodule):
    with_submodule.commit({"Chart.yaml": "name: top\n"})
    for name in ("ignored/module.js", "ignored/web/Chart.yaml", "ignored/web/files/any"):
        path = with_submodule.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("name: any\n", "utf-8")
    git = find_git(with_submodule.root)
    with ExitStack() as stack:
        paths = revision_copies.list_unversioned_files(git, WorktreeFiles(git, stack), ())
    assert "ignored/web/files/any" in paths
    assert "ignored/module.js" not in paths


@pytest.mark.slow
def test_unversioned_files_count_toward_memory_limit(with_submodule, monkeypatch, tmp_path):
    """In a container with a small /dev/shm, the run would fail despite free disk space."""
    monkeypatch.delenv("TMPDIR", raising=False)
    directories = []

    def recorded(*arguments):
        directories.append(choose_temp_root(*arguments))
        return directories[-1]

    monkeypatch.setattr("qoslint.git.copy_directory.choose_temp_root", recorded)
    monkeypatch.setattr("qoslint.git.copy_directory.SHARED_MEMORY", tmp_path)
    monkeypatch.setattr("qoslint.git.copy_directory.MAX_IN_MEMORY_BYTES", 200_000)
    for size in (1, 200_000):
        (with_submodule.root / "ignored/more.yaml").write_text("#" * size, "utf-8")
        assert CliRunner().invoke(cli, ["diff", "HEAD"]).exit_code == 0
    assert directories == [tmp_path, None]


@pytest.mark.slow
def test_submodules_are_copied_before_ignored_files(with_submodule, monkeypatch):
    everything = list_copied_files(with_submodule)
    assert {"sub/pod.yaml", "sub/templates/_helper"} < everything
    monkeypatch.setattr(revision_copies, "MAX_REVISION_BYTES", 3 * len(POD))
    assert everything - list_copied_files(with_submodule) == {"ignored/more.yaml"}
    result = CliRunner().invoke(cli, ["diff", "HEAD", "-v"])
    assert "1 ignored or submodule file is over the copy limit" in result.stderr
    (with_submodule.root / "ignored/other.yaml").write_text(POD, "utf-8")
    result = CliRunner().invoke(cli, ["diff", "HEAD", "-v"])
    assert "2 ignored or submodule files are over the copy limit" in result.stderr
