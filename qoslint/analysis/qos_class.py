"""Less obvious influences on the QoS class: injection, ignored amounts and versions."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import groupby
from operator import itemgetter
from typing import NamedTuple

from qoslint.cluster.admission.effective_pod import (
    EffectivePod,
    EvaluatedWorkload,
    admit_without_injectors,
    get_common_qos,
)
from qoslint.cluster.admission.pod_evaluation import PodEvaluation
from qoslint.cluster.admission.wording import (
    describe_amount,
    describe_container,
    describe_obstacles,
    format_resource_name,
)
from qoslint.cluster.mutation.webhooks import AppliedInjector
from qoslint.core.run_cache import cache_for_run
from qoslint.k8s.admission.chain import admit_pod
from qoslint.k8s.api.defaults import map_containers
from qoslint.k8s.api.features import (
    SUPPORTED_VERSIONS,
    Features,
    KubernetesVersion,
    resolve_features,
)
from qoslint.k8s.api.pod import CPU, MEMORY, Container, FieldPath, Pod, ResourceList, Resources
from qoslint.k8s.api.pod_resources import is_pod_level_resources_set
from qoslint.k8s.api.qos import (
    GuaranteedObstacle,
    QOSClass,
    ResourceBlock,
    find_guaranteed_obstacles,
    iter_qos_blocks,
)


@dataclass(frozen=True, slots=True)
class InjectedDemotion:
    """An injected container that keeps a pod from being Guaranteed.

    `annotations` can set the missing or unequal amounts; `unset` has the display names of the
    resources that no annotation can set.
    """

    active: AppliedInjector
    container: Container
    obstacles: tuple[GuaranteedObstacle, ...]
    annotations: tuple[str, ...]
    unset: tuple[str, ...]

    @property
    def description(self) -> str:
        """The obstacles as a phrase, such as `no memory limit`."""
        return describe_obstacles(self.obstacles)


@cache_for_run(maxsize=1)  # several rules call this for the same workload in a row
def find_injected_demotions(evaluated: EvaluatedWorkload) -> tuple[InjectedDemotion, ...]:
    """Return the injected containers that make an otherwise Guaranteed pod Burstable."""
    effective = evaluated.effective
    if effective is None or not effective.injection.applied:
        return ()
    if effective.possible_classes != (QOSClass.BURSTABLE,):
        return ()
    uninjected_classes = {
        outcome.qos
        for outcome in admit_without_injectors(effective)
        if outcome.admitted is not False
    }
    return tuple(_iter_demotions(effective)) if uninjected_classes == {QOSClass.GUARANTEED} else ()


def _iter_demotions(effective: EffectivePod) -> Iterator[InjectedDemotion]:
    active = {entry.name: entry for entry in effective.injection.applied}
    changes = effective.primary_outcome.changes
    changed_by = {change.path[:2]: change.injector for change in changes if change.injector}
    all_obstacles = find_guaranteed_obstacles(
        effective.pod, effective.namespace_scope.scope.features
    )
    for path, group in groupby(all_obstacles, key=lambda obstacle: obstacle.path):
        container_obstacles = tuple(group)
        origin = effective.primary_outcome.find_origin(path)
        container = container_obstacles[0].container
        name = (origin.injector if origin else "") or changed_by.get(path[:2], "")
        if container is not None and name in active:
            yield _build_demotion(active[name], container, container_obstacles)


def _build_demotion(
    active: AppliedInjector,
    container: Container,
    container_obstacles: tuple[GuaranteedObstacle, ...],
) -> InjectedDemotion:
    keys: dict[str, None] = {}
    unset = []
    for obstacle in container_obstacles:
        fields = (("requests", obstacle.resource), ("limits", obstacle.resource))
        annotation_keys = [
            key for field in fields if (key := active.find_annotation(container.name, field))
        ]
        keys.update(dict.fromkeys(annotation_keys))
        if not annotation_keys:
            unset.append(format_resource_name(obstacle.resource))
    return InjectedDemotion(active, container, container_obstacles, tuple(keys), tuple(unset))


_QOS_RESOURCES = (CPU, MEMORY)


class IgnoredAmount(NamedTuple):
    """A PodSpec field that the QoS class ignores; `container` is None at pod level.

    `pkg/apis/core/v1/helper/qos/qos.go` ComputePodQOS considers only positive CPU and memory.
    """

    path: FieldPath
    container: Container | None
    description: str
    """The field and its value: `requests.cpu 0`."""

    @property
    def owner(self) -> str:
        """A phrase such as `container 'app'`."""
        return describe_container(self.container)


def find_non_qos_resources(evaluation: PodEvaluation) -> Iterator[IgnoredAmount]:
    """Yield claims and positive amounts other than CPU and memory, once per block.

    Only the blocks that determine the QoS class are read.
    """
    for path, container, block in _iter_authored_blocks(evaluation):
        # A missing request defaults to the limit.
        amounts = block.limits.with_items(block.requests)
        for name, quantity in amounts.items():
            if name not in _QOS_RESOURCES and quantity.nanos > 0:
                field = "limits" if block.limits.get(name) == quantity else "requests"
                yield IgnoredAmount((*path, field, name), container, f"{name} {quantity}")
        for index, claim in enumerate(block.claims):
            yield IgnoredAmount(
                (*path, "claims", index), container, f"resource claim {claim.name!r}"
            )


def _find_zero_amounts(evaluation: PodEvaluation) -> Iterator[IgnoredAmount]:
    """Yield the zero CPU and memory amounts in the blocks that determine the QoS class."""
    for path, container, block in _iter_authored_blocks(evaluation):
        for field, amounts in (("requests", block.requests), ("limits", block.limits)):
            for name, quantity in amounts.items():
                if name in _QOS_RESOURCES and quantity.nanos == 0:
                    description = f"{field}.{name} {describe_amount(quantity)}"
                    yield IgnoredAmount((*path, field, name), container, description)


@cache_for_run(maxsize=1)  # several rules call this for the same pod in a row
def find_significant_zeros(
    evaluation: PodEvaluation,
) -> tuple[tuple[IgnoredAmount, ...], QOSClass | None]:
    """Return the zero amounts that affect the QoS class, and the class without them.

    The class is None if removing them changes nothing. The zeros are then returned only if zero
    limits are all that keeps a Burstable pod from being Guaranteed.
    """
    zeros = tuple(_find_zero_amounts(evaluation))
    if not zeros or evaluation.is_demoted_by_init:
        return (), None
    scope = replace(evaluation.effective.namespace_scope.scope, quotas=())
    effective = evaluation.effective
    stripped = _remove_zeros(effective.authored)
    qos_without = get_common_qos(admit_pod(stripped, scope, (), effective.injection.injections))
    if qos_without not in (None, evaluation.qos):
        return zeros, qos_without
    limits = [obstacle.limit for obstacle in evaluation.obstacles]
    only_limits = all(limit is not None and limit.nanos == 0 for limit in limits)
    return (zeros if only_limits and evaluation.qos is QOSClass.BURSTABLE else ()), None


def _iter_authored_blocks(evaluation: PodEvaluation) -> Iterator[ResourceBlock]:
    effective = evaluation.effective
    for path, container, block in iter_qos_blocks(effective.authored, evaluation.features):
        yield ResourceBlock(effective.primary_outcome.to_effective_path(path), container, block)


def _remove_zeros(pod: Pod) -> Pod:
    def filter_amounts(amounts: ResourceList) -> ResourceList:
        return ResourceList(
            (name, quantity)
            for name, quantity in amounts.items()
            if name not in _QOS_RESOURCES or quantity.nanos
        )

    def filter_block(resources: Resources) -> Resources:
        return resources._replace(
            requests=filter_amounts(resources.requests), limits=filter_amounts(resources.limits)
        )

    stripped = map_containers(
        pod, lambda container: container._replace(resources=filter_block(container.resources))
    )
    resources = None if pod.resources is None else filter_block(pod.resources)
    return stripped._replace(resources=resources)


class VersionedQOSClass(NamedTuple):
    """A range of Kubernetes versions that give a pod a different QoS class."""

    qos: QOSClass
    first: KubernetesVersion
    last: KubernetesVersion
    reason: str
    """Their handling of pod-level resources."""

    def __str__(self) -> str:
        """Format as `Burstable on 1.31 to 1.33 (pod-level resources are dropped)`."""
        span = str(self.first) if self.first == self.last else f"{self.first} to {self.last}"
        return f"{self.qos} on {span} ({self.reason})"

    def is_near(self, version: KubernetesVersion) -> bool:
        """Return whether `version` is within one minor version of the range."""
        return self.first.minor - 1 <= version.minor <= self.last.minor + 1


def find_qos_on_other_versions(evaluation: PodEvaluation) -> Iterator[VersionedQOSClass]:
    """Yield the supported versions that give another QoS class, oldest first.

    Default feature gates are assumed. Only pod-level resources vary by version. Versions that
    reject the pod or leave its class unknown are skipped.
    """
    block = evaluation.effective.authored.resources
    if block is None:
        return
    for reason, group in groupby(
        SUPPORTED_VERSIONS,
        key=lambda version: describe_pod_level_handling(block, resolve_features(version)),
    ):
        classes = [(version, _compute_qos_on_version(version, evaluation)) for version in group]
        for qos, same in groupby(classes, key=itemgetter(1)):
            versions = [version for version, _ in same]
            if qos is not None and qos is not evaluation.qos:
                yield VersionedQOSClass(qos, versions[0], versions[-1], reason)


def describe_pod_level_handling(block: Resources, gates: Features) -> str:
    """Describe how `gates` treat pod-level resources."""
    if not gates.is_enabled("PodLevelResources"):
        return "pod-level resources are dropped"
    if not is_pod_level_resources_set(block):
        fixed = gates.is_enabled("PodLevelResourcesFixKubeletQOSClass")
        outcome = "are ignored" if fixed else "apply"
        return f"empty pod-level resources {outcome}"
    if gates.is_enabled("PodLevelResourcesFixDefaulting"):
        return "pod-level resources are defaulted after LimitRanges"
    return "pod-level resources apply"


def _compute_qos_on_version(
    version: KubernetesVersion, evaluation: PodEvaluation
) -> QOSClass | None:
    scope = replace(
        evaluation.effective.namespace_scope.scope, features=resolve_features(version), quotas=()
    )
    effective = evaluation.effective
    return get_common_qos(admit_pod(effective.authored, scope, (), effective.injection.injections))
