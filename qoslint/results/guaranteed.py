"""Edits that make a pod Guaranteed, verified by admitting the edited pod."""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import islice
from typing import NamedTuple, TypedDict

from qoslint.core.span import format_field_path, get_at_path
from qoslint.k8s.api.features import Features
from qoslint.k8s.api.pod import CPU, MEMORY, FieldPath, Pod, ResourceList, Resources
from qoslint.k8s.api.pod_resources import (
    aggregate_container_limits,
    aggregate_container_requests,
    pod_requests,
)
from qoslint.k8s.api.qos import GuaranteedObstacle, QOSClass, find_guaranteed_obstacles
from qoslint.k8s.api.quantity import ZERO, Quantity, parse_quantity
from qoslint.k8s.kubelet.oom import GUARANTEED_OOM_SCORE_ADJ
from qoslint.model.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.model.admission.what_if import TemplateEdit, admit_with_edits
from qoslint.model.clusters.cluster import Cluster
from qoslint.model.manifests.objects import CONTAINER_LISTS
from qoslint.model.manifests.workloads import Workload
from qoslint.results.common import (
    LocationJson,
    QuantitiesJson,
    RejectionJson,
    defer_location,
    serialize_quantities,
    serialize_rejections,
)

_EXAMPLE_AMOUNTS = {CPU: "100m", MEMORY: "128Mi"}
"""Trial values for amounts that the user must choose."""

_MAX_LISTED = 5


_MIN_MEMORY_LIMIT = 1024
"""Bytes; a smaller limit is a mistyped suffix."""


class EditJson(TypedDict):
    """An edit of a pod template. `container` is None for a field of the pod."""

    container: str | None
    field: str
    before: str | None
    after: str | None
    at: LocationJson


class ProposedEditJson(EditJson):
    """If the user must choose the value, `after` is None and `example` is the one tested."""

    example: str | None


class ObstacleJson(TypedDict):
    """A resource that prevents the Guaranteed class."""

    container: str | None
    resource: str


class RequestChangeJson(TypedDict):
    """A pod's requests before and after an edit."""

    before: QuantitiesJson
    after: QuantitiesJson


class CostJson(TypedDict):
    """The additional requests per pod, and for all replicas if their number is known."""

    requests: RequestChangeJson
    added: QuantitiesJson
    totalAdded: QuantitiesJson | None


class ProposalJson(TypedDict):
    """A set of edits and the result of admitting the edited pod."""

    changes: list[ProposedEditJson]
    works: bool
    admitted: bool | None
    rejections: list[RejectionJson]
    remaining: list[ObstacleJson]
    cost: CostJson | None


class GuaranteedJson(TypedDict):
    """Proposals, the preferred one first, and injected containers that they cannot change."""

    alreadyGuaranteed: bool
    oomScoreAdj: int
    injected: list[str]
    edits: list[ProposalJson]


class GuaranteedProposal(NamedTuple):
    """A set of manifest edits and the workload that results."""

    edits: tuple[TemplateEdit, ...]
    placeholders: frozenset[FieldPath]
    """Fields set to an example value, which the user must replace."""
    after: EvaluatedWorkload

    @property
    def works(self) -> bool:
        """Whether the edited pod is Guaranteed and not rejected."""
        effective = self.after.effective
        return (
            effective is not None
            and effective.admitted is not False
            and effective.possible_classes == (QOSClass.GUARANTEED,)
        )


def serialize_guaranteed_edits(
    evaluated: EvaluatedWorkload, effective: EffectivePod, cluster: Cluster
) -> GuaranteedJson:
    """Serialize the edits that make an admitted pod Guaranteed, with their cost."""
    return {
        "alreadyGuaranteed": effective.possible_classes == (QOSClass.GUARANTEED,),
        "oomScoreAdj": GUARANTEED_OOM_SCORE_ADJ,
        "injected": list(_iter_injected_blockers(effective)),
        "edits": [
            _serialize_proposal(proposal, evaluated, effective)
            for proposal in propose_guaranteed_edits(evaluated.workload, effective, cluster)
        ],
    }


