"""Records of a pod's admission: changes, rejections, warnings and unknown dependencies."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

from qoslint.k8s.api.pod import FieldPath, Pod
from qoslint.k8s.api.qos import QOSClass

_CONTAINER_LISTS = (("initContainers",), ("containers",))


class AdmissionStage(StrEnum):
    """A stage of pod creation; all but `DEFAULTS`, `INJECTOR` and `POLICY` can reject the pod."""

    DECODE = "Decode"
    DEFAULTS = "Defaulting"
    VALIDATION = "Validation"
    LIMIT_RANGER = "LimitRanger"
    PRIORITY = "Priority"
    RUNTIME_CLASS = "RuntimeClass"
    INJECTOR = "Injector"
    POLICY = "Policy"
    RESOURCE_QUOTA = "ResourceQuota"


class RejectionReason(StrEnum):
    """The reason code of a rejection, which stays the same when Kubernetes rewords a message."""

    QUANTITY = "invalid quantity"
    REQUEST_ABOVE_LIMIT = "request above limit"
    REQUEST_ABOVE_DEFAULT_LIMIT = "request above default limit"
    LIMIT_RANGE = "container violates LimitRange"
    POD_LIMIT_RANGE = "pod violates LimitRange"
    POD_LEVEL = "containers exceed pod-level resources"
    HUGEPAGES = "invalid huge pages"
    INJECTED = "invalid after injection"
    QUOTA_REQUIRED_FIELD = "missing field required by ResourceQuota"
    NO_PRIORITY_CLASS = "PriorityClass not found"
    NO_RUNTIME_CLASS = "RuntimeClass not found"
    RESERVED_PRIORITY = "reserved PriorityClass name or value"
    OTHER = "other API server error"


@dataclass(frozen=True, slots=True)
class AdmissionCause:
    """The object and field that caused a change or rejection.

    `index` refers to the scope's tuple of that kind, and `path` to the object's JSON. A derived
    LimitRange default points at the key it was derived from, such as `max`.
    """

    index: int
    kind: str
    path: FieldPath


class AdmissionChange(NamedTuple):
    """A field set by an admission stage, with values formatted as in Kubernetes.

    `path` refers to the final pod spec. `before` is None if the field was absent.
    """

    stage: AdmissionStage
    path: FieldPath
    before: str | None
    after: str
    cause: AdmissionCause | None = None
    injector: str = ""


class AdmissionRejection(NamedTuple):
    """A rejection by an admission stage, with Kubernetes' message.

    `path` is the deepest field concerned: in the pod spec for a pod, from the root for a workload.
    """

    stage: AdmissionStage
    message: str
    path: FieldPath
    cause: AdmissionCause | None = None
    reason: RejectionReason = RejectionReason.OTHER
    containers: frozenset[str] = frozenset()
    """The names of all containers that lack a field which a quota requires."""
    missing_resources: frozenset[str] = frozenset()
    """The resources of those fields, such as `memory`."""


class UnknownDependency(NamedTuple):
    """An object that the outcome depends on but that the scope does not contain.

    `path` is the pod spec field that refers to it. `name` is `order` if there were too many
    LimitRange orders to evaluate.
    """

    kind: str
    name: str
    path: FieldPath


class APIWarning(NamedTuple):
    """A warning that the API server returns, and the path of the field concerned."""

    message: str
    path: FieldPath


class ContainerOrigin(NamedTuple):
    """The origin of a container in a pod after injection.

    `authored_path` is its path in the input pod, or None if it was injected. `injector` names the
    injector that added it or changed its resources.
    """

    authored_path: FieldPath | None
    injector: str = ""


class AdmissionOutcome(NamedTuple):
    """One possible result of admitting a pod.

    `pod` is the pod after the last stage that ran, `validated` the pod that validation saw (storage
    can reformat quantities), and `qos` the QoS class at creation. The last two are None after a
    rejection by a mutating plugin but set after a later one, so check `admitted` first.

    `limit_range_order` and `global_default` record the assumed LimitRange order and default
    PriorityClass, as indexes into the scope. `reinvocation_order` is the LimitRange order after
    injection, if it differs. `origins` has one entry per container, and is empty without injection.
    """

    pod: Pod
    changes: tuple[AdmissionChange, ...] = ()
    rejections: tuple[AdmissionRejection, ...] = ()
    unknowns: tuple[UnknownDependency, ...] = ()
    validated: Pod | None = None
    qos: QOSClass | None = None
    limit_range_order: tuple[int, ...] = ()
    global_default: int | None = None
    reinvocation_order: tuple[int, ...] = ()
    origins: tuple[ContainerOrigin, ...] = ()

    def with_changes(self, pod: Pod, changes: Iterable[AdmissionChange]) -> AdmissionOutcome:
        """Return the outcome with a new pod and the changes that produced it."""
        if pod is self.pod:
            return self
        return self._replace(pod=pod, changes=(*self.changes, *changes))

    def with_rejections(self, rejections: Iterable[AdmissionRejection]) -> AdmissionOutcome:
        """Return the outcome with `rejections` appended."""
        added = tuple(rejections)
        return self._replace(rejections=(*self.rejections, *added)) if added else self

    def with_unknown(self, unknown: UnknownDependency) -> AdmissionOutcome:
        """Return the outcome with an unknown dependency appended."""
        return self._replace(unknowns=(*self.unknowns, unknown))

    def find_origin(self, path: FieldPath) -> ContainerOrigin | None:
        """Return the origin of the container at or above `path`, or None outside containers."""
        if path[:1] not in _CONTAINER_LISTS or len(path) < 2:
            return None
        if not self.origins:
            return ContainerOrigin(path[:2])
        offset = 0 if path[0] == "initContainers" else len(self.pod.init_containers)
        index = path[1]
        assert isinstance(index, int)
        return self.origins[offset + index]

    def to_authored_path(self, path: FieldPath) -> FieldPath:
        """Map a path to the input pod; an injected container maps to its container list."""
        origin = self.find_origin(path) if self.origins else None
        if origin is None:
            return path
        return path[:1] if origin.authored_path is None else (*origin.authored_path, *path[2:])

    def to_effective_path(self, path: FieldPath) -> FieldPath:
        """Map a path in the input pod to this pod; the inverse of `to_authored_path`."""
        containers = self.pod.containers_with_paths()
        for (current, _), origin in zip(containers, self.origins, strict=False):
            if origin.authored_path == path[:2]:
                return (*current, *path[2:])
        return path

    @property
    def admitted(self) -> bool | None:
        """Whether the pod is created; None if that depends on an unknown object."""
        if self.rejections:
            return False
        return None if self.unknowns else True
