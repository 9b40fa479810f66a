"""The usage that a ResourceQuota counts for objects other than pods and volume claims.

Mirrors `pkg/quota/v1/evaluator/core/registry.go` and `services.go`, and `objectCountEvaluator` in
`staging/src/k8s.io/apiserver/pkg/quota/v1/generic/evaluator.go`, as of Kubernetes 1.34.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias

from qoslint.k8s.admission.resource_quotas import is_claim_quota_key, is_pod_quota_key
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.quantity import QuantityFormat, new_quantity

GroupKind: TypeAlias = tuple[str, str]

POD_KIND = "", "Pod"
SERVICE_KIND = "", "Service"

_LOAD_BALANCERS = "services.loadbalancers"
_NODE_PORTS = "services.nodeports"
_COUNT_KEYS: Mapping[GroupKind, tuple[str, ...]] = {
    ("", "ConfigMap"): ("count/configmaps", "configmaps"),
    ("", "Endpoints"): ("count/endpoints",),
    ("", "LimitRange"): ("count/limitranges",),
    ("", "PodTemplate"): ("count/podtemplates",),
    ("", "ReplicationController"): ("count/replicationcontrollers",),
    ("", "ResourceQuota"): ("count/resourcequotas",),
    ("", "Secret"): ("count/secrets", "secrets"),
    SERVICE_KIND: ("count/services", "services"),
    ("", "ServiceAccount"): ("count/serviceaccounts",),
    ("apps", "ControllerRevision"): ("count/controllerrevisions.apps",),
    ("apps", "DaemonSet"): ("count/daemonsets.apps",),
    ("apps", "Deployment"): ("count/deployments.apps",),
    ("apps", "ReplicaSet"): ("count/replicasets.apps",),
    ("apps", "StatefulSet"): ("count/statefulsets.apps",),
    ("autoscaling", "HorizontalPodAutoscaler"): ("count/horizontalpodautoscalers.autoscaling",),
    ("batch", "CronJob"): ("count/cronjobs.batch",),
    ("coordination.k8s.io", "Lease"): ("count/leases.coordination.k8s.io",),
    ("discovery.k8s.io", "EndpointSlice"): ("count/endpointslices.discovery.k8s.io",),
    ("networking.k8s.io", "Ingress"): ("count/ingresses.networking.k8s.io",),
    ("networking.k8s.io", "NetworkPolicy"): ("count/networkpolicies.networking.k8s.io",),
    ("policy", "PodDisruptionBudget"): ("count/poddisruptionbudgets.policy",),
    ("rbac.authorization.k8s.io", "Role"): ("count/roles.rbac.authorization.k8s.io",),
    ("rbac.authorization.k8s.io", "RoleBinding"): ("count/rolebindings.rbac.authorization.k8s.io",),
    ("resource.k8s.io", "ResourceClaim"): ("count/resourceclaims.resource.k8s.io",),
    ("resource.k8s.io", "ResourceClaimTemplate"): ("count/resourceclaimtemplates.resource.k8s.io",),
    ("storage.k8s.io", "CSIStorageCapacity"): ("count/csistoragecapacities.storage.k8s.io",),
}
"""The keys that count each object of a namespaced kind. Jobs are absent, because they may end."""
_KINDS = {
    **{key: kind for kind, keys in _COUNT_KEYS.items() for key in keys},
    _LOAD_BALANCERS: SERVICE_KIND,
    _NODE_PORTS: SERVICE_KIND,
}


def find_counted_kind(key: str) -> GroupKind | None:
    """Return the API group and kind that a key of `hard` counts, or None if it is not modeled."""
    if is_claim_quota_key(key):
        return CLAIM_KIND
    return POD_KIND if is_pod_quota_key(key) else _KINDS.get(key)


def compute_object_usage(kind: GroupKind, data: Mapping[str, object]) -> ResourceList:
    """Return an object's usage by quota key (`Usage`)."""
    counts = dict.fromkeys(_COUNT_KEYS[kind], 1)
    if kind == SERVICE_KIND:
        spec = data.get("spec")
        counts |= _count_service_ports(spec if isinstance(spec, dict) else {})
    return ResourceList(
        (key, new_quantity(counts[key], QuantityFormat.DECIMAL_SI)) for key in counts
    )


def _count_service_ports(spec: Mapping[str, object]) -> dict[str, int]:
    listed, is_balanced = spec.get("ports"), spec.get("type") == "LoadBalancer"
    ports = listed if isinstance(listed, list) else []
    if is_balanced and spec.get("allocateLoadBalancerNodePorts") not in (None, True):
        # `portsWithNodePorts`
        ports = [port for port in ports if isinstance(port, dict) and port.get("nodePort")]
    has_node_ports = is_balanced or spec.get("type") == "NodePort"
    return {_LOAD_BALANCERS: int(is_balanced), _NODE_PORTS: len(ports) if has_node_ports else 0}
