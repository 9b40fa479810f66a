"""A selection never changes a result, and neither does a cache.

Each seed generates a repository. Every run on a path, cluster or change is compared with the full,
uncached run, filtered by what the generator knows about the selection.
"""

import json
import random
import shutil
import subprocess
import sys
from functools import partial

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.builders import build_pod, build_workload
from tests.plugin.builders import CHECK, PAGE
from tests.plugin.conftest import Installation
from tests.project.builders import dump_object
from tests.usage.snapshot.builders import PEAK, snapshot

pytestmark = pytest.mark.slow

NAMESPACES = ("shop", "bank", "lab")
ENVIRONMENTS = ("dev", "prod")
URL = "https://git.example/deploy"
SEEDS = range(4)


NOTES = dump_object("v1", "Service", "notes", "shop")


def draw_workload(rng, name, namespace):
    memory = {"memory": rng.choice(["256Mi", "1Gi", "3Gi"])}
    resources = rng.choice([{}, {"requests": memory}, {"limits": {**memory, "cpu": "1"}}])
    priority = {"priorityClassName": "high"} if rng.random() < 0.4 else {}
    return json.dumps(
        build_workload(name, namespace=namespace, replicas=2, **resources, **priority)
    )


def context_object(rng, name):
    namespace, memory = rng.choice(NAMESPACES), rng.choice(["512Mi", "2Gi"])
    limits = [{"type": "Container", "max": {"memory": memory, "cpu": "2"}}]
    return rng.choice(
        [
            dump_object(
                "v1",
                "LimitRange",
                "limits",
                rng.choice([namespace] * 3 + [""]),
                spec={"limits": limits},
            ),
            dump_object("v1", "ResourceQuota", name, namespace, spec={"hard": {"pods": "3"}}),
            dump_object("scheduling.k8s.io/v1", "PriorityClass", "high", "", value=100),
        ]
    )


def target(rng, directory, text):
    """Return the files of a chart, kustomization or plain directory with one object."""
    chart = {"Chart.yaml": "{apiVersion: v2, name: c, version: 1.0.0}", "templates/a.yaml": text}
    overlay = {"kustomization.yaml": "resources: [a.yaml]", "a.yaml": text}
    files = rng.choice([chart, overlay, overlay, {"a.yaml": text}])
    return {f"{directory}/{name}": content for name, content in files.items()}


def application_set(environment):
    generator = {"git": {"repoURL": URL, "directories": [{"path": f"envs/{environment}/*"}]}}
    spec = {
        "source": {"repoURL": URL, "path": "{{path}}"},
        "destination": {"name": environment, "namespace": "shop"},
    }
    template = {"metadata": {"name": "{{path.basename}}"}, "spec": spec}
    return dump_object(
        "argoproj.io/v1alpha1",
        "ApplicationSet",
        environment,
        "argocd",
        spec={"generators": [generator], "template": template},
    )


def application(path, cluster):
    spec = {
        "source": {"repoURL": URL, "path": path},
        "destination": {"name": cluster, "namespace": "shop"},
    }
    return dump_object("argoproj.io/v1alpha1", "Application", path, "argocd", spec=spec)


def generate(rng, *, has_gitops):
    """Return the files and the directories of the targets. Each is named like its object."""
    files, directories = {}, []
    for number in range(10):
        name = f"t{number}"
        directory = f"{rng.choice(['envs/dev', 'envs/prod', 'envs/prod', 'other'])}/{name}"
        namespace = rng.choice([*NAMESPACES, ""])
        text = context_object(rng, name) if number < 4 else draw_workload(rng, name, namespace)
        files |= target(rng, directory, text)
        directories.append(directory)
    files["envs/prod/late/kustomization.yaml"] = "resources: [late.yaml]"
    if has_gitops:
        files |= {f"argocd/set{n}.yaml": application_set(env) for n, env in enumerate(ENVIRONMENTS)}
    return files, directories


