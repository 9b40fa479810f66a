"""Compare two versions of qoslint on pinned public repositories.

    python bench/ecosystem.py OLD/bin/qoslint NEW/bin/qoslint --clones ~/clones

Each run is a cold, offline `qoslint check`. The script prints what differs: exit statuses,
findings, pods, gaps and CPU time. It also compares the errors of the new version with the
model-labelled verdicts in ecosystem.json:

    true         the deployer or the API server fails too; it may be a warning, but not missing
    false        they accept it
    irrelevant   it is broken as written, but is not deployed that way

`clusters` in ecosystem.json has the number of pods in each cluster or environment of a repository.
The script prints each number that differs in the report of the new version. With `null`, the
numbers are not known, and are not compared.

The exit status is 1 if a run or a clone fails, if such a number differs, or if an error is false,
is lost or has no verdict.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

_Json = dict[str, Any]

_TIMEOUT_SECONDS = 900
_FAULTS = ("failed", "false", "lost", "without a verdict", "other clusters")
_MISSING_REQUESTS = ("QOS103", "QOS104", "QOS111")


class Run(NamedTuple):
    """The result of one version in one repository."""

    status: int | str
    report: _Json | None
    """The JSON report, or None after a crash or timeout."""
    cpu_seconds: float


def prepare_clone(entry: _Json, clones: Path) -> Path:
    """Return the directory OWNER+NAME at the pinned commit. An existing clone is never changed.

    Raises:
        ValueError: The clone is at another commit.
        subprocess.CalledProcessError: Git failed.
    """
    clone = clones / str(entry["repo"]).replace("/", "+")
    if not clone.exists():
        # An interrupted download must not look like a clone.
        with tempfile.TemporaryDirectory(dir=clones) as directory:
            partial = Path(directory, "clone")
            partial.mkdir()
            _run_git(partial, "init", "--quiet")
            _run_git(partial, "remote", "add", "origin", f"https://github.com/{entry['repo']}")
            _run_git(partial, "fetch", "--quiet", "--depth=1", "origin", entry["commit"])
            _run_git(partial, "checkout", "--quiet", "--detach", "FETCH_HEAD")
            partial.rename(clone)
    if _run_git(clone, "rev-parse", "HEAD") != entry["commit"]:
        raise ValueError(f"{clone} is not at commit {entry['commit']}")
    return clone


def _run_git(directory: Path, *arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=directory, text=True).strip()


def run_check(program: Path, clone: Path) -> Run:
    """Check a clone with an empty cache."""
    start = _measure_child_seconds()
    with tempfile.TemporaryDirectory() as cache:
        try:
            result = subprocess.run(
                [program.absolute(), "check", "--format", "json"],
                cwd=clone,
                env={**os.environ, "QOSLINT_CACHE_DIR": cache},
                capture_output=True,
                text=True,
                timeout=_TIMEOUT_SECONDS,
                check=False,
            )
        except subprocess.TimeoutExpired:
            return Run("timeout", None, _measure_child_seconds() - start)
    report = None
    if result.returncode in (0, 1) and result.stdout:
        report = json.loads(result.stdout)
    else:
        print(result.stderr, file=sys.stderr)
    return Run(result.returncode, report, _measure_child_seconds() - start)


def _measure_child_seconds() -> float:
    times = os.times()
    return times.children_user + times.children_system


def iter_differences(old: Run, new: Run) -> Iterator[str]:
    """Yield a line for the exit status, and for each finding, pod and gap that one run lacks."""
    if old.status != new.status:
        yield f"exit status {old.status} -> {new.status}"
    if old.report and new.report:
        before, after = Counter(_iter_facts(old.report)), Counter(_iter_facts(new.report))
        for sign, facts in (("-", before - after), ("+", after - before)):
            yield from (f"{sign} {fact}" for fact in sorted(facts.elements()))


def _iter_facts(report: _Json) -> Iterator[str]:
    """Describe a report without the messages of its findings, whose wording may change."""
    for finding in report["findings"]:
        at = finding["at"]
        yield f"{finding['severity']} {finding['rule']} {at['file']}:{at['line']}"
    for pod in report["pods"]:
        yield "pod {cluster} {kind} {namespace}/{name}: {status}".format_map(pod)
    for gap in report["coverage"]["unchecked"]:
        yield from (f"gap {name}: {gap['cause']}" for name in gap["names"])


def iter_verdicts(entry: _Json, report: _Json | None) -> Iterator[tuple[str, str]]:
    """Yield the verdict on each error and each lost true error, with its rule and file."""
    if report is None:
        yield "failed", "the new version wrote no report"
        return
    verdicts = {f"{error['rule']} {error['path']}": error["verdict"] for error in entry["errors"]}
    reported = set()
    for finding in report["findings"]:
        key = f"{finding['rule']} {finding['at']['file']}"
        if finding["severity"] != "note":
            reported.add(key)
        if finding["severity"] == "error":
            yield verdicts.get(key, "without a verdict"), key
    for key, verdict in verdicts.items():
        if verdict == "true" and key not in reported:
            yield "lost", key


def count_pods(report: _Json) -> Counter[str]:
    """Return the number of pods in each cluster that has any, whatever their status."""
    return Counter(pod["cluster"] for pod in report["pods"])


def iter_cluster_differences(entry: _Json, report: _Json) -> Iterator[str]:
    """Yield a line for each cluster that has another number of pods than the entry records."""
    if (numbers := entry.get("clusters", {})) is None:
        return
    recorded, found = Counter(numbers), count_pods(report)
    for name in sorted(recorded.keys() | found.keys()):
        if found[name] != recorded[name]:
            yield f"the number of pods in {name} is {found[name]}, not {recorded[name]}"


def has_notable_finding(report: _Json) -> bool:
    """Return whether there is an error, or a warning beyond missing requests and unread input."""
    for finding in report["findings"]:
        is_routine = finding["rule"].startswith((*_MISSING_REQUESTS, "QOS9"))
        if finding["severity"] == "error" or (finding["severity"] == "warning" and not is_routine):
            return True
    return False


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("old", type=Path, help="the path of the old program")
    parser.add_argument("new", type=Path, help="the path of the new program")
    parser.add_argument("--clones", type=Path, required=True, help="missing clones are added here")
    parser.add_argument("--list", type=Path, default=Path(__file__).with_suffix(".json"))
    parser.add_argument("--only", default="", help="a part of the names of the repositories to run")
    options = parser.parse_args()
    for path in (options.old, options.new, options.list):
        if not path.is_file():
            parser.error(f"{path} is not a file")
    return options


def main() -> int:
    """Print the differences in each repository, and then the totals."""
    options = _parse_arguments()
    entries = [
        item for item in json.loads(options.list.read_text()) if options.only in item["repo"]
    ]
    if not entries:
        sys.exit(f"No repository matches {options.only!r}.")
    options.clones.mkdir(parents=True, exist_ok=True)
    totals = Counter(dict.fromkeys(_FAULTS, 0))
    old_seconds = new_seconds = 0.0
    for entry in entries:
        try:
            clone = prepare_clone(entry, options.clones)
        except (ValueError, subprocess.CalledProcessError) as error:
            print(f"{entry['repo']}: {error}")
            totals["failed"] += 1
            continue
        old, new = run_check(options.old, clone), run_check(options.new, clone)
        old_seconds += old.cpu_seconds
        new_seconds += new.cpu_seconds
        verdicts = sorted(set(iter_verdicts(entry, new.report)))
        if new.report:
            for difference in iter_cluster_differences(entry, new.report):
                verdicts.append(("other clusters", difference))
        totals.update({verdict for verdict, _ in verdicts})
        if new.report and not has_notable_finding(new.report):
            totals["nothing beyond missing requests"] += 1

        title = f"{entry['repo']}: {old.cpu_seconds:.1f} -> {new.cpu_seconds:.1f} CPU seconds"
        faults = [f"{verdict}: {key}" for verdict, key in verdicts if verdict in _FAULTS]
        print(title, *iter_differences(old, new), *faults, sep="\n  ", flush=True)

    print(f"{len(entries)} repositories: {old_seconds:.0f} -> {new_seconds:.0f} CPU seconds")
    for name, count in totals.items():
        print(f"  {name}: {count}")
    return int(any(totals[name] for name in _FAULTS))


if __name__ == "__main__":
    sys.exit(main())
