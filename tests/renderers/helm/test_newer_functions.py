"""The version that added each template function, compared with real Helm programs."""

import pytest

from qoslint.core.results.verdicts import Fault
from qoslint.renderers.errors import RenderError
from qoslint.renderers.helm.rendering import render_charts
from qoslint.renderers.newer_names import HELM_FUNCTIONS
from qoslint.renderers.records import ChartSpec
from tests.renderers.conftest import find_helm_binaries, write_files

pytestmark = pytest.mark.slow


def parse_version(version):
    return tuple(map(int, version.split(".")))


@pytest.mark.parametrize(
    "program", [None, *find_helm_binaries()], ids=lambda helm: helm.version if helm else "embedded"
)
def test_only_an_older_helm_lacks_a_function(tmp_path, embedded_helm, program):
    helm = program or embedded_helm
    for name in HELM_FUNCTIONS:
        chart = {
            "Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
            "templates/a.yaml": f"{{{{ if false }}}}{{{{ {name} }}}}{{{{ end }}}}",
        }
        write_files(tmp_path / name, chart)
    charts = [ChartSpec(name, "r", "n", "1.36") for name in HELM_FUNCTIONS]
    results = render_charts(tmp_path, charts, helm)
    for (name, first), result in zip(HELM_FUNCTIONS.items(), results, strict=True):
        if parse_version(helm.version) < parse_version(first):
            assert result.fault is Fault.UNAVAILABLE, name
            assert f"Helm {first} or later" in result.advice.remedy
        else:
            assert not isinstance(result, RenderError), name
