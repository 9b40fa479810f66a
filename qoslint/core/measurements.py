"""Records of measured resource usage, shared by snapshots, usage files and rankings."""

from __future__ import annotations

import datetime
from enum import StrEnum
from typing import NamedTuple

from qoslint.core.results.findings import FieldRef
from qoslint.k8s.api.quantity import format_bytes


class UsageResource(StrEnum):
    """A measurable resource. Amounts are bytes, millicores, inodes or processes."""

    MEMORY = "memory"
    CPU = "cpu"
    EPHEMERAL_STORAGE = "ephemeral-storage"
    INODES = "inodes"
    PROCESSES = "processes"

    @property
    def unit_nanos(self) -> int:
        """The size of one amount unit, in billionths of a quantity unit."""
        return 10**6 if self is UsageResource.CPU else 10**9

    def round_up(self, amount: int) -> int:
        """Round memory up to 16Mi, or 128Mi above 1Gi, and CPU to 10m, or 100m above a core."""
        if self is UsageResource.CPU:
            step = 10 if amount <= 1000 else 100
        else:
            step = 2**24 if amount <= 2**30 else 2**27
        return max(1, -(-amount // step)) * step

    def format_amount(self, amount: int) -> str:
        """Format an amount as `512Mi`, `250m` or a plain number."""
        if self is UsageResource.CPU:
            return f"{amount}m"
        if self in (UsageResource.INODES, UsageResource.PROCESSES):
            return str(amount)
        return format_bytes(amount)


class UsageEvidence(NamedTuple):
    """What a snapshot knows about a container beyond its peak. None is unknown."""

    days: float | None = None
    """The length of its history."""
    oom_kills: int | None = None
    resident: int | None = None
    """The peak of the bytes that the kernel cannot reclaim."""
    has_tmpfs: bool = False
    """Whether `resident` includes the files in memory-backed volumes."""
    is_autoscaled: bool = False
    """Whether the utilization target of a live autoscaler depends on the request."""
    date: datetime.date | None = None
    """The day of the snapshot."""
    gap: str = ""
    """A clause that says what the snapshot could not read or confirm, and lowering needs."""
    ambiguity: str = ""
    """A clause that names the builds of the workload, if it is unknown which one was measured."""


class MeasuredUsage(NamedTuple):
    """One measurement: the inclusive range of a resource used by a pod or container."""

    namespace: str | None
    """None if the measurement has no namespace."""
    kind: str
    """`Pod` for the name of a pod, else the kind of the workload whose pods were measured."""
    name: str
    container: str | None
    """None for the pod as a whole."""
    resource: UsageResource
    lo: int
    """0 if the minimum is unknown."""
    hi: int | None
    """None if the maximum is unknown."""
    ref: FieldRef
    is_upper_bound: bool = False
    """Whether `hi` is only a bound, which usage may not have reached."""
    has_history: bool = False
    """Whether it covers a period of time rather than one sample."""
    recommended: int = 0
    """The request that another tool recommends, including its headroom."""
    oom_limit: int | None = None
    """The memory limit at a recent OOM kill; 0 without a limit, and None without a kill."""
    node: str = ""
    """The name of the pod's node, if the measurement is part of a `NodeSample`."""
    evidence: UsageEvidence = UsageEvidence()
    may_be_peak: bool = False
    """Whether a query may have computed each sample from many, as `max_over_time` does."""

    @property
    def range(self) -> MeasuredRange:
        """The measured amounts."""
        peak = self.lo if self.is_upper_bound or self.hi is None else self.hi
        return MeasuredRange(
            self.lo,
            self.hi,
            self.ref,
            peak,
            self.has_history,
            self.recommended,
            self.oom_limit,
            self.evidence,
        )

    @property
    def label(self) -> str:
        """The measured object for messages: `Deployment shop/api`."""
        name = self.name if self.namespace is None else f"{self.namespace}/{self.name}"
        return f"{self.kind[:100]} {name[:300]}"


class MeasuredRange(NamedTuple):
    """The range of measured usage across all pods of a workload."""

    lo: int
    hi: int | None
    """None if the maximum is unknown."""
    ref: FieldRef
    """The first measurement."""
    peak: int = 0
    """The highest amount that was observed; for a sum of containers, the sum of their peaks."""
    has_history: bool = False
    """This and the following fields are those of `MeasuredUsage`."""
    recommended: int = 0
    oom_limit: int | None = None
    evidence: UsageEvidence = UsageEvidence()

    def clamp(self, lo: int, hi: int) -> tuple[int, int]:
        """Return the measured minimum and maximum clamped to [lo, hi]."""
        minimum = min(max(lo, self.lo), hi)
        return minimum, max(minimum, hi if self.hi is None else min(hi, self.hi))

    def is_percentile(self, resource: UsageResource) -> bool:
        """Return whether `peak` is the 95th percentile, as for the CPU history of a snapshot."""
        return resource is UsageResource.CPU and self.has_history and self.evidence.date is not None
