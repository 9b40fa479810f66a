"""A selection never changes a result, and neither does a cache.

Each seed generates a repository. Every run on a path, cluster or change is compared with the full,
uncached run, filtered by what the generator knows about the selection.
"""

import json
import random
import shutil

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli

pytestmark = pytest.mark.slow

NAMESPACES = ("shop", "bank", "lab")
ENVIRONMENTS = ("dev", "prod")
URL = "https://git.example/deploy"
SEEDS = range(4)


def manifest(api_version, kind, name, namespace, **fields):
    metadata = {"name": name} | ({"namespace": namespace} if namespace else {})
    return json.dumps({"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields})


def workload(rng, name, namespace):
    memory = {"memory": rng.choice(["256Mi", "1Gi", "3Gi"])}
    resources = rng.choice([{}, {"requests": memory}, {"limits": {**memory, "cpu": "1"}}])
    pod = {"containers": [{"name": "c", "image": "i", "resources": resources}]}
    if rng.random() < 0.4:
        pod["priorityClassName"] = "high"
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    spec = {"replicas": 2, "selector": {"matchLabels": {"app": name}}, "template": template}
    return manifest("apps/v1", "Deployment", name, namespace, spec=spec)


def context_object(rng, name):
    namespace, memory = rng.choice(NAMESPACES), rng.choice(["512Mi", "2Gi"])
    limits = [{"type": "Container", "max": {"memory": memory, "cpu": "2"}}]
    return rng.choice(
        [
            manifest(
                "v1",
                "LimitRange",
                "limits",
                rng.choice([namespace] * 3 + [""]),
                spec={"limits": limits},
            ),
            manifest("v1", "ResourceQuota", name, namespace, spec={"hard": {"pods": "3"}}),
            manifest("scheduling.k8s.io/v1", "PriorityClass", "high", "", value=100),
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
    return manifest(
        "argoproj.io/v1alpha1",
        "ApplicationSet",
        environment,
        "argocd",
        spec={"generators": [generator], "template": template},
    )


def generate(rng, *, has_gitops):
    """Return the files and the directories of the targets. Each is named like its object."""
    files, directories = {}, []
    for number in range(10):
        name = f"t{number}"
        directory = f"{rng.choice(['envs/dev', 'envs/prod', 'envs/prod', 'other'])}/{name}"
        namespace = rng.choice([*NAMESPACES, ""])
        text = context_object(rng, name) if number < 4 else workload(rng, name, namespace)
        files |= target(rng, directory, text)
        directories.append(directory)
    files["envs/prod/late/kustomization.yaml"] = "resources: [late.yaml]"
    if has_gitops:
        files |= {f"argocd/set{n}.yaml": application_set(env) for n, env in enumerate(ENVIRONMENTS)}
    return files, directories


@pytest.fixture
def check(repository, monkeypatch):
    monkeypatch.chdir(repository.root)

    def run(*arguments):
        # Findings that compare revisions and render failures may depend on the selection.
        options = ("check", "-o", "json", "--allow-empty", "--ignore", "QOS0,QOS901")
        return json.loads(
            CliRunner().invoke(cli, [*options, *arguments], catch_exceptions=False).stdout
        )

    return run


def list_findings(report):
    return {
        (item["rule"], item["severity"], label)
        for item in report["findings"]
        for label in item["objects"]
    }


def select_findings(report, names):
    return {item for item in list_findings(report) if item[2].rpartition("/")[2] in names}


@pytest.mark.parametrize("seed", SEEDS)
def test_path_and_cluster_only_filter(repository, check, seed):
    rng = random.Random(seed)
    files, directories = generate(rng, has_gitops=seed % 2)
    repository.write(files).commit()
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


@pytest.mark.parametrize("seed", SEEDS)
def test_change_selects_every_result_that_it_alters(repository, check, seed):
    rng = random.Random(seed)
    files, directories = generate(rng, has_gitops=seed % 2)
    repository.write(files).commit()
    edited = next(file for file in files if file.startswith(directories[9]) and "a.yaml" in file)
    quota = manifest("v1", "ResourceQuota", "new", "shop", spec={"hard": {"limits.cpu": "1"}})
    changes = {
        "edit a workload": lambda: repository.write({edited: workload(rng, "t9", "shop")}),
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
        assert all(pod in after["pods"] for pod in cold["pods"]), name
        assert all(pod in cold["pods"] for pod in after["pods"] if pod not in before["pods"]), name
        new = list_findings(after) - list_findings(before)
        assert new <= list_findings(cold) <= list_findings(after), name
        repository.write({"README.md": name}).commit()
        before = after


@pytest.mark.parametrize("seed", SEEDS)
def test_unrelated_target_changes_nothing(repository, check, seed):
    rng = random.Random(seed)
    repository.write(generate(rng, has_gitops=seed % 2)[0]).commit()
    before = check()["pods"]
    default = manifest(
        "scheduling.k8s.io/v1", "PriorityClass", "x", "", value=9, globalDefault=True
    )
    repository.write(
        {
            "extra/Chart.yaml": "{apiVersion: v2, name: extra, version: 1.0.0}",
            "extra/templates/pod.yaml": workload(rng, "extra", ""),
            "extra/templates/class.yaml": default,
            "extra/values-other.yaml": "{}",
            **target(rng, "more/overlays/t5", workload(rng, "extra", "elsewhere")),
        }
    )
    assert [pod for pod in check()["pods"] if pod["name"] != "extra"] == before
