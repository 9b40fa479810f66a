"""Random objects of every kind that qoslint counts toward a quota."""

import copy

from tests.builders import build_container, build_object, build_pod_spec
from tests.scenarios.quotas.builders import (
    build_app,
    build_claim,
    build_ephemeral_volume,
    build_store,
)

_SELECTOR = {"matchLabels": {"app": "idle"}}
_TEMPLATE = {"metadata": {"labels": {"app": "idle"}}, "spec": build_pod_spec()}
_JOB = {"spec": {"template": {"spec": build_pod_spec(restartPolicy="Never")}}}
_RBAC = "rbac.authorization.k8s.io"
_SCALED = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "absent"}
_NO_NODES = {"nodeSelector": {"pool": "absent"}}
_DAEMON = _TEMPLATE | {"spec": build_pod_spec(**_NO_NODES)}

_OBJECTS = {
    "count/configmaps": ("ConfigMap", "v1", {}),
    "count/secrets": ("Secret", "v1", {}),
    "count/serviceaccounts": ("ServiceAccount", "v1", {}),
    "count/endpoints": ("Endpoints", "v1", {}),
    "count/podtemplates": ("PodTemplate", "v1", {"template": _TEMPLATE}),
    "count/replicationcontrollers": (
        *("ReplicationController", "v1"),
        {"spec": {"replicas": 0, "template": _TEMPLATE}},
    ),
    "count/daemonsets.apps": (
        *("DaemonSet", "apps/v1"),
        {"spec": {"selector": _SELECTOR, "template": _DAEMON}},
    ),
    "count/replicasets.apps": (
        *("ReplicaSet", "apps/v1"),
        {"spec": {"replicas": 0, "selector": _SELECTOR, "template": _TEMPLATE}},
    ),
    "count/controllerrevisions.apps": (
        "ControllerRevision",
        "apps/v1",
        {"revision": 1, "data": {}},
    ),
    "count/cronjobs.batch": (
        *("CronJob", "batch/v1"),
        {"spec": {"schedule": "0 2 * * *", "jobTemplate": _JOB}},
    ),
    "count/horizontalpodautoscalers.autoscaling": (
        *("HorizontalPodAutoscaler", "autoscaling/v2"),
        {"spec": {"scaleTargetRef": _SCALED, "maxReplicas": 2}},
    ),
    "count/leases.coordination.k8s.io": ("Lease", "coordination.k8s.io/v1", {}),
    "count/endpointslices.discovery.k8s.io": (
        *("EndpointSlice", "discovery.k8s.io/v1"),
        {"addressType": "IPv4"},
    ),
    "count/ingresses.networking.k8s.io": (
        *("Ingress", "networking.k8s.io/v1"),
        {"spec": {"defaultBackend": {"service": {"name": "a", "port": {"number": 80}}}}},
    ),
    "count/networkpolicies.networking.k8s.io": ("NetworkPolicy", "networking.k8s.io/v1", {}),
    "count/poddisruptionbudgets.policy": ("PodDisruptionBudget", "policy/v1", {}),
    f"count/roles.{_RBAC}": ("Role", f"{_RBAC}/v1", {}),
    f"count/rolebindings.{_RBAC}": (
        *("RoleBinding", f"{_RBAC}/v1"),
        {"roleRef": {"kind": "Role", "name": "a"}},
    ),
    "count/resourceclaims.resource.k8s.io": ("ResourceClaim", "resource.k8s.io/v1", {}),
    "count/resourceclaimtemplates.resource.k8s.io": (
        *("ResourceClaimTemplate", "resource.k8s.io/v1"),
        {},
    ),
    "count/csistoragecapacities.storage.k8s.io": (
        *("CSIStorageCapacity", "storage.k8s.io/v1"),
        {"storageClassName": "fast"},
    ),
}
GENERATED_KEYS = ("count/replicasets.apps", "count/controllerrevisions.apps")
"""The keys for the kinds that the controllers create too."""
OBJECT_KEYS = (
    *(key for key in _OBJECTS if key not in GENERATED_KEYS),
    *("configmaps", "secrets", "count/limitranges", "count/resourcequotas"),
    *("services", "count/services", "services.loadbalancers", "services.nodeports"),
    *("count/deployments.apps", "count/statefulsets.apps"),
)


def generate_users(chance):
    """Return the objects of one namespace, with the claims before the workloads."""
    defaults = {"type": "Container", "default": {"cpu": "250m", "memory": "100Mi"}}
    objects = [build_object("LimitRange", "defaults", spec={"limits": [defaults]})]
    for kind, version, fields in chance.sample(list(_OBJECTS.values()), 3):
        for number in range(chance.randint(1, 2)):
            objects.append(build_object(kind, f"a{number}", "", version, **copy.deepcopy(fields)))
    objects += (_generate_service(f"s{number}", chance) for number in range(chance.randint(0, 3)))
    for name in chance.sample(["data-db-0", "data-db-2", "data-db-5", "data-db-01", "other"], 2):
        objects.append(build_claim(name, _choose_size(chance), **_choose_class(chance)))
    return [*objects, _generate_store(chance), _generate_app(chance)]


def _choose_size(chance):
    return chance.choice(["1Gi", "2G", "1500Mi", "0.5Gi"])


def _choose_class(chance):
    return chance.choice([{}, {"storageClassName": ""}, {"storageClassName": "fast"}])


def _generate_service(name, chance):
    ports = [{"name": f"p{port}", "port": port} for port in range(1, chance.randint(2, 4))]
    spec = {"type": chance.choice(["ClusterIP", "NodePort", "LoadBalancer"]), "ports": ports}
    if spec["type"] == "LoadBalancer":
        spec["allocateLoadBalancerNodePorts"] = chance.random() < 0.5
    return build_object("Service", name, spec=spec)


def _generate_store(chance):
    priority = chance.choice([{}, {"priorityClassName": "gold"}])
    store = build_store("db", chance.randint(0, 3), _choose_size(chance), **priority)
    store["spec"]["volumeClaimTemplates"][0]["spec"] |= _choose_class(chance)
    store["spec"]["ordinals"] = {"start": chance.choice([0, 0, 1, 4])}
    store["spec"]["podManagementPolicy"] = "Parallel"  # No kubelet makes the first pod ready.
    return store


def _generate_app(chance):
    amounts = {"memory": "1G", "ephemeral-storage": "1Gi", "hugepages-2Mi": "4Mi"}
    limits = chance.choice([{"cpu": "2"}, amounts | {"example.org/gpu": 1}])
    lifetime = chance.choice([{}, {"restartPolicy": "Always"}])
    fields = {"initContainers": [build_container("proxy", limits=limits, **lifetime)]}
    if chance.random() < 0.5:
        fields["volumes"] = [build_ephemeral_volume(_choose_size(chance), **_choose_class(chance))]
    return build_app("web", chance.randint(1, 2), chance.choice([None, "300Mi"]), **fields)
