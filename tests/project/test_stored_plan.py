"""The stored plan changes no result, whatever has happened to the repository or to the cache."""

import json
import os
import subprocess
import sys
from unittest import mock

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.system.cache import Cache
from qoslint.discovery.plan import builds
from qoslint.gitops.deployer_rows import DeployerRows
from qoslint.source.files.paths import PathSet
from qoslint.source.files.recorder import PlanStore, Recorder
from qoslint.source.files.worktree import SkipReason
from tests.project import builders
from tests.project.builders import (
    INSTANCE_CHART,
    PROJECTS,
    UNUSUAL_PROJECTS,
    History,
    build_argocd,
    build_flux,
    build_own_source,
    format_config_map,
    format_values,
)
from tests.project.hook_runs import run_hook
from tests.remote.download.conftest import certificate, home, server  # noqa: F401
from tests.remote.download.servers import pack
from tests.renderers.builders import CANARY

pytestmark = pytest.mark.slow

SEEDS = range(int(os.environ.get("QOSLINT_TEST_PLAN_SEEDS", "1")))


# Each project has fixed files, and files whose text is a function of an amount of memory. Those in
# the third group are absent at first: their appearance changes a lookup, a listing or a glob.


def check(*arguments):
    options = ("check", "--format=json", "--allow-empty", *arguments)
    # As during a commit. Otherwise the hook checks everything if a step has changed nothing.
    runner = CliRunner(env={"GIT_INDEX_FILE": ".git/index"})
    result = runner.invoke(cli, options, standalone_mode=False, catch_exceptions=False)
    # A hook that exits early writes no report.
    return result.return_value, json.loads(result.stdout or '{"findings": [], "pods": []}')


def check_without_rows(argument):
    """Check with --no-cache, and keep the revisions of a change from sharing their rows too."""
    with mock.patch(
        "qoslint.discovery.plan.scanner._open_store", side_effect=lambda *_: PlanStore()
    ):
        return check(argument, "--no-cache")


def check_everything():
    """Check the staged change, without an early exit, an estimate or a skipped part."""
    everything = PathSet.from_paths(["."])
    with mock.patch("qoslint.project.load._list_wanted_paths", return_value=everything):
        return check("--since=HEAD")


def get_verdict(result):
    status, report = result
    return status or 0, report["findings"], report["pods"]


def assert_cache_changes_nothing(history):
    check()
    for name in history.iter_steps():
        change = history.rng.choice(["--staged", "--since=HEAD"])
        other = history.rng.choice([".", history.choose_file()])
        history.git("add", "--all")  # Choosing a file may write one.
        results = {}
        for argument in history.rng.sample([change, other], 2):
            results[argument] = check(argument)
            assert results[argument] == check_without_rows(argument), (name, argument)
        assert get_verdict(results[change]) == get_verdict(check_everything()), name


def assert_hook_misses_nothing(history):
    """Compare the hook, with a warm cache and with none, with a run that loads everything."""
    assert check()[1]["pods"]
    for name in history.iter_steps([history.edit]):
        warm = check("--staged")
        assert warm == check_without_rows("--staged"), name
        assert get_verdict(warm) == get_verdict(check_everything()), name


@pytest.fixture(autouse=True)
def enter_repository(repository, monkeypatch):
    monkeypatch.chdir(repository.root)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("build", PROJECTS)
def test_every_result_equals_that_without_a_cache(repository, build, seed):
    assert_cache_changes_nothing(History(repository, build, seed))


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("build", UNUSUAL_PROJECTS)
def test_no_shortcut_changes_the_result_of_the_hook(repository, build, seed):
    assert_hook_misses_nothing(History(repository, build, seed))


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("description", builders.DESCRIPTIONS)
def test_described_cluster_gives_the_results_of_a_run_that_loads_everything(
    repository, description, seed
):
    history = History(repository, lambda: builders.build_tagged(description), seed)
    check()
    shortcuts = 0
    for name in history.iter_steps([history.edit] * 2 + [history.update_image] * 5):
        hook = run_hook()
        assert hook == run_hook("--no-cache"), name
        assert hook.verdict == run_hook(loads_everything=True).verdict, name
        assert get_verdict(check("--staged"))[:2] == get_verdict(check_everything())[:2], name
        shortcuts += hook.is_image_update
    assert bool(shortcuts) == (description != "expectations")


@pytest.mark.parametrize("seed", SEEDS)
def test_fetched_charts_give_the_same_results(repository, server, seed):  # noqa: F811
    for name, files in (("instance", INSTANCE_CHART), ("web", builders.chart("web"))):
        server.add_chart(name, "1.0.0", pack(files))
    config = {"fetch": {"allowHosts": ["127.0.0.1"]}}
    history = History(repository, lambda: build_own_source(server.url, config), seed)
    assert [pod["name"] for pod in check("--fetch")[1]["pods"]] == ["web"]
    assert_hook_misses_nothing(history)


def test_property_fails_if_absent_files_are_not_recorded(repository, monkeypatch):
    record = Recorder.record

    def record_if_present(recorder, name, argument=""):
        absent = {"content": SkipReason.UNREADABLE, "is-file": "False"}.get(name)
        if recorder._asked is not None and absent:
            read = recorder._ask(f"{name} {argument}")
            if recorder.store.reads[read][1] == absent:
                return
        record(recorder, name, argument)

    monkeypatch.setattr(Recorder, "record", record_if_present)
    with pytest.raises(AssertionError, match="add "):
        assert_cache_changes_nothing(History(repository, build_argocd, 0))


