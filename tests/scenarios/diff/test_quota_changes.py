"""Which changes fail because the pods of a namespace exceed its quota."""

from datetime import date

import pytest

from tests.project import builders
from tests.scenarios.diff.builders import check, follow_way_out
from tests.scenarios.quotas.builders import JOB, QUOTA, WORKLOAD

FULL = {"quota.yaml": QUOTA, "api.yaml": WORKLOAD % 2}
EXCEEDED = FULL | {"api.yaml": WORKLOAD % 3}
OTHER = {"other.yaml": (WORKLOAD % 1).replace("name: api", "name: other")}


def move(files, directory):
    return {f"{directory}/{name}": text for name, text in files.items()}


def list_severities(history, before, after, *deleted):
    history.commit(before).commit(after, *deleted)
    status, report = check(history, "--since=HEAD~1")
    severities = [item["severity"] for item in report["findings"] if item["rule"] == "QOS803"]
    assert status == ("error" in severities)
    return severities


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(FULL, EXCEEDED, id="more replicas"),
        pytest.param(FULL, OTHER, id="new workload"),
        pytest.param(FULL, {"quota.yaml": QUOTA.replace("1Gi", "768Mi")}, id="lower quota"),
        pytest.param({"api.yaml": WORKLOAD % 3}, {"quota.yaml": QUOTA}, id="new quota"),
        pytest.param(FULL | {"job.yaml": JOB}, EXCEEDED, id="only a Job exceeded it"),
        pytest.param(
            move(EXCEEDED, "envs/dev") | move(FULL, "envs/prod"),
            move(EXCEEDED, "envs/prod"),
            id="another environment exceeded it",
        ),
    ],
)
def test_replicas_that_newly_exceed_a_quota_fail_unless_accepted(history, before, after):
    assert list_severities(history, before, after) == ["error"]
    assert history.status("check") == 0

    follow_way_out(history, history.run("check", "--since=HEAD~1").stdout)

    assert history.status("check", "--since=HEAD~2", "--config-from=HEAD~2") == 0


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(FULL, {"job.yaml": JOB}, id="Job"),
        pytest.param(
            FULL, {"api.yaml": (WORKLOAD % 2).replace("StatefulSet", "Deployment")}, id="rollout"
        ),
        pytest.param(
            EXCEEDED, {"quota.yaml": QUOTA.replace("1Gi", "1100Mi")}, id="still too small"
        ),
        pytest.param(EXCEEDED, {"quota.yaml": QUOTA.replace("team", "all")}, id="renamed quota"),
        pytest.param(
            EXCEEDED,
            {"quota.yaml": QUOTA.replace("hard:", "hard:\n    count/pods: 1")},
            id="further key",
        ),
        pytest.param(
            FULL | {".qoslint.yaml": "rules: {severity: {QOS803: warning}}"},
            EXCEEDED,
            id="configured",
        ),
    ],
)
def test_another_excess_only_warns(history, before, after):
    assert list_severities(history, before, after) == ["warning"]


def test_an_exceeded_quota_blocks_no_other_change(history):
    assert "error" not in list_severities(history, EXCEEDED, OTHER)


def test_a_quota_of_a_sample_blocks_nothing(history):
    before, after = OTHER | move(FULL, "examples"), move(EXCEEDED, "examples")
    assert "error" not in list_severities(history, before, after)


def test_a_deleted_environment_excuses_no_other(history):
    dev = move(EXCEEDED, "envs/dev")
    before, after = dev | move(FULL, "envs/prod"), move(EXCEEDED, "envs/prod")
    assert list_severities(history, before, after, *dev) == ["error"]


def test_an_exceeded_quota_may_move_to_an_environment(history):
    before = EXCEEDED | {"tools.yaml": OTHER["other.yaml"].replace("shop", "tools")}
    assert "error" not in list_severities(history, before, move(EXCEEDED, "envs/prod"), *EXCEEDED)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("values", "severity"), [({"host": "a.${DOMAIN}"}, "error"), ({"large": "${LARGE}"}, "warning")]
)
def test_a_placeholder_counts_unless_the_chart_only_prints_it(history, values, severity):
    replicas = "{{ if .Values.large }}3{{ else }}2{{ end }}"
    image = '"{{ .Values.host | default `a` }}/api:1"'
    chart = {
        "charts/web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "charts/web/templates/api.yaml": (WORKLOAD % replicas).replace("api:1", image),
        "apps/quota.yaml": QUOTA,
        "apps/source.yaml": builders.GIT_REPOSITORY,
        "apps/web.yaml": builders.helm_release("web", None),
        "clusters/prod/apps.yaml": builders.flux_kustomization(
            "apps", "apps", postBuild={"substituteFrom": [{"kind": "Secret", "name": "vars"}]}
        ),
    }
    after = {"apps/web.yaml": builders.helm_release("web", None, values={"large": True} | values)}
    history.git("remote", "add", "origin", builders.URL)

    assert list_severities(history, chart, after) == [severity]
    assert ("${LARGE}" in history.run("check", "--since=HEAD~1").stdout) == (severity == "warning")


