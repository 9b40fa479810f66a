"""A Flux Kustomization without `path` and a required field, which may be a patch."""

import pytest

from tests.project import builders
from tests.scenarios.diff.builders import POD, check, list_errors

HEADER = """\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: %s
  namespace: flux-system
spec:
  sourceRef:
    kind: GitRepository
    name: flux-system
"""
FIELDS = ("path: %s", "interval: 10m", "prune: true")
ROOT, APPS, PATCH = (
    "clusters/prod/flux-system/sync.yaml",
    "clusters/prod/apps.yaml",
    "shared/a.yaml",
)


def format_kustomization(name, path, indent="  ", parent=""):
    return HEADER % name + parent + "".join(f"{indent}{field}\n" for field in FIELDS) % path


@pytest.fixture(autouse=True)
def project(history):
    """Commit a cluster, and a file on which a Kustomization of the whole repository fails."""
    history.git("remote", "add", "origin", builders.URL)
    history.commit(
        {
            "clusters/prod/flux-system/source.yaml": builders.GIT_REPOSITORY,
            ROOT: format_kustomization("flux-system", "clusters/prod"),
            APPS: format_kustomization("apps", "apps"),
            "apps/pod.yaml": POD,
            "ansible/vars.yaml": "region: north\n",
        }
    )


def test_a_loose_patch_is_only_listed(history):
    history.commit({PATCH: HEADER % "any"})

    status, report = check(history)

    assert (status, len(report["pods"])) == (0, 1)
    text = " ".join(history.run("check").stdout.split())
    assert f"flux-system/any (probably a patch that no kustomization lists) at {PATCH}" in text
    assert "list its file under `patches` in a kustomization.yaml, or under `exclude`" in text
    history.commit({"apps/pod.yaml": POD.replace("1Gi", "2Gi")})
    assert list_errors(history, "--since=HEAD~1") == []


def test_excluding_the_patch_removes_the_entry(history):
    history.commit({PATCH: HEADER % "any"})
    assert history.status("check", "--require-complete") == 1
    history.commit({".qoslint.yaml": f"exclude: [{PATCH}]"})
    assert history.status("check", "--require-complete") == 0


@pytest.mark.parametrize("fields", ["path: ./", "interval: 10m\n  prune: false"])
def test_path_or_all_required_fields_make_it_a_kustomization(history, fields):
    history.commit({PATCH: f"{HEADER % 'any'}  {fields}\n"})
    assert "probably a patch" not in " ".join(history.run("check", "-v").stdout.split())


@pytest.mark.parametrize("field", ["interval: 10m", "prune: false"])
def test_patch_with_only_some_required_fields_deploys_nothing(history, field):
    history.commit({PATCH: f"{HEADER % 'any'}  {field}\n"})
    assert list_errors(history) == []
    assert "probably a patch" in " ".join(history.run("check", "-v").stdout.split())


@pytest.mark.parametrize(
    ("indent", "parent"),
    [("", ""), ("    ", ""), ("    ", "  decryption:\n    provider: sops\n")],
    ids=["beside spec", "under sourceRef", "under another field"],
)
@pytest.mark.parametrize(
    ("file", "name", "path"), [(ROOT, "flux-system", "clusters/prod"), (APPS, "apps", "apps")]
)
def test_wrongly_indented_fields_fail_a_change(history, file, name, path, indent, parent):
    history.commit({file: format_kustomization(name, path, indent, parent)})
    assert list_errors(history, "--since=HEAD~1")


def test_deleting_the_fields_of_a_deployed_kustomization_fails_a_change(history):
    history.commit({APPS: HEADER % "apps"})
    assert list_errors(history, "--since=HEAD~1")
