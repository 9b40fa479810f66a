"""Exports of a live cluster as input and as context."""

import json

import pytest

import qoslint
from tests.builders import build_object, build_pod_spec

GROUPS = {
    **dict.fromkeys(("Deployment", "ReplicaSet", "DaemonSet", "StatefulSet"), "apps/v1"),
    **dict.fromkeys(("Job", "CronJob"), "batch/v1"),
    "PriorityClass": "scheduling.k8s.io/v1",
    "Database": "example.com/v1",
    "PodSet": "example.com/v1",
}
NODE = "cpu=2,memory=4Gi"


def make(kind, name, **fields):
    return build_object(kind, name, api_version=GROUPS.get(kind, "v1"), **fields)


def make_workload(kind, name, cpu="100m", **fields):
    spec = build_pod_spec(requests={"cpu": cpu, "memory": "64Mi"} if cpu else None, **fields)
    if kind.endswith("Job"):
        spec["restartPolicy"] = "Never"
    if kind != "Pod":
        labels = {"app": name}
        spec = {
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": spec},
        }
    if kind == "Deployment":
        spec["strategy"] = {"type": "Recreate"}
    if kind == "CronJob":
        spec = {"schedule": "@daily", "jobTemplate": {"spec": spec}}
    return make(kind, name, spec=spec)


def export(obj, owner="", **status):
    metadata = {**obj["metadata"], "uid": "1", "labels": {"pod-template-hash": "5d"}}
    if owner:
        kind, name = owner.split("/")
        metadata["ownerReferences"] = [
            {"apiVersion": GROUPS.get(kind, "v1"), "kind": kind, "name": name, "controller": True}
        ]
    return {**obj, "metadata": metadata, "status": status}


def make_quota(pods):
    return export(make("ResourceQuota", "team", spec={"hard": {"pods": pods}}))


WEB = make_workload("Deployment", "web")
REPLICA_SET = export(make_workload("ReplicaSet", "web-5d"), "Deployment/web")
POD = export(make_workload("Pod", "web-5d-x", "0.1"), "ReplicaSet/web-5d")
LIMITS = make(
    "LimitRange",
    "limits",
    spec={"limits": [{"type": "Container", "max": {"cpu": "1", "memory": "1Gi"}}]},
)


@pytest.fixture(params=["option", "config"])
def load(repository, request):
    def run(objects, context=()):
        for name, items in {"app.json": objects, "live.json": context}.items():
            repository.write(
                {name: json.dumps({"apiVersion": "v1", "kind": "List", "items": items})}
            )
        if request.param == "option":
            return qoslint.load(
                repository.root, context=repository.root / "live.json", nodes=[NODE]
            )
        config = "clusters: [{name: live, paths: [app.json], context: [live.json]}]"
        return qoslint.load(repository.write({".qoslint.yaml": config}).root, nodes=[NODE])

    return run


def list_findings(project):
    report = project.check().report
    assert not report.failed_checks
    assert not report.coverage.unassigned_files
    assert all(finding.location.file == "app.json" for finding in report.findings)
    return {finding.rule for finding in report.findings}


def list_classes(project):
    return {row["name"]: row["qos"] for row in project.pods().document["pods"]}


def list_ranked(project):
    (node,) = project.rank().document["rankings"]
    return [row["pod"].rpartition("/")[2] for row in node["rows"]]


@pytest.mark.parametrize(
    "objects",
    [
        [export(WEB), REPLICA_SET, POD],
        [export(WEB), POD],
        [
            export(WEB),
            export(make_workload("Pod", "old", "1"), "ReplicaSet/web-5d", phase="Failed"),
        ],
        [export(make_workload("CronJob", "web")), export(POD, "Job/web-29000000")],
    ],
)
def test_owner_represents_matching_pods(load, objects):
    project = load([make_quota(1), *objects])
    assert list_classes(project) == {"web": "Burstable"}
    assert list_findings(project) == set()


def test_pods_that_differ_from_the_template_count_instead_of_their_owner(load):
    pod = export(make_workload("Pod", "web-5d-x", None), "ReplicaSet/web-5d")
    project = load([make_quota(1), LIMITS, export(make_workload("Deployment", "web", None)), pod])
    assert list_classes(project) == {"web": "Guaranteed", "web-5d-x": "BestEffort"}
    assert list_ranked(project) == ["web-5d-x"]
    assert not {"QOS801", "QOS803"} & list_findings(project)


def test_controller_counts_instead_of_its_custom_resource(load):
    owned = export(make_workload("StatefulSet", "db-main"), "Database/db")
    assert list_ranked(load([export(make_workload("Database", "db")), owned])) == ["db-main"]


