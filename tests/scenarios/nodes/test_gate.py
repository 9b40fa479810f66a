"""Which changes fail because they leave pods without room on the nodes."""

import json

import pytest

from tests.scenarios.nodes.builders import (
    CONFIG,
    build_app,
    build_daemon,
    build_pool,
    configure,
    find_shortages,
    judge_change,
    write,
)
from tests.scenarios.quotas.builders import build_application, build_autoscaler, build_object

GPU = "nvidia.com/gpu"
BLOCKED, WARNED, SILENT = ["error"], ["warning"], []
WEB = write(build_app("web", 16))
MORE = write(build_app("web", 17))


@pytest.mark.parametrize(
    "change",
    [
        MORE,
        write(build_app("web", 16, "1025Mi")),
        write(build_app("api"), file="api.yaml"),
        write(build_daemon("logs", "1Mi"), file="logs.yaml"),
        write(build_autoscaler("web", 17, 17), file="scaler.yaml"),
        configure(build_pool(count=1, maximum=1)),
        configure(build_pool(memory="7Gi")),
    ],
)
def test_change_that_overfills_the_nodes_fails_at_its_edit(history, change):
    history.commit(configure() | WEB).commit(change)
    [finding] = find_shortages(history, "--since=HEAD~1")
    assert (finding["severity"], [finding["edit"]["file"]]) == ("error", list(change))
    assert [item["severity"] for item in find_shortages(history)] == WARNED


def test_error_names_the_resource_that_blocks_and_not_an_assumed_pod_limit(history):
    history.commit(configure() | WEB).commit(write(build_app("web", 400, "50Mi")))
    [finding] = find_shortages(history, "--since=HEAD~1")
    assert finding["severity"] == "error"
    assert "19.6Gi of memory" in finding["message"]


def test_hook_blocks_a_staged_change(history):
    history.commit(configure() | WEB).repository.write(MORE)
    history.git("add", ".")
    assert history.status("check", "--staged") == 1


def test_renaming_the_profile_excuses_no_growth(history):
    history.commit(configure() | WEB).commit(configure(build_pool("renamed")) | MORE)
    assert judge_change(history) == BLOCKED


def test_advice_is_about_the_workload_that_grew(history):
    database = write(build_app("db", 2, "6Gi"), file="db.yaml")
    history.commit(configure() | database | write(build_app("web"))).commit(
        write(build_app("web", 5))
    )
    [finding] = find_shortages(history, "--since=HEAD~1")
    assert finding["edit"]["file"] == "apps.yaml"
    assert finding["help"].startswith(
        "The change adds to the need of Deployment shop/web. The nodes have room for at most 4 of "
        "the 5 pods of Deployment shop/web"
    )


def test_copy_without_a_namespace_is_not_added(history):
    history.commit(configure() | WEB)
    history.commit(write(build_app("web", 16, namespace=None), file="install.yaml"))
    assert find_shortages(history) == []


def test_namespaces_of_several_environments_only_warn_until_their_cluster_is_listed(history):
    def write_apps(replicas):
        apps = (build_app("web", replicas, namespace=name) for name in ("staging", "prod"))
        return write(*apps)

    listed = {
        CONFIG: json.dumps({"clusters": [{"name": "one", "paths": ["."], "nodes": [build_pool()]}]})
    }
    for config, verdict in ((configure(), WARNED), (listed, BLOCKED)):
        history.commit(config | write_apps(8)).commit(write_apps(9))
        assert judge_change(history) == verdict


def test_confining_pods_to_a_small_pool_fails(history):
    history.commit(configure(build_pool(), build_pool("spot", None, None)) | MORE)
    history.commit(write(build_app("web", 17, pools=["general"])))
    assert judge_change(history) == BLOCKED


@pytest.mark.parametrize(
    ("before", "after", "verdict"),
    [
        (MORE, write(build_app("web", 18)), WARNED),
        (MORE, write(build_app("api"), file="api.yaml"), WARNED),
        (MORE, write(build_app("web", 17, container={"image": "web:2"})), SILENT),
        (MORE, write(build_app("site", 17)) | {"note.md": "renamed"}, SILENT),
        (write(build_app("web", "${COUNT}")), MORE, WARNED),
        (write(build_app("web", 17, "${SIZE}")), MORE, WARNED),
        (write(build_app("web", 17, "100Gi")), MORE, WARNED),
        (write(build_app("web", 17, schedulerName="other")), MORE, WARNED),
        ({"apps.yaml": "kind: [Deployment\n"}, MORE, WARNED),
        (WEB, write(build_autoscaler("web", 16, 20), file="scaler.yaml"), WARNED),
    ],
)
def test_only_a_proven_growth_beyond_the_nodes_fails(history, before, after, verdict):
    history.commit(configure() | before).commit(after)
    assert judge_change(history) == verdict


