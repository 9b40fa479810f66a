"""Conversion of suggested sizes into edits of source fields.

Each amount goes to the narrowest source that can be edited, which for a shared base or a shared
patch is the object's own patch in the overlay. Several containers can still get it from one field.
If two workloads of a chart share a value of 1Gi, and need 200Mi and 600Mi, the value becomes 600Mi.
If the second one was not measured, the value stays as it is.
Containers that are connected by shared fields form a `Resize`, applied whole or not at all.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain
from operator import attrgetter
from typing import Any, NamedTuple, TypeAlias

from qoslint.analysis.side_effects import WorkloadKey
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.objects import RESOURCE_LISTS
from qoslint.cluster.manifests.placeholders import has_placeholder
from qoslint.cluster.names import append_place
from qoslint.core.fields import as_mapping, as_str
from qoslint.core.results.findings import FieldRef, Location
from qoslint.core.span import get_at_path
from qoslint.engine.runner import Violation
from qoslint.fixing.resizing.patches import Destination, PatchField
from qoslint.fixing.resizing.reach import SharerSearch
from qoslint.project.installations.settings import Layering
from qoslint.renderers.records import Overlay
from qoslint.rendering.field_sources import FieldSources, get_document_target
from qoslint.source.document import Document, LocationQuery
from qoslint.source.edit.fields import NewItem, SourceField, SourceFiles
from qoslint.source.files.paths import is_under_templates
from qoslint.source.locations import locate_query
from qoslint.usage.guards import Amounts
from qoslint.usage.sizing import MeasuredRequest

_EXPRESSION = re.compile(r"(?:\{\{|\$\{|<<).+")


@dataclass(frozen=True, eq=False)
class Proposal:
    """The new amounts of one resource of one container, as far as the guards allow them."""

    measured: MeasuredRequest
    size: Amounts
    refusal: str
    """The reason of the guard that held back a part of the change, or all of it."""

    @property
    def is_reduction(self) -> bool:
        """Whether it lowers the request."""
        return self.size.request < self.measured.request

    def may_lower(self, query: LocationQuery) -> bool:
        """Return whether one of the new amounts may be less than another user of its base gets.

        An amount that is not written has a default, which can be higher in another namespace.
        """
        is_defaulted = self.measured.request > 0 and get_at_path(query.data, query.path) is None
        return self.is_reduction or is_defaulted

    def list_amounts(self) -> dict[LocationQuery, int]:
        """Return the bytes or millicores for each field of the rendered object that must change."""
        measured, (request, limit) = self.measured, self.size
        evaluated, request_ref = measured.evaluated, measured.ref("requests")
        if request != limit:  # It can no longer default to the limit.
            path = (*(measured.path or ()), "resources", "requests", measured.resource.value)
            request_ref = evaluated.field_ref(path)
        query, amounts = build_query(evaluated, request_ref), {}
        # Next to a new limit, a request that is not written would default to that limit.
        if request != measured.request or get_at_path(query.data, query.path) is None:
            amounts[query] = request
        if limit != measured.limit:
            amounts[build_query(evaluated, measured.ref("limits"))] = limit
        return amounts


@dataclass(frozen=True, eq=False)
class Resize:
    """Proposals that share source fields, and the text to write to each field."""

    proposals: tuple[Proposal, ...]
    values: Mapping[Destination, str]
    neighbors: Mapping[Destination, LocationQuery]
    """The containers' other amounts, for a chart that drops its defaults once any is set."""


class _Need(NamedTuple):
    evaluated: EvaluatedWorkload
    amount: int


_ProposalFields: TypeAlias = dict[Proposal, dict[LocationQuery, Destination]]
"""The source of each of a proposal's amounts."""


def merge_suggestions(
    violations: Iterable[Violation], requests: Iterable[MeasuredRequest]
) -> list[Proposal]:
    """Return one proposal for each container and resource for which a rule suggests a size."""
    by_key = {(item.evaluated, item.container, item.resource.value): item for item in requests}
    proposals: dict[MeasuredRequest, Proposal] = {}
    for violation in violations:
        size, evaluated = violation.size, violation.affected.evaluated
        if size and evaluated:
            measured = by_key[evaluated, size.container, size.resource]
            amounts, refusal = Amounts(size.request, size.limit), size.refusal
            if other := proposals.get(measured):
                amounts = Amounts(*map(max, amounts, other.size))
                refusal = other.refusal or refusal
            proposals[measured] = Proposal(measured, amounts, refusal)
    return list(proposals.values())


