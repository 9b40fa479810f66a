"""Doing what the help says gives the intended pod, and causes no other warning."""

import re
from typing import NamedTuple

import pytest

import qoslint
from qoslint.config.rules import load_pages
from qoslint.core.results.findings import Severity
from qoslint.project.plugin_loader import load_builtin_plugins
from tests.scenarios.checks.builders import (
    AUTOSCALER,
    EQUAL,
    MEMORY,
    TARGET,
    app,
    beside,
    container,
    web_deployment,
)


def limit_range(fields, kind="Container", name="a"):
    return beside("LimitRange", f"{{limits: [{{type: {kind}, {fields}}}]}}", name=name)


def vertical_autoscaler(policy=""):
    policies = f"{{containerPolicies: [{{containerName: app, {policy}}}]}}"
    spec = f"{{targetRef: {TARGET}, resourcePolicy: {policies}}}"
    return beside("VerticalPodAutoscaler", spec, "autoscaling.k8s.io/v1")


def spark_application(memory):
    spec = f"{{type: Scala, driver: {{cores: 1, memory: {memory}}}, executor: {{memory: 1g}}}}"
    return beside("SparkApplication", spec, "sparkoperator.k8s.io/v1beta2")


def above_other_workload(resources, metadata=""):
    """Return a workload of high priority, beside a Guaranteed one of default priority."""
    return (
        app(resources, spec="priorityClassName: high", metadata=metadata)
        + "---\n{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, "
        + "value: 1000}\n---"
        + app(EQUAL, name="batch")
    )


def snapshot(measurement):
    return (
        "{snapshotVersion: 1, date: '2026-03-02', kubernetes: '1.36', "
        f"usage: {{shop/Deployment/web/app: {measurement}}}}}"
    )


MEMORY_AUTOSCALER = beside(
    "HorizontalPodAutoscaler",
    f"{{scaleTargetRef: {TARGET}, maxReplicas: 4, metrics: ["
    "{type: Resource, resource: {name: memory, target: {averageUtilization: 75}}}, "
    "{type: Resource, resource: {name: cpu, target: {averageValue: 1}}}]}",
    "autoscaling/v2",
)
STEADY_USAGE = "usage: {shop/Deployment/web: {memory: {min: 940Mi, max: 950Mi}}}"
WIDE = "{requests: {memory: 100Mi}, limits: {memory: 1000Mi}}"
RAISING_AUTOSCALER = vertical_autoscaler("minAllowed: {memory: 1Gi}")
LIMIT_QUOTA = beside("ResourceQuota", "{hard: {limits.memory: 6Gi}}")
SHARED_HEAP = app("{limits: {memory: 2Gi}}", "envFrom: [{configMapRef: {name: a}}],") + beside(
    "ConfigMap", "{JAVA_OPTS: -Xmx3g}"
).replace("spec", "data")
LARGE_VOLUME = app(
    "{requests: {memory: 1Gi, ephemeral-storage: 1Gi}, limits: {ephemeral-storage: 2Gi}}",
    "volumeMounts: [{name: spool, mountPath: /spool}],",
    spec="volumes: [{name: spool, emptyDir: {sizeLimit: 20Gi}}]",
)
ZERO_STORAGE = app("{requests: {memory: 1Gi}, limits: {ephemeral-storage: 0Mi}}")
MESHED = "annotations: {linkerd.io/inject: enabled}"
NODES = 'nodes: [{name: small, capacity: {cpu: "4", memory: 16Gi}}]'
PROXY = "config.linkerd.io/proxy"
PROXY_SIZES = (
    f"{PROXY}-cpu-request: 1m, {PROXY}-cpu-limit: 1m, "
    f"{PROXY}-memory-request: 32Mi, {PROXY}-memory-limit: 32Mi"
)
GUARANTEED = "Guaranteed app 1/1 1Gi/1Gi"
SMALL = "{requests: {cpu: 100m, memory: 256Mi}, limits: {cpu: 200m, memory: 512Mi}}"
PROXY_RESOURCES = "{requests: {memory: 32Mi}, limits: {memory: 64Mi}}"
SECOND_DEFAULT = limit_range("default: {memory: 2Gi}", name="b")
SPARK_PODS = (
    "Burstable spark-kubernetes-driver 1/0 {0}/{0}, "
    "Burstable spark-kubernetes-executor 1/0 1408Mi/1408Mi"
)
RECOMMENDATION = """
strategy: {name: simple}
scans:
  - object: {namespace: shop, kind: Deployment, name: web, container: app}
    recommended: {requests: {memory: {value: 734003200}}}
"""


class Case(NamedTuple):
    rule: str
    manifest: str
    advice: str
    """A pattern for the help. The edit can refer to its groups."""
    edit: tuple[str, str]
    pod: str
    """For each pod, its class, and each container with its CPU and memory as request/limit."""
    config: str = "{}"
    usage: str = ""
    """A snapshot or a usage file."""


