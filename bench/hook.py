"""Replay and time the Git hook on a repository's real commits.

qoslint gets its own clone and an empty cache, which a full check fills. Then the last commits are
staged, checked and committed in order, so that every edit is new to the cache. If another version
is given, the versions take turns, and each commit whose findings or exit status differ is marked.

Times are CPU seconds, including those of the renderers, so they depend little on other processes.
The exit status is 1 if a run crashes, or if a result differs without a cache.
"""

import argparse
import json
import math
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import textwrap
from dataclasses import dataclass, field
from pathlib import Path

CONFIG_NAME = ".qoslint.yaml"


def run_git(directory: Path, *arguments: str | Path) -> str:
    command = ["git", "-C", directory, *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()


def read_cpu_seconds() -> float:
    """Return the CPU time of all child processes that have ended, and of their children."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def build_config(options: argparse.Namespace) -> str:
    """Return the text of the configuration that the options ask for, or "" for none."""
    sections = []
    if options.fetch:
        sections.append(options.fetch.read_text("utf-8"))
    if options.node:
        sections.append(f"nodes: {json.dumps(options.node)}\n")
    if options.expect:
        sections.append(f"expect: [{', '.join(options.expect)}]\n")
    return "\n".join(sections)


def find_90th_percentile(seconds: list[float]) -> float:
    """Return the least of the times that at least 90% of the runs do not exceed."""
    return sorted(seconds)[math.ceil(len(seconds) * 9 / 10) - 1]


@dataclass
class Result:
    """What a user sees of one run, and its CPU time."""

    status: int
    output: str
    seconds: float = field(compare=False)


class Clone:
    """One version of qoslint, with its work tree and its cache."""

    def __init__(
        self, program: list[str], start: str, directory: Path, options: argparse.Namespace
    ) -> None:
        repository, config = options.repository, build_config(options)
        self.tree, self.seconds = directory / "tree", []
        self._command = [*program, "check", "--quiet", "--fetch" if options.fetch else "--no-fetch"]
        # The shipped hook has no --cache-dir, and so can skip a commit sooner.
        self._environment = {**os.environ, "QOSLINT_CACHE_DIR": str(directory / "cache")}
        self._report = directory / "report.json"
        run_git(repository, "clone", "--quiet", "--shared", "--no-checkout", ".", self.tree)
        origin = run_git(repository, "remote", "get-url", "origin")
        run_git(self.tree, "remote", "set-url", "origin", origin)
        run_git(self.tree, "reset", "--quiet", "--hard", start)
        if config:
            if (self.tree / CONFIG_NAME).exists():
                sys.exit(f"the options would replace the repository's own {CONFIG_NAME}")
            (self.tree / CONFIG_NAME).write_text(config, "utf-8")
            # --staged reads a configuration that is not in the index only if Git ignores it.
            (self.tree / ".git/info").mkdir(exist_ok=True)
            (self.tree / ".git/info/exclude").write_text(f"/{CONFIG_NAME}\n", "utf-8")

    def stage(self, commit: str) -> None:
        run_git(self.tree, "reset", "--quiet", "--soft", f"{commit}^")
        run_git(self.tree, "read-tree", "-u", "--reset", commit)

    def check(self, *options: str) -> Result:
        """Run `check`, and end the replay if it crashes."""
        command = [*self._command, *options]
        start = read_cpu_seconds()
        result = subprocess.run(
            command,
            cwd=self.tree,
            env=self._environment,
            capture_output=True,
            text=True,
            check=False,
        )
        if result.returncode not in (0, 1) or "Traceback" in result.stderr:
            sys.exit(f"{' '.join(command)}: exit {result.returncode}\n{result.stderr}")
        return Result(result.returncode, result.stdout, read_cpu_seconds() - start)

    def time_hook(self) -> Result:
        result = self.check("--staged")
        self.seconds.append(result.seconds)
        return result

    def read_findings(self, *options: str) -> tuple[Result, list[object]]:
        """Return the hook's result and all findings of the staged change, including notes."""
        self._report.write_text('{"findings": []}', "utf-8")  # An irrelevant change has no report.
        result = self.check("--staged", "--format=text", f"--output=json:{self._report}", *options)
        return result, json.loads(self._report.read_text("utf-8"))["findings"]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("other", nargs="?", help="a qoslint executable to compare with")
    parser.add_argument("repository", type=Path, help="a Git clone with an `origin`")
    parser.add_argument("--program", help="the qoslint executable to replay (default: this one)")
    parser.add_argument("--commits", type=int, default=20)
    parser.add_argument("--end", default="HEAD", help="the last commit")
    parser.add_argument(
        "--fetch",
        type=Path,
        metavar="CONFIG",
        help=f"fetch in every run, as the shipped hook does, with CONFIG as {CONFIG_NAME}",
    )
    parser.add_argument(
        "--node",
        action="append",
        metavar="PRESET",
        help="declare a node profile, such as eks/m6i.xlarge; repeatable",
    )
    parser.add_argument(
        "--expect",
        action="append",
        metavar="ENTRY",
        help="add an expectation, such as '{pods: {namespace: db}, protected: true}'; repeatable",
    )
    parser.add_argument(
        "--verify", type=int, default=0, metavar="N", help="repeat the last N with --no-cache"
    )
    parser.add_argument(
        "--verify-commit",
        action="append",
        default=[],
        metavar="REF",
        help="repeat this commit with --no-cache; repeatable",
    )
    parser.add_argument("--verbose", action="store_true", help="also show runs that pass")
    return parser.parse_args()


def list_commits(options: argparse.Namespace) -> tuple[str, list[str]]:
    """Return the commit to start from, and the commits to replay."""
    count = f"--max-count={options.commits + 1}"
    listed = run_git(options.repository, "rev-list", "--first-parent", count, options.end)
    start, *commits = reversed(listed.split())
    # With nothing staged, the hook checks everything, so empty commits are left out.
    diff = (options.repository, "diff", "--name-only")
    return start, [commit for commit in commits if run_git(*diff, f"{commit}^", commit)]


def choose_verified(options: argparse.Namespace, commits: list[str]) -> set[str]:
    """Return the commits to repeat with --no-cache."""
    chosen = set(commits[::-1][: options.verify])
    for reference in options.verify_commit:
        commit = run_git(options.repository, "rev-parse", f"{reference}^{{commit}}")
        if commit not in commits:
            sys.exit(f"{reference} is not among the replayed commits")
        chosen.add(commit)
    return chosen


def print_output(result: Result) -> None:
    print(textwrap.indent(result.output, "    "), end="", flush=True)


def replay_commit(commit: str, clones: list[Clone]) -> tuple[Result, list[str]]:
    """Run the hook of each version. Return the result of the first, and the columns to print."""
    results = []
    for clone in clones:
        clone.stage(commit)
        results.append(clone.time_hook())
    times = [f"{clone.seconds[-1]:5.2f} s" for clone in clones]
    columns = [commit[:9], *times, f"exit {results[0].status}"]
    if len(clones) > 1:
        ours, theirs = (clone.read_findings()[1] for clone in clones)
        if ours != theirs or results[0].status != results[1].status:
            columns.append("differs from the other version")
    return results[0], columns


def print_times(clones: list[Clone]) -> None:
    statistics_by_title = {
        "Median": statistics.median,
        "90th percentile": find_90th_percentile,
        "Maximum": max,
        "Total": sum,
    }
    for title, statistic in statistics_by_title.items():
        ours, *others = (statistic(clone.seconds) for clone in clones)
        ratios = (f" against {theirs:.2f} s, ratio {ours / theirs:.2f}" for theirs in others)
        print(f"{title}: {ours:.2f} s", *ratios, sep="")


def main() -> None:
    options = parse_options()
    start, commits = list_commits(options)
    verified = choose_verified(options, commits)
    programs = {"this": [options.program] if options.program else [sys.executable, "-m", "qoslint"]}
    if options.other:
        programs["other"] = [options.other]
    differences = 0
    with tempfile.TemporaryDirectory() as directory:
        clones = [
            Clone(program, start, Path(directory, name), options)
            for name, program in programs.items()
        ]
        this = clones[0]
        for state in ("cold", "warm"):
            runs = [clone.check() for clone in clones]
            times = (f"{run.seconds:.1f} s" for run in runs)
            print(f"Full run, {state}:", *times, sep="    ", flush=True)
        if runs[0].status or options.verbose:
            print_output(runs[0])
        for commit in commits:
            result, columns = replay_commit(commit, clones)
            if commit in verified:
                is_same = this.read_findings("--no-cache") == (result, this.read_findings()[1])
                columns.append("same without a cache" if is_same else "DIFFERS WITHOUT A CACHE")
                differences += not is_same
            print(*columns, sep="    ", flush=True)
            if result.status or options.verbose:
                print_output(result)
    print_times(clones)
    if differences:
        sys.exit(f"{differences} of {len(verified)} commits differ without a cache")


if __name__ == "__main__":
    main()
