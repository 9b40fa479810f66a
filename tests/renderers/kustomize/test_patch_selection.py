"""Generated patches: qoslint calls one unmatched exactly if Kustomize's output does not need it."""

import json
import os
import random
import subprocess

import pytest

from qoslint.renderers.kustomize.build import build_overlay
from qoslint.renderers.kustomize.renderers import find_kustomize_renderer
from qoslint.renderers.records import Overlay
from tests.builders import build_object, build_pod_spec

pytestmark = pytest.mark.slow

SEEDS = range(int(os.environ.get("QOSLINT_TEST_PATCH_SEEDS", "1")))
URL = "https://example.com/acme/deploy"
GIT = {".git/config": f'[remote "origin"]\n\turl = {URL}\n'}
CONTAINERS = "/spec/template/spec/containers"


def labeled_workload(api_version, kind, name, namespace=None):
    """Return an object that a patch can select by its label and by its annotation."""
    template = {"spec": build_pod_spec(requests={"memory": "64Mi"})}
    obj = build_object(kind, name, namespace, api_version, spec={"template": template})
    obj["metadata"].update(labels={"app": name}, annotations={"team": name})
    return obj


OBJECTS = [
    labeled_workload("apps/v1", "Deployment", "web"),
    labeled_workload("apps/v1", "StatefulSet", "db", "data"),
    labeled_workload("batch/v1", "Job", "migrate"),
]
MANIFESTS = "\n---\n".join(map(json.dumps, OBJECTS))
CHOICES = {
    "group": ["apps", "apps", "batch", "extensions"],
    "version": ["v1", "v1", "v1beta1", "v.*"],
    "kind": ["Deployment", "StatefulSet", "deployment", "Job|Deployment"],
    "name": ["web", "b-web", "o-b-web", "we", ".*b", "db", "migrate|api"],
    "namespace": ["default", "data", "shop", "d.*"],
    "labelSelector": ["app=web", "app in (db,api)", "stage=base", "stage=overlay", "!app"],
    "annotationSelector": ["team=web", "team=none"],
}


def make_patch(amount, target, *, is_json=True):
    """Return a patch that adds its own container, so that nothing overrides its amount."""
    resources = {"requests": {"memory": f"{amount}Mi"}}
    container = {"name": f"c{amount}", "image": "app", "resources": resources}
    merge = {**OBJECTS[0], "metadata": {"name": "any"}}
    merge["spec"] = {"template": {"spec": {"containers": [container]}}}
    body = [{"op": "add", "path": f"{CONTAINERS}/-", "value": container}] if is_json else merge
    return {"target": target, "patch": json.dumps(body)}


def generate(rng, first, *, is_legacy=False):
    patches = []
    for amount in range(first, first + 8):
        keys = rng.sample(sorted(CHOICES), rng.choice([1, 1, 2, 3]))
        target = {key: rng.choice(CHOICES[key]) for key in (*keys, *["name"] * is_legacy)}
        patches.append(make_patch(amount, target, is_json=is_legacy or rng.random() < 0.5))
    return patches


def as_transformers(patches, kind="PatchTransformer", key="patch"):
    configs = (
        {"apiVersion": "builtin", "kind": kind, "metadata": {"name": f"{key}-{index}".lower()}}
        | {"target": patch["target"], key: patch["patch"]}
        for index, patch in enumerate(patches)
    )
    return "\n---\n".join(map(dump, configs))


def dump(data):
    """Put each field on a line of its own."""
    return json.dumps(data, indent=1)


@pytest.fixture(scope="module")
def kubectl():
    return find_kustomize_renderer("embedded", __file__)


def run_kustomize(kubectl, directory):
    return subprocess.run(
        [*kubectl.command, directory], capture_output=True, check=True, text=True
    ).stdout


