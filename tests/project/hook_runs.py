"""Runs of the hook with its default output, which is the only one that can load less for images."""

from contextlib import ExitStack
from typing import NamedTuple
from unittest import mock

from click.testing import CliRunner

from qoslint.cli.commands import check
from qoslint.cli.main import cli
from qoslint.project.run_spec import RunSpec
from qoslint.source.files.paths import PathSet


class HookRun(NamedTuple):
    status: int
    findings: list
    gaps: list
    text: str
    is_image_update: bool

    @property
    def verdict(self):
        """All but the counts of the selection."""
        return self.status, self.findings, self.gaps

    @property
    def rules(self):
        return [finding[0] for finding in self.findings]


def run_hook(*arguments, loads_everything=False):
    runs, run_check = [], check.run_check

    def record(*args):
        runs.append(run_check(*args))
        return runs[-1]

    with ExitStack() as stack:
        stack.enter_context(mock.patch.object(check, "run_check", record))
        if loads_everything:
            wanted = "qoslint.project.load._list_wanted_paths"
            stack.enter_context(mock.patch(wanted, return_value=PathSet.from_paths(["."])))
            stack.enter_context(mock.patch.object(RunSpec, "reads_less_for_images", False))
        runner = CliRunner(env={"GIT_INDEX_FILE": ".git/index"})
        options = ("check", "--staged", *arguments)
        result = runner.invoke(cli, options, standalone_mode=False, catch_exceptions=False)
    [run] = runs
    if run is None:
        return HookRun(0, [], [], "", is_image_update=False)
    report = run.result.report
    return HookRun(
        result.return_value or 0,
        [(item.rule, item.severity, item.location, item.message) for item in report.findings],
        [gap.identity for gap in report.coverage.gaps],
        result.stdout,
        run.change.compared.head.run_spec.is_image_update,
    )
