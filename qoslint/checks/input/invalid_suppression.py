"""QOS903: a suppression is invalid, expired, unused or has no reason."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.manifests.suppressions import EvaluatedSuppression, SuppressionForm
from qoslint.core.results.findings import HERE, FieldRef, Problem

_EXAMPLES = {
    SuppressionForm.COMMENT: "`# qoslint: ignore[QOS103] the reason`",
    SuppressionForm.ANNOTATION: "`QOS103 the reason`",
}


def check_suppression(evaluated: EvaluatedSuppression) -> Iterator[Problem]:
    """Report the most serious defect of a suppression, if any."""
    message, fix = _describe_defect(evaluated)
    if message:
        yield Problem(FieldRef(HERE, ()), f"Suppression {evaluated.form} {message}", help=fix)


def _describe_defect(evaluated: EvaluatedSuppression) -> tuple[str, str]:
    """Return the defect and its fix; both are empty for a valid suppression."""
    form, (code, reason, until) = evaluated.form, evaluated.suppression
    if not code:
        return "has no rule code.", f"Write {_EXAMPLES[form]}."
    if evaluated.unknown_code_hint is not None:
        return f"has unknown rule {code}{evaluated.unknown_code_hint or '.'}", ""
    if evaluated.unsuppressible:
        return f"has no effect: {code} cannot be suppressed this way.", "Remove it."
    if evaluated.strict:
        return f"has no effect: {code} is configured as strict.", "Remove it and fix the finding."
    if until and evaluated.suppression.last_day is None:
        return f"has invalid date {until!r}.", "Use the format YYYY-MM-DD."
    if evaluated.expired:
        return f"for {code} expired on {until}.", "Fix the finding or extend the date."
    if evaluated.used is False:
        return f"for {code} is unused.", "Remove it."
    if not reason:
        return f"for {code} has no reason.", "Add the reason for suppressing the finding."
    return "", ""
