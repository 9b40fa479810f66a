"""Locating a field without rendering the templates that its own does not need."""

import pytest

from qoslint.render.helm.rendering import render_charts
from qoslint.render.helm.sourcemap import omissions, trials
from qoslint.render.helm.sourcemap.locations import trace_charts
from qoslint.render.helm.sourcemap.probes import RenderedRelease
from qoslint.render.records import ChartSpec
from qoslint.source.document import LocationQuery, Source, parse_documents
from tests.render.conftest import find_helm_binaries, write_files

pytestmark = pytest.mark.slow

POD = """\
kind: Pod
metadata:
  name: web
  annotations: {note: {{ %s | quote }}}
spec:
  containers:
    - name: web
      imagePullPolicy: Always
      resources: {{ toJson .Values.web.resources }}
"""
CONFIG = "kind: Widget\nmetadata: {name: %s}\n"
CONTAINER = ("spec", "containers", 0)
FIELDS = [(*CONTAINER, "resources", "limits", "memory"), (*CONTAINER, "imagePullPolicy")]


@pytest.fixture
def trace(tmp_path, embedded_helm, monkeypatch):
    """A function that returns the origins of the fields, and the empty files of the last trial."""
    blank = []
    build_request = trials.build_helm_request

    def record_blank_files(prepared, directory, values):
        files = (tmp_path / directory / "templates").iterdir()
        blank[:] = sorted(file.name for file in files if not file.stat().st_size)
        return build_request(prepared, directory, values)

    def run(note, other, min_length, helm=embedded_helm):
        files = {
            "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
            "web/values.yaml": "web: {resources: {}}\nshared: {resources: {}}\n",
            "web/templates/dashboards.yaml": CONFIG % "dashboards",
            "web/templates/pod.yaml": POD % note + "\n\n",
            "web/templates/z.yaml": other + CONFIG % "z",  # Helm renders it first.
        }
        chart = ChartSpec("web", "r", "n", "1.36")
        [output] = render_charts(write_files(tmp_path, files), [chart], helm)
        _, pod, _ = output.templates
        [document] = parse_documents(Source(pod.name, pod.file, pod.text, name=pod.name))
        release = RenderedRelease(chart, output)
        monkeypatch.setattr(omissions, "MIN_OMITTED_LENGTH", min_length)
        queries = [LocationQuery(document, path) for path in FIELDS]
        [origins] = trace_charts(tmp_path, {release: queries}, helm)
        assert (release.resource_probes is None) == bool(blank), "only full probes are shared"
        return origins, list(blank)

    monkeypatch.setattr(trials, "build_helm_request", record_blank_files)
    return run


@pytest.mark.parametrize("helm", find_helm_binaries(), ids=lambda helm: helm.version)
def test_template_that_becomes_the_last_in_the_output(trace, helm):
    origins, blank = trace("1", "", 1, helm)
    assert (blank, origins[1].location.span.start.line) == (BOTH, 8)
    assert trace("1", "", 1000, helm) == (origins, [])


BOTH, ONE = ["dashboards.yaml", "z.yaml"], ["dashboards.yaml"]


@pytest.mark.parametrize(
    ("note", "other", "omitted", "component"),
    [
        ("1", "", BOTH, "web"),
        ('include (print $.Template.BasePath "/z.yaml") . | sha1sum', "", ONE, "web"),
        ('include "note" .', '{{ define "note" }}a{{ end }}', ONE, "web"),
        ("1", '{{ $_ := set .Values.web "resources" .Values.shared.resources }}', ONE, "shared"),
        ("1", '{{ $web := deepCopy .Values.web }}{{ $_ := set $web "resources" 1 }}', BOTH, "web"),
        ("$.note", '{{ $_ := set $ "note" "a" }}', [], "web"),
    ],
    ids=["independent", "included", "defines", "sets values", "sets a copy", "check fails"],
)
def test_locations_are_those_of_the_full_render(trace, note, other, omitted, component):
    origins, blank = trace(note, other, min_length=1)
    assert blank == omitted
    assert origins[0].key == (component, "resources", "limits", "memory")
    assert origins[1].location.span.start.line == 8
    assert trace(note, other, min_length=1000) == (origins, [])
