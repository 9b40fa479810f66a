"""The budgets of two revisions in pairs, and what a change does to the load on each.

`diff` shows the pairs, and the gate judges them. With `limits.memory: 1Gi`:

    base   api 2 x 512Mi
    head   api 2 x 512Mi, mailer 1 x 512Mi      it had room, it is worse, and mailer grew
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from operator import attrgetter, itemgetter
from typing import NamedTuple, TypeVar

from qoslint.analysis.budgets.loads import Load, Share, sum_usage
from qoslint.analysis.budgets.room import Balance
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import FieldRef
from qoslint.k8s.api.pod import ResourceList

_Balance = TypeVar("_Balance", bound=Balance)


def pair_budgets(
    before: Sequence[_Balance], after: Sequence[_Balance]
) -> Iterator[tuple[_Balance | None, _Balance | None]]:
    """Pair the budgets of one cluster. A revision without a budget has None.

    In a collection of charts, several quotas have one name, and those of one chart are paired.
    A budget has moved only if its former owner no longer has it.
    """
    former = group_by(before, attrgetter("identity.name"))
    kept = {item.identity for item in after}
    for new in after:
        namesakes = former.get(new.identity.name, [])
        same = [item for item in namesakes if item.identity == new.identity]
        moved = [item for item in namesakes if item.identity not in kept]
        if old := next(iter(same or moved), None):
            namesakes.remove(old)
        yield old or new.assemble_from(before), new
    for namesakes in former.values():
        yield from ((old, old.assemble_from(after)) for old in namesakes)


class Growth(NamedTuple):
    """A share that needs more of an exceeded key than at the base."""

    part: Fraction
    """What it adds, as a part of the need for that key."""
    key: str
    before: Share | None
    after: Share

    def iter_refs(self) -> Iterator[FieldRef]:
        """Yield the fields that rose: the amounts, the largest first, and the number."""
        old, new = self.before, self.after
        former = {ref.path: size for ref, size in old.iter_amounts(self.key)} if old else {}
        for ref, size in sorted(new.iter_amounts(self.key), key=itemgetter(1), reverse=True):
            if size > former.get(ref.path, 0):
                yield ref
        if new.count_ref and new.count > (old.count if old else 0):
            yield new.count_ref


@dataclass(frozen=True, eq=False)
class LoadChange:
    """The load on a quota or on some nodes, before and after a change."""

    before: Load | None
    after: Load
    forerunners: Sequence[Load] = ()
    """Other loads of the base whose excess this one may continue, as after a rename."""

    @property
    def had_room(self) -> bool:
        """Whether the base shows no excess."""
        return not any(load.is_exceeded for load in self._former_loads)

    @property
    def is_worse(self) -> bool:
        """Whether a key is newly exceeded, or by more than at the base."""
        for key, amount in self.after.excess.items():
            if all(amount > load.excess.get(key, 0) for load in self._former_loads):
                return True
        return False

    def is_worse_for(self, name: str) -> bool:
        """Return whether a workload's further pods newly lack room, or grow and lack more.

        Any growth adds to what all such pods lack, so that of a neighbor is no news.
        """
        former = self._former_loads
        if not any(load.is_exceeded or name in load.blocked_names for load in former):
            return True
        old, new = former[-1].list_peak_shares(name), self.after.list_peak_shares(name)
        if all(sum_usage(new, key) <= sum_usage(old, key) for key in self.after.budget.limits):
            return False
        peaks = [load.at_peak(name) for load in former]
        return LoadChange(None, self.after.at_peak(name), peaks).is_worse

    @property
    def has_lower_limit(self) -> bool:
        """Whether an exceeded key had a higher limit at the base, or none."""
        former = self.before.budget.limits if self.before else ResourceList()
        exceeded = self.after.shortfalls
        return any(i.key not in former or former[i.key].exceeds(i.limit) for i in exceeded)

    @cached_property
    def growth(self) -> Sequence[Growth]:
        """The shares that grew, the one that adds the most first."""
        if self.before is None:
            return ()
        former = {share.identity: share for share in self.before.demand.shares}
        found = (self._find_growth(former.get(i.identity), i) for i in self.after.demand.shares)
        return sorted(filter(None, found), key=attrgetter("part"), reverse=True)

    def _find_growth(self, old: Share | None, new: Share) -> Growth | None:
        found = []
        for key in self.after.list_scarce_keys(new):
            added = new.compute_usage(key) - (old.compute_usage(key) if old else 0)
            if added > 0:
                part = Fraction(added, self.after.demand.get_need(key).minimum)
                found.append(Growth(part, key, old, new))
        return max(found, key=attrgetter("part"), default=None)

    @property
    def _former_loads(self) -> Sequence[Load]:
        return (*self.forerunners, self.before) if self.before else self.forerunners