SCRIPTED = {
    "argocd/shop.yaml": builders.application("shop", "apps"),
    "apps/api.yaml": WORKLOAD % 2,
    "platform/quota.yaml": QUOTA,
}


def test_replicas_that_exceed_a_quota_that_may_apply_only_warn(history):
    history.git("remote", "add", "origin", builders.URL)
    assert list_severities(history, SCRIPTED, {"apps/api.yaml": WORKLOAD % 3}) == ["warning"]

    for arguments in (["--since=HEAD~1"], ["."], ["apps/api.yaml"]):
        [finding] = (
            item for item in check(history, *arguments)[1]["findings"] if item["rule"] == "QOS803"
        )
        assert "shop/team" in finding["message"]
        assert "`context: [platform/quota.yaml]`" in finding["help"]

    configured = SCRIPTED | {".qoslint.yaml": "context: [platform/quota.yaml]"}
    assert "QOS008" not in history.commit(configured).run("check", "--since=HEAD~1").stdout
    assert list_severities(history, configured, {"apps/api.yaml": WORKLOAD % 3}) == ["error"]


@pytest.mark.parametrize(
    "change",
    [
        {"apps/job.yaml": JOB},
        {"apps/api.yaml": (WORKLOAD % 3).replace("shop", "other")},
        {"apps/api.yaml": WORKLOAD % 3, "platform/quota.yaml": QUOTA + "  scopes: [Terminating]\n"},
    ],
)
def test_a_quota_that_may_apply_counts_only_its_own_replicas(history, change):
    history.git("remote", "add", "origin", builders.URL)
    assert list_severities(history, SCRIPTED, change) == []


SUSPENDED = JOB.replace("spec:\n", "spec:\n  suspend: true\n", 1)
SCALER = """\
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: api, namespace: shop}
spec: {scaleTargetRef: {kind: StatefulSet, name: api}}
"""


@pytest.mark.parametrize("hard", ["limits.memory: 1Mi", "limits.cpu: 1"])
@pytest.mark.parametrize(
    ("idle", "active"),
    [
        (WORKLOAD % 0, WORKLOAD % 1),
        (WORKLOAD % 0, f"{WORKLOAD % 0}---\n{SCALER}"),
        (SUSPENDED, JOB),
    ],
    ids=["replicas", "autoscaler", "suspended"],
)
def test_a_quota_fails_a_workload_only_once_it_asks_for_a_pod(history, hard, idle, active):
    frozen = {"api.yaml": idle, "quota.yaml": QUOTA.replace("limits.memory: 1Gi", hard)}
    history.commit({"api.yaml": active, "quota.yaml": QUOTA}).commit(frozen)

    assert history.status("check", "--since=HEAD~1", "--require-complete") == 0
    assert history.status("check") == 0
    assert history.commit({"api.yaml": active}).status("check", "--since=HEAD~1") == 1


@pytest.mark.parametrize(
    ("api_version", "kind", "field"),
    [
        ("argoproj.io/v1alpha1", "Rollout", "workloadRef"),
        ("http.keda.sh/v1alpha1", "HTTPScaledObject", "scaleTargetRef"),
    ],
)
@pytest.mark.parametrize(("name", "status"), [("api", 1), ("other", 0)])
def test_another_object_can_start_the_pods(history, api_version, kind, field, name, status):
    starter = builders.dump_object(api_version, kind, "web", "shop", spec={field: {"name": name}})
    history.commit({"api.yaml": WORKLOAD % 0, "quota.yaml": QUOTA, "starter.yaml": starter})
    history.commit({"quota.yaml": QUOTA.replace("1Gi", "1Mi")})

    assert history.status("check", "--since=HEAD~1") == status
    assert history.status("check", "api.yaml") == status


