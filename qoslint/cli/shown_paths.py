"""The paths that a command prints outside Git, which can be opened from the current directory.

Results have paths relative to the project's root. In Git, every tool prints those. Outside Git, the
root of `qoslint check manifests/` is `manifests`, so `web.yaml` is shown as `manifests/web.yaml`.
"""

from __future__ import annotations

import posixpath
import shlex
from dataclasses import replace
from pathlib import Path
from typing import TypeVar, cast

from qoslint.api import Project
from qoslint.config.lookup import find_work_tree
from qoslint.config.paths import format_relative_path
from qoslint.core.results.findings import Finding, Location
from qoslint.core.results.gaps import Gap
from qoslint.project.check import CheckResult
from qoslint.source.files.worktree import STDIN

_Document = TypeVar("_Document")
_QUOTED_PATH_ARGUMENTS = ("file", "chart")


class ShownPaths:
    """The conversion of a project's results."""

    def __init__(self, project: Project) -> None:
        """Find the project's root as seen from the current directory."""
        self._project, self._root = project, project.config.root
        self._is_needed = not find_work_tree(self._root) and self._root != Path.cwd()

    def convert(self, path: str) -> str:
        """Return the path to print. A name that is no file or directory stays as it is."""
        if not self._is_needed or path in ("", STDIN) or not posixpath.lexists(self._root / path):
            return path
        return format_relative_path(str(self._root / path), Path.cwd())

    def convert_check(self, result: CheckResult) -> CheckResult:
        """Convert the locations of findings, notices and unchecked input."""
        if not self._is_needed:
            return result
        report, gaps = result.report, map(self._convert_gap, result.report.coverage.gaps)
        report = replace(
            report,
            findings=tuple(map(self._convert_finding, report.findings)),
            suppressed=tuple(
                replace(item, finding=self._convert_finding(item.finding))
                for item in report.suppressed
            ),
            notices=tuple(
                replace(item, file=item.file and self.convert(item.file)) for item in report.notices
            ),
            coverage=self._project.state.build_coverage(gaps),
        )
        return CheckResult(
            report, {self.convert(file): text for file, text in result.texts.items()}
        )

    def convert_document(self, document: _Document) -> _Document:
        """Convert each `file` of a JSON document."""
        if isinstance(document, list):
            return cast("_Document", [self.convert_document(item) for item in document])
        if not (self._is_needed and isinstance(document, dict)):
            return document
        converted = {key: self.convert_document(value) for key, value in document.items()}
        if isinstance(converted.get("file"), str):
            converted["file"] = self.convert(converted["file"])
        return cast("_Document", converted)

    def convert_location(self, location: Location) -> Location:
        """Convert the file of a location."""
        return replace(location, file=self.convert(location.file))

    def _convert_finding(self, finding: Finding) -> Finding:
        related = (
            replace(item, location=self.convert_location(item.location)) for item in finding.related
        )
        return replace(
            finding,
            location=self.convert_location(finding.location),
            related=tuple(related),
            fixes=tuple(replace(fix, file=self.convert(fix.file)) for fix in finding.fixes),
            gaps=frozenset((cause, self.convert(subject)) for cause, subject in finding.gaps),
        )

    def _convert_gap(self, gap: Gap) -> Gap:
        arguments = dict(gap.arguments)
        if "paths" in arguments:
            arguments["paths"] = self.convert(arguments["paths"])
        for name in _QUOTED_PATH_ARGUMENTS:
            words = shlex.split(arguments.get(name, ""))
            if len(words) == 1:
                arguments[name] = shlex.quote(self.convert(words[0]))
        return replace(
            gap,
            subject=self.convert(gap.subject),
            file=gap.file and self.convert(gap.file),
            arguments=arguments,
        )
