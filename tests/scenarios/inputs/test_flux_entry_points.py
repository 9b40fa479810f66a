"""Flux objects that deploy nothing, or that would deploy a cluster's directory again."""

import pytest

from tests.scenarios.inputs.builders import REMOTES, URL, flux, list_pods, list_rules, sized_pod

SOURCE = f"""\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {{name: flux-system, namespace: flux-system}}
spec:
  url: {URL}
  %s
---
"""


def make_cluster(source_spec=""):
    bootstrap = SOURCE % source_spec + flux("flux-system", "clusters/eu")
    return {
        ".qoslint.yaml": REMOTES,
        "clusters/eu/flux-system/sync.yaml": bootstrap,
        "clusters/eu/apps.yaml": flux("apps", "apps"),
        "apps/web.yaml": sized_pod("web"),
    }


@pytest.mark.parametrize(
    ("patterns", "source_spec", "expected"),
    [
        ("/apps/", "", ["QOS901"]),
        ("", "ignore: /apps", ["QOS901"]),
        ("/apps/*", "", []),
        ("/apps/\n!/apps/web.yaml", "", []),
        ("/apps/", "ignore: '!/${KEPT}'", []),
        ("/apps/", "include: [{repository: {name: other}, toPath: apps}]", []),
    ],
    ids=["file", "field", "emptied", "restored", "variable", "include"],
)
def test_path_that_the_source_ignores_is_an_error(repository, patterns, source_spec, expected):
    repository.write({**make_cluster(source_spec), ".sourceignore": patterns})
    assert list_rules(repository) == expected


def test_help_for_an_ignored_path_names_the_file_with_the_pattern(repository):
    repository.write({**make_cluster(), ".sourceignore": "/apps/"})
    [error] = [item for item in repository.check().findings if item.rule == "QOS901"]
    assert ".sourceignore" in error.help


@pytest.mark.slow
def test_archived_bootstrap_adds_no_copy_of_a_pod(repository):
    files = make_cluster()
    files["clusters/eu/kustomization.yaml"] = "resources: [flux-system, apps.yaml]"
    files["clusters/eu/archive/sync.yaml"] = files["clusters/eu/flux-system/sync.yaml"]
    for directory in ("flux-system", "archive"):
        files[f"clusters/eu/{directory}/kustomization.yaml"] = "resources: [sync.yaml]"
    pods = list_pods(repository.write(files))
    assert {cluster: names for cluster, names in pods.items() if names} == {"eu": "web"}


def test_kustomization_beside_the_synced_directory_makes_no_second_cluster(repository):
    files = {
        ".qoslint.yaml": REMOTES,
        "clusters/eu/apps/db/ks.yaml": flux("db", "clusters/${SITE}/apps/db/app"),
        "clusters/eu/apps/db/app/pod.yaml": sized_pod("db"),
    }
    for name in ("eu", "us"):
        root = flux("root", f"clusters/{name}/flux")
        files[f"clusters/{name}/flux/sync.yaml"] = SOURCE % "" + root + flux("apps", f"apps/{name}")
        files[f"apps/{name}/web.yaml"] = sized_pod("web")
    assert list_pods(repository.write(files)) == {"eu": "web", "us": "web", "standalone/eu": "db"}
