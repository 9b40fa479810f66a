"""Find conditions that no test depends on.

A mutant makes one condition always true or always false. In `if a and b`, making `b` true drops it.
The script instruments a copy of the committed tree with a random sample of mutants, and runs the
tests once to learn which of them each mutant would affect. It then runs those tests with the
mutant, the fastest first. A mutant survives if none fails.

mutmut and Cosmic Ray cannot drop one operand of `and` or `or`, which is where untested cases hide.
"""

from __future__ import annotations

import argparse
import ast
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import accumulate
from pathlib import Path
from typing import NamedTuple

import pytest

ROOT = Path(__file__).resolve().parent.parent
PACKAGES = ("discovery", "gitops", "project", "gate", "rendering", "checks")
FIRST_TESTS = 20
"""Most mutants fail one of their first tests, so these run before other files are collected."""

SWITCH = """
import os

ACTIVE = os.environ.get("QOSLINT_MUTANT")
seen = set()


def evaluate(number, forced, value):
    if bool(value) == forced:
        return value
    if ACTIVE == number:
        return forced
    test = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" ")[0]
    if ACTIVE is None and (number, test) not in seen:
        seen.add((number, test))
        with open(__file__ + ".affected", "a") as log:
            log.write(f"{number} {test}\\n")
    return value
"""


class Mutant(NamedTuple):
    """A condition, and the value that replaces it."""

    path: Path
    node: ast.expr
    forced: bool

    def __str__(self) -> str:
        """Return `file:line: condition -> value`."""
        return f"{self.path}:{self.node.lineno}: {ast.unparse(self.node)} -> {self.forced}"


def iter_conditions(module: ast.Module) -> Iterator[ast.expr]:
    """Yield the tests of branches and filters, and the values of predicates."""
    for node in ast.walk(module):
        match node:
            case ast.If(test=ast.Name(id="TYPE_CHECKING")) | ast.While(test=ast.Constant()):
                pass
            case ast.If() | ast.IfExp() | ast.While():
                yield node.test
            case ast.comprehension():
                yield from node.ifs
            case ast.Assign(targets=[ast.Name(id=name)], value=ast.BoolOp()):
                if name.startswith(("is_", "has_")):
                    yield node.value
            case ast.FunctionDef(returns=ast.Name(id="bool")):
                for item in ast.walk(node):
                    if isinstance(item, ast.Return) and isinstance(item.value, ast.BoolOp):
                        yield item.value


def iter_mutants(path: Path, node: ast.expr, values: Sequence[bool]) -> Iterator[Mutant]:
    """Yield a mutant that drops each operand, or else one for each of `values`."""
    match node:
        case ast.BoolOp():
            for operand in node.values:
                yield from iter_mutants(path, operand, [isinstance(node.op, ast.And)])
        case ast.UnaryOp(op=ast.Not(), operand=ast.BoolOp()):
            yield from iter_mutants(path, node.operand, values)
        case _:
            yield from (Mutant(path, node, value) for value in values)


def list_mutants(tree: Path, paths: Sequence[str]) -> list[Mutant]:
    """Return all mutants of the modules under `paths`."""
    mutants = []
    for file in sorted((tree / "qoslint").rglob("*.py")):
        path = file.relative_to(tree)
        if any(path.is_relative_to(item) for item in paths):
            for condition in iter_conditions(ast.parse(file.read_bytes())):
                mutants += iter_mutants(path, condition, [True, False])
    return mutants


def instrument(tree: Path, mutants: Sequence[Mutant]) -> None:
    """Pass the value of each mutant's condition through the switch."""
    insertions = defaultdict(list)
    for number, (path, node, forced) in enumerate(mutants):
        call = f"__import__('qoslint.switch').switch.evaluate('{number}', {forced}, ("
        end = (node.end_lineno or 0, node.end_col_offset or 0)
        # Of the conditions that start at one place, the longest must be opened first.
        insertions[path].append((node.lineno, node.col_offset, (-end[0], -end[1]), call))
        insertions[path].append((*end, (0, 0), "))"))
    for path, items in insertions.items():
        lines = (tree / path).read_bytes().splitlines(keepends=True)
        for line, column, _, text in sorted(items, reverse=True):
            lines[line - 1] = lines[line - 1][:column] + text.encode() + lines[line - 1][column:]
        (tree / path).write_bytes(b"".join(lines))
    (tree / "qoslint/switch.py").write_text(SWITCH)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """As a pytest plugin, keep only the tests that are chosen for a mutant, in their order."""
    if file := os.environ.get("QOSLINT_MUTANT_TESTS"):
        by_id = {item.nodeid: item for item in items}
        items[:] = [by_id[test] for test in json.loads(Path(file).read_text()) if test in by_id]


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """As a pytest plugin, record the duration of each test that passes without a mutant."""
    if "QOSLINT_MUTANT" not in os.environ:
        seconds = {item.nodeid: item.duration for item in terminalreporter.stats.get("passed", ())}
        Path("durations.json").write_text(json.dumps(seconds))


