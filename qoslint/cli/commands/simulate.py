"""`qoslint simulate`: simulate evictions and OOM kills under memory pressure."""

from __future__ import annotations

import click

from qoslint.analysis.eviction.simulation import (
    NodeChoice,
    SimulationPlan,
    parse_growth,
    parse_ramp,
)
from qoslint.api import commands
from qoslint.api.plugin_loader import load_plugins
from qoslint.cli.options import (
    Output,
    load_cli_config,
    output_options,
    path_and_config_options,
    print_notices_and_gaps,
    rendering_options,
    usage_option,
    validate_scenario,
    write_output,
)
from qoslint.cli.progress import show_progress
from qoslint.config.lookup import find_project
from qoslint.core.errors import UsageError
from qoslint.output.commands.simulate import render_simulation, render_simulation_markdown
from qoslint.render.options import RendererMode

_MAX_SECONDS = 86400


@click.command("simulate")
@path_and_config_options
@rendering_options
@click.option("--node", metavar="NAME", help="The node profile to play; needed if there are more.")
@click.option("--cluster", metavar="NAME", help="The cluster whose node and pods are meant.")
@click.option(
    "--scenario",
    callback=validate_scenario,
    metavar="requests|peak|usage|leak:WORKLOAD",
    help="What pods use that do not grow. requests: their memory request. peak: all that their "
    "limits allow. usage: what --usage says. leak:WORKLOAD: that one all that its limits allow, "
    "the others what --usage says, else their request. By default usage with --usage, else "
    "requests.",
)
@usage_option
@click.option(
    "--ramp",
    "ramps",
    multiple=True,
    metavar="WORKLOAD=FROM..TO@RATE",
    help="Memory that the pods of a workload use over time: shop/Deployment/api=900Mi..2Gi@10Mi/s, "
    "or api:app=900Mi..2Gi@10Mi/s for container app of them. Without @RATE it jumps within a "
    "second. May be given several times.",
)
@click.option(
    "--daemons",
    metavar="FROM..TO@RATE",
    help="Memory used outside of pods (kubelet, runtime, system services), over time: "
    "512Mi..1400Mi@5Mi/s. By default what the profile says.",
)
@click.option(
    "--seconds",
    type=click.IntRange(0, _MAX_SECONDS),
    help="How long to play. By default until nothing grows any more and the kubelet has answered, "
    "an hour at the most.",
)
@output_options("text", "json", "markdown")
def command(
    paths: tuple[str, ...],
    config: str | None,
    renderer: RendererMode | None,
    node: str | None,
    cluster: str | None,
    scenario: str | None,
    usage: tuple[str, ...],
    ramps: tuple[str, ...],
    daemons: str | None,
    seconds: int | None,
    output: Output,
) -> int:
    """Simulate a node running out of memory: which pods are evicted or killed, and when.

    The kubelet checks every 10 seconds and evicts one pod at a time while available memory is below
    its threshold. It ranks pods by whether they exceed their request, then by priority, then by
    usage above the request. If memory runs out between checks, the kernel kills by oom_score_adj
    and size, regardless of priority.

    PATHs are files or directories (default: the current directory); `-` is standard input. The node
    is a profile from `nodes` in .qoslint.yaml.

    \b
    System services leak 5 MiB per second:
      qoslint simulate --daemons 512Mi..2Gi@5Mi/s
    The workload api leaks, starting from measured usage:
      kubectl top pod -A --containers > usage.txt
      qoslint simulate --usage usage.txt --ramp api=900Mi..2Gi@10Mi/s
    """

    if scenario == "usage" and not usage:
        raise UsageError("the scenario usage needs --usage FILE")
    plan = SimulationPlan(
        scenario or ("usage" if usage else "requests"),
        tuple(map(parse_growth, ramps)),
        None if daemons is None else parse_ramp(daemons),
        seconds,
    )
    project = find_project(paths, config)
    project_config = load_cli_config(project, load_plugins(), renderer)
    node_name = NodeChoice(node, cluster)
    with show_progress():
        document, coverage, notices = commands.simulate(
            project.paths, project_config, node_name, plan, usage
        )
    print_notices_and_gaps(notices, coverage)
    if output.format == "markdown":
        write_output(render_simulation_markdown(document))
        return 0

    output.print(document, render_simulation)
    return 0
