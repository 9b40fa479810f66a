"""The provisional part of the views: analyses that only a few rules need.

Unlike the views, these return records of the model, so they can change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from operator import attrgetter

from qoslint.analysis import heaps, limits, priorities, qos_class, rejections, volumes
from qoslint.analysis.expectations import evaluation as expectations
from qoslint.analysis.expectations import qos_and_priority
from qoslint.cluster.admission import wording
from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.cluster.admission.pod_evaluation import (
    LimitRangeQosChange,
    PodEvaluation,
    evaluate_pod,
    find_limit_range_qos_change,
)
from qoslint.cluster.admission.rejections import (
    WorkloadRejection,
    drop_defaulted_request_rejections,
)
from qoslint.cluster.admission.steps import AdmissionStep
from qoslint.cluster.assembly.cluster import list_priority_class_names
from qoslint.cluster.assembly.expectations import ExpectPriority, ExpectQos, InvalidExpectation
from qoslint.cluster.manifests.expressions import JVM_SIZE_PROBLEM
from qoslint.cluster.manifests.objects import KubeObject, iter_authored_containers
from qoslint.cluster.manifests.quantities import BINARY_QUANTITY
from qoslint.cluster.mutation.webhooks import NO_INJECTION, InjectionPlan, InjectionTrigger
from qoslint.cluster.nodes.kubelet import Kubelet
from qoslint.cluster.nodes.placement import explain_node_mismatch
from qoslint.cluster.nodes.profile import NodeProfile
from qoslint.core.errors import correct_typo
from qoslint.core.fields import as_str
from qoslint.core.findings import FieldRef, Problem, RelatedField, Severity
from qoslint.core.span import FieldPath, get_at_path
from qoslint.k8s.admission.limit_ranges import compute_limit_range_totals
from qoslint.k8s.admission.resource_quotas import SCOPE_PRIORITY_CLASS
from qoslint.k8s.admission.runtime_classes import RUNTIME_CLASS_KIND
from qoslint.k8s.api.admission_outcome import UnknownDependency
from qoslint.k8s.api.features import Features, resolve_features
from qoslint.k8s.api.pod import Pod, ResourceList, Resources
from qoslint.k8s.api.pod_resources import aggregate_container_requests, find_peak_containers
from qoslint.k8s.api.priority import PRIORITY_CLASS_KIND, SYSTEM_PRIORITY_CLASSES
from qoslint.k8s.api.qos import GuaranteedObstacle, QOSClass
from qoslint.k8s.api.quantity import ZERO, Quantity
from qoslint.k8s.api.scheduling import NO_SCHEDULE, Taint, tolerates_taint


class PodDetails:
    """The decoded pod, and the causes of its QoS class.

    The members that concern the class raise ValueError if it is unknown, which it never is in
    `check_pod`.
    """

    def __init__(
        self,
        effective: EffectivePod,
        kubelets: tuple[Kubelet, ...],
        evaluation: PodEvaluation | None = None,
    ) -> None:
        """Wrap a pod, with its evaluation if there is one already."""
        self._effective = effective
        self._kubelets = kubelets
        self._evaluation = evaluation

    @property
    def _known(self) -> PodEvaluation:
        if self._evaluation is None:
            self._evaluation = evaluate_pod(self._effective, self._kubelets)
        if self._evaluation is None:
            raise ValueError("the pod's QoS class is unknown")
        return self._evaluation

    # The pod and its surroundings

    @property
    def spec(self) -> Pod:
        """The pod spec when admission ended."""
        return self._effective.pod

    @property
    def authored_spec(self) -> Pod:
        """The pod spec before admission."""
        return self._effective.authored

    @property
    def qos(self) -> QOSClass | None:
        """The QoS class; None if the pod is rejected or its class is unknown."""
        return self._effective.qos

    @property
    def is_admitted(self) -> bool | None:
        """Whether the API server creates the pod; None if that is unknown."""
        return self._effective.admitted

    @property
    def features(self) -> Features:
        """The API server's version and feature gates."""
        return self._effective.features

    @property
    def has_default_features(self) -> bool:
        """Whether the cluster has the default feature gates of its version."""
        return self.features == resolve_features(self.features.version)

    @property
    def nodes(self) -> list[NodeProfile]:
        """The node profiles of the cluster."""
        return [kubelet.node for kubelet in self._kubelets]

    def find_static_cpu_node(self) -> str | None:
        """Name the first node profile that can run the pod and gives out exclusive cores."""
        for kubelet in self._kubelets:
            is_static = kubelet.configuration.cpu_manager_policy == "static"
            if not is_static or not kubelet.has_cgroups(self.spec):
                continue
            if explain_node_mismatch(kubelet.node, self.spec, "") is None:
                return kubelet.node.name
        return None

    def match_tolerations(self, taints: Sequence[str]) -> Iterator[tuple[int, str, str]]:
        """Yield the index and key of each toleration of a NoSchedule taint, and that taint."""
        for index, toleration in enumerate(self.authored_spec.tolerations):
            for taint in taints:
                if tolerates_taint(toleration, Taint(taint, NO_SCHEDULE)):
                    yield index, toleration.key, taint

    @property
    def system_priority(self) -> int | None:
        """The value of the built-in PriorityClass that the manifest names, if it names one."""
        priority_class = SYSTEM_PRIORITY_CLASSES.get(self.authored_spec.priority_class_name)
        return priority_class.value if priority_class else None

    @property
    def has_priority_class_quota(self) -> bool:
        """Whether a ResourceQuota selects the PriorityClass, which is how a cluster permits it."""
        name = self.authored_spec.priority_class_name
        for quota in self._effective.namespace_scope.scope.quotas:
            for item in quota.iter_requirements():
                lists_classes = item.scope == SCOPE_PRIORITY_CLASS and item.operator == "In"
                if lists_classes and name in item.values:
                    return True
        return False

    # Requests and limits

    def sum_container_requests(self, resource: str) -> Quantity:
        """Return the containers' total request, which pod-level resources can hide."""
        return aggregate_container_requests(self.spec).get(resource, ZERO)

    @property
    def limit_range_totals(self) -> tuple[ResourceList, ResourceList]:
        """The requests and limits that a LimitRange of type Pod checks."""
        return compute_limit_range_totals(self.spec, self.features)

    def iter_peak_amounts(self, section: str, resource: str) -> Iterator[tuple[str, Quantity]]:
        """Yield the label and amount of each container in the total of `requests` or `limits`."""
        get_amounts = attrgetter(section)
        for container in find_peak_containers(self.spec, resource, get_amounts):
            amounts = get_amounts(container.resources)
            if resource in amounts:
                yield wording.describe_container(container), amounts[resource]

    def iter_bounds(self, resource: str) -> Iterator[limits.ResourceBounds]:
        """Yield the pod-level request and limit, or else those of the running containers."""
        return limits.iter_resource_bounds(self._known, resource)

    def find_loosest_bounds(self, resource: str) -> limits.ResourceBounds | None:
        """Return unlimited bounds, or else those with the largest gap."""
        return limits.find_loosest_bounds(self._known, resource)

    # The causes of the QoS class

    @property
    def uses_pod_level_resources(self) -> bool:
        """Whether pod-level resources determine the class."""
        return self._known.uses_pod_level_resources

    @property
    def obstacles(self) -> tuple[GuaranteedObstacle, ...]:
        """The reasons why the pod is not Guaranteed."""
        return self._known.obstacles

    @property
    def authored_obstacles(self) -> tuple[GuaranteedObstacle, ...]:
        """The obstacles outside injected containers."""
        return self._known.authored_obstacles

    def describe_obstacles(self, path: FieldPath) -> str:
        """Describe those of one `resources` block: `container 'app' has no memory limit`."""
        found = self._obstacles_by_block[path]
        owner = wording.describe_container(found[0].container)
        return f"{owner} has {wording.describe_obstacles(found)}"

    @cached_property
    def _obstacles_by_block(self) -> Mapping[FieldPath, list[GuaranteedObstacle]]:
        by_block: dict[FieldPath, list[GuaranteedObstacle]] = {}
        for obstacle in self.obstacles:
            by_block.setdefault(obstacle.path, []).append(obstacle)
        return by_block

    @property
    def is_demoted_by_init(self) -> bool:
        """Whether only init containers and sidecars make the pod Burstable."""
        return self._known.is_demoted_by_init

    @property
    def requests_no_memory(self) -> bool:
        """Whether the pod is Burstable, not critical, and has a memory request of zero."""
        return self._known.requests_no_memory

    @cached_property
    def significant_zeros(self) -> tuple[tuple[qos_class.IgnoredAmount, ...], QOSClass | None]:
        """The zero amounts that affect the class, and the class without them if it differs."""
        return qos_class.find_significant_zeros(self._known)

    @property
    def non_qos_resources(self) -> list[qos_class.IgnoredAmount]:
        """The claims, and the positive amounts other than CPU and memory."""
        return list(qos_class.find_non_qos_resources(self._known))

    @property
    def limit_range_change(self) -> LimitRangeQosChange | None:
        """How LimitRanges change the class, or None if they do not."""
        return find_limit_range_qos_change(self._known)

    @property
    def classes_on_other_versions(self) -> list[qos_class.VersionedQOSClass]:
        """The ranges of Kubernetes versions that give another class, oldest first."""
        return list(qos_class.find_qos_on_other_versions(self._known))

    @property
    def pod_level_clause(self) -> str:
        """How the cluster treats the pod-level resources: `pod-level resources apply`."""
        block = self.authored_spec.resources or Resources()
        return qos_class.describe_pod_level_handling(block, self.features)

    @property
    def worst_score_clause(self) -> str:
        """A suffix with the highest oom_score_adj, or "" if there is none."""
        return self._known.worst_score_clause

    @property
    def best_effort_phrase(self) -> str:
        """`BestEffort`, with its consequences for this pod in parentheses."""
        return wording.describe_best_effort(self.spec)


