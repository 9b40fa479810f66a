"""ACME101: a workload that is marked critical, and not Guaranteed."""





from collections.abc import Iterator

from qoslint.core.findings import OBJECT
from qoslint.core.findings import FieldPart
from qoslint.core.findings import Problem
from qoslint.k8s.api.qos import QOSClass
from qoslint.model.admission.effective_pod import EvaluatedWorkload


def check_workload(admitted: EvaluatedWorkload) -> Iterator[Problem]:
    """One problem for a workload whose pods are labelled critical and cannot be Guaranteed."""
    workload, effective = admitted.workload, admitted.effective
    if workload.pod_labels.get("acme.example/tier") != "critical" or effective is None:
        return
    if effective.possible_classes and QOSClass.GUARANTEED not in effective.possible_classes:
        yield Problem(
            workload.field_ref(("containers", 0, "resources"), FieldPart.KEY),
            f"{OBJECT} is labelled critical and runs as {' or '.join(effective.possible_classes)}: "
            "in a node that runs out of memory it is no better off than what it serves.",
        )
