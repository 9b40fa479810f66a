"""`qoslint doctor`: diagnose the installation and configuration."""

from __future__ import annotations

import click

from qoslint.cli.help import GroupedCommand
from qoslint.cli.options import RENDERER_OPTIONS, load_options, output_options, paths_argument
from qoslint.cli.output import Output
from qoslint.config.overrides import Options
from qoslint.project.doctor import diagnose
from qoslint.reports.doctor.document import is_healthy
from qoslint.reports.doctor.text import render_doctor


@click.command("doctor", cls=GroupedCommand)
@paths_argument
@load_options("config", *RENDERER_OPTIONS)
@output_options("text", "json")
def command(paths: tuple[str, ...], options: Options, output: Output) -> int:
    """Show the available renderers, configuration and plugins.

    Lists helm, kustomize and kubectl on the PATH and why any is unusable, the configuration for
    PATHs (default: the current directory), plugins, and supported Kubernetes versions. Exits with 2
    if there is no renderer, or if the configuration or a plugin is invalid.
    """
    document = diagnose(paths, options)
    output.print(document, render_doctor)
    return 0 if is_healthy(document) else 2
