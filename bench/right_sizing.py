"""Right-size a copy of a repository with generated snapshots, and report what changed.

Every running container is given more memory and CPU usage than it requests, or with --downsize, 10%
to 30% of it. If there are several clusters or variants, the smallest gets no snapshot, and must not
change. Each printed patch or values snippet that names a file is then merged into that file.
"""

import argparse
import datetime
import os
import random
import re
import resource
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from ruamel.yaml import YAML

import qoslint
from qoslint.analysis.side_effects import ClusterSizes
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.pod_names import build_pod_owner
from qoslint.config.snapshot import build_default_name
from qoslint.core.measurements import UsageResource
from qoslint.core.span import format_field_path
from qoslint.renderers.kustomize.sourcemap.leaves import iter_leaf_values
from qoslint.usage.guards import Amounts
from qoslint.usage.sizing import SIZED_RESOURCES, get_amounts
from qoslint.usage.snapshot.collection import format_snapshot

UNREQUESTED_USAGE = {"memory": 100 * 2**20, "cpu": 50}
HELD_BACK = re.compile(r"(?m)^  (\S+ \S+?)(?: \[(.*)])?(?:: (\w+))? in (.*?)(?: has .*)?$")
SNIPPET = re.compile(r"To resize (.*?) in (.*), merge this into (.*):\n((?s:.*))")
CONTAINER = re.compile(r"([A-Z]\w* [^\s,]+)(?: \[(.*?)])?")

Subject = tuple[str, str, str, str]
"""A cluster, a workload's label, a container and a resource."""


def iter_amounts(sizes: ClusterSizes) -> Iterator[tuple[Subject, Amounts]]:
    """Skip the workloads that a cluster has twice, which no snapshot could tell apart."""
    for key, evaluated in sizes.workloads.items():
        if evaluated.effective is None or (*key[:2], 1) in sizes.workloads:
            continue
        for container in evaluated.effective.pod.containers:
            for sized in SIZED_RESOURCES:
                yield (
                    (*key[:2], container.name, sized.value),
                    get_amounts(container.resources, sized),
                )


def generate_snapshot(cluster: EvaluatedCluster, share: Callable[[], float]) -> str:
    usage = {}
    for evaluated in cluster.workloads:
        owner = build_pod_owner(evaluated)
        if not evaluated.effective:
            continue
        for container in evaluated.effective.pod.containers:
            entry: dict[str, object] = {"days": 14, "oomKills": 0}
            for sized in SIZED_RESOURCES:
                request = get_amounts(container.resources, sized).request
                used = (request or UNREQUESTED_USAGE[sized]) * share()
                entry[sized.value] = sized.format_amount(round(used) + 1)
            usage[f"{owner.namespace}/{owner.kind}/{owner.name}/{container.name}"] = entry
    return format_snapshot(
        {
            "snapshotVersion": 1,
            "cluster": cluster.cluster.name,
            "date": str(datetime.date.today()),
            "kubernetes": str(cluster.cluster.features.version),
            "usage": usage,
        }
    )


def run_check(root: Path, *options: str) -> tuple[subprocess.CompletedProcess[str], float]:
    """Return the result and the CPU seconds of a check."""
    command = [sys.executable, "-m", "qoslint", "check", "--fail-on=never", *options]
    start = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    result = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    if result.returncode:
        sys.exit(result.stderr)
    return result, sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - start


def parse_reasons(summary: str) -> dict[Subject, str]:
    """Return the reasons by subject. That of a whole workload has no container or resource."""
    reasons = {}
    for section in summary.split("\n\n"):
        if heading := re.search(r"(?m)^Held back, because (.*):$", section):
            for label, container, sized, cluster in HELD_BACK.findall(section):
                reasons[cluster, label, container, sized] = heading[1]
    return reasons


def merge_snippets(root: Path, summary: str) -> set[tuple[str, ...]]:
    """Return the cluster, label and container of each snippet, even if it names no file."""
    subjects, yaml = set(), YAML()
    for match in filter(None, map(SNIPPET.match, summary.split("\n\n"))):
        names, cluster, place, text = match.groups()
        subjects.update((cluster, *name) for name in CONTAINER.findall(names))
        if (root / place).is_file():
            yaml.dump(merge_values(yaml.load(root / place), yaml.load(text)), root / place)
        else:
            print(f"Not merged: {names} into {place}")
    return subjects


