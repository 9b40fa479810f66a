"""What a snapshot records about all that takes room, whether or not it is in Git."""

from __future__ import annotations

import datetime
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from functools import cached_property
from typing import NamedTuple

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.k8s.api.pod import Pod, ResourceList

MAX_AGE_DAYS = 30
"""The age above which a snapshot lowers no request, and causes no warning about room."""


class WorkloadKey(NamedTuple):
    """What identifies a workload both in Git and in the cluster."""

    namespace: str
    kind: str
    name: str


class Scaled(StrEnum):
    """What an autoscaler decides."""

    COUNT = "count"
    SIZE = "size"


class RecordedWorkload(NamedTuple):
    """The lasting pods of one controller that have the same size and can use the same pools."""

    key: WorkloadKey
    owner: WorkloadKey | None
    """The object, such as that of an operator, which created the controller."""
    sources: Sequence[str]
    """If Git had it: its chart, overlay or file, and then those that deploy that one."""
    pods: int
    pod: Pod
    """A pod with the same totals, priority and quota scopes, in one container."""
    pools: frozenset[str]
    """Empty if the pods count only against quotas."""
    is_daemon: bool
    """Whether each node of the pools has one of the pods."""
    scaled: frozenset[Scaled]
    """What autoscalers decide that Git did not have."""


@dataclass(frozen=True, eq=False)
class Records:
    """The records of one snapshot."""

    object: KubeObject
    """An object that stands for the whole file."""
    date: datetime.date
    namespaces: Sequence[str] | None
    """The namespaces whose pods were read, or None for all."""
    workloads: Sequence[RecordedWorkload]
    unmatched: frozenset[WorkloadKey]
    """The workloads that only Git had. They may run under another name."""
    used: Mapping[tuple[str, str], ResourceList]
    """By the namespace and name of a quota, its `status.used` for all that is not a pod."""

    @cached_property
    def keys_in_git(self) -> frozenset[WorkloadKey]:
        """The workloads and owners that Git had."""
        matched = ((item.key, item.owner or item.key) for item in self.workloads if item.sources)
        return self.unmatched.union(*matched)

    @property
    def is_recent(self) -> bool:
        """Whether the records may cause a warning."""
        return (datetime.date.today() - self.date).days <= MAX_AGE_DAYS

    def has_pods_of(self, namespace: str) -> bool:
        """Return whether the pods of a namespace were read."""
        return self.namespaces is None or namespace in self.namespaces
