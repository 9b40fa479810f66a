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

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.lifecycle import is_hook, is_stateful
from qoslint.cluster.names import rank_environment
from qoslint.config.rule_pages import RulePage
from qoslint.core.results.findings import Location, Severity
from qoslint.source.files.remote import is_mounted
from qoslint.source.path_roles import is_vendored

_INPUT_FAMILY = "QOS9"


def is_minor_advice(
    page: RulePage, evaluated: EvaluatedWorkload | None, location: Location
) -> bool:
    """Return whether the rule's warning about a workload should be a note."""
    if not page.advice or evaluated is None:
        return False
    if evaluated.workload.object.is_example or is_hook(evaluated):
        return True
    if page.advice == "tuning":
        return _is_third_party(location)
    return not evaluated.needs_sizing


def get_list_order(
    page: RulePage, severity: Severity, evaluated: EvaluatedWorkload | None, location: Location
) -> tuple[int, ...]:
    """Order missing requests, which are common, after other findings.

    Among them, production comes first, then services before jobs, then stateful workloads, and
    then the team's own. Warnings and notes about the input, such as a target that cannot be
    rendered, come next. Helm's tests come last, because only `helm test` creates them.
    """
    if evaluated and "test" in evaluated.workload.tags:
        return (3,)
    if page.code.startswith(_INPUT_FAMILY) and severity is not Severity.ERROR:
        return (2,)
    if evaluated is None or not page.advice:
        return 0, False
    is_job = evaluated.workload.pod_spec.get("restartPolicy") in ("Never", "OnFailure")
    if page.advice != "sizing":
        return 0, is_job
    is_third_party = _is_third_party(location) or is_mounted(evaluated.workload.object.file)
    stage = rank_environment(evaluated.cluster)
    return 1, stage, is_job, not is_stateful(evaluated), is_third_party


def _is_third_party(location: Location) -> bool:
    return bool(location.remote_file or is_vendored(location.file))


def is_left_to_chart_users(page: RulePage, evaluated: EvaluatedWorkload | None) -> bool:
    """Return whether the rule only reports the `resources: {}` of a published chart."""
    if page.advice != "sizing" or evaluated is None:
        return False
    return evaluated.workload.object.is_in_chart_collection
