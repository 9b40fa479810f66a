"""A budget, the shares that use it, and the searches for what does not fit.

Only what certainly exists is counted, so a shortfall is certain too. With `requests.memory: 10Gi`:

    web    3 x 2Gi, autoscaled up to 5
    db     1 x 3Gi

The minimum of 9Gi fits. But `web` can have only 3 pods, because 10Gi - 3Gi leaves room for no more.
All amounts are in billionths of their unit.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum, auto
from functools import cached_property
from itertools import chain
from operator import attrgetter
from typing import NamedTuple, Self, TypeVar

from qoslint.analysis.budgets.surge import Surge
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.manifests.autoscalers import HorizontalAutoscaler
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import FieldRef
from qoslint.k8s.admission.resource_quotas import index_amounts
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.quantity import ZERO, Quantity

_Share = TypeVar("_Share", bound="Share")
ALL_JOBS = "Jobs"
"""What stands for the Jobs of a demand in place of a `Share.name`, since they run together."""


class Origin(StrEnum):
    """Where the figures of a share in a total with a snapshot come from."""

    GIT = "Git"
    SNAPSHOT = "snapshot"
    BOTH = "both"
    """The snapshot fills in what Git leaves to an autoscaler."""
    UNMATCHED = "only Git"
    """The cluster did not have it, so it is needed, but not in the total."""


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Share:
    """Some equal pods, volume claims or other objects that use a budget."""

    object: KubeObject
    identity: Hashable
    """What is equal for their definitions, in any file and revision."""
    name: str
    """The kind and name of the object, such as `Deployment api`."""
    label: str
    """The same with the namespace."""
    usage: ResourceList
    """The usage of one of them, by key."""
    written: ResourceList | None = None
    """The usage of a pod as its manifest has it, before a webhook changes it."""
    count: int = 1
    """Their minimum number."""
    max_count: int = 1
    """Their number at an autoscaler's maximum."""
    surge: Surge = Surge()  # noqa: RUF009
    """The further pods that an update of the workload needs."""
    scalers: tuple[HorizontalAutoscaler, ...] = ()
    count_ref: FieldRef | None = None
    """The field that states `count`, if a workload has them."""
    origin: Origin = Origin.GIT

    @property
    def sources(self) -> tuple[KubeObject, ...]:
        """The objects that state their size and number."""
        return (self.object, *(scaler.object for scaler in self.scalers))

    def iter_amounts(self, key: str) -> Iterator[tuple[FieldRef, int]]:
        """Yield each field that is part of their usage of `key`, with its amount."""
        yield from ()

    def compute_usage(self, key: str, count: int | None = None) -> int:
        """Return the usage of `key`, by default for the minimum number."""
        return self.usage.get(key, ZERO).nanos * (self.count if count is None else count)


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class PodShare(Share):
    """The pods of a workload."""

    evaluated: EvaluatedWorkload

    @property
    def sources(self) -> tuple[KubeObject, ...]:
        """The workload, its controller and its autoscalers."""
        scalers = (scaler.object for scaler in self.scalers)
        return (self.object, self.evaluated.workload.controller, *scalers)

    def iter_amounts(self, key: str) -> Iterator[tuple[FieldRef, int]]:
        """Yield the request or the limit of each container that has the resource of `key`."""
        assert self.evaluated.effective is not None
        for path, nanos in index_amounts(self.evaluated.effective.pod, key).items():
            yield self.evaluated.quantity_ref(path), nanos


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class ObjectShare(Share):
    """An object such as a Service or a claim, or the claims that one template gives."""

    ref: FieldRef
    """The field that states the usage."""

    def iter_amounts(self, key: str) -> Iterator[tuple[FieldRef, int]]:
        """Yield the one field."""
        yield self.ref, self.compute_usage(key, 1)


