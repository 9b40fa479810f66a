"""The need that qoslint shows for a quota equals the usage that the real quota controller records.

The real controllers create the pods of the workloads, and the claims of their templates.
"""

import random
import time

import pytest

from qoslint.k8s.api.quantity import parse_quantity
from tests.builders import build_container, build_object
from tests.control_plane.quota_users import GENERATED_KEYS, OBJECT_KEYS, generate_users
from tests.control_plane.servers import run_component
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
from tests.seeds import HAS_ALL_SEEDS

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
    with run_component(server, "kube-controller-manager", f"--controllers={CONTROLLERS}"):
        yield


def to_nanos(amounts):
    return {key: parse_quantity(amount).nanos for key, amount in amounts.items()}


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


def generate_namespace(name):
    """Return the objects of a namespace, and its quotas."""
    hard = dict.fromkeys((*KEYS, *OBJECT_KEYS, *GENERATED_KEYS), "1Ti")
    quotas = [
        build_scoped_quota("gold", "PriorityClass", ("pods", "limits.memory", "count/services")),
        build_quota(hard),  # It comes last, so that its first usage has the other quota.
    ]
    objects = generate_users(random.Random(name))
    for obj in (*objects, *quotas):
        obj["metadata"]["namespace"] = name
    return [build_object("Namespace", name, None), *objects], quotas


def find_differences(explained, server):
    """Return each need that differs from the usage. A controller adds to some kinds."""
    recorded = server.request("GET", "/api/v1/resourcequotas")["items"]
    usage = {"{namespace}/{name}".format(**i["metadata"]): i["status"] for i in recorded}
    differences = {}
    for quota in explained:
        name = quota["name"].removeprefix("ResourceQuota ")
        used = to_nanos(usage[name].get("used", {}))
        needs = to_nanos({key: need for key, need in list_needs(quota).items() if need})
        for key, need in needs.items():
            is_below = key in GENERATED_KEYS and need < used.get(key, 0)
            if need != used.get(key) and not is_below:
                differences[name, key] = need, used.get(key)
    return differences


def are_all_pods_created(server):
    for plural in ("deployments", "statefulsets"):
        for item in server.request("GET", f"/apis/apps/v1/{plural}")["items"]:
            if item["status"].get("replicas", 0) != item["spec"]["replicas"]:
                return False
    return True


@pytest.mark.usefixtures("controllers")
def test_generated_namespaces_agree_with_the_controller(server, history):
    names = [f"team-{number}" for number in range(100 if HAS_ALL_SEEDS else 25)]
    namespaces = {name: generate_namespace(name) for name in names}
    gold = build_object("PriorityClass", "gold", None, "scheduling.k8s.io/v1", value=9)
    files = {f"{name}.yaml": dump(*own, *quotas) for name, (own, quotas) in namespaces.items()}
    history.commit(files | {"gold.yaml": dump(gold)})
    explained = explain_quotas(history, "quota", "--kube-version", server.version)

    server.send("POST", gold)  # The other test may have created it.
    for objects, _ in namespaces.values():
        for obj in objects:
            server.create(obj)
    server.wait_until(lambda: are_all_pods_created(server))
    for _, quotas in namespaces.values():
        for quota in quotas:
            server.create(quota)
    deadline = time.monotonic() + 120
    while (differences := find_differences(explained, server)) and time.monotonic() < deadline:
        time.sleep(1)

    assert differences == {}
    assert len(explained) == 2 * len(names)
    counted = {key for quota in explained for key, need in list_needs(quota).items() if need}
    assert counted >= {*KEYS, *OBJECT_KEYS, *GENERATED_KEYS}
