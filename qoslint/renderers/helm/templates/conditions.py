"""The values and APIs that decide whether a template fails.

    {{ if .Values.db.enabled }}
    {{ if not .Values.db.password }}{{ fail "no password" }}{{ end }}
    {{ end }}

This failure depends on `db.enabled` and `db.password`, and on no other value.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence

from qoslint.core.span import FileLine
from qoslint.renderers.helm.templates.steps import Key, Step, walk_steps
from qoslint.renderers.helm.templates.syntax import Reference, Text, walk_expression

_FORMAT_VERB = re.compile(r"%\S|\\.")
_MAX_ASSIGNMENT_DEPTH = 3


def find_deciding_keys(top_level: Sequence[Step], position: FileLine, message: str) -> set[Key]:
    """Return the keys that the failing action and the conditions around it read.

    `position` is the innermost line in Helm's error. For `fail` and `required` in a named template,
    that is the line of the `include`, so the action is recognized by its `message`.
    """
    failing = _find_failing_steps(top_level, position, message)
    return {key for step in _add_conditions(top_level, failing) for key in step.keys}


def find_deciding_apis(top_level: Sequence[Step], position: FileLine, message: str) -> set[str]:
    """Return the strings that the conditions around a failure may pass to `APIVersions.Has`.

    A condition can also get the answer from a named template or a variable.
    """
    deciding = _add_conditions(top_level, _find_failing_steps(top_level, position, message))
    for _ in range(_MAX_ASSIGNMENT_DEPTH):
        deciding |= _add_conditions(top_level, set(_iter_assignments(top_level, deciding)))
    included = walk_steps(child for step in deciding for child in step.included)
    return {api for step in (*deciding, *included) for api in _iter_tested_apis(step)}


def _iter_assignments(top_level: Sequence[Step], readers: set[Step]) -> Iterator[Step]:
    """Yield the steps that may set a variable which one of `readers` uses."""
    variables = set()
    for step in readers:
        for part in walk_expression(step.action.expression):
            if isinstance(part, Reference) and isinstance(part.base, str):
                variables.add((step.template, part.base))
    for step in walk_steps(top_level):
        if any((step.template, name) in variables for name in step.action.variables):
            yield step


def _iter_tested_apis(step: Step) -> Iterator[str]:
    parts = list(walk_expression(step.action.expression))
    if any(isinstance(part, Reference) and part.steps[-1:] == ("Has",) for part in parts):
        yield from (part.value for part in parts if isinstance(part, Text))
        yield from (item for item in step.operands if isinstance(item, str))


def _find_failing_steps(top_level: Sequence[Step], position: FileLine, message: str) -> set[Step]:
    at_line = [step for step in walk_steps(top_level) if step.is_at(*position)]
    quoted = {step for step in walk_steps(at_line) if _has_message(step, message)}
    return quoted or set(at_line)


def _has_message(step: Step, message: str) -> bool:
    """Return whether a step stops the render with a message, which it may build with `printf`."""
    if step.functions.isdisjoint(("fail", "required")):
        return False
    fragments = [""]
    for part in walk_expression(step.action.expression):
        if isinstance(part, Text):
            fragments += _FORMAT_VERB.split(part.value)
    return " ".join(max(fragments, key=len).split()).rstrip(".") in message


def _add_conditions(top_level: Sequence[Step], steps: set[Step]) -> set[Step]:
    """Add the blocks around the steps. A step of a named template has several parents."""
    parents = defaultdict(list)
    for step in walk_steps(top_level):
        for child in (*step.included, *step.body, *step.otherwise):
            parents[child].append(step)
    found, pending = set(steps), list(steps)
    while pending:
        step = pending.pop()
        if step.action.keyword:
            found.add(step)
        pending += parents.pop(step, ())
    return found
