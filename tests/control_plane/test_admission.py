"""Admission, QoS class, priority and resources, compared with a real kube-apiserver."""

import itertools
import json
import random
from collections import Counter
from contextlib import contextmanager
from pathlib import Path

import pytest

import qoslint
from qoslint.cluster.scopes import is_namespaced, is_scope_object
from qoslint.k8s.api.quantity import parse_quantity

pytestmark = pytest.mark.slow

EXAMPLES = Path(__file__).parents[2] / "examples"
API_VERSIONS = {"PriorityClass": "scheduling.k8s.io/v1", "RuntimeClass": "node.k8s.io/v1"}
SIZES = {"cpu": ["0", "100m", "0.25", "1", "2"], "memory": ["0", "64Mi", "200M", "1Gi", "2Gi"]}
CONTAINERS = [{"name": "app", "image": "app"}]
UNIQUE_NAMES = (f"unique-{number}" for number in itertools.count())


def make(kind, name, namespace=None, **fields):
    metadata = {"name": name, "namespace": namespace}
    return {
        "apiVersion": API_VERSIONS.get(kind, "v1"),
        "kind": kind,
        "metadata": metadata,
        **fields,
    }


def draw_sizes(rng, resource, count, start=0):
    return sorted(rng.choices(SIZES[resource][start:], k=count), key=SIZES[resource].index)


def draw_resources(rng, style):
    resources = {"requests": {}, "limits": {}}
    if style == "empty":
        return resources
    for name in SIZES:
        sizes = draw_sizes(rng, name, 1, 1) * 2 if style == "equal" else draw_sizes(rng, name, 2)
        for block, size in zip(
            resources, sizes[::-1] if style == "swapped" else sizes, strict=True
        ):
            if style != "sparse" or rng.random() < 0.5:
                resources[block][name] = size
    return resources


def draw_pod_spec(rng):
    style = rng.choice(["empty", "equal", "sparse", "full"] * 3 + ["swapped"])
    first, second, init, sidecar = (
        {"name": name, "image": "app", "resources": draw_resources(rng, style)} for name in "abcd"
    )
    optional = {
        "initContainers": rng.sample(
            [init, sidecar | {"restartPolicy": "Always"}], rng.randint(1, 2)
        ),
        "priorityClassName": rng.choice(["low", "polite", "system-node-critical", "missing"]),
        "runtimeClassName": "vm",
        "activeDeadlineSeconds": 60,
        "resources": draw_resources(rng, "sparse"),
    }
    chosen = {key: value for key, value in optional.items() if rng.random() < 0.25}
    return {"containers": [first, second][: rng.randint(1, 2)], **chosen}


def draw_namespace(rng, name):
    yield make("Namespace", name)
    if rng.random() < 0.5:
        limits = {"min": {}, "defaultRequest": {}, "default": {}, "max": {}}
        for resource in SIZES:
            for field, size in zip(limits, draw_sizes(rng, resource, 4, 1), strict=True):
                if rng.random() < 0.35:
                    limits[field][resource] = size
        yield make("LimitRange", "limits", name, spec={"limits": [{"type": "Container", **limits}]})
    if rng.random() < 0.5:
        hard = rng.choice([{"cpu": "2"}, {"limits.memory": "2Gi"}, {"requests.memory": "1Gi"}])
        scopes = rng.sample(["NotBestEffort", "NotTerminating", "PriorityClass"], rng.randint(0, 2))
        yield make("ResourceQuota", "team", name, spec={"hard": hard, "scopes": scopes})


def create(server, obj):
    created = server.send("POST", obj)
    assert created["kind"] != "Status", created
    if obj["kind"] == "ResourceQuota":  # only enforced once it has a status
        hard = created["spec"]["hard"]
        status = {"hard": hard, "used": dict.fromkeys(hard, "0")}
        assert server.send("PUT", created | {"status": status}, "/status")["kind"] != "Status"


def dry_run(server, obj):
    return server.send("POST", obj, "?dryRun=All")


@contextmanager
def installed(server, objects):
    """Create the objects, and wait until the caches of the admission plugins have them."""
    name = next(UNIQUE_NAMES)
    limits = {"limits": [{"type": "Container", "default": {"cpu": "1"}}]}
    # A watch delivers each kind in order, so the last object of each kind is a barrier.
    objects = [
        *objects,
        make("Namespace", name),
        make("PriorityClass", name, value=1),
        make("LimitRange", name, name, spec=limits),
        make("ResourceQuota", name, name, spec={"hard": {"cpu": "0"}}),
    ]
    for obj in objects:
        create(server, obj)
    probe = make("Pod", name, name, spec={"containers": CONTAINERS, "priorityClassName": name})
    server.wait_until(lambda: "exceeded quota" in dry_run(server, probe).get("message", ""))
    try:
        yield
    finally:
        for obj in objects:
            if obj["kind"] in API_VERSIONS:
                server.send("DELETE", obj)


def load(server, repository, objects):
    config = "clusters: [{name: live, paths: [.], complete: true}]"
    text = "\n---\n".join(map(json.dumps, objects))
    repository.write({".qoslint.yaml": config, "objects.yaml": text})
    return qoslint.load(repository.root, kube_version=server.version)


