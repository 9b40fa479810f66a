"""The nulls in Helm values that would harm a pod in its namespace.

A chart may render well without its default limit, while a ResourceQuota requires a limit, or a
LimitRange adds a lower one. Without its default request, a pod requests as much as its limit.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from operator import attrgetter

from qoslint.analysis.protection import find_harm
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.what_if import TemplateEdit, admit_with_edits
from qoslint.cluster.admission.wording import format_resource_name
from qoslint.cluster.manifests.objects import iter_authored_containers
from qoslint.core.grouping import group_by
from qoslint.core.span import FieldPath, get_at_path
from qoslint.discovery.result import UnreadValue
from qoslint.eviction.workload_rank import replace_workload
from qoslint.renderers.helm.value_use.suggestions import find_amount_field, is_container_amount
from qoslint.renderers.records import UnreadKey
from qoslint.usage.sizing import index_resources


def drop_harmful_nulls(
    values: Sequence[UnreadValue], clusters: Sequence[EvaluatedCluster]
) -> Iterator[UnreadValue]:
    """Yield the values, without the nulls that do not work for every release that reads them."""
    tried = [_try_admission(value, clusters) for value in values]
    by_line = group_by((value for value in tried if value.unread.kept), attrgetter("location"))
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
    if unread.limit_nulls and _explain_harm(value, unread.limit_nulls, clusters):
        unread = unread._replace(limit_nulls=())
    if unread.nulls and (harm := _explain_harm(value, unread.nulls, clusters)):
        unread = unread._replace(nulls=(), null_failure=harm)
    return replace(value, unread=unread)


def _explain_harm(
    value: UnreadValue, nulls: Sequence[FieldPath], clusters: Iterable[EvaluatedCluster]
) -> str:
    for cluster in clusters:
        edited = cluster  # The edits add up, because the workloads may share a quota.
        for evaluated in cluster.workloads:
            if evaluated.rejections or not _is_rendered_by(evaluated, value):
                continue
            if edits := list(_iter_removals(evaluated, value.unread, nulls)):
                after = admit_with_edits(evaluated.workload, edits, cluster.cluster)
                for item in after.rejections:
                    return f"{item.cause_name or 'Kubernetes'} would reject {evaluated.label}"
                harm = find_harm(evaluated, after, edited) or _find_lower_limit(evaluated, after)
                if harm:
                    return harm
                edited = replace_workload(evaluated, after, edited)
    return ""


def _find_lower_limit(before: EvaluatedWorkload, after: EvaluatedWorkload) -> str:
    """Return a clause on a default limit that is lower than the one that it replaces, or ""."""
    if not (before.effective and after.effective):
        return ""
    old = index_resources(before.effective.pod)
    for name, resources in index_resources(after.effective.pod).items():
        for resource, limit in resources.limits.items():
            if name in old and limit.nanos < old[name].limits.get(resource, limit).nanos:
                kind = format_resource_name(resource)
                return f"the {kind} limit of {before.label} would fall to a default of {limit}"
    return ""


def _is_rendered_by(evaluated: EvaluatedWorkload, value: UnreadValue) -> bool:
    source, target = evaluated.workload.object.document.source, value.target
    name = source.rendered.target if source.rendered else ""
    return (name, source.route) == (target.name, target.route)


def _iter_removals(
    evaluated: EvaluatedWorkload, unread: UnreadKey, nulls: Sequence[FieldPath]
) -> Iterator[TemplateEdit]:
    """Remove the amounts below the nulls from each container that has all the defaults among them.

    The containers that get the defaults have no reliable name, since a post-renderer can change it.
    """
    defaults = _select_amounts(unread.kept, nulls)
    removed = defaults | _select_amounts(unread.kept_earlier, nulls)
    for path, container in iter_authored_containers(evaluated.workload.pod_spec):
        if (evaluated.workload.object.name, container.get("name")) in unread.other_containers:
            continue
        written = {field: str(get_at_path(container, ("resources", *field))) for field in removed}
        if defaults.items() <= written.items():
            for field, amount in removed.items():
                if amount in (written[field], ""):  # Any other amount has another source.
                    yield TemplateEdit((*path, "resources", *field), None)


def _select_amounts(
    amounts: Iterable[tuple[FieldPath, str]], nulls: Sequence[FieldPath]
) -> dict[FieldPath, str]:
    """Return the amounts that the nulls remove, by their field of `resources`."""
    selected = {}
    for key, amount in amounts:
        if is_container_amount(key) and any(key[: len(null)] == null for null in nulls):
            selected[find_amount_field(key)] = amount
    return selected
