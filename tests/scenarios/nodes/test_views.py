"""The room on the nodes in `explain`, `diff`, the comment and the summary of `check`."""

import json

import pytest

from tests.scenarios.nodes.builders import (
    build_app,
    build_daemon,
    build_pool,
    configure,
    explain_nodes,
    list_messages,
    write,
)
from tests.scenarios.quotas.builders import build_application, build_autoscaler, read_output

APPS = (
    build_app("api", 2, cpu="250m", rolls=True),
    build_app("db", 1, "4Gi", 1),
    build_daemon("logs"),
)


def index_keys(nodes):
    return {figures.pop("key"): figures for figures in nodes["keys"]}


def test_figures_count_the_maximum_and_the_answers_today(history):
    scaled = build_app("web"), build_autoscaler("web", 1, 4)
    history.commit(configure(build_pool(maximum=3)) | write(*APPS, *scaled))
    [nodes] = explain_nodes(history)["nodes"]
    assert (nodes["count"], nodes["maxCount"], nodes["shortage"]) == (2, 3, None)
    assert index_keys(nodes)["memory"] == {
        "hard": "24Gi",
        "needed": "10Gi",
        "left": "14Gi",
        "rollout": "1Gi",
        "autoscalers": "3Gi",
    }
    assert nodes["memoryLimits"]["summary"].startswith("at least 9Gi, 56% of today's nodes.")
    assert nodes["oneNodeLost"] == {
        "hasShortage": False,
        "summary": "no shortage found: at least 8Gi of 8Gi of memory.",
    }
    assert "Node profile general (.qoslint.yaml:3): 2 nodes, at most 3" in read_output(
        history, "explain", "node/general"
    )


@pytest.mark.parametrize(
    ("limits", "summary"),
    [
        ({"memory": "6Gi"}, "can exceed today's nodes: 18Gi, 112%."),
        ({}, "can exceed today's nodes, because 3 pods have no limit."),
    ],
)
def test_memory_limits_can_exceed_the_nodes(history, limits, summary):
    app = build_app("web", 3)
    app["spec"]["template"]["spec"]["containers"][0]["resources"]["limits"] = limits
    history.commit(configure() | write(app))
    [nodes] = explain_nodes(history)["nodes"]
    assert (nodes["memoryLimits"]["canExceed"], nodes["memoryLimits"]["summary"]) == (True, summary)


@pytest.mark.parametrize(
    ("count", "app", "summary"),
    [
        (2, build_app("web", 9), "the pods cannot all run: 9Gi of 8Gi of memory."),
        (1, build_app("web"), "the pods cannot run, because no node is left."),
        (
            3,
            build_app("web", 3, "5Gi"),
            "the pods cannot all run: 3 of them request at least 5Gi of memory each, and the other "
            "2 nodes hold at most 2 such pods.",
        ),
    ],
)
def test_lost_node_is_an_answer_and_no_finding(history, count, app, summary):
    history.commit(configure(build_pool(count=count, maximum=9)) | write(app))
    [nodes] = explain_nodes(history)["nodes"]
    assert nodes["oneNodeLost"] == {"hasShortage": True, "summary": summary}
    assert list_messages(history) == []


def test_lost_node_is_the_one_with_the_most_memory(history):
    pools = build_pool("small", 1, 1, memory="4Gi"), build_pool("large", 1, 1, memory="16Gi")
    history.commit(configure(*pools) | write(build_app("web", 6)))
    losses = [nodes["oneNodeLost"] for nodes in explain_nodes(history)["nodes"]]
    assert {
        "hasShortage": True,
        "summary": "the pods cannot all run: 6Gi of 4Gi of memory.",
    } in losses


