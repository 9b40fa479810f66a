"""ACME101: a workload labeled critical is not Guaranteed."""

from collections.abc import Iterator

from qoslint.plugin import OBJECT, EvaluatedWorkload, FieldPart, Problem, QOSClass


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    workload, pod = evaluated.workload, evaluated.effective
    if workload.pod_labels.get("acme.example/tier") != "critical" or pod is None:
        return
    if pod.possible_classes and QOSClass.GUARANTEED not in pod.possible_classes:
        yield Problem(
            workload.field_ref(("containers", 0, "resources"), FieldPart.KEY),
            f"{OBJECT} is labeled critical but is {' or '.join(pod.possible_classes)}",
        )
