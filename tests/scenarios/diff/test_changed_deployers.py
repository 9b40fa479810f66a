"""A change resolves only the deployers whose object or inputs it touches."""

import json
from unittest import mock

import pytest

from qoslint.discovery.plan import scanner
from qoslint.gitops.argocd.application_set import Expander
from qoslint.project import revision_loader
from tests.scenarios.diff.builders import INVALID_POD, POD, list_errors, make_application

URL = "https://git.example/fleet.git"
TEAMS = {
    "apiVersion": "argoproj.io/v1alpha1",
    "kind": "ApplicationSet",
    "metadata": {"name": "teams", "namespace": "argocd"},
    "spec": {
        "generators": [{"git": {"repoURL": URL, "files": [{"path": "teams/*.json"}]}}],
        "template": {
            "metadata": {"name": "team"},
            "spec": {
                "source": {"repoURL": URL, "path": "{{directory}}"},
                "destination": {"name": "prod", "namespace": "shop"},
            },
        },
    },
}
FLEET = {
    "root.yaml": make_application("root", "argocd").replace("name: prod", "name: in-cluster"),
    "argocd/web.yaml": make_application("web", "web"),
    "argocd/teams.yaml": json.dumps(TEAMS),
    "teams/a.json": '{"directory": "good"}',
    "web/kustomization.yaml": "resources: [pod.yaml]\n",
    "web/pod.yaml": POD,
    "good/pod.yaml": POD.replace("api,", "good,"),
    "bad/pod.yaml": INVALID_POD,
}
ROOTS = {
    "directory": {},
    "kustomization": {"argocd/kustomization.yaml": "resources: [web.yaml, teams.yaml]\n"},
}


@pytest.fixture(params=ROOTS)
def fleet(request, history, monkeypatch):
    monkeypatch.setattr(
        revision_loader, "Scanner", scanner.Scanner
    )  # Do not discover again to compare.
    history.git("remote", "add", "origin", URL)
    return history.commit(FLEET | ROOTS[request.param])


def count_expansions(history, *arguments):
    with mock.patch.object(Expander, "resolve", autospec=True, side_effect=Expander.resolve) as spy:
        history.run("check", "web", *arguments)
    return spy.call_count


def test_edited_workload_is_checked_without_expanding_other_deployers(fleet):
    assert count_expansions(fleet) > 0
    fleet.commit({"web/pod.yaml": INVALID_POD.replace("bad,", "api,")})
    assert count_expansions(fleet, "--since=HEAD~1") == 0
    (error,) = list_errors(fleet, "--since=HEAD~1")
    assert (error["at"]["file"], error["objects"]) == ("web/pod.yaml", ["Pod shop/api"])


@pytest.mark.parametrize(
    "edit",
    [
        {"teams/a.json": '{"directory": "bad"}'},
        {"teams/b.json": '{"directory": "bad"}', "teams/a.json": "[]"},
        {"argocd/web.yaml": make_application("web", "bad")},
        {"good/pod.yaml": make_application("nested", "bad").replace("prod", "in-cluster")},
    ],
    ids=["generator input", "new file", "rendered Application", "workload to Application"],
)
def test_edit_that_changes_what_is_deployed_gives_the_plan_of_a_full_run(fleet, edit):
    def list_clusters(*arguments):
        report = json.loads(fleet.run("check", *arguments, "--format=json").stdout)
        return [pod["cluster"] for pod in report["pods"] if pod["name"] == "bad"]

    before = list_clusters()
    fleet.commit(edit)
    assert list_clusters("--since=HEAD~1") == list_clusters() != before
