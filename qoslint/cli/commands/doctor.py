"""`qoslint doctor`: diagnose the installation and configuration."""

from __future__ import annotations

import click

from qoslint.api.doctor import diagnose
from qoslint.cli.options import (
    Output,
    output_options,
    path_and_config_options,
    rendering_options,
    resolve_cache_dir,
)
from qoslint.output.commands.doctor import render_doctor
from qoslint.render.options import RendererMode
from qoslint.results.doctor import is_healthy


@click.command("doctor")
@path_and_config_options
@rendering_options
@output_options("text", "json")
def command(
    paths: tuple[str, ...], config: str | None, renderer: RendererMode | None, output: Output
) -> int:
    """Show the available renderers, configuration and plugins.

    Lists helm, kustomize and kubectl on the PATH and why any is unusable, the configuration for
    PATHs (default: the current directory), plugins, and supported Kubernetes versions. Exits with 2
    if there is no renderer, or if the configuration or a plugin is invalid.
    """

    document = diagnose(paths, config, renderer, resolve_cache_dir)
    output.print(document, render_doctor)
    return 0 if is_healthy(document) else 2
