"""Check mutated copies of repositories, and report every traceback and hang."""

import argparse
import faulthandler
import random
import shutil
import sys
import tempfile
import traceback
from pathlib import Path

import qoslint

EXAMPLES = [
    Path(__file__).parents[1] / "examples" / name for name in ("gitops", "pressure", "shop")
]
TIMEOUT_SECONDS = 120
VALUES = [
    *(
        "",
        "null",
        "true",
        "0",
        "-1",
        "1.5",
        "1e400",
        "9" * 30,
        "8Ei",
        "[]",
        "{}",
        "[null]",
        "[[1]]",
    ),
    *("{a: [b]}", '""', '"\\0"', "*a", "[", "../..", "/", "a" * 300, "${X}", '"{{ . }}"', "\u202e"),
]


def mutate(text: str, rng: random.Random) -> str:
    """Replace a value or a block, or delete or move a line."""
    lines = text.splitlines() or [""]
    index = rng.randrange(len(lines))
    line = lines.pop(index)
    parts = line.split(":")
    if len(parts) > 1 and rng.random() < 0.8:
        indent = " " * (len(line) - len(line.lstrip(" -")) + 1)
        while index < len(lines) and lines[index].startswith(indent):
            del lines[index]
        key = ":".join(parts[: rng.randrange(1, len(parts))])
        closing = "]" * (key.count("[") - key.count("]"))
        lines.insert(
            index, f"{key}: {rng.choice(VALUES)}{'}' * (key.count('{') - key.count('}'))}{closing}"
        )
    elif rng.random() < 0.5:
        lines.insert(rng.randint(0, len(lines)), line)
    return "\n".join(lines) + "\n"


def check_mutation(source: Path, rng: random.Random, cache: str) -> str:
    """Return a description of the failure, or "" if qoslint handles the mutation."""
    with tempfile.TemporaryDirectory() as directory:
        copy = shutil.copytree(source, Path(directory, "repo"), copy_function=shutil.copyfile)
        file = rng.choice(sorted(path for path in copy.rglob("*") if path.is_file()))
        file.write_text(mutate(file.read_text("utf-8", "replace"), rng), "utf-8")
        try:
            project = qoslint.load(copy, cache_dir=cache)
            if failures := project.check().report.failed_checks:
                return "\n".join(failures)
            project.pods()
            project.rank()
        except qoslint.QoslintError:
            pass
        except Exception:
            return traceback.format_exc()
    return ""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("repositories", nargs="*", type=Path, default=EXAMPLES)
    parser.add_argument("--seed", type=int, default=0, help="seed of the first mutation")
    parser.add_argument("--count", type=int, default=5000)
    options = parser.parse_args()
    failed = 0
    with tempfile.TemporaryDirectory() as cache:
        for seed in range(options.seed, options.seed + options.count):
            faulthandler.dump_traceback_later(TIMEOUT_SECONDS, exit=True)
            rng = random.Random(seed)
            source = rng.choice(options.repositories)
            if failure := check_mutation(source, rng, cache):
                failed += 1
                print(f"seed {seed}, {source}:\n{failure}", flush=True)
    print(f"{options.count} mutations, {failed} failures")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