def merge_values(old: object, new: object) -> object:
    if isinstance(old, dict) and isinstance(new, dict):
        return {**old, **{key: merge_values(old.get(key), new[key]) for key in new}}
    return [*old, *new] if isinstance(old, list) and isinstance(new, list) else new


def report_side_effects(before: ClusterSizes, after: ClusterSizes, unmeasured: str) -> None:
    changed, others = set(), Counter[str]()
    for key, evaluated in before.workloads.items():
        pair = evaluated, after.workloads[key]
        old, new = (dict(iter_leaf_values((), item.workload.object.data)) for item in pair)
        if old != new and evaluated.cluster == unmeasured:
            changed.add(evaluated.label)
        for path in old | new:
            if old.get(path) != new.get(path) and "resources" not in str(path).lower():
                others[format_field_path(path)] += 1
    amounts = dict(iter_amounts(after))
    lowered = [key for key, old in iter_amounts(before) if amounts[key].limit < old.limit]
    print(f"Changed in the unmeasured {unmeasured!r}: {sorted(changed)}; lower limits: {lowered}")
    print(f"Changed fields outside resources: {dict(others)}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("repository", type=Path)
    parser.add_argument("--downsize", action="store_true", help="generate oversized requests")
    parser.add_argument("--keep", type=Path, help="directory in which to keep the fixed copy")
    options = parser.parse_args()
    os.environ["COLUMNS"] = "10000"  # The summary is parsed, so its lines must not be wrapped.
    with tempfile.TemporaryDirectory() as temporary:
        directory = options.keep or Path(temporary)
        root = shutil.copytree(options.repository, directory / "repository", symlinks=True)

        def load() -> ClusterSizes:
            return ClusterSizes(qoslint.load(root, cache_dir=f"{temporary}/cache").state.clusters)

        before = load()
        clusters = sorted(
            (c for c in before.clusters if c.workloads), key=lambda c: len(c.workloads)
        )
        unmeasured = clusters.pop(0).cluster.name if len(clusters) > 1 else ""
        share = partial(random.Random(0).uniform, *((0.1, 0.3) if options.downsize else (1.1, 1.5)))
        for cluster in clusters:
            name = build_default_name(cluster.cluster.name)
            (root / name).write_text(generate_snapshot(cluster, share))

        fix = ["--fix", "--unsafe-fixes", *(["--downsize"] if options.downsize else [])]
        _, cold = run_check(root, f"--cache-dir={temporary}/check")
        result, seconds = run_check(root, f"--cache-dir={temporary}/fix", *fix)
        (directory / "summary.txt").write_text(result.stderr)
        print(f"CPU time: {seconds:.1f} s, {seconds / cold:.1f} times that of a cold check")
        fixed, reasons = dict(iter_amounts(load())), parse_reasons(result.stderr)
        with_snippet, after = merge_snippets(root, result.stderr), load()
        merged = dict(iter_amounts(after))

        outcomes = Counter[str]()
        for subject, old in iter_amounts(before):
            # Neither a missing request nor one of the smallest size can be lowered.
            is_minimal = old.request <= UsageResource(subject[3]).round_up(1)
            if subject[0] == unmeasured or (options.downsize and is_minimal):
                continue
            reason = reasons.get(subject) or reasons.get((*subject[:2], "", ""))
            if fixed[subject] != old:
                outcomes["resized AND held back" if reason else "resized"] += 1
            elif subject[:3] in with_snippet and merged[subject] != old:
                outcomes["snippet that works"] += 1
            else:
                outcomes[f"held back: {reason[:30]}" if reason else f"NOT LISTED: {subject}"] += 1
        print(f"{outcomes.total()} requests")
        for outcome, count in outcomes.most_common():
            print(f"{count:6} {outcome}")
        report_side_effects(before, after, unmeasured)


if __name__ == "__main__":
    main()