CASES = [
    Case(
        "QOS101",
        app("{requests: {cpu: 1}}", metadata="annotations: {qoslint.dev/expect-qos: Guaranteed}"),
        "CPU and memory limits, and raise its requests to them",
        ("{cpu: 1}", "{cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi}"),
        GUARANTEED,
    ),
    Case(
        "QOS102",
        app(EQUAL, spec=f"initContainers: [{container('init')}]"),
        "requests of each container to its limits, and set a missing limit",
        ("resources: {}", f"resources: {EQUAL}"),
        "Guaranteed init 1/1 1Gi/1Gi app 1/1 1Gi/1Gi",
    ),
    Case(
        "QOS103",
        web_deployment(container("proxy"), container("web")),
        "Give each container a memory request",
        ("resources: {}", f"resources: {MEMORY}"),
        "Burstable proxy 0/0 1Gi/0 web 0/0 1Gi/0",
    ),
    Case(
        "QOS104",
        app("{limits: {nvidia.com/gpu: 1}}"),
        "CPU and memory requests",
        ("{limits", "{requests: {cpu: 1, memory: 1Gi}, limits"),
        "Burstable app 1/0 1Gi/0",
    ),
    Case(
        "QOS106",
        app("{requests: {cpu: 0}, limits: {cpu: 1, memory: 1Gi}}"),
        "Remove the requests and limits that are 0",
        ("cpu: 0", ""),
        GUARANTEED,
    ),
    Case(
        "QOS107",
        app(EQUAL, spec="resources: {}"),
        "remove `spec.resources` if it is empty",
        ("resources: {}", ""),
        GUARANTEED,
    ),
    Case(
        "QOS110",
        app("{}") + limit_range("max: {cpu: 1, memory: 1Gi}"),
        "Set requests and limits in the manifest",
        ("resources: {}", "resources: {limits: {cpu: 500m, memory: 64Mi}}"),
        "Guaranteed app 500m/500m 64Mi/64Mi",
    ),
    Case(
        "QOS111",
        web_deployment(container("proxy", MEMORY), container("web"), container("logs")),
        "Give each container a memory request",
        ("resources: {}", f"resources: {MEMORY}"),
        "Burstable proxy 0/0 1Gi/0 web 0/0 1Gi/0 logs 0/0 1Gi/0",
    ),
    Case(
        "QOS151",
        app(EQUAL, metadata=MESHED),
        f"Set equal requests and limits, .* with these annotations: ({PROXY}-[a-z-]+(, |.$)){{4}}",
        ("inject: enabled", f"inject: enabled, {PROXY_SIZES}"),
        "Guaranteed linkerd-init 1m/1m 32Mi/32Mi linkerd-proxy 1m/1m 32Mi/32Mi app 1/1 1Gi/1Gi",
        "injectors: [linkerd]",
    ),
    Case(
        "QOS153",
        app(EQUAL, metadata=MESHED.replace("}", f", {PROXY_SIZES.rpartition(',')[0]}}}")),
        r"Add the missing annotations: (\S+)\.$",
        ("inject: enabled", r"inject: enabled, \1: 32Mi"),
        "Guaranteed linkerd-init 1m/1m 32Mi/32Mi linkerd-proxy 1m/1m 32Mi/32Mi app 1/1 1Gi/1Gi",
        "injectors: [linkerd]",
    ),
    Case(
        "QOS154",
        app(MEMORY, metadata=MESHED) + beside("ResourceQuota", "{hard: {requests.memory: 9Gi}}"),
        "for the injected container, using pod annotations",
        ("inject: enabled", f"inject: enabled, {PROXY}-memory-request: 32Mi"),
        "Burstable linkerd-init 0/0 32Mi/0 linkerd-proxy 0/0 32Mi/0 app 0/0 1Gi/0",
        "injectors: [linkerd]",
    ),
    Case(
        "QOS201",
        app("{requests: {cpu: 2}, limits: {cpu: 1, memory: 1Gi}}"),
        "Lower the request",
        ("cpu: 2", "cpu: 1"),
        GUARANTEED,
    ),
    Case(
        "QOS201",
        app("{requests: {cpu: 1}, limits: {cpu: null, memory: 1Gi}}"),
        "null or empty limit is stored as 0. For no limit, omit its key",
        ("cpu: null, ", ""),
        "Burstable app 1/0 1Gi/1Gi",
    ),
    Case(
        "QOS202",
        app(MEMORY) + limit_range("default: {memory: 64Mi}"),
        r"Set limits\.(\w+) to at least (\w+)",
        ("{requests", r"{limits: {\1: \2}, requests"),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS203",
        app("{limits: {memory: 2Gi}}") + limit_range("max: {memory: 1Gi}"),
        "within the allowed range",
        ("2Gi", "1Gi"),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS204",
        app("{}") + limit_range("default: {memory: 1Gi}") + SECOND_DEFAULT,
        "Keep a namespace's defaults in one LimitRange",
        (SECOND_DEFAULT, ""),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS204",
        app("{}")
        + limit_range("min: {memory: 1Gi}")
        + limit_range("default: {memory: 64Mi}", name="b"),
        "within the bounds of all its LimitRanges",
        ("64Mi", "1Gi"),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS205",
        app("{}") + limit_range("default: {memory: 64Mi}"),
        "Set requests and limits explicitly",
        (
            "resources: {}",
            "resources: {requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 1, memory: 1Gi}}",
        ),
        GUARANTEED,
    ),
    Case(
        "QOS206",
        app("{}") + limit_range("max: {memory: 8Gi}"),
        r"Set `(\w+)` and `(\w+)` explicitly",
        ("max:", r"\1: {memory: 2Gi}, \2: {memory: 1Gi}, max:"),
        "Burstable app 0/0 1Gi/2Gi",
    ),
    Case(
        "QOS207",
        app("{limits: {memory: 2Gi}}") + limit_range("max: {memory: 1Gi}", "Pod"),
        "Adjust the pod's memory: .* limits total (2Gi)",
        ("2Gi", "1Gi"),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS210",
        app("{limits: {memory: 2Gi}}", spec="resources: {limits: {memory: 1Gi}}"),
        "Set container requests and limits that fit the pod's",
        ("2Gi", "1Gi"),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS212",
        app("{limits: {hugepages-2Mi: 3Mi}}"),
        "in whole pages, together with a memory request or limit",
        ("3Mi", "4Mi, memory: 1Gi"),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS213",
        app("{requests: {memroy: 1Gi}}"),
        r"Did you mean '(\w+)'",
        ("memroy", r"\1"),
        "Burstable app 0/0 1Gi/0",
    ),
    Case(
        "QOS214",
        app("{}") + limit_range("default: {memory: 2Gi}, max: {memory: 1Gi}"),
        "Correct the field that the error names",
        ("2Gi", "1Gi"),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS307",
        app(SMALL, spec="priorityClassName: system-cluster-critical").replace(
            "shop", "kube-system"
        ),
        "raise the CPU and memory requests of every container to its limits",
        ("cpu: 100m, memory: 256Mi", "cpu: 200m, memory: 512Mi"),
        "Guaranteed app 200m/200m 512Mi/512Mi",
        NODES,
    ),
    Case(
        "QOS401",
        above_other_workload(SMALL, "annotations: {qoslint.dev/expect-outlives: name=batch}"),
        "Raise its requests to its limits",
        ("cpu: 100m, memory: 256Mi", "cpu: 200m, memory: 512Mi"),
        f"{GUARANTEED}, Guaranteed app 200m/200m 512Mi/512Mi",
        NODES,
    ),
    Case(
        "QOS402",
        above_other_workload(SMALL),
        "Raise the memory request to the limit",
        ("256Mi", "512Mi"),
        f"{GUARANTEED}, Burstable app 100m/200m 512Mi/512Mi",
        NODES,
    ),
    Case(
        "QOS412",
        app(SMALL),
        r"Set the memory request to (\w+) and limit to (\w+)\.",
        ("256Mi(.*)512Mi", r"\1\\g<1>\2"),
        "Burstable app 100m/200m 528Mi/592Mi",
        usage=snapshot("{memory: 450Mi}"),
    ),
    Case(
        "QOS414",
        app(SMALL),
        r"Set the CPU request to (\w+) and limit to (\w+)\.",
        ("100m(.*)200m", r"\1\\g<1>\2"),
        "Burstable app 220m/250m 256Mi/512Mi",
        usage=snapshot("{cpu: 190m}"),
    ),
    Case(
        "QOS501",
        web_deployment(
            container("web", "{limits: {memory: 4Gi}}"), container("envoy", PROXY_RESOURCES)
        ),
        r"an init container with `(restartPolicy: Always)`",
        (r", ({name: envoy, )(.*)\]", r"]\n      initContainers: [\\1\1, \\2]"),
        "Burstable envoy 0/0 32Mi/64Mi web 0/0 4Gi/4Gi",
        NODES,
    ),
    Case(
        "QOS503",
        app("{requests: {memory: 1Gi}, limits: {memory: 64Gi}}"),
        "Lower the memory limit",
        ("64Gi", "8Gi"),
        "Burstable app 0/0 1Gi/8Gi",
        NODES,
    ),
    Case(
        "QOS504",
        app("{limits: {cpu: 1, memory: 768Mi}}", "args: [-Xmx769m],"),
        "raise the memory request and limit",
        ("768Mi", "2Gi"),
        "Guaranteed app 1/1 2Gi/2Gi",
    ),
    Case(
        "QOS505",
        app(
            MEMORY,
            "volumeMounts: [{name: cache, mountPath: /cache}],",
            spec="volumes: [{name: cache, emptyDir: {medium: Memory}}]",
        ),
        "that writes to the volume a memory limit .*, and set the volume's `sizeLimit` well below",
        ("requests(.*)Memory", r"limits\\1Memory, sizeLimit: 64Mi"),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS507",
        app("{limits: {memory: 4Mi}}"),
        r"`4Mi` instead of `(\w+)`",
        ("4Mi", r"\1"),
        "Burstable app 0/0 4Gi/4Gi",
    ),
    Case(
        "QOS508",
        app(EQUAL),
        r"Set the memory request and limit to (\w+)\.",
        ("1Gi", r"\1"),
        "Guaranteed app 1/1 1408Mi/1408Mi",
        usage=snapshot("{memory: 1000Mi}"),
    ),
    Case(
        "QOS509",
        app(SMALL),
        r"Set the memory limit to (\w+)\.",
        ("512Mi", r"\1"),
        "Burstable app 100m/200m 256Mi/1Gi",
        usage=snapshot("{memory: 200Mi, oomKilled: '2026-03-01', oomLimit: 512Mi}"),
    ),
    Case(
        "QOS510",
        app(SMALL),
        r"Set the memory request and limit to (\w+)\.",
        ("(256|512)Mi", r"\1"),
        "Burstable app 100m/200m 704Mi/704Mi",
        usage=RECOMMENDATION,
    ),
    Case(
        "QOS608",
        app("{limits: {cpu: 1500m, memory: 1Gi}}"),
        "Raise .* to a whole number of cores",
        ("1500m", "2"),
        "Guaranteed app 2/2 1Gi/1Gi",
        NODES.replace(
            "}}", "}, kubelet: {cpuManagerPolicy: static, kubeReserved: {cpu: '1', memory: 1Gi}}}"
        ),
    ),
    Case(
        "QOS701",
        app("{limits: {memory: 512m}}"),
        r"Did you mean (\w+)",
        ("512m", r"\1"),
        "Burstable app 0/0 512Mi/512Mi",
    ),
    Case(
        "QOS702",
        app("{limits: {memory: 1GiB}}"),
        r"Did you mean (\w+)",
        ("1GiB", r"\1"),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS703",
        app("{requests: {memory: 1G}, limits: {cpu: 1, memory: 1Gi}}"),
        "Use the same suffix",
        ("1G}", "1Gi}"),
        GUARANTEED,
    ),
    Case(
        "QOS704",
        app("{requests: {memory: 1.1Gi}}"),
        r"Round it up to (\w+)",
        ("1.1Gi", r"\1"),
        "Burstable app 0/0 1127Mi/0",
    ),
    Case(
        "QOS705",
        app("{requests: {cpu: 1500, memory: 1Gi}}"),
        r"Did you mean (\w+)",
        ("1500", r"\1"),
        "Burstable app 1500m/0 1Gi/0",
    ),
    Case(
        "QOS706",
        "{apiVersion: v1, kind: Pod, metadata: {name: web}, "
        f"spec: {{containers: [{container('app', MEMORY)}]}}, status: {{qosClass: Guaranteed}}}}",
        "Remove `status`, and set requests and limits",
        (MEMORY + "}]}, status: {qosClass: Guaranteed}", EQUAL + "}]}"),
        GUARANTEED,
    ),
    Case(
        "QOS707",
        spark_application("512Mi"),
        r"Use (\w+)\.$",
        ("512Mi", r"\1"),
        SPARK_PODS.format("896Mi"),
    ),
    Case(
        "QOS707",
        spark_application("1.5Gi"),
        r"Use (\w+)\.$",
        ("1.5Gi", r"\1"),
        SPARK_PODS.format("1920Mi"),
    ),
    Case(
        "QOS708",
        app("{requests: {cpu: 100Mi, memory: 1Gi}}"),
        r"millicores such as `(\w+)`",
        ("100Mi", r"\1"),
        "Burstable app 100m/0 1Gi/0",
    ),
    Case(
        "QOS714",
        app("{requests: {cpu: 100n, memory: 1Gi}}"),
        r"Did you mean (\w+)",
        ("100n", r"\1"),
        "Burstable app 100m/0 1Gi/0",
    ),
    Case(
        "QOS709",
        app("{requests: {memory: 1Mi}, limits: {memory: 1Gi}}"),
        "Correct the unit of the request",
        ("1Mi", "1Gi"),
        "Burstable app 0/0 1Gi/1Gi",
    ),
    Case(
        "QOS710",
        app("{request: {memory: 1Gi}}"),
        r"`(requests)`",
        ("request:", r"\1:"),
        "Burstable app 0/0 1Gi/0",
    ),
    Case(
        "QOS801",
        app("{requests: {memory: 64Gi}}"),
        "Lower the pod's requests",
        ("64Gi", "8Gi"),
        "Burstable app 0/0 8Gi/0",
        NODES,
    ),
    Case(
        "QOS802",
        app("{}") + beside("ResourceQuota", "{hard: {requests.cpu: 9, limits.cpu: 9}}"),
        "Set each listed field .* Also give each container a memory request",
        ("resources: {}", "resources: {requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 2}}"),
        "Burstable app 1/2 1Gi/0",
    ),
    Case(
        "QOS803",
        app(MEMORY, replicas=9) + beside("ResourceQuota", "{hard: {requests.memory: 4Gi}}"),
        r"Raise the quota or reduce requests.memory: 9 x 1Gi",
        ("4Gi", "16Gi"),
        "Burstable app 0/0 1Gi/0",
    ),
    Case(
        "QOS804",
        app("{}")
        + limit_range("defaultRequest: {memory: 1Gi}")
        + beside("ResourceQuota", "{hard: {pods: 9}, scopes: [NotBestEffort]}"),
        "Set resources .* in the pod template",
        ("resources: {}", f"resources: {MEMORY}"),
        "Burstable app 0/0 1Gi/0",
    ),
    Case(
        "QOS806",
        app(EQUAL) + vertical_autoscaler("controlledValues: RequestsOnly"),
        r"Use `controlledValues: (\w+)`",
        ("RequestsOnly", r"\1"),
        GUARANTEED,
    ),
    Case(
        "QOS806",
        app("{}") + vertical_autoscaler(),
        "Set CPU and memory requests in the pod template",
        ("resources: {}", "resources: {requests: {cpu: 1, memory: 1Gi}}"),
        "Burstable app 1/0 1Gi/0",
    ),
    Case(
        "QOS810",
        web_deployment(container("web", MEMORY), container("proxy", MEMORY)) + AUTOSCALER,
        r"Set requests\.(\w+) on each container",
        ("{memory", r"{\1: 1, memory"),
        "Burstable web 1/0 1Gi/0 proxy 1/0 1Gi/0",
    ),
    Case(
        "QOS810",
        app("{requests: {cpu: 1, memory: 1Gi}}", metadata=MESHED) + AUTOSCALER,
        r"'linkerd-proxy' in the pod annotation `(\S+)`",
        ("inject: enabled", r"inject: enabled, \1: 10m"),
        "Burstable linkerd-init 10m/0 0/0 linkerd-proxy 10m/0 0/0 app 1/0 1Gi/0",
        "injectors: [linkerd]",
    ),
    Case(
        "QOS810",
        app("{}") + MEMORY_AUTOSCALER.replace("averageValue: 1", "averageUtilization: 70"),
        r"Set requests\.(\w+) on each container. Set requests\.(\w+) on",
        ("resources: {}", r"resources: {requests: {\1: 1Gi, \2: 1}}"),
        "Burstable app 1/0 1Gi/0",
    ),
    Case(
        "QOS405",
        LARGE_VOLUME,
        r"Raise limits.ephemeral-storage above (\d+)Gi",
        ("storage: 2Gi", r"storage: \1.5Gi"),
        "Burstable app 0/0 1Gi/0",
    ),
    Case(
        "QOS405",
        LARGE_VOLUME,
        r"lower sizeLimit below 2Gi",
        ("20Gi", "1Gi"),
        "Burstable app 0/0 1Gi/0",
    ),
    Case(
        "QOS416",
        ZERO_STORAGE,
        "Remove each ephemeral-storage limit of 0",
        ("ephemeral-storage: 0Mi", ""),
        "Burstable app 0/0 1Gi/0",
    ),
    Case(
        "QOS416",
        ZERO_STORAGE,
        "give every container a request, and a limit",
        (r"(}, limits.*)0Mi", ", ephemeral-storage: 1Gi}, limits: {ephemeral-storage: 2Gi"),
        "Burstable app 0/0 1Gi/0",
    ),
    Case(
        "QOS416",
        web_deployment(
            container("app", "{requests: {memory: 1Gi, ephemeral-storage: 10Gi}}"),
            container("proxy", "{limits: {memory: 64Mi, ephemeral-storage: 50Mi}}"),
        ),
        r"set limits\.(\S+) for container 'app' \(which requests (\d+)Gi\)\.",
        ("10Gi}", r"10Gi}, limits: {\1: \2.5Gi}"),
        "Burstable app 0/0 1Gi/0 proxy 0/0 64Mi/64Mi",
    ),
    Case(
        "QOS504",
        SHARED_HEAP,
        "Lower the heap to at most 75%",
        ("-Xmx3g", "-Xmx1536m"),
        "Burstable app 0/0 2Gi/2Gi",
    ),
    Case(
        "QOS803",
        app(WIDE, replicas=4) + vertical_autoscaler("minAllowed: {memory: 200Mi}") + LIMIT_QUOTA,
        r"4 x 2000Mi .* set `(controlledValues: \w+)`",
        ("minAllowed", r"\1, minAllowed"),
        "Burstable app 0/0 100Mi/1000Mi",
    ),
    Case(
        "QOS812",
        app("{limits: {memory: 1152Mi}, requests: {memory: 1Gi}}") + MEMORY_AUTOSCALER,
        r"raise the memory request and limit of 'app' to (\w+)",
        ("1152Mi}, requests: {memory: 1Gi", r"\1}, requests: {memory: \1"),
        "Burstable app 0/0 1792Mi/1792Mi",
        usage=STEADY_USAGE,
    ),
    Case(
        "QOS812",
        app(MEMORY) + MEMORY_AUTOSCALER,
        r"raise the target to (123)%",
        ("75", r"\1"),
        "Burstable app 0/0 1Gi/0",
        usage=STEADY_USAGE,
    ),
    Case(
        "QOS812",
        app(MEMORY) + MEMORY_AUTOSCALER,
        "drop the memory metric",
        ("{type: Resource, resource: {name: memory, target: {averageUtilization: 75}}}, ", ""),
        "Burstable app 0/0 1Gi/0",
        usage=STEADY_USAGE,
    ),
    Case(
        "QOS813",
        app(WIDE) + RAISING_AUTOSCALER + LIMIT_QUOTA,
        r"set `(controlledValues: \w+)`",
        ("minAllowed", r"\1, minAllowed"),
        "Burstable app 0/0 100Mi/1000Mi",
    ),
    Case(
        "QOS813",
        app(WIDE) + RAISING_AUTOSCALER + limit_range("max: {memory: 4Gi}"),
        "keeps the limit at 10 times the request.* Lower that ratio",
        ("100Mi", "500Mi"),
        "Burstable app 0/0 500Mi/1000Mi",
    ),
    Case(
        "QOS813",
        app(MEMORY) + vertical_autoscaler("minAllowed: {memory: 64Gi}"),
        "Lower minAllowed.memory",
        ("64Gi", "8Gi"),
        "Burstable app 0/0 1Gi/0",
        NODES,
    ),
]


