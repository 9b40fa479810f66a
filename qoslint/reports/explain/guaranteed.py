"""Edits that make a pod Guaranteed, verified by admitting the edited pod.

A request and a limit that differ can be made equal in three ways, which are tried in this order:

    manifest                          preferred      opposite       both
    request 1Gi, limit 2Gi            request 2Gi    limit 1Gi      2Gi and 2Gi
    request 1Gi, default limit 2Gi    limit 1Gi      request 2Gi    2Gi and 2Gi

The preferred edit keeps what the manifest declares, and the limit if it declares both. Setting both
fields is a last resort, for namespaces in which the order of several LimitRanges decides.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import islice
from typing import NamedTuple, TypeAlias, TypedDict

from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.cluster.admission.what_if import TemplateEdit, admit_with_edits
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.workloads import Workload
from qoslint.k8s.api.pod import CPU, MEMORY, FieldPath, Pod, Resources
from qoslint.k8s.api.pod_resources import aggregate_container_limits, aggregate_container_requests
from qoslint.k8s.api.qos import GuaranteedObstacle, QOSClass, find_guaranteed_obstacles
from qoslint.k8s.api.quantity import ZERO, Quantity, parse_quantity
from qoslint.k8s.kubelet.oom import GUARANTEED_OOM_SCORE_ADJ
from qoslint.output.documents import RejectionJson, serialize_rejections
from qoslint.reports.explain.edits import CostJson, EditSetJson, serialize_cost, serialize_edit_set

_EXAMPLE_AMOUNTS = {CPU: "100m", MEMORY: "128Mi"}
"""Trial values for amounts that the user must choose."""

_MAX_LISTED = 5
_MIN_MEMORY_LIMIT = 1024
"""Bytes; a smaller limit is a mistyped suffix."""

_FieldChooser: TypeAlias = Callable[[str, Resources], tuple[str, ...]]
"""Given a resource and the declared block, returns `requests`, `limits` or both to overwrite."""


class ObstacleJson(TypedDict):
    """A resource that prevents the Guaranteed class."""

    container: str | None
    resource: str


class ProposalJson(EditSetJson):
    """A set of edits and the result of admitting the edited pod."""

    works: bool
    """Whether the edited pod is Guaranteed and not rejected."""
    admitted: bool | None
    rejections: list[RejectionJson]
    remaining: list[ObstacleJson]
    """Resources that still prevent the Guaranteed class."""
    cost: CostJson | None


class GuaranteedJson(TypedDict):
    """Proposals, the preferred one first, and injected containers that they cannot change."""

    alreadyGuaranteed: bool
    oomScoreAdj: int
    """Score of every container in a Guaranteed pod."""
    injected: list[str]
    """Injected containers that prevent the Guaranteed class."""
    edits: list[ProposalJson]
    """Proposals, the preferred one first."""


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
    for choose_fields in (_choose_preferred_field, _choose_opposite_field, _choose_both_fields):
        if choose_fields is _choose_both_fields and any(proposal.works for proposal in tried):
            return
        edits, placeholders = _plan_edits(effective, choose_fields)
        if not edits or any(edits == other.edits for other in tried):
            continue
        after = admit_with_edits(workload, edits, cluster)
        proposal = GuaranteedProposal(edits, placeholders, after)
        # The preferred proposal is shown even if it fails, together with the reason.
        is_usable = proposal.works and not any(map(_is_tiny_memory_limit, edits))
        if is_usable or not tried:
            yield proposal
        tried.append(proposal)


def _choose_preferred_field(resource: str, authored: Resources) -> tuple[str, ...]:
    only_requested = resource in authored.requests and resource not in authored.limits
    return ("limits",) if only_requested else ("requests",)


def _choose_opposite_field(resource: str, authored: Resources) -> tuple[str, ...]:
    prefers_limit = _choose_preferred_field(resource, authored) == ("limits",)
    return ("requests",) if prefers_limit else ("limits",)


def _choose_both_fields(resource: str, authored: Resources) -> tuple[str, ...]:
    """Set both fields, so that the order of LimitRanges no longer matters."""
    return ("requests", "limits")


def _is_tiny_memory_limit(edit: TemplateEdit) -> bool:
    is_limit = edit.path[-2:] == ("limits", MEMORY) and edit.value is not None
    return is_limit and parse_quantity(edit.value).value() < _MIN_MEMORY_LIMIT


def _plan_edits(
    effective: EffectivePod, choose_fields: _FieldChooser
) -> tuple[tuple[TemplateEdit, ...], frozenset[FieldPath]]:
    """Return the edits that remove every obstacle, and the paths of those with example values."""
    blocks = _map_authored_blocks(effective)
    edits, placeholders = [], set()
    for obstacle in _collect_obstacles(effective):
        container = _get_container_name(obstacle)
        if container not in blocks:  # It is injected.
            continue
        block_path, authored = blocks[container]
        fields, amount = _equalize(obstacle, authored, choose_fields)
        value = _choose_example(obstacle, effective.pod) if amount is None else str(amount)
        for field in fields:
            path = (*block_path, "resources", field, obstacle.resource)
            edits.append(TemplateEdit(path, value))
            if amount is None:
                placeholders.add(path)
    return tuple(edits), frozenset(placeholders)


def _equalize(
    obstacle: GuaranteedObstacle, authored: Resources, choose_fields: _FieldChooser
) -> tuple[tuple[str, ...], Quantity | None]:
    """Return the fields to set and their value, which is None if the user must choose it."""
    resource, request, limit = obstacle.resource, obstacle.request or ZERO, obstacle.limit or ZERO
    if request.nanos > 0 and limit.nanos > 0:
        fields = choose_fields(resource, authored)
        return fields, request if fields == ("limits",) else limit
    if limit.nanos > 0:
        return ("requests",), limit
    if request.nanos > 0:
        return ("limits",), request
    # A container's request defaults to its limit unless declared.
    needs_request = resource in authored.requests or obstacle.container is None
    return ("requests", "limits") if needs_request else ("limits",), None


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


def _choose_example(obstacle: GuaranteedObstacle, pod: Pod) -> str:
    """Return a trial amount; at pod level, at least the containers' total."""
    resource = obstacle.resource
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


def _serialize_proposal(
    proposal: GuaranteedProposal, evaluated: EvaluatedWorkload, before: EffectivePod
) -> ProposalJson:
    after, workload = proposal.after.effective, evaluated.workload
    features = before.namespace_scope.scope.features
    remaining = () if after is None else find_guaranteed_obstacles(after.pod, features)
    cost = None
    if after is not None and proposal.works and not proposal.placeholders:
        cost = serialize_cost(before.pod, after.pod, workload.replicas, features)
    return {
        **serialize_edit_set(proposal.edits, proposal.placeholders, workload),
        "works": proposal.works,
        "admitted": proposal.after.admitted,
        "rejections": serialize_rejections(proposal.after.rejections[:_MAX_LISTED]),
        "remaining": [
            {"container": _get_container_name(obstacle), "resource": obstacle.resource}
            for obstacle in islice(remaining, _MAX_LISTED)
        ],
        "cost": cost,
    }


def _get_container_name(obstacle: GuaranteedObstacle) -> str | None:
    return None if obstacle.container is None else obstacle.container.name
