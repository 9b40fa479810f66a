"""Right-sizing keeps a request that the autoscaler of an operator's own workload depends on."""

import json

import pytest

from tests.builders import build_object

RESOURCES = {"requests": {"cpu": "100m", "memory": "100Mi"}}
CPU_AND_MEMORY = {"cpu", "memory"}
MEMORY_TARGET = {"name": "memory", "target": {"type": "Utilization", "averageUtilization": 80}}
MEMORY_VALUE = {"name": "memory", "target": {"type": "AverageValue", "averageValue": "1Gi"}}


def build_hpa(*sources):
    return {"maxReplicas": 5, "metrics": [{"type": "Resource", "resource": i} for i in sources]}


def build_collector(**spec):
    spec = {"resources": RESOURCES, **spec}
    obj = build_object(
        "OpenTelemetryCollector", "web", "shop", "opentelemetry.io/v1beta1", spec=spec
    )
    return obj, "web-collector-7d9c5b6f4-x2k4p otc-container"


def build_argocd(component, autoscale):
    spec = {"server": {"autoscale": autoscale}}
    spec[component] = {**spec.get(component, {}), "resources": RESOURCES}
    name = "server" if component == "server" else "repo-server"
    obj = build_object("ArgoCD", "web", "shop", "argoproj.io/v1beta1", spec=spec)
    return obj, f"web-{name}-7d9c5b6f4-x2k4p argocd-{name}"


def build_envoy(**provider):
    provider["envoyDeployment"] = {"name": "web", "container": {"resources": RESOURCES}}
    spec = {"provider": {"type": "Kubernetes", "kubernetes": provider}}
    obj = build_object("EnvoyProxy", "web", "shop", "gateway.envoyproxy.io/v1alpha1", spec=spec)
    return obj, "web-7d9c5b6f4-x2k4p envoy"


def build_victoria(**settings):
    spec = {"vminsert": {"resources": RESOURCES, **settings}}
    version = "operator.victoriametrics.com/v1beta1"
    obj = build_object("VMCluster", "web", "shop", version, spec=spec)
    return obj, "vminsert-web-7d9c5b6f4-x2k4p vminsert"


CASES = {
    "collector": (build_collector(), CPU_AND_MEMORY),
    "collector with the default target": (
        build_collector(autoscaler={"maxReplicas": 5}),
        {"memory"},
    ),
    "collector with a memory target": (
        build_collector(autoscaler={"maxReplicas": 5, "targetMemoryUtilization": 80}),
        {"cpu"},
    ),
    "collector with a variable": (
        build_collector(autoscaler={"maxReplicas": "${MAX}", "targetCPUUtilization": "${CPU}"}),
        {"memory"},
    ),
    "Argo CD server": (build_argocd("server", {"enabled": True}), {"memory"}),
    "Argo CD server, disabled": (build_argocd("server", {"enabled": False}), CPU_AND_MEMORY),
    "Argo CD repo server": (build_argocd("repo", {"enabled": True}), CPU_AND_MEMORY),
    "Envoy": (build_envoy(), CPU_AND_MEMORY),
    "Envoy with a memory target": (build_envoy(envoyHpa=build_hpa(MEMORY_TARGET)), {"cpu"}),
    "VictoriaMetrics": (build_victoria(), CPU_AND_MEMORY),
    "VictoriaMetrics with the default metric": (build_victoria(hpa=build_hpa()), {"memory"}),
    "VictoriaMetrics with an absolute target": (
        build_victoria(hpa=build_hpa(MEMORY_VALUE)),
        CPU_AND_MEMORY,
    ),
}


@pytest.mark.parametrize(("workload", "raised"), CASES.values(), ids=CASES)
def test_only_requests_without_a_utilization_target_are_raised(
    repository, qoslint, workload, raised
):
    obj, container = workload
    usage = f"NAMESPACE POD NAME CPU(cores) MEMORY(bytes)\nshop {container} 300m 400Mi\n"
    repository.write({"web.yaml": json.dumps(obj, indent=1), "top.txt": usage})

    result = qoslint("check", "--usage=top.txt", "--fix", "--unsafe-fixes")

    text = (repository.root / "web.yaml").read_text()
    amounts = RESOURCES["requests"]
    assert {name for name in amounts if f'"{amounts[name]}"' not in text} == raised
    assert ("Held back" in result.stderr) is (raised != CPU_AND_MEMORY)
