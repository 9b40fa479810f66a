"""`qoslint rules`: list all rules."""

from __future__ import annotations

import click

from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import output_options
from qoslint.cli.output import Output
from qoslint.config.rules import load_pages
from qoslint.project.plugin_loader import load_plugins
from qoslint.reports.rules.text import build_rules_document, render_rule_table


@click.command("rules", cls=GroupedCommand)
@output_options("text", "json")
def command(output: Output) -> int:
    """List the rules.

    `qoslint explain RULE` describes one rule and its options.
    """
    rule_pages = tuple(load_pages(load_plugins().rule_packs))
    document = build_rules_document(rule_pages)
    output.print(document, render_rule_table)
    return 0
