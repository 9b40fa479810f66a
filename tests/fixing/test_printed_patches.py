"""A patch that `--fix` writes or prints changes the measured workload and no other."""

import json
from unittest.mock import Mock

import pytest

from qoslint.api import Project
from qoslint.core.span import get_at_path
from qoslint.fixing.resizing import selectors
from qoslint.renderers.parsing import get_resource_id
from tests.builders import deployment
from tests.fixing.builders import PROD, REMOTES, URL, application_set, chart, read_snippet
from tests.remote.download.builders import (
    application,
    chart_spec,
    flux_kustomization,
    flux_source,
    release,
)
from tests.usage.snapshot.builders import PEAK, memory

pytestmark = pytest.mark.slow

REQUEST = ("spec", "template", "spec", "containers", 0, "resources", "requests", "memory")
BASE = {
    "base/web.yaml": "# DO NOT EDIT\n" + deployment("web", memory(100)),
    "base/kustomization.yaml": "resources: [web.yaml]\n",
}


def build_with_copy(fields):
    """Return an overlay with a Deployment, and a copy that the kustomization `fields` change."""
    return {
        **BASE,
        "copy/kustomization.yaml": f"resources: [../base]\n{fields}\n",
        PROD: "resources: [../../base, ../../copy]\n",
    }


def list_resized(repository):
    names = []
    for document in Project(repository.build_run_spec()).state.discovery.documents:
        if get_at_path(document.data, REQUEST) == "464Mi":
            identity = get_resource_id(document.data)
            names.append(f"{identity.namespace}/{identity.name}")
    return names


NAMESAKES = {
    **BASE,
    "base/web.yaml": BASE["base/web.yaml"] + deployment("web", memory(100), "bank"),
    PROD: "resources: [../../base]\nnamePrefix: prod-\n",
}


@pytest.mark.parametrize(
    ("files", "measured"),
    [
        (NAMESAKES, "shop/prod-web"),
        (build_with_copy("namespace: bank"), "bank/web"),
        (build_with_copy("nameSuffix: -canary"), "shop/web-canary"),
    ],
)
def test_patch_selects_one_object(repository, resize, files, measured):
    assert list(resize(files, {measured: PEAK})[0]) == [PROD]
    assert list_resized(repository) == [measured]


@pytest.mark.parametrize("fields", ["nameSuffix: -canary", "namespace: bank"])
def test_no_patch_is_printed_if_every_selector_reaches_a_copy(resize, fields):
    changed, output = resize(build_with_copy(fields), {"shop/web": PEAK})
    assert not changed
    assert "target:" not in output
    assert "selects only this Deployment" in " ".join(output.split())
    assert "memory: 464Mi" in output


def test_patch_of_a_deployer_uses_the_name_without_its_prefix(resize):
    files = REMOTES | BASE
    for name in "ab":
        options = f"kustomize: {{namePrefix: {name}-}}"
        files[f"{name}.yaml"] = application(URL, "HEAD", "path: base", options, name=name)
    _, output = resize(files, {"shop/a-web": PEAK})
    assert "target: {kind: Deployment, name: web}" in output


RENAME = '[{"op": "replace", "path": "/metadata/name", "value": "api"}]'


@pytest.mark.parametrize(
    ("sibling", "needs_copy"),
    [
        (f"resources: [../base]\npatches: [{{target: {{name: web}}, patch: '{RENAME}'}}]", True),
        ("resources: ['https://git.example/a/b//web?ref=v1']", True),
        ("resources: [api.yaml]", False),
        ("resources: [api.yaml]\nnamePrefix: web-", False),
    ],
)
def test_template_is_patched_only_if_no_sibling_may_have_the_object(resize, sibling, needs_copy):
    generator = application_set("dev", "prod")
    generator["spec"]["template"]["spec"]["source"]["path"] = "{{env}}"
    files = REMOTES | BASE | {"set.yaml": json.dumps(generator)}
    files["dev/kustomization.yaml"] = "# DO NOT EDIT\nresources: [../base]"
    files["prod/kustomization.yaml"] = sibling
    files["prod/api.yaml"] = deployment("api", memory(100))
    _, output = resize(files, {"shop/web": PEAK}, cluster="dev")
    assert "ApplicationSet web in set.yaml" in output
    assert ("a copy of ApplicationSet" in output) == needs_copy


def test_post_renderer_selects_one_namespace(repository, resize):
    files = REMOTES | chart() | {"web/templates/app.yaml": NAMESAKES["base/web.yaml"]}
    files["source.yaml"] = flux_source("GitRepository", URL)
    files["a.yaml"] = release(*chart_spec("*", "GitRepository"))
    _, output = resize(files, {"shop/web": PEAK})
    lines = read_snippet(output, "a.yaml").splitlines()
    repository.write({"a.yaml": release(*chart_spec("*", "GitRepository"), *lines)})
    assert list_resized(repository) == ["shop/web"]


@pytest.mark.parametrize(
    ("other", "has_patch"), [("api", True), ("web-db", True), ("p-web", False)]
)
def test_new_overlay_does_not_select_the_original_name_of_another(resize, other, has_patch):
    files = {
        "base/web.yaml": BASE["base/web.yaml"] + deployment(other, memory(100)),
        "base/kustomization.yaml": "# DO NOT EDIT\nresources: [web.yaml]\nnamePrefix: p-",
    }
    _, output = resize(files, {"shop/p-web": PEAK})
    assert "a new overlay" in output
    assert ("target: {kind: Deployment, name: p-web}" in output) == has_patch


