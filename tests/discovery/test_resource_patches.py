"""Detection of the objects whose container resources a Kustomize patch changes."""

import json

import pytest

DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec:
  selector: {matchLabels: {a: b}}
  template:
    metadata: {labels: {a: b}}
    spec: {containers: [{name: app, image: i}]}
"""
PATCH = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: api}
spec: {template: {spec: {containers: [{name: app, resources: {requests: {cpu: 1}}}]}}}
"""
JSON_PATCH = """\
- op: add
  path: /spec/template/spec/containers/0/resources
  value: {}
"""


@pytest.fixture
def base(repository):
    repository.write_documents("base/kustomization.yaml", "resources: [api.yaml]")
    repository.write_documents("base/api.yaml", DEPLOYMENT)
    repository.write_documents("overlay/patch.yaml", PATCH)
    repository.write_documents("overlay/json.yaml", JSON_PATCH)
    return repository


def find_patched(repository):
    return {(file, kind, name) for file, kind, name in repository.discover().plan.layout.patched}


@pytest.mark.parametrize(
    "content",
    [
        "patches: [{path: patch.yaml}]",
        "patchesStrategicMerge: [patch.yaml]",
        "patches: [{path: json.yaml, target: {kind: Deployment, name: api}}]",
        "patchesJson6902: [{path: json.yaml, target: {kind: Deployment, name: api}}]",
        f"patches: [{{patch: {json.dumps(PATCH)}}}]",
    ],
)
def test_resource_patch_applies_to_included_files(base, content):
    base.write_documents("overlay/kustomization.yaml", f"resources: [../base]\n{content}\n")
    assert find_patched(base) == {("base/api.yaml", "Deployment", "api")}


def test_component_patch_applies_to_parent_resources(base):
    base.write_documents(
        "overlay/kustomization.yaml", "resources: [../base]\ncomponents: [../component]"
    )
    base.write_documents(
        "component/kustomization.yaml", "kind: Component\npatches: [{path: p.yaml}]"
    )
    base.write_documents("component/p.yaml", PATCH)
    assert find_patched(base) == {("base/api.yaml", "Deployment", "api")}


def test_name_pattern_matches_every_name(base):
    target = "{kind: Deployment, name: a.*}"
    base.write_documents(
        "overlay/kustomization.yaml",
        f"resources: [../base]\npatches: [{{path: json.yaml, target: {target}}}]",
    )
    assert find_patched(base) == {("base/api.yaml", "Deployment", "")}


def test_patch_of_other_fields_is_ignored(base):
    base.write_documents(
        "overlay/kustomization.yaml",
        "resources: [../base]\npatches: [{patch: '[{op: remove, path: /spec/replicas}]', "
        "target: {kind: Deployment, name: api}}]",
    )
    assert find_patched(base) == set()


def test_patch_does_not_apply_to_excluded_file(base):
    base.write_documents(
        "overlay/kustomization.yaml", "resources: []\npatches: [{path: patch.yaml}]"
    )
    assert find_patched(base) == set()


def test_cyclic_kustomizations_terminate(base):
    base.write_documents(
        "overlay/kustomization.yaml", "resources: [../base]\npatches: [{path: patch.yaml}]"
    )
    base.write_documents("base/kustomization.yaml", "resources: [../overlay, api.yaml]")
    assert ("base/api.yaml", "Deployment", "api") in find_patched(base)
