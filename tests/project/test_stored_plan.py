"""The stored plan changes no result, whatever has happened to the repository or to the cache."""

import json
import os
import random
import subprocess
import sys
from pathlib import Path
from unittest import mock

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.cache import Cache
from qoslint.discovery.plan import builds
from qoslint.gitops.deployer_rows import DeployerRows
from qoslint.source.paths import PathSet
from qoslint.source.recorder import PlanStore, Recorder
from qoslint.source.worktree import SkipReason
from tests.project import sources
from tests.remote.download.conftest import certificate, home, server  # noqa: F401
from tests.remote.download.servers import pack
from tests.render.cache_helpers import CANARY

pytestmark = pytest.mark.slow

SEEDS = range(int(os.environ.get("QOSLINT_TEST_PLAN_SEEDS", "1")))
MEMORY = ("256Mi", "512Mi", "2Gi", "100m")


def format_values(memory):
    return f"resources:\n  limits:\n    memory: {memory}\n"


def format_config_map(name, namespace, data):
    return sources.manifest("v1", "ConfigMap", name, namespace, data=data)


def format_application_set(generator, path):
    spec = json.loads(sources.application("", path))["spec"]
    template = {"metadata": {"name": "{{path.basename}}"}, "spec": spec}
    content = {"generators": [{"git": {"repoURL": sources.URL, **generator}}], "template": template}
    name = next(iter(generator))
    return sources.manifest("argoproj.io/v1alpha1", "ApplicationSet", name, "argocd", spec=content)


# Each project has fixed files, and files whose text is a function of an amount of memory. Those in
# the third group are absent at first: their appearance changes a lookup, a listing or a glob.


def build_plain():
    variable = {
        "apps/prod/web.yaml": lambda memory: sources.deployment("web", memory),
        "apps/dev/web.yaml": lambda memory: sources.deployment("web", memory),
        "limits.yaml": sources.limit_range,
    }
    absent = {
        "apps/prod/kustomization.yaml": lambda _: "resources: [web.yaml]\nnamePrefix: a-\n",
        "apps/prod/scaler.yaml": lambda _: sources.autoscaler("web"),
        "apps/broken.yaml": lambda _: "kind: LimitRange\napiVersion: [\n",
        "deploy/values.yaml": format_values,
    }
    return {}, variable, absent


def build_helm():
    fixed = sources.chart("web") | {"web/templates/extra.yaml": '{{ .Files.Get "files/a.yaml" }}'}
    variable = {"web/values-prod.yaml": format_values, "limits.yaml": sources.limit_range}
    absent = {
        "web/files/a.yaml": lambda memory: sources.deployment("extra", memory),
        "web/values-dev.yaml": format_values,
        "env/qa/values.yaml": format_values,
        "web/templates/limits.yaml": sources.limit_range,
        "helmfile.yaml": lambda _: "releases: [{name: h, chart: ./web, values: [h.yaml]}]\n",
        "h.yaml": format_values,
    }
    return fixed, variable, absent


def build_kustomize():
    fixed = {
        "base/kustomization.yaml": "resources: [web.yaml]\n",
        "overlays/prod/kustomization.yaml": "resources: [../../base, late.yaml]\n",
    }
    variable = {
        "base/web.yaml": lambda memory: sources.deployment("web", memory),
        "limits.yaml": sources.limit_range,
    }
    absent = {
        "overlays/prod/late.yaml": lambda memory: sources.deployment("late", memory),
        "overlays/dev/kustomization.yaml": lambda _: "resources: [../../base]\nnamespace: lab\n",
        "base/unlisted.yaml": lambda memory: sources.deployment("unlisted", memory),
    }
    return fixed, variable, absent