def test_patch_of_a_flux_controller_avoids_the_generated_files(repository, resize):
    sync = {
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": "flux-system", "namespace": "flux-system"},
        "spec": {"path": "./prod", "sourceRef": {"kind": "GitRepository", "name": "flux-system"}},
    }
    file = "prod/flux-system/kustomization.yaml"
    files = {
        file: "resources: [gotk-components.yaml, gotk-sync.yaml]\n",
        "prod/flux-system/gotk-components.yaml": BASE["base/web.yaml"],
        "prod/flux-system/gotk-sync.yaml": f"# DO NOT EDIT\n{json.dumps(sync)}\n",
    }
    _, output = resize(files, {"shop/web": PEAK})
    repository.write({file: files[file] + read_snippet(output, file)})
    assert list_resized(repository) == ["shop/web"]


@pytest.mark.parametrize("count", [2, 40])
def test_only_needed_patches_are_tried_and_together(resize, monkeypatch, count):
    trial = Mock(wraps=selectors._build_selections)
    monkeypatch.setattr(selectors, "_build_selections", trial)
    names = {f"web{number}" for number in range(count)}
    manifests = BASE["base/web.yaml"] + "".join(deployment(name, memory(100)) for name in names)
    files = {**BASE, "base/web.yaml": manifests, PROD: "resources: [../../base]\n"}
    resize(files, {f"shop/{name}": PEAK for name in names})
    trial.assert_called_once()
    assert {selector.name for selector in trial.call_args.args[1]} == names


@pytest.mark.parametrize(
    ("order", "is_edited"), [(["app", "setup"], True), (["setup", "app"], False)]
)
def test_edit_of_a_patch_keeps_the_order_of_init_containers(repository, resize, order, is_edited):
    header = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web, namespace: shop}\n"
    sidecar = {
        "image": "a:1",
        "restartPolicy": "Always",
        "resources": {"requests": {"memory": "100Mi"}},
    }
    pod = {
        "initContainers": [{"name": name, **sidecar} for name in order],
        "containers": [{"name": "main", "image": "a:1"}],
    }
    labels = {"app": "web"}
    spec = {
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod},
    }
    files = {
        **BASE,
        "base/web.yaml": f"# DO NOT EDIT\n{header}spec: {json.dumps(spec)}\n",
        "prod/kustomization.yaml": "resources: [../base]\npatches: [{path: web.yaml}]\n",
        "prod/web.yaml": f"{header}spec:\n  replicas: 2\n",
    }
    changed, _ = resize(files, {"shop/web": PEAK})
    assert list(changed) == ["prod/web.yaml" if is_edited else "prod/kustomization.yaml"]
    if not is_edited:  # A merge patch would reorder an init container that the base adds later.
        assert "op: test" in (repository.root / "prod/kustomization.yaml").read_text()
    [built] = Project(repository.build_run_spec()).state.discovery.documents
    containers = get_at_path(built.data, ("spec", "template", "spec", "initContainers"))
    assert [item["name"] for item in containers] == order


POST_RENDERERS = "[{kustomize: {images: [{name: app, newTag: '2'}]}}]"


def build_shared_release(*spec, **overlays):
    """Return a cluster for each of the overlays, whose base has a release with fixed resources."""
    files = REMOTES | chart(memory(2000))
    files["apps/base/release.yaml"] = release(*chart_spec("*", "GitRepository"), *spec)
    files["apps/base/kustomization.yaml"] = "resources: [release.yaml]\n"
    for cluster, overlay in overlays.items():
        files[f"{overlay}/kustomization.yaml"] = "resources: [../base]\n"
        files[f"clusters/{cluster}/source.yaml"] = flux_source("GitRepository", URL)
        files[f"clusters/{cluster}/apps.yaml"] = flux_kustomization("GitRepository", overlay)
    return files


@pytest.mark.parametrize(
    ("spec", "overlay_of_prod", "place"),
    [
        ((), "apps/prod", "apps/dev/kustomization.yaml"),
        ((f"postRenderers: {POST_RENDERERS}",), "apps/prod", "apps/dev/kustomization.yaml"),
        ((), "apps/dev", "an overlay that only this cluster uses"),
    ],
)
def test_no_post_renderer_is_printed_for_a_shared_release(resize, spec, overlay_of_prod, place):
    files = build_shared_release(*spec, dev="apps/dev", prod=overlay_of_prod)
    changed, output = resize(files, {"shop/a": PEAK}, "--downsize", cluster="dev")
    assert not changed
    assert "merge this" not in output
    assert f"patch HelmRelease shop/a in {place}." in output
    assert "apps/base/release.yaml, because it would also change prod." in output
    assert "sets requests.memory to 464Mi." in output


def test_no_post_renderer_is_printed_for_a_base_that_production_may_use(resize):
    files = build_shared_release(dev="apps/dev") | chart("{{ dict | toJson }}")
    _, output = resize(files, {"shop/a": PEAK}, cluster="dev")
    assert "merge this" not in output
    assert "production may use that file too" in output


def test_post_renderer_is_printed_for_the_list_that_an_overlay_sets(resize):
    files = build_shared_release(dev="apps/dev", prod="apps/prod")
    files["apps/dev/kustomization.yaml"] += "patches: [{path: patch.yaml}]\n"
    files["apps/dev/patch.yaml"] = release(f"postRenderers: {POST_RENDERERS}")
    _, output = resize(files, {"shop/a": PEAK}, "--downsize", cluster="dev")
    assert "464Mi" in read_snippet(output, "in apps/dev/patch.yaml, at the end of the list")
