"""Conversion of suggested sizes into edits of source fields.

Several containers can get an amount from one field. If the overlays dev and prod share a base that
requests 1Gi, and need 200Mi and 600Mi, the base gets 600Mi. If prod was not measured, it keeps 1Gi.
Containers that are connected by shared fields form a `Resize`, applied whole or not at all.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TypeAlias

from qoslint.analysis.quotas import iter_vpa_targets
from qoslint.analysis.side_effects import ClusterSizes, ContainerKey
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.autoscalers import index_horizontal_autoscalers
from qoslint.cluster.manifests.objects import RESOURCE_LISTS
from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.core.fields import as_mapping, as_str
from qoslint.core.findings import FieldRef
from qoslint.core.measurements import UsageResource
from qoslint.core.span import get_at_path
from qoslint.engine.runner import Violation
from qoslint.source.document import LocationQuery
from qoslint.source.edit.fields import SourceField
from qoslint.source.paths import PathSet
from qoslint.targets.field_sources import FieldSources
from qoslint.usage.sizing import MeasuredRequest, get_amount, iter_resources


@dataclass(frozen=True, eq=False)
class Proposal:
    """The new amounts of one resource of one container."""

    measured: MeasuredRequest
    amounts: Mapping[str, int]
    """Bytes or millicores for `requests`, `limits` or both."""
    file: str
    """The file of the first finding that asks for them."""

    @property
    def is_reduction(self) -> bool:
        """Whether it lowers the request."""
        return self.amounts.get("requests", self.measured.request) < self.measured.request

    def build_query(self, section: str) -> LocationQuery:
        """Return the field of the rendered object that `amounts[section]` is for."""
        return _build_query(self.measured.evaluated, self.measured.ref(section))


_ProposalFields: TypeAlias = dict[Proposal, dict[str, SourceField]]
"""The source of each of a proposal's amounts."""


@dataclass(frozen=True, eq=False)
class Resize:
    """Proposals that share source fields, and the text to write to each field."""

    proposals: tuple[Proposal, ...]
    values: Mapping[SourceField, str]
    neighbors: Mapping[SourceField, str]
    """The containers' other amounts, for a chart that drops its defaults once any is set."""


@dataclass(frozen=True)
class ResizePlan:
    """The unverified edits for one resource."""

    resizes: Sequence[Resize]
    skipped: Mapping[Proposal, str]
    """The reason for each proposal that has no edit."""
    reducible: Collection[ContainerKey]
    """The containers whose amounts may fall."""


