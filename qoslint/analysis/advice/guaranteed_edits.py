"""The edits that make a pod Guaranteed, which `explain` and the rules share."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from qoslint.analysis.equal_amounts import plan_equal_amounts
from qoslint.cluster.admission.effective_pod import EffectivePod
from qoslint.cluster.admission.what_if import TemplateEdit
from qoslint.k8s.api.pod import CPU, MEMORY, FieldPath, Pod
from qoslint.k8s.api.pod_resources import aggregate_container_limits, aggregate_container_requests
from qoslint.k8s.api.qos import GuaranteedObstacle, find_guaranteed_obstacles
from qoslint.k8s.api.quantity import ZERO, parse_quantity
from qoslint.usage.sizing import MeasuredRequest

_TRIAL_AMOUNTS = {CPU: "100m", MEMORY: "128Mi"}
"""Trial values for amounts that the user must choose."""


def plan_guaranteed_edits(
    effective: EffectivePod, requests: Sequence[MeasuredRequest]
) -> tuple[tuple[TemplateEdit, ...], frozenset[FieldPath]]:
    """Return the edits that remove every obstacle, and the paths of those with trial values."""
    blocks = map_authored_blocks(effective)
    measured = {(item.container, item.resource.value): item for item in requests}
    edits: list[TemplateEdit] = []
    placeholders: set[FieldPath] = set()
    for obstacle in collect_obstacles(effective):
        container, resource = get_container_name(obstacle), obstacle.resource
        if container not in blocks:  # It is injected.
            continue
        sections, amount = plan_equal_amounts(obstacle.limit, measured.get((container, resource)))
        paths = [(*blocks[container], "resources", section, resource) for section in sections]
        if amount is None:
            amount = _choose_trial_amount(obstacle, effective.pod)
            placeholders.update(paths)
        edits += (TemplateEdit(path, amount) for path in paths)
    return tuple(edits), frozenset(placeholders)


def collect_obstacles(effective: EffectivePod) -> Iterable[GuaranteedObstacle]:
    """Return the obstacles across all outcomes that are not rejected."""
    unique: dict[tuple[FieldPath, str], GuaranteedObstacle] = {}
    for outcome in (effective.primary_outcome, *effective.outcomes):
        if outcome.admitted is not False:
            for obstacle in find_guaranteed_obstacles(
                outcome.pod, effective.namespace_scope.scope.features
            ):
                unique.setdefault((obstacle.path, obstacle.resource), obstacle)
    return unique.values()


def map_authored_blocks(effective: EffectivePod) -> Mapping[str | None, FieldPath]:
    """Map container names, and None for the pod level, to their paths in the manifest."""
    containers = effective.authored.containers_with_paths()
    return {None: (), **{container.name: path for path, container in containers}}


def _choose_trial_amount(obstacle: GuaranteedObstacle, pod: Pod) -> str:
    """Return the least that the user would choose; at pod level, at least the containers' total."""
    resource = obstacle.resource
    example = parse_quantity(_TRIAL_AMOUNTS[resource])
    if obstacle.request and obstacle.request.nanos > 0:
        example = obstacle.request
    if obstacle.container is None:
        lists = (aggregate_container_requests(pod), aggregate_container_limits(pod))
        declared = (amounts.get(resource, ZERO) for amounts in lists)
        example = max(example, *declared, key=lambda quantity: quantity.nanos)
    return str(example)


def get_container_name(obstacle: GuaranteedObstacle) -> str | None:
    """Return the name of the container, or None for the pod level."""
    return None if obstacle.container is None else obstacle.container.name
