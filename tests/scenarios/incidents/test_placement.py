"""Reported incidents that depend on the node and the other pods on it."""

from __future__ import annotations

import json

import pytest

from tests.builders import build_workload

NODE = {"name": "n16", "capacity": {"cpu": "4", "memory": "16Gi"}}
SOFT = {
    "evictionSoft": {"memory.available": "1Gi"},
    "evictionSoftGracePeriod": {"memory.available": "30s"},
}


@pytest.fixture
def check_rule(repository):
    """Return a function that gives the objects one rule reports with the given kubelet fields."""

    def run(rule, *objects, **kubelet):
        node = NODE | ({"kubelet": kubelet} if kubelet else {})
        config = {"kubernetes": "1.36", "nodes": [node], "rules": {"select": [rule]}}
        files = {
            ".qoslint.yaml": json.dumps(config),
            "all.json": json.dumps({"apiVersion": "v1", "kind": "List", "items": list(objects)}),
        }
        findings = repository.write(files).check().findings
        assert {finding.rule for finding in findings} <= {rule}
        return {name for finding in findings for name in finding.objects}

    return run


GOLD = {
    "apiVersion": "scheduling.k8s.io/v1",
    "kind": "PriorityClass",
    "metadata": {"name": "gold"},
    "value": 1000000,
}
SMALL = {"cpu": "100m", "memory": "100Mi"}


def test_reports_high_priority_pod_that_can_exceed_request(check_rule):
    gold = build_workload(
        "gold", requests=SMALL, limits={"memory": "4Gi"}, priorityClassName="gold"
    )
    plain = build_workload("plain", requests={"memory": "2Gi"}, limits={"memory": "2Gi"})
    assert check_rule("QOS402", GOLD, gold, plain) == {"Deployment shop/gold"}


def test_reports_daemon_set_eviction_loop(check_rule):
    """kubernetes/kubernetes#63005, #65240, kubernetes/kube-scheduler#5."""
    pressure = {"key": "node.kubernetes.io/disk-pressure", "operator": "Exists"}
    agent = build_workload("agent", kind="DaemonSet", requests=SMALL, tolerations=[pressure])
    assert check_rule("QOS408", agent) == {"DaemonSet shop/agent"}


def test_reports_node_name_eviction_loop(check_rule):
    """kubernetes/kubernetes#94245, canonical/microk8s#3143."""
    app = build_workload("app", requests=SMALL, nodeName="n16")
    assert check_rule("QOS408", app) == {"Deployment shop/app"}


def test_node_selector_causes_no_eviction_loop(check_rule):
    pinned = {"nodeSelector": {"kubernetes.io/hostname": "n16"}}
    assert check_rule("QOS408", build_workload("app", requests=SMALL, **pinned)) == set()
    assert check_rule("QOS408", build_workload("app", requests=SMALL)) == set()


def test_reports_limit_above_allocatable(check_rule):
    """kubernetes/kubernetes#82793, #74706: the node is out of memory before the container is."""
    reserved = {"kubeReserved": {"memory": "2Gi"}}
    app = build_workload("app", requests=SMALL, limits={"memory": "15Gi"})
    assert check_rule("QOS503", app, **reserved) == {"Deployment shop/app"}
    smaller = build_workload("app", requests=SMALL, limits={"memory": "13Gi"})
    assert check_rule("QOS503", smaller, **reserved) == set()


@pytest.mark.parametrize("max_grace", [None, -1])
def test_reports_truncated_grace_period(check_rule, max_grace):
    """digitalocean/DOKS#19, kubernetes/kubernetes#107024, #118172."""
    app = build_workload(
        "app", kind="StatefulSet", requests=SMALL, terminationGracePeriodSeconds=300
    )
    kubelet = SOFT | ({} if max_grace is None else {"evictionMaxPodGracePeriod": max_grace})
    assert check_rule("QOS409", app, **kubelet) == {"StatefulSet shop/app"}
    sufficient = SOFT | {"evictionMaxPodGracePeriod": 300}
    assert check_rule("QOS409", app, **sufficient) == set()


def test_ignores_grace_period_of_unimportant_pod(check_rule):
    app = build_workload("app", requests=SMALL, terminationGracePeriodSeconds=300)
    assert check_rule("QOS409", app, **SOFT) == set()
