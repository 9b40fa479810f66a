"""Each statement under "The strict gate" in SECURITY.md."""

import subprocess

import pytest

from tests.cli.builders import BAD, CONFIG, GOOD, LIMITS, REMOTE, STRICT

pytestmark = pytest.mark.slow

RULES = "rules: {strict: [QOS2, QOS801]}\n"
APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: apps}
spec:
  source: {repoURL: "https://git.example/fleet.git", path: %s, directory: {recurse: true}}
  destination: {name: prod, namespace: shop}
"""
CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/templates/pod.yaml": GOOD.replace("extra", "web").replace("1Gi", "{{ .Values.size }}", 1),
    "web/values.yaml": "size: 1Gi\n",
    "web/values-prod.yaml": "size: 1Gi\n",
}
HELMFILE = "releases: [{name: web, chart: ./web, values: [%s]}]"
DATA = "configMapGenerator: [{name: data, files: [%s]}]"
BASE = {CONFIG: RULES, "apps/pod.yaml": GOOD, "apps/limits.yaml": LIMITS % "4Gi", **CHART}
NEW_BAD = BAD.replace("extra", "new")


@pytest.fixture
def attempt(repository, gate):
    """Return a function that commits `BASE` with more files, and gates a change."""

    def run(change, base=()):
        repository.write({**BASE, **dict(base)}).commit()
        return gate(change, *STRICT)

    return run


def test_lost_generator_input_fails(attempt):
    base = {"data/kustomization.yaml": DATA % "a.txt", "data/a.txt": "a"}
    status, output = attempt({"data/kustomization.yaml": DATA % "b.txt"}, base)
    assert (status, "data/b.txt does not exist" in output) == (1, True), output


def test_harmless_change_passes(attempt):
    assert attempt({"apps/pod.yaml": GOOD.replace("1Gi", "2Gi")}) == (0, "")


@pytest.mark.parametrize(
    "change",
    [
        {"apps/pod.yaml": BAD},
        {"apps/pod.yaml": f"{BAD[:-1]} # qoslint: ignore[QOS201] fine\n"},
        {"apps/pod.yaml": BAD, CONFIG: "rules: {ignore: [QOS2]}"},
        {"apps/pod.yaml": BAD, CONFIG: "exclude: [apps]"},
        {"apps/limits.yaml": LIMITS % "512Mi", CONFIG: "rules: {ignore: [QOS2]}"},
    ],
    ids=["plain", "comment", "rule ignored", "file excluded", "in another file"],
)
def test_error_fails(attempt, change):
    status, output = attempt(change)
    assert (status, "QOS20" in output) == (1, True), output


@pytest.mark.parametrize(
    ("base", "change"),
    [
        ({}, {"apps/pod.yaml": GOOD.replace("1Gi", '"${SIZE}"')}),
        ({}, {"helmfile.yaml": HELMFILE % "apps/pod.yaml"}),
        ({}, {"helmfile.yaml": HELMFILE % "apps/limits.yaml"}),
        ({"app.yaml": APPLICATION % "apps"}, {"app.yaml": None}),
    ],
    ids=["unknown", "pod not read", "LimitRange not read", "not deployed"],
)
def test_object_that_is_checked_less_fails(attempt, base, change):
    status, output = attempt(change, base)
    assert (status, "QOS008" in output) == (1, True), output


@pytest.mark.parametrize(
    ("base", "change"),
    [
        ({}, {"remote.yaml": REMOTE % "cache"}),
        ({}, {"main.jsonnet": "{}"}),
        ({"main.jsonnet": "{}"}, {"main.jsonnet": "[]"}),
    ],
    ids=["target", "new file of a tool", "edited file of a tool"],
)
def test_new_gap_fails(attempt, base, change):
    status, output = attempt(change, base)
    assert (status, "newly unchecked" in output) == (1, True), output


@pytest.mark.parametrize(
    "reader",
    [{"helmfile.yaml": HELMFILE % "new/pod.yaml"}, {"new/kustomization.yaml": DATA % "pod.yaml"}],
    ids=["values", "data"],
)
def test_workload_that_is_only_read_as_input_fails(attempt, reader):
    status, output = attempt({"new/pod.yaml": NEW_BAD, **reader})
    assert (status, "new/pod.yaml" in output) == (1, True), output


def test_new_or_changed_submodule_fails(repository, gate):
    repository.write({**BASE, "app.yaml": APPLICATION % "apps"}).commit()
    (repository.root / "apps/sub").mkdir()
    for digit in "12":
        command = ["git", "update-index", "--add", "--cacheinfo", f"160000,{digit * 40},apps/sub"]
        subprocess.run(command, cwd=repository.root, check=True)
        status, output = gate({}, *STRICT)
        assert (status, "newly unchecked: submodule apps/sub" in output) == (1, True), output
        repository.commit()
    assert gate({}, *STRICT)[0] == 0


@pytest.mark.parametrize(
    ("charts", "status"),
    [("", 0), ("charts: [{path: web, environments: {prod: {values: [values-prod.yaml]}}}]", 1)],
    ids=["inferred", "stated"],
)
def test_decoy_passes_unless_the_environments_are_stated(attempt, charts, status):
    decoy = {"helmfile.yaml": HELMFILE % "web/values-prod.yaml, {size: 1Gi}"}
    result = attempt({"web/values-prod.yaml": "size: 2Gi\n", **decoy}, {CONFIG: RULES + charts})
    assert result[0] == status, result


def test_values_of_a_chart_that_is_not_fetched_are_not_rendered(attempt):
    remote = (REMOTE % "cache").replace("1.0.0", "1.0.0, helm: {valuesObject: {size: 1Gi}}")
    edited = remote.replace("1Gi", "64Gi")
    status, output = attempt({"remote.yaml": edited}, {"remote.yaml": remote})
    assert (status, "Not checked: Application cache" in output) == (1, True), output


@pytest.mark.parametrize(
    ("base", "status"),
    [
        ({}, 0),
        ({CONFIG: f"{RULES}exclude: ['!tests/']"}, 1),
        ({"app.yaml": APPLICATION % "tests"}, 1),
    ],
    ids=["skipped", "included", "deployed"],
)
def test_directory_that_is_skipped_by_default(attempt, base, status):
    result = attempt(
        {"tests/new.yaml": NEW_BAD}, {"tests/old.yaml": GOOD.replace("extra", "old"), **base}
    )
    assert result[0] == status, result


POLICY_TEST = "{apiVersion: cli.kyverno.io/v1alpha1, kind: Test, resources: [pod.yaml]}"
PATCHING = """\
configMapGenerator: [{name: data}]
patches: [{path: pod.yaml, target: {kind: ConfigMap}}]
"""


@pytest.mark.parametrize(
    ("reader", "is_deployed", "status"),
    [
        ({"new/kustomization.yaml": PATCHING}, False, 0),
        ({"new/kyverno-test.yaml": POLICY_TEST}, False, 0),
        ({"new/kyverno-test.yaml": POLICY_TEST}, True, 1),
    ],
    ids=["patch", "test input", "deployed test input"],
)
def test_new_patch_or_test_input_is_no_manifest(attempt, reader, is_deployed, status):
    base = {"new/old.yaml": GOOD.replace("extra", "old"), "app.yaml": APPLICATION % "new"}
    result = attempt({"new/pod.yaml": NEW_BAD, **reader}, base if is_deployed else {})
    assert result[0] == status, result


def test_new_patch_whose_target_does_not_exist_fails(attempt):
    patching = PATCHING.replace("kind: ConfigMap", "kind: Job, name: absent")
    status, output = attempt({"new/pod.yaml": NEW_BAD, "new/kustomization.yaml": patching})
    assert (status, "selects no object" in output) == (1, True), output
