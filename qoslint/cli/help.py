"""The class of all commands, which adds --debug and groups the options in --help."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import click

from qoslint.cli.debug import build_debug_option

_MAX_SHORT_HELP = 100
_SECTIONS = {
    "Filters": "--namespace --cluster --selector --qos",
    "Rules": "--preset --select --extend --ignore",
    "Fixes": "--fix --unsafe-fixes --downsize --headroom --dry-run",
    "Changes": "--since --staged --config-from --exact",
    "Baseline": "--baseline --write-baseline",
    "Exit status": "--fail-on --require-complete --require-current-baseline --allow-empty",
    "Input": "--path --config --node --kube-version --exclude --context "
    "--snapshot --isolated --stdin-filename",
    "Rendering": "--values --set --release-namespace --renderer --allow-exec "
    "--jobs --cache-dir --no-cache",
    "Remote sources": "--fetch --locked --mirror --allow-host",
    "Output": "--format --quiet --verbose --debug --color --statistics --output",
}
_EVERYDAY = {
    "--usage": "Measured usage, such as the output of `kubectl top`.",
    "--signal": "Eviction signal. Default: memory.available.",
    "--scenario": "Assumed usage, such as peak or requests.",
    "--what-if": "Show the effect of an edit, such as limits.cpu=2.",
    "--evicted": "Explain an eviction message.",
    "--from": "Generate profiles from `kubectl get nodes -o json`.",
    "--fetch": "Download remote sources and missing renderers.",
    "--cluster": "Only this cluster.",
    "--namespace": "Only this namespace.",
    "--node": "Node type, such as m6i.2xlarge.",
    "--values": "Values file for the chart at PATH.",
    "--format": "Output format.",
    "--output": "File to write.",
    "--verbose": "Also print details and assumptions.",
}
"""The short descriptions for -h. It lists no other option of `_SECTIONS`."""


class GroupedCommand(click.Command):
    """A command whose help lists its own options first, then the shared ones by topic."""

    def __init__(
        self,
        *arguments: Any,  # noqa: ANN401
        everyday_options: Mapping[str, str] | None = None,
        **keywords: Any,  # noqa: ANN401
    ) -> None:
        """Create a `click.Command` that also accepts --debug.

        `everyday_options` maps the long names of the options that -h lists to one-line
        descriptions. By default, -h lists the command's own options and the common shared ones.
        """
        super().__init__(*arguments, **keywords)
        self._everyday_options = everyday_options
        short_help = click.Option(
            ["-h"],
            is_flag=True,
            is_eager=True,
            expose_value=False,
            callback=self._print_short_help,
            help="Show only the everyday options and exit.",
        )
        self.params += (build_debug_option(), short_help)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write one section for each topic that has options."""
        records = self._collect_help_records(ctx)
        sections = {}
        for title, flags in _SECTIONS.items():
            sections[title] = [records.pop(flag) for flag in flags.split() if flag in records]
        for title, rows in {"Options": list(records.values()), **sections}.items():
            if rows:
                with formatter.section(title):
                    formatter.write_dl(rows, col_max=24)

    def _collect_help_records(self, ctx: click.Context) -> dict[str, tuple[str, str]]:
        """Map the long name of each option to its usage and description."""
        return {
            max(param.opts, key=len): record
            for param in self.get_params(ctx)
            if isinstance(param, click.Option) and (record := param.get_help_record(ctx))
        }

    def _select_everyday_options(self) -> Mapping[str, str]:
        if self._everyday_options:
            return self._everyday_options
        shared = {flag for flags in _SECTIONS.values() for flag in flags.split()}
        options = {
            max(param.opts, key=len): param
            for param in self.params
            if isinstance(param, click.Option) and not param.hidden
        }
        selected = {}
        for flag, option in options.items():
            if flag not in shared and flag != "-h":
                # This gives the first sentence.
                selected[flag] = click.Command(flag, help=option.help).get_short_help_str(
                    _MAX_SHORT_HELP
                )
        return selected | {flag: text for flag, text in _EVERYDAY.items() if flag in options}

    def _print_short_help(self, ctx: click.Context, _: click.Parameter, is_given: bool) -> None:
        if not is_given or ctx.resilient_parsing:
            return
        formatter, records = ctx.make_formatter(), self._collect_help_records(ctx)
        self.format_usage(ctx, formatter)
        formatter.write_paragraph()
        with formatter.indentation():
            formatter.write_text(self.get_short_help_str(limit=formatter.width))
        with formatter.section("Options"):
            rows = [
                (records[flag][0], text) for flag, text in self._select_everyday_options().items()
            ]
            formatter.write_dl([*rows, ("--help", "Show all options, with examples.")])
        click.echo(formatter.getvalue(), nl=False)
        ctx.exit()
