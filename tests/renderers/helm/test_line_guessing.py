"""Guessing the template line of a field without rendering."""

import pytest

from qoslint.renderers.helm.sourcemap.template_lines import guess_template_span

TEMPLATE = """\
kind: Application
spec:
  source:
    repoURL: "https://charts.example"  # ours
    chart: {{ .Values.chart }}
    helm:
      releaseName: web
---
spec:
  sources:
    - repoURL: https://other.example
      ref: values
"""


@pytest.mark.parametrize(
    ("path", "value", "line"),
    [
        (("spec", "source", "repoURL"), "https://charts.example", 4),
        (("spec", "sources", 0, "repoURL"), "https://other.example", 11),
        # A unique key suffices, whatever the value.
        (("spec", "source", "chart"), "web", 5),
        # A field that is absent or written by a partial maps to its parent.
        (("spec", "source", "targetRevision"), "1.2.3", 3),
        (("spec", "source", "helm", "valueFiles", 1), "a.yaml", 6),
    ],
)
def test_field_maps_to_only_matching_line(path, value, line):
    assert guess_template_span(TEMPLATE, path, value).start.line == line


def test_ambiguous_field_has_no_span():
    assert guess_template_span(TEMPLATE, ("spec",), {}) is None
    assert guess_template_span(TEMPLATE, ("spec", "repoURL"), "https://third.example") is None


def test_span_excludes_surrounding_text():
    span = guess_template_span(TEMPLATE, ("helm", "releaseName"), "web")
    assert (span.start, span.end) == ((7, 7), (7, 23))
