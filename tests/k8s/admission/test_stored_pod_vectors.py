"""QoS class, OOM scores and totals of stored pods, without defaulting or admission.

The raw_pod vectors come from Kubernetes' own test tables. The admission and workload vectors supply
their stored pods; `test_pod_vectors` checks how those are produced.
"""

from __future__ import annotations

from typing import Any

import pytest

from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import (
    Container,
    ContainerType,
    Pod,
    ResourceList,
    Resources,
)
from qoslint.k8s.api.quantity import parse_quantity
from tests.k8s.admission.builders import (
    evaluate_pod,
)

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
        return {"ok": True, **evaluate_pod(row, parse_stored_pod(stored, {}), vectors.features)}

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
        actual = evaluate_pod(row, parse_stored_pod(out, metadata.get("annotations", {})), features)
        for container, stored in zip(actual["containers"], out["containers"], strict=True):
            if "resizePolicy" in stored:  # copied; affects no result
                container["resizePolicy"] = stored["resizePolicy"]
        return {**out, **actual}

    return evaluate


def get_init_type(container):
    return "sidecar" if container.get("restartPolicy") == "Always" else "init"


def parse_stored_pod(stored: dict[str, Any], annotations: dict[str, str]) -> Pod:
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
