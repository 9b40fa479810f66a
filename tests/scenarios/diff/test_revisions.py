"""Revision selection and Git errors in `qoslint diff`."""

import os

import pytest

from tests.scenarios.diff.builders import POD

API = POD.replace('        requests: {cpu: "1", memory: 1Gi}\n', "")
OTHER = API.replace("name: api", "name: other")


def list_changes(document):
    return [(workload["name"], workload["changeType"]) for workload in document["workloads"]]


def test_compares_with_merge_base(history):
    history.commit({"api.yaml": API})
    history.git("switch", "--quiet", "--create", "feature")
    history.commit({"api.yaml": API.replace('cpu: "1", ', "")})
    history.git("switch", "--quiet", "main")
    history.commit({"other.yaml": OTHER})
    history.commit({"api.yaml": API.replace("1Gi", "4Gi")})
    history.git("switch", "--quiet", "feature")
    document = history.changes("main")
    assert list_changes(document) == [("api", "retained")]
    assert document["base"]["commit"] == history.git("rev-parse", "main~2").strip()
    assert history.changes("main", "feature")["workloads"] == document["workloads"]
    exact = history.changes("main", "--exact")
    assert list_changes(exact) == [("api", "retained"), ("other", "removed")]


def test_head_defaults_to_working_tree(history):
    history.commit({"api.yaml": API})
    history.repository.write({"other.yaml": OTHER})
    assert list_changes(history.changes("HEAD")) == [("other", "added")]
    assert list_changes(history.changes("HEAD", "HEAD")) == []


def test_path_limits_comparison(history):
    history.commit({"a/api.yaml": API, "b/other.yaml": OTHER})
    history.commit({"a/api.yaml": API.replace("1Gi", "2Gi"), "b/other.yaml": OTHER}, "b/other.yaml")
    assert list_changes(history.changes("HEAD~1", "--path", "a")) == [("api", "retained")]
    assert list_changes(history.changes("HEAD~1", "--path", "b")) == [("other", "removed")]


def test_runs_from_subdirectory(history, monkeypatch):
    history.commit({"a/api.yaml": API, "b/other.yaml": OTHER})
    history.commit({"a/api.yaml": API.replace("1Gi", "2Gi")}, "b/other.yaml")
    monkeypatch.chdir(history.root / "a")
    (change,) = history.changes("HEAD~1")["workloads"]
    assert change["at"]["file"] == "a/api.yaml"


def get_diff_error(history, *arguments):
    result = history.run("diff", *arguments)
    assert result.exit_code != 0
    return str(result.exception or result.output)


def test_unknown_revision_suggests_remedy(history):
    history.commit({"api.yaml": API})
    assert get_diff_error(history, "mian") == (
        "unknown revision 'mian': the repository has no such branch or tag, and no remote"
    )
    assert get_diff_error(history, "HEAD~1") == "unknown revision 'HEAD~1'"
    history.git("remote", "add", "upstream", "https://git.example/deploy")
    assert get_diff_error(history, "mian") == (
        "unknown revision 'mian': run `git fetch upstream mian:mian` "
        "(for a tag, `git fetch upstream tag mian`)"
    )
    history.git("update-ref", "refs/remotes/origin/release", "HEAD")
    assert get_diff_error(history, "release") == (
        "unknown revision 'release'; did you mean 'origin/release'?"
    )
    assert get_diff_error(history, "--", "--upload-pack=x") == (
        "'--upload-pack=x' is not a valid revision name"
    )


def test_repository_without_commits_is_an_error(history):
    assert get_diff_error(history, "HEAD") == (
        "unknown revision 'HEAD': the repository has no commit yet"
    )


def test_shallow_clone_suggests_unshallow(history, tmp_path_factory, monkeypatch):
    history.commit({"api.yaml": API})
    history.git("switch", "--quiet", "--create", "feature")
    history.commit({"other.yaml": OTHER})
    history.git("switch", "--quiet", "main")
    history.commit({"more.yaml": API.replace("name: api", "name: more")})
    clone = tmp_path_factory.mktemp("clone") / "shallow"
    history.git(
        "clone", "--quiet", "--depth=1", "--no-single-branch", f"file://{history.root}", str(clone)
    )
    monkeypatch.chdir(clone)
    assert get_diff_error(history, "main~1") == (
        "unknown revision 'main~1': this clone is shallow; run `git fetch --unshallow`, or set "
        "`fetch-depth: 0` for actions/checkout"
    )
    assert get_diff_error(history, "origin/feature") == (
        "the merge base of HEAD and origin/feature is not in this shallow clone; run `git fetch "
        "--unshallow`, or set `fetch-depth: 0` for actions/checkout"
    )


@pytest.mark.slow
def test_unrelated_histories_require_exact(history):
    history.commit({"api.yaml": API})
    history.git("switch", "--quiet", "--orphan", "other")
    history.commit({"other.yaml": OTHER.replace("1Gi", "2Gi")})
    assert get_diff_error(history, "main") == (
        "main and HEAD have no commit in common: use --exact to compare them directly"
    )
    assert list_changes(history.changes("main", "--exact")) == [
        ("api", "removed"),
        ("other", "added"),
    ]


def test_directory_outside_repository_is_an_error(history, tmp_path_factory):
    directory = tmp_path_factory.mktemp("plain")
    assert get_diff_error(history, "main", "--path", str(directory)) == (
        f"'{directory}' is not in a Git repository; run qoslint inside a clone to compare revisions"
    )


@pytest.mark.slow
def test_missing_git_is_an_error(history, monkeypatch):
    history.commit({"api.yaml": API})
    monkeypatch.setenv("PATH", os.devnull)
    assert get_diff_error(history, "main") == (
        "git was not found on PATH; it is required to compare revisions"
    )


