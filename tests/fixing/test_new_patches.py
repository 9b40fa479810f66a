"""`--fix` adds a patch to an overlay, with only the amounts that change."""

import json

import pytest

from qoslint.api import Project
from qoslint.core.span import get_at_path
from qoslint.source.document import load_yaml
from tests.builders import build_memory_container, build_workload, deployment
from tests.fixing.builders import GENERATED, PROD, chart, overlays, read_snippet
from tests.usage.snapshot.builders import PEAK, memory

CONTAINERS = ("spec", "template", "spec", "containers")
PATCH = """\
- target:
    kind: Deployment
    name: web
  patch: |-
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: web
    spec:
      template:
        spec:
          containers:
            - name: app
              resources:
                requests:
                  memory: 464Mi
"""


def list_containers(repository, namespace="prod"):
    for document in Project(repository.build_run_spec()).state.discovery.documents:
        if get_at_path(document.data, ("metadata", "namespace")) == namespace:
            return get_at_path(document.data, CONTAINERS)
    return None


def build_base(*containers, **fields):
    return {"base/web.yaml": json.dumps(build_workload("web", *containers) | fields)}


def test_later_edit_of_the_base_reaches_the_overlay(repository, resize):
    files = overlays(memory(100, 900))
    files[PROD] = "# Production\nnamespace: prod # ours\nresources:\n- ../../base\n"
    changed, _ = resize(files, {"prod/web": PEAK})
    assert changed == {PROD: f"{files[PROD]}patches:\n{PATCH}"}

    repository.write({"base/web.yaml": deployment("web", memory(100, 999))})
    assert list_containers(repository)[0]["resources"] == load_yaml(memory(464, 999))
    assert list_containers(repository, "dev")[0]["resources"] == load_yaml(memory(100, 999))


REPLICAS = "- {op: replace, path: /spec/replicas, value: 6}"


@pytest.mark.slow
@pytest.mark.parametrize(
    "ending",
    [
        "patches: []\n",
        "patches: # none yet\nnameSuffix: ''\n",
        "Patches:\n",
        "# The end, without a line break",
        f"patches:\n  - target: {{name: web}}\n    patch: |\n      {REPLICAS}\n\n# A\nvars: []\n",
        f"patches:\n- target: {{name: web}}\n  patch: |-\n    {REPLICAS}",
        f"patches: [{{target: {{name: web}}, patch: '{REPLICAS}'}}]\n",
        f"patchesJson6902:\n- target: {{name: web}}\n  patch: |\n    {REPLICAS}\n",
    ],
)
def test_layouts_of_the_kustomization(repository, resize, ending):
    files = overlays(memory(100, 900))
    files[PROD] += ending
    changed, _ = resize(files, {"prod/web": PEAK})
    assert list(changed) == [PROD]
    assert changed[PROD].count("#") == ending.count("#")
    assert "containers/0" not in changed[PROD]
    assert list_containers(repository)[0]["resources"] == load_yaml(memory(464, 900))


@pytest.mark.slow
def test_next_resize_edits_the_same_patch(resize):
    changed, _ = resize(overlays(memory(100, 2000)), {"prod/web": PEAK})
    again, _ = resize(changed, {"prod/web": {**PEAK, "memory": "800Mi", "cpu": "100m"}})
    (patch,) = load_yaml(again[PROD])["patches"]
    (container,) = get_at_path(load_yaml(patch["patch"]), CONTAINERS)
    assert container["resources"] == {"requests": {"memory": "928Mi", "cpu": "120m"}}


@pytest.mark.slow
def test_each_overlay_gets_its_own_need(repository, resize):
    usage = {"dev/web": {**PEAK, "memory": "200Mi"}, "prod/web": PEAK}
    changed, _ = resize(overlays(memory(2000)), usage, "--downsize")
    assert "base/web.yaml" not in changed
    assert list_containers(repository)[0]["resources"] == load_yaml(memory(464))
    assert list_containers(repository, "dev")[0]["resources"] == load_yaml(memory(240))


@pytest.mark.slow
def test_base_with_one_overlay_is_edited_in_place(resize):
    files = overlays(memory(100))
    del files["overlays/dev/kustomization.yaml"]
    assert list(resize(files, {"prod/web": PEAK})[0]) == ["base/web.yaml"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "kind", [{}, {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout"}], ids=["own", "custom"]
)
def test_other_containers_keep_their_place_and_fields(repository, resize, kind):
    proxy, app = (build_memory_container(name, "100Mi", "900Mi") for name in ("proxy", "app"))
    files = overlays(None) | build_base(proxy, app, **kind)
    changed, _ = resize(files, {f"prod/{kind.get('kind', 'Deployment')}/web": PEAK})
    assert list(changed) == [PROD]
    assert "900Mi" not in changed[PROD]
    assert ("# An entry with only a name keeps the order." in changed[PROD]) is (not kind)
    assert list_containers(repository) == [proxy, build_memory_container("app", "464Mi", "900Mi")]


@pytest.mark.slow
def test_json_patch_gets_no_operation_that_would_replace_later_limits(repository, resize):
    files = overlays(
        None, "- {op: replace, path: /spec/template/spec/containers/0/image, value: a}"
    )
    resize(files, {"prod/web": PEAK})
    repository.write({"base/web.yaml": deployment("web", memory(None, 900))})
    assert list_containers(repository)[0]["resources"] == load_yaml(memory(464, 900))


@pytest.mark.slow
def test_patch_with_a_side_effect_is_neither_written_nor_printed(resize):
    variables = [{"name": "A", "value": "1"}, {"name": "A", "value": "2"}]
    files = overlays(None) | build_base(build_memory_container("app", "100Mi", env=variables))
    changed, output = resize(files, {"prod/web": PEAK})
    assert not changed
    assert "a patch would also change `spec.template.spec.containers[0].env" in output
    assert "464Mi" not in output


@pytest.mark.slow
def test_generated_overlay_gets_a_narrow_printed_patch(resize):
    files = overlays(memory(100, 900))
    files[PROD] = GENERATED + files[PROD]
    changed, output = resize(files, {"prod/web": PEAK})
    assert not changed
    assert f"{PROD} is generated" in output
    snippet = read_snippet(output, "builds on overlays/prod")
    assert "memory: 464Mi" in snippet
    assert "limits" not in snippet


@pytest.mark.slow
def test_read_only_overlay_is_not_written(repository, resize):
    files = overlays(memory(100, 900))
    repository.write(files)
    (repository.root / PROD).chmod(0o444)
    _, output = resize({}, {"prod/web": PEAK})
    assert (repository.root / PROD).read_text() == files[PROD]
    assert f"{PROD} is read-only" in output
    assert "memory: 464Mi" in read_snippet(output, PROD)


@pytest.mark.slow
@pytest.mark.parametrize("is_in_template", [False, True])
def test_printed_values_repeat_only_the_defaults_that_they_would_drop(resize, is_in_template):
    default = json.dumps(json.dumps(load_yaml(memory(100, 900))))
    files = chart(values=f"{GENERATED}app:\n  resources: {memory(100, 900)}\n")
    if is_in_template:
        template = f"{{{{ .Values.app.resources | default (fromJson {default}) | toJson }}}}"
        files = chart(template, f"{GENERATED}app:\n  resources: {{}}\n")
    changed, output = resize(files, {"shop/web": PEAK})
    snippet = output.partition("merge this into")[2]
    assert not changed
    assert "memory: 464Mi" in snippet
    assert ("memory: 900Mi" in snippet) == is_in_template
