"""The need that qoslint shows for a quota equals the usage that the real quota controller records.

The real controllers create the pods of the workloads, and the claims of their templates.
"""

import subprocess
from pathlib import Path

import pytest

from qoslint.k8s.api.quantity import parse_quantity
from tests.builders import build_container, build_object
from tests.programs import require_variable
from tests.scenarios.quotas.builders import (
    build_app,
    build_claim,
    build_ephemeral_volume,
    build_quota,
    build_store,
    dump,
    explain_quotas,
    list_needs,
)

pytestmark = pytest.mark.slow

CONTROLLERS = "resourcequota,deployment,replicaset,statefulset,ephemeral-volume"
CLAIM_KEYS = ("persistentvolumeclaims", "requests.storage")
KEYS = (
    *("pods", "count/pods", "cpu", "memory", "ephemeral-storage", "hugepages-2Mi"),
    *("requests.cpu", "requests.memory", "requests.ephemeral-storage", "requests.hugepages-2Mi"),
    *("limits.cpu", "limits.memory", "limits.ephemeral-storage", "requests.example.org/gpu"),
    *(*CLAIM_KEYS, "count/persistentvolumeclaims"),
    *(f"fast.storageclass.storage.k8s.io/{key}" for key in CLAIM_KEYS),
)


@pytest.fixture
def controllers(server):
    """Run the controllers, without a port of their own."""
    program = Path(require_variable("QOSLINT_TEST_CONTROL_PLANE"), "kube-controller-manager")
    command = [
        *(program, f"--kubeconfig={server.write_kubeconfig(server.token)}"),
        *(f"--controllers={CONTROLLERS}", "--leader-elect=false"),
        *("--secure-port=0", "--bind-address=127.0.0.1"),
    ]
    log = server.home / "controllers.log"
    with log.open("w") as stream, subprocess.Popen(command, stderr=stream) as process:
        try:
            yield
        finally:
            process.kill()


def build_scoped_quota(name, scope, keys):
    selector = {"matchExpressions": [{"scopeName": scope, "operator": "In", "values": ["gold"]}]}
    return build_quota(dict.fromkeys(keys, "1Ti"), name, scopeSelector=selector)


def build_users():
    store = build_store("db", 3, "10Gi", priorityClassName="gold")
    store["spec"]["podManagementPolicy"] = "Parallel"  # No kubelet makes the first pod ready.
    amounts = {"memory": "1G", "ephemeral-storage": "1Gi", "hugepages-2Mi": "4Mi"}
    proxy = build_container(
        "proxy", limits=amounts | {"example.org/gpu": 1}, restartPolicy="Always"
    )
    volume = build_ephemeral_volume("2G", storageClassName="fast")
    old_class = {"volume.beta.kubernetes.io/storage-class": "fast"}
    return [
        build_claim("data-db-1", "25Gi", storageClassName="fast"),
        build_claim("uploads", "1500m", annotations=old_class),
        build_claim("tuned", "3Gi", storageClassName="slow", volumeAttributesClassName="gold"),
        store,
        build_app("web", 2, None, volumes=[volume], initContainers=[proxy]),
    ]


@pytest.mark.usefixtures("controllers")
def test_need_equals_the_usage_in_the_cluster(server, history):
    limits = {"limits": [{"type": "Container", "default": {"cpu": "250m", "memory": "100Mi"}}]}
    quotas = [
        build_quota(dict.fromkeys(KEYS, "1Ti")),
        build_scoped_quota("gold-pods", "PriorityClass", ("pods", "requests.memory")),
        build_scoped_quota("gold-claims", "VolumeAttributesClass", CLAIM_KEYS),
    ]
    objects = [
        build_object("Namespace", "shop", None),
        build_object("PriorityClass", "gold", None, "scheduling.k8s.io/v1", value=9),
        build_object("LimitRange", "defaults", spec=limits),
        *build_users(),
    ]
    history.commit({"all.yaml": dump(*objects, *quotas)})
    explained = explain_quotas(history, "quota", "--kube-version", server.version)

    def count(plural):
        return len(server.request("GET", f"/api/v1/namespaces/shop/{plural}")["items"])

    def read_usage(name):
        quota = server.request("GET", f"/api/v1/namespaces/shop/resourcequotas/{name}")
        return quota["status"].get("used", {})

    def to_nanos(amounts):
        return {key: parse_quantity(amount).nanos for key, amount in amounts.items()}

    for obj in objects:
        server.create(obj)
    server.wait_until(lambda: (count("pods"), count("persistentvolumeclaims")) == (5, 7))
    for quota in quotas:  # They come last, so that their first usage is the final one.
        server.create(quota)

    assert len(explained) == len(quotas)
    for quota in explained:
        name, needs = quota["name"].partition("/")[2], list_needs(quota)
        server.wait_until(lambda name=name, needs=needs: read_usage(name).keys() == needs.keys())
        assert to_nanos(needs) == to_nanos(read_usage(name))
        assert all(to_nanos(needs).values())