def test_honors_safe_directory(history, monkeypatch):
    history.commit({"api.yaml": API})
    monkeypatch.setattr(
        "qoslint.git.process._ENVIRONMENT", {"GIT_TEST_ASSUME_DIFFERENT_OWNER": "1"}
    )
    assert get_diff_error(history, "main") == (
        f"git cannot read '{history.root}'"
        " because another user owns it; if you trust it, run: git config --global --add "
        f"safe.directory '{history.root}'"
    )
    git_config = history.root.parent / "gitconfig"
    git_config.write_text(f"[safe]\n\tdirectory = {history.root}\n")
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(git_config))
    assert history.changes("main")["workloads"] == []


def test_each_revision_uses_its_config_unless_overridden(history):
    config = "clusters: [{name: prod, paths: [.], kubernetes: '1.33', complete: true}]\n"
    history.commit({".qoslint.yaml": config, "api.yaml": API})
    history.commit({".qoslint.yaml": config.replace("prod", "live")})
    assert history.changes("HEAD~1")["workloads"] == []
    broken = "clusters: [{name: prod, paths: [.], kubernets: '1.33'}]\n"
    history.commit({".qoslint.yaml": broken})
    assert "at the working tree: .qoslint.yaml:1: unknown key 'kubernets'" in get_diff_error(
        history, "HEAD~1"
    )
    assert history.changes("HEAD~1", "--config-from", "HEAD~1")["workloads"] == []


def test_does_not_modify_working_tree_or_index(history):
    history.commit({"api.yaml": API})
    history.commit({"api.yaml": API.replace("1Gi", "2Gi")})
    history.repository.write({"api.yaml": API.replace("1Gi", "3Gi"), "new.yaml": OTHER})
    before = record_directory(history.root)
    history.changes("HEAD~1")
    history.changes("HEAD~1", "HEAD")
    assert record_directory(history.root) == before


def record_directory(root):
    return {
        str(path): (path.stat().st_mtime_ns, path.read_bytes())
        for path in root.rglob("*")
        if path.is_file()
    }


def test_reports_unreadable_files_of_base(history):
    history.commit({"api.yaml": API, "broken.yaml": "kind: Pod\nmetadata: {name: [\n"})
    history.commit({"other.yaml": OTHER}, "broken.yaml")
    result = history.run("diff", "HEAD~1")
    assert "qoslint: not checked at the base revision: 1 file" in result.stderr


LIMITS = """
    apiVersion: v1
    kind: LimitRange
    metadata: {name: limits, namespace: shop}
    spec:
      limits: [{type: Container, max: {memory: 2Gi}}]
"""


@pytest.fixture(params=["--no-sparse-index", "--sparse-index"])
def sparse_history(history, request):
    """Create two commits and a sparse checkout with only `app` of three directories."""
    history.commit({"app/api.yaml": API, "base/limits.yaml": LIMITS, "more/other.yaml": OTHER})
    history.commit({"more/other.yaml": OTHER.replace("1Gi", "2Gi"), ".gitignore": "new.yaml\n"})
    history.git("sparse-checkout", "set", "--cone", request.param, "app")
    assert not (history.root / "base").exists()
    return history


@pytest.mark.slow
def test_reads_files_outside_sparse_checkout_from_index(sparse_history):
    assert list_changes(sparse_history.changes("HEAD")) == []
    assert list_changes(sparse_history.changes("HEAD~1")) == [("other", "retained")]
    assert (
        sparse_history.changes("HEAD~1")["workloads"]
        == sparse_history.changes("HEAD~1", "HEAD")["workloads"]
    )
    sparse_history.git("rm", "--quiet", "--cached", "--sparse", "more/other.yaml")
    assert list_changes(sparse_history.changes("HEAD")) == [("other", "removed")]


def test_limit_range_outside_sparse_checkout_applies(sparse_history):
    sparse_history.repository.write(
        {"app/api.yaml": API.replace("1Gi", "3Gi"), "app/new.yaml": OTHER}
    )
    (change,) = sparse_history.changes("HEAD", "--path", "app/api.yaml", "--path", "base")[
        "workloads"
    ]
    assert change["after"]["rejections"][0]["by"] == "LimitRanger"
    assert change["at"]["file"] == "app/api.yaml"
    assert sparse_history.changes("HEAD")["head"] == {"name": "", "commit": None}
    result = sparse_history.run("check", "--since", "HEAD", "--format", "concise")
    assert result.stdout.startswith("app/api.yaml:9:28: error: QOS203 ")
    assert "more/other.yaml" not in result.stdout


def test_includes_files_written_outside_sparse_checkout(sparse_history):
    sparse_history.repository.write(
        {"more/other.yaml": OTHER, "more/third.yaml": OTHER.replace("other", "third")}
    )
    assert list_changes(sparse_history.changes("HEAD")) == [
        ("other", "retained"),
        ("third", "added"),
    ]


def test_distinguishes_node_profiles_by_cluster(history):
    cluster = """
        - name: {name}
          paths: [{name}]
          nodes: [{{name: n16, capacity: {{cpu: "4", memory: {memory}}}}}]
    """
    configs = [
        "clusters:\n"
        + "".join(cluster.format(name=name, memory=memory) for name in ("prod", "test"))
        for memory in ("16Gi", "32Gi")
    ]
    history.commit({".qoslint.yaml": configs[0], "prod/api.yaml": API, "test/api.yaml": API})
    history.commit({".qoslint.yaml": configs[1]})
    output = history.diff("HEAD~1", "HEAD")
    assert output.count("Node profile n16 in cluster prod changed") == 1
    assert output.count("Node profile n16 in cluster test changed") == 1
