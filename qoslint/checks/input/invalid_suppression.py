"""QOS903: a suppression is invalid, expired, unused or has no reason."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import HERE, FieldRef, Problem
from qoslint.model.manifests.suppressions import EvaluatedSuppression, SuppressionForm

_EXAMPLES = {
    SuppressionForm.COMMENT: "`# qoslint: ignore[QOS103] the reason`",
    SuppressionForm.ANNOTATION: "`QOS103 the reason`",
}


def check_suppression(evaluated: EvaluatedSuppression) -> Iterator[Problem]:
    """Report the most serious defect of a suppression, if it has any."""
    if message := _describe_defect(evaluated):
        yield Problem(FieldRef(HERE, ()), message)


def _describe_defect(evaluated: EvaluatedSuppression) -> str:
    form, (code, reason, until) = evaluated.form, evaluated.suppression
    if not code:
        return f"This {form} accepts nothing, for it names no rule: write {_EXAMPLES[form]}."
    if evaluated.unknown_code_hint is not None:
        suggestion = evaluated.unknown_code_hint or "."
        return f"This {form} accepts nothing, for there is no rule {code}{suggestion}"
    if evaluated.unsuppressible:
        return f"This {form} accepts nothing, for no {form} accepts what {code} finds."
    if evaluated.strict:
        return f"This {form} accepts nothing, for {code} is strict by the settings."
    if until and evaluated.suppression.last_day is None:
        return f"This {form} accepts nothing, for {until!r} is no date such as 2027-06-30."
    if evaluated.expired:
        return f"This {form} for {code} counted until {until}: what it accepted is told again."
    if evaluated.used is False:
        return f"This {form} accepts nothing: {code} finds nothing here."
    if not reason:
        return f"This {form} for {code} gives no reason: nobody will know whether it still holds."
    return ""
