"""What a change does to a quota or to some nodes: the difference between two of its balances."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from typing import NamedTuple, TypeAlias

from qoslint.analysis.budgets.loads import Demand, Need
from qoslint.analysis.budgets.room import Activity, Balance, BlockedActivity, KeyBalance
from qoslint.k8s.admission.resource_quotas import is_claim_quota_key

BalancePair: TypeAlias = tuple[Balance | None, Balance | None]
"""A budget before and after a change. A revision without the budget has None."""


class KeyChange(NamedTuple):
    """A key at both revisions. A revision without that limit has None."""

    key: str
    before: KeyBalance | None
    after: KeyBalance | None

    @property
    def is_exceeded(self) -> bool:
        """Whether the key is exceeded after the change."""
        return self.after is not None and self.after.is_exceeded


@dataclass(frozen=True, kw_only=True)
class BudgetChange:
    """A budget whose need, limit or room changes in one cluster."""

    before: Balance | None
    after: Balance | None
    keys: Sequence[KeyChange]
    """The exceeded keys come first."""
    blocked: Sequence[BlockedActivity]
    """What has no room after the change, but did not lack it before."""
    unblocked: Sequence[BlockedActivity]
    """What still exists, and no longer lacks room."""
    movers: Sequence[str]
    """The workloads and objects whose need differs, for a key that both revisions limit."""
    frees_claims: bool
    """Whether a workload or claim needs less storage, which deletes no existing claim."""

    @property
    def latest(self) -> Balance:
        """The budget after the change, or before its removal."""
        balance = self.after or self.before
        assert balance is not None
        return balance

    @property
    def ends_excess(self) -> bool:
        """Whether an excess is gone, and not because fewer pods are counted."""
        old, new = self.before, self.after
        if old is None or new is None or not old.is_exceeded or new.is_exceeded:
            return False
        return not any(_is_less_known(old, new, key) for key in old.keys.keys() & new.keys.keys())


class _Movement(NamedTuple):
    names: frozenset[str]
    has_decrease: bool


def compare_balances(pairs: Iterable[BalancePair]) -> list[BudgetChange]:
    """Return the budgets that differ: first the exceeded ones, then those that leave too little."""
    compare_users = cache(_compare_users)  # Many quotas can have the same users.
    changes = []
    for old, new in pairs:
        blocked, unblocked = _list_blocked(old, new), _list_unblocked(old, new)
        keys = list(_compare_keys(old, new, {item.key for item in (*blocked, *unblocked)}))
        # Slots and host ports can run out, or be freed, while every sum stays the same.
        has_flipped = old and new and old.is_exceeded != new.is_exceeded
        if not (keys or blocked or unblocked or has_flipped):
            continue
        movements = {}
        if old and new:
            for key in old.keys.keys() & new.keys.keys():
                movements[key] = compare_users(old.get_demand(key), new.get_demand(key), key)
        claim_keys = filter(is_claim_quota_key, movements)
        change = BudgetChange(
            before=old,
            after=new,
            keys=sorted(keys, key=lambda item: not item.is_exceeded),
            blocked=blocked,
            unblocked=unblocked,
            movers=sorted({name for item in movements.values() for name in item.names}),
            frees_claims=any(movements[key].has_decrease for key in claim_keys),
        )
        changes.append(change)
    return sorted(changes, key=_measure_urgency, reverse=True)


def _measure_urgency(change: BudgetChange) -> tuple[bool, ...]:
    """An excess that the change causes is more urgent than one that it leaves."""
    exceeded = [item for item in change.keys if item.is_exceeded]
    is_new = any(not (item.before and item.before.is_exceeded) for item in exceeded)
    return is_new, bool(change.after and change.after.is_exceeded), bool(change.blocked)


def _compare_keys(
    old: Balance | None, new: Balance | None, blocking: set[str]
) -> Iterator[KeyChange]:
    """Yield the keys whose figures differ, and those in `blocking`."""
    before, after = old.keys if old else {}, new.keys if new else {}
    for key in sorted({*before, *after}):
        change = KeyChange(key, before.get(key), after.get(key))
        if key in blocking or _list_figures(change.before) != _list_figures(change.after):
            yield change


def _list_figures(balance: KeyBalance | None) -> tuple[int, int, Need | None] | None:
    if balance is None:
        return None
    return balance.limit.nanos, balance.total, _omit_rollout(balance.need) if balance.need else None


def _omit_rollout(need: Need) -> Need:
    """The size of a rollout is news only if the rollout loses or regains its room."""
    return need._replace(rollout=0)


def _index_blocked(balance: Balance | None) -> Mapping[tuple[Activity, str], BlockedActivity]:
    return {(item.activity, item.share.name): item for item in balance.blocked} if balance else {}


def _list_blocked(old: Balance | None, new: Balance | None) -> list[BlockedActivity]:
    before = _index_blocked(old)
    return [item for identity, item in _index_blocked(new).items() if identity not in before]


def _list_unblocked(old: Balance | None, new: Balance | None) -> list[BlockedActivity]:
    if old is None or new is None:
        return []
    after, unblocked = _index_blocked(new), []
    for identity, item in _index_blocked(old).items():
        if identity not in after and not _is_less_known(old, new, item.key) and new.has_tried(item):
            unblocked.append(item)
    return unblocked


def _is_less_known(old: Balance, new: Balance, key: str) -> bool:
    """The old pods of a workload that is now rejected or unknown may keep their room."""
    return bool(new.get_demand(key).uncertainties - old.get_demand(key).uncertainties)


def _compare_users(old: Demand, new: Demand, key: str) -> _Movement:
    before, after = old.get_needs_by_user(key), new.get_needs_by_user(key)
    names, has_decrease = set(), False
    for name in {*before, *after}:
        former, latter = before.get(name, Need()), after.get(name, Need())
        if _omit_rollout(former) != _omit_rollout(latter):
            names.add(name)
        has_decrease |= latter.minimum < former.minimum
    return _Movement(frozenset(names), has_decrease)