def test_a_scaler_of_a_namesake_does_not_start_a_suspended_job(history):
    target = {"scaleTargetRef": {"name": "migrate"}}
    starter = builders.dump_object(
        "http.keda.sh/v1alpha1", "HTTPScaledObject", "web", "shop", spec=target
    )
    quota = QUOTA.replace("1Gi", "1Mi")
    history.commit({"api.yaml": SUSPENDED, "quota.yaml": quota, "starter.yaml": starter})
    assert history.status("check") == 0


def test_a_limit_range_fails_a_workload_without_replicas(history):
    history.commit({"api.yaml": WORKLOAD % 0, "limits.yaml": builders.limit_range("1Mi")})
    assert history.status("check") == 1


@pytest.mark.parametrize("replicas", [3, 9])
def test_second_definition_does_not_switch_off_the_quota(history, replicas):
    leftover = {"rendered/api.yaml": WORKLOAD % replicas}
    assert list_severities(history, FULL, EXCEEDED | leftover) == ["error"]
    [finding] = check(history, "--select=QOS803")[1]["findings"]
    assert "1536Mi" in finding["message"]


@pytest.mark.parametrize(
    "files",
    [
        pytest.param({"copy.yaml": WORKLOAD % 9}, id="the smaller one fits"),
        pytest.param(EXCEEDED | {"copy.yaml": WORKLOAD % 2}, id="the copy is outdated"),
        pytest.param(
            {
                "quota.yaml": QUOTA + "  scopes: [NotBestEffort]\n",
                "api.yaml": WORKLOAD % 3,
                "copy.yaml": (WORKLOAD % 3).replace("limits: {memory: 512Mi}", ""),
            },
            id="one is outside the scopes of the quota",
        ),
        pytest.param(
            {
                "quota.yaml": QUOTA + "    limits.cpu: 1\n",
                "api.yaml": (WORKLOAD % 3).replace("512Mi", "512Mi, cpu: 100m"),
                "copy.yaml": (WORKLOAD % 1).replace("512Mi", "512Mi, cpu: 900m"),
            },
            id="neither is the smallest",
        ),
    ],
)
def test_a_definition_that_exceeds_the_quota_only_warns_if_another_fits(history, files):
    assert list_severities(history, FULL, files) == ["warning"]
    [finding] = check(history, "--select=QOS803")[1]["findings"]
    assert "If that one is not deployed, delete or exclude it." in finding["help"]


def test_lowering_a_limit_passes_although_its_definition_becomes_the_smallest(history):
    def format_sized(request, limit):
        amounts = f"requests: {{memory: {request}}}, limits: {{memory: {limit}}}"
        return (WORKLOAD % 3).replace("limits: {memory: 512Mi}", amounts)

    before = {
        "quota.yaml": QUOTA.replace("1Gi", "20Gi\n    requests.memory: 4Gi"),
        "api.yaml": format_sized("2Gi", "5Gi"),
        "copy.yaml": format_sized("3Gi", "4Gi"),
    }
    assert "error" not in list_severities(history, before, {"api.yaml": format_sized("2Gi", "3Gi")})


def test_the_least_of_each_key_counts_if_no_definition_is_the_smallest(history):
    def format_pair(replicas):
        return {
            "api.yaml": (WORKLOAD % replicas).replace("512Mi", "512Mi, cpu: 100m"),
            "copy.yaml": (WORKLOAD % replicas).replace("512Mi", "400Mi, cpu: 200m"),
        }

    before = format_pair(2) | {"quota.yaml": QUOTA + "    limits.cpu: 1\n"}
    assert list_severities(history, before, format_pair(3)) == ["error"]


@pytest.mark.parametrize("copy", ["all.yaml", "rendered.yaml"], ids=["first", "last"])
@pytest.mark.parametrize(("hard", "replicas"), [("2Gi", 3), ("512Mi", 2)], ids=["raise", "lower"])
def test_neither_copy_of_a_quota_blocks_if_a_change_edits_one(history, copy, hard, replicas):
    after = {"quota.yaml": QUOTA.replace("1Gi", hard), "api.yaml": WORKLOAD % replicas}
    assert "error" not in list_severities(history, FULL | {copy: QUOTA}, after)


def test_a_new_copy_of_a_quota_does_not_replace_it(history):
    after = EXCEEDED | {"all.yaml": QUOTA.replace("1Gi", "2Gi")}
    assert "error" in list_severities(history, FULL, after)