FOLLOWED_SEPARATELY = {f"QOS{number:03}" for number in (9, 11, 217, 711, 712, 713, 815, 907)}
NOT_ABOUT_RESOURCES = {
    *(1, 2, 3, 4, 5, 6, 7, 8, 10),  # what a change does
    *(152, 211, 215, 216),  # what is known about the cluster
    *(301, 302, 303, 305, 306, 308, 310, 311, 313),  # priority
    *(409, 601, 602, 603, 604, 605, 606, 609),  # the kubelet's configuration
    814,  # the target of an autoscaler
    *(901, 902, 903, 904, 905, 911),  # qoslint's input
}
"""The default rules whose advice is not to edit a request or a limit."""


def check_and_describe(repository, **options):
    """Return the report and a description of each admitted pod."""
    project = qoslint.load(repository.root, **options)
    pods = []
    for cluster in project.state.clusters:
        for evaluated in (item for item in cluster.workloads if item.admitted):
            words = [evaluated.qos]
            for _, item in evaluated.effective.pod.containers_with_paths():
                requests, limits = item.resources.requests, item.resources.limits
                words.append(item.name)
                for name in ("cpu", "memory"):
                    words.append(f"{requests.get(name, 0)}/{limits.get(name, 0)}")
            pods.append(" ".join(words))
    return project.check().report, pods


