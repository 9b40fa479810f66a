"""Changed LimitRanges, PriorityClasses, RuntimeClasses and quotas.

Thousands can change at once, so they are filtered per pod before admission is run again.
For a pod that names the PriorityClass `high` and has a 1Gi limit:

    PriorityClass low changes its value          irrelevant: not named, and not the default
    a LimitRange lowers max from 8Gi to 4Gi      irrelevant: same defaults, and still admitted
    a LimitRange lowers max from 8Gi to 512Mi    relevant
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from qoslint.diff.records import CauseKind
from qoslint.k8s.admission.injection import Injection
from qoslint.k8s.admission.limit_ranges import (
    LIMIT_TYPE_CONTAINER,
    LimitRange,
    enforce_limit_ranges,
)
from qoslint.k8s.admission.resource_quotas import ResourceQuota, enforce_quotas
from qoslint.k8s.admission.scope import AdmissionScope
from qoslint.k8s.api.admission_outcome import AdmissionOutcome
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import Pod
from qoslint.k8s.api.priority import PriorityClass

SCOPE_ATTRIBUTES: Mapping[CauseKind, str] = {
    CauseKind.LIMIT_RANGE: "limit_ranges",
    CauseKind.PRIORITY_CLASS: "priority_classes",
    CauseKind.RUNTIME_CLASS: "runtime_classes",
    CauseKind.QUOTA: "quotas",
}
"""The scope attribute of each kind, in admission order."""


class ScopeChange(NamedTuple):
    """An added, removed or changed object of an admission scope."""

    kind: CauseKind
    name: str
    base_index: int | None
    """The index among objects of its kind; None if absent from that revision."""
    head_index: int | None


class ScopeDiff(NamedTuple):
    """All records of one kind that differ between the scopes of a namespace."""

    before: AdmissionScope
    after: AdmissionScope
    changes: tuple[ScopeChange, ...]
    """Ordered as in the base scope, then as in the head scope."""
    by_name: Mapping[str, tuple[int, ...]]
    """Indexes into `changes`."""
    defaults: tuple[int, ...]
    """The indexes of PriorityClasses that are a global default at either revision."""

    def get_records(self, change: ScopeChange) -> tuple[Any, Any]:
        """Return the base and head objects of a change; None where absent."""
        attribute = SCOPE_ATTRIBUTES[change.kind]
        older, newer = getattr(self.before, attribute), getattr(self.after, attribute)
        return (
            None if change.base_index is None else older[change.base_index],
            None if change.head_index is None else newer[change.head_index],
        )

    def revert(self, change: ScopeChange) -> AdmissionScope:
        """Return the head scope with `change` undone."""
        attribute = SCOPE_ATTRIBUTES[change.kind]
        older, _ = self.get_records(change)
        records = list(getattr(self.after, attribute))
        if change.head_index is None:
            records.append(older)
        elif older is None:
            del records[change.head_index]
        else:
            records[change.head_index] = older
        changed: dict[str, Any] = {attribute: tuple(records)}
        return replace(self.after, **changed)


def diff_scopes(kind: CauseKind, before: AdmissionScope, after: AdmissionScope) -> ScopeDiff:
    """Compare the objects of one kind; duplicates of a name are paired in order."""
    older, newer = (getattr(entry, SCOPE_ATTRIBUTES[kind]) for entry in (before, after))
    earlier, later = _index_records(older), _index_records(newer)
    changes: list[ScopeChange] = []
    by_name: dict[str, tuple[int, ...]] = {}
    defaults: list[int] = []
    for key in dict.fromkeys((*earlier, *later)):
        base_index, head_index = earlier.get(key), later.get(key)
        old = None if base_index is None else older[base_index]
        new = None if head_index is None else newer[head_index]
        if old == new:
            continue
        name, _ = key
        by_name[name] = (*by_name.get(name, ()), len(changes))
        if any(isinstance(entry, PriorityClass) and entry.global_default for entry in (old, new)):
            defaults.append(len(changes))
        changes.append(ScopeChange(kind, name, base_index, head_index))
    return ScopeDiff(before, after, tuple(changes), by_name, tuple(defaults))


def _index_records(records: Sequence[Any]) -> dict[tuple[str, int], int]:
    """Map (name, occurrence number) to the index of each record."""
    indexes: dict[tuple[str, int], int] = {}
    counts: dict[str, int] = {}
    for index, record in enumerate(records):
        name = record.metadata.name
        indexes[name, counts.get(name, 0)] = index
        counts[name] = counts.get(name, 0) + 1
    return indexes


def filter_relevant_changes(
    scope_diff: ScopeDiff,
    authored: Pod,
    injections: Sequence[Injection],
    outcomes: Sequence[AdmissionOutcome],
) -> Iterator[ScopeChange]:
    """Yield the changes that can affect a pod; the others provably cannot.

    `outcomes` are the pod's admission outcomes in the head scope.
    """
    if not scope_diff.changes:
        return
    features = scope_diff.after.features
    match scope_diff.changes[0].kind:
        case CauseKind.PRIORITY_CLASS:
            # Only global defaults and classes named by the pod or an injector apply.
            names = {
                authored.priority_class_name,
                *(injection.priority_class_name for injection in injections),
                *(outcome.pod.priority_class_name for outcome in outcomes),
            }
            yield from _select_by_name(scope_diff, names)
        case CauseKind.RUNTIME_CLASS:
            pods = (authored, *(outcome.pod for outcome in outcomes))
            yield from _select_by_name(scope_diff, {pod.runtime_class_name for pod in pods})
        case CauseKind.LIMIT_RANGE:
            for change in scope_diff.changes:
                older, newer = scope_diff.get_records(change)
                if _has_limit_range_effect(older, newer, outcomes, features):
                    yield change
        case CauseKind.QUOTA if _has_rejecting_quota(scope_diff, outcomes):
            for change in scope_diff.changes:
                older, newer = scope_diff.get_records(change)
                if _has_quota_effect(older, newer, outcomes, features):
                    yield change


def _select_by_name(scope_diff: ScopeDiff, names: Iterable[str | None]) -> Iterator[ScopeChange]:
    indexes = set(scope_diff.defaults)
    for name in filter(None, names):
        indexes.update(scope_diff.by_name.get(name, ()))
    return (scope_diff.changes[index] for index in sorted(indexes))


def _has_limit_range_effect(
    older: LimitRange | None,
    newer: LimitRange | None,
    outcomes: Sequence[AdmissionOutcome],
    features: Features,
) -> bool:
    """Return whether the change alters the defaults or this LimitRange's rejections."""
    if _list_defaults(older) != _list_defaults(newer):
        return True
    return any(
        _is_rejected_by_limit_range(older, outcome.validated, features)
        != _is_rejected_by_limit_range(newer, outcome.validated, features)
        for outcome in outcomes
        if outcome.validated is not None
    )


