"""The number of pods in `diff` and in the summary of a pull request."""

import json

import pytest

from tests.builders import deployment

SIZE = "{requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 256Mi}}"
SCALER = """
    apiVersion: autoscaling/v2
    kind: HorizontalPodAutoscaler
    metadata: {name: web, namespace: shop}
    spec:
      scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}
      minReplicas: %s
      maxReplicas: %s
"""


def web(replicas, resources=SIZE, **options):
    return {"web.yaml": deployment(resources=resources, replicas=replicas, **options)}


def summarize(history):
    return history.run("check", "--since=HEAD~1", "--format=markdown").stdout


@pytest.mark.parametrize(
    ("replicas", "value", "shown"), [(5, 5, "5"), (0, 0, "0"), ("${COUNT}", None, "unknown")]
)
def test_every_output_has_the_replicas(history, replicas, value, shown):
    history.commit(web(2)).commit(web(replicas))
    assert history.diff("HEAD~1").startswith(
        "1 workload changed, 0 unchanged\n\nWorkloads\n"
        f"  Deployment shop/web (web.yaml:8)\n    replicas: 2 → {shown}\n"
    )
    assert f"| replicas: 2 → {shown} |" in history.diff("HEAD~1", "--format=markdown")
    [workload] = history.changes("HEAD~1")["workloads"]
    [difference] = workload["differences"]
    assert [difference[key] for key in ("field", "before", "after")] == ["replicas", 2, value]
    assert f"replicas {shown} |" in summarize(history)


def test_replicas_reach_no_rule_about_changes(history):
    def write(count):
        return {f"{name}.yaml": deployment(name, SIZE, replicas=count) for name in "abc"}

    history.commit(write(2)).commit(write(9))
    result = history.run("check", "--since=HEAD~1", "--select=QOS00", "--format=json")
    assert (result.exit_code, json.loads(result.stdout)["findings"]) == (0, [])


def test_replicas_are_listed_beside_another_edit(history):
    history.commit(web(2)).commit(web(3, SIZE.replace("256Mi", "512Mi")))
    output = history.diff("HEAD~1")
    assert output.startswith("1 workload changed, 0 unchanged")
    assert "limits.memory: 256Mi → 512Mi\n  replicas: 2 → 3\n" in output


@pytest.mark.parametrize(
    ("before", "after", "place", "shown"),
    [
        ((2, 8), (2, 20), "hpa.yaml:7", "2..8 → 2..20"),
        ((2, 8), (8, 8), "hpa.yaml:6", "2..8 → 8"),
        ((2, 8), (2, "${MAX}"), "hpa.yaml:7", "2..8 → 2 or more"),
        (None, (2, 8), "hpa.yaml:6", "1 → 2..8"),
        ((2, 8), None, "hpa.yaml:3 before the change", "2..8 → 1"),
    ],
)
def test_autoscaler_gives_a_range(history, before, after, place, shown):
    history.commit({**web(1), "hpa.yaml": SCALER % before if before else ""})
    history.commit({"hpa.yaml": SCALER % after if after else ""})
    assert f"shop/web ({place})\n    replicas: {shown}\n" in history.diff("HEAD~1")
    assert f"replicas {shown.split(' → ')[1]} |" in summarize(history)


def test_autoscaler_overrides_the_stated_replicas(history):
    history.commit({**web(1), "hpa.yaml": SCALER % (2, 8)}).commit(web(5))
    assert history.diff("HEAD~1").startswith("No QoS")


def test_unknown_pod_does_not_lose_its_autoscaler(history):
    history.commit({**web(1), "hpa.yaml": SCALER % (2, 8)})
    history.commit(web(1, '{requests: {memory: "${SIZE}"}}'))
    assert "replicas" not in history.diff("HEAD~1")
    assert "replicas" not in summarize(history)


def test_location_is_the_helm_value(history):
    chart = {
        "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
        "web/templates/web.yaml": deployment(resources=SIZE, replicas="{{ .Values.count }}"),
    }
    history.commit({**chart, "web/values.yaml": "other: 1\ncount: 2\n"})
    history.commit({"web/values.yaml": "other: 1\ncount: 4\n"})
    assert "(web/values.yaml:2)\n    replicas: 2 → 4\n" in history.diff("HEAD~1")


@pytest.mark.parametrize(
    ("added", "count"),
    [
        (web(3), "replicas: 3"),
        (web(0), "replicas: 0"),
        (web("${COUNT}"), "replicas: unknown"),
        (web(1, kind="DaemonSet"), "one pod on each node that it selects"),
    ],
)
def test_added_workload_has_its_replicas_and_amounts(history, added, count):
    history.commit({"db.yaml": deployment("db", kind="StatefulSet")}).commit(added)
    amounts = "container 'app': requests.cpu 50m, requests.memory 128Mi, limits.memory 256Mi"
    assert f"    {count}\n    {amounts}\n" in history.diff("HEAD~1")
    assert count in history.diff("HEAD~1", "--format=markdown")
    [workload] = history.changes("HEAD~1")["workloads"]
    assert workload["after"]["amounts"][0]["values"]["limits.memory"] == "256Mi"


def test_added_workload_that_is_rejected_has_the_written_amounts(history):
    history.commit({"db.yaml": deployment("db", kind="StatefulSet")})
    history.commit(web(2, "{limits: {memory: 2GB}}"))
    assert "replicas: 2\n    container 'app': limits.memory 2GB\n" in history.diff("HEAD~1")


def test_headline_says_that_only_the_room_changes(history):
    quota = "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: team, namespace: shop}\n"
    for pods in (5, 9):
        history.commit({**web(2), "quota.yaml": f"{quota}spec: {{hard: {{pods: {pods}}}}}\n"})
    assert history.diff("HEAD~1").startswith("Room changed in 1 quota; no QoS")
