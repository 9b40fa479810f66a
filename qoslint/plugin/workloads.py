"""An object, a workload and a namespace, as rules see them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cached_property

from qoslint.analysis.budgets.quotas import count_running_pods
from qoslint.analysis.priorities import SERVING_KINDS
from qoslint.analysis.rejections import report_rejection
from qoslint.cluster.admission.cluster_evaluation import EvaluatedNamespace
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.rejections import WorkloadRejection
from qoslint.cluster.manifests.main_container import find_main_container
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.selectors import (
    PodSelector,
    matches_any_wildcard,
    matches_labels,
    parse_label_selector,
)
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.core.fields import as_mapping
from qoslint.core.results.findings import FieldPart, FieldRef, ObjectId, Problem
from qoslint.core.span import get_at_path
from qoslint.k8s.api.admission_outcome import RejectionReason
from qoslint.k8s.api.pod_resources import pod_requests
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import ZERO, Quantity, quantity_from_nanos
from qoslint.plugin.pods import ContainerView, PodView


class ObjectView:
    """An object of any kind, as it is written or rendered."""

    def __init__(self, obj: KubeObject) -> None:
        """Wrap an object."""
        self._object = obj

    @property
    def kind(self) -> str:
        """The object's kind, such as `Deployment`."""
        return self._object.kind

    @property
    def api_group(self) -> str:
        """The API group, such as `apps`; "" for the core group."""
        return self._object.group

    @property
    def name(self) -> str:
        """The object's name."""
        return self._object.name

    @property
    def namespace(self) -> str:
        """The namespace that the manifest, or what deploys it, names; "" if there is none."""
        return self._object.namespace or ""

    @property
    def labels(self) -> Mapping[str, str]:
        """The object's own labels."""
        return self._object.labels

    @property
    def id(self) -> ObjectId:
        """An opaque identity, for `Problem.contributors`."""
        return self._object.id

    @property
    def file(self) -> str:
        """The manifest, chart or kustomization, relative to the project."""
        return self._object.file

    def get(self, *path: str | int) -> object:
        """Return a field as written, such as `get("spec", "paused")`, or None."""
        return get_at_path(self._object.data, path)

    def ref(self, *path: str | int, part: FieldPart = FieldPart.ENTRY) -> FieldRef:
        """Return a reference to a field, such as `ref("spec", "replicas")`. It need not exist."""
        return self._object.field_ref(path, part)


class WorkloadView(ObjectView):
    """A Deployment, Job, Pod or other object that creates pods, in one cluster.

    It has the members of `ObjectView` too. An object with several pod templates, such as a
    SparkApplication, is several workloads.
    """

    def __init__(self, evaluated: EvaluatedWorkload, kubelets: tuple[Kubelet, ...]) -> None:
        """Wrap a workload of the cluster that has these kubelets."""
        super().__init__(evaluated.workload.object)
        self.evaluated = evaluated
        """Internal: the workload with its result of admission."""
        self._workload = evaluated.workload
        self._kubelets = kubelets

    @property
    def namespace(self) -> str:
        """The namespace of the pods; `default` if none is stated."""
        return self.evaluated.namespace

    @property
    def has_stated_namespace(self) -> bool:
        """Whether the manifest, or what deploys it, names the namespace."""
        return self._object.has_stated_namespace

    @property
    def cluster(self) -> str:
        """The name of the cluster or variant."""
        return self.evaluated.cluster

    @property
    def label(self) -> str:
        """A phrase for messages: `Deployment shop/api`."""
        return self.evaluated.label

    @property
    def pods_phrase(self) -> str:
        """A phrase for messages: `pods of OBJECT`, or only `OBJECT` for a Pod."""
        return self.evaluated.pods_phrase

    @property
    def replicas(self) -> int | None:
        """The number of pods, or None if the object does not say, as for a DaemonSet."""
        return self._workload.replicas

    @property
    def is_serving(self) -> bool:
        """Whether it is a Deployment, StatefulSet, ReplicaSet or ReplicationController."""
        return self.kind in SERVING_KINDS

    @property
    def is_static(self) -> bool:
        """Whether annotations mark it as a static pod, or as the mirror of one."""
        return "static" in self._workload.tags or "mirror" in self._workload.tags

    @property
    def pod_labels(self) -> Mapping[str, str]:
        """The labels of the pod template."""
        return self._workload.pod_labels

    @property
    def pod_annotations(self) -> Mapping[str, str]:
        """The annotations of the pod template."""
        return self._workload.pod_annotations

    @cached_property
    def pod(self) -> PodView | None:
        """The pod after admission, or None if it is rejected or cannot be determined."""
        effective = self.evaluated.effective
        if effective is None or effective.admitted is False:
            return None
        main_index = find_main_container(self._workload)
        return PodView(effective, self._kubelets, self.evaluated, main_index=main_index)

    @property
    def evictable_pod(self) -> PodView | None:
        """Like `pod`, but also None if the kubelet never evicts it."""
        return None if self.pod is None or self.pod.is_critical else self.pod

    @property
    def possible_classes(self) -> tuple[QOSClass, ...]:
        """The QoS classes that the pods can have; several if an input is unknown."""
        effective = self.evaluated.effective
        return effective.possible_classes if effective else ()

    @property
    def is_changed_by_operator(self) -> bool:
        """Whether an operator changes the pod in unknown ways, so that `pod` is incomplete."""
        return bool(self._workload.operator_changes)

    def is_in_namespace(self, patterns: Iterable[str]) -> bool:
        """Return whether a pattern such as `team-*` matches. An unstated namespace is ""."""
        return matches_any_wildcard(self.evaluated.stated_namespace, patterns)

    def is_selected_by(self, selectors: Iterable[PodSelector]) -> bool:
        """Return whether the value of an option of type `selectors` selects the pods."""
        return any(
            selector.selects(self.namespace, self.kind, self.name, self.pod_labels)
            for selector in selectors
        )

    def matches_label_selector(self, selector: object) -> bool:
        """Return whether a selector with `matchLabels` or `matchExpressions` selects the pods.

        An empty selector matches; a missing or invalid one does not.
        """
        requirements = parse_label_selector(selector) if isinstance(selector, dict) else None
        return requirements is not None and matches_labels(requirements, self.pod_labels)

    def get(self, *path: str | int) -> object:
        """Return a field of the object as written, such as `get("spec", "paused")`, or None."""
        return get_at_path(self._workload.data, path)

    def get_spec(self, *path: str | int) -> object:
        """Return a field of the pod spec as written, such as `get_spec("volumes")`, or None."""
        return get_at_path(self._workload.pod_spec, path)

    def get_container_fields(self, container: ContainerView) -> Mapping[str, object]:
        """Return all fields of a container as written, such as `env`; none if it is injected."""
        effective = self.evaluated.effective
        if effective is None:
            return {}
        path = effective.primary_outcome.to_authored_path(container.path)
        return as_mapping(get_at_path(self._workload.pod_spec, path))

    def ref(self, *path: str | int, part: FieldPart = FieldPart.ENTRY) -> FieldRef:
        """Return a reference to a field of the object, such as `ref("spec", "replicas")`."""
        return self._workload.data_ref(path, part)

    def spec_ref(self, *path: str | int, part: FieldPart = FieldPart.ENTRY) -> FieldRef:
        """Return a reference to a field of the pod spec as written, even if `pod` is None."""
        return self._workload.field_ref(path, part)

    def find_rejections(self, reason: RejectionReason) -> list[WorkloadRejection]:
        """Return the API server's rejections of the object or its pods that have this reason."""
        return [item for item in self.evaluated.rejections if item.reason is reason]

    def report_rejection(self, rejection: WorkloadRejection) -> Problem:
        """Quote a rejection at its field, with its cause as a related field."""
        return report_rejection(self.evaluated, rejection)