def list_unmatched_amounts(repository):
    """Return the amount in the patch that follows each reported `target`."""
    report = repository.check()
    assert not [item.message for item in report.findings if item.rule == "QOS901"]
    amounts = set()
    for item in report.findings:
        if item.rule == "QOS712":
            lines = (repository.root / item.location.file).read_text("utf-8").splitlines()
            rest = lines[item.location.span.start.line - 1 :]
            assert '"target"' in rest[0]
            patch = next(line for line in rest if '"patch"' in line)
            amounts.add(int(patch.partition("Mi")[0][-4:]))
    return amounts


def application(patches):
    options = {"namespace": "shop", "patches": patches}
    source = {"repoURL": URL, "path": "overlay", "kustomize": options}
    spec = {"source": source, "destination": {"name": "prod"}}
    metadata = {"name": "web"}
    return {
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": metadata,
        "spec": spec,
    }


def application_set(patches):
    template = {"metadata": {"name": "web-{{ n }}"}, "spec": application(patches)["spec"]}
    spec = {"generators": [{"list": {"elements": [{"n": "a"}]}}], "template": template}
    return {**application([]), "kind": "ApplicationSet", "spec": spec}


def flux_object(group, kind, spec):
    metadata = {"name": "web", "namespace": "shop"}
    api_version = f"{group}.toolkit.fluxcd.io/v{2 if group == 'helm' else 1}"
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec}


SOURCE = flux_object("source", "GitRepository", {"url": URL})
SOURCE_REF = {"kind": "GitRepository", "name": "web"}


def flux_kustomization(patches):
    spec = {"path": "overlay", "sourceRef": SOURCE_REF, "targetNamespace": "shop"}
    return flux_object("kustomize", "Kustomization", {**spec, "patches": patches})


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("deployer", [application, application_set, flux_kustomization])
def test_generated_targets(deployer, seed, repository, kubectl):
    rng = random.Random(f"{deployer.__name__} {seed}")
    base = {"resources": ["all.yaml"], "namePrefix": "b-", "labels": [{"pairs": {"stage": "base"}}]}
    overlay = {
        "resources": ["../base"],
        "components": ["../component"],
        "namePrefix": "o-",
        "labels": [{"pairs": {"stage": "overlay"}}],
        "patches": generate(rng, 1008),
        "patchesJson6902": generate(rng, 1016, is_legacy=True),
    }
    added = generate(rng, 1032)
    repository.write(
        {
            **GIT,
            "base/all.yaml": MANIFESTS,
            "base/kustomization.yaml": dump({**base, "patches": generate(rng, 1000)}),
            "component/kustomization.yaml": dump(
                {"kind": "Component", "patches": generate(rng, 1024)}
            ),
            "overlay/kustomization.yaml": dump(
                {**overlay, "namespace": "shop", "patches": overlay["patches"] + added}
            ),
        }
    )
    real = run_kustomize(kubectl, repository.root / "overlay")
    assert build_overlay(repository.root, Overlay("overlay"), kubectl).text == real
    expected = {amount for amount in range(1000, 1040) if f"{amount}Mi" not in real}
    assert 0 < len(expected) < 40

    files = {"overlay/kustomization.yaml": dump(overlay), "source.yaml": dump(SOURCE)}
    repository.write({**files, "deployer.yaml": dump(deployer(added))})
    assert list_unmatched_amounts(repository) == expected


@pytest.mark.parametrize("seed", SEEDS)
def test_generated_targets_of_post_renderers(seed, repository, kubectl, tmp_path_factory):
    rng = random.Random(seed)
    first, second = generate(rng, 1000), generate(rng, 1008)
    directory = tmp_path_factory.mktemp("real")
    (directory / "all.yaml").write_text(MANIFESTS, "utf-8")
    content = {"resources": ["all.yaml"], "patches": first + second}
    (directory / "kustomization.yaml").write_text(dump(content), "utf-8")
    real = run_kustomize(kubectl, directory)

    spec = {
        "chart": {"spec": {"chart": "chart", "sourceRef": SOURCE_REF}},
        "postRenderers": [{"kustomize": {"patches": item}} for item in (first, [], second)],
    }
    repository.write(
        {
            **GIT,
            "source.yaml": dump(SOURCE),
            "release.yaml": dump(flux_object("helm", "HelmRelease", spec)),
            "chart/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
            "chart/templates/all.yaml": MANIFESTS,
        }
    )
    expected = {amount for amount in range(1000, 1016) if f"{amount}Mi" not in real}
    assert list_unmatched_amounts(repository) == expected


