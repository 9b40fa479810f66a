"""A patch that `--fix` prints, once pasted, changes the measured workload and no other."""

import pytest

from qoslint.core.span import get_at_path
from qoslint.project.api import Project
from qoslint.render.parsing import get_resource_id
from tests.fixing.test_right_sizing import PROD, REMOTES, URL, read_snippet
from tests.remote.download.manifests import application
from tests.usage.snapshot.manifests import PEAK, deployment, memory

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
    for document in Project(repository.build_request()).state.discovery.documents:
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
    _, output = resize(files, {measured: PEAK})
    repository.write({PROD: files[PROD] + read_snippet(output, PROD)})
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
