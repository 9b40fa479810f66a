"""Values of any size reach Helm. Helm 4.2.0 drops an unterminated line of 4,096 bytes."""

import json
from pathlib import Path

import pytest

from qoslint.gitops.go_templates import Dialect, GoTemplateEngine
from qoslint.renderers.helm import renderers
from qoslint.renderers.helm.rendering import render_charts
from qoslint.renderers.kustomize.build import build_overlay
from qoslint.renderers.kustomize.helm_command import write_helm_command
from qoslint.renderers.kustomize.renderers import find_kustomize_renderer
from qoslint.renderers.records import ChartSpec, Overlay, ValuesLayer
from tests.renderers.conftest import find_helm_binaries, write_files

pytestmark = pytest.mark.slow

SIZES = [4095, 4096, 4097, 8192, 65536]
CHART = {
    "charts/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "charts/web/values.yaml": "text: default\n",
    "charts/web/templates/map.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata:\n"
    "  name: size-{{ len .Values.text }}\n",
}


@pytest.fixture(params=[None, *find_helm_binaries()], ids=lambda h: h.version if h else "embedded")
def helm(request):
    return request.param or renderers.find_helm_renderer("embedded", Path("/nowhere"))


def build_values(size):
    """Return values that take `size` bytes as JSON, and the line that the chart then prints."""
    text = "x" * (size - len(json.dumps({"text": ""})))
    return json.dumps({"text": text}), f"name: size-{len(text)}\n"


def test_release_values_reach_the_templates(helm, tmp_path):
    write_files(tmp_path, CHART)
    values, expected = zip(*map(build_values, SIZES), strict=True)
    charts = [ChartSpec("charts/web", "r", "n", "1.36", (ValuesLayer("v", v),)) for v in values]
    for rendered, line in zip(render_charts(tmp_path, charts, helm), expected, strict=True):
        assert line in rendered.templates[0].text


def test_values_of_kustomize_charts_reach_the_templates(helm, tmp_path):
    values = [build_values(size) for size in SIZES]
    entries = [{"name": "web", "valuesInline": json.loads(text)} for text, _ in values]
    files = {**CHART, "kustomization.yaml": json.dumps({"helmCharts": entries})}
    root = write_files(tmp_path / "repo", files)
    overlay = Overlay("", helm_command=write_helm_command(tmp_path, helm, "1.36"))
    built = build_overlay(root, overlay, find_kustomize_renderer("embedded", root))
    assert [line for _, line in values if line not in built.text] == []


def test_data_of_go_templates_reaches_them(helm, monkeypatch):
    sizes = []
    run = renderers.run_embedded if helm.name == "embedded" else renderers.run_executable

    def record_sizes(command, checkout, requests, limits):
        sizes.extend(len(request.values) for request in requests)
        return run(command, checkout, requests, limits)

    monkeypatch.setattr(renderers, run.__name__, record_sizes)
    engine = GoTemplateEngine(lambda: helm)

    def render(length):
        return engine.render(["{{ len .text }}"], {"text": "x" * length}, Dialect())

    engine.run(render, [0])
    for size in SIZES:
        length = size - sizes[0]
        assert engine.run(render, [length]) == [[str(length)]]
    assert sizes[1:] == SIZES
