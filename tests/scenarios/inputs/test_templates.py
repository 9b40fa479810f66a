"""Manifests that a script completes before it applies them."""

import copy
import json

import pytest

from qoslint.core.span import get_at_path
from qoslint.source.document import load_yaml

TEMPLATE = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: EXPR, namespace: EXPR}
spec:
  replicas: EXPR
  selector: {matchLabels: {app: EXPR}}
  template:
    metadata: {labels: {app: EXPR}}
    spec:
      containers:
        - name: EXPR
          image: "EXPR"
          ports: [{containerPort: EXPR}]
          resources:
            requests: {memory: 2Gi}
            limits: {memory: 1Gi}
"""
JINJA = TEMPLATE.replace("EXPR", "{{ app }}")
COMPLETE = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop, annotations: {a: b}}
spec:
  replicas: 2
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1}}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      hostNetwork: true
      os: {name: linux}
      terminationGracePeriodSeconds: 5
      volumes: [{name: tmp, emptyDir: {medium: Memory, sizeLimit: 1Mi}}]
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: a, whenUnsatisfiable: DoNotSchedule}]
      containers:
        - name: web
          image: web
          env: [{name: A, value: b}]
          ports: [{name: http, containerPort: 80, hostPort: 80}]
          resizePolicy: [{resourceName: cpu, restartPolicy: NotRequired}]
          volumeMounts: [{name: tmp, mountPath: /tmp}]
          resources: {limits: {cpu: 1, memory: 1Gi}}
"""


def list_errors(report):
    return [
        (item.location.file, item.location.span.start.line)
        for item in report.findings
        if item.severity.name == "ERROR"
    ]


@pytest.mark.parametrize(
    ("file", "expression"),
    [
        ("web.tpl", "${APP:-web}"),
        ("web.yaml.template", "$APP"),
        ("web.yml", "$APP"),
        ("web.tmpl", "__APP__"),
        ("web.yaml.in", "@APP@"),
        ("web.yaml.j2", '{{ app | default("a: b") }}'),
        ("web.yaml.erb", "<%= app %>"),
        ("web.yaml", "{{ .App }}"),
        ("web.yaml", "<app-name>"),
        ("web.yaml", "__app__"),
        ("web.yaml", "%APP%"),
        ("web.yaml", "#{App.Name}#"),
        ("web.yaml", "$(app)"),
    ],
)
def test_only_the_real_mistake_is_reported(repository, file, expression):
    report = repository.write({file: TEMPLATE.replace("EXPR", expression)}).check()
    assert list_errors(report) == [(file, 15)]
    assert not report.coverage.unchecked


def test_other_suffix_is_read_only_if_named(repository):
    repository.write({"web.k8s": JINJA})
    assert list_errors(repository.check()) == []
    assert list_errors(repository.check("web.k8s")) == [("web.k8s", 15)]


@pytest.mark.parametrize(
    "text",
    [
        JINJA.replace("2Gi", '"{% if big %}2Gi{% endif %}"'),
        JINJA + "{{- end }}\n",
        JINJA + '            {{ include "more" . }}\n',
        JINJA + " - [\n",
        "apiVersion: argoproj.io/v1alpha1\nkind: Application\nspec: {source: {path: $DIR}}\n",
    ],
)
def test_template_that_needs_its_engine_is_unchecked(repository, text):
    report = repository.write({"web.j2": text}).check()
    assert not report.findings
    assert [group.names for group in report.coverage.unchecked] == [("web.j2",)]


def test_unrelated_and_already_rendered_templates_are_ignored(repository):
    files = {"page.j2": "{% if kind %}", "web.yaml.in": JINJA, "web.yaml": COMPLETE}
    coverage = repository.write(files).check().coverage
    assert (coverage.pods, coverage.unchecked) == ({"Guaranteed": 1}, ())


def iter_paths(value, path):
    yield path
    if isinstance(value, dict | list):
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from iter_paths(item, (*path, key))


def test_placeholder_in_any_field_causes_no_error_or_wrong_class(repository):
    original = load_yaml(COMPLETE)
    for index, path in enumerate(list(iter_paths(original, ()))[1:]):
        data = copy.deepcopy(original)
        data["metadata"]["name"] += str(index)
        get_at_path(data, path[:-1])[path[-1]] = "${VALUE}"
        repository.write({f"{'-'.join(map(str, path))}.tpl": json.dumps(data, indent=1)})
    report = repository.check()
    assert list_errors(report) == []
    assert report.coverage.pods.keys() == {"Guaranteed", "unknown"}


@pytest.mark.parametrize("option", ["--staged", "--since=HEAD"])
def test_change_to_a_template_is_checked(history, option):
    history.commit({"web.j2": JINJA.replace("2Gi", "1Gi")})
    history.repository.write({"web.j2": JINJA})
    history.git("add", ".")
    assert history.status("check", option) == 1


def test_fix_keeps_the_expressions(history):
    history.commit({"web.j2": JINJA.replace("2Gi", "1GiB")}).run("check", "--fix")
    assert (history.root / "web.j2").read_text() == JINJA.replace("2Gi", "1Gi")


@pytest.mark.parametrize(
    ("kind", "body", "is_gap"),
    [
        ("Ingress", "rules: []", False),
        ("Service", "ports: []", False),
        ("Service", "template: {spec: {containers: []}}", True),
        ("Cache", "resources: {limits: {memory: 1Gi}}", True),
        ("LimitRange", "limits: []", True),
        ("{{ kind }}", "a: b", True),
    ],
)
def test_control_flow_is_a_gap_only_if_the_kind_can_affect_pods(repository, kind, body, is_gap):
    text = f"apiVersion: v1\nkind: {kind}\nspec:\n  {{% if a %}}\n  {body}\n  {{% endif %}}\n"
    assert bool(repository.write({"a.yaml": text}).check().coverage.unchecked) == is_gap


def test_variable_does_not_excuse_a_syntax_error(repository):
    report = repository.write({"web.yaml": TEMPLATE.replace("EXPR", "$APP") + " - [\n"}).check()
    assert [item.rule for item in report.findings] == ["QOS901"]
    assert list_errors(report)


def test_missing_go_value_is_not_a_placeholder(repository):
    report = repository.write({"web.yaml": COMPLETE.replace("1Gi", "<nil>")}).check()
    assert [item.rule for item in report.findings] == ["QOS702"]
