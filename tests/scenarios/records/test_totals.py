"""What a snapshot records about the pods of a cluster, and what counts of that later."""

import json
import re

import pytest

from qoslint.cluster.admission.recorded_owners import mask_node
from qoslint.source.document import load_yaml
from tests.builders import build_object
from tests.scenarios.nodes.builders import CONFIG, build_app, build_daemon, explain_nodes, write
from tests.scenarios.quotas.builders import (
    build_application,
    build_autoscaler,
    build_exposure,
    build_quota,
    explain_quotas,
    read_output,
)
from tests.scenarios.records.builders import (
    FILE,
    MEMORY,
    POOL,
    build_owner,
    read_nodes,
    read_quota,
)
from tests.usage.snapshot.builders import autoscaler, days_ago, live_node, snapshot

WEB, DB = build_app("web", 2), build_app("db", 1, "4Gi", kind="StatefulSet")
QUOTA = build_quota({MEMORY: "20Gi"})
CHART = {"chart/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}"}


@pytest.fixture
def shop(cluster):
    """The cluster has a quota, `web` with 2Gi, and `db` with 4Gi."""
    cluster.add(QUOTA)
    cluster.run(WEB)
    cluster.run(DB)
    return cluster


@pytest.mark.parametrize(
    ("then", "later", "expected"),
    [
        pytest.param([WEB], [WEB], ("2Gi", "4Gi"), id="unchanged"),
        pytest.param([WEB], [build_app("web", 5)], ("5Gi", "4Gi"), id="scaled"),
        pytest.param([WEB], [build_app("site", 2)], ("2Gi", "4Gi"), id="renamed"),
        pytest.param([WEB, DB], [DB], ("4Gi", "0"), id="deleted"),
        pytest.param([WEB], [WEB, DB], ("6Gi", "0"), id="adopted"),
        pytest.param([WEB], [WEB, build_app("new")], ("3Gi", "4Gi"), id="added"),
        pytest.param(
            [build_app("blue", 2)], [build_app("blue", 2)], ("2Gi", "4Gi"), id="unmatched"
        ),
    ],
)
def test_each_workload_counts_once(history, shop, then, later, expected):
    shop.record(write(*then))
    history.commit(write(*later))
    assert read_quota(history) == read_nodes(history)["general"] == expected


def test_views_show_the_total_and_the_date(history, shop):
    shop.record(write(WEB))
    for topic, row in (
        ("nodes", "memory 2Gi 4Gi 6Gi (18%) 32Gi 26Gi"),
        ("quota", "6Gi (30%) 20Gi"),
    ):
        output = read_output(history, "explain", topic)
        assert row in output
        assert "db 1 4Gi snapshot" in output
        assert "what else the cluster had on 2" in output
    assert "metrics" not in read_output(history, "check")
    [nodes] = explain_nodes(history)["nodes"]
    assert [item["name"] for item in nodes["snapshot"]["workloads"]] == ["StatefulSet shop/db"]

    history.commit(write(build_app("web", 3)))
    for command in (("diff", "HEAD~1"), ("check", "--since=HEAD~1", "--format=markdown")):
        assert "7Gi of 20Gi, about 13Gi left; Git needs 3Gi" in read_output(history, *command)


def test_printed_maximum_extends_the_pool(history, shop):
    shop.record(write(WEB))
    entry = read_output(history, "explain", "nodes").partition("add `")[2].partition("`")[0]
    history.commit({CONFIG: f"nodes: [{entry.replace('N}', '4}')}]"})
    assert explain_nodes(history)["nodes"][0]["maxCount"] == 4


@pytest.mark.parametrize(
    ("edit", "expected"),
    [
        ({"chart/templates/db.yaml": '{{ fail "no" }}'}, ("2Gi", "4Gi")),
        ({"chart/templates/db.yaml": ""}, ("2Gi", "0")),
        ({"apps.yaml": "kind: Deployment\nspec: ["}, ("4Gi", "2Gi")),
    ],
)
def test_record_counts_while_its_source_does_not_render(history, shop, edit, expected):
    shop.record(write(WEB) | CHART | write(DB, file="chart/templates/db.yaml"))
    history.commit(edit)
    assert read_nodes(history)["general"] == expected


