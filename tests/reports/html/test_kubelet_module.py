"""Agreement of kubelet.js with the Python port of Kubernetes."""

import json
import random

import pytest

from qoslint.cluster.nodes.fit import compute_requests
from qoslint.eviction.usage import compute_max_memory
from qoslint.k8s.api.features import resolve_features
from qoslint.k8s.api.pod import (
    Container,
    ContainerType,
    Pod,
    ResourceList,
    Resources,
    is_critical_pod,
)
from qoslint.k8s.api.qos import compute_pod_qos
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.eviction.ranking import RankInput, get_signal_request, rank_for_eviction
from qoslint.k8s.kubelet.oom import get_container_oom_score_adjust
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.reports.html.document import serialize_pod

pytestmark = pytest.mark.slow

AMOUNTS = [parse_quantity(text) for text in ("0", "1500m", "64Mi", "129e6", "1G", "1.5Gi", "9Gi")]
PRIORITIES = {
    "": 0,
    "low": -5,
    "system-cluster-critical": 2 * 10**9,
    "system-node-critical": 2_000_001_000,
}
EVALUATE = """text => JSON.stringify(JSON.parse(text).map(({pods, node}) =>
  kubelet.rankForEviction(pods, node).map(({id, pod, rank}) => [
    id, rank, kubelet.computeQos(pod), kubelet.computeOomScores(pod, node),
    kubelet.isCritical(pod), kubelet.computeMaxUsage(pod, node),
    kubelet.computeRequest(pod, "cpu"), kubelet.computeRequest(pod, "memory"),
  ])))"""


def draw_resources(rng, style):
    requests, limits = {}, {}
    for name in ("cpu", "memory"):
        low, high = sorted(rng.choices(AMOUNTS, k=2), key=lambda quantity: quantity.nanos)
        if style == "equal":
            requests[name] = limits[name] = high
        elif style == "mixed" and rng.random() < 0.8:
            requests[name] = low
            if rng.random() < 0.5:
                limits[name] = high
    return Resources(ResourceList(requests), ResourceList(limits))


def draw_pod(rng):
    style, priority_class = (
        rng.choice(["equal", "mixed", "mixed", "none"]),
        rng.choice(list(PRIORITIES)),
    )
    regular = [ContainerType.CONTAINER] * rng.randint(1, 3)
    init = rng.choices([ContainerType.INIT, ContainerType.SIDECAR], k=rng.randint(0, 3))
    pod_level = rng.choice([{}, {"cpu": AMOUNTS[1]}, {"memory": parse_quantity("55Gi")}])
    return Pod(
        *(
            tuple(Container("c", kind, draw_resources(rng, style)) for kind in kinds)
            for kinds in (regular, init)
        ),
        resources=Resources(*[ResourceList(pod_level)] * 2) if rng.random() < 0.2 else None,
        overhead=ResourceList({"memory": AMOUNTS[2]}) if rng.random() < 0.2 else None,
        priority_class_name=priority_class,
        priority=PRIORITIES[priority_class],
        static=rng.random() < 0.05,
    )


def draw_case(rng):
    """Return the input of the JavaScript module and the result that Python computes for it."""
    minor, memory = rng.randint(31, 37), rng.randint(1 << 30, 1 << 37)
    features = resolve_features(f"1.{minor}")
    pods, inputs, results = [], [], []
    for index in range(4):
        pod = draw_pod(rng)
        qos, request = (
            compute_pod_qos(pod, features),
            get_signal_request(pod, Signal.MEMORY, features),
        )
        usage = max(0, request.value() + rng.choice([0, 0, 1, -1, 1 << 28, -(1 << 28)]))
        scores = [
            get_container_oom_score_adjust(pod, container, qos, memory, features)
            for _, container in pod.containers_with_paths()
        ]
        # A measured pod keeps its place in a tie.
        serialized = serialize_pod(pod, features)
        pods.append({"id": index, "pod": serialized, "usage": usage, "measured": {}})
        requests = compute_requests(pod, features)
        inputs.append(RankInput(usage, request, pod.priority, is_critical_pod(pod)))
        results.append([qos, scores, is_critical_pod(pod), compute_max_memory(pod, features)])
        results[-1] += [requests.get(name, 0) // 10**6 for name in ("cpu", "memory")]
    expected = []
    for tie in rank_for_eviction(inputs, Signal.MEMORY):
        expected += [[index, len(expected) + 1, *results[index]] for index in tie]
    node = {
        "minor": minor,
        "memory": memory,
        "podLevelResources": features.is_enabled("PodLevelResources"),
    }
    return {"pods": pods, "node": node}, expected


def test_class_scores_and_ranking_agree_with_python(open_report, tmp_path):
    cases, expected = zip(*(draw_case(random.Random(seed)) for seed in range(2500)), strict=True)
    assert sum(rows[0][1] == rows[1][1] for rows in expected) > 50, "too few ties"
    page = open_report(tmp_path)
    page.evaluate("async () => { window.kubelet = await import('qoslint/kubelet') }")
    actual = json.loads(page.evaluate(EVALUATE, json.dumps(cases)))
    for case, result, rows in zip(cases, actual, expected, strict=True):
        assert result == rows, case
