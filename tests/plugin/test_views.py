"""The queries that plugins use. The examples of the built-in rules cover the others."""

import gc
import weakref

import pytest

import qoslint
from qoslint.cluster.admission.cluster_evaluation import iter_namespaces
from qoslint.plugin import (
    CPU,
    MEMORY,
    EvictionGroup,
    NamespaceView,
    RejectionReason,
    parse_quantity,
)
from tests.builders import deployment, format_container, format_workload

GI = 2**30
SIZE = "{requests: {memory: 1Gi}}"


@pytest.fixture
def load(repository):
    def load(*manifests, config="{}"):
        repository.write({"app.yaml": "\n---\n".join(manifests), ".qoslint.yaml": config})
        (cluster,) = qoslint.load(repository.root).state.clusters
        (namespace,) = iter_namespaces(cluster)
        return NamespaceView(namespace)

    return load


@pytest.mark.parametrize(
    ("resources", "spec", "group"),
    [
        ("{requests: {memory: 1Gi}, limits: {memory: 2Gi}}", "", EvictionGroup.EXPOSED),
        ("{requests: {memory: 1Gi}, limits: {memory: 1024Mi}}", "", EvictionGroup.WITHIN_REQUEST),
        ("{}", "priorityClassName: system-cluster-critical", EvictionGroup.NEVER_EVICTED),
    ],
)
def test_eviction_group(load, resources, spec, group):
    manifest = format_workload("web", format_container(resources), namespace="shop", spec=spec)
    (workload,) = load(manifest).workloads
    assert workload.pod.eviction_group is group


def test_container_has_limit_range_defaults(load):
    limit_range = """
apiVersion: v1
kind: LimitRange
metadata: {name: defaults, namespace: shop}
spec: {limits: [{type: Container, default: {memory: 2Gi}}]}
"""
    namespace = load(deployment("web", SIZE), limit_range)
    pod = namespace.workloads[0].pod
    (container,) = pod.containers
    assert (container.request(MEMORY).value(), container.limit(MEMORY).value()) == (GI, 2 * GI)
    assert container.limit(CPU).value() == 0
    assert (pod.request(MEMORY).value(), pod.max_memory.value()) == (GI, 2 * GI)
    assert (namespace.has("LimitRange"), namespace.has("ResourceQuota")) == (True, False)


def test_references_skip_injected_containers(load):
    container, labels = format_container(SIZE, args="[serve]"), 'sidecar.istio.io/inject: "true"'
    manifest = format_workload("web", container, namespace="shop", labels=labels)
    (workload,) = load(manifest, config="injectors: [istio]").workloads
    injected = [item for item in workload.pod.containers if item.is_injected]
    app = workload.pod.main_container
    assert "istio-proxy" in [item.name for item in injected]
    assert (app.name, app.is_injected) == ("app", False)
    assert app.ref("args").path == ("spec", "template", "spec", "containers", 0, "args")
    assert workload.get_container_fields(app)["args"] == ["serve"]
    assert not any(map(workload.get_container_fields, injected))


def test_rejected_workload_has_a_reason_and_no_pod(load):
    resources = "{requests: {memory: 2Gi}, limits: {memory: 1Gi}}"
    (workload,) = load(deployment("web", resources)).workloads
    assert workload.pod is None
    assert len(workload.find_rejections(RejectionReason.REQUEST_ABOVE_LIMIT)) == 1


def test_total_counts_the_minimum_replicas_of_admitted_pods(load):
    autoscaler = """
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: scaled, namespace: shop}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: scaled}
  minReplicas: 4
  maxReplicas: 9
"""
    rejected = deployment("broken", "{requests: {memory: 2Gi}, limits: {memory: 1Gi}}")
    namespace = load(
        deployment("web", SIZE, replicas=3), deployment("scaled", SIZE), autoscaler, rejected
    )
    assert str(namespace.total_request(MEMORY)) == "7Gi"
    assert namespace.total_request(CPU).value() == 0


def test_views_are_freed_without_the_garbage_collector(load):
    namespace = load(deployment("web", SIZE))
    (workload,) = namespace.workloads
    assert all((workload.pod.evaluation, workload.pod.containers))
    references = [weakref.ref(view) for view in (workload, workload.pod)]
    gc.disable()
    try:
        del namespace, workload
        assert [reference() for reference in references] == [None, None]
    finally:
        gc.enable()


def test_quantities_compare_by_value():
    gibibyte, ratio = parse_quantity("1Gi"), parse_quantity("1.5")
    assert not parse_quantity("1024Mi").exceeds(gibibyte)
    assert parse_quantity("1025Mi").exceeds(gibibyte)
    assert not parse_quantity("1536Mi").exceeds(gibibyte, times=ratio)
    assert parse_quantity("1537Mi").exceeds(gibibyte, times=ratio)
