"""ACME105: a workload labeled critical has no PodDisruptionBudget."""

from collections.abc import Iterator

from qoslint.plugin import OBJECT, NamespaceView, Problem


def check_namespace(namespace: NamespaceView) -> Iterator[Problem]:
    budgets = namespace.objects("PodDisruptionBudget")
    selectors = [budget.get("spec", "selector") for budget in budgets]
    for workload in namespace.workloads:
        is_critical = workload.pod_labels.get("acme.example/tier") == "critical"
        is_covered = any(map(workload.matches_label_selector, selectors))
        if workload.is_serving and is_critical and not is_covered:
            yield Problem(
                workload.ref("metadata", "name"),
                f"{OBJECT} is labeled critical but has no PodDisruptionBudget.",
                object_label=workload.label,
            )
