"""QOS712: a patch with a setting selects no object in any build."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.findings import BuiltinProblem, Problem, Severity
from qoslint.discovery.result import PatchUse


def check_unmatched_patch(use: PatchUse) -> Iterator[Problem]:
    """Report the `target`, with the nearest object. All builds share one finding."""
    target = use.patch.target
    settings = use.describe_settings()
    message = f"This patch selects no object ({target}), so it does not apply {settings}."
    advice = f"{use.patch.advice} Review the settings first, and delete an obsolete patch."
    # A patch for a kind or a label may be there for objects that come later.
    severity = None if use.patch.has_name else Severity.NOTE
    place, key = str(use.location), f"{use.location.file} {target}"
    yield BuiltinProblem(
        use.ref, message, severity=severity, help=advice, group_key=place, stable_key=key
    )