@pytest.mark.parametrize(
    "fields",
    [
        {"cpu": "1500m"},
        {"priority": 0},
        {"priorityClassName": "deleted", "priority": 7},
        {"runtimeClassName": "deleted", "overhead": {"cpu": "10m"}},
        {"ephemeralContainers": [{"name": "debugger", "image": "shell"}]},
    ],
)
def test_existing_pod_is_not_admitted_again(load, fields):
    default = make("PriorityClass", "usual", value=10, globalDefault=True)
    pod = export(make_workload("Pod", "web", **fields))
    pod["metadata"]["labels"]["sidecar.istio.io/inject"] = "true"
    project = load([pod], [export(LIMITS), export(default)])
    assert list_findings(project) == set()
    (row,) = project.pods().document["pods"]
    assert (row["qos"], row["priority"]) == ("Burstable", fields.get("priority", 0))


def test_status_decides_the_class_of_a_pod_with_pod_level_resources(load):
    pod = make_workload("Pod", "web", resources={"limits": {"cpu": "0"}})
    project = load([export(pod, qosClass="BestEffort")])
    assert list_classes(project) == {"web": "BestEffort"}
    assert "QOS706" not in list_findings(project)


def test_generated_job_selector_is_valid_only_in_an_export(load):
    job = make_workload("Job", "once")
    assert list_findings(load([job])) == {"QOS213"}
    assert list_findings(load([export(job)])) == set()


def test_template_is_rejected_only_if_it_will_create_pods(load):
    job = make_workload("Job", "once", "1500m")
    assert "QOS202" in list_findings(load([LIMITS, export(job)]))
    finished = export(job, conditions=[{"type": "Complete", "status": "True"}])
    assert "QOS202" not in list_findings(load([LIMITS, finished]))


def test_finished_pods_and_jobs_use_no_capacity(load):
    pod = export(make_workload("Pod", "evicted", "8"), phase="Failed")
    job = export(make_workload("Job", "done"), conditions=[{"type": "Failed", "status": "True"}])
    project = load([make_quota(1), WEB, pod, job])
    assert list_ranked(project) == ["web"]
    assert list_findings(project) == set()


@pytest.mark.parametrize(
    ("context", "expected"),
    [
        ([export(WEB), REPLICA_SET, POD], set()),
        ([POD], set()),
        ([export(make_workload("StatefulSet", "other"))], {"QOS803"}),
        ([export(make_workload("Pod", "other"))], {"QOS803"}),
    ],
)
def test_context_uses_quota_unless_the_manifest_replaces_it(load, context, expected):
    project = load([WEB], [make_quota(1), *context])
    assert list_findings(project) == expected
    assert list_classes(project) == {"web": "Burstable"}


def test_checked_pod_counts_instead_of_its_owner_in_context(load):
    project = load([POD], [make_quota(1), export(WEB), REPLICA_SET])
    assert list_findings(project) == set()
    assert list_ranked(project) == ["web-5d-x"]


def test_context_pod_that_may_belong_to_a_custom_resource_is_not_counted(load):
    context = [make_quota(1), export(POD, "PodSet/db-main")]
    assert "QOS803" in list_findings(load([WEB], context))
    assert "QOS803" not in list_findings(load([WEB, make_workload("Database", "db")], context))


def test_context_daemon_set_uses_node_capacity(load):
    context = [
        export(make_workload("DaemonSet", "agent", "1")),
        export(make_workload("Pod", "huge", "9")),
    ]
    assert list_findings(load([make_workload("Pod", "web", "1500m")], context)) == {"QOS801"}
    assert list_findings(load([make_workload("Pod", "web", "500m")], context)) == set()


def test_owner_cycle_hides_nothing(load):
    objects = [export(WEB, "ReplicaSet/web-5d"), REPLICA_SET]
    assert list_classes(load(objects)).keys() == {"web", "web-5d"}


@pytest.mark.parametrize("references", [7, [7], [{"controller": True, "kind": [], "name": {}}]])
def test_malformed_owner_references_are_ignored(load, references):
    pod = {**POD, "metadata": {**POD["metadata"], "ownerReferences": references}}
    assert list_classes(load([WEB, pod])).keys() == {"web", "web-5d-x"}


def test_status_class_that_is_no_string_is_no_mismatch(repository):
    pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\n%s\n"
    pod += "spec: {containers: [{name: a, image: a}]}"
    for status, count in (("Burstable", 1), ("[BestEffort]", 0)):
        report = repository.write({"a.yaml": pod % f"status: {{qosClass: {status}}}"}).check()
        assert sum("its spec makes it" in item.message for item in report.findings) == count
