"""QoS class, OOM scores and totals of stored pods, without defaulting or admission.

The raw_pod vectors come from Kubernetes' own test tables. The admission and workload vectors supply
their stored pods; `test_pod_vectors` checks how those are produced.
"""

from __future__ import annotations

from typing import Any

import pytest

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import (
    CPU,
    Container,
    ContainerType,
    Pod,
    ResourceList,
    Resources,
    is_critical_pod,
    is_node_critical_pod,
)
from qoslint.k8s.api.pod_resources import compute_eviction_requests, pod_limits, pod_requests
from qoslint.k8s.api.qos import QOSClass, compute_pod_qos
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.kubelet.cgroups import (
    QUOTA_PERIOD,
    TIERED_RESERVATION,
    MemoryQoS,
    MemoryQoSConfig,
    compute_container_cgroup,
    compute_container_memory_qos,
    compute_pod_cgroup,
    compute_pod_memory_qos,
)
from qoslint.k8s.kubelet.oom import get_container_oom_score_adjust

DEFAULT_CAPACITY = 8 * 2**30
MIRROR = "kubernetes.io/config.mirror"
SOURCE = "kubernetes.io/config.source"


@pytest.mark.vectors("raw_pod")
def test_upstream_test_pods_match_kubernetes(vectors):
    def evaluate(row):
        spec = row["in"]["pod"]["spec"]
        types = [*map(get_init_type, spec.get("initContainers", [])), *["container"] * 99]
        named = [*spec.get("initContainers", []), *spec["containers"]]
        containers = [
            {**container.get("resources", {}), "name": container["name"], "kind": kind}
            for container, kind in zip(named, types, strict=False)
        ]
        stored = {**spec, "containers": containers, "podResources": spec.get("resources")}
        return {"ok": True, **evaluate_pod(row, build_pod(stored, {}), vectors.features)}

    vectors.check(evaluate)


@pytest.mark.vectors("admission")
def test_stored_pods_match_kubernetes(vectors):
    vectors.check(make_stored_pod_evaluator(vectors.features))


@pytest.mark.vectors("workload")
def test_stored_workload_pods_match_kubernetes(vectors):
    vectors.check(make_stored_pod_evaluator(vectors.features))


def make_stored_pod_evaluator(features: Features):
    """Return a function that recomputes a vector's results from the stored pod in `out`."""

    def evaluate(row):
        out = row["out"]
        if not out.get("accepted"):
            return None
        metadata = row["in"].get("pod", {}).get("metadata", {})
        actual = evaluate_pod(row, build_pod(out, metadata.get("annotations", {})), features)
        for container, stored in zip(actual["containers"], out["containers"], strict=True):
            if "resizePolicy" in stored:  # copied; affects no result
                container["resizePolicy"] = stored["resizePolicy"]
        return {**out, **actual}

    return evaluate


def get_init_type(container):
    return "sidecar" if container.get("restartPolicy") == "Always" else "init"


def build_pod(stored: dict[str, Any], annotations: dict[str, str]) -> Pod:
    containers = [
        Container(c["name"], ContainerType(c["kind"]), parse_resources(c))
        for c in stored["containers"]
    ]
    block = stored.get("podResources")
    overhead = stored.get("overhead")
    return Pod(
        containers=tuple(c for c in containers if c.type is ContainerType.CONTAINER),
        init_containers=tuple(c for c in containers if c.type is not ContainerType.CONTAINER),
        resources=None if block is None else parse_resources(block),
        overhead=None if overhead is None else parse_quantities(overhead),
        priority_class_name=stored.get("priority", {}).get("className", ""),
        priority=stored.get("priority", {}).get("value"),
        mirror=MIRROR in annotations,
        static=annotations.get(SOURCE, "api") != "api",
    )


def parse_resources(block: dict[str, Any]) -> Resources:
    return Resources(parse_quantities(block.get("requests")), parse_quantities(block.get("limits")))


def parse_quantities(quantities: dict[str, str] | None) -> ResourceList:
    return ResourceList({name: parse_quantity(text) for name, text in (quantities or {}).items()})


