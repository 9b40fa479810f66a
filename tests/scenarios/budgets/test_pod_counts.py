"""The pods that autoscalers, operators and runs add to a quota or to the nodes."""

import json

import pytest

from tests.builders import build_container, build_object
from tests.scenarios.budgets.builders import (
    BLOCKED,
    SILENT,
    WARNED,
    build_scaled_object,
    find_excesses,
    format_app,
    judge,
    limit_memory,
    read_edit,
)
from tests.scenarios.nodes.builders import build_pool, configure, explain_nodes
from tests.scenarios.quotas.builders import (
    STORAGE,
    build_autoscaler,
    build_quota,
    build_store,
    dump,
    read_output,
)


def write_scaler(*arguments, **spec):
    return {"keda.yaml": dump(build_scaled_object("web", *arguments, **spec))}


@pytest.mark.parametrize(
    ("replicas", "scaler", "expected"),
    [
        (0, write_scaler(9), BLOCKED),
        (0, write_scaler(9, {"paused": "false"}), BLOCKED),
        (0, write_scaler(9, {"paused": "true"}), SILENT),
        (0, write_scaler(9, idleReplicaCount=0), SILENT),
        (0, write_scaler(1, {"paused": "true", "paused-replicas": "9"}), BLOCKED),
        (1, write_scaler(1, {"paused-replicas": "9"}), BLOCKED),
        (1, write_scaler(9, {"paused-replicas": "0"}), SILENT),
        (1, write_scaler(9, {"paused-replicas": "${COUNT}"}), SILENT),
        (0, {"hpa.yaml": dump(build_autoscaler("web", 9, 9))}, SILENT),
    ],
)
def test_the_pods_that_keda_runs_count(history, budget, replicas, scaler, expected):
    history.commit(limit_memory(budget) | {"web.yaml": format_app("web", replicas)})
    assert judge(history.commit(scaler)) == expected


@pytest.mark.parametrize(
    ("before", "after", "line"),
    [
        (
            {"keda.yaml": dump(build_autoscaler("web", 2, 9))},
            {"keda.yaml": dump(build_autoscaler("web", 9, 9))},
            '"minReplicas": 9',
        ),
        (write_scaler(2), write_scaler(9), '"minReplicaCount": 9'),
        (
            write_scaler(2),
            write_scaler(2, {"paused-replicas": "9"}),
            '"autoscaling.keda.sh/paused-replicas": "9"',
        ),
    ],
)
def test_excess_is_annotated_on_the_minimum_and_not_on_what_frees_room(
    history, budget, before, after, line
):
    apps = {"web.yaml": format_app("web", 1, "600Mi"), "db.yaml": format_app("db", 1, "6Gi")}
    history.commit(limit_memory(budget) | apps | before)
    less = {"web.yaml": format_app("web", 1, "500Mi"), "db.yaml": format_app("db", 1, "5Gi")}
    [finding] = find_excesses(history.commit(limit_memory(budget, "9Gi") | less | after))
    assert (finding["severity"], read_edit(history, finding)) == ("error", ("keda.yaml", line))


def test_excess_of_claims_is_annotated_on_the_minimum(history):
    def scale(minimum):
        scaler = build_autoscaler("db", minimum, 9)
        scaler["spec"]["scaleTargetRef"]["kind"] = "StatefulSet"
        return {"hpa.yaml": dump(scaler)}

    files = {"all.yaml": dump(build_quota({STORAGE: "50Gi"}), build_store("db", 1, "10Gi"))}
    [finding] = find_excesses(history.commit(files | scale(2)).commit(scale(6)))
    assert read_edit(history, finding) == ("hpa.yaml", '"minReplicas": 6')


def build_proxy():
    container = {"resources": {"requests": {"memory": "3Gi"}}}
    provider = {"type": "Kubernetes", "kubernetes": {"envoyDeployment": {"container": container}}}
    version = "gateway.envoyproxy.io/v1alpha1"
    return dump(build_object("EnvoyProxy", "edge", "shop", version, spec={"provider": provider}))


def build_http_app():
    spec = {"scaleTargetRef": {"name": "edge"}, "replicas": {"min": 0, "max": 1}}
    scaler = build_object("HTTPScaledObject", "edge", "shop", "http.keda.sh/v1alpha1", spec=spec)
    return f"{format_app('edge', 1, '3Gi')}---\n{dump(scaler)}"


@pytest.mark.parametrize("edge", [build_proxy(), build_http_app()], ids=["Envoy", "HTTP"])
@pytest.mark.parametrize(("replicas", "expected"), [(6, WARNED), (9, BLOCKED)])
def test_pods_that_may_not_run_block_nothing(history, budget, edge, replicas, expected):
    history.commit(limit_memory(budget) | {"web.yaml": format_app("web", 6)})
    history.commit({"edge.yaml": edge, "web.yaml": format_app("web", replicas)})
    assert judge(history) == expected


def test_http_scaler_excuses_no_namesake_of_another_kind(history, budget):
    def write_store(replicas):
        return {"db.yaml": format_app("edge", replicas, kind="StatefulSet")}

    history.commit(limit_memory(budget) | {"edge.yaml": build_http_app()} | write_store(2))
    assert judge(history.commit(write_store(9))) == BLOCKED


