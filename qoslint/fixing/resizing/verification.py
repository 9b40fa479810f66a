"""Trial of planned resizes: the project is rendered and admitted again with the edited files.

Loading is slow, so all resizes are tried together. If that harms a resized workload, its resize is
dropped and the rest are tried again. If it harms only a bystander, such as an unmeasured user of a
shared base, the resizes are halved until the cause is found.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TypeAlias

from qoslint.analysis.side_effects import ClusterSizes, WorkloadKey, find_side_effects
from qoslint.fixing.resizing.planning import Proposal, Resize, ResizePlan
from qoslint.k8s.api.pod import Resources
from qoslint.source.edit.changes import UnsafeEditError
from qoslint.source.edit.fields import SourceFiles
from qoslint.usage.sizing import get_amount

Readmit: TypeAlias = Callable[[Mapping[str, str]], ClusterSizes]
"""A function that loads the project again with new texts for some files."""

_LOGGER = logging.getLogger(__name__)
_MAX_TRIALS = 40


@dataclass(frozen=True)
class VerifiedResizes:
    """The texts by file with the resizes that work, and the reasons against the others."""

    texts: Mapping[str, str]
    skipped: Mapping[Proposal, str]


def verify_resizes(
    plan: ResizePlan, before: ClusterSizes, files: SourceFiles, readmit: Readmit
) -> VerifiedResizes:
    """Keep the resizes that have their intended effect and harm no workload."""
    trials = _Trials(plan, before, files, readmit)
    editable = []
    for resize in plan.resizes:
        if _apply_resizes([resize], files) is None:
            trials.refuse([resize], "unsafe to edit (for example a tag or folded scalar)")
        else:
            editable.append(resize)
    batches = [editable]
    while batches:
        if batch := batches.pop():
            batches += reversed(trials.try_batch(batch))
    return VerifiedResizes(trials.texts, trials.skipped)


class _Trials:
    """The resizes that were accepted or refused so far."""

    def __init__(
        self, plan: ResizePlan, before: ClusterSizes, files: SourceFiles, readmit: Readmit
    ) -> None:
        self._reducible = plan.reducible
        self._before = before
        self._files = files
        self._readmit = readmit
        self._count = 0
        self._accepted: list[Resize] = []
        self.texts: Mapping[str, str] = {}
        self.skipped = dict(plan.skipped)

    def refuse(self, resizes: Iterable[Resize], reason: str) -> None:
        for resize in resizes:
            self.skipped.update(dict.fromkeys(resize.proposals, reason))

    def try_batch(self, batch: list[Resize]) -> list[list[Resize]]:
        """Try a batch on top of the accepted resizes, and return the batches to try instead."""
        self._count += 1
        texts = _apply_resizes([*self._accepted, *batch], self._files)
        if texts is None or self._count > _MAX_TRIALS:
            self.refuse(batch, "too many edits to verify; fix fewer paths at once")
            return []
        after = self._readmit(texts)
        effects = find_side_effects(self._before, after, self._reducible)
        culprits, suspects = self._assign_blame(batch, effects, after)
        _LOGGER.debug("tried %d resizes: %s", len(batch), {*effects.values(), *culprits.values()})
        if culprits or suspects:
            rest = [item for item in batch if item not in culprits and item not in suspects]
            for resize, reason in culprits.items():
                if retry := _add_neighbors(resize, self._files):
                    rest.append(retry)
                else:
                    self.refuse([resize], reason)
            return [rest, [item for item in batch if item in suspects and item not in culprits]]
        if effects:
            return [batch[: len(batch) // 2], batch[len(batch) // 2 :]]
        self._accepted += batch
        self.texts = texts
        return []

    def _assign_blame(
        self, batch: Sequence[Resize], effects: Mapping[WorkloadKey, str], after: ClusterSizes
    ) -> tuple[dict[Resize, str], set[Resize]]:
        """Return the resizes that failed, with the reason, and those to postpone.

        Of several resizes of one harmed workload, all but the first are postponed.
        """
        if effects and len(batch) == 1:
            return {batch[0]: next(iter(effects.values()))}, set()
        culprits = {}
        by_harmed: dict[WorkloadKey, dict[Resize, None]] = {}
        for resize in batch:
            for proposal in resize.proposals:
                key = self._before.keys[proposal.measured.evaluated]
                if key not in after.workloads:
                    continue  # Any edit of the same release or overlay may have broken it.
                if key in effects:
                    by_harmed.setdefault(key, {})[resize] = None
                elif not _has_effect(proposal, after.get_resources(key)):
                    culprits[resize] = "rendering again did not give the new amount"
        suspects: set[Resize] = set()
        for key, (first, *others) in by_harmed.items():
            suspects.update(others)
            if not others:
                culprits[first] = effects[key]
        return culprits, suspects


def _apply_resizes(resizes: Iterable[Resize], files: SourceFiles) -> dict[str, str] | None:
    try:
        return files.set_values(
            {key: text for item in resizes for key, text in item.values.items()}
        )
    except UnsafeEditError:
        return None


def _has_effect(proposal: Proposal, blocks: Mapping[str | None, Resources]) -> bool:
    """Return whether the amounts changed to those proposed, or to a sharer's larger need."""
    measured = proposal.measured
    block = blocks.get(measured.container, Resources())
    request = get_amount(block.requests, measured.resource)
    limit = get_amount(block.limits, measured.resource)
    return (
        (request, limit) != (measured.request, measured.limit)
        and request >= proposal.amounts.get("requests", 0)
        and limit >= proposal.amounts.get("limits", 0)
    )


def _add_neighbors(resize: Resize, files: SourceFiles) -> Resize | None:
    """Return a second attempt with the whole `resources` block, if that makes a difference."""
    unset = {key: text for key, text in resize.neighbors.items() if files.get_value(key) is None}
    if unset.keys() <= resize.values.keys():
        return None
    return Resize(resize.proposals, {**unset, **resize.values}, {})
