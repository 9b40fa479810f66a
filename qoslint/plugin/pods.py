"""A pod and its containers, as rules see them.

A view shows the pod after admission, but its references lead to the manifest. If an injector puts
a proxy before `app`, then `app` is `containers[1]` of the pod, and `app.ref("image")` still points
at `containers[0].image` of the Deployment.

The command line runs without the garbage collector, so views must not form reference cycles.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property

from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.cluster.admission.pod_evaluation import (
    PodEvaluation,
    evaluate_pod,
    find_default_sources,
)
from qoslint.cluster.admission.wording import describe_container
from qoslint.cluster.assembly.cluster import get_default_priority
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.core.results.findings import HERE, FieldPart, FieldRef, RelatedField
from qoslint.core.span import FieldPath
from qoslint.eviction.groups import EvictionGroup, compute_eviction_group
from qoslint.eviction.usage import compute_max_memory
from qoslint.k8s.api.pod import (
    MEMORY,
    Container,
    ContainerType,
    is_critical_pod,
    is_node_critical_pod,
)
from qoslint.k8s.api.pod_resources import (
    aggregate_container_requests,
    compute_eviction_requests,
    pod_limits,
    pod_requests,
)
from qoslint.k8s.api.priority import SYSTEM_PRIORITY_CLASSES
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import ZERO, Quantity, QuantityFormat, new_quantity
from qoslint.k8s.kubelet.cgroups import get_container_limit


class ContainerView:
    """A container after admission, including its LimitRange defaults."""

    __slots__ = ("_container", "_effective", "_owner", "_path")

    def __init__(
        self,
        container: Container,
        path: FieldPath,
        effective: EffectivePod,
        owner: EvaluatedWorkload | None,
    ) -> None:
        """Wrap the container at `path` of the effective pod."""
        self._container = container
        self._path = path
        self._effective = effective
        self._owner = owner

    @property
    def name(self) -> str:
        """The container's name."""
        return self._container.name

    @property
    def image(self) -> str:
        """The image, as written."""
        return self._container.image

    @property
    def label(self) -> str:
        """A phrase for messages: `container 'app'`, `init container 'setup'`, `sidecar 'proxy'`."""
        return describe_container(self._container)

    @property
    def is_init(self) -> bool:
        """Whether it ends before the regular containers start. False for a sidecar."""
        return self._container.type is ContainerType.INIT

    @property
    def is_sidecar(self) -> bool:
        """Whether it is an init container with `restartPolicy: Always`."""
        return self._container.type is ContainerType.SIDECAR

    @property
    def is_injected(self) -> bool:
        """Whether a webhook or policy adds it, so that it is not in the manifest."""
        origin = self._effective.primary_outcome.find_origin(self._path)
        return origin is not None and origin.authored_path is None

    @property
    def path(self) -> FieldPath:
        """The path in the admitted pod's spec, such as `("containers", 0)`."""
        return self._path

    @property
    def requests(self) -> Mapping[str, Quantity]:
        """The container's own requests, by resource name."""
        return self._container.resources.requests

    @property
    def limits(self) -> Mapping[str, Quantity]:
        """The container's own limits, by resource name."""
        return self._container.resources.limits

    def request(self, resource: str) -> Quantity:
        """Return the request, or zero if there is none."""
        return self.requests.get(resource, ZERO)

    def limit(self, resource: str) -> Quantity:
        """Return the limit that applies: the container's, else the pod-level one, else zero."""
        effective = self._effective
        return get_container_limit(effective.pod, self._container, resource, effective.features)

    def ref(self, *path: str | int, part: FieldPart = FieldPart.ENTRY) -> FieldRef:
        """Return a reference to a field of the container, which need not exist."""
        return _build_ref(self._owner, (*self._path, *path), part)

    def report_unsized(self, *path: str, part: FieldPart = FieldPart.ENTRY) -> RelatedField:
        """Internal: point at a field of a further container that needs a memory request."""
        message = f"{self.label} has no memory request"
        return RelatedField(self.ref(*path, part=part), message, needs_same_fix=True)


@dataclass(frozen=True, slots=True)
class OomScore:
    """The oom_score_adj of a container on one node profile."""

    node: str
    container: ContainerView
    score: int


