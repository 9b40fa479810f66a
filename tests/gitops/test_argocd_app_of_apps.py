"""Locations of Applications that are themselves rendered from a chart."""

from __future__ import annotations

import pytest

from qoslint.core.results.findings import Location
from qoslint.core.span import Position, Span
from qoslint.gitops.doubts import SUSPENDED
from qoslint.gitops.repository import LocalRepository
from qoslint.renderers.helm.values import merge_layers
from qoslint.source.document import RenderInfo, Source, parse_documents
from tests.gitops.builders import resolve_argocd, resolve_documents

CHART = {"charts/web/Chart.yaml": "name: web\nversion: 1.0.0\n", "charts/web/values.yaml": "a: 1\n"}


class FixedSourceMap:
    """A source map that returns the same location for every field."""

    def locate(self, queries):
        return [self.guess_location(query) for query in queries]

    def guess_location(self, query):
        start = Position(7, 3)
        return Location("apps/templates/web.yaml", Span(start, start._replace(column=4)))


@pytest.fixture
def rendered_application(application):
    """Build a chart-rendered Application from the fields of its source."""

    def document(text):
        text = application(text).replace("  namespace: argocd\n", "")
        rendered = RenderInfo("apps", FixedSourceMap(), (), "argocd")
        source = Source("apps!web", "apps/Chart.yaml", text, rendered)
        return next(parse_documents(source))

    return document


REPOSITORY = LocalRepository(sorted(CHART), CHART.get, origins=("https://github.com/acme/deploy",))


def test_target_belongs_to_parent_chart(rendered_application):
    document = rendered_application("path: charts/web\nhelm: {valuesObject: {a: 1}}")
    (target,) = resolve_documents(resolve_argocd, [document], REPOSITORY)
    assert (target.name, target.file, target.line) == (
        "Application argocd/web",
        "apps/Chart.yaml",
        1,
    )
    assert merge_layers(target.spec.layers) == {"a": 1}
    assert [layer.document for layer in target.spec.layers] == [document]


def test_unresolved_target_is_reported_at_template_line(rendered_application):
    (unresolved,) = resolve_documents(
        resolve_argocd, [rendered_application("path: charts/none")], REPOSITORY
    )
    assert (unresolved.file, unresolved.line) == ("apps/templates/web.yaml", 7)


def test_parameter_is_located_without_another_render(rendered_application, monkeypatch):
    monkeypatch.setattr("qoslint.gitops.argocd.sources.is_mounted", lambda path: True)
    monkeypatch.delattr(FixedSourceMap, "locate")
    document = rendered_application("path: charts/web\nhelm: {parameters: [{name: a, value: b}]}")
    (target,) = resolve_documents(resolve_argocd, [document], REPOSITORY)
    assert target.spec.parameters[0].location.file == "apps/templates/web.yaml"


@pytest.mark.parametrize(("doubts", "directory"), [((), "charts/web"), ((SUSPENDED,), None)])
def test_uncertain_failure_leaves_the_chart_to_be_checked(application, doubts, directory):
    text = application("path: charts/web\nhelm: {valueFiles: [gone.yaml]}")
    rendered = RenderInfo("apps", FixedSourceMap(), (), doubts=doubts)
    documents = list(parse_documents(Source("apps!web", "apps/Chart.yaml", text, rendered)))
    (unresolved,) = resolve_documents(resolve_argocd, documents, REPOSITORY)
    assert unresolved.directory == directory
