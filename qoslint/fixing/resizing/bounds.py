"""The guards' verdict on everything that an edit reaches, even if it only shares the line."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple

from qoslint.analysis.side_effects import ClusterSizes, WorkloadKey
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_names import build_pod_owner
from qoslint.cluster.manifests.heaps import resolve_program_inputs
from qoslint.cluster.manifests.objects import iter_authored_containers
from qoslint.cluster.names import append_place
from qoslint.core.measurements import UsageResource
from qoslint.core.results.findings import OBJECT, FieldRef
from qoslint.core.span import FieldPath, format_field_path, get_at_path, walk_fields
from qoslint.fixing.project_sizes import ProjectSizes, get_target_id
from qoslint.k8s.api.pod import Resources
from qoslint.k8s.api.qos import QOSClass
from qoslint.k8s.api.quantity import QuantityError, parse_quantity
from qoslint.renderers.parsing import get_resource_id
from qoslint.source.document import Document
from qoslint.usage.guards import MEMORY_TARGET_FIXES, Amounts, describe_memory_target, is_autoscaled
from qoslint.usage.sizing import SIZED_RESOURCES, MeasuredRequest, get_amounts, iter_resources

_PROGRAM_INPUTS = frozenset({"command", "args", "env"})
_UNCOMPARED = frozenset({"metadata", "caBundle"})
"""Charts put checksums and generated certificates in these fields."""


class OtherChange(NamedTuple):
    """A changed field that is not an amount of a resized pod, as through an alias."""

    document: Document
    path: FieldPath
    value: object

    @property
    def label(self) -> str:
        """The object's kind and name, and the target or file that has it."""
        identity, source = get_resource_id(self.document.data), self.document.source
        origin = source.rendered.target if source.rendered else source.path
        place = source.route.destination or source.route.variant
        label = f"{identity.kind} {identity.name} of {origin}" if identity.kind else origin
        return f"{label} in {place}" if place else label

    @property
    def field(self) -> str:
        """The end of the path, such as `requests.storage`."""
        return format_field_path(self.path[-2:])

    @property
    def is_harmful(self) -> bool:
        """Whether a quantity changes, except for more CPU or memory, or a program's own setting."""
        with suppress(QuantityError):
            values = get_at_path(self.document.data, self.path), self.value
            old, new = (parse_quantity(str(value)).nanos for value in values)
            is_raise = self.path[-1] in SIZED_RESOURCES and new >= old
            return not is_raise and _PROGRAM_INPUTS.isdisjoint(self.path)
        return False


