"""A change or a selection gets no misleading advice about a null in Helm values."""

import json

import pytest

from tests.renderers.helm.builders import chart
from tests.renderers.helm.test_working_nulls import (
    DEFAULTS,
    EMPTY,
    NULL,
    PROD,
    TWIN,
    WRAPPER,
    build_release,
)
from tests.scenarios.records.builders import build_record, record

pytestmark = pytest.mark.slow

TWO_PODS = {"web/charts/db/templates/twin.yaml": TWIN}
DEFAULT_LIMIT = {
    "web/templates/range.yaml": "{apiVersion: v1, kind: LimitRange, metadata: {name: r}, "
    "spec: {limits: [{type: Container, default: {memory: 1Gi} }] } }"
}


def test_a_change_names_the_ignored_null_that_keeps_a_limit(history):
    null = "db:\n  server:\n    resources:\n      limits:\n        memory: null\n"
    history.commit(WRAPPER | build_release() | {PROD: null})
    history.commit({PROD: f"{null}      requests: {{memory: 3Gi}}\n"})

    text = " ".join(history.run("check", "--since=HEAD~1").stdout.split())

    assert "warning QOS201" in text
    assert "`spec.values` of the HelmRelease" in text
    history.commit(build_release(NULL))
    assert "QOS201" not in history.run("check", "--since=HEAD~2").stdout


def build_quota(hard):
    quota = (
        f"{{apiVersion: v1, kind: ResourceQuota, metadata: {{name: q}}, spec: {{hard: {hard} }} }}"
    )
    return {"web/templates/quota.yaml": quota}


def build_values(requests):
    return {
        PROD: f"db: {{server: {{resources: {{limits: {{memory: null}}, requests: {requests}}}}}}}"
    }


@pytest.mark.parametrize(
    ("before", "change", "rule", "status"),
    [
        ({}, build_values("{memory: 3Gi}"), "QOS201", 0),
        (DEFAULT_LIMIT, build_values("{memory: 3Gi}"), "QOS201", 1),
        ({}, build_values("{memory: 1Gii}"), "QOS702", 1),
        (TWO_PODS, build_quota("{requests.memory: 1536Mi}"), "QOS803", 1),
        (TWO_PODS | DEFAULT_LIMIT, build_quota("{limits.memory: 3Gi}"), "QOS803", 0),
    ],
    ids=["above the kept limit", "above both limits", "invalid", "requests", "kept limits"],
)
def test_only_what_both_versions_of_helm_reject_blocks(history, before, change, rule, status):
    files = WRAPPER | build_release() | build_values("{memory: 1Gi}") | build_quota("{pods: 9}")
    history.commit(files | before)
    history.commit(change)

    text = history.run("check", "--since=HEAD~1").stdout

    assert f"{'error' if status else 'warning'} {rule}" in text
    assert history.status("check", "--since=HEAD~1", "--require-complete") == status
    if not status:
        assert history.status("check") == 0


def test_records_do_not_confirm_an_excess_that_depends_on_a_null(history):
    files = WRAPPER | build_release() | build_values("{memory: 1Gi}") | TWO_PODS | DEFAULT_LIMIT
    others = build_record(each={"limits.memory": "1Gi"})
    history.commit(files | build_quota("{pods: 99}") | record(others))
    history.commit(build_quota("{limits.memory: 3Gi}"))

    result = history.run("check", "--since=HEAD~1")

    assert "warning QOS803" in result.stdout
    assert result.exit_code == 0


def build_application(name, values_file):
    application = {
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {"name": name, "namespace": "argocd"},
        "spec": {
            "destination": {"name": name, "namespace": "shop"},
            "source": {
                "repoURL": "https://git.example/fleet.git",
                "path": "web",
                "helm": {"valueFiles": [values_file]},
            },
        },
    }
    return {f"apps/{name}.yaml": json.dumps(application)}


@pytest.mark.parametrize("selection", ["--cluster=dev", "apps/dev.yaml"])
@pytest.mark.parametrize("prod_file", ["a.yaml", "b.yaml"])
def test_a_selection_advises_no_null_for_other_releases(history, selection, prod_file):
    files = chart(values=DEFAULTS) | {"web/a.yaml": EMPTY, "web/b.yaml": EMPTY}
    history.commit(
        files | build_application("dev", "a.yaml") | build_application("prod", prod_file)
    )

    def find_advice(*arguments):
        return " ".join(history.run("check", "--select=QOS711", *arguments).stdout.split())

    advice = find_advice(selection)

    is_shared = prod_file == "a.yaml"
    assert ("run `qoslint check` without paths" in advice) is is_shared
    assert ("write `null`" in advice) is not is_shared
    assert "write `null`" in find_advice()


def test_one_cluster_of_a_release_gets_no_advice_for_the_others(history):
    config = "clusters: [{name: dev, paths: [web]}, {name: prod, paths: [web]}]"
    release = WRAPPER | {"web/values.yaml": f"db: {{{EMPTY}}}", ".qoslint.yaml": config}
    history.commit(release)
    assert "were not checked" in " ".join(history.run("check", "--cluster=dev").stdout.split())
    assert "write `null`" in " ".join(history.run("check").stdout.split())


@pytest.mark.parametrize(("hard", "status"), [("{limits.memory: 8Gi}", 1), ("{pods: 9}", 0)])
def test_a_restored_limit_is_removed_only_if_the_quota_allows_it(history, hard, status):
    limit = EMPTY.replace("{}", "{memory: 3Gi}")
    history.commit(chart(values=DEFAULTS) | build_quota(hard) | {PROD: limit})
    history.commit({PROD: "port: 1"})

    text = " ".join(history.run("check", "--since=HEAD~1").stdout.split())

    assert "warning QOS011" in text
    assert ("Without a limit, ResourceQuota default/q would reject" in text) is bool(status)
    assert ("to null" in text) is not bool(status)
    history.commit({PROD: limit.replace("3Gi", "null")})
    assert history.status("check", "--since=HEAD~2") == status
