"""The node pools of a snapshot, and the configuration that extends them."""

import json

import pytest

from qoslint.core.errors import ConfigError
from qoslint.usage.snapshot.objects import build_pools, record_mixed_pool
from tests.scenarios.nodes.builders import (
    CONFIG,
    build_app,
    build_daemon,
    build_pool,
    configure,
    explain_nodes,
    find_shortages,
    judge_change,
    write,
)
from tests.scenarios.quotas.builders import build_application, read_output
from tests.usage.snapshot.builders import live_node, snapshot

FILE = "qoslint-snapshot.yaml"
MAXIMUM = {"name": "general", "maxCount": 3}


def record(*objects, **sections):
    sections = {"nodes": [build_pool(maximum=None)], **sections}
    return {FILE: snapshot(objects=objects, **sections)}


def read_keys(history):
    [nodes] = explain_nodes(history)["nodes"]
    return {item["key"]: item for item in nodes["keys"]}


def test_recorded_daemon_set_takes_room_under_gitops(history):
    files = write(build_application("shop", "apps"), file="argo.yaml")
    files |= write(build_app("web"), file="apps/web.yaml")
    history.commit(files | record(build_daemon("agent")))
    assert read_keys(history)["memory"]["needed"] == "3Gi"


def test_change_that_renames_a_recorded_daemon_set_counts_it_once(history):
    files = write(build_application("shop", "apps"), file="argo.yaml")
    files |= configure(MAXIMUM) | record(build_daemon("agent"))
    web = build_app("web", 21)
    history.commit(files | write(web, build_daemon("agent"), file="apps/all.yaml"))
    history.commit(write(web, build_daemon("collector"), file="apps/all.yaml"))
    assert judge_change(history) == []


@pytest.mark.parametrize(("replicas", "verdict"), [(24, []), (25, ["error"])])
def test_maximum_extends_a_recorded_pool(history, replicas, verdict):
    history.commit(configure(MAXIMUM) | record() | write(build_app("web")))
    history.commit(write(build_app("web", replicas)))
    assert judge_change(history) == verdict
    assert "2 nodes, at most 3" in read_output(history, "explain", "nodes")
    for finding in find_shortages(history):
        assert finding["related"][0]["at"]["file"] == CONFIG


def test_recorded_daemon_set_that_blocks_names_the_refresh(history):
    history.commit(configure(MAXIMUM) | record(build_daemon("agent")) | write(build_app("web")))
    history.commit(write(build_app("web", 22)))
    assert judge_change(history) == ["error"]
    assert "run `qoslint snapshot`" in find_shortages(history)[0]["help"]
    history.commit(record())
    assert find_shortages(history) == []


def test_fixed_nodes_remove_no_block(history):
    pools = [*map(build_pool, "abc"), build_pool("d", maximum=None)]

    def write_apps(first, second):
        apps = build_app("x", first, pools="ab"), build_app("y", second, pools="bc")
        return write(*apps, build_app("z"))

    history.commit(configure(*pools, fixedNodes=True) | write_apps(24, 20))
    history.commit(write_apps(28, 24))
    assert judge_change(history) == ["error"]


@pytest.mark.parametrize(
    ("name", "files", "hint"),
    [
        ("generl", {}, "remove the entry"),
        ("generl", record(), "did you mean 'general'?"),
        ("gpu", record(), "remove the entry"),
    ],
)
def test_maximum_of_an_unknown_pool_is_an_error_at_its_line(history, name, files, hint):
    history.commit(configure({"name": name, "maxCount": 3}) | files)
    error = history.run("check").exception
    assert isinstance(error, ConfigError)
    assert f"{CONFIG}:3: nodes[0] is missing key 'capacity', and no snapshot has" in str(error)
    assert hint in str(error)


