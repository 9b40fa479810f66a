"""The cases in which a recommendation is not worth a warning.

"Request some memory" is worth acting on for a database, but hardly for a Job that runs for seconds
during an upgrade. Rule pages mark recommendations with `advice`:

                                        sizing      tuning
    A hook of Helm or Argo CD           note        note
    An example that nothing deploys     note        note
    The defaults of a chart collection  note        warning
    What a third party's chart chose    warning     note

Charts leave sizing to their users by convention, and choose the rest deliberately.
"""

from __future__ import annotations

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.config.rule_pages import RulePage
from qoslint.core.findings import Location
from qoslint.source.remote import is_vendored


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
    return is_left_to_chart_users(page, evaluated)


def is_left_to_chart_users(page: RulePage, evaluated: EvaluatedWorkload | None) -> bool:
    """Return whether the rule only reports the `resources: {}` of a published chart."""
    if page.advice != "sizing" or evaluated is None:
        return False
    return evaluated.workload.object.is_in_chart_collection