@pytest.mark.parametrize(("replicas", "is_blocked"), [(2, False), (3, True)])
def test_a_deployment_config_of_the_legacy_version_counts(history, replicas, is_blocked):
    legacy = WORKLOAD.replace("apps/v1", "v1").replace("StatefulSet", "DeploymentConfig")
    legacy = legacy.replace("matchLabels: {app: api}", "app: api")
    before = {"quota.yaml": QUOTA, "api.yaml": legacy % 1}
    severities = list_severities(history, before, {"api.yaml": legacy % replicas})
    assert ("error" in severities) == is_blocked


def test_a_stated_namespace_counts_beside_a_snapshot_that_is_set_aside(history):
    unplaced = WORKLOAD.replace(", namespace: shop", "")
    clusters = "[{name: default, namespace: shop}, {name: other, paths: [other]}]"
    before = {
        ".qoslint.yaml": f"clusters: {clusters}",
        "qoslint-snapshot.yaml": f"snapshotVersion: 1\ndate: '{date.today()}'\nkubernetes: '1.36'\n"
        "incomplete: {limitranges: []}\n",
        "other/api.yaml": (WORKLOAD % 1).replace("shop", "other"),
        "quota.yaml": QUOTA,
        "api.yaml": unplaced % 2,
    }
    assert list_severities(history, before, {"api.yaml": unplaced % 3}) == ["error"]


def test_equal_copies_are_not_added_up(history):
    assert list_severities(history, FULL, {"copy.yaml": WORKLOAD % 2}) == []


@pytest.mark.parametrize(("green_replicas", "severities"), [(0, []), (1, ["warning"])])
def test_only_the_definitions_of_one_file_are_added_up(history, green_replicas, severities):
    def format_pair(api, other):
        return f"{WORKLOAD % api}---\n{(WORKLOAD % other).replace('name: api', 'name: other')}"

    files = {"blue.yaml": format_pair(0, 2), "green.yaml": format_pair(2, green_replicas)}
    assert list_severities(history, {"quota.yaml": QUOTA}, files) == severities


INJECTED = {
    "namespace.yaml": "apiVersion: v1\nkind: Namespace\n"
    "metadata: {name: shop, labels: {istio-injection: enabled}}\n",
    "quota.yaml": QUOTA,
}
GUARANTEED = WORKLOAD.replace("512Mi", "512Mi, cpu: 1")


@pytest.mark.parametrize(("replicas", "severities"), [(2, []), (3, ["error"])])
def test_a_guaranteed_pod_counts_without_its_possible_sidecar(history, replicas, severities):
    before = INJECTED | {"api.yaml": GUARANTEED % 1}
    assert list_severities(history, before, {"api.yaml": GUARANTEED % replicas}) == severities
    for format_name in ("text", "concise", "markdown"):
        report = history.run("check", "--since=HEAD~1", "-o", format_name).stdout
        assert ("No pods were checked" in report) == (not severities)


def test_an_excess_names_the_default_size_of_a_sidecar(history):
    before = INJECTED | {".qoslint.yaml": "injectors: [istio]", "api.yaml": WORKLOAD % 1}
    before["quota.yaml"] = QUOTA.replace("1Gi", "2Gi")
    assert list_severities(history, before, {"api.yaml": WORKLOAD % 2}) == ["error"]
    [finding] = check(history, "--select=QOS803")[1]["findings"]
    assert "upstream default for what Istio injects: limits.memory 1Gi." in finding["help"]


@pytest.mark.parametrize("config", ["{}", "injectors: [istio]"], ids=["possible", "injected"])
@pytest.mark.parametrize(("hard", "is_exceeded"), [("1500m", True), (8, False)])
def test_advice_for_guaranteed_names_the_quota_beside_a_sidecar(history, config, hard, is_exceeded):
    burstable = (GUARANTEED % 2).replace("resources: {", "resources: {requests: {cpu: 100m}, ")
    quota = QUOTA.replace("limits.memory: 1Gi", f"requests.cpu: {hard}")
    history.commit(INJECTED | {"quota.yaml": quota, "api.yaml": burstable, ".qoslint.yaml": config})
    advice = " ".join(history.run("explain", "api").stdout.split())
    assert "set each request equal to its limit" in advice
    assert ("But ResourceQuota shop/team would need" in advice) == is_exceeded
