"""Scaling benchmark for eviction ranking with bounds and witnesses.

`python bench/ranking.py` prints the median CPU time for each pod count. It exits with status 1 if
1,000 pods take 2 s or more, or if the time from 1,000 to 8,000 pods grows by more than `MARGIN`
times n log n (20.8 times; quadratic would be 64).

Expanding a witness into the usage of every pod costs another n log n and is measured separately.
"""

from __future__ import annotations

import math
import random
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from qoslint.eviction.ranking import build_ranking
from qoslint.eviction.usage import (
    EvictionCandidate,
    PressureRange,
    UsageRange,
    build_peak_scenario,
    compute_pressure_range,
)
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.k8s.kubelet.thresholds import Signal

COUNTS = (1000, 2000, 4000, 8000)
BUDGET = 2
MARGIN = 2
RUNS = 3
_SEED = 1
_MI = 2**20


def generate_pods(count: int) -> Iterator[EvictionCandidate]:
    """Yield pods with random requests, limits and priorities; about 2% are critical."""
    rng = random.Random(_SEED)
    for _ in range(count):
        request = rng.choice([0, 64, 128, 256, 512, 1024]) * _MI + rng.randrange(_MI)
        max_usage = request * rng.choice([1, 1, 2, 4])
        critical = rng.random() < 0.02
        priority = 2_000_000_000 if critical else rng.choice([-100, 0, 0, 0, 100, 1000])
        yield EvictionCandidate(
            UsageRange(1, max_usage), parse_quantity(str(request)), priority, critical
        )


def build_node_limits(candidates: tuple[EvictionCandidate, ...]) -> PressureRange:
    """Return the limits of a node whose capacity equals the pods' total requests."""
    capacity = sum(candidate.request.nanos for candidate in candidates) // 10**9
    return compute_pressure_range(capacity, capacity // 20, UsageRange(0, capacity // 10))


class Timings(NamedTuple):
    """Seconds to rank all pods, and to expand one witness."""

    ranking: float
    witness: float


def measure(count: int) -> Timings:
    """Return the median timings for `count` pods."""
    candidates = tuple(generate_pods(count))
    node_limits = build_node_limits(candidates)
    ranking_times, witness_times = [], []
    for _ in range(RUNS):
        started = time.process_time()
        result = build_ranking(candidates, Signal.MEMORY, node_limits, build_peak_scenario())
        ranking_times.append(time.process_time() - started)
        witnesses = result.rows[count // 2].witnesses
        started = time.process_time()
        for witness in witnesses:
            witness.to_scenario(candidates, Signal.MEMORY)
        witness_times.append((time.process_time() - started) / len(witnesses))
    return Timings(statistics.median(ranking_times), statistics.median(witness_times))


def main() -> int:
    """Print the results; return 1 if a budget is missed."""
    print("| pods | all bounds and witnesses, s | µs per n log2 n | one witness in full, ms |")
    print("|---:|---:|---:|---:|")
    by_count = {}
    for count in COUNTS:
        by_count[count] = timings = measure(count)
        unit = timings.ranking / (count * math.log2(count)) * 1e6
        row = f"{timings.ranking:.2f} | {unit:.1f} | {timings.witness * 1e3:.1f}"
        print(f"| {count} | {row} |", flush=True)
    missed = list(_check_budgets(by_count[COUNTS[0]].ranking, by_count[COUNTS[-1]].ranking))
    for line in missed:
        print(line)
    return 1 if missed else 0


def _check_budgets(first: float, last: float) -> Iterator[str]:
    few, many = COUNTS[0], COUNTS[-1]
    if first >= BUDGET:
        yield f"{few} pods took {first:.2f} s, not less than {BUDGET} s"
    allowed = MARGIN * many * math.log2(many) / (few * math.log2(few))
    if last / first > allowed:
        yield f"from {few} to {many} pods: {last / first:.1f} times, more than {allowed:.1f}"


if __name__ == "__main__":
    sys.exit(main())
