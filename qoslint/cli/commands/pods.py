"""`qoslint pods`: list the QoS class of each pod."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

import click

from qoslint.api import Project
from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import (
    cluster_option,
    namespace_option,
    output_options,
    pass_project,
    usage_option,
)
from qoslint.cli.output import Output, print_text, write_output
from qoslint.reports.pods.document import PodsDocument
from qoslint.reports.pods.text import render_pods, render_pods_csv
from qoslint.source.edit.annotated_yaml import format_flow_value


@click.command("pods", cls=GroupedCommand)
@pass_project
@usage_option
@namespace_option
@cluster_option
@click.option(
    "-l", "--selector", metavar="SELECTOR", help="Only pods with these labels, as in kubectl."
)
@click.option(
    "--qos",
    multiple=True,
    metavar="CLASS",
    help="Only Guaranteed, Burstable, BestEffort, Rejected or Unknown pods. Repeatable.",
)
@output_options("text", "wide", "json", "yaml", "csv")
def command(
    project: Project,
    output: Output,
    qos: tuple[str, ...],
    **filters: str | None,
) -> int:
    """List the QoS class, priority and OOM score of each pod.

    Prints one row per pod template. OOM is the range of oom_score_adj over the containers and node
    profiles. PATH defaults to the current directory; - is standard input.

    \b
    Examples:
      qoslint pods -n shop --qos BestEffort
      qoslint pods charts/web -f prod.yaml --node m6i.2xlarge
    """
    document = output.run(lambda: project.pods(qos=",".join(qos), **filters))
    if output.format == "csv":
        print_text(render_pods_csv(document))
    elif output.format == "yaml":
        write_output("".join(f"{line}\n" for line in _format_yaml(document)))
    else:
        output.print(document, partial(render_pods, wide=output.format == "wide"))
    return 0


def _format_yaml(document: PodsDocument) -> Iterator[str]:
    yield f"schemaVersion: {document['schemaVersion']}"
    yield "pods:" if document["pods"] else "pods: []"
    for pod in document["pods"]:
        for index, (key, value) in enumerate(pod.items()):
            marker = "-" if index == 0 else " "
            yield f"{marker} {key}: {format_flow_value(value)}"