class ResizePlanner:
    """A planner for one state of the project."""

    def __init__(
        self,
        sharers: SharerSearch,
        sources: FieldSources,
        explain_uneditable: Callable[[str], str],
        files: SourceFiles,
    ) -> None:
        """Edit only the files for which `explain_uneditable` gives no reason."""
        self.bounds = sharers.bounds
        self.patches = sharers.patches
        self.skipped: dict[Proposal, str] = {}
        """The reason why each proposal is not applied."""
        self.unplaced: list[Proposal] = []
        """The skipped proposals whose amounts are right, and only lack a place to be written."""
        self.layerings: list[Layering] = []
        """The values files because of which proposals are skipped."""
        self._obstacles: dict[Proposal, str] = {}
        """The reason why a proposal does not get the patch that it needs."""
        self._sharers = sharers
        self._sources = sources
        self._files = files
        self._explain_uneditable = explain_uneditable

    def plan(self, proposals: Iterable[Proposal], *, downsize: bool) -> list[Resize]:
        """Return the unverified edits, and fill `skipped`. Only `downsize` lowers amounts."""
        allowed = []
        for proposal in proposals:
            if reason := self._explain_refusal(proposal, downsize=downsize):
                self.skipped[proposal] = reason
            else:
                allowed.append(proposal)
        fields = self._find_fields(allowed)
        amounts: dict[Destination, int] = {}
        for proposal, by_query in fields.items():
            for query, amount in proposal.list_amounts().items():
                amounts[by_query[query]] = max(amounts.get(by_query[query], 0), amount)
        self._protect_sharers(fields, amounts)
        fields = {item: fields[item] for item in fields if item not in self.skipped}
        return [_build_resize(group, fields, amounts) for group in _group_connected(fields)]

    def refuse(self, proposal: Proposal, reason: str, harmed: Iterable[Document] = ()) -> None:
        """Skip a proposal. It gets a snippet if that spares the objects that its edit harms."""
        self.skipped[proposal] = reason
        if self.is_safe_as_snippet(proposal, harmed):
            self.unplaced.append(proposal)
            if (obstacle := self._obstacles.get(proposal, reason)) != reason:
                self.skipped[proposal] = f"{reason}, and {obstacle}"

    def is_safe_as_snippet(self, proposal: Proposal, harmed: Iterable[Document] = ()) -> bool:
        """Return whether writing it by hand spares `harmed`, and leaves other containers enough."""
        own, others = proposal.measured.evaluated.workload.object.document, list(harmed)
        target = get_document_target(own)
        # A patch selects one container, unless the overlay copies its amounts to others.
        if (
            target
            and isinstance(target.spec, Overlay)
            and not self.patches.has_replacements(target)
        ):
            return not any(document is own for document in others)
        amounts = proposal.list_amounts()
        for query, sources in self._find_destinations(amounts).items():
            if sources and self.bounds.sizes.is_linked(sources[0].file):
                return False
            needs = self._needs if proposal.is_reduction else {}
            for need in chain(*(needs.get(source, ()) for source in sources)):
                if need.amount > amounts[query]:
                    others.append(need.evaluated.workload.object.document)
        return all(get_document_target(document) != target for document in others)

    def find_read_fields(self, keys: Iterable[WorkloadKey]) -> dict[WorkloadKey, set[Destination]]:
        """Return the source fields that can set the amounts of some workloads."""
        queries = []  # The order decides which of the workloads a refusal names.
        for key in keys:
            for evaluated, ref, _ in self.bounds.iter_minimums(key):
                queries.append((key, build_query(evaluated, ref)))
        found = self._find_destinations(query for _, query in queries)
        fields: dict[WorkloadKey, set[Destination]] = {}
        for key, query in queries:
            fields.setdefault(key, set()).update(found[query])
        return fields

    def _explain_refusal(self, proposal: Proposal, *, downsize: bool) -> str:
        measured = proposal.measured
        if self.bounds.is_vertically_scaled(measured.evaluated):
            return "a VerticalPodAutoscaler sets its resources"
        if proposal.size == (measured.request, measured.limit):
            return proposal.refusal or "the recommended values are the current ones"
        tool_file = self.bounds.sizes.tool_files.get(measured.evaluated.workload.object.route)
        if tool_file and proposal.is_reduction:
            return f"{tool_file} deploys the chart with other values (list them under `charts`)"
        if measured.path is None:
            return "its containers were not measured separately"
        if measured.ref("requests").sizing_advice:
            return "an injector or operator sizes the container"
        for query in proposal.list_amounts():
            if query.path[-1:] != (measured.resource,):
                return "an injector or operator sizes the container"
            if has_placeholder(as_str(get_at_path(query.data, query.path))):
                return "a template parameter sets the value"
        if proposal.is_reduction and not downsize:
            return "lowering needs --downsize"
        amounts = proposal.list_amounts()
        texts = {query: measured.resource.format_amount(amounts[query]) for query in amounts}
        lowered = [next(iter(amounts))] if proposal.is_reduction else []  # The request comes first.
        return self.explain_layering(texts, lowered)

    def explain_layering(
        self, amounts: Mapping[LocationQuery, str], lowered: Container[LocationQuery] = ()
    ) -> str:
        """Return a clause if new amounts may harm another values file, and add to `layerings`."""
        layering = self.bounds.sizes.unseen.find_layering(amounts, lowered)
        if layering is None:
            return ""
        self.layerings.append(layering)
        return layering.reason

    def _find_destinations(
        self, queries: Iterable[LocationQuery]
    ) -> dict[LocationQuery, list[Destination]]:
        """Return the places that can set each amount, narrowest first."""
        found = self._sources.find(queries)
        patchable = self._sources.find_patchable(found)
        destinations: dict[LocationQuery, list[Destination]] = {}
        for query, sources in found.items():
            destinations[query] = [item for item in sources if not _is_parent_addition(item)]
            if query in patchable and (patch := self.patches.propose(patchable[query], sources)):
                destinations[query].insert(0, patch)
        return destinations

    def _prefer_own_patches(
        self, found: dict[LocationQuery, list[Destination]], lowered: Iterable[LocationQuery]
    ) -> None:
        """Put a patch first if the best source sizes another container of the overlay too.

        So does each of the `lowered` amounts whose source is in the base of a lone stage overlay.
        """
        patchable, fields = self._sources.find_patchable(found), {}
        for query, built in patchable.items():
            editable = (item for item in found[query] if not self._explain_uneditable(item.file))
            if isinstance(best := next(editable, None), SourceField):
                fields[built] = best
        built_lowered = {patchable[query] for query in lowered if query in patchable}
        narrower = self.patches.replace_shared(
            fields, self._sources, built_lowered, self._sharers.count_blocks
        )
        for query, built in patchable.items():
            if built in narrower:
                found[query].insert(0, narrower[built])

    def find_places(
        self, queries: Iterable[LocationQuery], lowered: Iterable[LocationQuery]
    ) -> tuple[dict[LocationQuery, list[Destination]], dict[LocationQuery, str]]:
        """Return the places for each amount, narrowest first, and why some do not get a patch.

        `lowered` has the amounts that may be less than another user of their source gets.
        """
        found = self._find_destinations(queries)
        self._prefer_own_patches(found, lowered)
        by_document = self.patches.find_obstacles(
            item for item in chain(*found.values()) if isinstance(item, PatchField)
        )
        obstacles = {}
        for query, places in found.items():
            if places and isinstance(places[0], PatchField) and by_document[places[0].document]:
                obstacles[query] = by_document[places[0].document]
                del places[0]
        return found, obstacles

    def _find_fields(self, proposals: Sequence[Proposal]) -> _ProposalFields:
        lowered = {
            query for item in proposals for query in item.list_amounts() if item.may_lower(query)
        }
        queries = (query for item in proposals for query in item.list_amounts())
        found, obstacles = self.find_places(queries, lowered)
        fields: _ProposalFields = {}
        for proposal in proposals:
            by_query = {}
            for query in proposal.list_amounts():
                sources = found[query]
                if query in obstacles:
                    self._obstacles[proposal] = obstacles[query]
                if query in lowered:
                    reasons = [self._explain_unlowerable(query, source) for source in sources]
                else:
                    reasons = [self._explain_uneditable(source.file) for source in sources]
                if "" in reasons:
                    by_query[query] = sources[reasons.index("")]
                else:
                    self.refuse(proposal, reasons[0] if reasons else self._explain_no_source(query))
                    break
            else:
                fields[proposal] = by_query
        return fields

    def _explain_no_source(self, query: LocationQuery) -> str:
        reason = explain_computed(locate_query(query), self._files)
        return reason or "qoslint found no Helm value, patch or manifest to edit"

    def _explain_unlowerable(self, query: LocationQuery, source: Destination) -> str:
        file, unseen = source.file, self.bounds.sizes.unseen
        if overlay := unseen.stage_bases.get(file):
            return f"production may use {file} too (set the value in {overlay} instead)"
        reason = self._explain_uneditable(file)
        if isinstance(source, SourceField):
            return reason or unseen.explain_shared_template(query, source)
        return reason

    def _protect_sharers(self, fields: _ProposalFields, amounts: dict[Destination, int]) -> None:
        """Raise `amounts` to what every user of a field needs, and skip pointless reductions."""
        reductions = [proposal for proposal in fields if proposal.is_reduction]
        if not reductions:
            return
        largest_users: dict[Destination, str] = {}
        for source, amount in amounts.items():
            need = max(self._needs.get(source, ()), key=attrgetter("amount"), default=None)
            if need and need.amount > amount:
                amounts[source] = need.amount
                largest_users[source] = append_place(need.evaluated.label, need.evaluated.cluster)
        for proposal in reductions:
            source = next(iter(fields[proposal].values()))  # The request comes first.
            if amounts[source] >= proposal.measured.request:
                user = largest_users.get(source, "another container")
                reason = f"the value is shared with {user}, which may need all of it"
                self.refuse(proposal, reason)

    @cached_property
    def _needs(self) -> dict[Destination, list[_Need]]:
        """The least amount that each user of a source field can do with."""
        written = []
        for key in self.bounds.sizes.workloads:
            for evaluated, ref, amount in self.bounds.iter_minimums(key):
                query = build_query(evaluated, ref)
                if isinstance(get_at_path(query.data, query.path), str | int | float):
                    written.append((query, _Need(evaluated, amount)))
        found = self._find_destinations(query for query, _ in written)
        needs: dict[Destination, list[_Need]] = {}
        for query, need in written:
            for source in found[query]:
                needs.setdefault(source, []).append(need)
        return needs