class SizeBounds:
    """The amounts below which no edit may go, and the requests that none may change."""

    def __init__(
        self,
        sizes: ProjectSizes,
        requests: Iterable[MeasuredRequest],
        exempt: Iterable[MeasuredRequest],
    ) -> None:
        """Only `requests` can be lowered, except the `exempt` ones, whose finding is suppressed."""
        self.sizes = sizes
        self.measured = {(item.evaluated, item.container, item.resource): item for item in requests}
        self._exempt = set(exempt)
        self._vpa_targets: dict[str, set[tuple[str, ...]]] = {}
        for item in sizes.clusters:
            snapshot = sizes.snapshots.get(item.cluster.snapshot.file)
            live = snapshot.vertically_scaled if snapshot else ()
            self._vpa_targets[item.cluster.name] = {*item.cluster.vertical_scalers, *live}
        self._measured_targets: dict[str, set[str]] = {}
        """For each target with a measured workload, the clusters in which it has one."""
        for (evaluated, _, _), request in self.measured.items():
            if request.usage.evidence.ambiguity:
                continue
            target = get_target_id(evaluated.workload.object.document)
            self._measured_targets.setdefault(target, set()).add(evaluated.cluster)

    def is_measured(self, document: Document) -> bool:
        """Return whether the target that rendered a document has a measured workload."""
        return get_target_id(document) in self._measured_targets

    def is_vertically_scaled(self, evaluated: EvaluatedWorkload) -> bool:
        """Return whether a VerticalPodAutoscaler overrides the workload's requests."""
        obj = evaluated.workload.object
        return (evaluated.namespace, obj.kind, obj.name) in self._vpa_targets[evaluated.cluster]

    def iter_minimums(self, key: WorkloadKey) -> Iterator[tuple[EvaluatedWorkload, FieldRef, int]]:
        """Yield the field and least amount of each request and limit, written or not."""
        evaluated = self.sizes.workloads.get(key)
        if evaluated is None or evaluated.effective is None or self._is_copy(evaluated):
            return
        for path, name, block in iter_resources(evaluated.effective.pod):
            for resource in SIZED_RESOURCES:
                minimum = self._find_minimum(evaluated, name, resource, block)
                for section, amount in zip(("requests", "limits"), minimum, strict=True):
                    ref = evaluated.field_ref((*path, "resources", section, resource.value))
                    if ref.path[-1:] == (resource,):  # Otherwise, the container is injected.
                        yield evaluated, ref, amount

    def find_breaches(self, after: ClusterSizes) -> dict[WorkloadKey, str]:
        """Return a clause for each workload whose new amounts are out of bounds."""
        breaches = {}
        for key, evaluated in self.sizes.workloads.items():
            edited = after.workloads.get(key, evaluated)
            if _may_be_guaranteed(evaluated) and not _may_be_guaranteed(edited):
                breaches[key] = f"{evaluated.label} would no longer be Guaranteed"
            elif not self._is_copy(evaluated) and (breach := self._explain_breach(key, after)):
                breaches[key] = f"it would also {breach}"
        return breaches

    def _is_copy(self, evaluated: EvaluatedWorkload) -> bool:
        return evaluated.workload.object.document in self.sizes.copies

    def _explain_breach(self, key: WorkloadKey, after: ClusterSizes) -> str:
        evaluated = self.sizes.workloads[key]
        edited = after.workloads.get(key, evaluated)
        subject = append_place(evaluated.label, evaluated.cluster)
        old_blocks, new_blocks = self.sizes.get_resources(key), after.get_resources(key)
        for name, old in old_blocks.items():
            new = new_blocks.get(name, Resources())
            if breach := next(self._iter_breaches(evaluated, name, old, new), ""):
                return breach.replace(OBJECT, subject)
            # A heap or cache size that follows the request is a limit too.
            if _is_lowered(old, new) and _has_other_inputs(evaluated, edited):
                return f"change the arguments or variables of {subject}"
        if protection := self._explain_protection(evaluated):
            # The object can change although its pod is unknown, and the pod through another.
            is_edited = edited.workload.object.data != evaluated.workload.object.data
            if is_edited or old_blocks != new_blocks:
                return f"change {subject}, which {protection}"
        return ""

    def iter_other_changes(self, after: ProjectSizes) -> Iterator[OtherChange]:
        """Yield the changes that `find_breaches` cannot see."""
        amounts = set()
        for key in self.sizes.workloads:
            if self.sizes.get_resources(key) != after.get_resources(key):
                for _, ref, _ in self.iter_minimums(key):
                    source, number, root = ref.object
                    amounts.add((source, number, *root, *ref.path))
        for name, old in self.sizes.documents.items():
            new = after.documents.get(name)
            if not (isinstance(old, Document) and isinstance(new, Document)):
                continue
            if old in self.sizes.copies and new in after.copies:
                continue  # The original is judged.
            if old.data == new.data or self.sizes.carries_values(old):
                continue
            for path, value in walk_fields(new.data):
                if isinstance(value, dict | list) or value == get_at_path(old.data, path):
                    continue
                if _UNCOMPARED.isdisjoint(path) and (*name, *path) not in amounts:
                    yield OtherChange(old, path, value)

    def _explain_protection(self, evaluated: EvaluatedWorkload) -> str:
        """Say why a workload must not change at all. A release or overlay is measured as one."""
        target = get_target_id(evaluated.workload.object.document)
        if evaluated.cluster not in self._measured_targets.get(target, ()):
            return "was not measured"
        return "a VerticalPodAutoscaler sizes" if self.is_vertically_scaled(evaluated) else ""

    def _iter_breaches(
        self, evaluated: EvaluatedWorkload, name: str | None, old: Resources, new: Resources
    ) -> Iterator[str]:
        before, after = old.to_nanos(), new.to_nanos()
        if before == after:
            return
        for section, resource in before:
            if (section, resource) not in after:
                yield f"remove {section}.{resource} of {OBJECT}"
        for sized in SIZED_RESOURCES:
            minimum = self._find_minimum(evaluated, name, sized, old)
            request, limit = get_amounts(new, sized)
            if request < minimum.request:
                yield f"lower requests.{sized} of {OBJECT}"
            # A missing limit is infinite.
            if (limit or math.inf) < (minimum.limit or math.inf):
                yield f"lower limits.{sized} of {OBJECT}"
            previous = get_amounts(old, sized).request
            if previous not in (0, request) and self._is_autoscaled(evaluated, name, sized):
                if sized is UsageResource.MEMORY:
                    target = describe_memory_target(evaluated, name)
                    yield f"move the threshold of {target} of {OBJECT}; {MEMORY_TARGET_FIXES}"
                else:
                    yield f"move the {sized} threshold of the autoscaler of {OBJECT}"

    def _find_minimum(
        self,
        evaluated: EvaluatedWorkload,
        name: str | None,
        resource: UsageResource,
        old: Resources,
    ) -> Amounts:
        current = get_amounts(old, resource)
        measured = self.measured.get((evaluated, name, resource))
        if main := self._find_main_container(evaluated, name, resource):
            need = max(main.fit_request().request, measured.usage.peak if measured else 0)
            return Amounts(min(current.request, need), current.limit)
        if measured is None or measured.is_init or measured in self._exempt:
            return current
        return Amounts(min(current.request, measured.fit_request().request), current.limit)

    def _find_main_container(
        self, evaluated: EvaluatedWorkload, name: str | None, resource: UsageResource
    ) -> MeasuredRequest | None:
        """For an init container, return the measured container whose field an operator copies."""
        if evaluated.effective is None or name not in build_pod_owner(evaluated).completed:
            return None
        refs = {}
        for path, container, _ in iter_resources(evaluated.effective.pod):
            refs[container] = evaluated.field_ref((*path, "resources", "requests", resource.value))
        for container, ref in refs.items():
            main = self.measured.get((evaluated, container, resource))
            is_same_field = ref == refs[name] and ref.path[-1:] == (resource,)
            if main and is_same_field and not main.is_init and main not in self._exempt:
                return main
        return None

    def _is_autoscaled(
        self, evaluated: EvaluatedWorkload, name: str | None, resource: UsageResource
    ) -> bool:
        measured = self.measured.get((evaluated, name, resource))
        is_live = measured is not None and measured.usage.evidence.is_autoscaled
        return is_live or is_autoscaled(evaluated, name, resource)


def _may_be_guaranteed(evaluated: EvaluatedWorkload) -> bool:
    effective = evaluated.effective
    return effective is not None and QOSClass.GUARANTEED in effective.possible_classes


def _is_lowered(old: Resources, new: Resources) -> bool:
    return any(
        get_amounts(new, sized).request < get_amounts(old, sized).request
        for sized in SIZED_RESOURCES
    )


def _has_other_inputs(before: EvaluatedWorkload, after: EvaluatedWorkload) -> bool:
    """Return whether an argument or variable differs, or a heap setting in a ConfigMap."""

    def iter_values(evaluated: EvaluatedWorkload) -> Iterator[str]:
        for _, container in iter_authored_containers(evaluated.workload.pod_spec):
            inputs = resolve_program_inputs(container, evaluated.find_config_maps)
            yield from filter(None, (item.value for item in inputs))

    return list(iter_values(before)) != list(iter_values(after))
