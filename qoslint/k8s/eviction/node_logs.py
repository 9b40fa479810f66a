"""Parsing of OOM kills, eviction rankings and other disruptions in node logs and pod statuses.

The kernel (`mm/oom_kill.c`) logs a kill in two lines. The first has the cgroup that was full:

    oom-kill:constraint=CONSTRAINT_MEMCG,...,oom_memcg=/kubepods,task_memcg=...,task=app,pid=425
    Memory cgroup out of memory: Killed process 425 (app) total-vm:410708kB, anon-rss:409600kB, ...

If the whole container is killed (`memory.oom.group`), its other processes follow with only the
second line. The kubelet's formats are those of `oom/oom_watcher_linux.go`,
`preemption/preemption.go` and `eviction/eviction_manager.go synchronize`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple, TypeAlias

from qoslint.k8s.eviction.messages import normalize_pasted_text

# Older kernels log "Kill process" without sizes. A process name has at most 15 characters.
_KILLED = (
    r"(?:(?P<in_cgroup>Memory cgroup o)|O)ut of memory(?: \(oom_kill_allocating_task\))?: "
    r"Kill(?:ed)? process (?P<pid>[0-9]{1,10}) \((?P<name>.{0,15}?)\)(?!\))"
    r"(?P<fields>(?:,? [-\w]{1,20}:-?[0-9]{1,20}(?:kB)?){0,20})"
)
_CONTEXT = (
    r"(?:oom_memcg=(?P<cgroup>[^ ,]{1,500})|global_oom),task_memcg=[^ ,]{1,500},"
    r"task=(?P<task>.{0,15}?),pid=(?P<task_pid>[0-9]{1,10})"
)
_OLD_CONTEXT = r"killed as a result of limit of (?P<old_cgroup>[^ ]{1,500})"  # Before Linux 5.0.
_KERNEL_LINE = re.compile(f"{_KILLED}|{_CONTEXT}|{_OLD_CONTEXT}")
_SYSTEM_OOM = re.compile(
    r"System OOM encountered(?:, victim process: (.{0,15}?), pid: ([0-9]{1,10}))?"
)
_RSS = re.compile(r"(?:anon|file|shmem)-rss:([0-9]+)kB")
_SCORE = re.compile(r"oom_score_adj:(-?[0-9]+)")
_RANKING = re.compile(r'pods ranked for eviction"? pods=\[([^\]]*)')
_POD = re.compile(r"[-a-z0-9]{1,63}/[-.a-z0-9]{1,253}")

# Cgroup names of the cgroupfs and systemd drivers (`pkg/kubelet/cm/cgroup_manager_linux.go`).
_ALL_PODS_CGROUP = re.compile(r"(?:.*-)?kubepods(?:-burstable|-besteffort)?(?:\.slice)?")
_QOS_CGROUPS = ("burstable", "besteffort")
_POD_CGROUP = re.compile(r"(?:.*-)?pod[-_0-9a-f]+(?:\.slice)?")


class KillScope(StrEnum):
    """What ran out of memory."""

    NODE = "node"
    KUBEPODS = "kubepods"
    """The cgroup of all pods, or of all pods of a QoS class."""
    POD = "pod"
    CONTAINER = "container"
    SYSTEM = "system"
    """A cgroup outside pods, such as that of a systemd service."""
    CGROUP = "cgroup"
    """A cgroup that the text does not name."""


class KilledProcess(NamedTuple):
    """A victim of the OOM killer. `rss` is in bytes. Fields that the text omits are None."""

    scope: KillScope
    pid: int | None
    name: str | None
    rss: int | None = None
    oom_score_adj: int | None = None


class OomKillLog(NamedTuple):
    """The processes that the kernel killed; none if only the status OOMKilled is known."""

    processes: tuple[KilledProcess, ...]


class RankingLog(NamedTuple):
    """A node's pods as `namespace/name`, in eviction order."""

    pods: tuple[str, ...]


@dataclass(frozen=True)
class CriticalPreemption:
    """The status of a pod that the kubelet stopped to admit a critical pod."""


