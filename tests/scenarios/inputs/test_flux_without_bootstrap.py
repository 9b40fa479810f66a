"""The kustomization of `clusters/NAME` decides what is deployed, even without `flux-system/`."""

import pytest

from tests.builders import format_pod
from tests.scenarios.diff.builders import list_errors
from tests.scenarios.inputs.builders import (
    RELEASE_FROM_GIT,
    REMOTES,
    app,
    chart,
    flux,
    list_pods,
    list_rules,
    sized_pod,
)

pytestmark = pytest.mark.slow

INDEX = "clusters/eu/kustomization.yaml"
FILES = {
    ".qoslint.yaml": REMOTES,
    INDEX: "resources: [web.yaml]",
    "clusters/eu/web.yaml": flux("web", "web"),
    "clusters/eu/shop.yaml": "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}",
    "clusters/eu/old.yaml": flux("old", "old"),
    "web/a.yaml": sized_pod("web"),
    "old/a.yaml": sized_pod("old"),
}
OLD_ERROR = {"old/a.yaml": format_pod("old", requests="memory: 2Gi", limits="memory: 1Gi")}


def list_deployed(repository):
    return list_pods(repository).get("eu", "")


@pytest.mark.parametrize(
    ("index", "expected"),
    [
        ("resources: [web.yaml]", "web"),
        ("resources: [web.yaml, old.yaml]", "old web"),
        ("resources: [shop.yaml]", ""),
        ("resources: []", ""),
        ("resources:\n# - web.yaml", ""),
        ("resources: [web.yaml", "old web"),
    ],
    ids=["one", "both", "no Flux object", "empty", "null", "invalid"],
)
def test_only_listed_kustomizations_are_deployed(repository, index, expected):
    assert list_deployed(repository.write(FILES | {INDEX: index})) == expected


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        (
            {
                "clusters/eu/db/kustomization.yaml": "resources: [sync.yaml]",
                "clusters/eu/db/sync.yaml": flux("db", "db"),
            },
            "web",
        ),
        ({"clusters/eu/db.yaml": RELEASE_FROM_GIT, **chart(sized_pod("db"))}, "db web"),
        ({"clusters/eu/root.yaml": app("db", "db")}, "db web"),
        ({"clusters/eu/root.yaml": flux("root", "clusters/eu")}, "web"),
    ],
    ids=["directory", "HelmRelease", "Application", "bootstrap"],
)
def test_other_unlisted_files(repository, files, expected):
    assert (
        list_deployed(repository.write(FILES | {"db/a.yaml": sized_pod("db")} | files)) == expected
    )


def test_bootstrap_of_a_subdirectory_overrules_the_kustomization_above_it(repository):
    files = {
        ".qoslint.yaml": REMOTES,
        INDEX: "resources: []",
        "clusters/eu/flux/sync.yaml": flux("root", "clusters/eu/flux") + flux("web", "web"),
        "web/a.yaml": sized_pod("web"),
    }
    assert list_deployed(repository.write(files)) == "web"


@pytest.mark.parametrize("config", ["", "clusters: [{name: eu, paths: [clusters/eu]}]"])
@pytest.mark.parametrize("index", ["resources: [shop.yaml]", "resources: []", "resources:"])
def test_removing_the_last_entry_deploys_no_sibling(history, config, index):
    history.commit(FILES | OLD_ERROR | {".qoslint.yaml": REMOTES + config})
    history.repository.write({INDEX: index})
    history.git("add", "--all")
    assert list_errors(history, "--staged") == []


@pytest.mark.parametrize("deleted", [["web"], ["old"], ["web", "old"]], ids="+".join)
@pytest.mark.parametrize(
    "sibling", [RELEASE_FROM_GIT, OLD_ERROR["old/a.yaml"]], ids=["chart", "pod"]
)
def test_deleting_a_kustomization_does_not_block_on_an_unlisted_file(history, sibling, deleted):
    files = {INDEX: "resources: [shop.yaml, web.yaml]", "clusters/eu/other.yaml": sibling}
    history.commit(FILES | files | chart(OLD_ERROR["old/a.yaml"]))
    if "web" in deleted:
        history.repository.write({INDEX: "resources: [shop.yaml]"})
    history.git("rm", *(f"clusters/eu/{name}.yaml" for name in deleted))
    history.git("add", "--all")
    assert list_errors(history, "--staged") == []


def test_removing_a_kustomization_from_an_unlisted_file_does_not_block_on_its_release(history):
    mixed = f"{flux('old', 'old')}\n---\n{RELEASE_FROM_GIT}"
    history.commit(FILES | {"clusters/eu/old.yaml": mixed} | chart(OLD_ERROR["old/a.yaml"]))
    history.commit({"clusters/eu/old.yaml": RELEASE_FROM_GIT})
    assert list_errors(history, "--since=HEAD~1") == []


def test_empty_kustomization_still_fails_without_flux(repository):
    repository.write({INDEX: "resources:", "clusters/eu/a.yaml": sized_pod("web")})
    assert "QOS901" in [item.rule for item in repository.check().findings]


def test_listing_a_kustomization_deploys_its_error(history):
    assert list_rules(history.commit(FILES | OLD_ERROR).repository) == []
    history.commit({INDEX: "resources: [web.yaml, old.yaml]"})
    assert [error["rule"] for error in list_errors(history, "--since=HEAD~1")] == ["QOS201"]


def test_kustomization_that_is_applied_by_hand_can_be_configured(repository):
    config = "clusters: [{name: eu, paths: [clusters/eu, clusters/eu/old.yaml]}]"
    assert list_deployed(repository.write(FILES | {".qoslint.yaml": REMOTES + config})) == "old web"