def test_unknown_neighbor_excuses_nothing(history):
    unknown = write(build_app("api", "${COUNT}"), file="api.yaml")
    history.commit(configure() | WEB | unknown).commit(
        MORE | write(build_app("api"), file="api.yaml")
    )
    assert judge_change(history) == BLOCKED


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ([build_pool(count=None, maximum=None)], [build_pool()]),
        ([build_pool(count=2, maximum=None)], [build_pool()]),
        ([build_pool("old")], [build_pool()]),
        ([build_pool(count=1, maximum=1)], [build_pool(count=1, maximum=1), build_pool("b", 1, 1)]),
    ],
)
def test_describing_or_adding_nodes_beside_an_old_excess_passes(history, before, after):
    history.commit(configure(*before) | MORE).commit(configure(*after))
    assert "error" not in judge_change(history)
    assert len(find_shortages(history)) == 1


def build_preset(**fields):
    return {"name": "cards", "extends": "eks/g5.2xlarge", "maxCount": 1, **fields}


@pytest.mark.parametrize(
    ("doubted", "stated", "app", "reason"),
    [
        ([build_pool(maximum=None)], [build_pool()], build_app("web", 17), "no maxCount is stated"),
        (
            [build_pool(count=1, maximum=1), build_pool("b", 1, None)],
            [build_pool(count=1, maximum=1), build_pool("b", 1, 1)],
            build_app("web", 17),
            "no maxCount is stated for b",
        ),
        ([build_pool()], [build_pool(maxPods=110)], build_app("web", 221, "1Mi"), "states maxPods"),
        (
            [build_preset()],
            [build_preset(capacity={GPU: 1})],
            build_app("web", 2, devices={GPU: 1}),
            f"the capacity of {GPU}",
        ),
        (
            [build_pool(), build_preset(capacity={GPU: 1})],
            [build_pool(devices={GPU: 0}), build_preset(capacity={GPU: 1})],
            build_app("web", 2, devices={GPU: 1}),
            f"the capacity of {GPU}",
        ),
    ],
)
def test_assumed_limit_only_warns_until_it_is_stated(history, doubted, stated, app, reason):
    small = write(app | {"spec": app["spec"] | {"replicas": 1}})
    history.commit(configure(*doubted) | small).commit(write(app))
    [finding] = find_shortages(history, "--since=HEAD~1")
    assert finding["severity"] == "warning"
    assert reason in finding["help"]
    history.commit(configure(*stated) | small).commit(write(app))
    assert judge_change(history) == BLOCKED


SANDBOX = [{"key": "sandbox", "effect": "NoSchedule"}]
TOLERATING_NAMESPACE = build_object("Namespace", "shop", None)
TOLERATING_NAMESPACE["metadata"]["annotations"] = {
    "scheduler.alpha.kubernetes.io/defaultTolerations": json.dumps(SANDBOX)
}
TOLERATING_RULE = {
    "name": "tolerate",
    "match": {"any": [{"resources": {"kinds": ["Pod"]}}]},
    "mutate": {"patchStrategicMerge": {"spec": {"tolerations": SANDBOX}}},
}
TOLERATING_POLICY = build_object(
    "ClusterPolicy", "tolerate", None, "kyverno.io/v1", spec={"rules": [TOLERATING_RULE]}
)


@pytest.mark.parametrize(
    ("fields", "others", "verdict"),
    [
        ({}, [], BLOCKED),
        ({"runtimeClassName": "gvisor"}, [], SILENT),
        ({}, [TOLERATING_NAMESPACE], SILENT),
        ({}, [TOLERATING_POLICY], SILENT),
    ],
)
def test_tainted_pool_counts_if_admission_may_add_the_toleration(history, fields, others, verdict):
    pools = configure(build_pool(), build_pool("sandbox", taints=SANDBOX))
    history.commit(pools | write(build_app("web", 2, **fields), *others))
    history.commit(write(build_app("web", 17, **fields), *others))
    assert judge_change(history) == verdict


def test_pod_tolerates_the_taint_of_its_device(history):
    tainted = build_pool("b", devices={GPU: 1}, taints=[{"key": GPU, "effect": "NoSchedule"}])
    history.commit(configure(build_pool(devices={GPU: 1}), tainted))
    for replicas, verdict in ((4, SILENT), (5, BLOCKED)):
        history.commit(write(build_app("web", replicas, devices={GPU: 1})))
        assert judge_change(history) == verdict


