"""Sidecar injection end to end: locations, facts and messages."""

import pytest

from qoslint.core.results.findings import Severity
from qoslint.core.schema import validate_json

POD = """\
apiVersion: v1
kind: Pod
metadata:
  name: app
  labels: {sidecar.istio.io/inject: "true"}
spec:
  initContainers:
    - {name: migrate, image: i}
  containers:
    - {name: app, image: i}
"""
LIMIT_RANGE = """\
apiVersion: v1
kind: LimitRange
metadata: {name: defaults}
spec: {limits: [{type: Container, default: {cpu: 100m, memory: 64Mi}}]}
"""
NODE = "nodes: [{name: n16, capacity: {memory: 16Gi}}]\n"


@pytest.mark.parametrize("name", ["istio", "istio-native", "linkerd", "vault-agent", "dapr"])
def test_injected_pod_facts_match_schema(name, repository):
    annotations = (
        "{linkerd.io/inject: enabled, dapr.io/enabled: 'true', "
        "vault.hashicorp.com/agent-inject: 'true'}"
    )
    pod = POD.replace("spec:", f"  annotations: {annotations}\nspec:", 1)
    config = f"injectors: [{name}]\n{NODE}"
    repository.write({".qoslint.yaml": config, "a.yaml": pod, "b.yaml": LIMIT_RANGE})
    facts = repository.facts()
    assert list(validate_json(facts, "facts")) == []
    (pod,) = facts["clusters"][0]["pods"]
    added = {step["container"] for step in pod["trace"] if step["by"] == name}
    assert added
    assert added < {container["name"] for container in pod["containers"]}


def test_reports_defaults_at_manifest_container(repository):
    """Two containers are injected before the manifest's init container."""
    config = f"rules: {{select: [QOS205]}}\ninjectors: [istio-native]\n{NODE}"
    guaranteed = ", ".join(
        f"sidecar.istio.io/proxy{key}: {value}"
        for key, value in (
            ("CPU", "1"),
            ("CPULimit", "1"),
            ("Memory", "1Gi"),
            ("MemoryLimit", "1Gi"),
        )
    ).replace(": 1,", ": '1',")
    pod = POD.replace("spec:", f"  annotations: {{{guaranteed}}}\nspec:", 1)
    repository.write({".qoslint.yaml": config, "a.yaml": pod, "b.yaml": LIMIT_RANGE})
    (finding,) = repository.check().findings
    assert finding.location.span.start.line == 9
    assert finding.field == "spec.initContainers[0].resources"
    assert finding.message == (
        "Pod default/app is Guaranteed instead of Burstable: LimitRange default/defaults sets "
        "default requests.cpu 100m, requests.memory 64Mi, limits.cpu 100m and limits.memory "
        "64Mi, among others."
    )


def test_reports_manifest_init_container_despite_injection(repository):
    manifest = POD.replace(
        "{name: app, image: i}", "{name: app, image: i, resources: {limits: {cpu: 1, memory: 1Gi}}}"
    )
    config = "rules: {select: [QOS102, QOS105, QOS15]}\ninjectors: [istio-native]\n"
    repository.write({".qoslint.yaml": config, "a.yaml": manifest})
    (finding,) = repository.check().findings
    assert (finding.rule, finding.location.span.start.line) == ("QOS102", 8)
    assert finding.message.startswith(
        "Pod default/app is Burstable, not Guaranteed: init container 'migrate'"
    )


def test_attributes_injected_container_to_injector(repository):
    manifest = POD.replace("image: i}", "image: i, resources: {limits: {cpu: 1, memory: 1Gi}}}")
    config = "rules: {select: [QOS102, QOS105, QOS15]}\ninjectors: [istio]\n"
    repository.write({".qoslint.yaml": config, "a.yaml": manifest})
    (finding,) = repository.check().findings
    assert finding.rule == "QOS151"
    assert finding.message == (
        "Pod default/app is Burstable, not Guaranteed: istio injects containers "
        "'istio-init' and 'istio-proxy' with CPU request 100m below its limit 2 and memory request "
        "128Mi below its limit 1Gi."
    )
    assert finding.help == (
        "Set equal requests and limits, well above the measured peak, with these annotations: "
        "sidecar.istio.io/proxyCPU, "
        "sidecar.istio.io/proxyCPULimit, sidecar.istio.io/proxyMemory, "
        "sidecar.istio.io/proxyMemoryLimit."
    )