class Omission(StrEnum):
    """Why a workload, an object or a source may need more than is counted."""

    REJECTED = auto()
    UNKNOWN = auto()
    POSSIBLE = auto()
    UNRENDERED = auto()
    CLAIMS = auto()
    OBJECTS = auto()
    NODES = auto()
    ADDITIONS = auto()
    UNSCHEDULABLE = auto()
    """It fits on no declared node, even alone."""
    WAITING = auto()
    """It is meant to wait, or the default scheduler does not place it."""
    UNDEPLOYED = auto()
    REPEATED = auto()
    """Nothing states its namespace, so it may be a copy of a workload of the same name."""
    ELSEWHERE = auto()
    """It can also use other nodes."""
    UNRECORDED = auto()
    """It is outside the namespaces that a snapshot has read, which are named instead of it."""


class Unknown(StrEnum):
    """What can be unknown about a share."""

    SHARE = auto()
    """Everything, so it is not counted."""
    COUNT = auto()
    MAXIMUM = auto()
    """How far its number can rise, as with an autoscaler or on further nodes."""
    SIZE = auto()
    KEYS = auto()
    """Which further keys it uses, as for a claim without a storage class."""
    COPY = auto()
    """Which of its definitions is applied."""


@dataclass(frozen=True, slots=True)
class Uncertainty:
    """One fact that is unknown about a share. If a later revision lacks it, it became known."""

    identity: Hashable
    name: str
    omission: Omission
    fact: Unknown
    number: int = 0
    """For `Unknown.COPY`, which of the further sizes this stands for."""
    copies: Sequence[Share] = field(default=(), compare=False)
    """For `Unknown.COPY`, all the definitions."""


class Need(NamedTuple):
    """What is needed of one key."""

    minimum: int = 0
    rollout: int = 0
    """What the largest rollout needs in addition, if it is not to stall."""
    autoscalers: int = 0
    """What all autoscalers need in addition at their maximum."""


@dataclass(frozen=True, eq=False)
class Demand:
    """The shares of one kind that use some budgets. Each key is summed only here, and once."""

    shares: Sequence[Share] = ()
    """What exists all the time."""
    uncertainties: frozenset[Uncertainty] = frozenset()
    alternatives: Sequence[PodShare] = ()
    """Every definition of the workloads that have several. `shares` has only the smallest."""
    finishing: Sequence[PodShare] = ()
    """All pods that finish, whether or not they are known to run."""
    jobs: Sequence[PodShare] = ()
    """The Jobs that start together with the replicas."""
    recurring: Sequence[PodShare] = ()
    """The CronJobs and hooks, each of which may run alone."""

    def list_users(self, key: str) -> Sequence[Share]:
        """Return the shares that state a usage of a key."""
        return self._users.get(key, ())

    def get_need(self, key: str) -> Need:
        """Return the total for a key."""
        return self._needs.get(key, Need())

    def get_needs_by_user(self, key: str) -> Mapping[str, Need]:
        """Return the need for a key by `Share.name`. A workload can have several shares."""
        return self._needs_by_user.get(key, {})

    def get_largest_recurring(self, key: str) -> int:
        """Return the most that one CronJob or hook needs of a key."""
        return self._largest_recurring.get(key, 0)

    @cached_property
    def with_jobs(self) -> Demand:
        """The demand while the Jobs run."""
        return Demand((*self.shares, *self.jobs)) if self.jobs else self

    @cached_property
    def _users(self) -> Mapping[str, Sequence[Share]]:
        users = defaultdict(list)
        for share in self.shares:
            for key in share.usage:
                users[key].append(share)
        return users

    @cached_property
    def _needs_by_user(self) -> Mapping[str, Mapping[str, Need]]:
        needs: dict[str, dict[str, Need]] = defaultdict(dict)
        for key, shares in self._users.items():
            for share in shares:
                others = needs[key].get(share.name, Need())
                surge = share.surge.pods if share.count else 0
                needs[key][share.name] = Need(
                    others.minimum + share.compute_usage(key),
                    others.rollout + share.compute_usage(key, surge),
                    others.autoscalers + share.compute_usage(key, share.max_count - share.count),
                )
        return needs

    @cached_property
    def _needs(self) -> Mapping[str, Need]:
        totals = {}
        for key, by_user in self._needs_by_user.items():
            minimums, rollouts, autoscalers = zip(*by_user.values(), strict=True)
            totals[key] = Need(sum(minimums), max(rollouts), sum(autoscalers))
        return totals

    @cached_property
    def _largest_recurring(self) -> Mapping[str, int]:
        largest: dict[str, int] = defaultdict(int)
        for share in self.recurring:
            for key in share.usage:
                largest[key] = max(largest[key], share.compute_usage(key))
        return largest