def get_help(report, rule):
    finding = next(item for item in report.findings if item.rule == rule)
    return finding.help or next(item.help for item in report.rules if item.code == rule)


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.rule)
def test_advice_gives_the_intended_pod(repository, case):
    repository.write({"app.yaml": case.manifest, ".qoslint.yaml": case.config})
    options = {}
    if case.usage:
        repository.write({"measured.yaml": case.usage})
        path = str(repository.root / "measured.yaml")
        options = {"snapshot": path} if "snapshotVersion" in case.usage else {"usage": [path]}
    report, _ = check_and_describe(repository, **options)
    advice = re.search(case.advice, get_help(report, case.rule))
    assert advice, get_help(report, case.rule)
    old, new = case.edit
    pattern = old if "(" in old else re.escape(old)
    edited = re.sub(pattern, advice.expand(new), case.manifest, flags=re.DOTALL)
    report, pods = check_and_describe(repository.write({"app.yaml": edited}), **options)
    assert ", ".join(pods) == case.pod
    assert not [
        item.message
        for item in report.findings
        if item.rule == case.rule or item.severity > Severity.NOTE
    ]


OVERLAY = """
namespace: shop
resources: [app.yaml]
patches:
  - target: {name: web, namespace: shop}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/resources/requests, value: {memory: 900Mi}}
"""


