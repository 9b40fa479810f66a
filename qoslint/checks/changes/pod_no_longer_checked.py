"""QOS008: a change makes a checked pod unknown, or takes it out of its cluster."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.admission.summary import explain_status
from qoslint.core.findings import OBJECT, FieldPart, Problem
from qoslint.core.text import join_truncated
from qoslint.diff.coverage import CoverageLoss


def check_coverage_loss(loss: CoverageLoss) -> Iterator[Problem]:
    """Report the workload. Those that one entry point or one mutator affects share a finding."""
    yield _report_lost_cluster(loss) if loss.entry_point else _report_unknown_pod(loss)


def _report_lost_cluster(loss: CoverageLoss) -> Problem:
    return Problem(
        loss.after.workload.object.field_ref(("metadata", "name")),
        f"{OBJECT} is no longer checked in cluster {loss.before.cluster}, which it reached "
        f"through {loss.entry_point}.",
        help="Deploy it there again, or delete its manifests if nothing else uses them.",
        group_key=f"{loss.before.cluster} {loss.entry_point}",
    )


def _report_unknown_pod(loss: CoverageLoss) -> Problem:
    after = loss.after
    cause = join_truncated(after.unknowns) or explain_status(after)
    message = f"{OBJECT} was checked, but is now unknown: {cause}."
    if after.effective and after.effective.injection.unknown:
        mutation = after.effective.injection.unknown[0]
        return Problem(after.trigger_ref(mutation.trigger), message, help=mutation.remedy)
    path = next(iter(after.workload.unresolved), ())
    return Problem(after.workload.field_ref(path, FieldPart.KEY), message)