class PodView:
    """A pod after defaulting, LimitRanges, priority admission and sidecar injection."""

    def __init__(
        self,
        effective: EffectivePod,
        kubelets: tuple[Kubelet, ...],
        owner: EvaluatedWorkload | None = None,
        evaluation: PodEvaluation | None = None,
        main_index: int = 0,
    ) -> None:
        """Wrap a pod. Without an `owner`, the engine binds each reference to all its workloads."""
        self.effective = effective
        """Internal: the result of admission."""
        self.kubelets = kubelets
        """Internal: the kubelets of the cluster."""
        self._pod = effective.pod
        self._owner = owner
        self._evaluation = evaluation
        self._main_index = main_index

    @cached_property
    def evaluation(self) -> PodEvaluation:
        """Internal: the causes of the QoS class. Raises ValueError if the class is unknown."""
        evaluation = self._evaluation or evaluate_pod(self.effective, self.kubelets)
        if evaluation is None:
            raise ValueError("the pod's QoS class is unknown")
        return evaluation

    @property
    def namespace(self) -> str:
        """The namespace; `default` if none is stated."""
        return self.effective.namespace

    @cached_property
    def containers(self) -> tuple[ContainerView, ...]:
        """The init containers and sidecars, followed by the regular containers."""
        return tuple(
            ContainerView(container, path, self.effective, self._owner)
            for path, container in self._pod.containers_with_paths()
        )

    @cached_property
    def main_container(self) -> ContainerView:
        """The default container of kubectl, else the one named like the workload or its chart.

        Otherwise, it is the first regular container of the manifest.
        """
        path = self.effective.primary_outcome.to_effective_path(("containers", self._main_index))
        for container in self.containers:
            if container.path == path:
                return container
        # An exported Pod is not validated, so it can lack containers.
        return ContainerView(Container(""), path, self.effective, self._owner)

    def list_unsized_containers(self) -> list[ContainerView]:
        """Return the manifest's long-running containers without a memory request, main first."""
        unsized = [
            item
            for item in self.containers
            if not (item.request(MEMORY).nanos or item.is_init or item.is_injected)
        ]
        return sorted(unsized, key=lambda item: item.path != self.main_container.path)

    @property
    def qos(self) -> QOSClass | None:
        """The QoS class, or None if it is unknown. It is always known in `check_pod`."""
        return self._evaluation.qos if self._evaluation else self.effective.qos

    @property
    def eviction_group(self) -> EvictionGroup | None:
        """How early memory pressure can evict the pod, or None if its resources are unknown.

        If the kubelets of the cluster differ, this is the earliest group on any of them.
        """
        effective = self.effective
        if self.qos is None or effective.has_unknown_containers:
            return None
        versions = [kubelet.features for kubelet in self.kubelets] or [effective.features]
        groups = {compute_eviction_group(self._pod, features) for features in versions}
        return next(group for group in EvictionGroup if group in groups)

    @property
    def oom_scores(self) -> tuple[OomScore, ...]:
        """The scores of all but init containers, grouped by node profile; empty without nodes."""
        if self.qos is None:
            return ()
        by_path = {container.path: container for container in self.containers}
        return tuple(
            OomScore(entry.kubelet.node.name, by_path[entry.path], entry.score)
            for entry in self.evaluation.iter_running_scores()
        )

    @property
    def priority(self) -> int | None:
        """The priority, or None if the PriorityClass was not found."""
        return self._pod.priority

    @property
    def priority_class_name(self) -> str:
        """The PriorityClass that the manifest names, or ""."""
        return self.effective.authored.priority_class_name

    @property
    def system_priority(self) -> int | None:
        """The value of the built-in PriorityClass that the manifest names, if it names one."""
        priority_class = SYSTEM_PRIORITY_CLASSES.get(self.priority_class_name)
        return priority_class.value if priority_class else None

    @property
    def default_priority(self) -> int:
        """The priority that the cluster gives to pods without a PriorityClass."""
        return get_default_priority(self.effective.namespace_scope)

    @property
    def is_critical(self) -> bool:
        """Whether the kubelet never evicts the pod: it is static or has a system priority."""
        return is_critical_pod(self._pod)

    @property
    def is_node_critical(self) -> bool:
        """Whether the pod is `system-node-critical`, and so has the lowest OOM score."""
        return is_node_critical_pod(self._pod)

    @property
    def is_static(self) -> bool:
        """Whether it is a static pod, or the API server's mirror of one."""
        return self._pod.static or self._pod.mirror

    @property
    def is_windows(self) -> bool:
        """Whether it is a Windows pod, which has no cgroups or OOM scores."""
        return self._pod.os == "windows"

    def request(self, resource: str) -> Quantity:
        """Return the total request that the scheduler reserves, or zero."""
        return pod_requests(self._pod, self.effective.features).get(resource, ZERO)

    def limit(self, resource: str) -> Quantity | None:
        """Return the total of the declared limits, or None if there are none.

        Containers without a limit add nothing; see `max_memory`.
        """
        return pod_limits(self._pod, self.effective.features).get(resource)

    def sum_container_requests(self, resource: str) -> Quantity:
        """Return the containers' total request, which pod-level resources can hide."""
        return aggregate_container_requests(self._pod).get(resource, ZERO)

    def eviction_request(self, resource: str) -> Quantity:
        """Return the CPU, memory or ephemeral storage request that eviction compares usage with."""
        return compute_eviction_requests(self._pod, self.effective.features).get(resource, ZERO)

    @property
    def max_memory(self) -> Quantity | None:
        """The most memory that the running pod can use, or None if it is unlimited."""
        maximum = compute_max_memory(self._pod, self.effective.features)
        return None if maximum is None else new_quantity(maximum, QuantityFormat.BINARY_SI)

    def ref(self, *path: str | int, part: FieldPart = FieldPart.ENTRY) -> FieldRef:
        """Return a reference to a field of the pod spec, which need not exist."""
        return _build_ref(self._owner, path, part)

    def find_defaults(self, *path: str | int) -> tuple[RelatedField, ...]:
        """Return the fields of LimitRanges and other objects that set values under `path`."""
        return tuple(find_default_sources(self.effective, path))


def _build_ref(owner: EvaluatedWorkload | None, path: FieldPath, part: FieldPart) -> FieldRef:
    return owner.field_ref(path, part) if owner else FieldRef(HERE, path, part)
