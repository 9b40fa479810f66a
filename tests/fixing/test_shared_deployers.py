"""Nothing is printed to paste into an Argo CD or Flux object that other clusters get too."""

import json
import textwrap

import pytest

from qoslint.api import Project
from qoslint.core.span import get_at_path
from tests.builders import deployment
from tests.fixing.builders import (
    GENERATED,
    REMOTES,
    URL,
    application_set,
    argo_application,
    chart,
    plugin_set,
    read_snippet,
)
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
POINTER = "/" + "/".join(map(str, REQUEST))
WEB = {
    "apps/web/web.yaml": GENERATED + deployment("a", memory(2000)),
    "apps/web/kustomization.yaml": "resources: [web.yaml]\n",
}
CHART = chart(values=f"{GENERATED}app:\n  resources: {memory(2000)}\n")
SOURCE = flux_source("GitRepository", URL)
APPLICATION = application(URL, "HEAD", "path: apps/web")
KUSTOMIZATION = flux_kustomization("GitRepository", "apps/web")
OVERLAY = "resources: [../../shared]\n"


def share_with_argo(deployer, prod=OVERLAY):
    files = REMOTES | {"shared/web.yaml": deployer}
    files["shared/kustomization.yaml"] = "resources: [web.yaml]\n"
    for name, overlay in {"dev": OVERLAY, "prod": prod}.items():
        files[f"envs/{name}/kustomization.yaml"] = overlay
        files[f"roots/{name}.yaml"] = argo_application(name, {"path": f"envs/{name}"})
    return files


def share_with_flux(deployer, prod=OVERLAY):
    files = {
        key: text for key, text in share_with_argo(deployer, prod).items() if "roots" not in key
    }
    for name in ("dev", "prod"):
        root = flux_kustomization("GitRepository", f"envs/{name}").replace("name: a", "name: root")
        files[f"clusters/{name}/root.yaml"] = f"{SOURCE}\n---\n{root}"
    return files


def patch_in_prod(path, value):
    operation = json.dumps([{"op": "add", "path": path, "value": value}])
    return f"{OVERLAY}patches: [{{target: {{name: a}}, patch: '{operation}'}}]\n"


def count_resized(repository):
    documents = Project(repository.build_run_spec()).state.discovery.documents
    return [get_at_path(document.data, REQUEST) for document in documents].count("464Mi")


@pytest.fixture
def downsize(resize):
    def run(files, *options):
        changed, output = resize(files, {"shop/a": PEAK}, "--downsize", *options, cluster="dev")
        assert not changed
        return output

    return run


SHARED = {
    "Application": WEB | share_with_argo(APPLICATION),
    "Kustomization": WEB | share_with_flux(KUSTOMIZATION),
    "ApplicationSet": WEB | share_with_argo(json.dumps(application_set("one"))),
    "renamed": WEB | share_with_argo(APPLICATION, f"{OVERLAY}namePrefix: prod-\n"),
    "renamed beside another": WEB
    | share_with_argo(
        f"{application(URL, 'HEAD', 'path: db', name='db')}\n---\n{APPLICATION}",
        f"{OVERLAY}namePrefix: prod-\n",
    )
    | {"db/db.yaml": deployment("db")},
    "patched": WEB | share_with_flux(KUSTOMIZATION, patch_in_prod("/spec/path", "./apps/web/")),
    "unresolved": WEB
    | share_with_argo(APPLICATION, patch_in_prod("/spec/source/repoURL", "https://b.example/b"))
    | {"apps/web/kustomization.yaml": f"{GENERATED}resources: [web.yaml]\n"},
    "patch of a HelmRelease": CHART
    | share_with_flux(KUSTOMIZATION)
    | WEB
    | {"apps/web/web.yaml": release(*chart_spec("*", "GitRepository"))},
}


@pytest.mark.parametrize("options", [(), ("--cluster=dev",)])
@pytest.mark.parametrize("layout", SHARED)
def test_other_cluster_is_named_in_place_of_a_patch(downsize, layout, options):
    output = downsize(SHARED[layout], *options)
    assert "merge this" not in output
    assert " in envs/dev/kustomization.yaml.\nGive it " in output
    assert "requests.memory to 464Mi" in output
    assert "Do not add that to shared/web.yaml, because it would also change prod." in output


