"""Changes to pods that need a LimitRange or a class from another directory, and to that object."""

from datetime import date

import pytest

from tests.builders import format_workload
from tests.project.builders import URL, application
from tests.scenarios.builders import make_limit_range
from tests.scenarios.diff.builders import CLASS, LOOSE, POD, TIGHT, check, list_errors

QUOTA = """\
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: shop}
spec: {hard: {requests.memory: 8Gi}}
"""
DEFAULTS = make_limit_range("defaults", "shop", "defaultRequest: {memory: 64Mi}")
UNSIZED = format_workload("web", namespace="shop")
APPLICATIONS = {f"argocd/{name}.yaml": application(name, name) for name in ("apps", "platform")}
DEPLOYED = APPLICATIONS | {"apps/api.yaml": POD, "platform/quota.yaml": QUOTA}
RELIANT = DEPLOYED | {"apps/web.yaml": UNSIZED, "platform/defaults.yaml": DEFAULTS}


@pytest.fixture(autouse=True)
def origin(history):
    history.git("remote", "add", "origin", URL)


def list_failed_rules(history, *arguments):
    return [item["rule"] for item in list_errors(history, "--since=HEAD~1", *arguments)]


def read_advised_setting(error, file):
    return error["help"].split("`")[-2].replace("NAME", "in-cluster").replace("FILE", file)


@pytest.mark.parametrize(
    "moved", [{"bootstrap/defaults.yaml": DEFAULTS}, {}], ids=["moved", "gone"]
)
def test_undeploying_needed_defaults_fails_until_they_are_context(history, moved):
    history.commit(RELIANT).commit(moved, "platform/defaults.yaml")

    [error] = list_errors(history, "--since=HEAD~1")
    assert error["rule"] == "QOS802"
    assert "takes LimitRange defaults out of the cluster" in error["help"]
    assert "with `namespace: shop`, and list that file under `context`" in error["help"]

    config = "context: [bootstrap/defaults.yaml]"
    history.commit({"bootstrap/defaults.yaml": DEFAULTS, ".qoslint.yaml": config})
    assert list_errors(history, "--since=HEAD~2") == []
    assert list_errors(history) == []


def test_advised_context_does_not_reach_another_cluster(history):
    staging = application("staging", "staging").replace("in-cluster", "staging")
    files = {"argocd/staging.yaml": staging, "staging/all.yaml": f"{UNSIZED}\n---\n{QUOTA}"}
    history.commit(RELIANT | files)
    history.commit({"bootstrap/defaults.yaml": DEFAULTS}, "platform/defaults.yaml")
    [error] = list_errors(history, "--since=HEAD~1")

    history.commit({".qoslint.yaml": read_advised_setting(error, "bootstrap/defaults.yaml")})

    assert list_errors(history, "--since=HEAD~2") == []
    assert [item["at"]["file"] for item in list_errors(history)] == ["staging/all.yaml"]


def test_context_that_is_merged_first_lets_the_move_pass_under_the_old_configuration(history):
    copy = {"bootstrap/defaults.yaml": DEFAULTS, ".qoslint.yaml": "context: [bootstrap]"}
    history.commit(RELIANT).commit(copy)
    assert list_failed_rules(history, "--config-from=HEAD~1") == []
    history.commit({}, "platform/defaults.yaml")
    assert list_failed_rules(history, "--config-from=HEAD~1") == []


def test_undeploying_a_class_fails_until_it_is_context(history):
    config = "clusters: [{name: in-cluster, complete: true}]\n"
    files = {"apps/api.yaml": POD + "  priorityClassName: high\n", "platform/class.yaml": CLASS}
    history.commit(DEPLOYED | files | {".qoslint.yaml": config})
    history.commit({"bootstrap/class.yaml": CLASS}, "platform/class.yaml")

    [error] = list_errors(history, "--since=HEAD~1")
    assert "takes PriorityClass high out of the cluster" in error["help"]

    history.commit({".qoslint.yaml": config + "context: [bootstrap/class.yaml]"})
    assert list_errors(history, "--since=HEAD~2") == []


