"""The values that decide whether a template fails.

    {{ if .Values.db.enabled }}
    {{ if not .Values.db.password }}{{ fail "no password" }}{{ end }}
    {{ end }}

This failure depends on `db.enabled` and `db.password`, and on no other value.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence

from qoslint.core.span import FileLine
from qoslint.renderers.helm.templates.steps import Key, Step, walk_steps
from qoslint.renderers.helm.templates.syntax import Text, walk_expression

_FORMAT_VERB = re.compile(r"%\S|\\.")


def find_deciding_keys(top_level: Sequence[Step], position: FileLine, message: str) -> set[Key]:
    """Return the keys that the failing action and the conditions around it read.

    `position` is the innermost line in Helm's error. For `fail` and `required` in a named template,
    that is the line of the `include`, so the action is recognized by its `message`.
    """
    at_line = [step for step in walk_steps(top_level) if step.is_at(*position)]
    quoted = {step for step in walk_steps(at_line) if _has_message(step, message)}
    failing = quoted or set(at_line)
    return _collect_keys(top_level, failing)


def _has_message(step: Step, message: str) -> bool:
    """Return whether a step stops the render with a message, which it may build with `printf`."""
    if step.functions.isdisjoint(("fail", "required")):
        return False
    fragments = [""]
    for part in walk_expression(step.action.expression):
        if isinstance(part, Text):
            fragments += _FORMAT_VERB.split(part.value)
    return " ".join(max(fragments, key=len).split()).rstrip(".") in message


def _collect_keys(top_level: Sequence[Step], failing: set[Step]) -> set[Key]:
    """Walk outward from the failing steps. A step of a named template has several parents."""
    parents = defaultdict(list)
    for step in walk_steps(top_level):
        for child in (*step.included, *step.body, *step.otherwise):
            parents[child].append(step)
    keys, pending = set(), list(failing)
    while pending:
        step = pending.pop()
        if step in failing or step.action.keyword:
            keys |= step.keys
        pending += parents.pop(step, ())
    return keys
