"""The nulls in Helm values that would get a pod rejected in its namespace.

A chart may render well without its default limit, while a ResourceQuota requires a limit, or a
LimitRange adds one that is below the request.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from operator import attrgetter

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.what_if import TemplateEdit, admit_with_edits
from qoslint.cluster.manifests.objects import iter_authored_containers
from qoslint.core.grouping import group_by
from qoslint.core.span import FieldPath, get_at_path
from qoslint.discovery.result import UnreadValue
from qoslint.renderers.helm.value_use.suggestions import find_amount_field


def drop_rejected_nulls(
    values: Sequence[UnreadValue], clusters: Sequence[EvaluatedCluster]
) -> Iterator[UnreadValue]:
    """Yield the values, without the nulls that do not work for every release that reads them."""
    tried = [_try_admission(value, clusters) for value in values]
    mappings = (value for value in tried if value.unread.kept and not value.unread.is_null)
    by_line = group_by(mappings, attrgetter("location"))
    for value in tried:
        unread = value.unread
        for other in by_line.get(value.location, ()):
            if unread.nulls and not other.unread.nulls:
                unread = unread._replace(nulls=(), null_failure=other.unread.null_failure)
            if not other.unread.limit_nulls:
                unread = unread._replace(limit_nulls=())
        yield replace(value, unread=unread)


def _try_admission(value: UnreadValue, clusters: Sequence[EvaluatedCluster]) -> UnreadValue:
    unread = value.unread
    if unread.limit_nulls and _explain_rejection(value, unread.limit_nulls, clusters):
        unread = unread._replace(limit_nulls=())
    if unread.nulls and (rejection := _explain_rejection(value, unread.nulls, clusters)):
        unread = unread._replace(nulls=(), null_failure=rejection)
    return replace(value, unread=unread)


def _explain_rejection(
    value: UnreadValue, nulls: Sequence[FieldPath], clusters: Iterable[EvaluatedCluster]
) -> str:
    removed = {}
    for key, amount in value.unread.kept:
        if any(key[: len(null)] == null for null in nulls):
            removed[find_amount_field(key)] = amount
    for cluster in clusters:
        for evaluated in cluster.workloads:
            if evaluated.rejections or not _is_rendered_by(evaluated, value):
                continue
            if edits := list(_iter_removals(evaluated, removed)):
                for item in admit_with_edits(evaluated.workload, edits, cluster.cluster).rejections:
                    return f"{item.cause_name or 'Kubernetes'} would reject {evaluated.label}"
    return ""


def _is_rendered_by(evaluated: EvaluatedWorkload, value: UnreadValue) -> bool:
    source, target = evaluated.workload.object.document.source, value.target
    name = source.rendered.target if source.rendered else ""
    return (name, source.route) == (target.name, target.route)


def _iter_removals(
    evaluated: EvaluatedWorkload, removed: dict[FieldPath, str]
) -> Iterator[TemplateEdit]:
    """Remove the defaults from each container that has all of them."""
    for path, container in iter_authored_containers(evaluated.workload.pod_spec):
        written = {field: str(get_at_path(container, ("resources", *field))) for field in removed}
        if written == removed:
            yield from (TemplateEdit((*path, "resources", *field), None) for field in removed)
