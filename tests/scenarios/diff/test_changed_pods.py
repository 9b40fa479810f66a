"""The changed pods in `diff` and in the summary of a pull request are those that really change."""

import json

import pytest

from tests.scenarios.builders import make_limit_range
from tests.scenarios.diff.builders import FLUX_SYNC, INVALID_POD, POD, make_application

pytestmark = pytest.mark.slow

RESOURCES = POD[POD.index("      resources") :]
TEMPLATE = POD.replace(RESOURCES, '      resources: {{ include "size" . }}\n')
HELPERS = '{{ define "size" }}{{ toJson .Values.resources }}{{ end }}\n'
VALUES = "resources: {requests: {memory: %s}}\n"
CHART = {
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "web/values.yaml": VALUES % "64Mi",
    "web/templates/pod.yaml": TEMPLATE,
    "web/templates/_helpers.tpl": HELPERS,
}
ENVIRONMENTS = CHART | {
    "web/values-dev.yaml": VALUES % "128Mi",
    "web/values-staging.yaml": VALUES % "256Mi",
    "web/values-prod.yaml": VALUES % "1Gi",
}
RENAMED_HELPER = {"web/templates/_helpers.tpl": HELPERS.replace('"size"', '"sizes"')}
OVERLAYS = {
    "base/kustomization.yaml": "resources: [pod.yaml]\n",
    "base/pod.yaml": POD,
    "overlays/prod/kustomization.yaml": "resources: [../../base]\nnamePrefix: prod-\n",
}
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: shop}
spec:
  chart:
    spec:
      chart: web
      sourceRef: {kind: GitRepository, name: fleet, namespace: flux-system}
  values: {resources: {requests: {memory: 2Gi}}}
