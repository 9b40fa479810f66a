"""Attribution of a pod's changes to inputs, by reverting one input at a time.

A change raises a pod's CPU limit, and adds a default memory limit to a LimitRange. The pod becomes
rejected. Admission runs again for each input, with only that one as it was at the base revision:

    template reverted      still rejected    not a cause
    LimitRange reverted    admitted          the cause
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import replace
from functools import cache
from typing import NamedTuple, TypeAlias

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.cluster.scopes import NamespaceScope
from qoslint.core.results.findings import FieldPart
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.diff.fields import diff_masked, diff_templates, format_field_value
from qoslint.diff.injection import InjectedPod, diff_injector_inputs
from qoslint.diff.nodes import diff_node_fields
from qoslint.diff.properties import PodProperties, diff_properties, get_pod_properties
from qoslint.diff.records import (
    CauseKind,
    ChangeCause,
    FieldChange,
    InputChangeType,
    PropertyChange,
    PropertyKey,
    RevisionRef,
    RevisionSide,
)
from qoslint.diff.scopes import SCOPE_ATTRIBUTES, ScopeDiff, diff_scopes, filter_relevant_changes
from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.admission.injection import Injection
from qoslint.k8s.admission.scope import AdmissionScope
from qoslint.k8s.api.pod import Pod

_NAMESPACED = (CauseKind.LIMIT_RANGE, CauseKind.QUOTA)
_METADATA = ("metadata", "status", "apiVersion", "kind")


class PodInputs(NamedTuple):
    """The inputs that determine an effective pod and its properties."""

    authored: Pod
    scope: AdmissionScope
    injections: tuple[Injection, ...]
    kubelets: tuple[Kubelet, ...]


class MatchedWorkload(NamedTuple):
    """A workload that exists in both revisions, with its clusters."""

    before: EvaluatedWorkload
    after: EvaluatedWorkload
    base_cluster: EvaluatedCluster
    head_cluster: EvaluatedCluster


class PossibleCause(NamedTuple):
    """A changed input, and the head inputs with only that one reverted."""

    cause: ChangeCause
    reverted: PodInputs


def _get_pod_inputs(effective: EffectivePod, cluster: EvaluatedCluster) -> PodInputs:
    """Return the inputs that produced an effective pod."""
    scope, injections = effective.namespace_scope.scope, effective.injection.injections
    return PodInputs(effective.authored, scope, injections, cluster.kubelets)


def _evaluate_inputs(effective: EffectivePod, inputs: PodInputs) -> PodProperties:
    """Run admission with `inputs` and return the resulting pod properties."""
    outcomes = admit_pod(inputs.authored, inputs.scope, (), inputs.injections)
    representative = next(
        (outcome for outcome in outcomes if outcome.admitted is not False), outcomes[0]
    )
    readmitted = replace(
        effective, authored=inputs.authored, outcomes=outcomes, primary_outcome=representative
    )
    return get_pod_properties(readmitted, inputs.kubelets)


ScopeDiffer: TypeAlias = Callable[[CauseKind, NamespaceScope, NamespaceScope], ScopeDiff]


def create_scope_differ() -> ScopeDiffer:
    """Return a memoized `diff_scopes`, because many workloads share a scope."""
    return cache(lambda kind, before, after: diff_scopes(kind, before.scope, after.scope))


def _iter_possible_causes(
    pair: MatchedWorkload, before: EffectivePod, after: EffectivePod, scope_differ: ScopeDiffer
) -> Iterator[PossibleCause]:
    """Yield each changed input that can affect the pod."""
    old, new = _get_pod_inputs(before, pair.base_cluster), _get_pod_inputs(after, pair.head_cluster)
    if old.authored != new.authored:
        for cause in _iter_template_causes(pair):
            yield PossibleCause(cause, new._replace(authored=old.authored))
    moved = pair.before.namespace != pair.after.namespace
    if moved:
        # Another namespace has other LimitRanges, quotas and injection; that is one cause.
        scope = replace(new.scope, limit_ranges=old.scope.limit_ranges, quotas=old.scope.quotas)
        reverted = new._replace(scope=scope, injections=old.injections)
        yield PossibleCause(_build_namespace_cause(pair), reverted)
    for kind in SCOPE_ATTRIBUTES:
        if not (moved and kind in _NAMESPACED):
            yield from _iter_scope_causes(kind, pair, before, after, new, scope_differ)
    if not moved and old.injections != new.injections:
        yield PossibleCause(
            _build_injection_cause(pair, before, after), new._replace(injections=old.injections)
        )
    if old.scope.features != new.scope.features or old.scope.complete != new.scope.complete:
        scope = replace(new.scope, features=old.scope.features, complete=old.scope.complete)
        yield PossibleCause(_build_cluster_cause(pair), new._replace(scope=scope))
    yield from _iter_node_causes(pair, new)


def _iter_template_causes(pair: MatchedWorkload) -> Iterator[ChangeCause]:
    """Yield a cause for the pod template if it changed."""
    edits = diff_templates(pair.before, pair.after)
    if edits:
        yield ChangeCause(CauseKind.TEMPLATE, pair.after.label, InputChangeType.CHANGED, edits)


def _build_namespace_cause(pair: MatchedWorkload) -> ChangeCause:
    ref = RevisionRef(
        RevisionSide.HEAD,
        pair.after.workload.object.field_ref(("metadata", "namespace"), FieldPart.VALUE),
    )
    edit = FieldChange("metadata.namespace", pair.before.namespace, pair.after.namespace, ref)
    return ChangeCause(CauseKind.NAMESPACE, pair.after.label, InputChangeType.CHANGED, (edit,))


def _iter_scope_causes(
    kind: CauseKind,
    pair: MatchedWorkload,
    before: EffectivePod,
    after: EffectivePod,
    new: PodInputs,
    scope_differ: ScopeDiffer,
) -> Iterator[PossibleCause]:
    older, newer = before.namespace_scope, after.namespace_scope
    scope_diff = scope_differ(kind, older, newer)
    for change in filter_relevant_changes(scope_diff, new.authored, new.injections, after.outcomes):
        prefix = f"{pair.after.namespace}/" if kind in _NAMESPACED else ""
        old_object = _get_scope_object(older, kind, change.base_index)
        new_object = _get_scope_object(newer, kind, change.head_index)
        cause = _build_object_cause(kind, f"{kind} {prefix}{change.name}", old_object, new_object)
        yield PossibleCause(cause, new._replace(scope=scope_diff.revert(change)))


def _get_scope_object(
    scope: NamespaceScope, kind: CauseKind, index: int | None
) -> KubeObject | None:
    objects: tuple[KubeObject, ...] = getattr(scope, SCOPE_ATTRIBUTES[kind])
    return None if index is None else objects[index]


def _locate_name(side: RevisionSide, obj: KubeObject) -> RevisionRef:
    return RevisionRef(side, obj.field_ref(("metadata", "name"), FieldPart.VALUE))


def _build_object_cause(
    kind: CauseKind, label: str, before: KubeObject | None, after: KubeObject | None
) -> ChangeCause:
    """Build the cause for an added, deleted or changed object, ignoring its metadata."""
    if after is None:
        assert before is not None
        edit = FieldChange("", "present", None, _locate_name(RevisionSide.BASE, before))
        return ChangeCause(kind, label, InputChangeType.DELETED, (edit,))
    name = _locate_name(RevisionSide.HEAD, after)
    if before is None:
        edit = FieldChange("", None, "present", name)
        return ChangeCause(kind, label, InputChangeType.ADDED, (edit,))
    # If only the metadata differs, there is no field to point at.
    edits = tuple(_diff_objects(before, after)) or (FieldChange("", None, None, name),)
    return ChangeCause(kind, label, InputChangeType.CHANGED, edits)


def _diff_objects(before: KubeObject, after: KubeObject) -> Iterator[FieldChange]:
    for edit in diff_masked(_strip_metadata(before), _strip_metadata(after)):
        if edit.after is None:  # A removed field exists only at the base revision.
            ref = RevisionRef(RevisionSide.BASE, before.field_ref(edit.path))
        else:
            ref = RevisionRef(RevisionSide.HEAD, after.field_ref(edit.path))
        field = format_field_path(_shorten_path(edit.path))
        yield FieldChange(field, edit.before, edit.after, ref, after.field_ref(edit.path))


def _shorten_path(path: FieldPath) -> FieldPath:
    """Strip the `spec.limits[i]` prefix of a LimitRange field."""
    return path[3:] if path[:2] == ("spec", "limits") and len(path) > 3 else path


def _strip_metadata(obj: KubeObject) -> dict[str, object]:
    return {key: value for key, value in obj.data.items() if key not in _METADATA}


def _build_injection_cause(
    pair: MatchedWorkload, before: EffectivePod, after: EffectivePod
) -> ChangeCause:
    """Build the cause for the first changed injection, at the edited labels or annotations."""
    old = {entry.name: entry for entry in before.injection.applied}
    new = {entry.name: entry for entry in after.injection.applied}
    names = [*new, *old]
    changed = [
        name for name in names if _get_injections(before, name) != _get_injections(after, name)
    ]
    name = (changed or names)[0]  # Nothing changed if only the order did.
    if name in new:
        active = new[name]
        ref = RevisionRef(RevisionSide.HEAD, pair.after.trigger_ref(active.trigger))
        change_type = InputChangeType.CHANGED if name in old else InputChangeType.ADDED
    else:
        active = old[name]
        ref = RevisionRef(RevisionSide.BASE, pair.before.trigger_ref(active.trigger))
        change_type = InputChangeType.DELETED

    label = f"Injection by {name}" if active.injector else name
    if active.injector:
        base = InjectedPod(pair.before, pair.base_cluster)
        head = InjectedPod(pair.after, pair.head_cluster)
        edits = diff_injector_inputs(active.injector, base, head)
        is_trigger_edited = any(ref.ref in (edit.ref.ref, edit.base_ref) for edit in edits)
        # If the trigger switches the injection on or off, the other edits are details.
        if edits and (change_type is InputChangeType.CHANGED or not is_trigger_edited):
            return ChangeCause(CauseKind.INJECTION, label, change_type, tuple(edits))

    field = active.trigger.field
    earlier = later = None
    if field:  # Otherwise the trigger is in another object, such as the Namespace.
        earlier = format_field_value(get_at_path(pair.before.workload.pod_metadata, field))
        later = format_field_value(get_at_path(pair.after.workload.pod_metadata, field))
    edit = FieldChange(format_field_path(field), earlier, later, ref)
    if earlier == later:  # Something else changed, such as the injector's own configuration.
        edit = FieldChange("", None, None, ref)
    return ChangeCause(CauseKind.INJECTION, label, change_type, (edit,))


def _get_injections(effective: EffectivePod, name: str) -> list[Injection]:
    return [item for item in effective.injection.injections if item.injector == name]


def _build_cluster_cause(pair: MatchedWorkload) -> ChangeCause:
    """Build the cause for changed cluster configuration, located at the workload."""
    old, new = pair.base_cluster.cluster, pair.head_cluster.cluster
    ref = _locate_name(RevisionSide.HEAD, pair.after.workload.object)
    facts = (
        ("kubernetes", str(old.features.version), str(new.features.version)),
        ("complete", str(old.complete).lower(), str(new.complete).lower()),
        (
            "featureGates",
            _format_extra_gates(pair.base_cluster, pair.head_cluster),
            _format_extra_gates(pair.head_cluster, pair.base_cluster),
        ),
    )
    edits = tuple(
        FieldChange(name, before, after, ref) for name, before, after in facts if before != after
    )
    label = f"cluster {new.name}" if new.variant is None else "the configuration"
    return ChangeCause(CauseKind.CLUSTER, label, InputChangeType.CHANGED, edits)


def _format_extra_gates(cluster: EvaluatedCluster, other: EvaluatedCluster) -> str:
    cluster_features = cluster.cluster.features
    if cluster_features.version != other.cluster.features.version:
        return ""
    return ", ".join(sorted(cluster_features.enabled - other.cluster.features.enabled))


def _iter_node_causes(pair: MatchedWorkload, new: PodInputs) -> Iterator[PossibleCause]:
    before = {other.node.name: other for other in pair.base_cluster.kubelets}
    for kubelet in pair.head_cluster.kubelets:
        name = kubelet.node.name
        old = before.get(name)
        if old is None or old == kubelet:
            continue
        kubelets = tuple(old if other is kubelet else other for other in new.kubelets)
        cause = ChangeCause(
            CauseKind.NODE,
            f"node profile {name}",
            InputChangeType.CHANGED,
            diff_node_fields(old, kubelet),
        )
        yield PossibleCause(cause, new._replace(kubelets=kubelets))


def find_change_causes(
    pair: MatchedWorkload, changes: Iterable[PropertyChange], scope_differ: ScopeDiffer
) -> tuple[ChangeCause, ...]:
    """Return the changed inputs that cause `changes`.

    An input is a cause if reverting it alone alters a changed property. If none does, as when two
    edits have the same effect, all changed inputs are returned.
    """
    before, after = pair.before.effective, pair.after.effective
    changed_keys = {entry.key for entry in changes}
    if before is None or after is None:
        return tuple(_iter_template_causes(pair)) or (_build_unknown_cause(pair),)
    possible = list(_iter_possible_causes(pair, before, after, scope_differ))
    if len(possible) > 1:
        actual = _evaluate_inputs(after, _get_pod_inputs(after, pair.head_cluster))
        necessary = [
            entry
            for entry in possible
            if _has_effect(actual, _evaluate_inputs(after, entry.reverted), changed_keys)
        ]
        possible = necessary or possible
    return tuple(entry.cause for entry in possible) or (_build_unknown_cause(pair),)


def _has_effect(
    actual: PodProperties, reverted: PodProperties, changed_keys: Collection[PropertyKey]
) -> bool:
    return any(change.key in changed_keys for change in diff_properties(reverted, actual))


def _build_unknown_cause(pair: MatchedWorkload) -> ChangeCause:
    """Build the fallback cause for a change that no known input explains."""
    ref = _locate_name(RevisionSide.HEAD, pair.after.workload.object)
    old = ", ".join(pair.before.unknowns) or None
    new = ", ".join(pair.after.unknowns) or None
    edit = FieldChange("", old, new, ref)
    return ChangeCause(CauseKind.UNKNOWN, pair.after.label, InputChangeType.CHANGED, (edit,))