def test_namespace_injection_gives_one_finding(repository):
    namespace = (
        "apiVersion: v1\nkind: Namespace\nmetadata:\n  name: default\n"
        "  labels:\n    istio-injection: enabled\n"
    )
    pods = [
        POD.replace("name: app", f"name: app{n}", 1).replace("  labels", "  xlabels") for n in "ab"
    ]
    pods = ["".join(line for line in p.splitlines(True) if "xlabels" not in line) for p in pods]
    repository.write({"ns.yaml": namespace, "a.yaml": pods[0], "b.yaml": pods[1]})
    findings = [finding for finding in repository.check().findings if finding.rule == "QOS152"]
    assert [(finding.location.file, finding.location.span.start.line) for finding in findings] == [
        ("ns.yaml", 6)
    ]
    assert findings[0].objects == ("Pod default/appa", "Pod default/appb")


def test_reports_mutating_policy_at_its_definition(repository):
    policy = (
        "apiVersion: kyverno.io/v1\nkind: ClusterPolicy\nmetadata: {name: add}\nspec:\n  rules:\n"
        "  - name: r\n    match: {any: [{resources: {kinds: [Pod]}}]}\n"
        "    mutate: {patchStrategicMerge: {spec: {priorityClassName: '{{ tier }}'}}}\n"
    )
    pod = POD.replace('  labels: {sidecar.istio.io/inject: "true"}\n', "")
    repository.write({"p.yaml": policy, "a.yaml": pod})
    (finding,) = [finding for finding in repository.check().findings if finding.rule == "QOS152"]
    assert (finding.location.file, finding.location.span.start.line) == ("p.yaml", 8)
    assert finding.message == (
        "ClusterPolicy add may change Pod default/app, but qoslint cannot predict the result: "
        "its rule 'r' mutates pod resources, containers or priority. The pod can have any QoS "
        "class, and qoslint cannot tell whether the API server accepts it."
    )


@pytest.mark.parametrize(
    "metadata",
    ["5", "[]", "{labels: 1, annotations: [a]}", "{labels: {1: 2, sidecar.istio.io/inject: true}}"],
)
def test_malformed_metadata_crashes_no_check(metadata, repository):
    spec = "{containers: [1], hostNetwork: []}"
    pod = f"apiVersion: v1\nkind: Pod\nmetadata: {metadata}\nspec: {spec}\n"
    repository.write({".qoslint.yaml": "injectors: [istio, linkerd, dapr]\n", "a.yaml": pod})
    assert repository.check().failed_checks == ()


def test_field_index_excludes_injected_containers(repository):
    zero = "image: i, resources: {requests: {cpu: 0, memory: 0}, limits: {cpu: 1, memory: 1Gi}}}"
    equal = "image: i, resources: {limits: {cpu: 1, memory: 1Gi}}}"
    pod = POD.replace("migrate, image: i}", f"migrate, {zero}")
    pod = pod.replace("app, image: i}", f"app, {equal}")
    limits = "sidecar.istio.io/proxyCPULimit: '1', sidecar.istio.io/proxyMemoryLimit: 1Gi"
    pod = pod.replace("spec:", f"  annotations: {{{limits}}}\nspec:", 1)
    config = "rules: {select: [QOS102]}\ninjectors: [istio-native]\n"
    repository.write({".qoslint.yaml": config, "a.yaml": pod})
    (finding,) = repository.check().findings
    assert finding.field == "spec.initContainers[0].resources"


def test_violated_expectation_names_injected_container(repository):
    manifest = POD.replace("image: i}", "image: i, resources: {limits: {cpu: 1, memory: 1Gi}}}")
    manifest = manifest.replace(
        "  labels", "  annotations: {qoslint.dev/expect-qos: Guaranteed}\n  labels"
    )
    repository.write({".qoslint.yaml": "rules: {select: [QOS101]}\n", "a.yaml": manifest})
    (finding,) = repository.check().findings
    assert "depending on changes by Istio" in finding.message
    repository.write({".qoslint.yaml": "rules: {select: [QOS101]}\ninjectors: [istio]\n"})
    (finding,) = repository.check().findings
    assert "container 'istio-proxy' has CPU request 100m below its limit 2" in finding.message