@pytest.fixture
def staged(repository, tmp_path_factory, monkeypatch):
    """Stage an edit that fails, with a warm cache. Return the file of the stored plan."""
    directory = tmp_path_factory.mktemp("cache")
    monkeypatch.setenv("QOSLINT_CACHE_DIR", str(directory))
    history = History(repository, build_argocd, 0)
    check()
    repository.write({"teams/platform/limits.yaml": builders.limit_range("64Mi")})
    history.git("add", "--all")
    [plan] = [
        path for path in directory.glob("*.json") if b'"content root.yaml"' in path.read_bytes()
    ]
    return plan


def test_damaged_store_is_rebuilt_without_a_message(staged):
    expected, content = check("--staged", "--no-cache"), staged.read_bytes()
    assert expected[0] == 1
    foreign = max(set(staged.parent.glob("*.json")) - {staged}).read_bytes()
    edited = content.replace(b"LimitRange", b"LimitRangs")
    for damaged in (b"", content[: len(content) // 2], edited, foreign, b"\xff" * 99):
        staged.write_bytes(damaged)
        assert check("--staged") == expected
        assert len(staged.read_bytes()) > len(content) // 2


def test_cache_that_cannot_be_written_changes_nothing(staged, monkeypatch):
    def refuse(*_):
        raise PermissionError

    content = staged.read_bytes()
    monkeypatch.setattr(Cache, "_prepare", refuse)
    assert check("--staged") == check("--staged") == check("--staged", "--no-cache")
    assert staged.read_bytes() == content


def test_concurrent_runs_and_a_killed_one_change_nothing(staged):
    expected = check("--staged", "--no-cache")
    arguments = ["check", "--staged", "--format=json"]
    dying = "import os, pathlib; pathlib.Path.replace = lambda *_: os._exit(9)\n"
    script = "from qoslint.cli.main import main; main()"
    commands = (
        [sys.executable, "-c", code, *arguments] for code in (dying + script, script, script)
    )
    killed = subprocess.run(next(commands), capture_output=True, check=False)
    assert killed.returncode == 9
    for process in [subprocess.Popen(command, stdout=subprocess.PIPE) for command in commands]:
        output, _ = process.communicate()
        assert (process.returncode, json.loads(output)) == expected
    assert check("--staged") == expected


def test_plan_is_rebuilt_if_a_row_cannot_be_reproduced(staged, monkeypatch):
    """That happens if the render cache is lost, and a chart's output depends on chance."""
    expected, complete = check("--staged", "--no-cache"), DeployerRows.complete

    def fail_once(rows, _):
        monkeypatch.setattr(DeployerRows, "complete", complete)
        rows.recorder.store.discard()

    monkeypatch.setattr(DeployerRows, "complete", fail_once)
    assert check("--staged") == expected
    assert DeployerRows.complete is complete


def test_plan_is_rebuilt_if_a_stored_object_has_another_kind(staged, repository, monkeypatch):
    # The new file makes discovery resolve an unchanged Application again.
    repository.write({"values/more.yaml": format_values("2Gi")})
    subprocess.run(["git", "add", "--all"], check=True)
    expected, parse = check("--staged", "--no-cache"), builds.parse_objects

    def differ_once(source):
        monkeypatch.setattr(builds, "parse_objects", parse)
        return parse(source._replace(text=builders.GIT_REPOSITORY))

    monkeypatch.setattr(builds, "parse_objects", differ_once)
    assert check("--staged") == expected
    assert builds.parse_objects is parse


def test_store_holds_no_document_data(repository, monkeypatch):
    fixed, variable, _ = build_flux()
    data = {"values.yaml": f"token: {CANARY}\n"}
    patches = [{"patch": builders.json_deployment("web").replace("app:1", CANARY)}]
    files = fixed | {file: write("1Gi") for file, write in variable.items()}
    files |= {
        "apps/values.yaml": format_config_map("values", "shop", data),
        "apps/secret.yaml": builders.dump_object("v1", "Secret", "s", "shop", stringData=data),
        "apps/release.yaml": builders.helm_release("inline", None, values={"token": CANARY}),
        "clusters/prod/settings.yaml": format_config_map("settings", "flux-system", {"A": CANARY}),
        "clusters/prod/patched.yaml": builders.flux_kustomization(
            "patched", "apps", patches=patches
        ),
        "other/kustomization.yaml": f"secretGenerator: [{{name: s, literals: [a={CANARY}]}}]\n"
        f"resources: ['https://user:{CANARY}@git.example/base?token={CANARY}']\n",
        "argocd/app.yaml": builders.application(
            "a", "charts/web", helm={"parameters": [{"name": "a", "value": CANARY}]}
        ).replace("https://", f"https://user:{CANARY}@"),
    }
    repository.write(files).commit()
    plans = []

    def put(_, key, value, secret=""):
        plans.append((key, json.dumps(value)))

    monkeypatch.setattr(Cache, "put", put)
    check()
    [text] = [text for key, text in plans if key.startswith("plan ")]
    assert "HelmRelease shop/inline" in text
    assert CANARY not in text
