"""Time one command with a warm cache, paired with another version of qoslint.

Each version has its own cache, which a first run of the command fills. Then the versions take
turns. Times are CPU seconds, including those of the renderers. The ratio is the median of those of
the rounds, so that it depends little on other processes.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

from hook import Result, read_cpu_seconds

PROGRAM = [sys.executable, "-m", "qoslint"]


def run_qoslint(command: list[str], directory: Path, cache: Path) -> Result:
    """Run a command, and end the benchmark if it crashes."""
    environment = {**os.environ, "QOSLINT_CACHE_DIR": str(cache)}
    start = read_cpu_seconds()
    result = subprocess.run(
        command, cwd=directory, env=environment, capture_output=True, text=True, check=False
    )
    if result.returncode not in (0, 1) or "Traceback" in result.stderr:
        sys.exit(f"{' '.join(command)}: exit {result.returncode}\n{result.stderr}")
    return Result(result.returncode, result.stdout, read_cpu_seconds() - start)


def compare_runs(first: Callable[[], Result], second: Callable[[], Result], rounds: int) -> str:
    """Make two runs in turn, and describe their times."""
    pairs = [(first(), second()) for _ in range(rounds)]
    ours = statistics.median(run.seconds for run, _ in pairs)
    theirs = statistics.median(run.seconds for _, run in pairs)
    ratio = statistics.median(one.seconds / other.seconds for one, other in pairs)
    output = "the same" if all(one == other for one, other in pairs) else "different"
    return f"{ours:.2f} s against {theirs:.2f} s, ratio {ratio:.2f}, with {output} output"


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("other", help="the qoslint executable to compare with")
    parser.add_argument("repository", type=Path, help="the directory in which the command runs")
    parser.add_argument("arguments", nargs="+", help="those of qoslint, after `--`")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        runs = []
        for name, program in {"this": PROGRAM, "other": [options.other]}.items():
            command, cache = [*program, *options.arguments], Path(directory, name)
            runs.append(partial(run_qoslint, command, options.repository, cache))
        for run in runs:
            run()
        print(compare_runs(*runs, options.rounds))


if __name__ == "__main__":
    main()