class Disruption(StrEnum):
    """What a pod's status says about its end, if it has no eviction message.

    The first five are reasons of the condition DisruptionTarget. Autoscalers are known by events.
    """

    PREEMPTION = "PreemptionByScheduler"
    EVICTION_API = "EvictionByEvictionAPI"
    TAINT = "DeletionByTaintManager"
    NODE_GONE = "DeletionByPodGC"
    KUBELET = "TerminationByKubelet"
    KARPENTER = "Karpenter"
    CLUSTER_AUTOSCALER = "ClusterAutoscaler"
    VERTICAL_AUTOSCALER = "VerticalPodAutoscaler"
    UNSPECIFIED = "Unspecified"
    """The pod is marked as disrupted or evicted, but the text omits the reason."""
    COMPLETED = "Completed"
    """The pod has succeeded, as an evicted one does if its containers exit with 0."""


_DISRUPTION_PATTERNS = {
    Disruption.PREEMPTION: re.compile(r"PreemptionByScheduler|Preempted by .{1,400}? on node"),
    # These three use the eviction API, so their events are more specific than its condition.
    Disruption.KARPENTER: re.compile(r"\bEvicted pod(?![/\w])"),  # Not `Evicted pod/NAME`.
    Disruption.CLUSTER_AUTOSCALER: re.compile("deleting pod for node scale down"),
    Disruption.VERTICAL_AUTOSCALER: re.compile("EvictedByVPA|evicted by VPA Updater"),
    Disruption.EVICTION_API: re.compile("EvictionByEvictionAPI"),
    Disruption.TAINT: re.compile("DeletionByTaintManager|Marking for deletion Pod"),
    Disruption.NODE_GONE: re.compile("DeletionByPodGC"),
    Disruption.KUBELET: re.compile("TerminationByKubelet"),
    Disruption.UNSPECIFIED: re.compile(r"DisruptionTarget True|\bEvicted\b"),
}

NodeLogMessage: TypeAlias = OomKillLog | RankingLog | CriticalPreemption | Disruption


def find_kernel_kills(text: str) -> OomKillLog | None:
    """Return the kills in a kernel log and in a node's SystemOOM events, once for each process."""
    text = normalize_pasted_text(text)
    processes = _parse_kernel_log(text)
    for event in _SYSTEM_OOM.finditer(text):
        pid = int(event[2]) if event[2] else None
        processes.setdefault(pid, KilledProcess(KillScope.NODE, pid, event[1]))
    return OomKillLog(tuple(processes.values())) if processes else None


def find_status_message(text: str) -> NodeLogMessage | None:
    """Return the most specific sign of a disruption in text that has no eviction message."""
    text = normalize_pasted_text(text)
    if (ranking := _RANKING.search(text)) and (pods := _POD.findall(ranking[1])):
        return RankingLog(tuple(pods))
    if "Preempted in order to admit critical pod" in text:
        return CriticalPreemption()
    for disruption, pattern in _DISRUPTION_PATTERNS.items():
        if pattern.search(text):
            return disruption
    if "OOMKilled" in text:
        return OomKillLog(())
    return Disruption.COMPLETED if re.search(r"\bSucceeded\b", text) else None


def _parse_kernel_log(text: str) -> dict[int | None, KilledProcess]:
    processes: dict[int | None, KilledProcess] = {}
    cgroup_scope = KillScope.CGROUP
    for line in _KERNEL_LINE.finditer(text):
        if line["old_cgroup"]:
            cgroup_scope = _classify_cgroup(line["old_cgroup"])
        elif line["task_pid"]:
            cgroup_scope = _classify_cgroup(line["cgroup"]) if line["cgroup"] else KillScope.CGROUP
            scope, pid = cgroup_scope if line["cgroup"] else KillScope.NODE, int(line["task_pid"])
            processes[pid] = KilledProcess(scope, pid, line["task"])
        else:
            process = _parse_process(line, cgroup_scope if line["in_cgroup"] else KillScope.NODE)
            processes[process.pid] = process
    return processes


def _classify_cgroup(path: str) -> KillScope:
    *parents, name = path.rstrip("/").split("/")
    if _ALL_PODS_CGROUP.fullmatch(name):
        return KillScope.KUBEPODS
    if "kubepods" not in path:
        return KillScope.SYSTEM
    if name in _QOS_CGROUPS and parents[-1:] == ["kubepods"]:
        return KillScope.KUBEPODS
    return KillScope.POD if _POD_CGROUP.fullmatch(name) else KillScope.CONTAINER


def _parse_process(line: re.Match[str], scope: KillScope) -> KilledProcess:
    sizes, score = _RSS.findall(line["fields"]), _SCORE.search(line["fields"])
    return KilledProcess(
        scope,
        int(line["pid"]),
        line["name"],
        1024 * sum(map(int, sizes)) if sizes else None,
        int(score[1]) if score else None,
    )