@pytest.mark.slow
def test_patch_is_repaired_in_two_steps(repository):
    manifest = app("{requests: {cpu: 1, memory: 1Gi}, limits: {memory: 1Gi}}")
    repository.write({"app.yaml": manifest.replace(", namespace: shop", "")})
    report, _ = check_and_describe(repository.write({"kustomization.yaml": OVERLAY}))
    assert [item.rule for item in report.findings] == ["QOS712"]
    assert "In `target`, remove `namespace`" in report.findings[0].help

    overlay = OVERLAY.replace(", namespace: shop", "")
    report, _ = check_and_describe(repository.write({"kustomization.yaml": overlay}))
    [finding] = [item for item in report.findings if item.rule == "QOS713"]
    assert "drops requests.cpu 1 " in finding.message
    assert "Repeat the settings here" in finding.help

    overlay = overlay.replace("{memory", "{cpu: 1, memory")
    report, pods = check_and_describe(repository.write({"kustomization.yaml": overlay}))
    assert (report.findings, pods) == ((), ["Burstable app 1/0 900Mi/1Gi"])


def test_every_default_rule_about_resources_is_followed():
    default = {
        page.code
        for page in load_pages(load_builtin_plugins().rule_packs)
        if page.preset == "default"
    }
    followed = {case.rule for case in CASES} | FOLLOWED_SEPARATELY
    assert default - followed == {f"QOS{number:03}" for number in NOT_ABOUT_RESOURCES}


