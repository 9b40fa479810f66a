"""The embedded Helm trims the documents of a template as Helm 3 and Helm 4.2.0 do."""

from pathlib import Path
from textwrap import indent

import pytest

from qoslint.renderers.helm.rendering import render_charts
from qoslint.renderers.records import ChartSpec
from tests.renderers.conftest import find_helm_binaries, write_files

pytestmark = pytest.mark.slow

CHART = {"web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}"}
OTHER = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  containers:
    - name: web
      image: web
      resources:
        requests: {memory: 512m}
"""
TEMPLATES = {
    "space": f" {POD}",
    "tab": f"\t{POD}",
    "indented condition": "  {{ if true -}}\n" + POD + "{{ end }}",
    "space after a marker": f"{OTHER}--- \n\n {POD}",
    "condition after a marker": OTHER + "---\n  {{ if true -}}\n" + POD + "{{ end }}",
    "indented first marker": f"\n  ---\n {POD}",
    "CRLF": f"{OTHER}---\n {POD}".replace("\n", "\r\n"),
    "indented below a comment": "# a\n" + indent(POD, "  "),
    "indented below a marker's comment": "--- # a\n" + indent(POD, "  "),
}
REFUSED_BY_NEWER_HELM = {
    "tab before a marker": f"{POD}\t\n---\n{OTHER}",
    "indented below two markers": "---\n---\n" + indent(POD, "  "),
}
FIRST_REFUSING_VERSION = (4, 2, 4)
"""This version and Helm 4.3 trim less around a marker (releaseutil SplitManifests)."""


@pytest.fixture(
    params=[None, *find_helm_binaries()], ids=lambda helm: helm.version if helm else "embedded"
)
def helm_program(request):
    """Each Helm program, and None for the embedded Helm."""
    return request.param


@pytest.fixture
def check_template(helm_program, repository, monkeypatch):
    """Return a function that checks a chart with one template, for each Helm."""
    if helm_program:
        program = Path(helm_program.command[0]).resolve()
        monkeypatch.setenv("QOSLINT_RENDERER_PATH", str(program.parent))
    config = "renderer: path" if helm_program else "renderer: embedded"
    repository.write(CHART | {".qoslint.yaml": config})

    def check(template):
        write_files(repository.root, {"web/templates/pod.yaml": template})
        return repository.check().findings

    return check


def assert_pod_is_checked(findings, template):
    (finding,) = findings
    assert finding.rule == "QOS701"
    assert "512m" in template.split("\n")[finding.location.span.start.line - 1]


@pytest.mark.parametrize("template", TEMPLATES.values(), ids=TEMPLATES.keys())
def test_pod_is_checked_at_the_line_of_its_template(check_template, template):
    assert_pod_is_checked(check_template(template), template)


@pytest.mark.parametrize(
    "template", REFUSED_BY_NEWER_HELM.values(), ids=REFUSED_BY_NEWER_HELM.keys()
)
def test_older_helm_trims_around_a_marker(check_template, helm_program, template):
    if helm_program and tuple(map(int, helm_program.version.split("."))) >= FIRST_REFUSING_VERSION:
        pytest.skip("this Helm trims less")
    assert_pod_is_checked(check_template(template), template)


def test_document_that_is_indented_as_a_whole_fails(check_template):
    assert [item.rule for item in check_template(indent(POD, "  "))] == ["QOS901"]


def test_line_numbers_block_scalars_and_crd_files_stay(tmp_path, embedded_helm):
    scalar = "a: |\n  ---\n   b\n"
    text = f" \n {scalar} \n---\n \n c: d\n"
    write_files(tmp_path, CHART | {"web/templates/a.yaml": text, "web/crds/a.yaml": text})
    [rendered] = render_charts(tmp_path, [ChartSpec("web", "r", "n", "1.36")], embedded_helm)
    assert {item.file: item.text for item in rendered.templates} == {
        "web/crds/a.yaml": text,
        "web/templates/a.yaml": f"\n{scalar}\n---\n\nc: d\n",
    }
