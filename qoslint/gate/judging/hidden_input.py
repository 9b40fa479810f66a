"""The users of a budget that the base revision does not show, and the figures that they had there.

A build that fails or a directory that is excluded hides its pods, although they may run. Their
edited lines still show what a change adds. With a quota of 4Gi:

    base   the overlay names a missing file      replicas: 2     2 x 1Gi had room
    head   the name is corrected                 replicas: 20    20 x 1Gi have none

If the line were unchanged, the base would have had the same excess, and the change would pass.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Hashable, Iterator
from dataclasses import replace
from functools import cache, cached_property

from qoslint.analysis.budgets.loads import Demand, Load, PodShare, Share
from qoslint.analysis.budgets.quotas import QuotaLoad
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.results.findings import FieldRef, Location
from qoslint.core.span import LineIndex
from qoslint.diff.budget_pairs import LoadChange
from qoslint.diff.matching import ClusterPair
from qoslint.gate.comparing.comparison import ComparedRevisions, locate_in_revision
from qoslint.gate.comparing.gaps import build_unread_test, iter_parts
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.quantity import (
    NANOS_PER_UNIT,
    QuantityError,
    QuantityFormat,
    parse_quantity,
    quantity_from_nanos,
)
from qoslint.project.state import ProjectState
from qoslint.source.files.exclusion import build_exclude_filter

_NUMBER = re.compile(r"(?<![\w.])\.?\d[\w.]*")


class HiddenInput:
    """The objects of one cluster that fail at the base, or that only one configuration has."""

    def __init__(self, compared: ComparedRevisions, clusters: ClusterPair) -> None:
        """Store the comparison. Nothing is located yet."""
        self._compared, self._clusters = compared, clusters
        self._base, self._head, self._files = compared.base, compared.head, compared.files
        self._is_unread = build_unread_test(self._head, self._base, self._files.find_origin)
        self._is_toggled = cache(self._has_other_setting)

    def is_hidden(self, obj: KubeObject) -> bool:
        """Return whether the base does not show an object of the head, although it may have it."""
        return self._is_unread(obj) or self._has_toggled_file(obj, self._head)

    def find_shares(self, change: LoadChange) -> frozenset[Hashable]:
        """Return the identities of the shares whose figures the two revisions cannot compare."""
        hidden = set()
        for share in change.after.demand.shares:
            if any(map(self.is_hidden, _list_inputs(share))):
                hidden.add(share.identity)
        for share in change.before.demand.shares if change.before else ():
            if any(self._has_toggled_file(obj, self._base) for obj in _list_inputs(share)):
                hidden.add(share.identity)
        return frozenset(hidden)

    def _has_toggled_file(self, obj: KubeObject, state: ProjectState) -> bool:
        files = (part for part in iter_parts(obj.document, state) if isinstance(part, str))
        return self._has_other_settings and any(map(self._is_toggled, files))

    @cached_property
    def _has_other_settings(self) -> bool:
        old, new = (
            (config.rendering.exclude, [(spec.name, spec.paths) for spec in config.clusters])
            for config in (self._base.config, self._head.config)
        )
        return old != new

    def _has_other_setting(self, file: str) -> bool:
        """Return whether `exclude` or the cluster's `paths` have an old file at one revision."""
        settings = set()
        for state, side in zip((self._base, self._head), self._clusters, strict=True):
            is_excluded = build_exclude_filter(state.config.rendering.exclude, ())
            names = {spec.name for spec, _ in state.selector.router.iter_entries(file)}
            settings.add((is_excluded(file), side is not None and side.cluster.name in names))
        return len(settings) > 1 and self._base.read_text(file) is not None

    def restore_base(self, change: LoadChange, hidden: frozenset[Hashable]) -> Load | None:
        """Return the load that the base would have if it hid nothing. This may render again."""
        old, new = change.before, change.after
        budget = old or self._restore_limits(new)
        if budget is None:
            return None
        shown = old.demand if old else Demand()
        shares = [share for share in shown.shares if share.identity not in hidden]
        for share in new.demand.shares:
            if old is None or share.identity in hidden:
                shares.append(self._restore_share(share, new.list_scarce_keys(share)))
        return budget.with_demand(Demand(shares, shown.uncertainties))

    def _restore_limits(self, load: Load) -> Load | None:
        """Return a budget that the base does not list with its former limits, unless it is new."""
        if not isinstance(load, QuotaLoad):
            return load
        if not self.is_hidden(load.object):
            return None
        limits = {}
        for key, limit in load.budget.limits.items():
            location = self._locate(load.object.field_ref(("spec", "hard", key)))
            if (former := self._read_former(location, limit.nanos)) is not None:
                limits[key] = quantity_from_nanos(former, QuantityFormat.DECIMAL_SI)
        return load.with_limits(limits)

    def _restore_share(self, share: Share, keys: list[str]) -> Share:
        usage, count = dict(share.usage), share.count
        for key in keys:
            added = sum(self._measure_growth(ref, size) for ref, size in share.iter_amounts(key))
            former = max(usage[key].nanos - added, 0)
            usage[key] = quantity_from_nanos(former, QuantityFormat.DECIMAL_SI)
        if keys and share.count_ref:
            added = self._measure_growth(share.count_ref, count * NANOS_PER_UNIT)
            count = max(count - added // NANOS_PER_UNIT, min(count, 1))
        return replace(share, usage=ResourceList(usage), count=count, max_count=count)

    def _measure_growth(self, ref: FieldRef, nanos: int) -> int:
        location = self._locate(ref)
        if location.file in self._missing_files:  # To add that file is the repair.
            return 0
        return nanos - (self._read_former(location, nanos) or 0)

    @cached_property
    def _missing_files(self) -> set[str]:
        targets = self._base.discovery.plan.unrendered
        needed = {file for target in targets for file in (*target.inputs, *target.unread_paths)}
        return needed.intersection(self._files.new_files)

    def _locate(self, ref: FieldRef) -> Location:
        [(_, location)] = locate_in_revision([ref], self._head)
        return location

    def _read_former(self, location: Location, nanos: int) -> int | None:
        """Return the number that a field's line had at the base, or None if the line is added.

        The lines are compared, and not parsed values, because the base may have a syntax error.
        """
        file, line = location.file, location.span.start.line
        if not self._files.has_written_line(file, line):
            return nanos
        old_lines = LineIndex(self._base.read_text(self._files.find_origin(file)) or "")
        replaced = self._files.index_edits(file).replaced
        new = LineIndex(self._head.read_text(file) or "").line(line)
        key = new.partition(":")[0].strip()
        texts = (old_lines.line(number) for number, edit in replaced.items() if edit.line == line)
        old = next((text for text in texts if text.strip().startswith(key)), None)
        before, after = Counter(_iter_numbers(old or "")), Counter(_iter_numbers(new))
        if old is None and nanos in after:
            return None
        # A number that replaces a placeholder or a typo may only write out what was meant.
        edits = zip((after - before).elements(), (before - after).elements(), strict=False)
        return dict(edits).get(nanos, nanos)


def _list_inputs(share: Share) -> tuple[KubeObject, ...]:
    effective = share.evaluated.effective if isinstance(share, PodShare) else None
    return (*share.sources, *(effective.namespace_scope.limit_ranges if effective else ()))


def _iter_numbers(line: str) -> Iterator[int]:
    for word in _NUMBER.findall(line.partition("#")[0]):
        try:
            yield parse_quantity(word).nanos
        except QuantityError:
            continue
