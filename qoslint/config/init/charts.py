"""Detection of the environments of standalone charts from values file names."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from qoslint.config.annotated_yaml import AnnotatedLine, comment_out, is_yaml_safe
from qoslint.config.init.scan import RepositoryScan
from qoslint.render.discovery.layout import CHART_FILE
from qoslint.render.discovery.result import Discovery
from qoslint.source.edit.splices import format_scalar

_ENVIRONMENT_WORDS = re.compile(
    r"acc|acceptance|alpha|beta|canary|demo|dev|develop|development|int|integration|live|perf|"
    r"performance|pre|preprod|preproduction|preview|prd|prod|production|qa|sandbox|stage|staging|"
    r"stg|test|testing|tst|uat"
)
_PARTIAL_VALUES_WORDS = re.compile(r"enc|encrypted|images?|schema|secrets?|sops|tags?")
"""Words that mark a file as holding only part of an environment's values."""
_VALUES_LAYOUTS = (
    re.compile(r"()values[-._]([^/]+)\.ya?ml"),
    re.compile(r"()([^/]+)[-._]values\.ya?ml"),
    re.compile(r"((?:env|envs|environments|values)/)(?:values[-._])?([^/]+)\.ya?ml"),
    re.compile(r"((?:(?:env|envs|environments|values)/)?)([^/]+)/values\.ya?ml"),
)
"""Conventional values file paths within a chart; group 2 is the environment name."""
_MIN_ENVIRONMENTS = 2
"""A single values file may be just an example."""


class ProposedChart(NamedTuple):
    """A chart and its detected environments."""

    directory: str
    files: Mapping[str, str]
    """The values file of each environment, relative to the chart."""
    pattern: str
    """A glob that matches exactly these files; empty if there is none."""
    failure_reason: str = ""
    """A clause that names an environment that fails to render; empty if none does."""

    @property
    def enabled(self) -> bool:
        """Whether the entry is certain enough to be written uncommented."""
        return len(self.files) >= _MIN_ENVIRONMENTS and not self.failure_reason


def detect_chart_environments(scan: RepositoryScan) -> Iterator[ProposedChart]:
    """Yield the standalone charts with per-environment values, sorted by directory."""
    for directory in sorted(set(_find_standalone_charts(scan))):
        prefix = f"{directory}/" if directory else ""
        chart_files = [path[len(prefix) :] for path in scan.files if path.startswith(prefix)]
        for layout in _VALUES_LAYOUTS:
            matches = [match for path in chart_files if (match := layout.fullmatch(path))]
            values_files = {match[2]: match[0] for match in matches if _is_environment(match[2])}
            if values_files and is_yaml_safe(directory, *values_files, *values_files.values()):
                yield ProposedChart(
                    directory,
                    dict(sorted(values_files.items())),
                    _infer_values_pattern(values_files, chart_files),
                )
                break


def build_chart_lines(proposed: Iterable[ProposedChart]) -> Iterator[AnnotatedLine]:
    """Yield the `charts` section, with uncertain entries commented out."""
    charts = list(proposed)
    if not charts:
        return
    header = AnnotatedLine(
        "charts:", "nothing here deploys these charts, whose values tell what for"
    )
    if any(chart.enabled for chart in charts):
        yield header
        for chart in charts:
            yield from (
                _build_chart_entry(chart)
                if chart.enabled
                else comment_out(_build_chart_entry(chart))
            )
    else:
        yield from comment_out(
            [header, *(line for chart in charts for line in _build_chart_entry(chart))]
        )


def mark_render_failures(
    proposed: Iterable[ProposedChart], discovery: Discovery
) -> Iterator[ProposedChart]:
    """Yield the charts, marking those with an environment that failed in `discovery`."""
    failing = {chart.name for chart in discovery.unrendered}
    for chart in proposed:
        names = (name for name in chart.files if f"{chart.directory or '.'} ({name})" in failing)
        failed = next(names, "")
        reason = f"; but with those for {failed} it does not render here" if failed else ""
        yield chart._replace(failure_reason=chart.failure_reason or reason)


def _build_chart_entry(chart: ProposedChart) -> Iterator[AnnotatedLine]:
    names = ", ".join(posixpath.join(chart.directory, file) for file in chart.files.values())
    path = format_scalar(chart.directory or ".")
    reason = f"{names}: values for {' and '.join(chart.files)}{chart.failure_reason}"
    if len(chart.files) < _MIN_ENVIRONMENTS:
        reason += "; if nothing but that is deployed, say so"
    yield AnnotatedLine(f"  - path: {path}", reason)
    if chart.pattern:
        reason = "the * is the name of the environment"
        yield AnnotatedLine(f"    valuesPattern: {format_scalar(chart.pattern)}", reason)
        return
    yield AnnotatedLine("    environments:", "each is rendered and checked")
    for name, file in chart.files.items():
        reason = f"{posixpath.join(chart.directory, file)} is called so"
        yield AnnotatedLine(
            f"      {format_scalar(name)}: {{values: [{format_scalar(file)}]}}", reason
        )


def _find_standalone_charts(scan: RepositoryScan) -> Iterator[str]:
    """Yield the directories of charts that nothing deploys, rendered or not."""
    discovery = scan.discovery
    entry_files = (
        *(files[0] for files in discovery.rendered),
        *(target.files[-1] for target in discovery.unrendered),
    )
    for file in entry_files:
        if posixpath.basename(file) == CHART_FILE:
            yield posixpath.dirname(file)


def _is_environment(name: str) -> bool:
    words = re.split(r"[-._]", name.lower())
    return any(map(_ENVIRONMENT_WORDS.fullmatch, words)) and not any(
        map(_PARTIAL_VALUES_WORDS.fullmatch, words)
    )


def _infer_values_pattern(values_files: Mapping[str, str], chart_files: Iterable[str]) -> str:
    patterns = {_insert_wildcard(file, name) for name, file in values_files.items()}
    if len(patterns) != 1:
        return ""
    (pattern,) = patterns
    before, _, after = pattern.partition("*")
    matcher = re.compile(f"{re.escape(before)}[^/]+{re.escape(after)}")
    matched = {path for path in chart_files if matcher.fullmatch(path)}
    return pattern if matched == {*values_files.values()} and before + after else ""


def _insert_wildcard(file: str, name: str) -> str:
    prefix, _, suffix = file.rpartition(name)
    return f"{prefix}*{suffix}"
