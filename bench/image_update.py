"""Time the Git hook on a commit that only updates an image, with and without a described cluster.

The commit is staged in a clone, and checked without configuration, with node profiles, with
`complete`, and with a snapshot that has the usage of every container of the cluster. A full check
and one run of the hook fill the cache of each. Then the four take turns.

Times are CPU seconds, including those of the renderers. A ratio is the median of those of the
rounds, so that it depends little on other processes.
"""

import argparse
import datetime
import json
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

from hook import CONFIG_NAME, Clone, run_git

PROGRAM = [sys.executable, "-m", "qoslint"]
SNAPSHOT_NAME = "snapshot.yaml"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("repository", type=Path, help="a Git clone with an `origin`")
    parser.add_argument("commit", help="a commit that only updates an image")
    parser.add_argument("--cluster", default="default", help="the cluster that the commit changes")
    parser.add_argument(
        "--nodes", type=Path, help="a configuration with `nodes` (default: eks/m6i.xlarge)"
    )
    parser.add_argument("--program", help="the qoslint executable to time (default: this one)")
    parser.add_argument("--rounds", type=int, default=9)
    return parser.parse_args()


def build_snapshot(clone: Clone, cluster: str) -> str:
    """Return a snapshot in which each container of the cluster has used a little."""
    command = [*PROGRAM, "facts", "--no-fetch", f"--cache-dir={clone.tree.parent / 'cache'}"]
    result = subprocess.run(command, cwd=clone.tree, capture_output=True, check=True)
    [facts] = (item for item in json.loads(result.stdout)["clusters"] if item["name"] == cluster)
    usage = {}
    for pod in facts["pods"]:
        for container in pod.get("containers") or ():
            key = "/".join((pod["namespace"], pod["kind"], pod["name"], container["name"]))
            usage[key] = {"memory": "10Mi", "cpu": "1m", "days": 14, "oomKills": 0}
    snapshot = {
        "snapshotVersion": 1,
        "cluster": cluster,
        "date": datetime.date.today().isoformat(),
        "kubernetes": facts["kubernetes"],
        "window": "14d",
        "usage": usage,
    }
    return json.dumps(snapshot, indent=1)


def configure(clone: Clone, config: str) -> None:
    (clone.tree / CONFIG_NAME).write_text(config, "utf-8")
    if not config:
        (clone.tree / CONFIG_NAME).unlink()


def main() -> None:
    options = parse_options()
    commit = run_git(options.repository, "rev-parse", options.commit)
    nodes = options.nodes.read_text("utf-8") if options.nodes else "nodes: [eks/m6i.xlarge]"
    configs = {
        "No configuration": "",
        "Node profiles": nodes,
        "Complete": json.dumps({"clusters": [{"name": options.cluster, "complete": True}]}),
        "Snapshot": f"snapshot: {SNAPSHOT_NAME}",
    }
    bare = argparse.Namespace(repository=options.repository, fetch=None, node=None, expect=None)
    seconds: dict[str, list[float]] = {title: [] for title in configs}
    with tempfile.TemporaryDirectory() as directory:
        program = [options.program] if options.program else PROGRAM
        clone = Clone(program, f"{commit}^", Path(directory), bare)
        if (clone.tree / CONFIG_NAME).exists():
            sys.exit(f"this would replace the repository's own {CONFIG_NAME}")
        (clone.tree / SNAPSHOT_NAME).write_text(build_snapshot(clone, options.cluster), "utf-8")
        # --staged reads a file that is not in the index only if Git ignores it.
        (clone.tree / ".git/info").mkdir(exist_ok=True)
        (clone.tree / ".git/info/exclude").write_text(f"/{CONFIG_NAME}\n/{SNAPSHOT_NAME}\n")
        clone.stage(commit)
        for config in configs.values():
            configure(clone, config)
            clone.check()
            clone.check("--staged")
        for _ in range(options.rounds):
            for title, config in configs.items():
                configure(clone, config)
                seconds[title].append(clone.check("--staged").seconds)
    for title, times in seconds.items():
        pairs = zip(times, seconds["No configuration"], strict=True)
        ratio = statistics.median(ours / plain for ours, plain in pairs)
        print(f"{title}: {statistics.median(times):.2f} s, ratio {ratio:.2f}")


if __name__ == "__main__":
    main()
