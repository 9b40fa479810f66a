"""`qoslint explain`: explain a rule, a workload or an eviction message."""

from __future__ import annotations

import click

from qoslint.api import commands
from qoslint.api.commands import RankOptions
from qoslint.api.plugin_loader import load_plugins
from qoslint.cli.options import (
    DEFAULT_SCENARIO,
    Output,
    complete_rule_codes,
    load_cli_config,
    output_options,
    path_and_config_options,
    print_notices_and_gaps,
    rendering_options,
    scenario_option,
    signal_option,
    usage_option,
)
from qoslint.cli.progress import show_progress
from qoslint.config.lookup import find_project
from qoslint.core.errors import UsageError
from qoslint.engine.plugins.registry import PluginRegistry
from qoslint.engine.rule_pages import RulePage
from qoslint.k8s.kubelet.thresholds import Signal
from qoslint.output.commands.rules import build_rule_page_document, render_rule_page
from qoslint.output.explain.eviction_message import render_eviction_explanation
from qoslint.output.explain.workload import render_explanation
from qoslint.render.options import RendererMode


@click.command("explain")
@click.argument("what", required=False, metavar="RULE|WORKLOAD", shell_complete=complete_rule_codes)
@path_and_config_options
@rendering_options
@click.option(
    "--what-if",
    multiple=True,
    metavar="FIELD=VALUE",
    help="Compare with another value: limits.cpu=2 (of every container), "
    "app:requests.memory=1Gi (of container app), resources.limits.cpu=2 (of the pod as a whole), "
    "priorityClassName=high, restartPolicy=..., runtimeClassName=..., preemptionPolicy=...; "
    "no value takes the field out; may be given several times.",
)
@click.option(
    "--node",
    metavar="NAME",
    help="Also say where its pods stand on this node profile when it runs low, which key decides, "
    "and what gives them a later rank.",
)
@signal_option
@scenario_option
@usage_option
@click.option(
    "--evicted",
    metavar="MESSAGE",
    help="Instead say what the message of an evicted pod tells, as kubectl describe shows it, and "
    "which key decided; with a WORKLOAD, compared with its requests in the files.",
)
@output_options("text", "json")
def command(
    what: str | None,
    paths: tuple[str, ...],
    config: str | None,
    renderer: RendererMode | None,
    what_if: tuple[str, ...],
    node: str | None,
    signal: str,
    scenario: str,
    usage: tuple[str, ...],
    evicted: str | None,
    output: Output,
) -> int:
    """Explain a rule (QOS103), or how a workload gets its QoS class and priority.

    A workload is named as api, shop/api, Deployment/api or Deployment/shop/api, or as in the table
    of `qoslint check`: shop/Deployment/api. PATHs are the files or directories to search (default:
    the current directory); `-` is standard input.

    \b
    Show its eviction rank on a node, and how to improve it:
      qoslint explain shop/api --node workers
    Explain why a pod was evicted:
      qoslint explain --evicted "The node was low on resource: memory. Threshold quantity: ..."
    """

    rank_query = None
    if node is not None:
        rank_query = commands.RankOptions(Signal(signal), scenario, (node,), (), usage)
    elif usage or scenario != DEFAULT_SCENARIO or signal != Signal.MEMORY:
        raise UsageError("--signal, --scenario and --usage are about the ranks on a --node NAME")
    if evicted is not None:
        if what_if or rank_query:
            raise UsageError("--evicted takes no --what-if and no --node")
        _explain_eviction(evicted, what, paths, config, renderer, output)
        return 0
    if what is None:
        raise UsageError("name a rule or a workload to explain, or give --evicted MESSAGE")
    plugins = load_plugins()
    page = commands.find_rule(what, plugins.rule_packs)
    if page is None:
        _explain_workload(what, paths, config, renderer, what_if, rank_query, output, plugins)
    elif paths or what_if or rank_query:
        raise UsageError(f"{page.code} is a rule: it takes no PATH and no --what-if or --node")
    else:
        _explain_rule(page, output)
    return 0


def _explain_eviction(
    message: str,
    workload: str | None,
    paths: tuple[str, ...],
    config_file: str | None,
    renderer: RendererMode | None,
    output: Output,
) -> None:

    if workload is None:
        document = commands.explain_eviction(message)
    else:
        project = find_project(paths, config_file)
        config = load_cli_config(project, load_plugins(), renderer)
        with show_progress():
            document, coverage, notices = commands.explain_workload_eviction(
                message, workload, project.paths, config
            )
        print_notices_and_gaps(notices, coverage)
    output.print(document, render_eviction_explanation)


def _explain_rule(page: RulePage, output: Output) -> None:

    output.print(build_rule_page_document(page), render_rule_page)


def _explain_workload(
    name: str,
    paths: tuple[str, ...],
    config_file: str | None,
    renderer: RendererMode | None,
    what_if: tuple[str, ...],
    rank_query: RankOptions | None,
    output: Output,
    plugins: PluginRegistry,
) -> None:

    project = find_project(paths, config_file)
    document, coverage, notices = commands.explain(
        name, project.paths, load_cli_config(project, plugins, renderer), what_if, rank_query
    )
    print_notices_and_gaps(notices, coverage)
    output.print(document, render_explanation)
