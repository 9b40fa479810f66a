"""The edited labels and annotations that decide whether a pod gets a sidecar, and its size."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.mutation.injectors import InjectionCondition, Injector
from qoslint.cluster.mutation.webhooks import InjectionTrigger
from qoslint.core.results.findings import FieldRef
from qoslint.core.span import FieldPath, format_field_path, get_at_path
from qoslint.diff.fields import diff_masked
from qoslint.diff.records import FieldChange, RevisionRef, RevisionSide


class InjectedPod(NamedTuple):
    """A workload and its cluster in one revision."""

    evaluated: EvaluatedWorkload
    cluster: EvaluatedCluster


class _Metadata(NamedTuple):
    fields: object
    locate: Callable[[FieldPath], FieldRef]


def diff_injector_inputs(
    injector: Injector, before: InjectedPod, after: InjectedPod
) -> list[FieldChange]:
    """Return the edits to the metadata that an injector reads, of the pod and of its Namespace."""
    conditions = [rule.condition for rule in injector.selection]
    conditions += (condition for entry in injector.containers for condition in entry.when)
    sizing = [key for entry in injector.containers for key, _ in entry.annotations]
    sizing += sorted(source.name_annotation for source in injector.size_sources)
    on_pod: list[FieldPath] = [("annotations", key) for key in sizing]
    on_pod += _iter_pod_paths(conditions)
    on_namespace = list(_iter_namespace_paths(conditions))
    own = before.evaluated.workload.pod_annotations, after.evaluated.workload.pod_annotations
    for key in injector.inherited_annotations:
        if not all(key in annotations for annotations in own):
            on_namespace.append(("annotations", key))
    return [
        *_diff_metadata(_read_pod(before), _read_pod(after), on_pod),
        *_diff_metadata(_read_namespace(before), _read_namespace(after), on_namespace),
    ]


def _iter_pod_paths(conditions: Iterable[InjectionCondition]) -> Iterator[FieldPath]:
    for condition in conditions:
        yield from (("labels", item.key) for item in condition.labels)
        yield from (("annotations", item.key) for item in condition.annotations)


def _iter_namespace_paths(conditions: Iterable[InjectionCondition]) -> Iterator[FieldPath]:
    for condition in conditions:
        yield from (("labels", item.key) for item in condition.namespace_labels)
        yield from (("annotations", item.key) for item in condition.namespace_annotations)


def _read_pod(pod: InjectedPod) -> _Metadata:
    evaluated = pod.evaluated
    return _Metadata(
        evaluated.workload.pod_metadata, lambda path: evaluated.trigger_ref(InjectionTrigger(path))
    )


def _read_namespace(pod: InjectedPod) -> _Metadata:
    obj = pod.cluster.cluster.namespaces.get(pod.evaluated.namespace)
    if obj is None:
        return _read_pod(pod)._replace(fields=None)
    return _Metadata(obj.data.get("metadata"), lambda path: obj.field_ref(("metadata", *path)))


def _diff_metadata(
    old: _Metadata, new: _Metadata, paths: Iterable[FieldPath]
) -> Iterator[FieldChange]:
    for path in dict.fromkeys(paths):
        values = get_at_path(old.fields, path), get_at_path(new.fields, path)
        for _, before, after in diff_masked(*values, path):
            ref = RevisionRef(RevisionSide.HEAD, new.locate(path))
            if after is None:
                ref = RevisionRef(RevisionSide.BASE, old.locate(path))
            base_ref = None if before is None else old.locate(path)
            field = format_field_path(path)
            yield FieldChange(field, before, after, ref, new.locate(path), base_ref)