@pytest.mark.parametrize("seed", SEEDS)
def test_generated_targets_of_transformers(seed, repository, kubectl):
    rng = random.Random(seed)
    relabel = operate("replace", "/metadata/labels", {"stage": "overlay"})
    patches = [*generate(rng, 1000), relabel, *generate(rng, 1008), deletion(target={"name": "x"})]
    legacy = as_transformers(
        generate(rng, 1016, is_legacy=True), "PatchJson6902Transformer", "jsonOp"
    )
    content = {"resources": ["all.yaml"], "namePrefix": "b-", "transformers": ["a.yaml", legacy]}
    files = {"a.yaml": as_transformers(patches), "kustomization.yaml": dump(content)}
    repository.write({"all.yaml": MANIFESTS, **files})
    real = run_kustomize(kubectl, repository.root)
    built = build_overlay(repository.root, Overlay(""), kubectl)
    assert built.text == real
    verdicts = {item.settings[0].value: item.selects for item in built.patches}
    assert verdicts == {f"{amount}Mi": f"{amount}Mi" in real for amount in range(1000, 1024)}


def operate(operation, path, value):
    body = [{"op": operation, "path": path, "value": value}]
    return {"target": {"kind": "Deployment"}, "patch": json.dumps(body)}


def deletion(**fields):
    return {"patch": json.dumps({**OBJECTS[0], "$patch": "delete"}), **fields}


BY_LABEL = {"labelSelector": "app=web"}
BY_NEW_NAME = {"name": "shop"}


@pytest.mark.parametrize(
    ("other", "target", "verdicts"),
    [
        (operate("replace", "/metadata/name", "shop"), BY_NEW_NAME, [False, True]),
        (operate("replace", "/metadata/labels", {"app": "shop"}), BY_LABEL, [True, False]),
        (operate("replace", "/metadata/annotations", {}), BY_LABEL, [True, True]),
        (operate("replace", "", labeled_workload("apps/v1", "Job", "x")), BY_LABEL, [True, False]),
        (deletion(), BY_LABEL, [True, False]),
        (deletion(target=BY_LABEL), BY_NEW_NAME, [False, False]),
        (
            operate("add", "/metadata/annotations/config.kubernetes.io~1local-config", "true"),
            BY_LABEL,
            [True, True],
        ),
    ],
    ids=["rename", "relabel", "annotate", "replace", "delete", "delete another", "hide"],
)
def test_patches_around_one_that_changes_the_object(other, target, verdicts, repository, kubectl):
    patches = [make_patch(1000, target), other, make_patch(1001, target)]
    content = {"resources": ["all.yaml"], "patches": patches}
    repository.write({"all.yaml": MANIFESTS, "kustomization.yaml": dump(content)})
    built = build_overlay(repository.root, Overlay(""), kubectl)
    assert built.text == run_kustomize(kubectl, repository.root)
    selects = {item.field[1]: item.selects for item in built.patches}
    assert [selects[0], selects[2]] == verdicts


def test_patch_that_renames_and_relabels_its_own_object(repository, kubectl):
    patch = make_patch(1000, {"name": "web", **BY_LABEL})
    rename = {"op": "replace", "path": "/metadata", "value": {"name": "shop"}}
    patch["patch"] = json.dumps([*json.loads(patch["patch"]), rename])
    content = {"resources": ["all.yaml"], "patches": [patch]}
    repository.write({"all.yaml": MANIFESTS, "kustomization.yaml": dump(content)})
    built = build_overlay(repository.root, Overlay(""), kubectl)
    assert built.text == run_kustomize(kubectl, repository.root)
    assert [item.selects for item in built.patches] == [True]