@pytest.mark.slow
def test_taking_a_class_out_of_a_listed_overlay_fails_beside_an_entry_without_paths(history):
    files = {
        ".qoslint.yaml": "clusters: [{name: prod, paths: [prod]}, {name: standalone}]",
        "classes/kustomization.yaml": "resources: [class.yaml]",
        "classes/class.yaml": CLASS,
        "prod/kustomization.yaml": "resources: [api.yaml, ../classes]",
        "prod/api.yaml": POD + "  priorityClassName: high\n",
    }
    history.commit(files).commit({"prod/kustomization.yaml": "resources: [api.yaml]"})
    assert list_failed_rules(history) == ["QOS010"]


@pytest.mark.parametrize(
    "files",
    [
        pytest.param({"apps/defaults.yaml": DEFAULTS}, id="another Application"),
        pytest.param(
            {
                "limits/defaults.yaml": DEFAULTS,
                "argocd/limits.yaml": application("limits", "limits", plugin={"name": "envsubst"}),
            },
            id="a plugin",
        ),
    ],
)
def test_defaults_may_move_to_what_is_deployed_too(history, files):
    history.commit(RELIANT).commit(files, "platform/defaults.yaml")
    assert list_failed_rules(history) == []


def test_undeployed_limit_range_still_rejects_a_pod(history):
    history.commit(DEPLOYED | {"platform/caps.yaml": LOOSE})
    after = {"drafts/caps.yaml": LOOSE, "apps/api.yaml": POD.replace("1Gi", "3Gi")}
    history.commit(after, "platform/caps.yaml")
    assert set(list_failed_rules(history)) == {"QOS203"}


def test_error_does_not_name_a_lost_object_that_would_not_help(history):
    history.commit(DEPLOYED | {"platform/class.yaml": CLASS})
    history.commit({"apps/web.yaml": UNSIZED}, "platform/class.yaml")
    [error] = list_errors(history, "--since=HEAD~1")
    assert "context" not in error["help"]


OVERLAYS = {
    ".qoslint.yaml": "context: [platform/base]",
    "platform/base/kustomization.yaml": "resources: [defaults.yaml, quota.yaml]",
    "platform/base/defaults.yaml": DEFAULTS,
    "platform/base/quota.yaml": QUOTA,
    "platform/overlays/dev/kustomization.yaml": "resources: [../../base]",
    "platform/overlays/prod/kustomization.yaml": "resources: [../../base]\npatches: [path: a.yaml]",
    "platform/overlays/prod/a.yaml": DEFAULTS.replace("64Mi", "128Mi"),
    "apps/api.yaml": POD,
}
OTHER_ENTRY = DEPLOYED | {
    ".qoslint.yaml": "clusters: [{name: shop, paths: [apps]}, {name: other, paths: [limits]}]",
    "argocd/limits.yaml": application("limits", "limits"),
    "limits/defaults.yaml": DEFAULTS,
}


@pytest.mark.parametrize(
    ("files", "severity"),
    [
        pytest.param(OVERLAYS, "warning", id="overlays differ in it", marks=pytest.mark.slow),
        pytest.param(OTHER_ENTRY, "warning", id="another entry lists it"),
        pytest.param(DEPLOYED | {"drafts/a.yaml": DEFAULTS}, "error", id="nothing deploys it"),
        pytest.param(
            {"apps/api.yaml": POD, "quota.yaml": QUOTA, "envs/dev/a.yaml": DEFAULTS},
            "error",
            id="one environment has it",
        ),
    ],
)
def test_limit_range_that_may_apply_can_excuse_a_missing_request(history, files, severity):
    history.commit(files).commit({"apps/web.yaml": UNSIZED})
    status, report = check(history, "--since=HEAD~1")
    [finding] = (item for item in report["findings"] if item["rule"] == "QOS802")
    assert (finding["severity"], status) == (severity, severity == "error")