class AdmittedWorkload(WorkloadView):
    """Internal: a workload whose pod is known as far as the kind of check declares."""

    @cached_property
    def pod(self) -> PodView:
        """The pod after admission."""
        pod = super().pod
        assert pod is not None
        return pod


class NamespaceView:
    """A namespace of one cluster, with all its workloads, whether they are selected or not."""

    def __init__(self, namespace: EvaluatedNamespace) -> None:
        """Wrap a namespace."""
        self._namespace = namespace

    @property
    def name(self) -> str:
        """The namespace's name."""
        return self._namespace.name

    @property
    def cluster(self) -> str:
        """The name of the cluster or variant."""
        return self._namespace.cluster.cluster.name

    @property
    def labels(self) -> Mapping[str, str]:
        """The labels of the Namespace object; none if it is not in the repository."""
        obj = self._namespace.object
        return obj.labels if obj else {}

    @property
    def annotations(self) -> Mapping[str, str]:
        """The annotations of the Namespace object; none if it is not in the repository."""
        obj = self._namespace.object
        return obj.annotations if obj else {}

    @cached_property
    def workloads(self) -> tuple[WorkloadView, ...]:
        """The workloads, sorted by kind and name."""
        kubelets = self._namespace.cluster.kubelets
        return tuple(WorkloadView(item, kubelets) for item in self._namespace.workloads)

    def objects(self, kind: str) -> tuple[ObjectView, ...]:
        """Return the objects of a namespaced kind, such as `Service` or `Gateway.example.com`.

        This includes context, and objects that are not selected.
        """
        return tuple(map(ObjectView, self._namespace.cluster.cluster.list_objects(kind, self.name)))

    def has(self, kind: str) -> bool:
        """Return whether a `LimitRange` or `ResourceQuota` applies, even one with placeholders."""
        scope = self._namespace.namespace_scope
        unresolved = (item.object for item in scope.invalid if item.unresolved)
        return any(obj.kind == kind for obj in (*scope.limit_ranges, *scope.quotas, *unresolved))

    def total_request(self, resource: str) -> Quantity:
        """Return the sum of the requests of all replicas.

        Like the quota check, this is a lower bound. An autoscaled workload counts with its minimum
        replicas. CronJobs, hooks, and rejected or unknown pods do not count.
        """
        total = ZERO
        for effective, count in count_running_pods(self._namespace):
            request = pod_requests(effective.pod, effective.features).get(resource, ZERO)
            total += quantity_from_nanos(request.nanos * count, request.format)
        return total

    def ref(self) -> FieldRef | None:
        """Return the Namespace object, or else the first workload that names the namespace.

        The result is None if nothing names it: `default` is then only an assumption.
        """
        namespace = self._namespace
        if namespace.object and namespace.object in namespace.checked_objects:
            return namespace.object.field_ref(("metadata", "name"))
        for evaluated in namespace.workloads:
            owner = evaluated.workload.object
            if owner.has_stated_namespace or namespace.cluster.cluster.is_namespace_known:
                return owner.field_ref(("metadata", "namespace"))
        return None