"""
FLUX = CHART | {
    "clusters/prod/sync.yaml": FLUX_SYNC,
    "apps/kustomization.yaml": "resources: [web.yaml, db]\n",
    "apps/web.yaml": RELEASE,
    "apps/db/kustomization.yaml": "resources: [pod.yaml]\n",
    "apps/db/pod.yaml": POD.replace("name: api", "name: db"),
}
APPLICATION = make_application("web", "web").replace(
    "path: web", "path: web, helm: {valueFiles: [values-prod.yaml]}"
)
APP_OF_APPS = ENVIRONMENTS | {
    "root.yaml": make_application("root", "apps").replace(
        "name: prod", "server: 'https://kubernetes.default.svc'"
    ),
    "apps/Chart.yaml": "apiVersion: v2\nname: apps\nversion: 1.0.0\n",
    "apps/templates/web.yaml": APPLICATION,
}
CONFIG = "charts: [{path: web, environments: {prod: {values: [values-prod.yaml]}}}]\n"
UNCLOSED = "a: [\n"
BREAKAGES = {
    "helper": (ENVIRONMENTS, RENAMED_HELPER),
    "helper, beside a manifest": (ENVIRONMENTS | {"db.yaml": POD}, RENAMED_HELPER),
    "configured chart": (ENVIRONMENTS | {".qoslint.yaml": CONFIG}, RENAMED_HELPER),
    "Chart.yaml": (ENVIRONMENTS, {"web/Chart.yaml": CHART["web/Chart.yaml"] + UNCLOSED}),
    "default values": (ENVIRONMENTS, {"web/values.yaml": VALUES % "64Mi" + UNCLOSED}),
    "values of one environment": (ENVIRONMENTS, {"web/values-dev.yaml": VALUES % "1Gi" + UNCLOSED}),
    "values of production": (ENVIRONMENTS, {"web/values-prod.yaml": VALUES % "1Gi" + UNCLOSED}),
    "moved chart": (
        ENVIRONMENTS,
        dict.fromkeys(ENVIRONMENTS)
        | {f"charts/{name}": text for name, text in (ENVIRONMENTS | RENAMED_HELPER).items()},
    ),
    "moved manifest": ({"a.yaml": POD}, {"a.yaml": None, "b.yaml": POD + UNCLOSED}),
    "overlay": (OVERLAYS, {"overlays/prod/kustomization.yaml": "resources: [../../base\n"}),
    "path of the base": (OVERLAYS, {"overlays/prod/kustomization.yaml": "resources: [../base]\n"}),
    "base": (OVERLAYS, {"base/pod.yaml": POD + UNCLOSED}),
    "Flux build": (FLUX, {"apps/kustomization.yaml": "resources: [web.yaml, db, absent.yaml]\n"}),
    "syntax of a Flux build": (FLUX, {"apps/kustomization.yaml": "resources: [web.yaml, db\n"}),
    "HelmRelease": (FLUX, {"apps/web.yaml": RELEASE + UNCLOSED}),
    "Flux entry point": (FLUX, {"clusters/prod/sync.yaml": FLUX_SYNC.replace("fleet}}", "fleet}")}),
    "Application": (ENVIRONMENTS | {"app.yaml": APPLICATION}, {"app.yaml": APPLICATION + UNCLOSED}),
    "app of apps": (APP_OF_APPS, {"apps/templates/web.yaml": APPLICATION + "{{ end }}"}),
}


def diff(history, *revisions):
    return json.loads(history.run("diff", *revisions, "--exact", "--format=json").stdout)


def summarize(history):
    return history.run("check", "--since=HEAD~1", "--format=markdown").stdout


def list_changes(document):
    return [(item["changeType"], item["cluster"], item["name"]) for item in document["workloads"]]


def commit(history, files):
    """Commit the files, and delete those whose text is None."""
    deleted = [name for name, text in files.items() if text is None]
    history.commit({name: files[name] for name in files.keys() - deleted}, *deleted)


@pytest.mark.parametrize(("files", "breakage"), BREAKAGES.values(), ids=BREAKAGES)
def test_pod_that_does_not_render_is_neither_removed_nor_added(history, files, breakage):
    commit(history.commit(files), breakage)
    broken, repaired = diff(history, "HEAD~1", "HEAD"), diff(history, "HEAD", "HEAD~1")
    assert list_changes(broken) == list_changes(repaired) == []
    assert broken["notCompared"] == repaired["notCompared"] == repaired["unreadOnlyAtBase"] != []
    assert broken["unreadOnlyAtBase"] == []


@pytest.mark.parametrize(
    ("files", "change", "expected"),
    [
        pytest.param(
            ENVIRONMENTS,
            BREAKAGES["values of one environment"][1] | {"web/values-qa.yaml": VALUES % "2Gi"},
            [("added", "qa", "api")],
            id="new environment",
        ),
        pytest.param(
            ENVIRONMENTS,
            BREAKAGES["values of one environment"][1] | {"web/values-staging.yaml": None},
            [("removed", "staging", "api")],
            id="deleted environment",
        ),
        pytest.param(
            OVERLAYS,
            BREAKAGES["overlay"][1] | {"overlays/qa/kustomization.yaml": "resources: [../../base]"},
            [("added", "qa", "api")],
            id="overlay",
        ),
    ],
)
def test_real_changes_beside_a_failure_are_listed(history, files, change, expected):
    commit(history.commit(files), change)
    assert list_changes(diff(history, "HEAD~1", "HEAD")) == expected


def test_syntax_error_in_chart_yaml_fails_the_change(history):
    history.commit(ENVIRONMENTS).commit(BREAKAGES["Chart.yaml"][1])
    assert history.status("check", "--since=HEAD~1") == 1


def test_summary_says_which_revision_does_not_render(history):
    broken = summarize(history.commit(ENVIRONMENTS).commit(RENAMED_HELPER))
    repaired = summarize(history.commit(ENVIRONMENTS))
    assert "Not compared: web. qoslint could not render or read it after this" in broken
    assert "Not compared: web. qoslint could not render or read it before this" in repaired
    for summary in (broken, repaired):
        assert "| Pod |" not in summary
        assert "No checked pod changes" not in summary
    assert "read it before this change" in history.diff("HEAD~1", "HEAD")


SIDECAR = "    - {name: proxy, image: proxy, resources: {requests: {memory: 37Mi}}}\n"
DEFAULTS = make_limit_range("defaults", "shop", "defaultRequest: {cpu: 37m}\nmax: {memory: 2Gi}")


@pytest.mark.parametrize(
    ("section", "amount"),
    [("requests", "3Gi"), ("limits", "3Gi"), ("limits", "1GB")],
    ids=["above its limit", "above the maximum", "invalid"],
)
def test_row_of_a_rejected_pod_has_only_the_edit(history, section, amount):
    files = {"pod.yaml": POD + SIDECAR, "limits.yaml": DEFAULTS}
    line = f'{section}: {{cpu: "1", memory: %s}}'
    edited = files["pod.yaml"].replace(line % "1Gi", line % amount)
    summary = summarize(history.commit(files).commit({"pod.yaml": edited}))
    before, after = f"{section}.memory 1Gi", f"{section}.memory {amount}"
    assert f"| Burstable<br>app: {before} | **rejected**<br>app: {after} |" in summary
    assert "total requests" not in summary
    repaired = summarize(history.commit(files))
    assert f"| rejected<br>app: {after} | **Burstable**<br>app: {before} |" in repaired


def test_row_of_a_rejected_pod_has_the_default_that_rejects_it(history):
    limits = make_limit_range("defaults", "shop", "default: {memory: 2Gi}")
    pod = POD.replace(RESOURCES, "      resources: {requests: {memory: 1Gi}}\n")
    history.commit({"pod.yaml": pod, "limits.yaml": limits})
    summary = summarize(history.commit({"limits.yaml": limits.replace("2Gi", "512Mi")}))
    assert "<br>app: limits.memory 2Gi | **rejected**<br>app: limits.memory 512Mi |" in summary


def test_findings_name_only_real_environments(history):
    history.commit(ENVIRONMENTS)
    too_small = "resources: {requests: {memory: 1Gi}, limits: {memory: 1Mi}}"
    summary = summarize(
        history.commit({"web/values-prod.yaml": too_small, "bad.yaml": INVALID_POD})
    )
    findings = summary.partition("<details>")[0]
    assert "2 errors" in findings
    assert (
        findings.count("This applies") == findings.count("This applies in environment prod.") == 1
    )
    assert "cluster" not in findings


def test_totals_and_rows_name_only_real_environments_and_what_changes(history):
    history.commit(ENVIRONMENTS | {"db.yaml": POD.replace("name: api", "name: db")})
    history.commit(
        {
            "web/values-dev.yaml": "resources: {requests: {memory: 128Mi}, limits: {memory: 1Gi}}",
            "web/values-prod.yaml": VALUES % "2Gi",
            "db.yaml": POD.replace("name: api", "name: db").replace("1Gi", "4Gi"),
        }
    )
    summary = summarize(history).partition("changed pods")[2].partition("<details>")[0]
    assert [line for line in summary.splitlines() if line.startswith("- ")] == [
        "- Change in total requests: memory +3Gi",
        "- In environment prod, change in total requests: memory +1Gi",
    ]
    assert "| Pod shop/api<br>in environment dev |" in summary
    assert "| Pod shop/db |" in summary
    text = history.diff("HEAD~1", "HEAD")
    assert "Pod shop/api in environment prod" in text
    assert "cluster" not in text
