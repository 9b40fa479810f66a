"""Common myths about QoS classes, each refuted by a test."""

from __future__ import annotations

import json

import pytest

from tests.builders import build_container, build_pod

FULL = {"cpu": "1", "memory": "1Gi"}
HALF = {"cpu": "500m", "memory": "512Mi"}


@pytest.fixture
def get_pod_facts(repository):
    """Return a function that gives the facts of a pod on an 8Gi node."""

    def run(obj, *others, kubernetes="1.36"):
        config = {
            "kubernetes": kubernetes,
            "nodes": [{"name": "n8", "capacity": {"cpu": "4", "memory": "8Gi"}}],
        }
        items = {"apiVersion": "v1", "kind": "List", "items": [obj, *others]}
        texts = {".qoslint.yaml": json.dumps(config), "all.json": json.dumps(items)}
        (cluster,) = repository.write(texts).facts()["clusters"]
        (facts,) = cluster["pods"]
        return facts

    return run


def get_oom_scores(facts):
    return {container["name"]: container["oomScoreAdj"]["n8"] for container in facts["containers"]}


GUARANTEED = {
    "Guaranteed needs requests in the manifest": build_pod("p", build_container("a", limits=FULL)),
    "equal amounts must be written alike": build_pod(
        "p", build_container("a", {"cpu": "1000m", "memory": "1024Mi"}, {"cpu": 1, "memory": 2**30})
    ),
    "disk and devices must be equal too": build_pod(
        "p",
        build_container("a", {"ephemeral-storage": "1Gi"}, {**FULL, "ephemeral-storage": "2Gi"}),
    ),
    "a Guaranteed pod has a priority": build_pod(
        "p", build_container("a", limits=FULL), priority=0
    ),
    "containers must be of one size": build_pod(
        "p", build_container("a", limits=FULL), build_container("b", limits=HALF)
    ),
}
BURSTABLE = {
    "Burstable needs memory": build_pod("p", build_container("a", {"cpu": "1m"})),
    "Burstable needs a request": build_pod(
        "p",
        build_container("a", limits={"memory": "1Gi"}),
        build_container("b", limits={"cpu": "1"}),
    ),
    "init containers do not count, for they have long finished": build_pod(
        "p", build_container("a", limits=FULL), initContainers=[build_container("setup")]
    ),
    "sidecars do not count": build_pod(
        "p",
        build_container("a", limits=FULL),
        initContainers=[build_container("s", restartPolicy=("Always"))],
    ),
    "most of the containers are enough": build_pod(
        "p", *(build_container(n, limits=FULL) for n in "ab"), build_container("c")
    ),
    "it is sums that are compared": build_pod(
        "p",
        build_container("a", {"cpu": "1", "memory": "1Gi"}, {"cpu": "1", "memory": "1Gi"}),
        build_container("b", {"cpu": "1", "memory": "1Gi"}, {"memory": "1Gi"}),
    ),
    "a request of zero is filled in from the limit": build_pod(
        "p",
        build_container("a", {"cpu": "0"}, FULL),
    ),
    "a limit of zero is a limit": build_pod(
        "p", build_container("a", {"cpu": "0"}, {"cpu": "0", "memory": "1Gi"})
    ),
    "one byte of memory is nothing": build_pod("p", build_container("a", {"memory": "1"})),
    "a node-critical pod is Guaranteed": build_pod(
        "p", build_container("a", {"cpu": "1m"}), priorityClassName="system-node-critical"
    ),
}
BEST_EFFORT = {
    "a GPU makes a pod Burstable": build_pod(
        "p", build_container("a", limits={"nvidia.com/gpu": 1})
    ),
    "disk makes a pod Burstable": build_pod(
        "p", build_container("a", {"ephemeral-storage": "1Gi"})
    ),
    "zeros make a pod Burstable": build_pod("p", build_container("a", {"cpu": "0", "memory": "0"})),
    "a high priority makes a pod better than BestEffort": build_pod(
        "p", build_container("a"), priorityClassName="system-cluster-critical"
    ),
}


@pytest.mark.parametrize("myth", GUARANTEED)
def test_pod_is_guaranteed(get_pod_facts, myth):
    facts = get_pod_facts(GUARANTEED[myth])
    assert facts["qosClass"] == "Guaranteed"
    assert set(get_oom_scores(facts).values()) == {-997}


@pytest.mark.parametrize("myth", BURSTABLE)
def test_pod_is_burstable(get_pod_facts, myth):
    assert get_pod_facts(BURSTABLE[myth])["qosClass"] == "Burstable"


@pytest.mark.parametrize("myth", BEST_EFFORT)
def test_pod_is_best_effort(get_pod_facts, myth):
    facts = get_pod_facts(BEST_EFFORT[myth])
    assert facts["qosClass"] == "BestEffort"
    assert set(get_oom_scores(facts).values()) == {1000}


def make_limit_range(**item):
    spec = {"limits": [{"type": "Container", **item}]}
    return {"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "l"}, "spec": spec}


def test_explicit_limit_overrides_default_request(get_pod_facts):
    defaults = make_limit_range(default=HALF, defaultRequest={"cpu": "10m", "memory": "1Mi"})
    facts = get_pod_facts(build_pod("p", build_container("a", limits=FULL)), defaults)
    assert (facts["qosClass"], facts["requests"]) == ("Guaranteed", FULL)


def test_max_also_sets_defaults(get_pod_facts):
    facts = get_pod_facts(build_pod("p", build_container("a")), make_limit_range(max=FULL))
    assert (facts["qosClass"], facts["requests"]) == ("Guaranteed", FULL)


def test_max_overrides_min_as_default_request(get_pod_facts):
    facts = get_pod_facts(
        build_pod("p", build_container("a")),
        make_limit_range(min={"memory": "1Mi"}, max={"memory": "1Gi"}),
    )
    assert (facts["qosClass"], facts["requests"]) == ("Burstable", {"memory": "1Gi"})


def test_overhead_does_not_change_qos_class(get_pod_facts):
    runtime = {
        "apiVersion": "node.k8s.io/v1",
        "kind": "RuntimeClass",
        "metadata": {"name": "kata"},
        "handler": "kata",
        "overhead": {"podFixed": {"cpu": "250m", "memory": "160Mi"}},
    }
    facts = get_pod_facts(build_pod("p", build_container("a"), runtimeClassName="kata"), runtime)
    assert facts["qosClass"] == "BestEffort"
    assert facts["requests"] == {"cpu": "250m", "memory": "160Mi"}


def test_lowest_burstable_oom_score_is_3(get_pod_facts):
    facts = get_pod_facts(build_pod("p", build_container("a", {"memory": "8Gi"})))
    assert (facts["qosClass"], get_oom_scores(facts)) == ("Burstable", {"a": 3})


def test_node_critical_best_effort_pod_has_guaranteed_oom_score(get_pod_facts):
    facts = get_pod_facts(
        build_pod("p", build_container("a"), priorityClassName="system-node-critical")
    )
    assert (facts["qosClass"], get_oom_scores(facts)) == ("BestEffort", {"a": -997})


@pytest.mark.parametrize(
    ("kubernetes", "qos"), [("1.33", "Guaranteed"), ("1.36", "BestEffort"), ("1.37", "Guaranteed")]
)
def test_empty_pod_resources_can_change_qos_class(get_pod_facts, kubernetes, qos):
    facts = get_pod_facts(
        build_pod("p", build_container("a", limits=FULL), resources={}), kubernetes=kubernetes
    )
    assert facts["qosClass"] == qos