@pytest.fixture
def check(repository, monkeypatch):
    monkeypatch.chdir(repository.root)

    def run(*arguments, stdin=None):
        # Findings that compare revisions and render failures may depend on the selection.
        options = ("check", "-o", "json", "--allow-empty", "--ignore", "QOS0,QOS901")
        result = CliRunner().invoke(cli, [*options, *arguments], stdin, catch_exceptions=False)
        return json.loads(result.stdout)

    return run


def list_findings(report):
    return {
        (item["rule"], item["severity"], label)
        for item in report["findings"]
        for label in item["objects"]
    }


def select_findings(report, names):
    return {item for item in list_findings(report) if item[2].rpartition("/")[2] in names}


def add_usage(outside, _):
    rows = (
        f"{namespace} t{number}-654454c8dc-8nz4s c 5m 5000Mi"
        for namespace in NAMESPACES
        for number in range(10)
    )
    (outside / "top.txt").write_text(
        "\n".join(["NAMESPACE POD NAME CPU(cores) MEMORY(bytes)", *rows])
    )
    return (f"--usage=prod={outside / 'top.txt'}",)


def add_snapshot(outside, _):
    usage = {f"{name}/Deployment/t{number}/c": PEAK for name in NAMESPACES for number in range(10)}
    content = json.loads(snapshot(cluster="prod")) | {"usage": usage}
    (outside / "snapshot.json").write_text(json.dumps(content))
    return (f"--snapshot={outside / 'snapshot.json'}",)


def add_context(outside, _):
    spec = {"hard": {"pods": "1"}}
    quotas = (dump_object("v1", "ResourceQuota", "outside", name, spec=spec) for name in NAMESPACES)
    (outside / "quotas.yaml").write_text("\n---\n".join(quotas))
    return (f"--context={outside}",)


def add_plugin(outside, monkeypatch):
    Installation(outside).add_rule_pack({"ACME101-a.md": PAGE, "a.py": CHECK})
    # Plugin discovery skips the script directory, which is the first.
    monkeypatch.setattr(sys, "path", [sys.path[0], str(outside), *sys.path[1:]])
    return ()


@pytest.mark.parametrize("seed", SEEDS)
def test_path_and_cluster_only_filter(repository, check, seed):
    rng = random.Random(seed)
    files, directories = generate(rng, has_gitops=seed % 2)
    repository.write(files).commit()
    assert_selections_only_filter(check, rng, directories)


@pytest.mark.parametrize("add_input", [add_usage, add_snapshot, add_context, add_plugin])
def test_auxiliary_input_is_matched_against_the_whole_project(
    repository, check, tmp_path_factory, monkeypatch, add_input
):
    rng = random.Random(3)
    files, directories = generate(rng, has_gitops=True)
    repository.write(files).commit()
    without = list_findings(check())
    check_with_input = partial(check, *add_input(tmp_path_factory.mktemp("outside"), monkeypatch))
    assert list_findings(check_with_input()) - without
    assert_selections_only_filter(check_with_input, rng, directories)


@pytest.mark.parametrize("seed", SEEDS[1::2])
def test_standard_input_is_checked_like_a_file(repository, check, seed):
    rng = random.Random(seed)
    file, text = "envs/prod/piped/a.yaml", draw_workload(rng, "piped", "shop")
    repository.write(generate(rng, has_gitops=True)[0] | {file: text}).commit()
    expected = check(file, "--cluster=prod", "--no-cache")
    repository.write({file: draw_workload(rng, "stale", "bank")})
    piped = check("-", f"--stdin-filename={file}", "--cluster=prod", stdin=text)
    assert piped["pods"] == expected["pods"] != []
    assert list_findings(piped) == list_findings(expected)