def build_argocd():
    values_files = ["/values/*.yaml", "/settings/optional.yaml"]
    optional = {"valueFiles": values_files, "ignoreMissingValueFiles": True}
    fixed = sources.chart("charts/web") | sources.APP_OF_APPS
    fixed |= {
        "root.yaml": sources.application("root", "argocd"),
        "argocd/apps.yaml": sources.application("apps", "charts/apps"),
        "argocd/web.yaml": sources.application("web", "charts/web", helm=optional),
        "argocd/teams.yaml": format_application_set(
            {"directories": [{"path": "teams/*"}]}, "{{path}}"
        ),
    }
    variable = {
        "charts/apps/values.yaml": lambda item: sources.list_applications({"a": item, "b": "100m"}),
        "teams/platform/limits.yaml": sources.limit_range,
    }
    absent = {
        "settings/optional.yaml": format_values,
        "values/more.yaml": format_values,
        "charts/web/.argocd-source-b.yaml": lambda memory: json.dumps(
            {"helm": {"valuesObject": sources.size(memory)}}
        ),
        "teams/new/web.yaml": lambda memory: sources.deployment("new", memory),
        "teams/platform/kustomization.yaml": lambda _: "resources: []\n",
        "argocd/direct.yaml": lambda memory: sources.deployment("direct", memory),
    }
    return fixed, variable, absent


def build_flux():
    settings = {"substituteFrom": [{"kind": "ConfigMap", "name": "settings"}]}
    values_from = [{"kind": "ConfigMap", "name": "values", "optional": True}]
    fixed = sources.chart("charts/web") | {
        "clusters/prod/source.yaml": sources.GIT_REPOSITORY,
        "clusters/prod/apps.yaml": sources.flux_kustomization("apps", "apps", postBuild=settings),
        "apps/from.yaml": sources.helm_release("from", None, valuesFrom=values_from),
        "apps/web.yaml": sources.deployment("web", "${MEMORY:=64Mi}"),
    }
    variable = {
        "apps/release.yaml": lambda memory: sources.helm_release("inline", memory),
        "apps/limits.yaml": sources.limit_range,
    }
    absent = {
        ".sourceignore": lambda _: "apps/limits.yaml\n",
        "clusters/prod/settings.yaml": lambda memory: format_config_map(
            "settings", "flux-system", {"MEMORY": memory}
        ),
        "apps/values.yaml": lambda memory: format_config_map(
            "values", "shop", {"values.yaml": format_values(memory)}
        ),
        "apps/kustomization.yaml": lambda _: "resources: [web.yaml, from.yaml]\n",
    }
    return fixed, variable, absent


def format_limits(namespace):
    return lambda memory: sources.limit_range(memory).replace("shop", namespace)


def build_computed():
    """No text states the kind of the Application `child`, or the namespace of any workload."""
    in_team = sources.deployment("web", namespace="{{ include `web.namespace` . }}")
    child = sources.application("child", "child").replace("Application", "{{ .Values.type }}")
    source = {"name": "web", "fieldPath": "metadata.labels.to"}
    target = {"select": {"name": "web"}, "fieldPaths": ["metadata.namespace"]}
    moved = json.loads(sources.deployment("web"))
    moved["metadata"]["labels"] = {"to": "moved"}
    fixed = sources.chart("web") | {
        "web/templates/deployment.yaml": in_team,
        "web/templates/_helpers.tpl": '{{ define "web.namespace" }}{{ .Chart.Name }}-a{{ end }}',
        "apps/Chart.yaml": "{apiVersion: v2, name: apps, version: 1.0.0}",
        "apps/values.yaml": "type: Application\n",
        "apps/templates/child.yaml": child,
        "overlay/web.yaml": json.dumps(moved),
        "overlay/kustomization.yaml": json.dumps(
            {"resources": ["web.yaml"], "replacements": [{"source": source, "targets": [target]}]}
        ),
        "policy/README.md": "",
        "root.yaml": sources.application("root", "argocd"),
    }
    for name in ("web", "apps", "overlay", "policy"):
        fixed[f"argocd/{name}.yaml"] = sources.application(name, name)
    variable = {"child/web.yaml": lambda memory: sources.deployment("child", memory, "lab")}
    absent = {f"policy/{name}.yaml": format_limits(name) for name in ("web-a", "moved", "lab")}
    return fixed, variable, absent