def propose_guaranteed_edits(
    workload: Workload, effective: EffectivePod, cluster: Cluster
) -> Iterator[GuaranteedProposal]:
    """Yield the preferred proposal, then any working alternative.

    The preferred one raises requests to limits, or adds limits where only requests exist.
    """
    tried: list[GuaranteedProposal] = []
    for fields in (_choose_preferred_field, _choose_opposite_field, _choose_both_fields):
        if fields is _choose_both_fields and any(proposal.works for proposal in tried):
            return
        fixes = tuple(_iter_edits(effective, fields))
        edits = tuple(edit for edit, _ in fixes)
        if not edits or any(edits == other.edits for other in tried):
            continue
        placeholders = frozenset(edit.path for edit, is_example in fixes if is_example)
        proposal = GuaranteedProposal(
            edits, placeholders, admit_with_edits(workload, edits, cluster)
        )
        if not tried or (proposal.works and not any(map(_is_tiny_memory_limit, edits))):
            yield proposal
        tried.append(proposal)


def _choose_preferred_field(resource: str, authored: Resources) -> tuple[str, ...]:
    only_requested = resource in authored.requests and resource not in authored.limits
    return ("limits",) if only_requested else ("requests",)


def _choose_opposite_field(resource: str, authored: Resources) -> tuple[str, ...]:
    return (
        ("requests",) if _choose_preferred_field(resource, authored) == ("limits",) else ("limits",)
    )


def _choose_both_fields(resource: str, authored: Resources) -> tuple[str, ...]:
    """Set both fields, so that the order of LimitRanges no longer matters."""
    return ("requests", "limits")


def _is_tiny_memory_limit(edit: TemplateEdit) -> bool:
    is_limit = edit.path[-2:] == ("limits", MEMORY) and edit.value is not None
    return is_limit and parse_quantity(edit.value).value() < _MIN_MEMORY_LIMIT


def _iter_edits(
    effective: EffectivePod, fields: Callable[[str, Resources], tuple[str, ...]]
) -> Iterator[tuple[TemplateEdit, bool]]:
    """Yield (edit, whether its value is only an example).

    If request and limit differ, `fields` chooses the one to overwrite; if it chooses both, they
    take the limit.
    """
    blocks = _map_authored_blocks(effective)
    for obstacle in _collect_obstacles(effective):
        name, request, limit = obstacle.resource, obstacle.request, obstacle.limit
        key = None if obstacle.container is None else obstacle.container.name
        if key not in blocks:
            continue
        path, authored = blocks[key]
        is_example = False
        has_request = request is not None and request.nanos > 0
        if limit is not None and limit.nanos > 0:
            keys = fields(name, authored) if has_request else ("requests",)
            value = str(request if keys == ("limits",) else limit)
        elif has_request:
            keys, value = ("limits",), str(request)
        else:
            # A container's request defaults to its limit unless declared.
            declared = name in authored.requests or obstacle.container is None
            keys = ("requests", "limits") if declared else ("limits",)
            value, is_example = _choose_example(name, obstacle, effective.pod), True
        for field in keys:
            yield TemplateEdit((*path, "resources", field, name), value), is_example


def _collect_obstacles(effective: EffectivePod) -> Iterable[GuaranteedObstacle]:
    """Return the obstacles across all outcomes that are not rejected."""
    unique: dict[tuple[FieldPath, str], GuaranteedObstacle] = {}
    for outcome in (effective.primary_outcome, *effective.outcomes):
        if outcome.admitted is not False:
            for obstacle in find_guaranteed_obstacles(
                outcome.pod, effective.namespace_scope.scope.features
            ):
                unique.setdefault((obstacle.path, obstacle.resource), obstacle)
    return unique.values()


