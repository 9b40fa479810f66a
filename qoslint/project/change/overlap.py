"""One finding for each cause: the findings of a change that another one already explains.

A new chart version that moves `resources` to `controller.resources` could be reported five times:

    QOS005  the upgrade removes the requests and limits     kept: it has the amounts
    QOS711  `resources` has no effect; did you mean ...     kept: it has the remedy
    QOS001  the pod changes from Guaranteed to BestEffort   in the summary of the upgrade
    QOS003  the edit affects two workloads                  in the summary of the upgrade
    QOS103  the pod is BestEffort; set requests             they are set, under the old key

This is decided among the findings to report, so a rule that is switched off or suppressed explains
nothing. An error is never dropped, and neither is a warning in favor of a note.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import chain
from typing import TypeAlias

from qoslint.cluster.manifests.objects import iter_authored_containers
from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.fields import get_str
from qoslint.core.findings import ObjectId, Severity
from qoslint.core.span import FieldPath
from qoslint.engine.deduplication import ViolationGroups
from qoslint.engine.runner import Violation
from qoslint.project.change.comparison import ComparedRevisions
from qoslint.project.selection.types import TargetName, name_target

_CLASS_CHANGE, _RANK_CHANGE, _BLAST_RADIUS, _UPGRADE = "QOS001", "QOS002", "QOS003", "QOS005"
_REFERENCE, _LOST_SETTING, _UNREAD_VALUE = "QOS010", "QOS011", "QOS711"
_CAUSES_OF_LOSS = (_REFERENCE, _UNREAD_VALUE, "QOS712", "QOS713")
"""A broken reference, a value without effect, a patch that selects nothing or drops a setting."""

_Subject: TypeAlias = ObjectId | TargetName


def list_explained_groups(groups: ViolationGroups, compared: ComparedRevisions) -> list[bool]:
    """Return, for each finding, whether the others explain all of its occurrences."""
    explanations = _Explanations(list(chain.from_iterable(groups)), compared)
    return [all(map(explanations.is_explained, group)) for group in groups]


def _name_containers(workload: Workload) -> dict[FieldPath, str]:
    containers = iter_authored_containers(workload.pod_spec)
    return {path: get_str(fields, "name") for path, fields in containers}


def _has_moved_container(before: Workload, after: Workload) -> bool:
    old, new = _name_containers(before), _name_containers(after)
    return any(name in new.values() and new.get(path) != name for path, name in old.items())


class _Explanations:
    """The objects and targets that each rule reports, with the highest severity."""

    def __init__(self, violations: Sequence[Violation], compared: ComparedRevisions) -> None:
        self._compared = compared
        self._severities: dict[tuple[str, _Subject], int] = defaultdict(int)
        self._with_fewer_amounts: set[ObjectId] = set()
        self._with_moved_container: set[ObjectId] = set()
        for violation in violations:
            for subject in self._iter_subjects(violation):
                key = violation.rule.page.code, subject
                self._severities[key] = max(self._severities[key], violation.severity)
        for change in compared.comparison.workloads:
            if change.after and any(item.after is None for item in change.differences):
                self._with_fewer_amounts.add(change.after.workload.object.id)
            before, after = change.before, change.after
            if before and after and _has_moved_container(before.workload, after.workload):
                self._with_moved_container.add(after.workload.object.id)

    def _iter_subjects(self, violation: Violation) -> Iterator[_Subject]:
        yield violation.ref.object
        if violation.affected.evaluated is None:
            yield self._name_target(violation)
        if violation.rule.page.code != _UPGRADE:
            return
        for upgrade in self._compared.upgrades:
            if upgrade.ref == violation.ref:
                yield from (item.after.workload.object.id for item in upgrade.changes if item.after)

    def _name_target(self, violation: Violation) -> _Subject:
        """Return the target of the reported object, or the object itself if it is in none."""
        owner = violation.ref.object
        document = self._compared.head.documents.get((owner.source, owner.document))
        return name_target(document) if document and document.source.rendered else owner

    def is_explained(self, violation: Violation) -> bool:
        """Return whether a finding of at least the same severity reports the cause."""
        page, owner, target = (
            violation.rule.page,
            violation.ref.object,
            self._name_target(violation),
        )
        if violation.severity is Severity.ERROR:
            return False

        def is_reported(code: str, subject: _Subject) -> bool:
            return self._severities[code, subject] >= violation.severity

        if page.code == _CLASS_CHANGE:
            is_orphaned = is_reported(_LOST_SETTING, owner) and is_reported(_REFERENCE, target)
            return is_orphaned or is_reported(_UPGRADE, owner)
        if page.code == _BLAST_RADIUS:
            return is_reported(_UPGRADE, owner) or is_reported(_LOST_SETTING, owner)
        if page.code == _LOST_SETTING:
            has_cause = any(is_reported(code, target) for code in _CAUSES_OF_LOSS)
            # A container that has moved is a cause of its own, which no other rule reports.
            has_cause &= owner not in self._with_moved_container
            return has_cause or is_reported(_CLASS_CHANGE, owner)
        is_consequence = page.advice == "sizing" or page.code == _RANK_CHANGE
        if is_consequence and owner in self._with_fewer_amounts:
            return is_reported(_UPGRADE, owner) and is_reported(_UNREAD_VALUE, target)
        return False
