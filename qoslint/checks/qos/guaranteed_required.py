"""QOS109: a pod that the policy requires to be Guaranteed is not."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.qos_and_priority import find_qos_mismatch
from qoslint.plugin import OBJECT, Problem, QOSClass, RuleOptions, Severity, WorkloadView


def check_workload(workload: WorkloadView, options: RuleOptions) -> Iterator[Problem]:
    """Report a pod that matches every policy condition and is not Guaranteed.

    The problem is a note if the QoS class is unknown.
    """
    policy = " ".join(_describe_conditions(options))
    if not policy or not all(_evaluate_conditions(workload, options)):
        return
    mismatch = find_qos_mismatch(workload.evaluated, QOSClass.GUARANTEED)
    if mismatch is None:
        return
    ref = mismatch.related[0].ref if mismatch.related else workload.spec_ref()
    if mismatch.proven:
        message = f"{OBJECT} must be Guaranteed like all pods {policy}, but {mismatch.reason}."
    else:
        message = (
            f"Cannot verify that {OBJECT} is Guaranteed, as required for pods {policy}: "
            f"{mismatch.reason}."
        )
    yield Problem(
        ref,
        message,
        related=mismatch.related[1:],
        severity=None if mismatch.proven else Severity.NOTE,
    )


def _describe_conditions(options: RuleOptions) -> Iterator[str]:
    if namespaces := options["namespaces"]:
        yield f"in namespace {' or '.join(namespaces)}"
    if labels := options["labels"]:
        yield f"with label {' and '.join(labels)}"
    if options["minimum-priority"] is not None:
        yield f"with priority {options['minimum-priority']} or higher"


def _evaluate_conditions(workload: WorkloadView, options: RuleOptions) -> Iterator[bool]:
    """Yield, for each configured condition, whether the workload matches."""
    if namespaces := options["namespaces"]:
        yield workload.is_in_namespace(namespaces)
    for label in options["labels"]:
        key, equals, value = label.partition("=")
        actual = workload.pod_labels.get(key)
        yield actual == value if equals else actual is not None
    minimum = options["minimum-priority"]
    if minimum is not None:
        priority = workload.pod.priority if workload.pod else None
        yield priority is not None and priority >= minimum