def build_odd_files():
    """The inputs have unusual suffixes, or are behind links."""
    files = {"valueFiles": ["/envs/values.yaml.prod"], "ignoreMissingValueFiles": True}
    teams = {"directories": [{"path": "teams/*"}]}
    fixed = sources.chart("web") | {
        "root.yaml": sources.application("root", "argocd"),
        "argocd/web.yaml": sources.application("web", "web", helm=files),
        "argocd/teams.yaml": format_application_set(teams, "{{path}}/deploy"),
        "teams/a/deploy/web.yaml": Path("../../../docs/web.md"),
        "teams/a/deploy/late.yaml": Path("../../../docs/late.md"),
        "teams/a/deploy/limits.yaml": sources.limit_range("1Gi"),
    }
    variable = {"docs/web.md": lambda memory: sources.deployment("linked", memory)}
    absent = {
        "envs/values.yaml.prod": format_values,
        "docs/late.md": lambda memory: sources.deployment("late", memory),
        "teams/new/README.md": str,
    }
    return fixed, variable, absent


INSTANCE_CHART = {
    "instance/Chart.yaml": "{apiVersion: v2, name: instance, version: 1.0.0}",
    "instance/templates/instance.yaml": sources.manifest(
        "fluxcd.controlplane.io/v1",
        "FluxInstance",
        "flux",
        "flux-system",
        spec={"sync": {"kind": "GitRepository", "url": "{{ .Values.url }}", "path": "cluster"}},
    ),
}
"""It renders the Git source and the Kustomization through which it is deployed itself."""


def build_own_source(url="https://charts.example", config=None):
    def release(name, values):
        source = {"kind": "HelmRepository", "name": "charts"}
        chart = {"spec": {"chart": name, "version": "1.0.0", "sourceRef": source}}
        return sources.helm_release(name, None, chart=chart, values=values)

    if config is None:
        remotes = {f"{url}/{name}": name for name in ("instance", "web")}
        fixed = INSTANCE_CHART | sources.chart("web")
        config = {"remotes": remotes}
    else:
        fixed = {}
    fixed |= {
        ".qoslint.yaml": json.dumps(config),
        "cluster/apps.yaml": sources.flux_kustomization("apps", "apps"),
        "apps/charts.yaml": sources.manifest(
            "source.toolkit.fluxcd.io/v1", "HelmRepository", "charts", "shop", spec={"url": url}
        ),
    }
    variable = {
        "apps/web.yaml": lambda memory: release("web", sources.size(memory)),
        "apps/instance.yaml": lambda memory: release("instance", {"url": sources.URL, "a": memory}),
    }
    return fixed, variable, {"apps/limits.yaml": sources.limit_range}


def build_own_deployer():
    """A chart renders the Application that deploys it."""
    own = sources.application("apps", "charts/apps")
    fixed = sources.chart("charts/web") | sources.APP_OF_APPS
    fixed |= {"root.yaml": own, "charts/apps/templates/own.yaml": own}
    variable = {"charts/apps/values.yaml": lambda item: sources.list_applications({"a": item})}
    return fixed, variable, {"charts/apps/templates/limits.yaml": sources.limit_range}


PROJECTS = [build_plain, build_helm, build_kustomize, build_argocd, build_flux]
UNUSUAL_PROJECTS = [build_computed, build_odd_files, build_own_source, build_own_deployer]


