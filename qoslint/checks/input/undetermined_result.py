"""QOS904: part of a pod's admission result cannot be determined."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.manifests.quantities import BINARY_QUANTITY
from qoslint.cluster.manifests.workloads import UnknownPods
from qoslint.core.fields import as_str
from qoslint.plugin import OBJECT, Problem, Severity, WorkloadView


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each unknown result. QOS211 and QOS301 cover unresolved references."""
    pods, effective = workload.evaluated.workload.unknown_pods, workload.evaluated.effective
    if pods and pods.invalid_field and not _is_jvm_size(workload.get(*pods.invalid_field), pods):
        yield Problem(
            workload.ref(*pods.invalid_field),
            f"Cannot determine the pods of {OBJECT}: {pods.reason}.",
            severity=Severity.WARNING,
            help="Correct this field, from which the operator builds the pods.",
        )
    if not effective:
        return
    for unknown in effective.primary_outcome.unknowns:
        if unknown.kind == "LimitRange":
            yield Problem(
                workload.spec_ref(*unknown.path),
                f"{OBJECT} is only partly checked: its LimitRanges have conflicting defaults, and "
                "can apply in too many possible orders.",
            )


def _is_jvm_size(value: object, pods: UnknownPods) -> bool:
    """Return whether the field is a JVM size with a Kubernetes suffix, which QOS707 reports."""
    return pods.needs_jvm_size and bool(BINARY_QUANTITY.fullmatch(as_str(value)))
