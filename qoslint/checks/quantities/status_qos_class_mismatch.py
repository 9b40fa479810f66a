"""QOS706: a Pod's committed status.qosClass does not match its spec."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.fields import as_str
from qoslint.core.findings import OBJECT, FieldPart, Problem
from qoslint.core.span import get_at_path
from qoslint.model.admission.effective_pod import EvaluatedWorkload

_PATH = ("status", "qosClass")


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report a Pod whose computed QoS class is known and differs from its status."""
    obj, effective = evaluated.workload.object, evaluated.effective
    status_qos = as_str(get_at_path(obj.data, _PATH))
    if effective is None or not status_qos or (obj.group, obj.kind) != ("", "Pod"):
        return
    if (
        len(effective.possible_classes) == 1
        and (qos := effective.possible_classes[0]) != status_qos
    ):
        yield Problem(
            obj.field_ref(_PATH, FieldPart.VALUE),
            f"status.qosClass of {OBJECT} is {status_qos}, but its spec makes it {qos}.",
        )
