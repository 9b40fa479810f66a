"""The process that Kustomize runs in place of `helm`. See `helm_command`."""

from __future__ import annotations

import json
import os
import sys
import tempfile
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator, Sequence
from pathlib import Path

from qoslint.core.process import DEFAULT_LIMITS
from qoslint.render.errors import RenderError
from qoslint.render.helm.rendering import render_charts, strip_hooks
from qoslint.render.kustomize.helm_command import RECORD_DIR_VARIABLE
from qoslint.render.records import ChartSpec, HelmRenderer, RenderedTemplate, ValuesLayer

_DEFAULT_RELEASE = "release-name"
"""The default of `helm template`."""


def main(arguments: Sequence[str]) -> None:
    """Handle one call. The first argument is the config file; the rest are Helm arguments."""
    config = json.loads(Path(arguments[0]).read_text("utf-8"))
    match arguments[1:]:
        case ["version", *options]:
            # Kustomize before 5.8 passes -c and accepts only Helm 3.
            sys.stdout.write("v3.19.0\n" if "-c" in options else f"v{config['renderer'][1]}\n")
        case ["template", *options]:
            _run_template(config, _parse_arguments(options))
        case ["pull", *_]:
            sys.exit("the chart is not vendored")
        case _:
            sys.exit(f"helm {' '.join(arguments[1:2])} is not supported")


def _parse_arguments(options: Sequence[str]) -> Namespace:
    """Parse the options of `helm template` (api/types/helmchartargs.go AsHelmArgs)."""
    parser = ArgumentParser(prog="helm template", allow_abbrev=False)
    parser.add_argument("names", nargs="*")
    parser.add_argument("--namespace", default="default")
    parser.add_argument("--name-template", default="")
    parser.add_argument("--values", "-f", action="append", default=[])
    parser.add_argument("--api-versions", "-a", action="append", default=[])
    parser.add_argument("--kube-version", default="")
    for flag in ("generate-name", "include-crds", "skip-tests", "no-hooks", "debug", "devel"):
        parser.add_argument(f"--{flag}", action="store_true")
    return parser.parse_intermixed_args(list(options))


def _run_template(config: dict[str, object], arguments: Namespace) -> None:
    *release, chart = arguments.names
    chart = Path(chart)
    if not (chart / "Chart.yaml").is_file():
        sys.exit(f"no chart found in {chart.name}")
    spec = ChartSpec(
        "",
        release[0] if release else _DEFAULT_RELEASE,
        arguments.namespace,
        arguments.kube_version.removeprefix("v") or str(config["kubernetes"]),
        tuple(ValuesLayer(file, Path(file).read_text("utf-8")) for file in arguments.values),
        api_versions=tuple(arguments.api_versions),
        skip_crds=not arguments.include_crds,
        skip_tests=arguments.skip_tests,
    )
    renderer = config["renderer"]
    assert isinstance(renderer, list)
    name, version, command = renderer
    limits = DEFAULT_LIMITS._replace(seconds=int(str(config["seconds"])))
    (result,) = render_charts(chart, [spec], HelmRenderer(name, version, tuple(command)), limits)
    if not isinstance(result, RenderError) and result.omitted:
        result = result.omitted[0]  # Kustomize does not build dependencies.
    if isinstance(result, RenderError):
        sys.exit(f"{chart.name}/{result.file}:{result.line}: {result.message}")
    templates = result.templates
    if arguments.no_hooks:
        templates = tuple(
            template._replace(text=strip_hooks(template.text, only_tests=False))
            for template in templates
        )
    _record_templates(chart, templates)
    sys.stdout.write("".join(_format_output(templates)))


def _format_output(templates: Sequence[RenderedTemplate]) -> Iterator[str]:
    for template in templates:
        yield f"---\n# Source: {template.name}\n{template.text.removeprefix('---')}\n"


def _record_templates(chart: Path, templates: Sequence[RenderedTemplate]) -> None:
    directory = os.environ.get(RECORD_DIR_VARIABLE)
    if directory:
        descriptor, _ = tempfile.mkstemp(dir=directory, suffix=".json")
        outputs = [(template.file, template.text) for template in templates]
        with open(descriptor, "w", encoding="utf-8") as file:  # noqa: PTH123 - a descriptor
            json.dump({"chart": str(chart), "templates": outputs}, file)
