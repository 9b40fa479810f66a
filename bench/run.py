"""Print a Markdown table of paired runs, with wall time and peak memory.

Needs helm and kustomize on PATH. Compare only the two runs of one row.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from generate import (
    generate_charts,
    generate_clusters,
    generate_fleet,
    generate_plain_files,
    generate_pools,
    generate_quotas,
    generate_storage_quotas,
)


class Measurement(NamedTuple):
    """The wall time of a run, and the peak memory of its largest process."""

    seconds: float
    mebibytes: int

    def __str__(self) -> str:
        return f"{self.seconds:.1f} s, {self.mebibytes} MiB"


Row = tuple[str, Measurement, str, Measurement]


def measure(directory: Path, *commands: list[str]) -> Measurement:
    """Run the commands, one per CPU at a time."""

    def run(command: list[str]) -> int:
        process = subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL)
        _, process.returncode, usage = os.wait4(process.pid, 0)
        if process.returncode:
            sys.exit(f"failed: {' '.join(command)}")
        return usage.ru_maxrss >> (20 if sys.platform == "darwin" else 10)

    start = time.perf_counter()
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        peak = max(pool.map(run, commands))
    return Measurement(time.perf_counter() - start, peak)


def measure_check(directory: Path, *options: str) -> Measurement:
    """Run `qoslint check`. Its cache is cold the first time for each directory."""
    command = [sys.executable, "-m", "qoslint", "check", "--fail-on=never", "--allow-empty"]
    return measure(directory, [*command, f"--cache-dir={directory}.cache", *options])


def measure_renderers(directory: Path) -> Measurement:
    """Render the generated charts and overlays without qoslint: the lower bound."""
    return measure(
        directory,
        *(["helm", "template", str(path)] for path in directory.glob("charts/*")),
        *(["kustomize", "build", str(path)] for path in directory.glob("overlays/*")),
    )


def write_files(directory: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text, "utf-8")
    return directory


def commit_files(directory: Path) -> None:
    git = ["git", "-c", "user.name=bench", "-c", "user.email=bench@example.org"]
    for arguments in (["init", "-q"], ["add", "-A"], ["commit", "-qm", "base"]):
        subprocess.run([*git, *arguments], cwd=directory, check=True)


def bench_plain(root: Path, options: argparse.Namespace) -> Iterator[Row]:
    count = round(10_000 * options.scale)
    small, large = (
        measure_check(write_files(root / str(n), generate_plain_files(n)))
        for n in (count, 10 * count)
    )
    yield f"{10 * count:,} Deployments", large, f"{count:,} Deployments", small
    if options.checkov:
        command = ["checkov", "-d", ".", "--framework=kubernetes", "--skip-download", "--soft-fail"]
        yield f"{count:,} Deployments", small, "checkov", measure(root / str(count), command)


def bench_quotas(root: Path, options: argparse.Namespace) -> Iterator[Row]:
    count = round(2000 * options.scale)
    one, many = (
        measure_check(write_files(root / str(n), generate_quotas(n, count))) for n in (1, count)
    )
    yield f"{count:,} quotas and Deployments", many, "one quota", one


def bench_storage_quotas(root: Path, options: argparse.Namespace) -> Iterator[Row]:
    count = max(round(40 * options.scale), 1)
    small, large = (_measure_exceeded_class(root, number) for number in (count, 10 * count))
    yield f"`--since`, {10 * count:,} quotas of a storage class", large, f"{count:,} quotas", small


def _measure_exceeded_class(root: Path, count: int) -> Measurement:
    """Measure the check of a change that exceeds one of the quotas."""
    directory = write_files(root / str(count), generate_storage_quotas(count, 1))
    commit_files(directory)
    write_files(directory, generate_storage_quotas(count, 3))
    return measure_check(directory, "--since=HEAD", "--no-cache")


def bench_quota_views(root: Path, options: argparse.Namespace) -> Iterator[Row]:
    count = round(200 * options.scale)
    small = _measure_quota_views(root, count, count)
    for quotas, pods in ((10 * count, count), (count, 10 * count)):
        for command, large in _measure_quota_views(root, quotas, pods).items():
            name = f"{command}, {quotas:,} quotas, {pods:,} Deployments"
            yield name, large, f"{count:,} of each", small[command]


def _measure_quota_views(root: Path, quotas: int, pods: int) -> dict[str, Measurement]:
    """Measure `explain` for one quota, and `diff` for a new Deployment, which moves all quotas."""
    directory = write_files(root / f"{quotas}-{pods}", generate_quotas(quotas, pods))
    commit_files(directory)
    write_files(directory, generate_quotas(quotas, pods + 1))
    program = [sys.executable, "-m", "qoslint"]
    return {
        command: measure(directory, [*program, *command.split(), "--no-cache"])
        for command in ("explain quota-0", "diff")
    }


def bench_nodes(root: Path, options: argparse.Namespace) -> Iterator[Row]:
    profiles, workloads = max(round(10 * options.scale), 1), round(200 * options.scale)
    small = _measure_node_views(root, profiles, workloads)
    for sizes in ((10 * profiles, workloads), (profiles, 10 * workloads)):
        for command, large in _measure_node_views(root, *sizes).items():
            name = "{}, {:,} node profiles, {:,} Deployments".format(command, *sizes)
            yield name, large, f"{profiles:,} and {workloads:,}", small[command]


def _measure_node_views(root: Path, profiles: int, workloads: int) -> dict[str, Measurement]:
    """Measure each command that adds up the nodes. The change adds three Deployments."""
    directory = write_files(root / f"{profiles}-{workloads}", generate_pools(profiles, workloads))
    commit_files(directory)
    write_files(directory, generate_pools(profiles, workloads + 3))
    program = [sys.executable, "-m", "qoslint"]
    return {
        command: measure(directory, [*program, *command.split(), "--no-cache"])
        for command in ("check", "check --since HEAD", "explain nodes", "diff")
    }


def bench_clusters(root: Path, options: argparse.Namespace) -> Iterator[Row]:
    count = round(200 * options.scale)
    layouts = {
        "without Flux": ("sites", False),
        "that list their Flux entry points": ("clusters", True),
        "that list what Flux deploys": ("sites", True),
    }
    for label, (listed, has_flux) in layouts.items():
        runs = []
        for size in (count, 10 * count):
            files = generate_clusters(size, listed, has_flux=has_flux)
            runs.append(measure_check(write_files(root / f"{label} {size}", files)))
        yield f"{10 * count:,} clusters {label}", runs[1], f"{count:,} clusters", runs[0]


def bench_charts(root: Path, options: argparse.Namespace) -> Iterator[Row]:
    count = round(100 * options.scale)
    charts = write_files(root / "charts", generate_charts(count))
    yield f"{count} charts, cold", measure_check(charts), "helm alone", measure_renderers(charts)


def bench_fleet(root: Path, options: argparse.Namespace) -> Iterator[Row]:
    count = round(100 * options.scale)
    fleet = write_files(root / "fleet", generate_fleet(10 * count, count))
    commit_files(fleet)
    cold, renderers = measure_check(fleet), measure_renderers(fleet)
    yield (
        f"Fleet of {10 * count:,} overlays and {count} charts, cold",
        cold,
        "renderers alone",
        renderers,
    )
    yield "Fleet, warm", measure_check(fleet), "cold", cold
    file = fleet / "overlays/0/kustomization.yaml"
    file.write_text(file.read_text("utf-8").replace("200m", "300m"), "utf-8")
    yield (
        "Fleet, `--since` with one changed file",
        measure_check(fleet, "--since=HEAD"),
        "cold",
        cold,
    )


def bench_corpus(root: Path, options: argparse.Namespace) -> Iterator[Row]:
    if not options.corpus:
        return
    for source in sorted(options.corpus.iterdir()):
        copy = shutil.copytree(source, root / source.name, symlinks=True)
        cold = measure_check(copy)
        yield f"{source.name}, warm", measure_check(copy), "cold", cold


SUITES = {
    "quotas": bench_quotas,
    "storage-quotas": bench_storage_quotas,
    "quota-views": bench_quota_views,
    "nodes": bench_nodes,
    "clusters": bench_clusters,
    "charts": bench_charts,
    "fleet": bench_fleet,
    "corpus": bench_corpus,
    # Last, because generating its input raises this process's peak memory, which children inherit.
    "plain": bench_plain,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=SUITES, default=SUITES, help="suites to run")
    parser.add_argument("--scale", type=float, default=1, help="factor for the input sizes")
    parser.add_argument("--corpus", type=Path, help="directory of real repositories")
    parser.add_argument("--checkov", action="store_true", help="compare with checkov (slow)")
    options = parser.parse_args()
    print("| Input | qoslint | Compared with | Ratio |\n| --- | --- | --- | --- |")
    for suite in (name for name in SUITES if name in options.only):
        with tempfile.TemporaryDirectory() as root:
            for name, run, reference_name, reference in SUITES[suite](Path(root), options):
                ratio = run.seconds / reference.seconds
                print(
                    f"| {name} | {run} | {reference_name}: {reference} | {ratio:.3g} |", flush=True
                )


if __name__ == "__main__":
    main()
