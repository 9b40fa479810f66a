"""Options of `qoslint check`: validation, config overrides and output destinations."""

from __future__ import annotations

from collections.abc import Iterator
from enum import Enum
from typing import NamedTuple

from qoslint.cli.options import Output
from qoslint.config.baseline_file import read_baseline
from qoslint.config.loader import Config
from qoslint.core.errors import UsageError
from qoslint.core.findings import Report
from qoslint.render.options import RendererMode


class ReportScope(Enum):
    """The subset of findings in a report. Values are the options that request it."""

    DEFAULT = "--output"
    ALL = "--output-all"
    CHANGES = "--output-changes"


class OutputSpec(NamedTuple):
    """One report to write. The file `-` is stdout."""

    scope: ReportScope
    format_name: str
    file: str


def _parse_outputs(scope: ReportScope, values: tuple[str, ...]) -> Iterator[OutputSpec]:
    for value in values:
        format_name, _, file = value.partition(":")
        if not file:
            raise UsageError(f"{scope.value} {value!r} is not FORMAT:FILE")
        yield OutputSpec(scope, format_name, file)


def select_report(report: Report, full_report: Report, scope: ReportScope) -> Report:
    """Return the report for `scope`. The two inputs differ only when a change is checked."""
    match scope:
        case ReportScope.DEFAULT:
            return report
        case ReportScope.ALL:
            return full_report
    codes = {rule.code for rule in full_report.rules}  # excludes rules that compare revisions
    return report._replace(
        findings=tuple(item for item in report.findings if item.rule not in codes),
        rules=tuple(item for item in report.rules if item.code not in codes),
    )


_STDIN = "-"


class CheckOptions(NamedTuple):
    """The parsed command line. Field names match the click parameters."""

    paths: tuple[str, ...]
    config: str | None
    renderer: RendererMode | None
    output: Output
    outputs: tuple[str, ...]
    outputs_all: tuple[str, ...]
    outputs_changes: tuple[str, ...]
    sarif_category: str
    fail_on: str
    require_complete: bool
    fixing: bool
    dry_run: bool
    since: str | None
    settings_from: str | None
    exit_zero: bool
    stdin_filename: str | None
    show_settings: bool
    staged: bool
    context: tuple[str, ...]
    allow_empty: bool
    preset: str | None
    select: tuple[str, ...]
    extend: tuple[str, ...]
    ignore: tuple[str, ...]
    baseline: str | None
    write_baseline: str | None
    require_current_baseline: bool

    @property
    def is_change(self) -> bool:
        """Whether two revisions are compared (--staged or --since)."""
        return self.staged or self.since is not None

    def list_outputs(self) -> list[OutputSpec]:
        """Return the reports to write.

        Raises:
            UsageError: An output is not FORMAT:FILE.
        """
        outputs = [
            *_parse_outputs(ReportScope.DEFAULT, self.outputs),
            *_parse_outputs(ReportScope.ALL, self.outputs_all),
            *_parse_outputs(ReportScope.CHANGES, self.outputs_changes),
        ]
        if outputs:
            return outputs
        # With --dry-run, the diff replaces the default report.
        return [] if self.dry_run else [OutputSpec(ReportScope.DEFAULT, self.output.format, _STDIN)]

    def get_override_flags(self) -> dict[str, str]:
        """Map each config key overridden on the command line to its flag."""
        names = ("preset", "select", "extend", "ignore", "renderer")
        return {name: f"--{name}" for name in names if getattr(self, name)}

    def apply_to_config(self, config: Config) -> Config:
        """Return `config` with the rule selection and baseline options applied."""

        selection = config.selection
        merged = selection._replace(
            preset=self.preset or selection.preset,
            select=_split_rule_codes(self.select) or selection.select,
            extend=(*selection.extend, *_split_rule_codes(self.extend)),
            ignore=(*selection.ignore, *_split_rule_codes(self.ignore)),
            baseline=read_baseline(self.baseline) if self.baseline else selection.baseline,
        )
        return config._replace(selection=merged)


def find_option_conflicts(options: CheckOptions) -> Iterator[str]:
    """Yield an error message for each invalid combination of options."""
    is_piped = _STDIN in options.paths
    if options.dry_run and not options.fixing:
        yield "--dry-run says what --fix would do; give both"
    if options.dry_run and options.write_baseline:
        yield "--dry-run writes nothing; leave out --write-baseline"
    if options.require_current_baseline and not options.baseline:
        yield "--require-current-baseline is about a --baseline; give both"
    if options.stdin_filename and options.paths != (_STDIN,):
        yield "--stdin-filename names the file that standard input is: give - alone"
    if options.fixing and is_piped:
        yield "--fix changes files; standard input cannot be changed"
    if options.staged and options.since is not None:
        yield "--staged and --since name two changes; give one"
    if options.is_change and (options.fixing or options.write_baseline or is_piped):
        option = "--staged" if options.staged else "--since"
        yield f"{option} compares revisions: no --fix, --write-baseline or '-'"
    if options.is_change and options.context:
        yield "--context is for what there is now: a change is seen with all that is beside it"
    if options.settings_from is not None and not options.is_change:
        yield "--settings-from says what judges a change; give --since too"


def _split_rule_codes(values: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(code.upper() for value in values for code in value.replace(",", " ").split())
