"""Right-size a copy of a repository with generated snapshots, and report what changed.

Every running container is given more memory and CPU usage than it requests. If there are several
clusters or variants, the smallest gets no snapshot, to show whether it changes unannounced.
"""

import argparse
import datetime
import random
import re
import resource
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path

import qoslint
from qoslint.analysis.side_effects import ClusterSizes
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.pod_names import build_pod_owner
from qoslint.config.snapshot import build_default_name
from qoslint.core.span import format_field_path
from qoslint.render.kustomize.sourcemap.leaves import iter_leaf_values
from qoslint.usage.sizing import SIZED_RESOURCES, get_amount
from qoslint.usage.snapshot.collection import format_snapshot

UNREQUESTED_USAGE = {"memory": 100 * 2**20, "cpu": 50}
NOT_PLACED = re.compile(r"found no|rendering again|unsafe|too many|outside|it would also|no longer")
"""The reasons for which a workload counts as missed. All others are guards."""


def generate_snapshot(cluster: EvaluatedCluster, rng: random.Random) -> str:
    usage = {}
    for evaluation, workloads in cluster.evaluations:
        for owner in map(build_pod_owner, workloads):
            for container in evaluation.effective.pod.containers:
                entry: dict[str, object] = {"days": 14, "oomKills": 0}
                for sized in SIZED_RESOURCES:
                    request = get_amount(container.resources.requests, sized)
                    used = (request or UNREQUESTED_USAGE[sized]) * rng.uniform(1.1, 1.5)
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


def parse_summary(summary: str) -> tuple[set[tuple[str, str]], dict[tuple[str, str], set[str]]]:
    """Return the cluster and label of each resized workload, and the reasons of the others."""
    resized, refused = set(), {}
    for section in summary.split("\n\n"):
        if table := re.search(r"(?m)^Resized in (.*) \(", section):
            resized.update((table[1], name) for name in re.findall(r"(?m)^(\S+ \S+) \[", section))
        elif heading := re.search(r"(?m)^Held back, because (.*):$", section):
            for name, clusters in re.findall(r"(?m)^  (\S+ \S+?)(?: \[.*)?: .* in (.*)$", section):
                for cluster in re.split(", | and ", clusters):
                    refused.setdefault((cluster, name), set()).add(heading[1])
    return resized, refused


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("repository", type=Path)
    parser.add_argument("--keep", type=Path, help="directory in which to keep the fixed copy")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        directory = options.keep or Path(temporary)
        root = shutil.copytree(options.repository, directory / "repository", symlinks=True)
        cache = f"{temporary}/cache"
        before = ClusterSizes(qoslint.load(root, cache_dir=cache).state.clusters)
        clusters = sorted(
            (c for c in before.clusters if c.workloads), key=lambda c: len(c.workloads)
        )
        rng = random.Random(0)
        for cluster in clusters[1:] or clusters:
            (root / build_default_name(cluster.cluster.name)).write_text(
                generate_snapshot(cluster, rng)
            )

        _, cold = run_check(root, f"--cache-dir={temporary}/check")
        result, seconds = run_check(root, f"--cache-dir={temporary}/fix", "--fix", "--unsafe-fixes")
        (directory / "summary.txt").write_text(result.stderr)
        print(f"CPU time: {seconds:.1f} s, {seconds / cold:.1f} times that of a cold check")
        resized, refused = parse_summary(result.stderr)
        missed = {key for key in refused if any(map(NOT_PLACED.search, refused[key]))}
        print(f"{len(resized - missed)} of {len(resized | missed)} workloads resized")
        reasons = Counter(reason[:40] for item in refused.values() for reason in item)
        print(f"Held back: {dict(reasons)}")

        after = ClusterSizes(qoslint.load(root, cache_dir=f"{temporary}/fix").state.clusters)
        unannounced, others = set(), Counter[str]()
        for key, evaluated in before.workloads.items():
            pair = evaluated, after.workloads[key]
            old, new = (dict(iter_leaf_values((), item.workload.object.data)) for item in pair)
            obj = evaluated.workload.object
            is_listed = key[:2] in resized or f"\n  {obj.kind} {obj.name} of " in result.stderr
            for path in old | new:
                if old.get(path) != new.get(path) and not is_listed:
                    unannounced.add(key[:2])
                if old.get(path) != new.get(path) and "resources" not in str(path).lower():
                    others[format_field_path(path)] += 1
        print(f"Changed without being listed: {sorted(unannounced)}")
        print(f"Changed fields outside resources: {dict(others)}")


if __name__ == "__main__":
    main()