@pytest.mark.slow
@pytest.mark.parametrize(("template", "rules"), [(CLASS, []), (QUOTA, ["QOS301"])])
def test_class_may_be_in_an_inherited_chart_that_does_not_render(history, template, rules):
    files = {
        ".qoslint.yaml": "clusters: [{name: shop, paths: [apps]}]",
        "platform/Chart.yaml": "{apiVersion: v2, name: platform, version: 1.0.0}",
        "platform/templates/broken.yaml": '{{ fail "no region" }}',
        "platform/templates/object.yaml": template,
        "apps/api.yaml": POD,
    }
    history.commit(APPLICATIONS | files)
    history.commit({"apps/api.yaml": POD + "  priorityClassName: high\n"})
    assert list_failed_rules(history) == rules


@pytest.mark.parametrize(
    ("prod", "staging", "rules"),
    [(LOOSE, TIGHT, set()), (TIGHT, LOOSE, {"QOS203"})],
    ids=["fits", "too large"],
)
def test_environment_gets_its_own_version_from_context(history, prod, staging, rules):
    files = {"platform/prod/caps.yaml": prod, "platform/staging/caps.yaml": staging}
    history.commit(files | {".qoslint.yaml": "context: [platform]"})
    history.commit({"apps/prod/api.yaml": POD})
    assert set(list_failed_rules(history)) == rules


@pytest.mark.parametrize(("maximum", "rules"), [("2Gi", set()), ("512Mi", {"QOS203"})])
def test_snapshot_beside_a_named_configuration_applies(history, maximum, rules):
    snapshot = f"""
        snapshotVersion: 1
        date: "{date.today()}"
        kubernetes: "1.36"
        objects:
          - apiVersion: v1
            kind: LimitRange
            metadata: {{name: caps, namespace: shop}}
            spec: {{limits: [{{type: Container, max: {{memory: {maximum}}}}}]}}
    """
    files = {"ops/.qoslint.yaml": "{}", "ops/qoslint-snapshot.yaml": snapshot, "ops/api.yaml": POD}
    history.commit(files)
    assert {item["rule"] for item in list_errors(history, "--config=ops/.qoslint.yaml")} == rules


def test_limit_range_still_applies_if_its_application_gets_a_remote_source(history):
    remote = APPLICATIONS["argocd/platform.yaml"].replace(URL, "https://git.example/platform.git")
    files = RELIANT | {"apps/quota.yaml": QUOTA}
    del files["platform/quota.yaml"]
    history.commit(files).commit({"argocd/platform.yaml": remote})
    assert list_failed_rules(history) == []


def test_remote_source_of_another_application_does_not_keep_a_limit_range(history):
    tools = application("tools", "tools")
    history.commit(RELIANT | {"argocd/tools.yaml": tools, "tools/class.yaml": CLASS})
    remote = tools.replace(URL, "https://git.example/tools.git")
    moved = {"argocd/tools.yaml": remote, "drafts/defaults.yaml": DEFAULTS}
    history.commit(moved, "platform/defaults.yaml")
    assert list_failed_rules(history) == ["QOS802"]


def test_advice_about_a_limit_range_stays_out_of_the_error_about_a_class(history):
    pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: web, namespace: shop}\n"
    pod += "spec:\n  priorityClassName: high\n  containers: [{name: app, image: app}]\n"
    history.commit(RELIANT | {"apps/web.yaml": pod, "platform/class.yaml": CLASS})
    history.commit({}, "platform/class.yaml", "platform/defaults.yaml")

    [about_class] = list_errors(history, "--since=HEAD~1", "--select=QOS010")
    [about_quota] = list_errors(history, "--since=HEAD~1", "--select=QOS802")

    assert "takes LimitRange" not in about_class["help"]
    assert "takes LimitRange defaults out of the cluster" in about_quota["help"]