def build_query(evaluated: EvaluatedWorkload, ref: FieldRef) -> LocationQuery:
    """Return the query for a field of a workload."""
    return LocationQuery(evaluated.workload.object.document, (*ref.object.root, *ref.path))


def find_expression(location: Location, files: SourceFiles) -> str:
    """Return the parameter or variable at a location, such as `{{size}}`, outside a chart."""
    if location.remote_file or is_under_templates(location.file):
        return ""
    start, end = location.span
    line = "".join(files.read_text(location.file).split("\n")[start.line - 1 : start.line])
    match = _EXPRESSION.search(line, start.column - 1, end.column - 1)
    return match[0] if match and start.line == end.line else ""


def explain_computed(location: Location, files: SourceFiles) -> str:
    """Return a clause if a parameter or variable fills in the value at a location, or else ""."""
    if not find_expression(location, files):
        return ""
    line = f"{location.file}:{location.span.start.line}"
    return f"{line} takes the value from a parameter or variable, which you must change instead"


def _is_parent_addition(source: SourceField) -> bool:
    """Return whether a new operation of a JSON patch would add a parent of `resources`.

    The operation would replace that parent, such as `spec.values`, once the base gains it.
    """
    path = source.path or ()
    for index, step in enumerate(path):
        if isinstance(step, NewItem) and ("op", "add") in step.entries:
            keys_in_value = path[index + 2 :]  # Such as `requests` and `memory`.
            return len(keys_in_value) > 2
    return False


