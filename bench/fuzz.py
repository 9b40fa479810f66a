"""Check mutated copies of repositories, and report every traceback and hang."""

import argparse
import faulthandler
import json
import os
import random
import re
import shutil
import sys
import tempfile
import textwrap
import threading
from contextlib import chdir, redirect_stderr, redirect_stdout
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path

from run import commit_files

from qoslint.cli.main import run_command

ROOT = Path(__file__).parents[1]
SOURCES = ROOT / "bench" / "sources"
EXAMPLES = [
    *(ROOT / "examples" / name for name in ("gitops", "pressure", "right-sizing", "shop")),
    *(ROOT / "bench" / name for name in ("deployers", "templates", "tools")),
    SOURCES,
]
TIMEOUT_SECONDS = 120
COMMANDS = [
    *(f"check -o {name}" for name in ("text", "json", "sarif")),
    *("check --since HEAD", "check --fix --dry-run", "diff", "pods -o wide", "facts", "clusters"),
    *("rank --node m6i.large", "report -o ../report.html"),
    *("check --fix --unsafe-fixes --dry-run", "check {file}"),
]
# An unexpected exception in a command, or in one rule.
FAILURE = re.compile(r"(Traceback \(most|QOS\d+ on [^\n]*: \w+(Error|Iteration):).*", re.DOTALL)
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


def nest_aliases() -> str:
    """Return a mapping with strings inside strings, each of which aliases repeat 64 times."""
    text = "limits: {memory: '${X}'}\n"
    for _ in range(4):
        copies = f"t: &t [{'*s, ' * 8}]\nu: [{'*t, ' * 8}]\n"
        text = f"s: &s\n  patch: |\n{textwrap.indent(text, '    ')}{copies}"
    return text


def mutate(text: str, rng: random.Random) -> str:
    """Replace a value or a block, add aliased strings, or shorten, delete or move a line."""
    lines = text.splitlines() or [""]
    index = rng.randrange(len(lines))
    line = lines.pop(index)
    parts = line.split(":")
    if rng.random() < 0.05:
        indent = " " * (len(line) - len(line.lstrip()))
        lines[index:index] = [*textwrap.indent(nest_aliases(), indent).splitlines(), line]
    elif " = " in line and rng.random() < 0.8:  # Terraform
        lines.insert(index, f"{line.partition(' = ')[0]} = {rng.choice(VALUES)}")
    elif len(parts) > 1 and rng.random() < 0.8:
        indent = " " * (len(line) - len(line.lstrip(" -")) + 1)
        while index < len(lines) and lines[index].startswith(indent):
            del lines[index]
        key = ":".join(parts[: rng.randrange(1, len(parts))])
        closing = "]" * (key.count("[") - key.count("]"))
        lines.insert(
            index, f"{key}: {rng.choice(VALUES)}{'}' * (key.count('{') - key.count('}'))}{closing}"
        )
    elif rng.random() < 0.3:  # Keep a list item without its first key, or cut a call short.
        lines.insert(index, line[: line.find("-") + 1 or rng.randint(0, len(line))])
    elif rng.random() < 0.5:
        lines.insert(rng.randint(0, len(lines)), line)
    return "\n".join(lines) + "\n"


def copy_repository(source: Path, destination: Path) -> list[Path]:
    """Commit a copy of `source` to a new Git repository, and return its files."""
    ignore = shutil.ignore_patterns(".git")
    shutil.copytree(source, destination, ignore=ignore, copy_function=shutil.copyfile)
    files = sorted(path for path in destination.rglob("*") if path.is_file())
    commit_files(destination)
    return files


def copy_with_fetched_charts(destination: Path) -> list[Path]:
    """Copy `SOURCES`, fetch its remote charts from a local server, and return its files."""
    with tempfile.TemporaryDirectory() as served, tempfile.TemporaryDirectory() as source:
        shutil.copytree(SOURCES, source, dirs_exist_ok=True)
        entries = {}
        for name in ("instance", "web"):
            shutil.make_archive(f"{served}/{name}", "gztar", SOURCES / "charts", name)
            shutil.rmtree(f"{source}/charts/{name}")
            entries[name] = [{"version": "1.0.0", "urls": [f"{name}.tar.gz"]}]
        Path(served, "index.yaml").write_text(json.dumps({"apiVersion": "v1", "entries": entries}))
        server = HTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=served))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        mirrors = {"https://charts.example": f"http://127.0.0.1:{server.server_port}"}
        Path(source, ".qoslint.yaml").write_text(json.dumps({"fetch": {"mirrors": mirrors}}))
        files = copy_repository(Path(source), destination)
        with chdir(destination):
            if run_command(["fetch"]):
                sys.exit("cannot fetch the charts")
        server.shutdown()
        server.server_close()
    return files


def check_mutation(file: Path, rng: random.Random) -> str:
    """Run a random command with `file` mutated. Return the failure, or "" if there is none."""
    original, command = file.read_bytes(), rng.choice(COMMANDS)
    file.write_text(mutate(original.decode(errors="replace"), rng), "utf-8")
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as output:
        with redirect_stdout(output), redirect_stderr(output):
            run_command([word.format(file=file) for word in command.split()])
        output.seek(0)
        failure = FAILURE.search(output.read())
    file.write_bytes(original)
    return f"{file.name}, {command}:\n{failure[0]}" if failure else ""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("repositories", nargs="*", type=Path, default=EXAMPLES)
    parser.add_argument("--seed", type=int, default=0, help="seed of the first mutation")
    parser.add_argument("--count", type=int, default=5000)
    options = parser.parse_args()
    failed = 0
    with tempfile.TemporaryDirectory() as root:
        os.environ["QOSLINT_CACHE_DIR"] = f"{root}/cache"
        copies = {Path(root, str(n)): source for n, source in enumerate(options.repositories)}
        files = {copy: copy_repository(source, copy) for copy, source in copies.items()}
        if SOURCES in map(Path.resolve, options.repositories):
            fetched = Path(root, "fetched")
            copies[fetched], files[fetched] = SOURCES, copy_with_fetched_charts(fetched)
        for seed in range(options.seed, options.seed + options.count):
            faulthandler.dump_traceback_later(TIMEOUT_SECONDS, exit=True)
            rng = random.Random(seed)
            copy = rng.choice(list(copies))
            with chdir(copy):
                failure = check_mutation(rng.choice(files[copy]), rng)
            if failure:
                failed += 1
                print(f"seed {seed}, {copies[copy]}, {failure}", flush=True)
    print(f"{options.count} mutations, {failed} failures")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
