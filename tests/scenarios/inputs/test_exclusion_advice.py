"""The note about `exclude` ends the errors, and leaves everything else checked."""

import json
import re

import pytest

from qoslint.core.results.findings import Severity
from tests.builders import deployment
from tests.scenarios.inputs.builders import REMOTES, app

pytestmark = pytest.mark.slow

GOOD = "{requests: {memory: 1Gi}, limits: {memory: 1Gi}}"
BAD = "{requests: {memory: 2Gi}, limits: {memory: 1Gi}}"
KUBELET = (
    "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
    "evictionHard: {nodefs.available: 5%}\n"
)
NODES = "nodes: [{name: a, capacity: {cpu: 4, memory: 8Gi}, kubeletConfig: nodes/a.yaml}]"


def overlay(directory, *resources, **fields):
    return {f"{directory}/kustomization.yaml": json.dumps({"resources": resources, **fields})}


def base(directory, resources=GOOD):
    name = directory.rpartition("/")[2]
    return overlay(directory, "app.yaml") | {f"{directory}/app.yaml": deployment(name, resources)}


def patched(directory, patch, *resources):
    files = overlay(directory, *resources, patches=[{"path": "patch.yaml"}])
    return files | {f"{directory}/patch.yaml": patch}


def check(repository):
    """Return the patterns of the note, and whether there are errors."""
    report = repository.check()
    notes = " ".join(item.message for item in report.notices)
    match = re.search("add (.*?) to the list under `exclude`|`exclude: (.*?)`", notes)
    has_errors = any(item.severity is Severity.ERROR for item in report.findings)
    return re.findall('"(.*?)"', match[0]) if match else [], has_errors


def exclude(repository, patterns):
    return repository.write({".qoslint.yaml": json.dumps({"exclude": patterns})})


def list_names(repository):
    return {pod["name"] for item in repository.facts()["clusters"] for pod in item["pods"]}


def test_note_is_followed_until_it_is_gone(repository):
    healthy, broken = ([f"{prefix}{n}" for n in range(12)] for prefix in ("app", "old"))
    for name in healthy + broken:
        repository.write(base(f"base/{name}", BAD if name in broken else GOOD))
    repository.write(overlay("prod", *(f"../base/{name}" for name in healthy + broken)))

    first, _ = check(exclude(repository, []))
    second, _ = check(exclude(repository, first))

    assert first + second == [*sorted(f"/base/{name}/" for name in broken), "/prod/"]
    assert check(exclude(repository, first + second)) == ([], False)
    assert list_names(repository) == set(healthy)


LAYOUTS = {
    "chain": (
        overlay("prod", "../mid") | overlay("mid", "../apps/web", "../db") | base("db", BAD),
        ["/db/", "/mid/", "/prod/"],
    ),
    "nested bases": (
        overlay("apps", "web", "db") | base("apps/db", BAD),
        ["/apps/db/", "/apps/kustomization.yaml"],
    ),
    "file beside a base": (
        overlay("apps", "web", "db.yaml") | {"apps/db.yaml": deployment("db", BAD)},
        ["/apps/db.yaml", "/apps/kustomization.yaml"],
    ),
    "patch": (patched("prod", deployment("web", BAD), "../apps/web"), ["/prod/"]),
    "patch beside a base": (
        patched(
            "apps",
            "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web, namespace: shop}\n"
            "spec: {template: {spec: {containers: [{name: app, env: []}]}}}",
            "web",
            "db",
        )
        | base("apps/db", BAD),
        ["/apps/db/", "/apps/kustomization.yaml"],
    ),
    "missing file": (
        overlay("prod", "../apps/web", "../db") | overlay("db", "missing.yaml"),
        ["/db/", "/prod/"],
    ),
    "syntax error": (
        overlay("prod", "../apps/web", "../db") | {"db/kustomization.yaml": "resources: ["},
        ["/db/", "/prod/"],
    ),
    "base of a healthy overlay": (
        overlay("dev", "../apps/web")
        | overlay("prod", "../apps/web", "limits.yaml")
        | {
            "prod/limits.yaml": "apiVersion: v1\nkind: LimitRange\n"
            "metadata: {name: a, namespace: shop}\n"
            "spec: {limits: [{type: Container, max: {memory: 64Mi}}]}"
        },
        ["/prod/"],
    ),
}


@pytest.mark.parametrize(("files", "patterns"), LAYOUTS.values(), ids=LAYOUTS)
def test_only_the_way_to_the_error_is_excluded(repository, files, patterns):
    repository.write(base("apps/web") | files)
    assert check(exclude(repository, [])) == (patterns, True)
    assert check(exclude(repository, patterns)) == ([], False)
    assert list_names(repository) == {"web"}


def test_directory_that_another_deployer_reads_is_not_excluded(repository):
    deployed = {"app.yaml": app("data", "db/data"), "db/data/web.yaml": deployment("web", GOOD)}
    repository.write({".qoslint.yaml": REMOTES} | base("db", BAD) | deployed)
    assert check(repository) == (["/db/app.yaml", "/db/kustomization.yaml"], True)


@pytest.mark.parametrize(
    "files",
    [
        base("db", BAD) | overlay("old", "../db") | {"app.yaml": app("db", "db")},
        {".qoslint.yaml": NODES, "nodes/a.yaml": KUBELET},
        {
            ".qoslint.yaml": "nodes: [db/node.yaml]",
            "db/node.yaml": "name: a\ncapacity: {cpu: 4, memory: 8Gi}",
            "db/Chart.yaml": "apiVersion: v2\nname: db\nversion: 1.0.0",
            "db/templates/db.yaml": deployment("db", BAD),
        },
        {
            ".qoslint.yaml": NODES,
            "nodes/a.yaml": "kubelet-arg: ['eviction-hard=nodefs.available<5%']",
        },
        base("db", BAD)
        | overlay("db", "app.yaml", "shop.yaml")
        | {
            ".qoslint.yaml": "context: [db/shop.yaml]",
            "db/shop.yaml": "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}",
        },
    ],
    ids=["also deployed", "kubelet file", "profile in a chart", "k3s file", "context"],
)
def test_no_note_if_exclusion_is_no_remedy(repository, files):
    assert check(repository.write({".qoslint.yaml": REMOTES} | files)) == ([], True)


@pytest.mark.parametrize(
    ("name", "limit", "patterns"),
    [("prod", "2Gi", []), ("prod", "1Gi", ["/db/"]), ("staging", "1Gi", [])],
)
def test_chart_is_excluded_only_if_each_environment_has_an_error(repository, name, limit, patterns):
    files = {
        "db/Chart.yaml": "apiVersion: v2\nname: db\nversion: 1.0.0",
        "db/templates/db.yaml": deployment("db", "{{ toJson .Values.resources }}"),
        "db/values.yaml": "resources: {requests: {memory: 2Gi}}",
        "db/values-dev.yaml": "resources: {limits: {memory: 1Gi}}",
        f"db/values-{name}.yaml": f"resources: {{limits: {{memory: {limit}}}}}",
    }
    assert check(exclude(repository.write(files), [])) == (patterns, True)
