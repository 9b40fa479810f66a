"""The room in a budget, for the views: a need beside its limit, and what QOS803 finds no room for.

All amounts are in billionths of their unit.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from enum import Enum, auto
from fractions import Fraction
from typing import NamedTuple

from qoslint.analysis.budgets.loads import Load, Need, Share
from qoslint.k8s.api.quantity import Quantity


class KeyBalance(NamedTuple):
    """The limit of one key, and what is needed of it."""

    key: str
    limit: Quantity
    need: Need | None
    """None if the usage is unknown."""

    @property
    def needed(self) -> int:
        """The least that is needed."""
        return self.need.minimum if self.need else 0

    @property
    def left(self) -> int:
        """The most that is left. It is negative if the limit is exceeded."""
        return self.limit.nanos - self.needed

    @property
    def is_exceeded(self) -> bool:
        """Whether the need is above the limit."""
        return self.left < 0

    @property
    def fullness(self) -> Fraction | float:
        """The need as a part of the limit. A limit of 0 that nothing uses lacks no room."""
        if self.limit.nanos:
            return Fraction(self.needed, self.limit.nanos)
        return math.inf if self.needed else 0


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
