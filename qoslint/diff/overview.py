"""The changed pods, each before and after, and the change in each cluster's total requests."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TypeAlias

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.summary import get_pod_status
from qoslint.cluster.manifests.objects import RESOURCE_LISTS, iter_authored_containers
from qoslint.core.fields import Fields, as_mapping, get_field, get_str
from qoslint.core.grouping import group_by
from qoslint.core.results.report import PodChange
from qoslint.diff.moves import iter_shown_effects
from qoslint.diff.properties import (
    ADMITTED,
    CONTAINER,
    QOS_CLASS,
    RANK,
    REPLICAS,
    SCORE,
    get_pod_properties,
    iter_resource_properties,
)
from qoslint.diff.records import (
    ExposureChange,
    PropertyKey,
    PropertyValue,
    WorkloadChange,
)
from qoslint.diff.replicas import describe_replicas, diff_replicas
from qoslint.diff.upgrades import describe_total
from qoslint.k8s.api.quantity import QuantityError, quantity_from_json
from qoslint.source.masking.fields import mask_field
from qoslint.source.masking.messages import hide_assigned_value

_Values: TypeAlias = dict[PropertyKey, PropertyValue]

_DEFAULTS = (None, 0, "PreemptLowerPriority")
"""The values that are not worth showing for a pod that is added or removed."""
_EXPOSURE_PHRASES = {
    ExposureChange.EXPOSED: "can exceed its memory request",
    ExposureChange.FURTHER_EXPOSED: "another container can exceed its memory request",
    ExposureChange.PROTECTED: "cannot exceed its memory request",
}


def list_pod_changes(changes: Sequence[WorkloadChange]) -> tuple[PodChange, ...]:
    """Describe each change, the most harmful first. Equal ones in several clusters are joined."""
    pods = []
    for pod, equal in group_by(sorted(changes, key=_rank_harm), _describe_change).items():
        clusters = dict.fromkeys(change.subject.cluster for change in equal)
        pods.append(replace(pod, clusters=tuple(clusters)))
    return tuple(pods)


def sum_by_cluster(changes: Sequence[WorkloadChange]) -> dict[str, str]:
    """Describe the change in total requests for each cluster in which they change."""
    totals = {}
    counted = [item for item in changes if not (item.after and item.undeployed_reason)]
    for cluster, own in sorted(group_by(counted, lambda change: change.subject.cluster).items()):
        if total := describe_total(own):
            totals[cluster] = total
    return totals


def _rank_harm(change: WorkloadChange) -> int:
    """Put rejected pods first, then weaker QoS classes, exposed pods, other edits and the rest."""
    before, after = change.before, change.after
    if after and after.admitted is False:
        return 0
    if before and after and before.qos and after.qos and after.qos.strength < before.qos.strength:
        return 1
    if change.exposure in (ExposureChange.EXPOSED, ExposureChange.FURTHER_EXPOSED):
        return 2
    return 3 if before and after else 4


def _describe_change(change: WorkloadChange) -> PodChange:
    """Return the status and the differing values of the old and the new pod, without clusters."""
    old, new = _collect_both_sides(change)
    replicas = _get_shown_replicas(change)
    old, new = {REPLICAS: replicas[0], **old}, {REPLICAS: replicas[1], **new}
    keys = [key for key in dict.fromkeys((*new, *old)) if old.get(key) != new.get(key)]
    if not keys and not change.has_rejected_or_unknown_pod:
        # Only the node differs, so show the effect of that.
        scores = [item for item in change.differences if item.key.field == SCORE]
        keys = [item.key for item in scores]
        old = {item.key: item.before for item in scores}
        new = {item.key: item.after for item in scores}
    for key, before, after in iter_shown_effects(change):
        old[key], new[key] = before, after
        if key not in keys:
            keys.insert(0 if key.field == RANK else len(keys), key)
    is_paired = change.before is not None and change.after is not None
    sides = []
    for evaluated, values in ((change.before, old), (change.after, new)):
        lines = []
        if evaluated:
            lines = [get_pod_status(evaluated), *_format_values(values, keys, is_paired)]
            if evaluated.label != change.subject.label:
                lines.append(f"as {evaluated.label}")
        sides.append(lines)
    if change.exposure:
        sides[1].append(_EXPOSURE_PHRASES[change.exposure])
    if reason := change.undeployed_reason:
        if change.after:  # A script may still apply it.
            sides[1][0] = f"if it is deployed: {sides[1][0]}"
        sides[1][:0] = "not deployed", reason
    return PodChange(
        label=change.subject.label,
        clusters=(),
        before=tuple(sides[0]),
        after=tuple(sides[1]),
        has_rank=any(key.field == RANK for key in keys),
        has_score=any(key.field == SCORE for key in keys),
    )


def _get_shown_replicas(change: WorkloadChange) -> tuple[PropertyValue, PropertyValue]:
    """Return the number of pods before and after. Both are None if there is nothing to show."""
    if change.before is None:
        return None, describe_replicas(change.subject)
    if change.after is None:
        return describe_replicas(change.subject), None
    if difference := diff_replicas(change):
        old, new = ("unknown" if value is None else value for value in difference[1:])
        return old, new
    return None, None


def list_amounts(evaluated: EvaluatedWorkload) -> dict[str, dict[str, str]]:
    """Return the requests and limits of each container, and under "" those of the pod.

    A pod that is rejected or unknown has those of its manifest.
    """
    is_admitted = evaluated.effective is not None and evaluated.admitted is not False
    values = _collect_values(evaluated) if is_admitted else _collect_written_values(evaluated)
    amounts: dict[str, dict[str, str]] = {}
    for key, value in values.items():
        if key.field == CONTAINER:
            amounts.setdefault(key.container, {})
        elif key.container or key.field.startswith("resources."):
            amounts.setdefault(key.container, {})[key.field] = str(value)
    return amounts


def find_spelling(evaluated: EvaluatedWorkload, key: PropertyKey, value: PropertyValue) -> str:
    """Return how the manifest writes an amount, such as `1024Mi` for `1Gi`; "" if it does not."""
    if not isinstance(value, str):
        return ""
    written = _collect_written_values(evaluated)
    # A request that is not set follows its limit.
    for field in (key.field, key.field.replace("requests.", "limits.", 1)):
        text = written.get(key._replace(field=field))
        if isinstance(text, str):
            with suppress(QuantityError):
                # The API server rounds up to thousandths.
                amounts = {quantity_from_json(item).milli_value() for item in (text, value)}
                if len(amounts) == 1:
                    return text
    return ""


def _collect_both_sides(change: WorkloadChange) -> tuple[_Values, _Values]:
    """Return the values of the old pod and of the new one, as far as they can be compared.

    Admission stops at a rejection, so that pod may lack its priority, defaults and sidecars. The
    row then has the values in the manifests, and the defaults that both pods got.
    """
    old, new = _collect_values(change.before), _collect_values(change.after)
    if not change.has_rejected_or_unknown_pod:
        return old, new
    shared = [key for key in new if key.container and key in old]
    return (
        _collect_written_values(change.before) | {key: old[key] for key in shared},
        _collect_written_values(change.after) | {key: new[key] for key in shared},
    )


def _collect_written_values(evaluated: EvaluatedWorkload | None) -> _Values:
    """Return the PriorityClass and amounts in the manifest, which may be invalid."""
    if evaluated is None:
        return {}
    spec = evaluated.workload.pod_spec
    priority_class = hide_assigned_value(get_str(spec, "priorityClassName"))
    values: _Values = {PropertyKey("priorityClassName"): priority_class or None}
    values |= _iter_written_amounts(spec, "")
    for _, container in iter_authored_containers(spec):
        name = get_str(container, "name")
        values |= _iter_written_amounts(container, name)
        values[PropertyKey(CONTAINER, name)] = CONTAINER
    return values


def _iter_written_amounts(owner: Fields, container: str) -> Iterator[tuple[PropertyKey, str]]:
    """Yield the requests and limits of a container or, for "", of the pod."""
    prefix = "" if container else "resources."
    for section in RESOURCE_LISTS:
        for resource, amount in as_mapping(get_field(owner, "resources", section)).items():
            if isinstance(amount, str | int | float):
                shown = str(mask_field(amount, (section, resource)))
                yield PropertyKey(f"{prefix}{section}.{resource}", container), shown


def _collect_values(evaluated: EvaluatedWorkload | None) -> _Values:
    """Return the priority and amounts of a pod after admission."""
    if evaluated is None or evaluated.effective is None:
        return {}
    values = dict(get_pod_properties(evaluated.effective, ()))
    for _, container in evaluated.effective.pod.containers_with_paths():
        values |= iter_resource_properties(container.resources, container.name)
        values[PropertyKey(CONTAINER, container.name)] = str(container.type)
    return {key: value for key, value in values.items() if key not in (ADMITTED, QOS_CLASS)}


def _format_values(values: _Values, keys: Sequence[PropertyKey], is_paired: bool) -> Iterator[str]:
    """Yield a line for the pod and for each container: `app: requests.cpu 1, limits.cpu none`."""
    for container, own in group_by(keys, lambda key: key.container).items():
        if container and PropertyKey(CONTAINER, container) in own and not _has_any(values, own):
            continue  # Only the other revision has the container.
        parts = []
        for key in own:
            value = values.get(key)
            names = {SCORE: f"oom_score_adj on {key.node}", RANK: f"eviction rank on {key.node}:"}
            name = names.get(key.field, key.field)
            is_default = value in _DEFAULTS and key != REPLICAS
            if key.field != CONTAINER and (is_paired or not is_default):
                text = "none" if value is None else value
                parts.append(f"{name} {text}")
        if container:
            yield f"{container}: {', '.join(parts) or 'no requests or limits'}"
        elif parts:
            yield ", ".join(parts)


def _has_any(values: _Values, keys: Sequence[PropertyKey]) -> bool:
    return any(key in values for key in keys)
