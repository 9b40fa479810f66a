"""Startup and throughput benchmark; exits with status 1 if a budget is missed.

Reports the median wall time of whole processes. Each command alternates with a reference command,
so that machine load affects both.
"""

from __future__ import annotations

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from generate import (
    DEPLOYMENTS,
    FLEET_SIZE,
    SHAPES,
    SMALL_MANIFEST,
    generate_fleet,
    generate_manifests,
)

ROOT = Path(__file__).resolve().parent.parent
RUNS = 9

BARE_INTERPRETER = (sys.executable, "-c", "pass")
QOSLINT = (sys.executable, "-m", "qoslint")
# Findings must not fail the command, so that a nonzero status always means an error.
CHECK = (*QOSLINT, "check", "--fail-on", "never")
COMPOSE = (
    "import sys\n"
    "from ruamel.yaml import YAML\n"
    "with open(sys.argv[1], 'rb') as stream:\n"
    "    for node in YAML(typ='safe').compose_all(stream):\n"
    "        pass\n"
)


class Benchmark(NamedTuple):
    """A command, its reference command, and a budget in seconds or as a ratio."""

    name: str
    command: Sequence[str]
    reference_name: str
    reference: Sequence[str]
    max_seconds: float | None = None
    max_ratio: float | None = None


def create_benchmarks(directory: Path) -> list[Benchmark]:
    """Write the input files to `directory` and return the benchmarks."""
    small, large, many = directory / "small", directory / "large", directory / "many"
    for subdirectory, text in (
        (small, SMALL_MANIFEST),
        (large, generate_manifests()),
        (many, generate_fleet()),
    ):
        subdirectory.mkdir()
        (subdirectory / "app.yaml").write_text(text, "utf-8")
    size = (large / "app.yaml").stat().st_size / 1e6
    compose = (sys.executable, "-c", COMPOSE, str(large / "app.yaml"))
    return [
        Benchmark(
            "`--version`",
            (*QOSLINT, "--version"),
            ("bare interpreter"),
            BARE_INTERPRETER,
            max_ratio=6,
        ),
        Benchmark(
            ("`check` of one small file"),
            (*CHECK, str(small)),
            "bare interpreter",
            BARE_INTERPRETER,
            max_seconds=0.3,
        ),
        Benchmark(
            f"`check` of {DEPLOYMENTS} Deployments, {size:.1f} MB",
            (*CHECK, str(large)),
            "`compose_all` of them",
            compose,
            max_seconds=2,
        ),
        Benchmark(
            f"all rules on {FLEET_SIZE} Deployments of {SHAPES} shapes",
            (*CHECK, str(many)),
            "without any rule",
            (*CHECK, "--ignore", "QOS", str(many)),
            max_ratio=1.3,
        ),
    ]


def time_command(command: Sequence[str], directory: Path) -> float:
    """Return the wall time of one run in seconds; exit if the command fails."""
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "NO_COLOR": "1"}
    # Users have bytecode caches; the unmeasured first run writes them.
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    started = time.perf_counter()
    process = subprocess.run(
        command, cwd=directory, env=environment, capture_output=True, text=True
    )
    seconds = time.perf_counter() - started
    if process.returncode:
        sys.exit(
            f"{process.stdout[-2000:]}{process.stderr}{' '.join(command)}: {process.returncode}"
        )
    return seconds


def run_benchmark(benchmark: Benchmark, directory: Path, runs: int) -> tuple[float, float]:
    """Return the median seconds of the command and its reference, after a warm-up run."""
    commands = (benchmark.command, benchmark.reference)
    for command in commands:
        time_command(command, directory)
    rounds = [[time_command(command, directory) for command in commands] for _ in range(runs)]
    elapsed, baseline = zip(*rounds, strict=True)
    return statistics.median(elapsed), statistics.median(baseline)


def format_row(benchmark: Benchmark, elapsed: float, baseline: float) -> tuple[str, bool]:
    """Return a table row and whether the budget is met."""
    if benchmark.max_ratio is not None:
        passed, budget = elapsed <= benchmark.max_ratio * baseline, f"{benchmark.max_ratio:g} times"
    else:
        assert benchmark.max_seconds is not None
        passed, budget = elapsed < benchmark.max_seconds, f"{benchmark.max_seconds * 1000:.0f} ms"
    cells = [
        benchmark.name,
        f"{elapsed * 1000:.0f} ms",
        f"{benchmark.reference_name}: {baseline * 1000:.0f} ms",
        f"{elapsed / baseline:.1f}",
        budget,
        "kept" if passed else "**missed**",
    ]
    return f"| {' | '.join(cells)} |", passed


def main() -> int:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=RUNS, help="measured runs of each command")
    runs = parser.parse_args().runs
    print("| what | qoslint | beside | ratio | budget | |")
    print("|---|---:|---:|---:|---:|---|")
    missed = 0
    with tempfile.TemporaryDirectory() as name:
        for benchmark in create_benchmarks(Path(name)):
            line, passed = format_row(benchmark, *run_benchmark(benchmark, Path(name), runs))
            print(line, flush=True)
            missed += not passed
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
