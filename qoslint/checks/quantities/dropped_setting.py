"""QOS713: a patch removes a setting without saying so."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.results.findings import BuiltinProblem, LossKind, LostValues
from qoslint.core.text import join_truncated
from qoslint.discovery.result import PatchUse
from qoslint.plugin import OBJECT, Problem, Severity


def check_dropping_patch(use: PatchUse) -> Iterator[Problem]:
    """Report the part of the patch that replaces the settings."""
    assert use.dropped is not None
    part, advice = use.dropped.part, use.dropped.advice
    owner = f"{part} of {OBJECT}" if part else OBJECT
    settings = join_truncated(map(str, use.settings))
    message = f"This patch drops {settings} from {owner}."
    if use.dropped.replaces_resources:  # A change is then judged by its effect on the pod.
        yield Problem(use.ref, message, help=advice, severity=Severity.NOTE)
        return
    kind = LossKind.REPLACED if use.patch.settings else LossKind.DROPPED
    lost = LostValues(kind, frozenset(use.settings))
    yield BuiltinProblem(use.ref, message, help=advice, lost=lost)
