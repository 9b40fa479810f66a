"""Usage and OOM kills by workload, in a form that changes little between snapshots.

Metrics name pods, most of which no longer exist. A running pod is assigned through its owner
reference, and a replaced one through its name: `web-6d4cf56db6-x2k9l` belongs to Deployment `web`.

Amounts are rounded up, and the previous amount stays while it is only a little too high. Peaks of
505Mi, 510Mi and 495Mi in three weeks are all written as 512Mi.
"""

from __future__ import annotations

import datetime
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import TypeAlias

from qoslint.cluster.admission.pod_names import POD_KIND, PodOwner, PodOwnerIndex
from qoslint.cluster.manifests.owners import iter_controllers
from qoslint.config.amounts import parse_amount
from qoslint.core.fields import get_field, get_str
from qoslint.core.measurements import UsageResource
from qoslint.core.schema import Json
from qoslint.usage.sizing import MEBIBYTE, round_up

UsageEntries: TypeAlias = dict[str, dict[str, Json]]
"""The `usage` section of a snapshot."""

_MEMORY_BITS = 6
"""Significant bits, so that rounding adds at most 3%."""
_TOLERANCES = {UsageResource.MEMORY: 0.05, UsageResource.CPU: 0.2}
"""The fraction by which usage must fall before the amount is lowered."""


@dataclass(frozen=True, slots=True)
class ContainerUsage:
    """The usage of one container of one pod, in bytes and millicores."""

    memory: int
    cpu: int | None
    has_history: bool = False


@dataclass(frozen=True, order=True, slots=True)
class OomKill:
    """An OOM kill. That with the highest limit says most about a container's need."""

    limit: int
    """Bytes; 0 if the container had no memory limit."""
    date: str


class WorkloadUsage:
    """A collector of usage. Add the controllers and pods before their measurements."""

    def __init__(self, window_start: datetime.date) -> None:
        """Ignore OOM kills before `window_start`."""
        self._window_start = window_start.isoformat()
        self._owners: dict[str, set[PodOwner]] = {}
        self._owners_by_pod: dict[tuple[str, str], PodOwner] = {}
        self._measurements: dict[str, list[ContainerUsage]] = {}
        self._kills: dict[str, OomKill] = {}

    @property
    def namespaces(self) -> list[str]:
        """The namespaces that have workloads."""
        return sorted(self._owners)

    @property
    def has_measurements(self) -> bool:
        """Whether any measurement was assigned to a workload."""
        return bool(self._measurements)

    def add_controller(self, namespace: str, group: str, kind: str, name: str) -> PodOwner:
        """Register a workload, so that its former pods are recognized."""
        # Operators also name pods after their owner, with suffixes of their own.
        pod_name = name if "." in group else ""
        owner = PodOwner(namespace, group, kind, name, frozenset(), frozenset(), pod_name)
        self._owners.setdefault(namespace, set()).add(owner)
        return owner

    def add_pod(self, pod: Json) -> None:
        """Record a Pod's workload and its OOM kills."""
        metadata = pod["metadata"]
        namespace, name = metadata["namespace"], metadata["name"]
        controllers = list(iter_controllers(metadata))
        group, kind, workload = controllers[-1] if controllers else ("", POD_KIND, name)
        if kind == "Node":
            return  # The name of a static pod contains that of its node.
        owner = self.add_controller(namespace, group, kind, workload)
        self._owners_by_pod[namespace, name] = owner
        for container, kill in _find_oom_kills(pod):
            self._add_kill(_format_key(owner, container), kill)

    def add_measurements(
        self, namespace: str, measurements: Iterable[tuple[str, str, ContainerUsage]]
    ) -> None:
        """Record (pod, container, usage). Pods of deleted or ambiguous workloads are ignored."""
        index = PodOwnerIndex(self._owners.get(namespace, ()))
        for pod, container, usage in measurements:
            known = self._owners_by_pod.get((namespace, pod))
            owners = [known] if known else index.find_by_pod(namespace, pod)
            if len(owners) == 1:
                self._measurements.setdefault(_format_key(owners[0], container), []).append(usage)

    def list_unmeasured(self) -> list[str]:
        """Return `namespace/Kind/name` of each workload that has pods but no measurement."""
        measured = {key.rpartition("/")[0] for key in self._measurements}
        return sorted({_format_key(owner) for owner in self._owners_by_pod.values()} - measured)

    def build_entries(self, previous: UsageEntries) -> UsageEntries:
        """Return the sorted entries, changing as little of the `previous` ones as possible."""
        # A pod's status is gone once the pod is replaced, which raising its limit does.
        for key, entry in previous.items():
            if "oomKilled" in entry:
                limit = parse_amount(entry.get("oomLimit"), UsageResource.MEMORY)
                self._add_kill(key, OomKill(limit, entry["oomKilled"]))
        entries = {
            key: _summarize(usages, previous.get(key, {}))
            for key, usages in self._measurements.items()
        }
        for key, kill in self._kills.items():
            entry = entries.setdefault(key, {})
            entry["oomKilled"] = kill.date
            if kill.limit:
                entry["oomLimit"] = UsageResource.MEMORY.format_amount(kill.limit)
        return dict(sorted(entries.items()))

    def _add_kill(self, key: str, kill: OomKill) -> None:
        if kill.date >= self._window_start:
            self._kills[key] = max(kill, self._kills.get(key, kill))


def _format_key(owner: PodOwner, *container: str) -> str:
    return "/".join((owner.namespace, owner.kind, owner.name, *container))


def _find_oom_kills(pod: Json) -> Iterator[tuple[str, OomKill]]:
    spec, status = pod["spec"], pod.get("status", {})
    limits = {}
    for container in (*spec.get("initContainers", ()), *spec["containers"]):
        limits[container["name"]] = _get_memory_limit(container) or _get_memory_limit(spec)
    for item in (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ())):
        for state in ("state", "lastState"):
            terminated = get_field(item, state, "terminated")
            if get_str(terminated, "reason") == "OOMKilled":
                time = get_str(terminated, "finishedAt") or pod["metadata"]["creationTimestamp"]
                yield item["name"], OomKill(limits.get(item["name"], 0), time.partition("T")[0])


def _get_memory_limit(parent: Json) -> int:
    return parse_amount(get_field(parent, "resources", "limits", "memory"), UsageResource.MEMORY)


def _summarize(usages: list[ContainerUsage], previous: Mapping[str, Json]) -> dict[str, Json]:
    """Combine the pods of a workload."""
    peak = max(usage.memory for usage in usages)
    entry: dict[str, Json] = {"memory": _format_stable(peak, UsageResource.MEMORY, previous)}
    # The CPU percentile of a pod that lived for minutes is that of its start.
    long_lived = [usage for usage in usages if usage.has_history]
    if millicores := [usage.cpu for usage in long_lived or usages if usage.cpu is not None]:
        entry["cpu"] = _format_stable(max(millicores), UsageResource.CPU, previous)
    if not long_lived:
        entry["sample"] = True
    return entry


def _format_stable(amount: int, resource: UsageResource, previous: Mapping[str, Json]) -> str:
    old = parse_amount(previous.get(resource), resource)
    if old and old * (1 - _TOLERANCES[resource]) <= amount <= old:
        return resource.format_amount(old)
    if resource is UsageResource.MEMORY:
        step = max(MEBIBYTE, 2 ** amount.bit_length() >> _MEMORY_BITS)
    else:
        step = max(5, 10 ** len(str(amount)) // 100)  # two significant digits
    return resource.format_amount(round_up(max(1, amount), step))