def test_what_is_not_counted_comes_first(history):
    chart = {"repoURL": "https://charts.example", "chart": "metrics", "targetRevision": "1.0.0"}
    files = write(
        build_application("web"), build_application("metrics", **chart), file="argo/a.yaml"
    )
    apps = build_app("web", 2), build_app("queue", "${COUNT}"), build_app("huge", 1, "9Gi")
    history.commit(configure() | files | write(*apps, file="apps/web/web.yaml"))
    [nodes] = explain_nodes(history)["nodes"]
    assert nodes["notCounted"] == {
        "unknown": ["Deployment shop/queue"],
        "unrendered": ["Application argocd/metrics"],
        "unschedulable": ["Deployment shop/huge"],
    }
    text = history.run("explain", "nodes").stdout
    assert text.index("Not counted") < text.index("argocd/metrics") < text.index("ALLOCATABLE")


def test_pods_of_several_profiles_appear_once(history):
    pools = build_pool(), build_pool("spot"), build_pool("burst", None, None)
    apps = build_app("web", 4, pools=["general", "spot"]), build_app("db", pools=["general"])
    history.commit(configure(*pools) | write(*apps))
    document = explain_nodes(history)
    needs = {tuple(i["profiles"]): index_keys(i)["memory"]["needed"] for i in document["nodes"]}
    assert needs == {("general",): "1Gi", ("general", "spot"): "5Gi"}
    assert [item["profiles"] for item in document["skipped"]] == [["burst"]]
    assert len(explain_nodes(history, "node/spot")["nodes"]) == 1
    text = read_output(history, "explain", "nodes")
    assert text.count("Deployment shop/web 4 ") == 1
    assert "Requested on 4 nodes of general and spot: at least 15% of memory" in read_output(
        history, "check"
    )


def test_pods_without_an_environment_are_shown_only_with_each(history):
    files = configure() | write(build_app("logs"), file="platform/logs.yaml")
    for name, replicas in (("dev", 1), ("prod", 20)):
        files |= write(build_app("web", replicas, namespace=name), file=f"envs/{name}/web.yaml")
    sets = explain_nodes(history.commit(files))["nodes"]
    needs = [(item["cluster"], index_keys(item)["memory"]["needed"]) for item in sets]
    assert needs == [("prod", "21Gi"), ("dev", "2Gi")]


def test_guessed_cluster_says_how_to_get_its_sum(history):
    files = configure()
    for name in ("staging", "prod"):
        application = build_application(name, f"shop-{name}")
        application["spec"]["destination"] = {"name": "in-cluster", "namespace": f"shop-{name}"}
        files |= write(application, file=f"argo/{name}.yaml")
        files |= write(build_app("web", 17, namespace=f"shop-{name}"), file=f"apps/{name}/a.yaml")
    history.commit(files)
    document = explain_nodes(history)
    assert (document["nodes"], list_messages(history)) == ([], [])
    assert "with its `paths` and `nodes`" in document["skipped"][0]["reason"]
    assert "The requests are not added up." in read_output(history, "check")
    clusters = [{"name": name, "paths": [f"argo/{name}.yaml"]} for name in ("staging", "prod")]
    history.commit(configure(clusters=clusters))
    assert [item["cluster"] for item in explain_nodes(history)["nodes"]] == ["staging", "prod"]


@pytest.mark.parametrize(
    ("files", "arguments", "message"),
    [
        ({}, ["nodes"], "no node profile is declared"),
        (configure(), ["node/generl"], "did you mean 'general'"),
        (configure(), ["nodes", "-n", "shop"], "--namespace does not apply"),
    ],
)
def test_wrong_question_gets_a_clear_error(history, files, arguments, message):
    result = history.commit(files | write(*APPS)).run("explain", *arguments)
    assert message in str(result.exception)


def test_workload_named_nodes_takes_precedence(history):
    history.commit(configure() | write(build_app("nodes")))
    assert read_output(history, "explain", "nodes").startswith("Deployment shop/nodes")