class WorkloadDetails:
    """What admission did to a workload, what is expected of it, and what it writes to."""

    def __init__(self, evaluated: EvaluatedWorkload, kubelets: tuple[Kubelet, ...]) -> None:
        """Wrap a workload of the cluster that has these kubelets."""
        self._evaluated = evaluated
        self._effective = evaluated.effective
        self._workload = evaluated.workload
        self._kubelets = kubelets

    # Admission

    @property
    def attempted_pod(self) -> PodDetails | None:
        """The pod even if it is rejected; None if admission could not run."""
        return PodDetails(self._effective, self._kubelets) if self._effective else None

    @property
    def steps(self) -> tuple[AdmissionStep, ...]:
        """The changes that admission makes to the pod, in order."""
        return self._effective.steps if self._effective else ()

    def find_step(self, path: FieldPath) -> AdmissionStep | None:
        """Return the first step that sets the field at `path` of the object."""
        if self._effective is None:
            return None
        outcome, spec_path = self._effective.primary_outcome, self.to_spec_path(path)
        for step in self.steps:
            if outcome.to_authored_path(step.path) == spec_path:
                return step
        return None

    def locate_steps(self, steps: Iterable[AdmissionStep]) -> tuple[RelatedField, ...]:
        """Return a related field for each object that supplied the values of `steps`."""
        return tuple(wording.locate_defaults(steps))

    def to_spec_path(self, path: FieldPath) -> FieldPath:
        """Convert a path in the object, such as that of a rejection, to one in the pod spec."""
        return path[len(self._workload.spec_path) :]

    @property
    def distinct_rejections(self) -> Iterator[WorkloadRejection]:
        """The rejections, except those of requests that only default to a rejected limit."""
        return drop_defaulted_request_rejections(self._evaluated.rejections, self._workload)

    @property
    def pods_phrase(self) -> str:
        """A phrase for messages: `pods of OBJECT`, or only `OBJECT` for a Pod."""
        return self._evaluated.pods_phrase

    def format_container_clause(self, path: FieldPath) -> str:
        """Return ` (container 'app')`, or "" if `path` of the object is not in a container."""
        return wording.format_container_clause(self._workload, path)

    @property
    def is_static(self) -> bool:
        """Whether annotations mark it as a static pod, or as the mirror of one."""
        return "static" in self._workload.tags or "mirror" in self._workload.tags

    # Missing and uncertain input

    def iter_alternatives(self) -> Iterator[tuple[KubeObject, PodDetails]]:
        """Yield each object that may apply and changes the result, with the pod in that case."""
        for obj, effective in self._evaluated.alternatives:
            yield obj, PodDetails(effective, self._kubelets)

    @property
    def unknown_dependencies(self) -> tuple[UnknownDependency, ...]:
        """What the result of admission depends on, but the repository lacks."""
        return self._effective.primary_outcome.unknowns if self._effective else ()

    def find_invalid_operator_field(self) -> tuple[FieldPath, str] | None:
        """Return the path of a field that prevents building an operator's pods, and the reason.

        A JVM size with a Kubernetes suffix is left to the rule about those.
        """
        pods = self._workload.unknown_pods
        if pods is None or not pods.invalid_field:
            return None
        value = as_str(get_at_path(self._workload.data, pods.invalid_field))
        if pods.reason.endswith(JVM_SIZE_PROBLEM) and BINARY_QUANTITY.fullmatch(value):
            return None
        return pods.invalid_field, pods.reason

    def report_missing_class(
        self, kind: str, *, unknown_severity: Severity | None, rejected_severity: Severity | None
    ) -> Iterator[Problem]:
        """Report that the pod's `PriorityClass` or `RuntimeClass` was not found, if so."""
        if self._effective is None:
            return iter(())
        name, known = _find_class_names(self._effective, kind)
        return rejections.report_missing_class(
            self._evaluated,
            kind,
            name,
            known,
            unknown_severity=unknown_severity,
            rejected_severity=rejected_severity,
        )

    def correct_priority_class(self) -> str | None:
        """Return the only PriorityClass that a misspelled name can mean, or None."""
        if self._effective is None:
            return None
        return correct_typo(*_find_class_names(self._effective, PRIORITY_CLASS_KIND))

    # Injection

    @property
    def injection(self) -> InjectionPlan:
        """The injectors and policies that apply, and the mutations of unknown effect."""
        return self._effective.injection if self._effective else NO_INJECTION

    @cached_property
    def injected_demotions(self) -> tuple[qos_class.InjectedDemotion, ...]:
        """The injected containers that make an otherwise Guaranteed pod Burstable."""
        return qos_class.find_injected_demotions(self._evaluated)

    def trigger_ref(self, trigger: InjectionTrigger) -> FieldRef:
        """Return a reference to the field that triggers an injection."""
        return self._evaluated.trigger_ref(trigger)

    def annotation_ref(self, key: str) -> FieldRef:
        """Return a reference to an annotation of the pod template."""
        return self.trigger_ref(InjectionTrigger(("annotations", key)))

    # Expectations

    def iter_expected_classes(self) -> Iterator[tuple[str, FieldRef, str]]:
        """Yield each expected QoS class as written, its field, and a suffix with its origin."""
        for item in self._evaluated.expectations:
            if isinstance(item.condition, ExpectQos):
                ref = expectations.get_expectation_ref(self._evaluated, item)
                yield item.condition.name, ref, expectations.describe_origin(item)

    def iter_invalid_expectations(self) -> Iterator[tuple[str, FieldRef, str]]:
        """Yield the key and field of each invalid annotation, and a clause with its error."""
        for item in self._evaluated.expectations:
            if isinstance(item.condition, InvalidExpectation):
                key, error = item.condition
                yield key, expectations.get_expectation_ref(self._evaluated, item), error

    def find_qos_mismatch(self, expected: QOSClass) -> qos_and_priority.QOSMismatch | None:
        """Return why the pods do not, or may not, have a class. None if they are rejected."""
        return qos_and_priority.find_qos_mismatch(self._evaluated, expected)

    @property
    def has_expected_priority(self) -> bool:
        """Whether an annotation or the configuration expects a priority."""
        conditions = (item.condition for item in self._evaluated.expectations)
        return any(isinstance(condition, ExpectPriority) for condition in conditions)

    def report_unexpected_priority(self) -> Iterable[Problem]:
        """Report each priority expectation that is violated or cannot be verified."""
        if not self._evaluated.expectations:
            return ()
        return expectations.report_expectations(qos_and_priority.evaluate_priority(self._evaluated))

    def report_low_priority(self, consequence: str) -> Iterator[Problem]:
        """Report a priority that is at most the default, ending with the `consequence` clause."""
        return priorities.report_low_priority(self._evaluated, consequence)

    @property
    def importance(self) -> priorities.Importance | None:
        """The evidence that the pods should not be evicted, if there is any."""
        return priorities.infer_importance(self._evaluated)

    # Volumes and heaps

    @property
    def scratch_disks(self) -> list[volumes.ScratchDisk]:
        """The writable emptyDirs that count toward the pod's disk usage."""
        if self._effective is None or not self._effective.pod.volumes:
            return []
        return list(volumes.find_scratch_disks(self._evaluated))

    def find_writers(self, volume: str) -> list[FieldPath]:
        """Return the `path` of each container that can write data to a volume."""
        if self._effective is None:
            return []
        outcome = self._effective.primary_outcome
        return [outcome.to_effective_path(path) for path in self._writers.get(volume, ())]

    @cached_property
    def _writers(self) -> Mapping[str, tuple[FieldPath, ...]]:
        return volumes.find_data_writers(self._workload)

    def iter_heap_limits(self) -> Iterator[tuple[FieldPath, heaps.HeapLimit]]:
        """Yield the `path` of each container that limits the heap of its runtime, and the limit."""
        if self._effective is None:
            return
        for path, fields in iter_authored_containers(self._workload.pod_spec):
            if heap := heaps.find_heap_limit(fields):
                yield self._effective.primary_outcome.to_effective_path(path), heap


def _find_class_names(effective: EffectivePod, kind: str) -> tuple[str, Sequence[str]]:
    """Return the class of this kind that the pod names, and the classes that exist."""
    pod, scope = effective.authored, effective.namespace_scope
    if kind == RUNTIME_CLASS_KIND:
        return pod.runtime_class_name or "", [obj.name for obj in scope.runtime_classes]
    return pod.priority_class_name, list_priority_class_names(scope)
