"""Charts that fail because `lookup` finds nothing without a cluster."""

import pytest

from qoslint.core.span import FileLine
from qoslint.renderers.helm.charts import ChartTree
from qoslint.renderers.helm.templates.lookups import may_depend_on_lookup

LOOKUP = 'lookup "v1" "Secret" "shop" "db"'
HELPERS = (
    f'{{{{ define "web.find" }}}}{{{{ {LOOKUP} }}}}{{{{ end }}}}\n'
    f'{{{{ define "need" }}}}{{{{ required "no db" ({LOOKUP}).data }}}}{{{{ end }}}}'
)
FAILING = f'{{{{ if not ({LOOKUP}) }}}}\n{{{{ fail "no db" }}}}{{{{ end }}}}'


@pytest.mark.parametrize(
    ("template", "expected"),
    [
        (FAILING, True),
        (f'{{{{ $db := {LOOKUP} }}}}\n{{{{ required "no db" $db.data }}}}', True),
        (f"{{{{ with {LOOKUP} }}}}{{{{ else }}}}\n{{{{ .Values.db.url }}}}{{{{ end }}}}", True),
        ('\n{{ include "need" . }}', True),
        ('\n{{ include (printf "%s.find" .Chart.Name) . | required "no db" }}', True),
        ('\n{{ include (print $.Template.BasePath "/other.yaml") . }}', True),
        ('\n{{ tpl .Values.text . | required "no db" }}', True),
        (f'{{{{ $_ := set .Values "db" ({LOOKUP}) }}}}\n{{{{ .Values.db.data.url }}}}', True),
        ('{{ $tag := .Values.tag }}\n{{ required "no tag" $tag }}', False),
        (f'{{{{ {LOOKUP} }}}}\n{{{{ required "no tag" .Values.tag }}}}', False),
        ('{{ include "web.find" . }}{{ if .Values.old }}\n{{ fail "moved" }}{{ end }}', False),
        (f'{{{{ merge (dict "db" ({LOOKUP})) . }}}}\n{{{{ fail "unknown image" }}}}', False),
        ('{{/* lookup "v1" */}}\n{{ fail "lookup" }}', False),
    ],
)
def test_failure_on_the_second_line(template, expected):
    texts = {"a.yaml": template, "other.yaml": FAILING, "_helpers.tpl": HELPERS}
    files = {f"templates/{name}": text.encode() for name, text in texts.items()}
    tree = ChartTree("web", "web", "web", None, {}, files)
    values, position = {"text": f"{{{{ {LOOKUP} }}}}"}, FileLine("web/templates/a.yaml", 2)
    assert may_depend_on_lookup(tree, values, position) == expected


CHART = {
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "web/templates/_helpers.tpl": HELPERS,
    "web/templates/pod.yaml": "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\n"
    "spec: {containers: [{name: a, image: a, resources: {limits: {cpu: 1, memory: 1Gi}}}]}\n",
}
HELMFILE = {"helmfile.yaml": "releases: [{name: web, chart: ./web}]"}
APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: web, namespace: argocd}
spec:
  destination: {name: in-cluster, namespace: shop}
  source: {repoURL: "https://example.com/repo.git", path: web}
"""
SCHEMA = {"web/values.schema.json": '{"required": ["tag"]}'}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "template", "severity"),
    [
        (HELMFILE, FAILING, "warning"),
        (HELMFILE, '{{ template "need" . }}', "warning"),
        ({"app.yaml": APPLICATION}, FAILING, "error"),
        (HELMFILE, FAILING + "{{ end }}", "error"),
        (HELMFILE | SCHEMA, FAILING, "error"),
    ],
    ids=["helmfile", "template action", "Argo CD", "syntax", "schema"],
)
def test_severity(repository, files, template, severity):
    repository.write({**CHART, **files, "web/templates/a.yaml": template})
    [finding] = repository.check().findings
    assert (finding.rule, str(finding.severity)) == ("QOS901", severity)
    assert ("`lookup`" in finding.help) == (severity == "warning")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "template"),
    [(HELMFILE, FAILING), ({}, f'{{{{ required "no db" (or ({LOOKUP}).data .Values.db) }}}}')],
    ids=["deployed", "with a placeholder"],
)
def test_change_that_causes_it_fails_only_a_complete_check(history, files, template):
    history.commit(CHART | files).commit({"web/templates/a.yaml": f"# {template}"})
    for _ in ("cold", "warm"):
        assert history.status("check", "--since=HEAD~1") == 0
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 1


@pytest.mark.slow
@pytest.mark.parametrize("files", [HELMFILE, {"app.yaml": APPLICATION}])
def test_a_new_lookup_is_only_an_assumption(history, files):
    history.commit(CHART | files | {"web/templates/_helpers.tpl": ""}).commit(CHART)
    assert history.status("check", "--since=HEAD~1", "--require-complete") == 0