def test_maximum_is_skipped_where_the_snapshot_is_not_read(history):
    chart = {"chart/Chart.yaml": "{apiVersion: v2, name: a, version: 1.0.0}", "own.yaml": "{}"}
    chart |= write(build_app("web"), file="chart/templates/web.yaml")
    history.commit(configure(MAXIMUM) | record() | chart)
    assert history.status("check", "chart", "--values=own.yaml") == 0
    history.commit({FILE: "snapshotVersion: ["})
    assert "Ignoring a snapshot" in read_output(history, "check")


def test_top_level_maximum_needs_its_pool_in_only_one_cluster(history):
    clusters = [{"name": name, "paths": [name]} for name in ("dev", "prod")]
    files = configure(MAXIMUM, clusters=clusters) | record(cluster="prod")
    for name in ("dev", "prod"):
        files |= write(build_app("web"), file=f"{name}/web.yaml")
    history.commit(files)
    assert [(i["cluster"], i["maxCount"]) for i in explain_nodes(history)["nodes"]] == [("prod", 3)]


def test_pool_that_outgrew_its_maximum_counts_todays_nodes(history):
    history.commit(configure(MAXIMUM | {"maxCount": 1}) | record() | write(build_app("web")))
    assert read_keys(history)["memory"]["hard"] == "16Gi"
    assert "more than its maxCount of 1" in read_output(history, "check")


@pytest.mark.parametrize(
    ("app", "words"),
    [(build_app("web", 17), "cannot all run"), (build_app("web", 2, "8Gi", rolls=True), "updated")],
)
def test_fixed_nodes_only_warn(history, app, words):
    history.commit({CONFIG: "fixedNodes: true"} | record() | write(build_app("web")))
    history.commit(write(app))
    [finding] = find_shortages(history, "--since=HEAD~1")
    assert finding["severity"] == "warning"
    assert words in finding["message"]
    assert "fixedNodes: true" in read_output(history, "check", "--show-config")


@pytest.mark.parametrize(
    ("pool", "has_hint"),
    [(build_pool("workers"), True), (build_pool("general"), False), (MAXIMUM, False)],
)
def test_profile_with_another_name_gets_a_hint(history, pool, has_hint):
    history.commit(configure(pool) | record() | write(build_app("web")))
    hint = "in addition to general. If they are the same nodes"
    assert (hint in read_output(history, "check")) is has_hint


def record_mixed(*sizes):
    nodes = []
    for number, (cpu, memory) in enumerate(sizes):
        nodes.append(live_node(number, memory, **{"karpenter.sh/nodepool": "general"}))
        nodes[-1]["status"]["capacity"]["cpu"] = cpu
    [pool] = build_pools(nodes)
    return record(record_mixed_pool(pool), nodes=[pool.profile])


def test_mixed_pool_has_its_total(history):
    sizes = ("2", "4Gi"), ("4", "8Gi"), ("16", "32Gi")
    history.commit(record_mixed(*sizes) | write(build_app("web")))
    keys = read_keys(history)
    assert (keys["cpu"]["hard"], keys["memory"]["hard"]) == ("22", "44Gi")
    assert "1Gi of 12Gi" in explain_nodes(history)["nodes"][0]["oneNodeLost"]["summary"]


def test_node_with_the_most_memory_does_not_bound_the_cpu_of_a_mixed_pool(history):
    files = record_mixed(("2", "16Gi"), ("8", "8Gi"), ("8", "8Gi"))
    history.commit(configure(MAXIMUM) | files | write(build_app("web")))
    history.commit(write(build_app("web", 18, cpu=1)))
    assert judge_change(history) == []


@pytest.mark.parametrize(("file", "is_named"), [("apps.yaml", True), ("README.md", False)])
def test_hook_names_an_ignored_snapshot_if_pods_change(history, file, is_named):
    history.commit(record(cluster="prod") | write(build_app("web")))
    history.commit({file: json.dumps(build_app("web", 2))})
    output = read_output(history, "check", "--since=HEAD~1", "--quiet")
    assert ("it is of the unknown cluster 'prod'" in output) is is_named
    comment = read_output(history, "check", "--since=HEAD~1", "--format=markdown")
    assert ("unknown cluster" in comment.partition("<details>")[0]) is is_named
