"""Right-size a copy of a repository with generated usage, and report what changed.

Every running container is given more memory and CPU usage than it requests.
"""

import argparse
import json
import random
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import qoslint
from qoslint.core.span import FieldPath, format_field_path
from qoslint.project.api import Project
from qoslint.render.kustomize.sourcemap.leaves import iter_leaf_values
from qoslint.usage.sizing import SIZED_RESOURCES, get_amount

RULES = ["QOS412", "QOS414", "QOS508"]
UNREQUESTED_USAGE = {"memory": 100 * 2**20, "cpu": 50}


def generate_usage(project: Project) -> dict[str, object]:
    rng, usage = random.Random(0), {}
    for cluster in project.state.clusters:
        for evaluation, workloads in cluster.evaluations:
            containers = {}
            for container in evaluation.effective.pod.containers:
                amounts = containers[container.name] = {}
                for resource in SIZED_RESOURCES:
                    request = get_amount(container.resources.requests, resource)
                    used = (request or UNREQUESTED_USAGE[resource]) * rng.uniform(1.1, 1.5)
                    amounts[resource] = resource.format_amount(round(used))
            for item in workloads:
                key = f"{item.namespace}/{item.workload.object.kind}/{item.workload.name}"
                usage[key] = {"containers": containers}
    return {"usage": usage}


def find_reported(project: Project) -> set[tuple[str, str]]:
    findings = project.check().report.findings
    return {(key.cluster, key.object) for finding in findings for key in finding.occurrences}


def find_changed_fields(before: Project, after: Project) -> Iterator[tuple[str, FieldPath]]:
    """Yield the kind and path of each changed field of a rendered workload."""
    for clusters in zip(before.state.clusters, after.state.clusters, strict=True):
        for pair in zip(*(cluster.workloads for cluster in clusters), strict=True):
            old, new = (dict(iter_leaf_values((), item.workload.object.data)) for item in pair)
            for path in old | new:
                if old.get(path) != new.get(path):
                    yield pair[0].workload.object.kind, path


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("repository", type=Path)
    parser.add_argument("--keep", type=Path, help="directory in which to keep the fixed copy")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        directory = options.keep or Path(temporary)
        root = shutil.copytree(options.repository, directory / "repository", symlinks=True)
        usage = directory / "usage.json"
        usage.write_text(json.dumps(generate_usage(qoslint.load(root))))
        before, after = (qoslint.load(root, usage=[usage], select=RULES) for _ in range(2))
        reported = find_reported(before)
        command = [sys.executable, "-m", "qoslint", "check", "--fix", "--unsafe-fixes"]
        command += [f"--usage={usage}", f"--select={','.join(RULES)}"]
        subprocess.run(command, cwd=root, check=True, stdout=subprocess.DEVNULL)
        print(f"{len(reported - find_reported(after))} of {len(reported)} workloads fixed")
        others = Counter(
            f"{kind} {format_field_path(path)}"
            for kind, path in find_changed_fields(before, after)
            if "resources" not in path
        )
        print(f"Changed fields outside resources: {dict(others)}")
        second = subprocess.run([*command, "--dry-run"], cwd=root, check=True, capture_output=True)
        print(f"Lines in the diff of a second fix: {len(second.stdout.splitlines())}")


if __name__ == "__main__":
    main()