def test_limit_policy_skips_injected_containers(repository):
    manifest = POD.replace("image: i}", "image: i, resources: {limits: {cpu: 1, memory: 1Gi}}}")
    rules = "{select: [QOS807], options: {QOS807: {cpu-limits: forbidden}}}"
    config = f"rules: {rules}\ninjectors: [istio]\n"
    repository.write({".qoslint.yaml": config, "a.yaml": manifest})
    assert [finding.field for finding in repository.check().findings] == [
        "spec.containers[0].resources.limits.cpu"
    ]


def test_injects_collector_without_resources(repository):
    pod = """\
apiVersion: v1
kind: Pod
metadata:
  name: app
  annotations: {sidecar.opentelemetry.io/inject: "true"}
spec:
  containers:
    - {name: app, image: i, resources: {limits: {cpu: 1, memory: 1Gi}}}
"""
    collector = """\
apiVersion: opentelemetry.io/v1beta1
kind: OpenTelemetryCollector
metadata:
  name: side
spec:
  mode: sidecar
"""
    config = f"injectors: [opentelemetry]\n{NODE}"
    repository.write({".qoslint.yaml": config, "a.yaml": pod, "b.yaml": collector})
    ((pod_facts,),) = (cluster["pods"] for cluster in repository.facts()["clusters"])
    assert pod_facts["qosClasses"] == ["Burstable"]


MESHED = """\
apiVersion: v1
kind: Pod
metadata:
  name: app
  labels: {sidecar.istio.io/inject: "true"}
  annotations: {%s}
spec:
  containers: [{name: app, image: i, resources: {limits: {cpu: 500m, memory: 1Gi}}}]
"""
CPU_MAXIMUM = LIMIT_RANGE.replace("default: {cpu: 100m, memory: 64Mi}", "max: {cpu: 1}")
CPU_QUOTA = "apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: a}\nspec: {hard: {%s}}\n"
ISTIO_OPERATOR = """\
apiVersion: install.istio.io/v1alpha1
kind: IstioOperator
metadata: {name: mesh, namespace: istio-system}
spec: {values: {global: {proxy: {resources: {limits: {cpu: %s}}}}}}
"""
OWN_PROFILE = """\
injectors:
  - name: istio
    selection: [{inject: true, labels: [sidecar.istio.io/inject=true]}]
    containers: [{name: istio-proxy, in: containers, resources: {limits: {cpu: %s}}}]
"""


def list_injection_errors(repository, files):
    defaults = {".qoslint.yaml": "injectors: [istio]", "a.yaml": MESHED % "", "b.yaml": CPU_MAXIMUM}
    findings = repository.write(defaults | files).check().findings
    return [item for item in findings if (item.rule, item.severity) == ("QOS154", Severity.ERROR)]


@pytest.mark.parametrize(
    ("files", "default"),
    [
        ({}, "Istio injects: limits.cpu 2"),
        ({"b.yaml": CPU_MAXIMUM.replace("Container", "Pod")}, "Istio injects: limits.cpu 2"),
        ({"b.yaml": CPU_QUOTA % "requests.cpu: 550m"}, "Istio injects: requests.cpu 100m"),
        (
            {
                ".qoslint.yaml": "injectors: [linkerd]",
                "a.yaml": MESHED % "linkerd.io/inject: enabled",
                "b.yaml": CPU_QUOTA % "requests.cpu: 8",
            },
            "Linkerd injects: no requests.cpu",
        ),
    ],
    ids=["container", "pod", "quota", "no value"],
)
def test_rejection_names_the_default_size_that_it_rests_on(repository, files, default):
    errors = list_injection_errors(repository, files)
    assert errors
    for error in errors:
        assert f"qoslint assumed the upstream default for what {default}." in error.help
        assert "profile under `injectors` in .qoslint.yaml" in error.help


@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("a.yaml", MESHED % "sidecar.istio.io/proxyCPULimit: '%s'"),
        ("mesh.yaml", ISTIO_OPERATOR),
        (".qoslint.yaml", OWN_PROFILE),
    ],
    ids=["annotation", "installation", "own profile"],
)
def test_stated_size_replaces_the_default(repository, file, text):
    assert list_injection_errors(repository, {file: text % 1}) == []
    errors = list_injection_errors(repository, {file: text % 3})
    assert errors
    assert not any("upstream default" in error.help for error in errors)
