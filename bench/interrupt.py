"""Kill concurrent runs that share a cache, and verify the run that follows them.

Its result must equal an uncached one, and no process or temporary directory may remain. Needs
Linux, and helm and kustomize on PATH.
"""

import argparse
import os
import random
import subprocess
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path

from generate import generate_fleet, generate_manifests
from run import commit_files, write_files

CHECK = [sys.executable, "-m", "qoslint", "check", "--jobs=2", "--format=json", "--fail-on=never"]
COMMANDS = [CHECK, [*CHECK, "--since=HEAD"]]
CHILDREN = ["git", "helm", "kustomize", "worker"]
KILLS_PER_ROUND = 10


def list_processes(root: Path) -> list[tuple[int, str]]:
    """Return the parent's id and the name of each process whose TMPDIR is under `root`."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if f"TMPDIR={root}".encode() in (process / "environ").read_bytes():
                name, fields = (process / "stat").read_text().partition("(")[2].rsplit(")", 1)
                found.append((int(fields.split()[1]), "worker" if "python" in name else name))
    return found


def kill_run(root: Path, seed: int) -> str:
    """Kill a run shortly after it starts a random kind of child. Return the children it had."""
    rng = random.Random(seed)

    def list_children(pid: int) -> set[str]:
        return {name for parent, name in list_processes(root) if parent == pid}

    while True:  # A run finishes if it does not need that child.
        awaited = rng.choice(CHILDREN)
        with subprocess.Popen(rng.choice(COMMANDS), stdout=subprocess.DEVNULL) as process:
            while process.poll() is None and awaited not in list_children(process.pid):
                time.sleep(0.01)
            time.sleep(rng.choice((0.01, 0.01, 0.5)) * rng.random())
            children = list_children(process.pid)
            process.kill()
        if process.returncode < 0:
            return " and ".join(sorted(children)) or "no child"
        if process.returncode:
            sys.exit(f"a run that was not killed exited with {process.returncode}")


def create_repository(directory: Path) -> Path:
    """Commit charts, overlays and plain manifests, then change some of each."""
    files = generate_fleet(10, 10, clusters=2) | {"plain.yaml": generate_manifests(160)}
    commit_files(write_files(directory, files))
    return write_files(directory, {name: text.replace("0m", "9m") for name, text in files.items()})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kills", type=int, default=100, help="number of runs to kill")
    seeds = range(parser.parse_args().kills)
    kills: Counter[str] = Counter()
    with tempfile.TemporaryDirectory() as name, ThreadPoolExecutor(2) as pool:
        root = Path(name).resolve()
        os.chdir(create_repository(root / "repository"))
        (root / "tmp").mkdir()
        os.environ["TMPDIR"] = str(root / "tmp")
        expected = [subprocess.check_output([*command, "--no-cache"]) for command in COMMANDS]
        for start in seeds[::KILLS_PER_ROUND]:
            # Each round starts with an empty cache, because a warm run starts no renderer.
            os.environ["QOSLINT_CACHE_DIR"] = str(root / f"cache-{start}")
            kills.update(pool.map(partial(kill_run, root), seeds[start:][:KILLS_PER_ROUND]))
            if [*pool.map(subprocess.check_output, COMMANDS)] != expected:
                sys.exit(f"wrong result after {kills.total()} kills")
            if remaining := [*list_processes(root), *(root / "tmp").iterdir()]:
                sys.exit(f"remaining after {kills.total()} kills: {remaining}")
            print(f"{kills.total()} kills: correct results, nothing remains", flush=True)
    for children, count in kills.most_common():
        print(f"{count:4} killed with {children} running")


if __name__ == "__main__":
    main()
