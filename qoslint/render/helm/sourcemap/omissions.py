"""The templates that a trial can leave out, because the traced ones do not depend on them.

To locate a field of deployment.yaml, the trials need not render 2 MB of dashboards. They do need
configmap.yaml if the Deployment has its checksum, and a template that changes `.Values` first:

    {{ $_ := set .Values.worker "resources" .Values.resources }}

The result is an estimate, so a render must confirm that the traced templates stay the same.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from fnmatch import fnmatchcase

from qoslint.core.grouping import group_by
from qoslint.render.helm.templates.data_flow import ValueReads
from qoslint.render.helm.templates.steps import ANY, Key, Step, walk_steps
from qoslint.render.records import RenderedTemplate

MIN_OMITTED_LENGTH = 200_000
"""With fewer characters of other output, leaving it out saves less than the check costs."""


def list_omittable(
    templates: Sequence[RenderedTemplate], traced: Collection[str], reads: ValueReads
) -> list[RenderedTemplate]:
    """Return the templates that those named in `traced` do not need; none if they are small.

    A template that defines named ones is never left out. Neither is one without output: it costs
    little, and may reject the values of a trial.
    """
    if _measure(item for item in templates if item.name not in traced) < MIN_OMITTED_LENGTH:
        return []
    by_template = group_by(reads.steps, lambda step: step.template)
    reached = {name: list(walk_steps(own)) for name, own in by_template.items()}

    others = {item.name for item in templates} - {*traced, *reads.defining_files}
    added = set(traced) | (reached.keys() - others)
    while added:
        uses = _Uses(step for name in added for step in reached.get(name, ()))
        added = {name for name in others if uses.depend_on(name, reached.get(name, ()))}
        others -= added

    # The aliases of a subchart share its files.
    kept = {(item.file, item.archive_path) for item in templates if item.name not in others}
    omitted = [item for item in templates if (item.file, item.archive_path) not in kept]
    return omitted if reached and _measure(omitted) >= MIN_OMITTED_LENGTH else []


def _measure(templates: Iterable[RenderedTemplate]) -> int:
    return sum(len(template.text) for template in templates)


class _Uses:
    """The files and values that some steps use."""

    def __init__(self, steps: Iterable[Step]) -> None:
        self._patterns: set[str] = set()
        self._read: set[Key] = set()
        self._written: set[Key] = set()
        for step in steps:
            self._patterns.update(step.unresolved)
            self._read |= step.keys
            if not (step.action.keyword or step.action.variables or step.included):
                self._written |= step.keys - {()}

    def depend_on(self, name: str, steps: Iterable[Step]) -> bool:
        """Return whether they include a template, or use what it changes."""
        if any(fnmatchcase(name, pattern) for pattern in self._patterns):
            return True
        for changed in {key for step in steps for key in step.mutated}:
            if any(_may_contain(changed, key) for key in self._read):
                return True
            if any(_may_contain(key, changed) for key in self._written):
                return True
        return False


def _may_contain(parent: Key, key: Key) -> bool:
    pairs = zip(parent, key, strict=False)
    return len(parent) <= len(key) and all(ANY in pair or pair[0] == pair[1] for pair in pairs)
