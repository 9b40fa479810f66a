"""Override files, patterns, older Flux patches and build options, as the deployers treat them."""

import pytest

from tests.scenarios.inputs.deployer_helpers import (
    CHART,
    GIT_REPOSITORY,
    POD,
    dump,
    get_limits,
    make_application,
    make_kustomization,
    make_release,
)

pytestmark = pytest.mark.slow

SMALL_POD = POD % ("", "{limits: {memory: 256Mi}}")
STRATEGIC_PATCH = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web", "namespace": "shop"},
    "spec": {"containers": [{"name": "app", "resources": {"limits": {"memory": "2Gi"}}}]},
}
OPERATION = {"op": "add", "path": "/spec/containers/0/resources/limits/memory", "value": "2Gi"}


@pytest.mark.parametrize(
    "patches",
    [
        {"patchesStrategicMerge": [STRATEGIC_PATCH]},
        {"patchesJson6902": [{"target": {"kind": "Pod", "name": "web"}, "patch": [OPERATION]}]},
    ],
    ids=["strategic", "json"],
)
@pytest.mark.parametrize("kind", ["HelmRelease", "Kustomization"])
def test_flux_takes_older_patches_as_objects(repository, kind, patches):
    if kind == "HelmRelease":
        files, deployer = CHART, make_release(postRenderers=[{"kustomize": patches}])
    else:
        files, deployer = {"web/pod.yaml": SMALL_POD}, make_kustomization("web", **patches)
    repository.write({**files, "flux.yaml": dump(GIT_REPOSITORY, deployer)})
    assert get_limits(repository)["memory"] == "2Gi"


def test_restricted_build_names_the_option_that_allows_it(repository):
    files = {
        "app.yaml": dump(make_application("web")),
        "web/kustomization.yaml": "resources: [../shared/pod.yaml]",
        "shared/pod.yaml": SMALL_POD,
    }
    (finding,) = (
        item for item in repository.write(files).check().findings if item.rule == "QOS901"
    )
    repository.write({"argocd-options.yaml": finding.help.split("`")[1]})
    assert "QOS901" not in {item.rule for item in repository.check().findings}
    assert get_limits(repository) == {"memory": "256Mi"}
