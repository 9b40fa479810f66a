"""Findings and advice that name the annotation or the LimitRange behind an amount."""

import json

from tests.builders import build_object, build_workload
from tests.scenarios.diff.builders import check

ANNOTATIONS = {
    "sidecar.istio.io/proxyCPU": "5m",
    "sidecar.istio.io/proxyCPULimit": "200m",
    "sidecar.istio.io/proxyMemory": "64Mi",
    "sidecar.istio.io/proxyMemoryLimit": "192Mi",
}


def commit_meshed_workload(history, *others, annotations=ANNOTATIONS):
    workload = build_workload("web", limits={"cpu": "1", "memory": "1Gi"})
    metadata = workload["spec"]["template"]["metadata"]
    metadata["labels"]["sidecar.istio.io/inject"] = "true"
    metadata["annotations"] = annotations
    history.commit({".qoslint.yaml": "injectors: [istio]", "all.yaml": dump(workload, *others)})


def dump(*objects):
    return "\n---\n".join(json.dumps(obj, indent=1) for obj in objects)


def build_limit_range(**bounds):
    return build_object("LimitRange", "bounds", spec={"limits": [{"type": "Container", **bounds}]})


def list_findings(history, rule):
    return [item for item in check(history)[1]["findings"] if item["rule"] == rule]


def explain(history):
    return " ".join(history.run("explain", "web").stdout.split())


def test_a_rejected_sidecar_names_its_annotation(history):
    commit_meshed_workload(history, build_limit_range(min={"cpu": "20m"}))
    [advice] = {finding["help"] for finding in list_findings(history, "QOS154")}
    assert advice.startswith("Set sidecar.istio.io/proxyCPU ")


def test_explain_advises_the_annotations_that_size_a_sidecar(history):
    commit_meshed_workload(history)
    text = explain(history)
    assert (
        "give the annotations sidecar.istio.io/proxyMemory and "
        "sidecar.istio.io/proxyMemoryLimit the same value"
    ) in text
    assert "give istio-proxy equal requests and limits with the annotations" in text
    assert "the injector must" not in text

    equal = {key: "200m" if "CPU" in key else "192Mi" for key in ANNOTATIONS}
    commit_meshed_workload(history, annotations=equal)
    assert "QoS class: Guaranteed" in explain(history)


def test_explain_advises_the_injector_if_no_annotation_overrides_it(history):
    commit_meshed_workload(history, annotations={})
    assert "the injector must give istio-init and istio-proxy" in explain(history)


def test_an_exceeded_quota_says_that_a_maximum_supplies_the_amount(history):
    quota = build_object("ResourceQuota", "team", spec={"hard": {"limits.memory": "3Gi"}})
    workload = build_workload("web", replicas=2, requests={"memory": "1Gi"})
    history.commit({"all.yaml": dump(workload, quota, build_limit_range(max={"memory": "2Gi"}))})
    assert "its max becomes the default" in json.dumps(list_findings(history, "QOS803"))
