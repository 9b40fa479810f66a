"""Detection of simulated results that depend on timing.

The kubelet checks memory every 10 s, and nothing says where in that cycle a leak begins. With a
threshold of 100Mi and a leak of 15Mi/s, memory runs out less than 7 s after the threshold is met:
the kubelet wins in most positions of the cycle, and the kernel in the others. So the node is
simulated once for each position. The most frequent result is the answer, and the others are its
alternatives. One more run has evicted pods stop slowly, as they do on a node that is short of CPU.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from enum import StrEnum
from typing import NamedTuple

from qoslint.k8s.eviction.simulation import MONITORING_PERIOD_SECONDS, SimulationRun, Timing

SLOW_STOP_SECONDS = 10


class TimingFactor(StrEnum):
    """A delay on which a result can depend."""

    CYCLE = "cycle"
    """The position in the kubelet's cycle at which the simulation begins."""
    SLOW_STOP = "slowStop"
    """Evicted pods take `SLOW_STOP_SECONDS`, or their grace period if longer, to free memory."""


class Victims(NamedTuple):
    """The result of a run without its times, as pod indexes in order."""

    evicted: tuple[int, ...]
    killed: tuple[int | None, ...]
    """The victims when memory runs out; None for system daemons."""
    is_out_of_memory: bool


class Alternative(NamedTuple):
    """Another result, and the number of runs that have it."""

    factor: TimingFactor
    victims: Victims
    runs: int


def explore_timings(
    simulate: Callable[[Timing], SimulationRun], seconds: int
) -> tuple[SimulationRun, tuple[Alternative, ...]]:
    """Return the most typical run of a simulation of `seconds`, and the results that differ."""
    # Only the first run with each result is kept, because a run has a step for every pass.
    first_runs: dict[Victims, tuple[Timing, SimulationRun]] = {}
    counts = Counter[Victims]()
    for first_pass in range(min(MONITORING_PERIOD_SECONDS, seconds + 1)):
        timing = Timing(first_pass)
        run = simulate(timing)
        victims = _list_victims(run)
        first_runs.setdefault(victims, (timing, run))
        counts[victims] += 1

    typical = _select_typical(counts)
    timing, run = first_runs[typical]
    alternatives = [
        Alternative(TimingFactor.CYCLE, victims, count)
        for victims, count in counts.most_common()
        if victims != typical
    ]
    if typical.evicted:
        slow_timing = timing._replace(stop_seconds=SLOW_STOP_SECONDS, uses_grace_period=True)
        slow = _list_victims(simulate(slow_timing))
        if slow != typical:
            alternatives.append(Alternative(TimingFactor.SLOW_STOP, slow, 1))
    return run, tuple(alternatives)


def _list_victims(run: SimulationRun) -> Victims:
    evicted = tuple(step.evicted[0].pod for step in run.evictions)
    if kills := run.final_kills:
        return Victims(evicted, tuple(process.pod for process in kills[0].killed), True)
    return Victims(evicted, (), False)


def _select_typical(counts: Counter[Victims]) -> Victims:
    """Decide by majority whether memory runs out, and then take the most frequent such result."""
    out_of_memory = sum(count for victims, count in counts.items() if victims.is_out_of_memory)
    is_out_of_memory = 2 * out_of_memory >= counts.total()
    agreeing = [victims for victims in counts if victims.is_out_of_memory == is_out_of_memory]
    return max(agreeing, key=counts.__getitem__)