def test_no_values_are_printed_for_a_shared_application(downsize):
    files = CHART | share_with_argo(application(URL, "HEAD", "path: web"))
    output = downsize(files | {"envs/dev/kustomization.yaml": GENERATED + OVERLAY})
    assert "merge this" not in output
    assert "Helm values that set app.resources.requests.memory to 464Mi" in output
    assert "Do not add that to shared/web.yaml, because it would also change prod." in output


def test_no_patch_is_printed_for_the_template_of_an_application(downsize):
    files = REMOTES | WEB | {"root/templates/web.yaml": APPLICATION}
    files["root/Chart.yaml"] = "{apiVersion: v2, name: root, version: 1.0.0}"
    files |= {f"{name}.yaml": argo_application(name, {"path": "root"}) for name in ("dev", "prod")}
    output = downsize(files)
    assert "merge this" not in output
    assert "through a Helm value of Application argocd/dev" in output
    assert "root/templates/web.yaml, because it would also change prod." in output


def test_cluster_that_does_not_build_may_get_the_deployer(downsize):
    files = WEB | share_with_argo(APPLICATION, "resources: [../../shared, gone.yaml]\n")
    output = downsize(files, "--cluster=dev")
    assert "merge this" not in output
    assert "because it would also change prod." in output


def test_set_that_is_not_expanded_may_deploy_the_deployer(downsize):
    files = WEB | share_with_argo(APPLICATION, "resources: []\n")
    files["apps/web/kustomization.yaml"] = f"{GENERATED}resources: [web.yaml]\n"
    output = downsize(files | {"roots/prod.yaml": plugin_set({"path": "shared"})})
    assert "merge this" not in output
    assert "tenants reads shared/web.yaml too, but could not be rendered" in output


def test_explain_names_the_cluster_that_shares_the_patch_of_a_deployer(repository, qoslint):
    operation = {"op": "add", "path": POINTER, "value": "100Mi"}
    patches = json.dumps([{"target": {"kind": "Deployment"}, "patch": json.dumps([operation])}])
    deployer = application(URL, "HEAD", "path: apps/web", f"kustomize: {{patches: {patches}}}")
    repository.write(WEB | share_with_argo(deployer))
    output = qoslint("explain", "shop/a", "--cluster=dev").stdout
    assert "shared/web.yaml" in output.partition("To protect it")[2]
    assert "This also changes Deployment shop/a in prod." in output


def test_configured_clusters_may_list_the_same_deployer(downsize):
    clusters = "clusters: [{name: dev, paths: [shared]}, {name: prod, paths: [shared]}]\n"
    config = {".qoslint.yaml": REMOTES[".qoslint.yaml"] + clusters}
    output = downsize(WEB | config | {"shared/web.yaml": APPLICATION})
    assert "merge this" not in output
    assert "in an overlay that only this cluster uses." in output
    assert "because it would also change prod." in output


def test_following_the_instructions_resizes_one_cluster(repository, downsize):
    downsize(SHARED["Kustomization"])
    operation = {"op": "add", "path": POINTER, "value": "464Mi"}
    patches = [{"target": {"kind": "Deployment"}, "patch": json.dumps([operation])}]
    outer = [{"op": "add", "path": "/spec/patches", "value": patches}]
    entry = json.dumps({"target": {"kind": "Kustomization"}, "patch": json.dumps(outer)})
    repository.write({"envs/dev/kustomization.yaml": f"{OVERLAY}patches: [{entry}]\n"})
    assert count_resized(repository) == 1


@pytest.mark.parametrize("is_built", [False, True])
def test_own_deployer_gets_a_patch_although_its_file_has_another(repository, downsize, is_built):
    def declare(name):
        text = application(URL, "HEAD", "path: apps/web", name=name)
        return text.replace("destination: {", f"destination: {{name: {name}, ")

    text = f"{declare('prod')}\n---\n{declare('dev')}".rstrip() + "\n"
    files = REMOTES | WEB | {"hub/web.yaml": text}
    if is_built:
        files["hub/kustomization.yaml"] = "resources: [web.yaml]\n"
        files["root.yaml"] = argo_application("hub", {"path": "hub"})
    patch = read_snippet(downsize(files), "dev in hub/web.yaml")
    repository.write({"hub/web.yaml": f"{text}    kustomize:\n{textwrap.indent(patch, ' ' * 6)}"})
    assert count_resized(repository) == 1