def run_pytest(tree: Path, arguments: Sequence[str], timeout: float | None, **env: str) -> int:
    """Return the exit status of pytest in the copy. A timeout counts as a failed test."""
    command = [sys.executable, "-m", "pytest", "-q", "-p", "bench.mutate", "-m", "not corpus"]
    with subprocess.Popen(
        [*command, *arguments],
        cwd=tree,
        env=os.environ | env | {"PYTHONPATH": str(tree)},
        stdout=subprocess.DEVNULL if env else sys.stderr,
        start_new_session=True,
    ) as process:
        try:
            return process.wait(timeout)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            return 1


def find_affected_tests(tree: Path, arguments: Sequence[str]) -> dict[int, dict[str, float]]:
    """Run the tests, and return those that each mutant affects, with their seconds."""
    run_pytest(tree, arguments, None)
    seconds = json.loads((tree / "durations.json").read_text())
    affected: dict[int, dict[str, float]] = defaultdict(dict)
    for line in (tree / "qoslint/switch.py.affected").read_text().splitlines():
        number, _, test = line.partition(" ")
        if test in seconds:
            affected[int(number)][test] = seconds[test]
    return affected


def try_mutant(tree: Path, budget: float, number: int, tests: dict[str, float]) -> str:
    """Return "" if a test fails with the mutant, or else how many tests passed."""
    ordered = sorted(tests, key=tests.__getitem__)
    totals = accumulate(map(tests.__getitem__, ordered))
    chosen = [test for test, total in zip(ordered, totals, strict=True) if total <= budget]
    chosen = chosen or ordered[:1]
    for batch in filter(None, (chosen[:FIRST_TESTS], chosen[FIRST_TESTS:])):
        list_file = tree / f"tests-{number}.json"
        list_file.write_text(json.dumps(batch))
        files = dict.fromkeys(test.partition("::")[0] for test in batch)
        timeout = 120 + 5 * sum(map(tests.__getitem__, batch))
        env = {"QOSLINT_MUTANT": str(number), "QOSLINT_MUTANT_TESTS": str(list_file)}
        status = run_pytest(tree, ["-x", "-n0", *files], timeout, **env)
        if status == 1:
            return ""
        if status:
            return f"pytest exits with {status}"
    return f"{len(chosen)} of {len(tests)} affected tests ran"


def main() -> int:
    """Print the survivors, and return 1 if there are any."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=60, help="the number of mutants")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--path", action="append", help="a module or package to mutate")
    parser.add_argument("--budget", type=float, default=60, help="seconds of tests for a mutant")
    parser.add_argument("pytest_arguments", nargs="*", help="which tests to use, after --")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        tree = Path(directory, "tree")
        subprocess.run(["git", "clone", "--quiet", ROOT, tree], check=True)
        mutants = list_mutants(tree, options.path or [f"qoslint/{name}" for name in PACKAGES])
        sample = random.Random(options.seed).sample(mutants, min(options.count, len(mutants)))
        instrument(tree, sample)
        affected = find_affected_tests(tree, options.pytest_arguments)
        numbers = range(len(sample))
        survivors = 0
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            tests = [affected[number] for number in numbers]
            verdicts = pool.map(partial(try_mutant, tree, options.budget), numbers, tests)
            for mutant, verdict in zip(sample, verdicts, strict=True):
                if verdict:
                    survivors += 1
                    print(f"{mutant} ({verdict})", flush=True)
    print(f"{survivors} of {len(sample)} mutants survived, in a sample from {len(mutants)}")
    return int(survivors > 0)


if __name__ == "__main__":
    sys.exit(main())