def test_record_counts_while_what_deploys_its_source_does_not_render(history, shop):
    source = {"repoURL": "https://git.example/shop", "path": "parent"}
    files = write(build_application("root", **source), build_application("web"), file="argo.yaml")
    files |= {"parent/kustomization.yaml": "resources: [db.yaml]"}
    files |= write(build_application("db"), file="parent/db.yaml")
    files |= write(WEB, file="apps/web/web.yaml") | write(DB, file="apps/db/db.yaml")
    shop.record(files, "--cluster=prod")
    assert read_nodes(history)["general"] == ("6Gi", "0")
    history.commit({"parent/kustomization.yaml": "resources: [missing.yaml]"})
    assert read_nodes(history)["general"] == ("2Gi", "4Gi")


@pytest.mark.parametrize(
    ("then", "later", "recorded"),
    [
        ([build_autoscaler("web", 2, 9)], [build_autoscaler("web", 2, 9)], "4Gi"),
        ([build_autoscaler("web", 2, 9)], [build_autoscaler("web", 2, 3)], "1Gi"),
        ([build_autoscaler("web", 2, 9)], [], "0"),
        ([], [], "4Gi"),
    ],
)
def test_autoscaled_count_stays_within_the_bounds_in_git(history, cluster, then, later, recorded):
    cluster.add(build_autoscaler("web", 2, 9))
    cluster.run(build_app("web", 6))
    cluster.record(write(WEB, *then))
    history.commit(write(WEB, *later))
    assert read_nodes(history)["general"] == ("2Gi", recorded)


@pytest.mark.parametrize(
    ("scaler", "recorded"), [({"vpa.yaml": autoscaler("web", "1Gi")}, "4Gi"), ({}, "0")]
)
def test_size_is_recorded_only_under_a_vertical_autoscaler(history, cluster, scaler, recorded):
    cluster.run(build_app("web", 2, "3Gi"))
    cluster.record(write(WEB) | scaler)
    assert read_nodes(history)["general"] == ("2Gi", recorded)


def test_operators_pods_match_its_custom_resource(history, cluster):
    spec = {"replicas": 2, "resources": {"requests": {"memory": "1Gi"}}}
    api_version = "monitoring.coreos.com/v1"
    owner = build_owner("Prometheus", "main", api_version)
    cluster.run(build_app("prometheus-main", 2, kind="StatefulSet"), ownerReferences=[owner])
    cluster.run(WEB)
    text = cluster.record(
        write(WEB, build_object("Prometheus", "main", "shop", api_version, spec=spec))
    )
    assert "Unmatched" not in text
    history.commit(write(WEB))
    assert read_nodes(history)["general"] == ("2Gi", "0")


def test_only_lasting_pods_count_and_only_scheduled_ones_on_nodes(history, cluster):
    cluster.add(QUOTA)
    cluster.run(WEB)
    cluster.run(build_app("rolling", 1), pods=2)
    cluster.run(build_app("job", kind="Job", restartPolicy="Never"))
    cluster.run(build_app("ended"))[0]["status"] = {"phase": "Failed"}
    cluster.run(build_app("leaving"))[0]["metadata"]["deletionTimestamp"] = days_ago(0)
    cluster.run(build_app("waiting", 1, "2Gi"), nodes=[""])
    cluster.run(build_app("filler", 1, "4Gi", priority=-1))
    cluster.record(write(WEB))
    assert read_nodes(history)["general"] == ("2Gi", "1Gi")
    assert read_quota(history) == ("2Gi", "7Gi")