def evaluate_pod(row: dict[str, Any], pod: Pod, features: Features) -> dict[str, Any]:
    """Compute the fields of `out` that derive from a stored pod."""
    capacities = row["in"].get("memoryCapacities", [])
    qos = compute_pod_qos(pod, features)
    with_memory_qos = Features(features.version, features.enabled | {"MemoryQoS"})
    config = MemoryQoSConfig((capacities or [DEFAULT_CAPACITY])[0], 0.9, TIERED_RESERVATION)
    containers = []
    for container in (*pod.init_containers, *pod.containers):
        fields = {
            "name": container.name,
            "kind": str(container.type),
            **serialize_resources(container.resources),
            "oomScoreAdj": [
                get_container_oom_score_adjust(pod, container, qos, capacity, features)
                for capacity in capacities
            ],
            "cgroup": serialize_container_cgroup(pod, container, features),
            "memoryQoS": serialize_memory_qos(
                compute_container_memory_qos(pod, container, qos, config, with_memory_qos)
            )
            or None,
        }
        containers.append(
            fields if row["in"].get("full") else omit_keys(fields, "cgroup", "memoryQoS")
        )
    result: dict[str, Any] = {
        "qos": str(qos),
        "containers": [{k: v for k, v in c.items() if v not in ([], {})} for c in containers],
        "critical": is_critical_pod(pod),
        "nodeCritical": is_node_critical_pod(pod),
        "kubelet": format_quantities(compute_eviction_requests(pod, features)),
        "scheduler": {
            "requests": format_quantities(pod_requests(pod, features)),
            "limits": format_quantities(pod_limits(pod, features)),
        },
    }
    if pod.resources is not None:
        result["podResources"] = {
            "requests": format_quantities(pod.resources.requests) or None,
            "limits": format_quantities(pod.resources.limits) or None,
        }
    if row["in"].get("full"):
        values = compute_pod_memory_qos(pod, qos, config, with_memory_qos)
        expected = row["out"].get("podCgroup", {})
        result["podCgroup"] = {
            **serialize_pod_cgroup(pod, qos, features, expected),
            **({"memoryQoS": serialize_memory_qos(values)} if values != MemoryQoS() else {}),
        }
        if "cpuQuota" in expected:
            second_call = serialize_pod_cgroup(add_repeated_overhead(pod), qos, features, expected)
            result["podCgroup"]["cpuQuota"] = second_call["cpuQuota"]
    return result


def add_repeated_overhead(pod: Pod) -> Pod:
    """Return the pod as an earlier upstream call to `PodLimits` leaves it.

    Kubernetes adds overhead in place to an arbitrary-precision pod-level limit, so each call adds
    it again. The vectors record the second call.
    """
    block, overhead = pod.resources, pod.overhead or {}
    if block is None or CPU not in overhead or CPU not in block.limits:
        return pod
    if not block.limits[CPU].arbitrary_precision:
        return pod
    limits = block.limits.with_items({CPU: block.limits[CPU] + overhead[CPU]})
    return pod._replace(resources=block._replace(limits=limits))


def omit_keys(fields, *keys):
    return {key: value for key, value in fields.items() if key not in keys}


def serialize_resources(block: Resources) -> dict[str, dict[str, str]]:
    return {
        "requests": format_quantities(block.requests),
        "limits": format_quantities(block.limits),
    }


def format_quantities(quantities: ResourceList) -> dict[str, str]:
    return {name: str(quantity) for name, quantity in quantities.items()}


def serialize_container_cgroup(
    pod: Pod, container: Container, features: Features
) -> dict[str, int]:
    values = compute_container_cgroup(pod, container, features)
    return {
        "cpuShares": values.cpu_shares,
        "cpuWeight": values.cpu_weight,
        "cpuQuota": values.cpu_quota,
        "cpuPeriod": QUOTA_PERIOD,
        "memoryLimit": values.memory_max,
    }


def serialize_pod_cgroup(pod: Pod, qos: QOSClass, features: Features, expected: dict[str, Any]):
    values = compute_pod_cgroup(pod, qos, features)
    optional = {
        "cpuQuota": values.cpu_quota,
        "memoryLimit": values.memory_max,
        "hugePageLimit": {str(size): limit for size, limit in values.hugetlb_max},
    }
    return {
        "cpuShares": values.cpu_shares,
        "cpuWeight": values.cpu_weight,
        # 0 is unset, whether Kubernetes leaves it out or an overflow made it 0.
        **{key: value for key, value in optional.items() if value or key in expected},
    }


def serialize_memory_qos(values: MemoryQoS) -> dict[str, str]:
    named = {"memory.min": values.min, "memory.low": values.low, "memory.high": values.high}
    return {name: str(value) for name, value in named.items() if value is not None}
