"""Parsing of OOM kills, preemptions and eviction rankings in node logs and pod statuses.

The formats are those of Linux `mm/oom_kill.c __oom_kill_process`, and of the kubelet's
`preemption/preemption.go` and `eviction/eviction_manager.go synchronize`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import NamedTuple, TypeAlias

# Older kernels log "Kill process" without sizes. A process name has at most 15 characters.
_OOM_KILL = re.compile(
    r"(?:(?P<cgroup>Memory cgroup o)|O)ut of memory(?: \(oom_kill_allocating_task\))?: "
    r"Kill(?:ed)? process (?P<pid>[0-9]{1,10}) \((?P<name>.{0,15}?)\)(?!\))"
    r"(?P<fields>(?:,? [-\w]+:-?[0-9]{1,20}(?:kB)?)*)"
)
_RSS = re.compile(r"(?:anon|file|shmem)-rss:([0-9]+)kB")
_SCORE = re.compile(r"oom_score_adj:(-?[0-9]+)")
_RANKING = re.compile(r'pods ranked for eviction"? pods=\[([^\]]*)')
_POD = re.compile(r"[-a-z0-9]{1,63}/[-.a-z0-9]{1,253}")


class KilledProcess(NamedTuple):
    """A victim of the OOM killer. `rss` is in bytes. Fields that the line omits are None."""

    is_cgroup_limit: bool
    pid: int
    name: str
    rss: int | None
    oom_score_adj: int | None


class OomKillLog(NamedTuple):
    """The processes that the kernel killed; none if only the status OOMKilled is known."""

    processes: tuple[KilledProcess, ...]


class RankingLog(NamedTuple):
    """A node's pods as `namespace/name`, in eviction order."""

    pods: tuple[str, ...]


@dataclass(frozen=True)
class CriticalPreemption:
    """The status of a pod that the kubelet stopped to admit a critical pod."""


NodeLogMessage: TypeAlias = OomKillLog | RankingLog | CriticalPreemption


def find_node_log_message(text: str) -> NodeLogMessage | None:
    """Return the OOM kills, first ranking or preemption in pasted text, which may be wrapped."""
    text = " ".join(text.replace('\\"', '"').split())
    if processes := tuple(dict.fromkeys(map(_parse_process, _OOM_KILL.finditer(text)))):
        return OomKillLog(processes)
    if (ranking := _RANKING.search(text)) and (pods := _POD.findall(ranking[1])):
        return RankingLog(tuple(pods))
    if "Preempted in order to admit critical pod" in text:
        return CriticalPreemption()
    return OomKillLog(()) if "OOMKilled" in text else None


def _parse_process(match: re.Match[str]) -> KilledProcess:
    sizes, score = _RSS.findall(match["fields"]), _SCORE.search(match["fields"])
    return KilledProcess(
        bool(match["cgroup"]),
        int(match["pid"]),
        match["name"],
        1024 * sum(map(int, sizes)) if sizes else None,
        int(score[1]) if score else None,
    )