class History:
    """A repository that is changed at random, and one cache for all of its states."""

    def __init__(self, repository, build, seed):
        self.repository, self.rng = repository, random.Random(seed)
        fixed, self.variable, self.absent = build()
        self.formats = self.variable | self.absent
        links = {file: fixed.pop(file) for file in [*fixed] if isinstance(fixed[file], Path)}
        repository.write(fixed | {file: write("512Mi") for file, write in self.variable.items()})
        for file, destination in links.items():
            (repository.root / file).symlink_to(destination)
        repository.commit()
        self.git("remote", "add", "origin", sources.URL)
        self.git("branch", "other")

    def git(self, *arguments):
        subprocess.run(
            ["git", *arguments], cwd=self.repository.root, check=True, capture_output=True
        )

    def write(self, file):
        text = "\n" * self.rng.randrange(2) + self.formats[file](self.rng.choice(MEMORY))
        path = self.repository.root / file
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def choose_file(self):
        files = [item for item in self.formats if Path(item).exists()]
        if not files:
            self.edit()
        return self.rng.choice(files) if files else self.choose_file()

    def edit(self):
        self.write(self.rng.choice(list(self.variable)))

    def delete(self):
        Path(self.choose_file()).unlink()

    def rename(self):
        file = self.choose_file()
        Path(file).rename(file.replace(".", "-old.", 1))

    def switch_branch(self):
        self.repository.write({"README.md": str(self.rng.random())}).commit()
        self.git("checkout", "other")
        self.git("branch", "--force", "previous", "@{-1}")
        self.git("checkout", "--detach")
        self.git("branch", "--force", "other", "previous")
        self.edit()

    def iter_steps(self, others=None):
        """Add each absent file, and make `others` or each kind of change. Yield their names."""
        steps = [(f"add {file}", lambda file=file: self.write(file)) for file in self.absent]
        others = others or (self.edit, self.edit, self.delete, self.rename, self.switch_branch)
        steps += ((step.__name__, step) for step in others)
        self.rng.shuffle(steps)
        for name, step in steps:
            step()
            self.git("add", "--all")
            yield name
            if self.rng.random() < 0.7:
                self.repository.write({"README.md": name}).commit()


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
def test_fetched_charts_give_the_same_results(repository, server, seed):  # noqa: F811
    for name, files in (("instance", INSTANCE_CHART), ("web", sources.chart("web"))):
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
    repository.write({"teams/platform/limits.yaml": sources.limit_range("64Mi")})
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
        return parse(source._replace(text=sources.GIT_REPOSITORY))

    monkeypatch.setattr(builds, "parse_objects", differ_once)
    assert check("--staged") == expected
    assert builds.parse_objects is parse


def test_store_holds_no_document_data(repository, monkeypatch):
    fixed, variable, _ = build_flux()
    data = {"values.yaml": f"token: {CANARY}\n"}
    patches = [{"patch": sources.deployment("web").replace("app:1", CANARY)}]
    files = fixed | {file: write("1Gi") for file, write in variable.items()}
    files |= {
        "apps/values.yaml": format_config_map("values", "shop", data),
        "apps/secret.yaml": sources.manifest("v1", "Secret", "s", "shop", stringData=data),
        "apps/release.yaml": sources.helm_release("inline", None, values={"token": CANARY}),
        "clusters/prod/settings.yaml": format_config_map("settings", "flux-system", {"A": CANARY}),
        "clusters/prod/patched.yaml": sources.flux_kustomization(
            "patched", "apps", patches=patches
        ),
        "other/kustomization.yaml": f"secretGenerator: [{{name: s, literals: [a={CANARY}]}}]\n"
        f"resources: ['https://user:{CANARY}@git.example/base?token={CANARY}']\n",
        "argocd/app.yaml": sources.application(
            "a", "charts/web", helm={"parameters": [{"name": "a", "value": CANARY}]}
        ).replace("https://", f"https://user:{CANARY}@"),
    }
    repository.write(files).commit()
    plans = []
    monkeypatch.setattr(Cache, "put", lambda _, key, value: plans.append((key, json.dumps(value))))
    check()
    [text] = [text for key, text in plans if key.startswith("plan ")]
    assert "HelmRelease shop/inline" in text
    assert CANARY not in text