def write_environment(name, replicas):
    return write(build_app("web", replicas, namespace=name), file=f"envs/{name}/web.yaml")


def test_shared_profiles_only_warn_until_each_cluster_has_its_own(history):
    small = write_environment("staging", 1) | write_environment("prod", 1)
    history.commit(configure() | small).commit(write_environment("prod", 17))
    [finding] = find_shortages(history, "--since=HEAD~1")
    assert finding["severity"] == "warning"
    assert "several environments use the same node profiles" in finding["help"]
    clusters = [{"name": name, "nodes": [build_pool()]} for name in ("staging", "prod")]
    history.commit({CONFIG: json.dumps({"clusters": clusters})} | small)
    history.commit(write_environment("prod", 17))
    assert judge_change(history) == BLOCKED


def test_no_suppression_is_offered_that_could_cover_another_cluster(history):
    clusters = [{"name": name, "nodes": [build_pool()]} for name in ("staging", "prod")]
    small = write_environment("staging", 1) | write_environment("prod", 1)
    history.commit({CONFIG: json.dumps({"clusters": clusters})} | small)
    history.commit(write_environment("staging", 17))
    output = history.run("check", "--since=HEAD~1").output
    assert "error QOS815" in output
    assert "ignore[QOS815]" not in output


def test_deploying_an_existing_directory_fails(history):
    files = write(build_application("web"), file="argo/web.yaml") | configure()
    for name in ("web", "api"):
        files |= write(build_app(name, 9), file=f"apps/{name}/{name}.yaml")
    history.commit(files).commit(write(build_application("api"), file="argo/api.yaml"))
    assert judge_change(history) == BLOCKED


def test_moving_an_application_to_full_nodes_fails(history):
    files = {CONFIG: json.dumps({"clusters": [{"name": "prod", "nodes": [build_pool()]}]})}
    for name in ("web", "api"):
        files |= write(build_app(name, 9), file=f"apps/{name}/{name}.yaml")
    web, api = build_application("web"), build_application("api")
    api["spec"]["destination"]["name"] = "edge"
    history.commit(files | write(web, api, file="argo/apps.yaml"))
    history.commit(write(web, build_application("api"), file="argo/apps.yaml"))
    assert judge_change(history) == BLOCKED


def test_correcting_a_guess_beside_an_old_excess_passes(history):
    def list_paths(*paths):
        cluster = {"name": "prod", "nodes": [build_pool()], **({"paths": paths} if paths else {})}
        return {CONFIG: json.dumps({"clusters": [cluster]})}

    files = write_environment("prod", 9) | write_environment("prod-extra", 9)
    history.commit(list_paths() | files)
    assert find_shortages(history) == []
    history.commit({"envs/prod-extra/README.md": "Same cluster."} | list_paths("envs"))
    assert len(find_shortages(history)) == 1
    assert "error" not in judge_change(history)


def test_rollout_is_reported_only_if_the_nodes_had_none_blocked(history):
    def write_apps(name, others):
        return write(build_app(name, rolls=True), build_app("db", others))

    history.commit(configure() | write_apps("blue", 14)).commit(write_apps("blue", 15))
    assert judge_change(history) == WARNED
    history.commit(write_apps("green", 15))
    assert judge_change(history) == SILENT
    history.commit(write_apps("green", 20)).commit(write_apps("green", 15))
    assert judge_change(history) == SILENT


def test_printed_suppression_accepts_the_change(history):
    history.commit(configure() | WEB).commit(MORE)
    output = " ".join(history.run("check", "--since=HEAD~1").output.split())
    assert "`# qoslint: ignore[QOS815] REASON` at the end of line 9 of apps.yaml" in output
    lines = MORE["apps.yaml"].splitlines()
    lines[8] += " # qoslint: ignore[QOS815] Nodes follow."
    history.commit({"apps.yaml": "\n".join(lines) + "\n"})
    assert history.status("check", "--since=HEAD~2") == 0


def test_baseline_accepts_an_old_excess_but_not_its_return(history):
    history.commit(configure() | MORE).status("check", "--write-baseline=baseline.json")
    history.commit(configure(baseline="baseline.json")).commit({"note.md": "unrelated"})
    assert find_shortages(history) == []
    history.commit(write(build_app("web", 18)))
    assert judge_change(history) == WARNED
    history.commit(WEB).commit(MORE)
    assert judge_change(history) == BLOCKED
