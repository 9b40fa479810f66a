"""Flux objects that deploy nothing, read too many files, or would deploy a directory again."""

import pytest

from tests.builders import deployment
from tests.scenarios.diff.builders import check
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


def judge_change(history, before, after):
    status, report = check(history.commit(before).commit(after), "--since=HEAD~1")
    return status, [item for item in report["findings"] if item["severity"] == "error"]


def test_change_that_ignores_a_path_is_told_to_correct_the_pattern(history):
    _, [error] = judge_change(history, make_cluster(), {".sourceignore": "/apps/"})
    assert error["rule"] == "QOS901"
    assert ".sourceignore" in error["help"]


def test_change_may_ignore_a_directory_together_with_its_kustomization(history):
    files = make_cluster() | {
        "apps/kustomization.yaml": "resources: [web.yaml]",
        "clusters/eu/teams.yaml": flux("teams", "teams"),
        "teams/shop/pod.yaml": sized_pod("shop"),
        "teams/store/kustomization.yaml": "resources: [sync.yaml]",
        "teams/store/sync.yaml": flux("store", "teams/store/app"),
        "teams/store/app/kustomization.yaml": "resources: [pod.yaml]",
        "teams/store/app/pod.yaml": sized_pod("store"),
    }
    assert judge_change(history, files, {".sourceignore": "teams/store/"}) == (0, [])


SOPS = {"apps/.sops.yaml": "creation_rules: []\n"}


@pytest.mark.parametrize("file", [".sourceignore", "docs/.sourceignore"])
def test_first_pattern_exposes_the_files_that_flux_excluded_by_default(history, file):
    status, [error] = judge_change(history, make_cluster() | SOPS, {file: "*.md\n"})
    assert (status, error["rule"], error["at"]["file"]) == (1, "QOS901", "apps/.sops.yaml")
    assert "Add the line `/apps/.sops.yaml` to .sourceignore at the root" in error["help"]

    history.commit({".sourceignore": "*.md\n/apps/.sops.yaml\n"})
    assert check(history, "--since=HEAD~2")[0] == 0


@pytest.mark.parametrize(
    "change",
    [
        pytest.param({".sourceignore": "# Nothing yet.\n"}, id="comment"),
        pytest.param(make_cluster("ignore: '# Nothing yet.'"), id="comment in the source"),
        pytest.param({".gitignore": "tmp/", "tmp/.sourceignore": "*.md"}, id="ignored by Git"),
        pytest.param(
            {".sourceignore": "*.md", "apps/kustomization.yaml": "resources: [web.yaml]"},
            id="kustomization",
        ),
    ],
)
def test_change_that_exposes_no_such_file_passes(history, change):
    assert judge_change(history, make_cluster() | SOPS, change) == (0, [])
    assert check(history)[0] == 0


def test_sparse_checkout_is_told_to_ignore_a_file_in_its_source(history):
    hidden = {"apps/notes.yaml": "owner: shop\n", ".sourceignore": "/apps/notes.yaml\n"}
    sparse = "sparseCheckout: [apps, clusters]"

    status, [error] = judge_change(history, make_cluster() | hidden, make_cluster(sparse))

    assert (status, error["rule"], error["at"]["file"]) == (1, "QOS901", "apps/notes.yaml")
    assert "Add the line `/apps/notes.yaml` to `spec.ignore`" in error["help"]
    assert ".sourceignore" not in error["help"]

    history.commit(make_cluster(f"{sparse}\n  ignore: /apps/notes.yaml"))
    assert check(history, "--since=HEAD~2")[0] == 0


def test_sparse_checkout_reads_a_sourceignore_under_its_paths(history):
    hidden = {"apps/notes.yaml": "owner: shop\n", "apps/.sourceignore": "notes.yaml\n"}
    sparse = make_cluster("sparseCheckout: [apps, clusters]")
    assert judge_change(history, make_cluster() | hidden, sparse) == (0, [])


def make_bootstrap(listed, resources="{requests: {memory: 1Gi}}"):
    """Return a cluster whose kustomization lists some of flux-system/, and annotates it."""
    remote = flux("remote", "apps").replace("name: flux-system}", "name: other}")
    return make_cluster() | {
        "clusters/eu/remote.yaml": remote,
        "clusters/eu/kustomization.yaml": (
            f"resources: [apps.yaml, remote.yaml, {listed}]\ncommonAnnotations: {{team: a}}"
        ),
        "clusters/eu/flux-system/kustomization.yaml": "resources: [sync.yaml, parts.yaml]",
        "clusters/eu/flux-system/parts.yaml": deployment("controller", resources),
    }


EACH_FILE = "flux-system/sync.yaml, flux-system/parts.yaml"


@pytest.mark.parametrize("listed", ["flux-system", EACH_FILE, "flux-system/sync.yaml"])
def test_controllers_of_flux_count_once(repository, listed):
    repository.write(make_bootstrap(listed))
    pods = {name: sorted(text.split()) for name, text in list_pods(repository).items()}
    assert pods == {"eu": ["controller", "web"]}


def test_pod_that_only_the_replaced_kustomization_lists_is_still_checked(repository):
    extra = {
        "clusters/eu/flux-system/kustomization.yaml": "resources: [sync.yaml, parts.yaml, a.yaml]",
        "clusters/eu/flux-system/a.yaml": sized_pod("extra"),
    }
    repository.write(make_bootstrap(EACH_FILE) | extra)
    pods = " ".join(list_pods(repository).values()).split()
    assert sorted(pods) == ["controller", "extra", "web"]


@pytest.mark.parametrize("order", [1, -1], ids=["on", "off"])
@pytest.mark.parametrize("other", ["flux-system", "flux-system/sync.yaml"])
def test_listing_the_files_of_flux_does_not_block_for_an_old_error(history, other, order):
    for listed in (other, EACH_FILE)[::order]:
        history.commit(make_bootstrap(listed, "{requests: {memory: 2Gi}, limits: {memory: 1Gi}}"))
    assert (check(history)[0], check(history, "--since=HEAD~1")[0]) == (1, 0)


def test_replaced_kustomization_is_no_gap(history):
    files = make_bootstrap(EACH_FILE) | {"clusters/eu/remote.yaml": flux("more", "more")}
    history.commit(files | {"more/a.yaml": sized_pod("more")})
    assert history.status("check", "--require-complete") == 0


def test_kustomization_that_is_not_built_is_not_called_unreached(history):
    remote = "resources:\n- https://example.org/base.git//deploy?ref=v1\n"
    history.commit({"tool/kustomization.yaml": remote, "web/web.yaml": sized_pod("web")})
    text = " ".join(history.run("check", "-v").output.split())
    assert "1 kustomization that is not built" in text
