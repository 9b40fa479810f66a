"""Fixtures and helpers for the injection tests."""

from __future__ import annotations

import pytest

from qoslint.cluster.admission.pipeline import admit_workloads
from qoslint.cluster.mutation.injectors import load_injectors, parse_injector
from qoslint.cluster.spec import ClusterSpec

INJECTORS = load_injectors()
BURSTABLE_OR_GUARANTEED = ["Burstable", "Guaranteed"]
GUARANTEED_RESOURCES = "resources: {limits: {cpu: 1, memory: 1Gi}}"

ISTIO = {
    "cpu": ("sidecar.istio.io/proxyCPU", "sidecar.istio.io/proxyCPULimit"),
    "memory": ("sidecar.istio.io/proxyMemory", "sidecar.istio.io/proxyMemoryLimit"),
}
LINKERD = {
    name: (f"config.linkerd.io/proxy-{name}-request", f"config.linkerd.io/proxy-{name}-limit")
    for name in ("cpu", "memory")
}
VAULT = {
    name: (
        f"vault.hashicorp.com/agent-requests-{short}",
        f"vault.hashicorp.com/agent-limits-{short}",
    )
    for name, short in (("cpu", "cpu"), ("memory", "mem"))
}
DAPR = {
    name: (f"dapr.io/sidecar-{name}-request", f"dapr.io/sidecar-{name}-limit")
    for name in ("cpu", "memory")
}

# Per injector: the metadata field and entry that enable it, and its size annotations.
TRIGGERS = {
    "istio": ("labels", "sidecar.istio.io/inject: 'true'", ISTIO),
    "istio-native": ("labels", "sidecar.istio.io/inject: 'true'", ISTIO),
    "linkerd": ("annotations", "linkerd.io/inject: enabled", LINKERD),
    "vault-agent": ("annotations", "vault.hashicorp.com/agent-inject: 'true'", VAULT),
    "dapr": ("annotations", "dapr.io/enabled: 'true'", DAPR),
}
WITHOUT_INIT = {
    "istio": "sidecar.istio.io/interceptionMode: NONE",
    "istio-native": "sidecar.istio.io/interceptionMode: NONE",
    "vault-agent": "vault.hashicorp.com/agent-pre-populate: 'false'",
}


@pytest.fixture
def evaluate(repository):
    """Return a function that admits the only workload with the specified injectors."""

    def run(*injectors, complete=True):
        chosen = tuple(
            INJECTORS[injector] if isinstance(injector, str) else parse_injector(injector)
            for injector in injectors
        )
        spec = ClusterSpec(injectors=chosen, complete=complete)
        clusters, _ = repository.assemble(spec)
        (evaluated,) = (
            item for item in admit_workloads(clusters["default"]) if not item.workload.is_custom
        )
        return evaluated

    return run


@pytest.fixture
def write_pod(repository):
    """Return a function that writes a pod, Guaranteed by default."""

    def write(labels="", annotations="", spec="", namespace="shop", resources=GUARANTEED_RESOURCES):
        repository.write_documents(
            "pod.yaml",
            f"apiVersion: v1\nkind: Pod\nmetadata:\n  name: app\n  namespace: {namespace}\n"
            f"  labels: {{{labels}}}\n  annotations: {{{annotations}}}\n"
            f"spec:\n  {spec or 'restartPolicy: Always'}\n"
            f"  containers:\n  - {{name: app, image: i, {resources}}}\n",
        )

    return write


@pytest.fixture
def write_namespace(repository):
    def write(labels="", annotations=""):
        repository.write_documents(
            "namespace.yaml",
            "apiVersion: v1\nkind: Namespace\n"
            f"metadata: {{name: shop, labels: {{{labels}}}, annotations: {{{annotations}}}}}\n",
        )

    return write


def list_classes(evaluated):
    return list(map(str, evaluated.effective.possible_classes))


def list_containers(evaluated):
    pod = evaluated.effective.pod
    return [(str(container.type), container.name) for _, container in pod.containers_with_paths()]


def enable_injector(name, *annotations):
    """Return the write_pod arguments that enable an injector."""
    field, text, _ = TRIGGERS[name]
    metadata = {"labels": "", "annotations": ", ".join(annotations)}
    metadata[field] = ", ".join(filter(None, (text, metadata[field])))
    return metadata


def make_size_annotations(name, *, request="100m", limit="100m"):
    """Return annotations for an injected container's CPU and memory requests and limits."""
    sizes = TRIGGERS[name][2]
    cpu, memory = sizes["cpu"], sizes["memory"]
    return (
        f"{cpu[0]}: {request}",
        f"{cpu[1]}: {limit}",
        f"{memory[0]}: 96Mi",
        f"{memory[1]}: 96Mi",
    )