def test_pod_counts_for_the_pools_that_it_can_use(history, cluster):
    cluster.add(live_node(3, **{POOL: "spot"}), live_node(4, "2Gi", **{POOL: "tiny"}))
    cluster.add(
        live_node(5, **{POOL: "gpu"}) | {"spec": {"taints": [{"key": "a", "effect": "NoSchedule"}]}}
    )
    cluster.run(DB)
    cluster.run(build_app("pinned", nodeSelector={"kubernetes.io/hostname": "ip-10-1-2-1"}))
    cluster.record({})
    nodes = read_nodes(history)
    assert (nodes["general"], nodes["general+spot"]) == (("0", "1Gi"), ("0", "5Gi"))


def test_daemons_and_static_pods_count_on_each_possible_node(history, cluster):
    cluster.run(build_daemon("agent"))
    for pod in cluster.run(build_app("proxy", 2, "2Gi", kind="Node")):
        pod["metadata"]["name"] = f"proxy-{pod['spec']['nodeName']}"
    cluster.objects = [obj for obj in cluster.objects if obj["metadata"]["name"] != "proxy"]
    cluster.record({CONFIG: "nodes: [{name: general, maxCount: 3}]"})
    assert read_nodes(history)["general"] == ("3Gi", "6Gi")


@pytest.mark.parametrize(
    ("scope", "pods"),
    [
        ({"scopeName": "BestEffort", "operator": "Exists"}, "1"),
        ({"scopeName": "NotBestEffort", "operator": "Exists"}, "14"),
        ({"scopeName": "Terminating", "operator": "Exists"}, "2"),
        ({"scopeName": "PriorityClass", "operator": "In", "values": ["high"]}, "4"),
        ({"scopeName": "CrossNamespacePodAffinity", "operator": "Exists"}, "8"),
    ],
)
def test_quota_counts_only_the_records_in_its_scope(history, cluster, scope, pods):
    bare = build_app("bare")
    del bare["spec"]["template"]["spec"]["containers"][0]["resources"]
    term = {"topologyKey": "zone", "namespaces": ["other"]}
    affinity = {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    cluster.run(bare)
    cluster.run(build_app("timed", 2, activeDeadlineSeconds=60))
    cluster.run(build_app("urgent", 4, priorityClassName="high"))
    cluster.run(build_app("near", 8, affinity=affinity))
    cluster.record(write(build_quota({"pods": 20}, scopeSelector={"matchExpressions": [scope]})))
    assert read_quota(history, "pods") == ("0", pods)


def test_objects_have_the_recorded_use_plus_what_a_change_adds(history, cluster):
    quota = build_quota({"services": "5"})
    cluster.add(quota | {"status": {"used": {"services": "4"}}})
    cluster.record(write(quota, WEB, build_exposure("a")))
    assert read_quota(history, "services") == ("1", "3")
    history.commit(write(quota, WEB, *map(build_exposure, "abc")))
    assert "services: 4 of 5 → 6 of 5, about 1 over" in read_output(history, "diff", "HEAD~1")
    output = read_output(history, "check", "--since=HEAD~1")
    assert "warning QOS803 ResourceQuota shop/budget probably has no room" in output
    assert "reduce services: 3 for what is not in Git" in output


@pytest.mark.parametrize(("options", "recorded"), [((), None), (("--cluster=prod",), "4Gi")])
def test_records_belong_to_one_environment(history, shop, options, recorded):
    files = write(WEB, QUOTA, file="envs/dev/web.yaml") | write(
        WEB, QUOTA, file="envs/prod/web.yaml"
    )
    shop.record(files, *options)
    quotas = {item["cluster"]: item["keys"][0].get("recorded") for item in explain_quotas(history)}
    assert quotas == {"dev": None, "prod": recorded}
    for topic in ("nodes", "quota"):
        output = read_output(history, "explain", topic)
        assert output.count("Recorded pods are not counted") == (0 if recorded else 1)


def test_printed_key_makes_the_records_of_an_unnamed_snapshot_count(history, shop):
    files = write(WEB, file="envs/dev/web.yaml") | write(WEB, QUOTA, file="envs/prod/web.yaml")
    text = shop.record(files)
    assert "add `cluster: NAME` to it" in read_output(history, "explain", "quota")
    history.commit({FILE: f"{text}cluster: prod\n"})
    assert read_quota(history) == ("2Gi", "4Gi")


def test_configuration_may_name_the_file_that_is_about_to_be_written(history, shop):
    entry = {"name": "prod", "paths": ["apps.yaml"], "snapshot": FILE}
    config = {"clusters": [entry], "nodes": [{"name": "general", "maxCount": 2}]}
    assert "source: apps.yaml" in shop.record(write(WEB) | {CONFIG: json.dumps(config)})


def test_partial_snapshot_names_its_namespaces(history, shop):
    other = [build_app("far", namespace="other"), build_quota({MEMORY: "9Gi"}, "far", "other")]
    shop.record(write(WEB, *other), "-n", "shop")
    assert read_nodes(history)["general"] == ("3Gi", "4Gi")
    assert read_quota(history, name="quota/far") == ("1Gi", None)
    for topic in ("nodes", "quota/far"):
        assert "in any namespace except these: shop" in read_output(history, "explain", topic)


def test_file_has_no_secret_image_or_node_name_and_survives_restarts(history, cluster):
    texts = []
    for version in (1, 2):
        del cluster.objects[2:]
        container = {"image": f"private:{version}", "env": [{"name": "A", "value": "private"}]}
        nodes = ["ip-10-1-2-1", "ip-10-1-2-2"][:: 1 if version == 1 else -1]
        cluster.run(build_app("db", 3, container=container), nodes)
        owner = build_owner("Disk", "ip-10-1-2-2", "example.com/v1")
        cluster.run(build_app("logs-ip-10-1-2-1"), ownerReferences=[owner])
        [bare] = cluster.run(build_app("bare"))
        bare["metadata"] = {"name": f"a-{version}", "generateName": "a-", "namespace": "shop"}
        texts.append(cluster.record(write(WEB)))
    assert texts[0] == texts[1]
    assert "private" not in texts[0]
    assert "10-1-2" not in texts[0]


def test_file_has_no_name_of_a_node_that_is_gone(history, cluster):
    selector = {"kubernetes.io/hostname": "box9.corp.example"}
    for name in ("proxy-box9.corp.example", "logs-box9corpexample"):
        cluster.run(build_app(name, nodeSelector=selector), nodes=[""])
    text = cluster.record({})
    assert "proxy-NODE" in text
    assert "box9" not in text


def test_device_of_a_smaller_node_is_recorded(history, cluster):
    gpu, node = {"nvidia.com/gpu": "1"}, live_node(3, "8Gi", **{POOL: "general"})
    node["status"]["capacity"].update(gpu)
    cluster.add(node)
    infer = build_app("infer", devices=gpu)
    infer["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"].update(gpu)
    cluster.run(infer, nodes=["ip-10-1-2-3"])
    cluster.record(write(WEB))
    [nodes] = explain_nodes(history)["nodes"]
    [figures] = (item for item in nodes["keys"] if item["key"] in gpu)
    assert (figures["recorded"], figures["hard"], nodes["possibleShortage"]) == ("1", "1", None)


def test_refresh_keeps_an_empty_pool_only_while_the_configuration_extends_it(history, cluster):
    cluster.add(*(live_node(i, **{POOL: name}) for i, name in enumerate(["gpu", "old"], 3)))
    cluster.record(write(WEB))
    cluster.objects[2:] = [live_node(5, **{POOL: "new"})]
    cluster.run(WEB)
    config = {"nodes": [{"name": name, "maxCount": 2} for name in ("gpu", "new")]}
    text = cluster.record({CONFIG: json.dumps(config)})
    assert "source: apps.yaml" in text
    assert text == cluster.record({})
    # Older versions reject a profile with a count of 0.
    counts = {pool["name"]: pool.get("count") for pool in load_yaml(text)["nodes"]}
    assert counts == {"general": 2, "gpu": None, "new": 1}
    [nodes] = explain_nodes(history)["nodes"]
    assert (nodes["profiles"], nodes["count"]) == (["general", "gpu", "new"], 3)
    assert "gpu" not in cluster.record({CONFIG: "{}"})


def add_node(cluster, name):
    node = live_node(3, **{POOL: "general"})
    node["metadata"]["name"] = name
    cluster.add(node)


def test_only_a_listed_daemon_set_keeps_the_name_of_a_node(history, cluster):
    add_node(cluster, "odin")
    cluster.run(build_app("camera-odin"))
    cluster.run(build_daemon("odin-agent"), nodes=["ip-10-1-2-1", "ip-10-1-2-2", "odin"])
    selector = {"kubernetes.io/hostname": "odin"}
    cluster.run(build_daemon("disk-odin", nodeSelector=selector), nodes=["odin"])
    text = cluster.record(write(WEB))
    assert set(re.findall(r"[\w-]*odin[\w-]*", text)) == {"odin-agent"}
    [nodes] = explain_nodes(history)["nodes"]
    recorded = sorted(item["name"].rpartition("/")[2] for item in nodes["snapshot"]["workloads"])
    assert recorded == [f"camera-{mask_node('odin')}", f"disk-{mask_node('odin')}", "odin-agent"]


@pytest.mark.parametrize("name", ["odin", "odin-web", "a-odin.lan", "odin-to-odin-sync"])
def test_workload_with_the_name_of_a_node_counts_once_when_git_adopts_it(history, shop, name):
    add_node(shop, "odin.lan")
    shop.run(build_app(name, 3))
    assert "odin" not in shop.record(write(WEB, DB))
    history.commit(write(WEB, DB, build_app(name.replace("odin", "thor"), 3)))
    assert read_quota(history) == read_nodes(history)["general"] == ("9Gi", "3Gi")
    history.commit(write(WEB, DB, build_app(name, 3)))
    assert read_quota(history) == read_nodes(history)["general"] == ("9Gi", "0")


@pytest.mark.parametrize(
    ("in_git", "later", "expected"),
    [
        pytest.param([], [3], ("7Gi", "3Gi"), id="collision"),
        pytest.param([], [7], ("7Gi", "2Gi"), id="adopted"),
        pytest.param([], [8], ("7Gi", "3Gi"), id="new"),
        pytest.param([3], [3], ("7Gi", "2Gi"), id="already in Git"),
    ],
)
def test_workload_in_git_cancels_no_other_masked_record(history, shop, in_git, later, expected):
    assert mask_node("worker-3") == mask_node("worker-20")
    for number in (3, 7, 20):
        add_node(shop, f"worker-{number}")
        shop.run(build_app(f"logs-worker-{number}"))
    shop.record(write(WEB, DB, *(build_app(f"logs-worker-{number}") for number in in_git)))
    history.commit(write(WEB, DB, *(build_app(f"logs-worker-{number}") for number in later)))
    assert read_quota(history) == expected


def test_custom_resource_with_the_name_of_a_node_counts_once_when_git_adopts_it(history, cluster):
    add_node(cluster, "odin")
    owner = build_owner("Prometheus", "odin", "monitoring.coreos.com/v1")
    for name in ("prometheus-odin", "prometheus-odin-shard-1"):
        cluster.run(build_app(name, kind="StatefulSet"), ownerReferences=[owner])
    assert "odin" not in cluster.record({})
    spec = {"shards": 2, "resources": {"requests": {"memory": "1Gi"}}}
    prometheus = build_object("Prometheus", "odin", "shop", spec=spec)
    history.commit(write(prometheus | {"apiVersion": owner["apiVersion"]}))
    assert read_nodes(history)["general"][1] == "0"


def test_unnamed_snapshot_without_records_gets_no_sentence_about_them(history):
    files = write(WEB, file="envs/dev/web.yaml") | write(WEB, QUOTA, file="envs/prod/web.yaml")
    history.commit(files | {FILE: snapshot()})
    assert "Recorded pods" not in read_output(history, "explain", "quota")