def _build_resize(
    group: Sequence[Proposal], fields: _ProposalFields, amounts: Mapping[Destination, int]
) -> Resize:
    values: dict[Destination, str] = {}
    neighbors: dict[Destination, LocationQuery] = {}
    for proposal in group:
        for query, source in fields[proposal].items():
            values[source] = proposal.measured.resource.format_amount(amounts[source])
            neighbors.update(_iter_neighbors(query, source))
    return Resize(tuple(group), values, neighbors)


def _group_connected(fields: _ProposalFields) -> Iterator[list[Proposal]]:
    """Group the proposals that share a field, directly or through others."""
    users: dict[Destination, list[Proposal]] = {}
    for proposal, by_query in fields.items():
        for source in by_query.values():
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


def _iter_neighbors(
    query: LocationQuery, source: Destination
) -> Iterator[tuple[Destination, LocationQuery]]:
    """Yield the rendered amounts around a field, placed around its source in the same way."""
    if source.path is None or source.path[-2:] != query.path[-2:]:
        return
    for neighbor in iter_block_amounts(query):
        path: Any = (*source.path[:-2], *neighbor.path[-2:])  # Of the same type as before.
        yield replace(source, path=path), neighbor


def iter_block_amounts(query: LocationQuery) -> Iterator[LocationQuery]:
    """Yield each rendered request and limit in the `resources` block that has a field."""
    block = query.path[:-2]
    for section in RESOURCE_LISTS:
        for name in as_mapping(get_at_path(query.data, (*block, section))):
            yield query._replace(path=(*block, section, name))
