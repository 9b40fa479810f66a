"""The room in a budget, for the views: a need beside its limit, and what has no room.

All amounts are in billionths of their unit.
"""

from __future__ import annotations

import datetime
import math
from abc import ABC, abstractmethod
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from fractions import Fraction
from functools import cached_property
from operator import attrgetter
from typing import NamedTuple, Self

from qoslint.analysis.budgets.amounts import (
    format_amount,
    format_limit,
    format_near,
    format_room,
    is_lost_in_rounding,
)
from qoslint.analysis.budgets.loads import Demand, Load, Need, Share
from qoslint.analysis.budgets.recorded import measure_recorded
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.core.results.findings import Basis
from qoslint.k8s.api.quantity import Quantity


class KeyBalance(NamedTuple):
    """The limit of one key, and what is needed of it."""

    key: str
    limit: Quantity
    need: Need | None
    """None if the usage is unknown."""
    is_computed: bool = False
    """Whether the limit is a total, such as that of nodes, which nobody wrote in some unit."""
    recorded: int | None = None
    """What a snapshot adds to the need, if it has records for this key."""

    def with_total(self, git: Demand, total: Demand) -> KeyBalance:
        """Return the balance with what a `total` adds to Git's demand."""
        # The total already has the pods that the autoscalers had added.
        need = git.get_need(self.key)._replace(autoscalers=total.get_need(self.key).autoscalers)
        return self._replace(need=need, recorded=measure_recorded(git, total, self.key))

    @property
    def limit_text(self) -> str:
        """The limit as a readable amount."""
        if not self.is_computed:
            return format_limit(self.limit, self.key)
        is_close = is_lost_in_rounding(self.total, self.limit.nanos, self.key)
        return (format_amount if is_close else format_room)(self.limit.nanos, self.key)

    @property
    def total_text(self) -> str:
        """The total as a readable amount."""
        return format_near(self.total, self.limit.nanos, self.key)

    @property
    def needed(self) -> int:
        """The least that is needed."""
        return self.need.minimum if self.need else 0

    @property
    def total(self) -> int:
        """The need, with what a snapshot adds."""
        return self.needed + (self.recorded or 0)

    @property
    def left(self) -> int:
        """The most that is left. It is negative if the limit is exceeded."""
        return self.limit.nanos - self.total

    @property
    def is_exceeded(self) -> bool:
        """Whether the total is above the limit."""
        return self.left < 0

    @property
    def fullness(self) -> Fraction | float:
        """The total as a part of the limit. A limit of 0 that nothing uses lacks no room."""
        if self.limit.nanos:
            return Fraction(self.total, self.limit.nanos)
        return math.inf if self.total else 0


class Activity(Enum):
    """What needs room only at times."""

    ROLLOUT = auto()
    RUN = auto()
    """The pods of a Job, a CronJob or a hook."""


class BlockedActivity(NamedTuple):
    """A workload's rollout or run, and a key that has no room for it."""

    activity: Activity
    share: Share
    key: str
    basis: Basis = Basis.PROOF


class BudgetId(NamedTuple):
    """What a budget keeps from one revision to the next."""

    name: Hashable
    owner: Hashable = None
    """What tells it from its namesakes, such as the chart that defines it."""


@dataclass(frozen=True, eq=False)
class Balance(ABC):
    """A budget in one cluster, as the views show it."""

    cluster: Cluster

    @property
    @abstractmethod
    def label(self) -> str:
        """The display name."""

    @property
    @abstractmethod
    def identity(self) -> BudgetId:
        """What finds it at another revision."""

    @property
    @abstractmethod
    def keys(self) -> Mapping[str, KeyBalance]:
        """The limit and the need of each key."""

    @property
    @abstractmethod
    def omissions(self) -> Mapping[str, list[str]]:
        """The names of the workloads, objects and sources for each `Omission`."""

    @property
    @abstractmethod
    def blocked(self) -> Sequence[BlockedActivity]:
        """What the budget's rule finds no room for, beside the replicas."""

    @abstractmethod
    def get_demand(self, key: str) -> Demand:
        """Return the demand of the kind of object that a key counts."""

    @abstractmethod
    def has_tried(self, activity: BlockedActivity) -> bool:
        """Return whether `blocked` would have an activity of another revision without room."""

    def assemble_from(self, others: Sequence[Self]) -> Self | None:
        """Return it at a revision that does not list it, if the `others` there are its parts."""
        return None

    @property
    def recorded_on(self) -> datetime.date | None:
        """The date of the snapshot, if any key has its records."""
        records = self.cluster.snapshot.records
        has_records = any(item.recorded is not None for item in self.keys.values())
        return records.date if records and has_records else None

    @cached_property
    def known_keys(self) -> Sequence[KeyBalance]:
        """The keys whose usage is known, the fullest first."""
        known = (item for item in self.keys.values() if item.need)
        return sorted(known, key=attrgetter("fullness"), reverse=True)

    @property
    def is_exceeded(self) -> bool:
        """Whether any key is exceeded."""
        return any(item.is_exceeded for item in self.known_keys)


def iter_blocked_activities(load: Load) -> Iterator[BlockedActivity]:
    """Yield what does not fit beside the replicas. If those do not fit, only that matters."""
    if load.shortfalls:
        return
    for blocked in load.find_blocked_rollouts():
        yield BlockedActivity(Activity.ROLLOUT, blocked.share, blocked.shortfall.key)
    for blocked in load.find_blocked_recurring():
        yield BlockedActivity(Activity.RUN, blocked.share, blocked.shortfall.key)
    # The Jobs start together, so any of them may be the one that has to wait.
    if shortfalls := load.with_jobs().shortfalls:
        for share in load.demand.jobs:
            if keys := [item.key for item in shortfalls if share.compute_usage(item.key)]:
                yield BlockedActivity(Activity.RUN, share, keys[0])
