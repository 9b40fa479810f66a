"""A change that only alters a guess, or stops deploying something, makes no old error new."""

import textwrap

import pytest

from tests.builders import format_pod
from tests.scenarios.diff.builders import check, list_errors
from tests.scenarios.inputs.builders import LIMITS, REMOTES, app, flux, sized_pod

CONFIG = ".qoslint.yaml"
REJECTED = sized_pod("web") + LIMITS
ROOT = {CONFIG: REMOTES, "argocd/root-prod.yaml": app("root-prod", "web"), "web/a.yaml": REJECTED}
ROOTS = ROOT | {"argocd/tools.yaml": app("tools", "db"), "db/a.yaml": sized_pod("db", "1Gi")}
FLUX = {
    "clusters/prod/flux-system/sync.yaml": flux("flux-system", "clusters/prod"),
    "clusters/prod/apps.yaml": flux("apps", "apps"),
    "apps/db.yaml": sized_pod("db", "1Gi"),
}
INDEX = "apps/kustomization.yaml"
WITH_WEB, WITHOUT_WEB = "resources: [db.yaml, web]", "resources: [db.yaml]"


def list_new_errors(history, change):
    """Stage a change as for the hook, after which the project must still have an error."""
    history.repository.write(change)
    history.git("add", "--all")
    assert list_errors(history)
    return [error["rule"] for error in list_errors(history, "--staged")]


def test_a_second_root_makes_no_old_error_new(history):
    history.commit(ROOTS)
    change = {"argocd/root-dev.yaml": app("root-dev", "dev"), "dev/a.yaml": sized_pod("a", "1Gi")}
    assert list_new_errors(history, change) == []


def test_the_first_configuration_makes_no_old_error_new(history):
    history.commit(ROOTS)
    clusters = "clusters: [{name: eu, paths: [argocd/root-prod.yaml]}, {name: standalone}]"
    assert list_new_errors(history, {CONFIG: REMOTES + clusters}) == []


def test_deploying_an_old_error_to_another_cluster_is_new(history):
    history.commit(ROOT)
    assert list_new_errors(history, {"argocd/eu.yaml": app("eu", "web", "name: eu")}) == ["QOS203"]


@pytest.mark.parametrize(("request_after", "errors"), [("2Gi", []), ("3Gi", ["QOS201"])])
def test_an_app_with_an_old_error_can_be_commented_out(history, request_after, errors):
    def build_web(request):
        """Return a pod that gets its namespace only from its Application."""
        pod = format_pod("web", requests=f"memory: {request}", limits="memory: 1Gi")
        return {"web/a.yaml": pod}

    history.commit(ROOTS | build_web("2Gi"))
    change = {"argocd/root-prod.yaml": textwrap.indent(ROOT["argocd/root-prod.yaml"], "# ")}
    assert list_new_errors(history, change | build_web(request_after)) == errors


def test_uncommenting_an_app_does_not_undeploy_it(history):
    web = {"apps/web/kustomization.yaml": "resources: [ks.yaml]", "web/a.yaml": sized_pod("web")}
    history.commit(FLUX | web | {INDEX: WITHOUT_WEB, "apps/web/ks.yaml": flux("web", "web")})
    history.commit({INDEX: WITH_WEB})

    status, report = check(history, "--since=HEAD~1", "--require-complete")

    assert "QOS008" not in [finding["rule"] for finding in report["findings"]]
    assert status == 0


UNDEPLOYED = {"argocd/root-prod.yaml": textwrap.indent(ROOT["argocd/root-prod.yaml"], "# ")}
ABOVE_LIMIT = format_pod("web", requests="memory: 2Gi", limits="memory: 1Gi")


def test_an_app_that_is_commented_out_and_edited_has_a_new_error(history):
    """The edit is not at the line of the error, which would be reported for that alone."""
    history.commit(ROOTS | {"web/a.yaml": ABOVE_LIMIT})
    edited = {"web/a.yaml": "# Applied by hand.\n" + ABOVE_LIMIT}
    assert list_new_errors(history, UNDEPLOYED | edited) == ["QOS201"]


@pytest.mark.parametrize(
    ("charts", "errors"), [("[]", []), ("[{path: web, environments: {test: {}}}]", ["QOS201"])]
)
def test_a_chart_is_left_behind_only_if_it_is_not_configured(history, charts, errors):
    chart = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/templates/a.yaml": ABOVE_LIMIT,
    }
    history.commit(ROOTS).commit(chart, "web/a.yaml")
    change = UNDEPLOYED | {CONFIG: f"{REMOTES}charts: {charts}"}
    assert list_new_errors(history, change) == errors


def test_a_second_root_makes_no_error_of_an_exact_copy_new(history):
    history.commit(ROOTS | {"db/copy.yaml": REJECTED})
    change = {"argocd/root-dev.yaml": app("root-dev", "dev"), "dev/a.yaml": sized_pod("a", "1Gi")}
    assert list_new_errors(history, change) == []
