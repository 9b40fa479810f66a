"""Trial of planned resizes: the project is rendered and admitted again with the edited files.

Loading is slow, so all resizes are tried together. If that harms a workload, the resize that
reaches it is dropped and the rest are tried again. If no resize can be blamed, as when a shared
chart stops rendering, the resizes are halved until the cause is found.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping, Sequence
from itertools import chain

from qoslint.analysis.side_effects import ClusterSizes, WorkloadKey, find_side_effects
from qoslint.core.span import get_at_path
from qoslint.fixing.project_sizes import ProjectSizes, Readmit
from qoslint.fixing.resizing.patches import Destination, PatchField, explain_other_change
from qoslint.fixing.resizing.planning import Proposal, Resize, ResizePlanner
from qoslint.k8s.api.pod import Resources
from qoslint.renderers.parsing import get_resource_id
from qoslint.rendering.field_sources import get_document_target
from qoslint.source.document import Document, LocationQuery
from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.fields import SourceFiles
from qoslint.source.locations import locate_query
from qoslint.usage.sizing import get_amounts

_LOGGER = logging.getLogger(__name__)
_MAX_TRIALS = 40
_UNSAFE = "the text is unsafe to edit (for example a tag, folded scalar or SOPS)"
NO_EFFECT = "rendering again did not give the new value"
_TOO_MANY = "there are too many edits to verify; fix fewer paths at once"


class ResizeTrials:
    """The resizes that were accepted or refused so far."""

    def __init__(self, planner: ResizePlanner, files: SourceFiles, readmit: Readmit) -> None:
        """Record the refused resizes in `planner`."""
        self._planner = planner
        self._before = planner.bounds.sizes
        self._files = files
        self._readmit = readmit
        self._count = 0
        self._accepted: list[Resize] = []
        self._completed: set[Resize] = set()
        """The resizes that also write their neighbors."""
        self._texts: Mapping[str, str] = {}

    def verify(self, resizes: list[Resize]) -> Mapping[str, str]:
        """Return the texts by file, with the resizes that have their effect and harm nothing."""
        batches = [self._keep_editable(resizes)]
        while batches:
            if batch := batches.pop():
                batches += reversed(self._try_batch(batch))
        return self._texts

    def _keep_editable(self, resizes: list[Resize]) -> list[Resize]:
        """Refuse the resizes that cannot be written. Each check parses the files, so bisect."""
        if self._apply(resizes) is not None:
            return resizes
        return list(chain(*map(self._keep_editable, self._halve(resizes, _UNSAFE))))

    def _try_batch(self, batch: list[Resize]) -> list[list[Resize]]:
        """Try a batch on top of the accepted resizes, and return the batches to try instead."""
        if self._count == _MAX_TRIALS:
            self._refuse(batch, _TOO_MANY)
            return []
        texts = self._apply([*self._accepted, *batch])
        if texts is None:
            return self._halve(batch, _UNSAFE)
        self._count += 1
        after = self._readmit(texts)
        if incomplete := {item for item in batch if _drops_defaults(item, after)} - self._completed:
            self._completed |= incomplete
            return [[item for item in batch if item not in incomplete or self._may_complete(item)]]
        effects = find_side_effects(self._before, after, self._planner.bounds.find_breaches(after))
        culprits, suspects = self._assign_blame(batch, effects, after)
        workloads = self._before.workloads
        harmed = [workloads[key].workload.object.document for key in effects if key in workloads]
        _LOGGER.debug("tried %d resizes: %s", len(batch), {*effects.values(), *culprits.values()})
        if culprits or suspects:
            for resize, reason in culprits.items():
                # If a new patch has no effect, the same patch must not be printed as advice.
                tried = [item.document for item in resize.values if isinstance(item, PatchField)]
                if reason == NO_EFFECT:
                    self._refuse([resize], self._explain_no_effect(resize), [*harmed, *tried])
                else:
                    self._refuse([resize], reason, harmed)
            rest = [item for item in batch if item not in culprits and item not in suspects]
            postponed = [item for item in batch if item in suspects and item not in culprits]
            return [rest, postponed]
        if effects:
            return self._halve(batch, next(iter(effects.values())), harmed)
        for change in self._planner.bounds.iter_other_changes(after):
            if change.is_harmful or not self._planner.bounds.is_measured(change.document):
                reason = f"it would also change {change.field} of {change.label}"
                return self._halve(batch, reason, [change.document])
        written = chain.from_iterable(item.values for item in (*self._accepted, *batch))
        patched = [field for field in written if isinstance(field, PatchField)]
        if reason := explain_other_change(patched, after):
            # A printed patch would do the same harm.
            return self._halve(batch, reason, [field.document for field in patched])
        self._accepted += batch
        self._texts = texts
        return []

    def _explain_no_effect(self, resize: Resize) -> str:
        """Name the object from which `replacements` copy an amount over its new patch."""
        for field in (item for item in resize.values if isinstance(item, PatchField)):
            target = get_document_target(field.document)
            at = locate_query(LocationQuery(field.document, field.path))
            line = at.span.start.line
            owner = get_resource_id(self._files.get_value(self._files.find_document(at.file, line)))
            own = get_resource_id(field.document.data)
            is_other = owner.name and (owner.kind, owner.name) != (own.kind, own.name)
            if target and is_other and self._planner.patches.has_replacements(target):
                return (
                    f"`replacements` copy the value from {at.file}:{line}, which belongs to "
                    f"{owner.kind} {owner.name} (to size it separately, remove that replacement)"
                )
        return NO_EFFECT

    def _may_complete(self, resize: Resize) -> bool:
        """Return whether the neighbors may be written too, and skip the resize if not."""
        texts = {
            query: str(get_at_path(query.data, query.path))
            for field, query in resize.neighbors.items()
            if field not in resize.values
        }
        if reason := self._planner.explain_layering(texts):
            self._planner.skipped.update(dict.fromkeys(resize.proposals, reason))
        return not reason

    def _halve(
        self, batch: list[Resize], reason: str, harmed: Sequence[Document] = ()
    ) -> list[list[Resize]]:
        if len(batch) > 1:
            return [batch[: len(batch) // 2], batch[len(batch) // 2 :]]
        self._refuse(batch, reason, harmed)
        return []

    def _refuse(self, batch: list[Resize], reason: str, harmed: Sequence[Document] = ()) -> None:
        for resize in batch:
            # If a new patch does harm, the same patch must not be printed as advice.
            if harmed and any(isinstance(field, PatchField) for field in resize.values):
                self._planner.skipped.update(dict.fromkeys(resize.proposals, reason))
                continue
            for proposal in resize.proposals:
                self._planner.refuse(proposal, reason, harmed)

    def _apply(self, resizes: Sequence[Resize]) -> dict[str, str] | None:
        values: dict[Destination, str] = {}
        for resize in resizes:
            if resize in self._completed:
                for field, neighbor in resize.neighbors.items():
                    if self._get_value(field) is None:
                        values.setdefault(field, str(get_at_path(neighbor.data, neighbor.path)))
            values.update(resize.values)
        try:
            return self._planner.patches.write_values(values)
        except UnsafeEditError:
            return None

    def _get_value(self, field: Destination) -> object:
        if isinstance(field, PatchField):
            return get_at_path(field.document.data, field.path)
        return self._files.get_value(field)

    def _assign_blame(
        self, batch: Sequence[Resize], effects: Mapping[WorkloadKey, str], after: ClusterSizes
    ) -> tuple[dict[Resize, str], set[Resize]]:
        """Return the resizes that failed, with the reason, and those to postpone.

        Of several resizes of one harmed workload, all but the first are postponed.
        """
        culprits = {}
        by_harmed: dict[WorkloadKey, set[Resize]] = {}
        for resize in batch:
            for proposal in resize.proposals:
                key = self._before.keys[proposal.measured.evaluated]
                if key not in after.workloads:
                    continue  # Any edit of the same release or overlay may have broken it.
                if key in effects:
                    by_harmed.setdefault(key, set()).add(resize)
                elif not _has_effect(proposal, after.get_resources(key)):
                    culprits[resize] = NO_EFFECT
        harmed = [key for key in effects if key in after.workloads]
        for key, fields in self._planner.find_read_fields(harmed).items():
            for resize in batch:
                if not fields.isdisjoint(resize.values):
                    by_harmed.setdefault(key, set()).add(resize)
        suspects: set[Resize] = set()
        for key, resizes in by_harmed.items():
            # One order for all workloads, or each resize could be postponed for another.
            first, *others = sorted(resizes, key=batch.index)
            suspects.update(others)
            if not others:
                culprits[first] = effects[key]
        return culprits, suspects


def _drops_defaults(resize: Resize, after: ProjectSizes) -> bool:
    """Return whether the new keys replaced a whole block of defaults."""
    for document, path, _ in resize.neighbors.values():
        edited = after.documents.get((document.source.id, document.number))
        if isinstance(edited, Document) and get_at_path(edited.data, path) is None:
            return True
    return False


def _has_effect(proposal: Proposal, blocks: Mapping[str | None, Resources]) -> bool:
    """Return whether the amounts changed to those proposed, or to a sharer's larger need."""
    measured, size = proposal.measured, proposal.size
    block = blocks.get(measured.container, Resources())
    request, limit = get_amounts(block, measured.resource)
    is_changed = (request, limit) != (measured.request, measured.limit)
    return is_changed and request >= size.request and limit >= size.limit
