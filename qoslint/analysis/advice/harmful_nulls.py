"""The nulls in Helm values that would harm a pod in its namespace.

A chart may render well without its default limit, while a ResourceQuota requires a limit, or a
LimitRange adds a lower one. Without its default request, a pod requests as much as its limit.

A user follows all the advice, and one line can reach several releases. So the null of a line is
tried in all its releases at once: first alone, and then on top of those of the lines before it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import NamedTuple

from qoslint.analysis.advice.guaranteed_edits import map_authored_blocks
from qoslint.analysis.advice.raised_requests import explain_crowding
from qoslint.analysis.protection import find_harm
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, replace_workload
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.what_if import TemplateEdit, admit_with_edits
from qoslint.cluster.admission.wording import format_resource_name
from qoslint.cluster.manifests.objects import iter_authored_containers
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Location
from qoslint.core.span import FieldPath, get_at_path
from qoslint.discovery.result import UnreadValue
from qoslint.renderers.helm.value_use.suggestions import find_amount_field, is_container_amount
from qoslint.renderers.records import UnreadKey
from qoslint.usage.sizing import index_resources


class _Trial(NamedTuple):
    """The clusters after some edits, or None if the edits do not work."""

    clusters: Sequence[EvaluatedCluster] | None
    failure: str = ""
    """See `UnreadKey.null_failure`."""


def drop_harmful_nulls(
    values: Sequence[UnreadValue], clusters: Sequence[EvaluatedCluster]
) -> Iterator[UnreadValue]:
    """Yield the values, without the nulls that do not work for every release that reads them."""
    by_line = group_by((value for value in values if value.unread.kept), attrgetter("location"))
    trials: dict[Location, tuple[_Trial, _Trial]] = {}
    edited = clusters
    for location in sorted(by_line):
        whole = _try_line(by_line[location], attrgetter("nulls"), clusters, edited)
        limits = _try_line(by_line[location], attrgetter("limit_nulls"), clusters, edited)
        trials[location] = whole, limits
        edited = whole.clusters or limits.clusters or edited
    for value in values:
        unread = value.unread
        if value.location in trials:
            whole, limits = trials[value.location]
            if unread.nulls and whole.clusters is None:
                unread = unread._replace(nulls=(), null_failure=whole.failure)
            if limits.clusters is None:
                unread = unread._replace(limit_nulls=())
        yield replace(value, unread=unread)


def explain_removal_harm(
    settings: Sequence[tuple[EvaluatedWorkload, str, FieldPath]],
    clusters: Sequence[EvaluatedCluster],
) -> str:
    """Return a clause on the harm that removing all the settings would do, or "".

    Each has its workload, its container ("" for the pod level) and its field of `resources`.
    """

    def iter_edits(evaluated: EvaluatedWorkload) -> Iterator[TemplateEdit]:
        for workload, container, field in settings:
            if workload is evaluated and evaluated.effective:
                block = map_authored_blocks(evaluated.effective).get(container or None)
                if block is not None:
                    yield TemplateEdit((*block, "resources", *field), None)

    return _try_edits(iter_edits, clusters).failure


def _try_line(
    line: Sequence[UnreadValue],
    get_nulls: Callable[[UnreadKey], Sequence[FieldPath]],
    clusters: Sequence[EvaluatedCluster],
    edited: Sequence[EvaluatedCluster],
) -> _Trial:
    """Try the nulls of one line in `clusters`, and in `edited`, which have the earlier nulls."""
    for value in line:
        if not get_nulls(value.unread):
            return _Trial(None, value.unread.null_failure)

    def iter_edits(evaluated: EvaluatedWorkload) -> Iterator[TemplateEdit]:
        for value in line:
            if _is_rendered_by(evaluated, value):
                yield from _iter_removals(evaluated, value.unread, get_nulls(value.unread))

    alone = _try_edits(iter_edits, clusters)
    if alone.failure or edited is clusters:
        return alone
    together = _try_edits(iter_edits, edited)
    if together.failure:
        return _Trial(None, f"{together.failure} once you write the other advised nulls")
    return together


def _try_edits(
    iter_edits: Callable[[EvaluatedWorkload], Iterable[TemplateEdit]],
    clusters: Iterable[EvaluatedCluster],
) -> _Trial:
    results = []
    for cluster in clusters:
        edited = cluster  # The edits add up, because the workloads may share a quota.
        for evaluated in cluster.workloads:
            if evaluated.rejections or not (edits := list(iter_edits(evaluated))):
                continue
            after = admit_with_edits(evaluated.workload, edits, cluster.cluster)
            if harm := _explain_harm(evaluated, after, edited):
                return _Trial(None, harm)
            edited = replace_workload(evaluated, after, edited)
        if harm := explain_crowding(cluster, edited):
            return _Trial(None, harm)
        results.append(edited)
    return _Trial(results)


def _explain_harm(
    before: EvaluatedWorkload, after: EvaluatedWorkload, cluster: EvaluatedCluster
) -> str:
    for item in after.rejections:
        return f"{item.cause_name or 'Kubernetes'} would reject {before.label}"
    return find_harm(before, after, cluster) or _find_lower_limit(before, after)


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

    def is_removed(key: FieldPath) -> bool:
        return is_container_amount(key) and any(key[: len(null)] == null for null in nulls)

    defaults = {find_amount_field(key): amount for key, amount in unread.kept if is_removed(key)}
    earlier = map(find_amount_field, filter(is_removed, unread.kept_earlier))
    removed = [*defaults, *earlier]
    for path, container in iter_authored_containers(evaluated.workload.pod_spec):
        if (evaluated.workload.object.name, container.get("name")) in unread.other_containers:
            continue
        written = {field: str(get_at_path(container, ("resources", *field))) for field in defaults}
        if written == defaults:
            yield from (TemplateEdit((*path, "resources", *field), None) for field in removed)
