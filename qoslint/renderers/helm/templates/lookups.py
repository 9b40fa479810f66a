"""Whether a render may have failed only because `lookup` finds nothing without a cluster.

    {{ $manager := lookup "apps/v1" "Deployment" "apps" "manager" }}
    {{ if not $manager }}{{ fail "no manager" }}{{ end }}       may depend on the lookup
    {{ required "no tag" .Values.tag }}                         fails in any cluster

Results are not followed through variables. In a template that reaches a `lookup`, any variable may
hold what it found, and so may any mapping once `set` or `merge` changes an existing one.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from qoslint.core.grouping import group_by
from qoslint.core.span import FileLine
from qoslint.renderers.helm.charts import ChartTree, walk_charts
from qoslint.renderers.helm.templates.data_flow import (
    MUTATING_FUNCTIONS,
    is_new_mapping,
    is_template,
    trace_steps,
)
from qoslint.renderers.helm.templates.steps import Step, walk_steps
from qoslint.renderers.helm.templates.syntax import Call, walk_expression
from qoslint.renderers.helm.values import HelmValues


def may_depend_on_lookup(tree: ChartTree, merged: HelmValues, position: FileLine) -> bool:
    """Return whether a cluster's answer to `lookup` could avoid a failure.

    `position` is the outermost line in Helm's error, with Helm's name for its template.
    """
    texts = (content for node in walk_charts(tree) for content in node.files.values())
    if "lookup" not in str(merged) and not any(b"lookup" in text for text in texts):
        return False
    by_template = group_by(trace_steps(tree, merged), lambda step: step.template)
    if not by_template:  # The templates are too complex to follow.
        return True

    # Values and other files run only through `tpl`, which is not known to get any one of them.
    snippets = [by_template[name] for name in by_template if not is_template(tree, name)]
    callers = {"lookup", "tpl"} if "lookup" in _list_functions(*snippets) else {"lookup"}
    if position.file not in by_template:  # Helm does not name the caller of a `template` action.
        for template_steps in by_template.values():
            has_failing_step = any(step.is_at(*position) for step in walk_steps(template_steps))
            if has_failing_step and callers & _list_functions(template_steps):
                return True
        return False

    steps = by_template[position.file]
    if not _list_functions(steps) & callers:
        return False
    deciding = list(_iter_enclosing(steps, position))
    if not deciding or any(map(_has_side_effect, walk_steps(steps))):
        return True
    return any(
        step.has_variable or callers & (step.functions | _list_functions(step.included))
        for step in deciding
    )


def _has_side_effect(step: Step) -> bool:
    """Return whether a step leaves a loop, or changes a mapping that another step may read."""
    for part in walk_expression(step.action.expression):
        if not isinstance(part, Call) or part.function not in MUTATING_FUNCTIONS:
            continue
        if not (part.arguments and is_new_mapping(part.arguments[0])):
            return True
    return not step.functions.isdisjoint(("break", "continue"))


def _list_functions(*groups: Iterable[Step]) -> set[str]:
    return {name for steps in groups for step in walk_steps(steps) for name in step.functions}


def _iter_enclosing(steps: Sequence[Step], position: FileLine) -> Iterator[Step]:
    """Yield the steps on a line, and the conditions and loops around them."""
    for step in steps:
        inner = list(_iter_enclosing((*step.body, *step.otherwise), position))
        if inner or step.is_at(*position):
            yield from (step, *inner)
