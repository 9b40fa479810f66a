"""Nulls reach the API server, and Helm, only if the deployer does not remove them."""

import json

import pytest

from tests.scenarios.inputs.builders import (
    CHART,
    GIT_REPOSITORY,
    POD,
    dump,
    get_limits,
    get_pod,
    make_application,
    make_kustomization,
    make_release,
    make_set,
)

EMPTY_LIMIT = "{requests: {cpu: 100m}, limits: {cpu: null, memory: 256Mi}}"
NO_LIMIT = {"resources": {"limits": {"cpu": None}}}
CHILD = make_application(helm={"valuesObject": NO_LIMIT})


def sync_with(option):
    return {"syncPolicy": {"syncOptions": [option]}}


def list_findings(repository, rule):
    return [item for item in repository.check().findings if item.rule == rule]


@pytest.mark.parametrize(
    ("option", "annotation", "is_admitted"),
    [
        ("Prune=true", "", True),
        ("ServerSideApply=true", "", False),
        ("Replace=true", "", False),
        ("Prune=true", "Prune=false, ServerSideApply=true", False),
        ("Prune=true", "Replace=true", False),
        ("ServerSideApply=true", "ServerSideApply=false", True),
        ("Replace=true", "ServerSideApply=false", False),
    ],
)
def test_argocd_removes_a_null_only_with_client_side_apply(
    repository, option, annotation, is_admitted
):
    metadata = f", annotations: {{argocd.argoproj.io/sync-options: '{annotation}'}}"
    application = make_application("web", spec=sync_with(option))
    repository.write({"app.yaml": dump(application), "web/a.yaml": POD % (metadata, EMPTY_LIMIT)})
    assert get_pod(repository)["admitted"] is is_admitted
    assert not any("depends on" in item.help for item in list_findings(repository, "QOS201"))


@pytest.mark.parametrize(
    "deployer",
    [
        dump(make_application("web", spec=sync_with("ServerSideApply=true"))),
        dump(GIT_REPOSITORY, make_kustomization("web")),
    ],
    ids=["server-side", "Flux"],
)
def test_unknown_key_is_a_warning_in_a_full_run_whoever_applies_it(repository, deployer):
    repository.write({"app.yaml": deployer, "web/a.yaml": POD % ("", "{request: {cpu: 1}}")})
    assert [item.severity.name for item in list_findings(repository, "QOS710")] == ["WARNING"]


def test_rejection_says_that_it_depends_on_an_unknown_applier(repository):
    (finding,) = list_findings(repository.write({"a.yaml": POD % ("", EMPTY_LIMIT)}), "QOS201")
    assert "depends on how the object is applied" in finding.help


@pytest.mark.slow
@pytest.mark.parametrize("deployer", [make_application(), make_release()], ids=["argocd", "flux"])
def test_empty_limit_of_a_template_is_removed_by_argocd_but_not_by_helm(repository, deployer):
    files = {**CHART, "chart/templates/pod.yaml": POD % ("", EMPTY_LIMIT)}
    repository.write({**files, "app.yaml": dump(GIT_REPOSITORY, deployer)})
    assert get_pod(repository)["admitted"] is (deployer["kind"] == "Application")


ROOT = make_application("apps", "root")
LOST = {
    "child": {"root.yaml": dump(ROOT), "apps/web.yaml": dump(CHILD)},
    "release": {
        "root.yaml": dump(ROOT),
        "apps/web.yaml": dump(GIT_REPOSITORY, make_release(values=NO_LIMIT)),
    },
    "set": {"apps/web.yaml": dump(make_set(CHILD))},
    "override": {
        "apps/web.yaml": dump(
            make_application(helm={"valuesObject": {"resources": {"limits": {"cpu": "2"}}}})
        ),
        "chart/.argocd-source.yaml": dump({"helm": {"valuesObject": NO_LIMIT}}),
    },
}
KEPT = {
    "text": {
        "root.yaml": dump(ROOT),
        "apps/web.yaml": dump(make_application(helm={"values": json.dumps(NO_LIMIT)})),
    },
    "text in a set": {
        "apps/web.yaml": dump(make_set(make_application(helm={"values": json.dumps(NO_LIMIT)})))
    },
    "server-side": {
        "root.yaml": dump(make_application("apps", "root", spec=sync_with("ServerSideApply=true"))),
        "apps/web.yaml": dump(CHILD),
    },
    "flux": {
        "root.yaml": dump(GIT_REPOSITORY, make_kustomization("apps")),
        "apps/web.yaml": dump(CHILD),
    },
    "unknown": {"apps/web.yaml": dump(CHILD)},
}


@pytest.mark.slow
@pytest.mark.parametrize("name", LOST)
def test_lost_null_leaves_the_default_and_is_reported_at_its_line(repository, name):
    repository.write({**CHART, **LOST[name]})
    assert get_limits(repository)["cpu"] == "500m"
    (finding,) = list_findings(repository, "QOS711")
    lines = LOST[name][finding.location.file].splitlines()
    assert lines[finding.location.span.start.line - 1].strip() == '"cpu": null'
    assert "values: |" in finding.help


@pytest.mark.slow
@pytest.mark.parametrize("name", KEPT)
def test_kept_null_removes_the_default(repository, name):
    report = repository.write({**CHART, **KEPT[name]}).check()
    assert get_limits(repository) == {"memory": "256Mi"}
    assert "QOS711" not in {item.rule for item in report.findings}
    has_notice = any("is assumed to keep" in notice.message for notice in report.notices)
    assert has_notice == (name == "unknown")


@pytest.mark.slow
@pytest.mark.parametrize(
    "helm",
    [
        {"valuesObject": {"resources": {"limits": {"ephemeral-storage": None}}, "other": None}},
        {"valuesObject": NO_LIMIT, "parameters": [{"name": "resources.limits.cpu", "value": "2"}]},
    ],
    ids=["no default", "overridden"],
)
def test_lost_null_that_would_change_nothing_is_not_reported(repository, helm):
    repository.write({**CHART, "set.yaml": dump(make_set(make_application(helm=helm)))})
    assert list_findings(repository, "QOS711") == []


def test_lost_null_is_reported_without_the_chart(repository):
    patch = json.dumps({"spec": {"source": {"helm": {"valuesObject": NO_LIMIT}}}})
    remote = make_application(chart="web", repoURL="https://charts.example", targetRevision="1")
    repository.write({"set.yaml": dump(make_set(remote, templatePatch=patch))})
    (finding,) = list_findings(repository, "QOS711")
    assert finding.message.startswith("`resources.limits.cpu` has no effect on release web")


@pytest.mark.slow
def test_change_of_the_parent_sync_option_changes_the_pod_of_the_child(history):
    history.commit({**CHART, **KEPT["server-side"]}).commit({"root.yaml": dump(ROOT)})
    for _ in ("cold", "warm"):
        assert "QOS711" in history.run("check", "--since", "HEAD~1").stdout
        assert "500m" in history.diff("HEAD~1")