def test_advice_restores_a_limit_that_a_change_lowered(history):
    files = {
        "app.yaml": app("{limits: {memory: 2Gi}}"),
        "qoslint-snapshot.yaml": snapshot("{memory: 700Mi}"),
    }
    history.commit(files).commit({"app.yaml": app("{limits: {memory: 512Mi}}")})
    advice = re.search(
        r"(?s)QOS009.*Set the memory request and limit to (\w+)",
        history.run("check", "--since", "HEAD~1").stdout,
    )
    history.commit({"app.yaml": app(f"{{limits: {{memory: {advice[1]}}}}}")})
    assert history.status("check", "--since", "HEAD~2", "--fail-on", "warning") == 0
    assert check_and_describe(history.repository)[1] == ["Burstable app 0/0 912Mi/912Mi"]


def test_advice_for_a_lowered_limit_keeps_a_smaller_request(history):
    manifest = app("{requests: {memory: 256Mi}, limits: {memory: 2Gi}}")
    history.commit({"app.yaml": manifest, "qoslint-snapshot.yaml": snapshot("{memory: 700Mi}")})
    history.commit({"app.yaml": manifest.replace("2Gi", "512Mi")})
    output = history.run("check", "--since", "HEAD~1", "--select=QOS009").stdout
    assert "Set the memory limit to 912Mi or more." in output
    assert "from 2Gi to 512Mi" in " ".join(output.split())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rule", "values", "advice", "edit"),
    [
        (
            "QOS217",
            "app: {resources: {requests: {cpu: 2}, limits: {cpu: 1, memory: 1Gi}}}",
            "Lower the request",
            ("cpu: 2", "cpu: 1"),
        ),
        (
            "QOS711",
            f"ap: {{resources: {EQUAL}}}",
            r"did you mean `(\w+)\.resources`",
            ("ap:", r"\1:"),
        ),
        (
            "QOS907",
            "app: {resources: {requests: {cpu: 2}, limits: {cpu: 1, memory: 1Gi}}}",
            "Lower the request",
            ("cpu: 2", "cpu: 1"),
        ),
    ],
)
def test_advice_about_values_gives_the_intended_pod(repository, rule, values, advice, edit):
    chart = {
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/values.yaml": "app: {resources: {}}",
        "web/templates/app.yaml": app("{{ toJson .Values.app.resources }} "),
    }
    release = (
        "{chart: {spec: {chart: web, sourceRef: {kind: HelmRepository, name: a}}}, values: {%s}}"
    )
    files = {
        "QOS217": {"values.yaml": values},
        "QOS711": {**chart, "web/values-prod.yaml": values},
        "QOS907": {
            "app.yaml": beside("HelmRelease", release % values, "helm.toolkit.fluxcd.io/v2")
        },
    }[rule]
    report = repository.write(files).check()
    message = next(item.message for item in report.findings if item.rule == rule)
    match = re.search(advice, f"{message} {get_help(report, rule)}")
    edited = values.replace(edit[0], match.expand(edit[1]))
    for name in files:
        (repository.root / name).unlink()
    report, pods = check_and_describe(repository.write({**chart, "web/values-prod.yaml": edited}))
    assert pods[-1] == GUARANTEED  # after the pod with the default values
    assert all(item.severity is Severity.NOTE for item in report.findings)