def test_every_view_has_the_figure_of_the_finding(history):
    history.commit(configure() | write(*APPS) | write(build_app("web", 2), file="web/web.yaml"))
    history.commit(write(build_app("web", 20), file="web/web.yaml"))
    assert "at least 28Gi of memory" in list_messages(history)[0]
    assert (
        index_keys(explain_nodes(history, "nodes", "web")["nodes"][0])["memory"]["needed"] == "28Gi"
    )
    assert "Requested on 2 nodes: at least 175% of memory and 18% of CPU." in read_output(
        history, "check", "web"
    )
    for view in (("diff", "HEAD~1"), ("check", "--since=HEAD~1", "--format=markdown")):
        output = read_output(history, *view)
        assert "Node profile general (at most 2 nodes)" in output
        assert "memory: 10Gi of 16Gi → 28Gi of 16Gi, 12Gi over" in output
        assert "Changed by Deployment shop/web" in output
    [change] = history.changes("HEAD~1")["nodeRoom"]
    assert change["keys"][0]["after"]["needed"] == "28Gi"


def test_diff_shows_a_new_maximum_and_a_rollout_that_regains_its_room(history):
    history.commit(configure() | write(build_app("web", 2, "5Gi", rolls=True)))
    history.commit(configure(build_pool(maximum=3)))
    output = read_output(history, "diff", "HEAD~1")
    assert output.startswith("Room changed on 1 node profile; no QoS, admission or eviction")
    assert "memory: 10Gi of 16Gi → 10Gi of 24Gi, at most 14Gi left" in output
    assert "There is room again for a rollout of Deployment shop/web" in output


def test_diff_does_not_show_missing_slots_as_room(history):
    history.commit(configure() | write(build_app("web", 2, "5Gi", rolls=True)))
    history.commit(write(build_app("web", 3, "5Gi", rolls=True)))
    output = read_output(history, "diff", "HEAD~1")
    assert "The pods cannot all run: 3 of them request at least 5Gi of memory each" in output
    assert "room again" not in output


def test_missing_slots_of_one_profile_are_not_stated_for_a_larger_set(history):
    pools = configure(build_pool("a"), build_pool("b"))
    other = build_app("other")
    history.commit(pools | write(build_app("web", 5, "3Gi"), other))
    history.commit(write(build_app("web", 5, "3Gi", nodeSelector={"pool": "b"}), other))
    assert read_output(history, "diff", "HEAD~1").count("cannot all run") == 1


@pytest.mark.parametrize(("memory", "is_repaired"), [("512Mi", True), ("100Gi", False)])
def test_pods_that_fit_on_no_node_end_no_shortage(history, memory, is_repaired):
    history.commit(configure() | write(build_app("web", 20)))
    history.commit(write(build_app("web", 20, memory)))
    assert ("No shortage is found" in read_output(history, "diff", "HEAD~1")) is is_repaired


def test_new_image_moves_no_room(history):
    history.commit(configure() | write(*APPS))
    history.commit(
        write(*APPS[1:], build_app("api", 2, cpu="250m", rolls=True, container={"image": "b"}))
    )
    assert history.diff("HEAD~1").startswith("No QoS")


def test_file_that_does_not_parse_frees_no_room(history):
    history.commit(configure() | write(*APPS) | write(build_app("web", 2), file="web.yaml"))
    history.commit({"web.yaml": "kind: [Deployment\n"})
    assert json.loads(history.run("diff", "HEAD~1", "--format=json").stdout)["nodeRoom"] == []


def test_printed_configurations_mention_the_maximum_only_in_a_comment(history):
    node = {"kind": "Node", "metadata": {"name": "a"}, "status": {"capacity": {"memory": "8Gi"}}}
    history.commit(write(*APPS) | {"node.json": json.dumps(node)})
    for command in (["init"], ["nodes", "--from", "node.json"]):
        lines = history.run(*command).stdout.splitlines()
        assert [line[0] for line in lines if "maxCount" in line] == ["#"]


def test_cpus_of_the_remaining_nodes_are_not_in_millicores(history):
    history.commit(configure(build_pool(cpu="7910m")) | write(build_app("web", 5, cpu="2100m")))
    [nodes] = explain_nodes(history)["nodes"]
    assert nodes["oneNodeLost"]["summary"] == "the pods cannot all run: 10.5 of 7910m of CPU."