def read_amounts(owner):
    return {
        (block, name): parse_quantity(text).nanos
        for block, quantities in owner.get("resources", {}).items()
        for name, text in quantities.items()
    }


def assert_agrees(evaluated, response):
    """Compare a prediction with the server's response, and return the class or `Rejected`."""
    context = evaluated.label, response
    assert evaluated.admitted is (response["kind"] == "Pod"), context
    if not evaluated.admitted:
        assert any(item.message in response["message"] for item in evaluated.rejections), context
        return "Rejected"
    pod, spec = evaluated.effective.pod, response["spec"]
    assert evaluated.qos == response["status"]["qosClass"], context
    assert pod.priority == spec["priority"], context
    assert pod.preemption_policy == spec["preemptionPolicy"], context
    assert (pod.resources.to_nanos() if pod.resources else {}) == read_amounts(spec), context
    assert [item.resources.to_nanos() for _, item in pod.containers_with_paths()] == [
        read_amounts(item) for item in (*spec.get("initContainers", ()), *spec["containers"])
    ], context
    return evaluated.qos


def test_generated_pods_and_their_export(server, repository):
    rng = random.Random(1)
    namespaces = [f"team-{number}" for number in range(60)]
    scope = [
        make("PriorityClass", "low", value=-5),
        make("PriorityClass", "usual", value=10, globalDefault=True),
        make("PriorityClass", "polite", value=1000, preemptionPolicy="Never"),
        make("RuntimeClass", "vm", handler="vm", overhead={"podFixed": {"memory": "128Mi"}}),
        *(obj for name in namespaces for obj in draw_namespace(rng, name)),
    ]
    pods = [
        make("Pod", f"pod-{number}", namespace, spec=draw_pod_spec(rng))
        for number, namespace in enumerate(namespaces * 10)
    ]
    with installed(server, scope):
        responses = {pod["metadata"]["name"]: dry_run(server, pod) for pod in pods}

    def compare(objects):
        (cluster,) = load(server, repository, objects).state.clusters
        return Counter(
            assert_agrees(item, responses[item.workload.object.name]) for item in cluster.workloads
        )

    outcomes = compare([*scope, *pods])
    assert outcomes.total() == 600
    assert all(
        outcomes[name] >= 25 for name in ("Guaranteed", "Burstable", "BestEffort", "Rejected")
    )
    # Existing pods do not depend on the classes and LimitRanges that admitted them.
    del outcomes["Rejected"]
    assert compare(item for item in responses.values() if item["kind"] == "Pod") == outcomes


@pytest.mark.parametrize("example", ["gitops", "pressure", "shop"])
def test_examples(server, example):
    for cluster in qoslint.load(EXAMPLES / example, kube_version=server.version).state.clusters:
        compare_cluster(server, cluster)


def compare_cluster(server, evaluated):
    cluster, prefix = evaluated.cluster, next(UNIQUE_NAMES)

    def relocate(obj):
        namespace = (
            f"{prefix}-{cluster.resolve_namespace(obj)}" if is_namespaced(obj.kind) else None
        )
        return {**obj.data, "metadata": {**obj.metadata, "namespace": namespace}}

    names = {relocate(obj)["metadata"]["namespace"] for obj in cluster.objects} - {None}
    scope = map(relocate, filter(is_scope_object, cluster.objects))
    assert evaluated.workloads
    with installed(server, [*(make("Namespace", name) for name in names), *scope]):
        for item in evaluated.workloads:
            response = dry_run(server, relocate(item.workload.object))
            if response["kind"] not in ("Status", "Pod"):
                namespace = response["metadata"]["namespace"]
                response = dry_run(
                    server, make("Pod", "pod", namespace, spec=item.workload.pod_spec)
                )
            assert_agrees(item, response)


def test_validation_of_quota_scopes_and_indexed_jobs(server, repository):
    scopes = ["BestEffort", "Terminating", "PriorityClass", "VolumeAttributesClass", "Other"]
    keys = ["pods", "count/pods", "cpu", "requests.storage", "persistentvolumeclaims", "services"]
    specs = [
        ("v1", "ResourceQuota", {"hard": {key: "1"}, "scopes": [scope]})
        for scope in scopes
        for key in keys
    ]
    template = {"spec": {"containers": CONTAINERS, "restartPolicy": "Never"}}
    for counts in ({}, {"parallelism": 2}, {"completions": 2}):
        job = {"completionMode": "Indexed", "template": template, **counts}
        cron_job = {"schedule": "@daily", "jobTemplate": {"spec": job}}
        specs += [("batch/v1", "Job", job), ("batch/v1", "CronJob", cron_job)]
    objects = {
        f"{kind} default/{name}": make(kind, name, "default", apiVersion=version, spec=spec)
        for (version, kind, spec), name in zip(specs, UNIQUE_NAMES, strict=False)
    }
    findings = load(server, repository, objects.values()).check().report.findings
    assert {
        label for item in findings if item.rule in ("QOS213", "QOS214") for label in item.objects
    } == {label for label, obj in objects.items() if dry_run(server, obj)["kind"] == "Status"}
