"""Benchmark of `check --since` on a small change; exits with status 1 at 2 s or more.

Each repository in the given directory is committed and cloned, and three files are changed in the
clone. Reports median wall times with a warm cache, alternating with a full check.
"""

from __future__ import annotations

import argparse
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from run import CHECK, time_command

RUNS = 5
BUDGET = 2.0
_CHANGED_FILES = 3
_GIT_IDENTITY = {
    f"GIT_{role}_{field}": "bench@qoslint.example"
    for role in ("AUTHOR", "COMMITTER")
    for field in ("NAME", "EMAIL")
}


def create_clone(source: Path, directory: Path) -> None:
    """Commit `source` to a new repository and clone it to `directory`."""
    origin = directory.with_name("origin")
    shutil.copytree(source, origin, symlinks=True, ignore=shutil.ignore_patterns(".git"))
    environment = {**os.environ, **_GIT_IDENTITY, "GIT_CONFIG_GLOBAL": os.devnull}
    for command in (
        ("init", "-q"),
        ("add", "-A", "-f"),
        ("commit", "-q", "-m", "all"),
        ("clone", "-q", "--no-local", ".", str(directory)),
    ):
        subprocess.run(["git", *command], cwd=origin, env=environment, check=True)


def modify_files(directory: Path) -> int:
    """Modify a deterministic sample of workload files and return their number."""
    files = sorted(_find_workload_files(directory))
    chosen = random.Random(6).sample(files, min(_CHANGED_FILES, len(files)))
    for file in chosen:
        text = file.read_text("utf-8")
        changed = text.replace("Mi", "8Mi", 1) if "Mi" in text else text.replace(":", ": ", 1)
        file.write_text(changed, "utf-8")
    return len(chosen)


def _find_workload_files(directory: Path) -> Iterator[Path]:
    for file in directory.rglob("*.y*ml"):
        if file.is_file() and not file.is_symlink() and ".git" not in file.parts:
            text = file.read_bytes().decode("utf-8", "replace")
            if "\ufffd" not in text and ("memory:" in text or "image:" in text):
                yield file


def main() -> int:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="what holds the repositories")
    parser.add_argument("--runs", type=int, default=RUNS, help="measured runs of each kind")
    arguments = parser.parse_args()
    print("| repository | changed | since | all | |\n|---|---:|---:|---:|---|")
    missed = 0
    for source in sorted(item for item in arguments.folder.iterdir() if item.is_dir()):
        with tempfile.TemporaryDirectory() as name:
            directory, cache_dir = Path(name, source.name), Path(name, "kept")
            create_clone(source, directory)
            changed = modify_files(directory)
            full_check = (*CHECK, "--cache-dir", str(cache_dir))
            commands = ((*full_check, "--since", "HEAD"), full_check)
            for command in commands:
                time_command(command, directory)
            rounds = [
                [time_command(item, directory) for item in commands] for _ in range(arguments.runs)
            ]
        since, full = map(statistics.median, zip(*rounds, strict=True))
        cells = (source.name, str(changed), f"{since * 1000:.0f} ms", f"{full * 1000:.0f} ms")
        passed = since < BUDGET
        missed += not passed
        print(f"| {' | '.join(cells)} | {'kept' if passed else '**missed**'} |", flush=True)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
