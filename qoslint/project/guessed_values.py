"""Rejections of standalone charts whose real values come from a tool that qoslint does not run.

Such a rejection is a warning, because the real values may be valid. The guess excuses only what was
already there: `change.gate` turns a rejection that the base revision lacks into an error again.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from qoslint.config.rule_pages import RuleTrait
from qoslint.core.findings import Severity
from qoslint.engine.runner import Violation
from qoslint.project.selection.types import get_route
from qoslint.project.state import ProjectState
from qoslint.source.document import InvalidDocument, Route

_ASSUMPTION = "The values are guessed: if {} sets others, list them under `charts`."


def lower_guessed_rejections(
    violations: Iterable[Violation], state: ProjectState
) -> Iterator[Violation]:
    """Yield the violations, with a warning for each rejection that rests on guessed values."""
    tool_files = state.discovery.guessed_routes
    for violation in violations:
        route = _find_rejected_route(violation, state) if tool_files else None
        if route is None or route not in tool_files:
            yield violation
            continue
        advice = violation.help or violation.rule.describe().help
        text = f"{advice} {_ASSUMPTION.format(tool_files[route])}".strip()
        yield replace(violation, severity=Severity.WARNING, help=text, is_guessed=True)


def _find_rejected_route(violation: Violation, state: ProjectState) -> Route | None:
    """Return the route of the target, if the violation is an error that other values may avoid."""
    rule, obj = violation.rule, violation.ref.object
    if violation.severity is not Severity.ERROR or rule.configured_severity:
        return None
    document = state.documents.get((obj.source, obj.document))
    if document is None or RuleTrait.ADMISSION not in rule.page.traits:
        return None
    if isinstance(document, InvalidDocument) and not document.depends_on_values:
        return None
    return get_route(document)