class ResizePlanner:
    """A planner for one resource in one state of the project."""

    def __init__(
        self,
        resource: UsageResource,
        sizes: ClusterSizes,
        requests: Iterable[MeasuredRequest],
        sources: FieldSources,
        editable: PathSet,
    ) -> None:
        """Consider the `requests` for `resource`, and edit only the files under `editable`."""
        self._resource = resource
        self._sizes = sizes
        self._measured = {
            (item.evaluated, item.container): item for item in requests if item.resource is resource
        }
        self._sources = sources
        self._editable = editable
        self._vertically_scaled, self._horizontally_scaled = _find_autoscaled(sizes)
        self._skipped: dict[Proposal, str] = {}
        self._reducible: set[ContainerKey] = set()

    def plan(
        self, violations: Iterable[Violation], suppressed: Iterable[Violation], *, downsize: bool
    ) -> ResizePlan:
        """Plan the edits that `violations` suggest. Amounts are lowered only with `downsize`."""
        allowed = []
        for proposal in self._merge_suggestions(violations):
            if reason := self._explain_refusal(proposal, downsize=downsize):
                self._skipped[proposal] = reason
            else:
                allowed.append(proposal)
        fields = self._find_fields(allowed)
        amounts: dict[SourceField, int] = {}
        for proposal, by_section in fields.items():
            for section, source in by_section.items():
                amounts[source] = max(amounts.get(source, 0), proposal.amounts[section])
        if any(proposal.is_reduction for proposal in fields):
            exempt = {proposal.measured for proposal in self._merge_suggestions(suppressed)}
            self._protect_sharers(fields, amounts, exempt)
        fields = {item: fields[item] for item in fields if item not in self._skipped}
        resizes = [self._build_resize(group, fields, amounts) for group in _group_connected(fields)]
        return ResizePlan(resizes, self._skipped, self._reducible)

    def _merge_suggestions(self, violations: Iterable[Violation]) -> Iterator[Proposal]:
        by_container: dict[MeasuredRequest, list[Violation]] = {}
        for violation in violations:
            size, evaluated = violation.size, violation.affected.evaluated
            if size and evaluated and size.resource == self._resource:
                measured = self._measured[evaluated, size.container]
                by_container.setdefault(measured, []).append(violation)
        for measured, group in by_container.items():
            request = max(item.size.request for item in group if item.size)
            limit = max(item.size.limit for item in group if item.size)
            amounts = {"limits": limit} if limit != measured.limit else {}
            # Next to a new limit, a request from a LimitRange would default to that limit.
            is_written = _get_written(measured.evaluated, measured.ref("requests")) is not None
            if request != measured.request or not is_written:
                amounts = {"requests": request, **amounts}
            yield Proposal(measured, amounts, group[0].location.file)

    def _explain_refusal(self, proposal: Proposal, *, downsize: bool) -> str:
        measured = proposal.measured
        if measured.path is None:
            return "its containers were not measured separately"
        if any(
            measured.ref(section).path[-1:] != (self._resource,) for section in proposal.amounts
        ):
            return "an injector or operator sizes the container"
        for query in map(proposal.build_query, proposal.amounts):
            if has_placeholder(as_str(get_at_path(query.data, query.path))):
                return "a template parameter sets the amount"
        if measured.evaluated in self._vertically_scaled:
            return "a VerticalPodAutoscaler sets its resources"
        if proposal.is_reduction:
            return self._explain_irreducible(measured) if downsize else "lowering needs --downsize"
        return ""

    def _explain_irreducible(self, measured: MeasuredRequest) -> str:
        usage = measured.usage
        if usage.oom_limit is not None:
            return "it was OOM-killed"
        if not usage.has_history or (usage.hi is None and not usage.recommended):
            return "one sample is not enough to lower a request"
        if measured.evaluated in self._horizontally_scaled and self._resource is UsageResource.CPU:
            return "a lower request would make its autoscaler add replicas"
        return ""

    def _find_fields(self, proposals: Sequence[Proposal]) -> _ProposalFields:
        found = self._sources.find(
            proposal.build_query(section) for proposal in proposals for section in proposal.amounts
        )
        fields: _ProposalFields = {}
        for proposal in proposals:
            by_section = {}
            for section in proposal.amounts:
                source = found[proposal.build_query(section)]
                if source is None:
                    self._skipped[proposal] = "found no Helm value, patch or manifest to write to"
                elif not self._editable.contains(source.file):
                    self._skipped[proposal] = f"{source.file} is outside the paths being checked"
                else:
                    by_section[section] = source
            if proposal not in self._skipped:
                fields[proposal] = by_section
        return fields

    def _protect_sharers(
        self,
        fields: _ProposalFields,
        amounts: dict[SourceField, int],
        exempt: Collection[MeasuredRequest],
    ) -> None:
        """Raise `amounts` to what every user of a field needs, and skip pointless reductions."""
        needs = list(self._iter_needs(exempt))
        found = self._sources.find(query for _, query, _ in needs)
        largest_users: dict[SourceField, str] = {}
        for label, query, need in needs:
            source = found[query]
            if source and need > amounts.get(source, need):
                amounts[source], largest_users[source] = need, label
        for proposal, by_section in fields.items():
            if (
                proposal.is_reduction
                and amounts[by_section["requests"]] >= proposal.measured.request
            ):
                user = largest_users.get(by_section["requests"], "another container")
                self._skipped[proposal] = (
                    f"the value is shared with {user}, which may need all of it"
                )

    def _iter_needs(
        self, exempt: Collection[MeasuredRequest]
    ) -> Iterator[tuple[str, LocationQuery, int]]:
        """Yield the label, field and least amount of each request and limit that is written."""
        for key, evaluated in self._sizes.workloads.items():
            pod = evaluated.effective and evaluated.effective.pod
            for path, name, resources in iter_resources(pod) if pod else ():
                request = get_amount(resources.requests, self._resource)
                limit = get_amount(resources.limits, self._resource)
                measured = self._measured.get((evaluated, name))
                if measured and measured not in exempt and not self._explain_irreducible(measured):
                    self._reducible.add((key, name))
                    size = measured.fit_request()
                    request, limit = min(request, size.request), min(limit, size.limit)
                for section, need in (("requests", request), ("limits", limit)):
                    ref = evaluated.field_ref((*path, "resources", section, self._resource.value))
                    if isinstance(_get_written(evaluated, ref), str | int | float):
                        yield evaluated.label, _build_query(evaluated, ref), need

    def _build_resize(
        self, group: Sequence[Proposal], fields: _ProposalFields, amounts: Mapping[SourceField, int]
    ) -> Resize:
        values: dict[SourceField, str] = {}
        neighbors: dict[SourceField, str] = {}
        for proposal in group:
            for section, source in fields[proposal].items():
                values[source] = self._resource.format_amount(amounts[source])
                neighbors.update(_iter_neighbors(proposal.build_query(section), source))
        return Resize(tuple(group), values, neighbors)


