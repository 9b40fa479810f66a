"""Rejections of standalone charts whose real values come from a tool that qoslint does not run."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from qoslint.config.rule_pages import RuleTrait
from qoslint.core.findings import Severity
from qoslint.discovery.failures import is_broken_file
from qoslint.engine.runner import Violation
from qoslint.project.selection_types import get_route
from qoslint.project.state import ProjectState
from qoslint.source.document import InvalidDocument, Route


def lower_guessed_rejections(
    violations: Iterable[Violation], state: ProjectState
) -> Iterator[Violation]:
    """Yield the violations, with a warning for each rejection that rests on guessed values."""
    tool_files = _index_tool_files(state)
    for violation in violations:
        route = _find_rejected_route(violation, state) if tool_files else None
        if route is None or route not in tool_files:
            yield violation
            continue
        advice = violation.help or violation.rule.describe().help
        assumption = f"The values are guessed: {tool_files[route]} may set others."
        yield replace(violation, severity=Severity.WARNING, help=f"{advice} {assumption}".strip())


def _index_tool_files(state: ProjectState) -> dict[Route, str]:
    """Return the file that names each guessed target. A change cannot make a target guessed."""
    tool_files = {
        route: file for file, gap in state.discovery.tools.items() for route in gap.guessed
    }
    if state.base is None:
        return tool_files
    before = state.base.discovery
    charts = {target.route.file for target in before.plan.targets}
    guessed_charts = {route.file for gap in before.tools.values() for route in gap.guessed}
    return {
        route: file
        for route, file in tool_files.items()
        if route.file in guessed_charts or (route.file not in charts and file in before.tools)
    }


def _find_rejected_route(violation: Violation, state: ProjectState) -> Route | None:
    """Return the route of the target, if the violation is an error that other values may avoid."""
    rule, obj = violation.rule, violation.ref.object
    if violation.severity is not Severity.ERROR or rule.configured_severity:
        return None
    document = state.documents.get((obj.source, obj.document))
    if document is None or RuleTrait.ADMISSION not in rule.page.traits:
        return None
    route = get_route(document)
    if isinstance(document, InvalidDocument):
        # Defaults can make a chart fail, but no values repair a syntax error or a change's damage.
        is_new = state.base is not None and route not in state.base.discovery.plan.failed_routes
        # Only the embedded Helm returns output that is not YAML. The executable fails on it.
        is_bad_output = not document.route or "converting YAML to JSON" in document.message
        if is_new or (is_broken_file(document.message) and not is_bad_output):
            return None
    return route
