"""Time the Git hook on a repository's real commits, paired with another version of qoslint.

Each version gets its own clone and an empty cache, which a full check fills. Then the last commits
are staged, checked and committed in order, so that every edit is new to the cache. The versions
take turns. Each commit whose findings or exit status differ is printed.
"""

import argparse
import json
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from run import measure


def run_git(directory: Path, *arguments: str | Path) -> str:
    command = ["git", "-C", directory, *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()


class Clone:
    """One version of qoslint, with its work tree and its cache."""

    def __init__(self, program: list[str], repository: Path, start: str, directory: Path) -> None:
        self.tree, self.seconds = directory / "tree", []
        self.command = [*program, "check", "--quiet", f"--cache-dir={directory / 'cache'}"]
        self._report = directory / "report.json"
        run_git(repository, "clone", "--quiet", "--shared", "--no-checkout", ".", self.tree)
        origin = run_git(repository, "remote", "get-url", "origin")
        run_git(self.tree, "remote", "set-url", "origin", origin)
        run_git(self.tree, "reset", "--quiet", "--hard", start)

    def stage(self, commit: str) -> None:
        run_git(self.tree, "reset", "--quiet", "--soft", f"{commit}^")
        run_git(self.tree, "read-tree", "-u", "--reset", commit)

    def time_hook(self) -> None:
        start = time.perf_counter()
        command = [*self.command, "--staged", "--no-fetch"]
        result = subprocess.run(command, cwd=self.tree, capture_output=True, check=False)
        self.seconds.append(time.perf_counter() - start)
        if result.returncode > 1:
            sys.exit(result.stderr.decode())

    def read_verdict(self, *options: str) -> tuple[int, list[object]]:
        """Return the exit status and the findings of the staged change."""
        command = [*self.command, "--staged", "--no-fetch", "--format=json", *options]
        result = subprocess.run(command, cwd=self.tree, capture_output=True, check=False)
        return result.returncode, json.loads(result.stdout or '{"findings": []}')["findings"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", help="the qoslint executable to compare with")
    parser.add_argument("repository", type=Path, help="a Git clone with an `origin`")
    parser.add_argument("--commits", type=int, default=20)
    parser.add_argument("--end", default="HEAD", help="the last commit")
    parser.add_argument("--verify", type=int, default=0, help="commits to repeat with --no-cache")
    options = parser.parse_args()
    count = f"--max-count={options.commits + 1}"
    listed = run_git(options.repository, "rev-list", "--first-parent", count, options.end)
    start, *commits = reversed(listed.split())
    with tempfile.TemporaryDirectory() as directory:
        programs = {"this": [sys.executable, "-m", "qoslint"], "other": [options.other]}
        this, other = clones = [
            Clone(program, options.repository, start, Path(directory, name))
            for name, program in programs.items()
        ]
        for state in ("cold", "warm"):
            runs = (measure(item.tree, [*item.command, "--fail-on=never"]) for item in clones)
            print(f"Full run, {state}:", *runs, sep="    ", flush=True)
        for number, commit in enumerate(commits):
            if not run_git(options.repository, "diff", "--name-only", f"{commit}^", commit):
                continue  # With nothing staged, the hook checks everything.
            for clone in clones:
                clone.stage(commit)
                clone.time_hook()
            verdict = this.read_verdict()
            notes = [] if verdict == other.read_verdict() else ["differs from the other version"]
            if len(commits) - number <= options.verify:
                is_same = verdict == this.read_verdict("--no-cache")
                notes.append("same without a cache" if is_same else "DIFFERS WITHOUT A CACHE")
            times = (f"{clone.seconds[-1]:5.2f} s" for clone in clones)
            print(commit[:9], *times, f"exit {verdict[0]}", *notes, sep="    ", flush=True)
    ours, theirs = (statistics.median(clone.seconds) for clone in clones)
    print(f"Median: {ours:.2f} s against {theirs:.2f} s, ratio {ours / theirs:.2f}")


if __name__ == "__main__":
    main()
