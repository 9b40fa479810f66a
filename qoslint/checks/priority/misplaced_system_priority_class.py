"""QOS306: a system PriorityClass is used outside the system namespaces."""

from __future__ import annotations

import re
from collections.abc import Iterator

from qoslint.k8s.admission.resource_quotas import SCOPE_PRIORITY_CLASS
from qoslint.plugin import OBJECT, PodView, Problem, RuleOptions, Severity, WorkloadView

_CSI = re.compile(r"csi\b|node-driver-registrar")


def check_workload(workload: WorkloadView, options: RuleOptions) -> Iterator[Problem]:
    """Report a system PriorityClass on a workload with an explicit non-system namespace."""
    pod = workload.pod
    if pod is None or not pod.priority_class_name or pod.system_priority is None:
        return
    if not workload.has_stated_namespace or workload.is_in_namespace(options["namespaces"]):
        return
    is_gke = any(kubelet.node.name.startswith("gke/") for kubelet in pod.kubelets)
    if workload.is_static or _has_class_quota(pod) or (_is_csi_driver(pod) and not is_gke):
        return
    yield Problem(
        pod.ref("priorityClassName"),
        f"{OBJECT} uses {pod.priority_class_name} (priority {pod.system_priority}) outside "
        "the system namespaces. GKE rejects such pods unless a ResourceQuota allows the class.",
        help=(
            "Use a custom PriorityClass, or permit this one with a ResourceQuota in the namespace: "
            "`spec: {hard: {pods: 1000}, scopeSelector: {matchExpressions: [{scopeName: "
            f"PriorityClass, operator: In, values: [{pod.priority_class_name}]}}]}}}}`."
        ),
        severity=None if is_gke else Severity.NOTE,
    )


def _is_csi_driver(pod: PodView) -> bool:
    regular = (item for item in pod.containers if not (item.is_init or item.is_sidecar))
    return any(_CSI.search(f"{item.name} {item.image}") for item in regular)


def _has_class_quota(pod: PodView) -> bool:
    """Return whether a ResourceQuota selects the class, as GKE requires."""
    for quota in pod.effective.namespace_scope.scope.quotas:
        for item in quota.iter_requirements():
            lists_classes = item.scope == SCOPE_PRIORITY_CLASS and item.operator == "In"
            if lists_classes and pod.priority_class_name in item.values:
                return True
    return False
