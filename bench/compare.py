"""Print a Markdown table of runs paired with another version of qoslint."""

import argparse
import shutil
import sys
import tempfile
from pathlib import Path

from generate import generate_plain_files
from run import measure, write_files


def compare(name: str, directory: Path, options: argparse.Namespace, *arguments: str) -> None:
    """Print the fastest of several alternating runs, which excludes any cold one."""
    programs = {"this": [sys.executable, "-m", "qoslint"], "other": [options.other]}
    runs = {label: [] for label in programs}
    for _ in range(options.runs):
        for label, program in programs.items():
            cache = f"--cache-dir={options.cache / label}"
            command = [*program, "check", "--fail-on=never", cache, *arguments]
            runs[label].append(measure(directory, command))
    this, other = min(runs["this"]), min(runs["other"])
    print(f"| {name} | {this} | {other} | {other.seconds / this.seconds:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("other", help="the qoslint executable to compare with")
    parser.add_argument("repository", type=Path, help="a clean Git work tree")
    parser.add_argument("path", help="one component of it")
    parser.add_argument("file", help="a manifest in it, to check on its own")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--deployments", type=int, default=10_000, help="the size of the last row")
    parser.add_argument("--cache", type=Path, help="a directory in which to keep both caches")
    options = parser.parse_args()
    print("| Input | This version | Other version | Speed-up |\n| --- | --- | --- | --- |")
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        options.cache = options.cache or root / "cache"
        copy = shutil.copytree(options.repository, root / "repository", symlinks=True)
        compare("Everything, warm", copy, options)
        compare("One component, warm", copy, options, options.path)
        file = copy / options.file
        single = write_files(root / "single", {"a.yaml": file.read_text("utf-8")})
        compare("One plain file", single, options, "a.yaml")
        many = write_files(root / "many", generate_plain_files(options.deployments))
        compare(f"{options.deployments:,} Deployments", many, options)


if __name__ == "__main__":
    main()
