"""Check random directories of real repositories, and report what differs from the full run."""

import argparse
import json
import random
import subprocess
import sys
import tempfile
from pathlib import Path


def check(repository: Path, *arguments: str) -> dict:
    # The severity of a render failure depends on whether its target is named.
    options = ["-o", "json", "--allow-empty", "--ignore=QOS901,QOS902", *arguments]
    command = [sys.executable, "-m", "qoslint", "check", *options]
    return json.loads(subprocess.run(command, cwd=repository, stdout=subprocess.PIPE).stdout)


def list_findings(report: dict, directory: str = "") -> set[tuple[str, str, str]]:
    """Return the findings. Those in `directory` are listed for their first object only."""
    return {
        (item["rule"], item["severity"], label)
        for item in report["findings"]
        if item["at"]["file"].startswith(directory)
        for label in item["objects"][: 1 if directory else None]
    }


def compare(repository: Path, count: int, cache: str) -> None:
    whole = check(repository, cache)
    files = (path for path in repository.rglob("*.yaml") if b"memory:" in path.read_bytes())
    directories = sorted({str(path.parent.relative_to(repository)) for path in files})
    for directory in random.Random(0).sample(directories, min(count, len(directories))):
        warm = check(repository, cache, directory)
        differences = {
            # The directory still matters, because fetched sources are read from it.
            "cold": check(repository, cache, "--no-cache", directory) != warm,
            "pods": [pod["name"] for pod in warm["pods"] if pod not in whole["pods"]],
            "extra": list_findings(warm) - list_findings(whole),
            "missing": list_findings(whole, f"{directory}/") - list_findings(warm),
        }
        result = {name: value for name, value in differences.items() if value} or "same"
        print(f"{repository.name}/{directory}: {len(warm['pods'])} pods, {result}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("repositories", nargs="+", type=Path, help="Git work trees")
    parser.add_argument("--paths", type=int, default=3, help="directories per repository")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as cache:
        for repository in options.repositories:
            compare(repository, options.paths, f"--cache-dir={cache}")


if __name__ == "__main__":
    main()