REQUIRED = {"podAntiAffinityType": "required"}
OWN_PODS = {
    "topologyKey": "kubernetes.io/hostname",
    "labelSelector": {"matchLabels": {"cnpg.io/cluster": "db"}},
}


@pytest.mark.parametrize(
    ("affinity", "expected"),
    [
        (REQUIRED, BLOCKED),
        (
            {
                "additionalPodAntiAffinity": {
                    "requiredDuringSchedulingIgnoredDuringExecution": [OWN_PODS]
                }
            },
            BLOCKED,
        ),
        ({}, SILENT),
        (REQUIRED | {"enablePodAntiAffinity": False}, SILENT),
        (REQUIRED | {"topologyKey": "topology.kubernetes.io/zone"}, SILENT),
    ],
)
def test_required_anti_affinity_leaves_one_instance_for_each_node(history, affinity, expected):
    def write_cluster(instances):
        spec = {"instances": instances, "affinity": affinity, "storage": {"size": "1Gi"}}
        return {"db.yaml": dump(build_object("Cluster", "db", "shop", CNPG, spec=spec))}

    findings = find_excesses(
        history.commit(configure() | write_cluster(2)).commit(write_cluster(3))
    )
    assert [item["severity"] for item in findings] == expected
    assert all(read_edit(history, item)[1] == '"instances": 3' for item in findings)


CNPG, ARGO, TEKTON = "postgresql.cnpg.io/v1", "argoproj.io/v1alpha1", "tekton.dev/v1"
CONTAINER = build_container("main", {"memory": "1Gi"}, {"memory": "1Gi"})
WORKFLOW = {"entrypoint": "main", "templates": [{"name": "main", "container": CONTAINER}]}
TASK = {"steps": [{"name": "main", "image": "app:1", "computeResources": CONTAINER["resources"]}]}
JOB = {"template": {"spec": {"restartPolicy": "Never", "containers": [CONTAINER]}}}
DEFAULTS = {"type": "Container", "default": {"memory": "256Mi"}}


@pytest.mark.parametrize(
    ("version", "kind", "fields", "expected"),
    [
        (ARGO, "CronWorkflow", {"spec": {"workflowSpec": WORKFLOW}}, WARNED),
        (ARGO, "Workflow", {"spec": WORKFLOW}, WARNED),
        (TEKTON, "TaskRun", {"spec": {"taskSpec": TASK}}, WARNED),
        ("keda.sh/v1alpha1", "ScaledJob", {"spec": {"jobTargetRef": JOB}}, WARNED),
        (ARGO, "CronWorkflow", {"spec": {"workflowSpec": WORKFLOW, "suspend": True}}, SILENT),
        (ARGO, "Workflow", {"spec": WORKFLOW, "status": {"finishedAt": "2026-01-01"}}, SILENT),
        (ARGO, "WorkflowTemplate", {"spec": WORKFLOW}, SILENT),
        (TEKTON, "Task", {"spec": TASK}, SILENT),
    ],
)
def test_run_is_tried_beside_the_replicas(history, version, kind, fields, expected):
    limits = dump(build_object("LimitRange", "defaults", spec={"limits": [DEFAULTS]}))
    history.commit(limit_memory("quota") | {"web.yaml": format_app("web", 7), "lr.yaml": limits})
    run = dump(build_object(kind, "export", "shop", version, **fields))
    history.commit({"run.yaml": run, "web.yaml": format_app("web", 15, "512Mi")})
    assert judge(history) == expected


def test_whole_numbers_work_in_either_spelling(history):
    def run_commands(spell):
        numbers = {"count": spell(2), "maxCount": spell(3), "maxPods": spell(20)}
        pool = {"name": "pool", "extends": "eks/m6i.large", **numbers}
        rules = {"options": {"QOS413": {"min-utilization": spell(40)}}}
        history.commit(configure(pool, headroom=spell(20), rules=rules))
        results = [history.run(*command.split()) for command in commands]
        assert all(result.stdout and not result.exception for result in results), results
        return [result.output for result in results]

    commands = "check -o concise", "explain nodes", "nodes", "rank"
    history.commit({"web.yaml": format_app("web", 30)})
    assert run_commands(float) == run_commands(int)


@pytest.mark.parametrize(("replicas", "expected"), [(16, SILENT), (17, BLOCKED)])
def test_pool_without_nodes_today_has_the_room_of_its_maximum(history, replicas, expected):
    history.commit(configure(build_pool(count=None) | {"count": 0}) | {"a.yaml": format_app("a")})
    assert judge(history.commit({"a.yaml": format_app("a", replicas)})) == expected
    [nodes] = explain_nodes(history)["nodes"]
    assert (nodes["count"], nodes["maxCount"]) == (0, 2)
    assert "0 nodes, at most 2" in read_output(history, "explain", "nodes")


def test_pool_without_nodes_or_a_maximum_is_not_added_up(history):
    pool = build_pool(count=None, maximum=None) | {"count": 0}
    history.commit(configure(pool) | {"a.yaml": format_app("a")})
    assert judge(history.commit({"a.yaml": format_app("a", 99)})) == SILENT
    assert "no such node today" in json.dumps(explain_nodes(history)["skipped"])
