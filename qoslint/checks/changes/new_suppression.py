"""QOS007: the change suppresses findings."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from qoslint.cluster.manifests.suppressions import NewSuppression, Suppression
from qoslint.core.results.findings import HERE, FieldRef, Finding, Problem, Severity
from qoslint.core.text import format_count, join_truncated, join_with_and, truncate

_MAX_TEXT_LENGTH = 200


def check_new_suppression(new: NewSuppression) -> Iterator[Problem]:
    """Report a new suppression once, with the findings that are known to be hidden."""
    hidden = f" {_describe_findings(new.findings)}" if new.findings else ""
    justification = _describe_justification(new.suppression) if new.suppression else ""
    message = f"Since {new.base}, {new.description}{hidden}.{justification}"
    yield Problem(FieldRef(HERE, ()), message)


def _describe_findings(findings: Sequence[Finding]) -> str:
    names = join_truncated(dict.fromkeys(map(_describe_finding, findings)))
    if len(findings) == 1:
        names = f"{names} ({truncate(findings[0].message.rstrip('.'), _MAX_TEXT_LENGTH)})"
    return f"{_format_counts(findings)}: {names}"


def _format_counts(findings: Sequence[Finding]) -> str:
    """Call nothing a warning, because a change can make it an error if it is not suppressed."""
    errors = sum(item.severity is Severity.ERROR for item in findings)
    counts = {"error": errors, "other finding" if errors else "finding": len(findings) - errors}
    return join_with_and(format_count(count, noun) for noun, count in counts.items() if count)


def _describe_finding(finding: Finding) -> str:
    first, *others = finding.objects or (finding.location.file,)
    suffix = f" and {format_count(len(others), 'other object')}" if others else ""
    return f"{finding.rule} on {first}{suffix}"


def _describe_justification(suppression: Suppression) -> str:
    expiry = f"Expires {suppression.until}" if suppression.until else "No expiry"
    reason = (
        f"reason: {truncate(suppression.reason, _MAX_TEXT_LENGTH)!r}"
        if suppression.reason
        else "no reason"
    )
    return f" {expiry}, {reason}."
