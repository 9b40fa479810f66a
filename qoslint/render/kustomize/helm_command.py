"""A `helm` shim that lets Kustomize inflate charts with qoslint's Helm renderer.

Kustomize calls `version`, `template` and, for a chart that is not vendored, `pull`, which the shim
rejects (api/internal/builtins HelmChartInflationGenerator.go).
"""

from __future__ import annotations

import json
import shlex
import sys
from pathlib import Path
from typing import NamedTuple

from qoslint.render.records import HelmRenderer
from qoslint.source.document import load_yaml
from qoslint.source.loader import YamlError

RECORD_DIR_VARIABLE = "QOSLINT_HELM_RECORD"
"""The environment variable for the directory where the shim records template output."""

_IMPORT_ROOT = Path(__file__).resolve().parents[3]
_BOOTSTRAP = "import sys; sys.path.insert(0, sys.argv[1]); from {} import main; main(sys.argv[2:])"


class InflatedTemplate(NamedTuple):
    """The output of one template. `file` is relative to the `chart` directory."""

    chart: Path
    file: str
    text: str


def write_helm_command(
    directory: Path, renderer: HelmRenderer, kubernetes: str, seconds: int = 20
) -> Path:
    """Write the shim to `directory` and return its path, for `Overlay.helm_command`.

    `kubernetes` is the default version passed to charts. `seconds` must be below the build's time
    limit, so that Helm never outlives the build.
    """
    config_file = directory / "helm.json"
    config_file.write_text(
        json.dumps({"renderer": renderer, "kubernetes": kubernetes, "seconds": seconds}), "utf-8"
    )
    module = f"{__package__}.helm_child"
    command = [
        sys.executable,
        "-I",
        "-c",
        _BOOTSTRAP.format(module),
        str(_IMPORT_ROOT),
        str(config_file),
    ]
    script = directory / "helm"
    script.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n', "utf-8")
    script.chmod(0o700)
    return script


def read_inflated_templates(directory: Path) -> list[InflatedTemplate]:
    """Return the templates that the shim recorded during one build."""
    templates: list[InflatedTemplate] = []
    for path in sorted(directory.iterdir()):
        try:
            record = load_yaml(path.read_text("utf-8"))
        except (OSError, YamlError):
            continue
        if isinstance(record, dict):
            chart = Path(str(record.get("chart")))
            templates += [InflatedTemplate(chart, *entry) for entry in record.get("templates", ())]
    return templates
