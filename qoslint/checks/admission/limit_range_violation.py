"""QOS203: a container or a volume claim violates the bounds of a LimitRange."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from qoslint.core.results.findings import OBJECT, BuiltinProblem, FieldPart, RelatedField, Severity
from qoslint.plugin import Problem, RejectionReason, WorkloadView

if TYPE_CHECKING:
    from qoslint.analysis.declared_claims import DeclaredClaim

_BOUNDS = {"min": ("below", "minimum", "at least"), "max": ("above", "maximum", "at most")}


def check_workload(workload: WorkloadView) -> Iterator[Problem]:
    """Report each container-level LimitRanger rejection."""
    for rejection in workload.find_rejections(RejectionReason.LIMIT_RANGE):
        yield workload.report_rejection(rejection)


def check_claim(claim: DeclaredClaim) -> Iterator[Problem]:
    """Warn about a size outside a bound. The claim may be older, which only a change can tell."""
    bounds = claim.list_violated_bounds(claim.cluster)
    if claim.cluster is None or claim.size is None or not bounds:
        return
    size = claim.size.nanos
    bound = max(bounds, key=lambda item: abs(item.amount.nanos - size))  # the strictest
    side, name, allowed = _BOUNDS[bound.key]
    owner = f"LimitRange {claim.cluster.qualified_name(bound.limit_range)}"
    complaint = f"{claim.written_size}, which is {side} the {name} of {bound.amount} in {owner}"
    yield BuiltinProblem(
        replace(claim.size_ref, part=FieldPart.VALUE),
        f"The size of {claim.description} is {complaint}.",
        severity=Severity.WARNING,
        help="The API server rejects such a claim when it is created or resized. "
        f"Request {allowed} {bound.amount}, or change the LimitRange.",
        related=(RelatedField(bound.ref, f"{name} set here"),),
        heading="A LimitRange rejects these volume claims when they are created or resized.",
        entry_text=f"{OBJECT}: {complaint}",
        may_be_deliberate=True,  # The claim may exist already, although Git did not have it.
    )
