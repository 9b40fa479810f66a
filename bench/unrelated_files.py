"""Time the warm Git hook with and without unrelated files, in a repository of ApplicationSets.

Each ApplicationSet deploys three directories. Half of the unrelated files are the YAML of another
program, and half are Markdown. A full check fills the cache of both repositories. Each round then
stages a memory request that is new to the cache.

Times are CPU seconds, including those of Git and the renderers.
"""

import argparse
import tempfile
from collections.abc import Callable
from itertools import count
from pathlib import Path

from generate import generate_application_sets, generate_unrelated_files
from hook import Result, run_git
from paired import PROGRAM, compare_runs, run_qoslint
from run import commit_files, write_files

EDITED_FILE = "teams/0/app-0/deployment.yaml"


def prepare_hook(program: list[str], tree: Path, files: dict[str, str]) -> Callable[[], Result]:
    """Create a repository, and return a function that stages an edit and runs the hook."""
    commit_files(write_files(tree, files))
    run_git(tree, "remote", "add", "origin", "https://git.example/fleet")
    cache, sizes = tree.with_suffix(".cache"), count(65)
    run_qoslint([*program, "check"], tree, cache)

    def run_hook() -> Result:
        edited = files[EDITED_FILE].replace("64Mi", f"{next(sizes)}Mi")
        write_files(tree, {EDITED_FILE: edited})
        run_git(tree, "add", EDITED_FILE)
        return run_qoslint([*program, "check", "--staged", "--fetch", "--quiet"], tree, cache)

    return run_hook


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--sets", type=int, default=30, help="the number of ApplicationSets")
    parser.add_argument("--files", type=int, default=10_000, help="the number of unrelated files")
    parser.add_argument("--program", help="the qoslint executable to time (default: this one)")
    parser.add_argument("--rounds", type=int, default=9)
    options = parser.parse_args()
    program = [options.program] if options.program else PROGRAM
    files = generate_application_sets(options.sets)
    all_files = files | generate_unrelated_files(options.files)
    with tempfile.TemporaryDirectory() as directory:
        large = prepare_hook(program, Path(directory, "large"), all_files)
        small = prepare_hook(program, Path(directory, "small"), files)
        print(f"{options.files:,} unrelated files:", compare_runs(large, small, options.rounds))


if __name__ == "__main__":
    main()