def _list_defaults(limit_range: LimitRange | None) -> list[tuple[str, str, str]]:
    if limit_range is None:
        return []
    defaults = []
    for item in limit_range.limits:
        if item.type == LIMIT_TYPE_CONTAINER:
            defaults += [("limits", name, str(value)) for name, value in item.default.items()]
            defaults += [
                ("requests", name, str(value)) for name, value in item.default_request.items()
            ]
    return defaults


def _is_rejected_by_limit_range(
    limit_range: LimitRange | None, pod: Pod, features: Features
) -> bool:
    limit_ranges = () if limit_range is None else (limit_range,)
    return any(True for _ in enforce_limit_ranges(pod, limit_ranges, features))


def _has_rejecting_quota(scope_diff: ScopeDiff, outcomes: Sequence[AdmissionOutcome]) -> bool:
    for group in (*scope_diff.before.quota_groups, *scope_diff.after.quota_groups):
        for outcome in outcomes:
            if _is_rejected_by_quota(group.strictest, outcome, scope_diff.after.features):
                return True
    return False


def _has_quota_effect(
    older: ResourceQuota | None,
    newer: ResourceQuota | None,
    outcomes: Sequence[AdmissionOutcome],
    features: Features,
) -> bool:
    """Return whether the change alters this quota's rejections; quotas are independent."""
    return any(
        _is_rejected_by_quota(older, outcome, features)
        != _is_rejected_by_quota(newer, outcome, features)
        for outcome in outcomes
    )


def _is_rejected_by_quota(
    quota: ResourceQuota | None, outcome: AdmissionOutcome, features: Features
) -> bool:
    pod, qos = outcome.validated, outcome.qos
    if quota is None or pod is None or qos is None:
        return False
    return any(True for _ in enforce_quotas(pod, qos, (quota,), features))
