"""The request: what a command selects, and what its rules and its output need."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from qoslint.config.loader import Config
from qoslint.engine.kinds import CheckKind, Extent, Input
from qoslint.engine.registry import Rule, filter_runnable, select_rules
from qoslint.render.summary import TargetSummary
from qoslint.source.document import Route
from qoslint.source.paths import is_under_any
from qoslint.source.worktree import WorkTree

if TYPE_CHECKING:
    from qoslint.project.footprint import Footprint
    from qoslint.project.selection import Change


@dataclass(frozen=True)
class Selection:
    """What to report. The paths, cluster and change narrow each other; see `project.selection`."""

    paths: tuple[str, ...] = (".",)
    """Files and directories, relative to the root."""
    cluster: str = ""
    """The name of a cluster or variant; "" for all."""
    change: Change | None = None
    reach: frozenset[Footprint] = frozenset()
    """Where context that changed under the paths applies. It extends the paths."""
    former_targets: frozenset[tuple[str, Route]] = frozenset()
    """The changed targets that the paths selected at the base. Their failures stay selected."""


@dataclass(frozen=True)
class Needs:
    """What the output of a command needs."""

    extent: Extent = Extent.OBJECT
    """How much it reads around the selected objects. A ranking reads their clusters."""
    note_lines: bool = True
    """The lines of the notes on chart defaults, which the default text only counts."""
    unchanged: bool = False
    """In a comparison, also the results that the change cannot affect."""


RANKING_NEEDS = Needs(Extent.CLUSTER, unchanged=True)
"""The needs of a ranking, a diff or the HTML report."""


@dataclass(frozen=True)
class Request:
    """All that `load_request` needs to know about a command."""

    config: Config
    selection: Selection = Selection()
    needs: Needs = Needs()
    tree: WorkTree | None = None
    """None for the files on disk and standard input."""
    base: Request | None = None
    """The same request at the revision to compare with."""

    @property
    def has_all_paths(self) -> bool:
        """Whether the selected paths cover the project."""
        return is_under_any(self.selection.paths, self.config.directory or ".")

    @cached_property
    def rules(self) -> tuple[Rule, ...]:
        """The selected rules that have their input."""
        config, inputs = self.config, set()
        if config.usage or config.snapshots:
            inputs.add(Input.USAGE)
        if self.base or self.selection.change:
            inputs.add(Input.CHANGE)
        return filter_runnable(select_rules(config.rules, config.plugins.rule_packs), inputs)

    def find_extent(self, contents: Collection[TargetSummary] = ()) -> Extent:
        """Return how much the run reads, if the project has targets with these contents."""
        config = self.config
        # Usage is matched against all workloads, and any target can make the lock file stale.
        if config.usage or config.snapshots or config.rendering.fetch.locked:
            return Extent.PROJECT
        extent = self.needs.extent
        if any(spec.complete for spec in config.clusters):
            # Any target that fails makes a missing class uncertain.
            extent = max(extent, Extent.CLUSTER)
        for wider in Extent:
            if wider > extent and self.reads(wider, contents):
                extent = wider
        return extent

    def reads(self, extent: Extent, contents: Collection[TargetSummary]) -> bool:
        """Return whether a rule reads exactly this extent, given targets with these contents."""
        return any(
            kind.condition(self.config, summary)
            for kind in self._kinds
            if kind.reads is extent
            for summary in (TargetSummary(), *contents)
        )

    @cached_property
    def _kinds(self) -> set[CheckKind]:
        return {rule.check.kind for rule in self.rules}