def _map_authored_blocks(
    effective: EffectivePod,
) -> Mapping[str | None, tuple[FieldPath, Resources]]:
    """Map container names, and None for the pod level, to (path, declared resources)."""
    pod = effective.authored
    blocks: dict[str | None, tuple[FieldPath, Resources]] = {
        container.name: (path, container.resources)
        for path, container in pod.containers_with_paths()
    }
    return blocks | {None: ((), pod.resources or Resources())}


def _choose_example(resource: str, obstacle: GuaranteedObstacle, pod: Pod) -> str:
    """Return a trial amount; at pod level, at least the containers' total."""
    example = parse_quantity(_EXAMPLE_AMOUNTS[resource])
    if obstacle.container is None:
        lists = (aggregate_container_requests(pod), aggregate_container_limits(pod))
        declared = (amounts.get(resource, ZERO) for amounts in lists)
        example = max(example, *declared, key=lambda quantity: quantity.nanos)
    return str(example)


def _iter_injected_blockers(effective: EffectivePod) -> Iterator[str]:
    """Yield the names of injected containers that prevent the Guaranteed class."""
    blocks = _map_authored_blocks(effective)
    for obstacle in _collect_obstacles(effective):
        if obstacle.container is not None and obstacle.container.name not in blocks:
            yield obstacle.container.name


def serialize_edit(edit: TemplateEdit, workload: Workload) -> EditJson:
    """Serialize an edit of the pod template, with the value that it replaces."""
    container, field = None, edit.path
    if edit.path[0] in CONTAINER_LISTS:
        container = get_at_path(workload.pod_spec, (*edit.path[:2], "name"))
        field = edit.path[3:] if edit.path[2] == "resources" else edit.path[2:]
    before = get_at_path(workload.pod_spec, edit.path)
    return {
        "container": container if isinstance(container, str) else None,
        "field": format_field_path(field),
        "before": before if before is None or isinstance(before, str) else json.dumps(before),
        "after": edit.value,
        "at": defer_location(workload.field_ref(edit.path)),
    }


def _serialize_proposal(
    proposal: GuaranteedProposal, evaluated: EvaluatedWorkload, before: EffectivePod
) -> ProposalJson:
    after, workload = proposal.after.effective, evaluated.workload
    features = before.namespace_scope.scope.features
    remaining = () if after is None else find_guaranteed_obstacles(after.pod, features)
    return {
        "changes": [
            {
                **serialize_edit(edit, workload),
                "after": None if edit.path in proposal.placeholders else edit.value,
                "example": edit.value if edit.path in proposal.placeholders else None,
            }
            for edit in proposal.edits
        ],
        "works": proposal.works,
        "admitted": proposal.after.admitted,
        "rejections": serialize_rejections(proposal.after.rejections[:_MAX_LISTED]),
        "remaining": [
            {
                "container": None if obstacle.container is None else obstacle.container.name,
                "resource": obstacle.resource,
            }
            for obstacle in islice(remaining, _MAX_LISTED)
        ],
        "cost": _serialize_cost(before.pod, after.pod, evaluated.workload.replicas, features)
        if after is not None and proposal.works and not proposal.placeholders
        else None,
    }


def _serialize_cost(before: Pod, after: Pod, replicas: int | None, features: Features) -> CostJson:
    """Serialize the scheduler's reservation before and after the edits."""
    old, new = pod_requests(before, features), pod_requests(after, features)
    added = {
        name: quantity - old.get(name, ZERO)
        for name, quantity in new.items()
        if quantity.nanos != old.get(name, ZERO).nanos
    }
    return {
        "requests": {"before": serialize_quantities(old), "after": serialize_quantities(new)},
        "added": serialize_quantities(ResourceList(added)),
        "totalAdded": None
        if replicas is None
        else {
            name: multiply_quantity(quantity, replicas).canonical()
            for name, quantity in added.items()
        },
    }


def multiply_quantity(quantity: Quantity, count: int) -> Quantity:
    """Return exactly `count` times `quantity`."""
    return replace(quantity, nanos=quantity.nanos * count, text=None)
