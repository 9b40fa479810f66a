"""Random samples of findings to review.

`python bench/precision.py --seed 1 DIRECTORY` checks each repository in DIRECTORY with the default
rules and prints 100 findings with context. `docs/verification.md` has the results.
"""

from __future__ import annotations

import argparse
import random
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.core.findings import Finding
from qoslint.project.api import Project
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.request import Request
from qoslint.project.selection.types import Selection

_CONTEXT_LINES = 6


def list_repositories(parent: Path) -> list[Path]:
    """Return the subdirectories, sorted by name."""
    return sorted(path for path in parent.iterdir() if path.is_dir())


def check_repository(root: Path) -> Iterator[tuple[str, Finding, Mapping[str, str]]]:
    """Yield `(repository name, finding, file contents)` for each finding."""
    project = find_project([str(root)])
    result = Project(
        Request(load_config(project, load_builtin_plugins()), Selection(project.paths))
    ).check()
    report, texts = result.report, result.texts
    for finding in report.findings:
        yield root.name, finding, texts


def format_finding(number: int, repository: str, finding: Finding, texts: Mapping[str, str]) -> str:
    """Format a finding with its surrounding source lines."""
    location = finding.location
    line = location.span.start.line
    lines = texts[location.file].split("\n")
    first = max(0, line - 1 - _CONTEXT_LINES)
    context = (
        f"{'->' if index + 1 == line else '  '} {index + 1:5} {lines[index]}"
        for index in range(first, min(len(lines), line + _CONTEXT_LINES))
    )
    related = (f"   see {r.location.file}:{r.location.span.start.line} {r.message}"
               for r in finding.related)  # fmt: skip
    head = f"[{number}] {finding.rule} {finding.severity} {repository} {location.file}:{line}"
    return "\n".join((head, f"   {finding.message}", *related, *context, ""))


def main() -> None:
    """Print the sampled findings."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory")
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--count", type=int, default=100)
    arguments = parser.parse_args()
    findings = [
        item
        for root in list_repositories(Path(arguments.directory))
        for item in check_repository(root)
    ]
    count = min(arguments.count, len(findings))
    sample = random.Random(arguments.seed).sample(range(len(findings)), count)
    for number, index in enumerate(sorted(sample), start=1):
        print(format_finding(number, *findings[index]))


if __name__ == "__main__":
    main()
