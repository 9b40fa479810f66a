"""Trial of planned resizes: the project is rendered and admitted again with the edited files.

Loading is slow, so all resizes are tried together. If that harms a workload, the resize that
reaches it is dropped and the rest are tried again. If no resize can be blamed, as when a shared
chart stops rendering, the resizes are halved until the cause is found.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TypeAlias

from qoslint.analysis.side_effects import ClusterSizes, WorkloadKey, find_side_effects
from qoslint.fixing.resizing.planning import Proposal, Refusal, Resize, ResizePlanner
from qoslint.k8s.api.pod import Resources
from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.fields import SourceField, SourceFiles
from qoslint.usage.sizing import MeasuredRequest, get_amount

Readmit: TypeAlias = Callable[[Mapping[str, str]], ClusterSizes]
"""A function that loads the project again with new texts for some files."""

_LOGGER = logging.getLogger(__name__)
_MAX_TRIALS = 40
_UNSAFE = Refusal(
    "the text is unsafe to edit (for example a tag, folded scalar or SOPS)", needs_snippet=True
)
_NO_EFFECT = Refusal("rendering again did not give the new amount", needs_snippet=True)
_TOO_MANY = Refusal(
    "there are too many edits to verify; fix fewer paths at once", needs_snippet=True
)


def verify_resizes(
    resizes: Sequence[Resize], planner: ResizePlanner, files: SourceFiles, readmit: Readmit
) -> Mapping[str, str]:
    """Return the texts by file, with the resizes that have their effect and harm no workload.

    The others are added to `planner.skipped`.
    """
    trials = _Trials(planner, files, readmit)
    batches = [trials.keep_editable(resizes)]
    while batches:
        if batch := batches.pop():
            batches += reversed(trials.try_batch(batch))
    return trials.texts


class _Trials:
    """The resizes that were accepted or refused so far."""

    def __init__(self, planner: ResizePlanner, files: SourceFiles, readmit: Readmit) -> None:
        self._planner = planner
        self._before = planner.bounds.sizes
        self._files = files
        self._readmit = readmit
        self._count = 0
        self._accepted: list[Resize] = []
        self._completed: set[Resize] = set()
        """The resizes that also write their neighbors."""
        self.texts: Mapping[str, str] = {}

    def keep_editable(self, resizes: Sequence[Resize]) -> list[Resize]:
        """Refuse the resizes that cannot be written. Each check parses the files, so bisect."""
        if self._apply(resizes) is not None:
            return list(resizes)
        if len(resizes) == 1:
            self._refuse(resizes, _UNSAFE)
            return []
        middle = len(resizes) // 2
        return self.keep_editable(resizes[:middle]) + self.keep_editable(resizes[middle:])

    def try_batch(self, batch: list[Resize]) -> list[list[Resize]]:
        """Try a batch on top of the accepted resizes, and return the batches to try instead."""
        if self._count == _MAX_TRIALS:
            self._refuse(batch, _TOO_MANY)
            return []
        texts = self._apply([*self._accepted, *batch])
        if texts is None:
            return self._halve(batch, _UNSAFE)
        self._count += 1
        after = self._readmit(texts)
        if incomplete := self._find_incomplete(batch, after):
            self._completed.update(incomplete)
            return [batch]
        effects = find_side_effects(self._before, after, self._planner.bounds.find_breaches(after))
        culprits, suspects = self._assign_blame(batch, effects, after)
        _LOGGER.debug("tried %d resizes: %s", len(batch), {*effects.values(), *culprits.values()})
        if culprits or suspects:
            for resize, refusal in culprits.items():
                self._refuse([resize], refusal)
            rest = [item for item in batch if item not in culprits and item not in suspects]
            postponed = [item for item in batch if item in suspects and item not in culprits]
            return [rest, postponed]
        if effects:
            return self._halve(batch, Refusal(next(iter(effects.values())), needs_snippet=True))
        self._accepted += batch
        self.texts = texts
        return []

    def _halve(self, batch: list[Resize], refusal: Refusal) -> list[list[Resize]]:
        if len(batch) > 1:
            return [batch[: len(batch) // 2], batch[len(batch) // 2 :]]
        self._refuse(batch, refusal)
        return []

    def _refuse(self, resizes: Iterable[Resize], refusal: Refusal) -> None:
        for resize in resizes:
            self._planner.skipped.update(dict.fromkeys(resize.proposals, refusal))

    def _apply(self, resizes: Sequence[Resize]) -> dict[str, str] | None:
        values: dict[SourceField, str] = {}
        for resize in resizes:
            if resize in self._completed:
                for field, neighbor in resize.neighbors.items():
                    if self._files.get_value(field) is None:
                        values.setdefault(field, neighbor.text)
            values.update(resize.values)
        try:
            return self._files.set_values(values)
        except UnsafeEditError:
            return None

    def _find_incomplete(self, batch: Sequence[Resize], after: ClusterSizes) -> list[Resize]:
        """Return the resizes whose new keys replaced a whole block of defaults."""
        written = {field for resize in (*self._accepted, *batch) for field in resize.values}
        incomplete = []
        for resize in batch:
            for field, (measured, section, resource, _) in resize.neighbors.items():
                if resize in self._completed or field in written or self._files.get_value(field):
                    continue
                old = self._get_block(self._before, measured).to_nanos()
                new = self._get_block(after, measured).to_nanos()
                if old.get((section, resource)) != new.get((section, resource)):
                    incomplete.append(resize)
        return incomplete

    def _assign_blame(
        self, batch: Sequence[Resize], effects: Mapping[WorkloadKey, str], after: ClusterSizes
    ) -> tuple[dict[Resize, Refusal], set[Resize]]:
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
                elif not _has_effect(proposal, self._get_block(after, proposal.measured)):
                    culprits[resize] = _NO_EFFECT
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
                owners = {self._before.keys[item.measured.evaluated] for item in first.proposals}
                # A narrower source would spare a workload that only shares the line.
                culprits[first] = Refusal(effects[key], needs_snippet=key not in owners)
        return culprits, suspects

    def _get_block(self, sizes: ClusterSizes, measured: MeasuredRequest) -> Resources:
        blocks = sizes.get_resources(self._before.keys[measured.evaluated])
        return blocks.get(measured.container, Resources())


def _has_effect(proposal: Proposal, block: Resources) -> bool:
    """Return whether the amounts changed to those proposed, or to a sharer's larger need."""
    measured, size = proposal.measured, proposal.size
    request = get_amount(block.requests, measured.resource)
    limit = get_amount(block.limits, measured.resource)
    is_changed = (request, limit) != (measured.request, measured.limit)
    return is_changed and request >= size.request and limit >= size.limit