class Budget(NamedTuple):
    """Some limits that a number of workloads share."""

    label: str
    """The display name, such as `ResourceQuota shop/budget`."""
    limits: ResourceList


class Shortfall(NamedTuple):
    """A key whose limit is below the need."""

    key: str
    limit: Quantity
    needed: int

    @property
    def excess(self) -> int:
        """How much is missing."""
        return self.needed - self.limit.nanos


class BlockedWorkload(NamedTuple):
    """A workload whose further pods would exceed a budget."""

    share: Share
    shortfall: Shortfall
    max_pods: int
    """The number of its pods that fit."""


@dataclass(frozen=True, eq=False)
class Load:
    """A budget, and the demand on it. Many budgets can have the same demand."""

    budget: Budget
    demand: Demand

    @property
    def sources(self) -> tuple[KubeObject, ...]:
        """The objects that state the limits. The configuration states those of nodes."""
        return ()

    def with_demand(self, demand: Demand) -> Self:
        """Return the load of another demand on the same budget."""
        return replace(self, demand=demand)

    def with_shares(self, shares: Iterable[Share]) -> Self:
        """Return the load of other shares on the same budget."""
        return self.with_demand(Demand(tuple(shares)))

    def with_limits(self, limits: Mapping[str, Quantity]) -> Self:
        """Return the same demand on other limits."""
        return replace(self, budget=self.budget._replace(limits=ResourceList(limits)))

    def with_jobs(self) -> Self:
        """Return the load while the Jobs run."""
        return self.with_demand(self.demand.with_jobs)

    def list_peak_shares(self, name: str) -> list[Share]:
        """Return the shares of one workload while it scales to its maximum, is updated, or runs."""
        if name == ALL_JOBS:
            return list(self.demand.jobs)
        shares: list[Share] = [share for share in self.demand.recurring if share.name == name]
        for share in self.demand.shares:
            if share.name == name:
                most = share.max_count if share.scalers else share.count + share.surge.pods
                shares.append(replace(share, count=most))
        return shares

    def at_peak(self, name: str) -> Self:
        """Return the load with those shares."""
        others = (share for share in self.demand.shares if share.name != name)
        return self.with_shares((*others, *self.list_peak_shares(name)))

    @cached_property
    def blocked_names(self) -> frozenset[str]:
        """The workloads whose further pods have no room beside the replicas."""
        found = chain(
            self.find_blocked_scaling(), self.find_blocked_rollouts(), self.find_blocked_recurring()
        )
        names = frozenset(blocked.share.name for blocked in found)
        return names | {ALL_JOBS} if self.with_jobs().is_exceeded else names

    @cached_property
    def shortfalls(self) -> tuple[Shortfall, ...]:
        """The keys that are exceeded."""
        limits, get_need = self.budget.limits, self.demand.get_need
        totals = (Shortfall(key, limits[key], get_need(key).minimum) for key in limits)
        return tuple(item for item in totals if item.excess > 0)

    @cached_property
    def excess(self) -> Mapping[str, int]:
        """What is missing of each exceeded key."""
        return {item.key: item.excess for item in self.shortfalls}

    @property
    def is_exceeded(self) -> bool:
        """Whether the demand certainly does not fit."""
        return bool(self.excess)

    def list_scarce_keys(self, share: Share) -> list[str]:
        """Return the keys through which a share is part of the excess."""
        return [key for key in self.excess if key in share.usage]

    def find_exceeding_alternative(self) -> Self | None:
        """Return the load with the `alternatives` of the first file whose replicas do not fit.

        Two files may never run together, such as blue and green, so they are not added up.
        """
        demand = self.demand
        if not demand.alternatives:
            return None
        counted = _index_shares(demand.shares)
        for shares in group_by(demand.alternatives, attrgetter("object.file")).values():
            added = _index_shares(shares)
            replaced = [counted[identity] for identity in added if identity in counted]
            for key, room in self._room.items():
                if sum_usage(added.values(), key) - sum_usage(replaced, key) > room:
                    return self.with_shares((counted | added).values())
        return None

    def find_blocked_scaling(self) -> Iterator[BlockedWorkload]:
        """Yield the workloads that cannot reach their autoscaler's maximum."""
        if all(self.demand.get_need(key).autoscalers <= room for key, room in self._room.items()):
            return
        for share in self.demand.shares:
            # Several scalers of one workload contradict each other.
            if isinstance(share, PodShare) and len(share.scalers) == 1:
                yield from self._find_tightest_key([share], share.count, share.max_count)

    def find_blocked_rollouts(self) -> Iterator[BlockedWorkload]:
        """Yield the workloads whose surge pods, or the claims of those, would not fit."""
        if all(self.demand.get_need(key).rollout <= room for key, room in self._room.items()):
            return
        surging = (share for share in self.demand.shares if share.count and share.surge.pods)
        for shares in group_by(surging, attrgetter("object", "name")).values():
            share = shares[0]
            if not (isinstance(share, PodShare) and share.scalers):
                yield from self._find_tightest_key(
                    shares, share.count, share.count + share.surge.pods
                )

    def find_blocked_recurring(self) -> Iterator[BlockedWorkload]:
        """Yield the CronJobs and hooks that do not fit beside the replicas, each by itself."""
        if all(self.demand.get_largest_recurring(key) <= room for key, room in self._room.items()):
            return
        for share in self.demand.recurring:
            yield from self._find_tightest_key([share], 0, share.count)

    def _find_tightest_key(
        self, shares: Sequence[Share], counted: int, wanted: int
    ) -> Iterator[BlockedWorkload]:
        """Yield the key that allows the fewest pods of a workload, if that is below `wanted`.

        `shares` are what each pod uses, and `counted` of those pods are in the need already.
        """
        blocked: list[BlockedWorkload] = []
        for key, limit in self.budget.limits.items():
            unit = sum(share.compute_usage(key, 1) for share in shares)
            others = self.demand.get_need(key).minimum - unit * counted
            if unit and others <= limit.nanos < others + unit * wanted:
                shortfall = Shortfall(key, limit, others + unit * wanted)
                blocked.append(
                    BlockedWorkload(shares[0], shortfall, (limit.nanos - others) // unit)
                )
        if blocked:
            yield min(blocked, key=attrgetter("max_pods"))

    @cached_property
    def _room(self) -> Mapping[str, int]:
        limits = self.budget.limits
        return {key: limits[key].nanos - self.demand.get_need(key).minimum for key in limits}


def find_lower_bound(shares: Sequence[_Share], keys: Iterable[str]) -> _Share:
    """Return the share with the fewest pods or objects, each with the least of each key."""
    usage = {}
    for key in keys:
        amounts = (share.usage.get(key, ZERO) for share in shares)
        usage[key] = min(amounts, key=attrgetter("nanos"))
    return replace(min(shares, key=attrgetter("count")), usage=ResourceList(usage))


def iter_copy_uncertainties(
    copies: Sequence[Share], keys: Collection[str], omission: Omission
) -> Iterator[Uncertainty]:
    """Yield an uncertainty for each further size that the definitions of one share have."""
    sizes = {tuple(share.compute_usage(key) for key in keys) for share in copies}
    for number in range(1, len(sizes)):
        yield Uncertainty(
            copies[0].identity, copies[0].name, omission, Unknown.COPY, number, copies
        )


def sum_usage(shares: Iterable[Share], key: str) -> int:
    """Return what some shares need of a key."""
    return sum(share.compute_usage(key) for share in shares)


def _index_shares(shares: Iterable[Share]) -> dict[Hashable, Share]:
    return {share.identity: share for share in shares}
