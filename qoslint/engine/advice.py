"""The cases in which a recommendation is not worth a warning.

"Request some memory" is worth acting on for a database, but hardly for a Job that runs for seconds
during an upgrade. Rule pages mark recommendations with `advice`:

                                        sizing      tuning
    A hook of Helm or Argo CD           note        note
    An example that nothing deploys     note        note
    A one-time, suspended or idle one   note        warning
    The defaults of a chart collection  note        warning
    What a third party's chart chose    warning     note

Charts leave sizing to their users by convention, and choose the rest deliberately.
"""

from __future__ import annotations

from qoslint.analysis.priorities import is_stateful
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.config.rule_pages import RulePage
from qoslint.core.fields import as_mapping
from qoslint.core.findings import Location, Severity
from qoslint.source.path_roles import is_vendored

_INPUT_FAMILY = "QOS9"


def is_minor_advice(
    page: RulePage, evaluated: EvaluatedWorkload | None, location: Location
) -> bool:
    """Return whether the rule's warning about a workload should be a note."""
    if not page.advice or evaluated is None:
        return False
    workload = evaluated.workload
    if workload.object.is_example:
        return True
    if "hook" in workload.tags and workload.object.kind in ("Job", "Pod"):
        return True
    if page.advice == "tuning":
        return bool(location.remote_file or is_vendored(location.file))
    return not evaluated.needs_sizing


def get_list_order(page: RulePage, severity: Severity, evaluated: EvaluatedWorkload | None) -> int:
    """Order missing requests, which are common, after other findings, and stateful ones first.

    Warnings and notes about the input, such as a target that cannot be rendered, come last.
    """
    if page.code.startswith(_INPUT_FAMILY) and severity is not Severity.ERROR:
        return 3
    if page.advice != "sizing" or evaluated is None:
        return 0
    return 1 if _has_storage(evaluated) else 2


def _has_storage(evaluated: EvaluatedWorkload) -> bool:
    obj = evaluated.workload.object
    # Operators of databases keep their volume claims out of the pod template.
    if is_stateful(evaluated) or "storage" in as_mapping(obj.data.get("spec")):
        return True
    volumes = evaluated.effective.pod.volumes if evaluated.effective else ()
    return any(volume.source == "persistentVolumeClaim" for volume in volumes)


def is_left_to_chart_users(page: RulePage, evaluated: EvaluatedWorkload | None) -> bool:
    """Return whether the rule only reports the `resources: {}` of a published chart."""
    if page.advice != "sizing" or evaluated is None:
        return False
    return evaluated.workload.object.is_in_chart_collection