@pytest.mark.slow
@pytest.mark.parametrize(("rule", "init"), [("QOS103", "{}"), ("QOS111", MEMORY)])
def test_helm_values_in_the_advice_size_every_container(repository, rule, init):
    template = web_deployment(
        container("reloader", "{{ toJson .Values.reloader.resources }}"),
        container("wiki", "{{ toJson .Values.resources }}"),
        spec=f"initContainers: [{container('init', init)}]",
    ).replace("}}}", "}} }")
    repository.write(
        {
            "Chart.yaml": "{apiVersion: v2, name: wiki, version: 1.0.0}",
            "templates/app.yaml": template,
            "values.yaml": "reloader: {resources: {}}\nresources: {}\n",
        }
    )
    keys = re.findall(r"`([\w.]*resources)", get_help(repository.check(), rule))
    assert keys == ["resources", "reloader.resources"]
    values = [key.replace(".", ": {") + f": {MEMORY}" + "}" * key.count(".") for key in keys]
    repository.write({"values.yaml": "\n".join(values)})
    report, (pod,) = check_and_describe(repository)
    assert pod.endswith("reloader 0/0 1Gi/0 wiki 0/0 1Gi/0")
    assert not report.findings


@pytest.mark.slow
@pytest.mark.parametrize("null", ["{limits: {cpu: null}}", "{limits: null}"])
def test_null_that_helm_ignores_works_in_the_values_of_the_release(repository, null):
    values = f"db: {{resources: {null}, unused: {{resources: {null}}}}}"
    defaults = "{requests: {cpu: 1, memory: 1Gi}, limits: {cpu: 2}}"
    repository.write(
        {
            "Chart.yaml": "{apiVersion: v2, name: a, version: 1.0.0, dependencies: [{name: db}]}",
            "values.yaml": values,
            "charts/db/Chart.yaml": "{apiVersion: v2, name: db, version: 1.0.0}",
            "charts/db/values.yaml": f"resources: {defaults}",
            "charts/db/templates/app.yaml": app("{{ toJson .Values.resources }} "),
        }
    )
    report, pods = check_and_describe(repository)
    (finding,) = report.findings
    assert pods == ["Burstable app 1/2 1Gi/0"]
    assert (finding.rule, finding.location.file) == ("QOS711", "values.yaml")
    assert "keeps the dependency's default" in finding.message
    assert "move the null to values that are passed to the release" in finding.help

    config = "charts: [{path: ., environments: {prod: {values: [release.yaml]}}}]"
    repository.write({"values.yaml": "{}", "release.yaml": values, ".qoslint.yaml": config})
    report, pods = check_and_describe(repository)
    assert (report.findings, pods) == ((), ["Burstable app 1/0 1Gi/0"])