def assert_selections_only_filter(check, rng, directories):
    whole = check("--no-cache")
    assert len(whole["pods"]) == 6
    selections = {
        (directory,): [pod for pod in whole["pods"] if directory.endswith(f"/{pod['name']}")]
        for directory in rng.sample(directories[4:], 3)
    }
    for name in {pod["cluster"] for pod in whole["pods"]}:
        selections["--cluster", name] = [pod for pod in whole["pods"] if pod["cluster"] == name]
    check()
    for arguments, pods in selections.items():
        cold = check("--no-cache", *arguments)
        assert cold == check(*arguments), arguments
        assert cold["pods"] == pods, arguments
        names = {pod["name"] for pod in pods}
        assert select_findings(whole, names) <= list_findings(cold) <= list_findings(whole), (
            arguments
        )


@pytest.mark.parametrize("seed", SEEDS[2:])
def test_change_selects_every_result_that_it_alters(repository, check, seed):
    rng = random.Random(seed)
    files, directories = generate(rng, has_gitops=seed % 2)
    plain = {"envs/prod/plain/a.yaml": NOTES, "apps/notes.yaml": NOTES}
    # It needs no context: in a change, what applied before it was deployed still applies.
    spare = json.dumps(build_pod("spare", namespace="spare"))
    repository.write(files | plain | target(rng, "spare", spare)).commit()
    # Without a remote, the URL is guessed. A change keeps the base's guess, unlike a full run.
    subprocess.run(["git", "remote", "add", "origin", URL], check=True, cwd=repository.root)
    edited = next(file for file in files if file.startswith(directories[9]) and "a.yaml" in file)
    quota = dump_object("v1", "ResourceQuota", "new", "shop", spec={"hard": {"limits.cpu": "1"}})
    changes = {
        "edit a workload": lambda: repository.write({edited: draw_workload(rng, "t9", "shop")}),
        "turn a plain file into context": lambda: repository.write(
            {"envs/prod/plain/a.yaml": quota.replace("shop", "lab")}
        ),
        "turn a plain file into a deployer": lambda: repository.write(
            {"apps/notes.yaml": application("spare", "prod")}
        ),
        "edit the workload again": lambda: repository.write(
            {edited: draw_workload(rng, "t9", "lab")}
        ),
        "turn the deployer back": lambda: repository.write({"apps/notes.yaml": NOTES}),
        "delete context": lambda: shutil.rmtree(directories[0]),
        "match a glob": lambda: repository.write(target(rng, "envs/prod/new", quota)),
        "add a missing file": lambda: repository.write(
            {"envs/prod/late/late.yaml": quota.replace("shop", "bank")}
        ),
    }
    before = check()
    for name, apply in changes.items():
        apply()
        cold = check("--since=HEAD", "--no-cache")
        assert cold == check("--since=HEAD"), name
        after = check("--no-cache")
        assert [pod for pod in cold["pods"] if pod not in after["pods"]] == [], name
        assert all(pod in cold["pods"] for pod in after["pods"] if pod not in before["pods"]), name
        old = list_findings(before)
        lowered = {(rule, "warning", name) for rule, severity, name in old if severity == "error"}
        new = list_findings(after) - old - lowered
        assert new <= list_findings(cold) <= list_findings(after), name
        repository.write({"README.md": name}).commit()
        before = after


@pytest.mark.parametrize("seed", SEEDS)
def test_unrelated_target_changes_nothing(repository, check, seed):
    rng = random.Random(seed)
    repository.write(generate(rng, has_gitops=seed % 2)[0]).commit()
    before = check()["pods"]
    default = dump_object(
        "scheduling.k8s.io/v1", "PriorityClass", "x", "", value=9, globalDefault=True
    )
    repository.write(
        {
            "extra/Chart.yaml": "{apiVersion: v2, name: extra, version: 1.0.0}",
            "extra/templates/pod.yaml": draw_workload(rng, "extra", ""),
            "extra/templates/class.yaml": default,
            "extra/values-other.yaml": "{}",
            **target(rng, "more/overlays/t5", draw_workload(rng, "extra", "elsewhere")),
        }
    )
    assert [pod for pod in check()["pods"] if pod["name"] != "extra"] == before