def _build_query(evaluated: EvaluatedWorkload, ref: FieldRef) -> LocationQuery:
    return LocationQuery(evaluated.workload.object.document, (*ref.object.root, *ref.path))


def _get_written(evaluated: EvaluatedWorkload, ref: FieldRef) -> object:
    return get_at_path(evaluated.workload.object.data, ref.path)


def _find_autoscaled(sizes: ClusterSizes) -> tuple[set[EvaluatedWorkload], set[EvaluatedWorkload]]:
    """Return the targets of vertical and of horizontal autoscalers."""
    vertical, horizontal = set(), set()
    for cluster in sizes.clusters:
        resized = set(iter_vpa_targets(cluster.whole or cluster))
        scaled = index_horizontal_autoscalers(
            cluster.cluster.scalers, cluster.cluster.default_namespace
        )
        for evaluated in cluster.workloads:
            obj = evaluated.workload.object
            if (evaluated.namespace, obj.kind, obj.name) in resized:
                vertical.add(evaluated)
            if (evaluated.namespace, obj.kind, obj.name) in scaled:
                horizontal.add(evaluated)
    return vertical, horizontal


def _group_connected(fields: _ProposalFields) -> Iterator[list[Proposal]]:
    """Group the proposals that share a field, directly or through others."""
    users: dict[SourceField, list[Proposal]] = {}
    for proposal, by_section in fields.items():
        for source in by_section.values():
            users.setdefault(source, []).append(proposal)
    for first in list(users):
        group: dict[Proposal, None] = {}
        pending = [first]
        while pending:
            for proposal in users.pop(pending.pop(), ()):
                group[proposal] = None
                pending += fields[proposal].values()
        if group:
            yield list(group)


def _iter_neighbors(query: LocationQuery, source: SourceField) -> Iterator[tuple[SourceField, str]]:
    """Yield the rendered amounts around a field, placed around its source in the same way."""
    if source.path is None or source.path[-2:] != query.path[-2:]:
        return
    for section in RESOURCE_LISTS:
        for name, value in as_mapping(get_at_path(query.data, (*query.path[:-2], section))).items():
            yield replace(source, path=(*source.path[:-2], section, name)), str(value)