PROTECTED = "expect: [{pods: {name: web}, protected: true}]"


@pytest.mark.parametrize(("limit", "is_raised"), [("8Gi", True), ("32Gi", False)])
def test_request_is_not_raised_beyond_the_nodes(history, limit, is_raised):
    manifest = app("{requests: {memory: 1Gi}, limits: {memory: LIMIT}}")
    history.commit({"app.yaml": manifest.replace("LIMIT", "1Gi"), ".qoslint.yaml": NODES})
    history.commit({"app.yaml": manifest.replace("LIMIT", limit)})
    change = history.run("check", "--since", "HEAD~1", "--select=QOS002").stdout
    report = history.repository.write({".qoslint.yaml": f"{NODES}\n{PROTECTED}"}).check()
    for text in (" ".join(change.split()), get_help(report, "QOS401")):
        assert (f"to its limit {limit}" in text) == is_raised
        assert (f"room for a memory request of {limit}" in text) != is_raised


@pytest.mark.parametrize(("key", "is_named"), [("requests.memory", True), ("pods", False)])
def test_advice_to_raise_a_request_names_the_quota_that_counts_it(repository, key, is_named):
    manifest = app(SMALL) + beside("ResourceQuota", f"{{hard: {{{key}: 400Mi}}}}")
    report = repository.write({"app.yaml": manifest, ".qoslint.yaml": PROTECTED}).check()
    assert ("fits ResourceQuota a" in get_help(report, "QOS401")) == is_named


def test_limit_above_the_maximum_is_not_advised(repository):
    repository.write({"app.yaml": app(MEMORY) + limit_range("max: {memory: 512Mi}")})
    advice = get_help(repository.check(), "QOS202")
    assert advice.startswith("Lower the request, or raise the LimitRange's `max` of 512Mi")


@pytest.mark.parametrize(
    ("rule", "resources"),
    [
        ("QOS701", "{requests: {memory: 512m}, limits: {memory: LIMIT}}"),
        ("QOS710", "{request: {memory: 512Mi}, limits: {memory: LIMIT}}"),
        ("QOS710", "{requests: {memory: 512Mi}, limit: {memory: LIMIT}}"),
    ],
)
@pytest.mark.parametrize(("limit", "is_fixed"), [("512Mi", True), ("256Mi", False)])
def test_fix_puts_no_request_above_its_limit(repository, rule, resources, limit, is_fixed):
    report = repository.write({"app.yaml": app(resources.replace("LIMIT", limit))}).check()
    (finding,) = (item for item in report.findings if item.rule == rule)
    assert bool(finding.edits) == is_fixed


@pytest.mark.parametrize(("namespace", "is_named"), [("", True), (", namespace: shop", False)])
def test_context_without_a_namespace_is_not_ignored_silently(repository, namespace, is_named):
    context = limit_range("default: {memory: 2Gi}").replace(", namespace: shop", namespace)
    repository.write({"apps/app.yaml": app(MEMORY), "platform/limits.yaml": context})
    report, _ = check_and_describe(repository, context=[str(repository.root / "platform")])
    messages = " ".join(notice.message for notice in report.notices)
    assert ("LimitRange a of --context applies to no checked workload" in messages) == is_named
