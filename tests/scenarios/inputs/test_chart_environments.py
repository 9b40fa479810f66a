"""The values files and the Kubernetes version with which a chart is rendered."""

import json

import pytest
from click.testing import CliRunner

from qoslint.cli.main import cli
from qoslint.core.results.findings import Severity
from tests.scenarios.diff.builders import list_errors

pytestmark = pytest.mark.slow

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: "web-%s", namespace: shop}
spec:
  containers: [{name: app, image: app, resources: {requests: {memory: 1Gi}}}]
"""
CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/values.yaml": "size: default\nhost: a\n",
    "web/templates/pod.yaml": POD % '{{ required "no size" .Values.size }}',
}
FORM = "size: form\nresources: {requests: {cpu: 1}}\n"
APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: web, namespace: argocd}
spec:
  source: {repoURL: "https://git.example/fleet.git", path: web, helm: {valueFiles: [%s]}}
  destination: {%s, namespace: shop}
"""


@pytest.fixture
def run(repository, monkeypatch):
    monkeypatch.chdir(repository.root)
    return lambda *arguments: CliRunner().invoke(cli, arguments, catch_exceptions=False).stdout


def list_pods(run):
    pods = json.loads(run("pods", "-o", "json"))["pods"]
    return {pod["cluster"]: pod["name"] for pod in pods if pod["name"].startswith("web-")}


@pytest.mark.parametrize(
    "file",
    [
        "web/values.template.yaml",
        "web/values.tmpl.yml",
        "web/values.tpl.yaml",
        "web/env/values.template.yaml",
        "values.template.yaml",
    ],
)
def test_values_template_is_left_out_as_an_example(repository, run, file):
    repository.write(CHART | {file: FORM, "web/values-prod.yaml": "host: b"})
    assert list_pods(run) == {"prod": "web-default"}
    assert "its path suggests an example" in " ".join(run("check", "-v").split())
    assert file.rpartition("/")[2] not in run("init")


@pytest.mark.parametrize(
    "files",
    [
        pytest.param({"web/values-prod.template.yaml": FORM}, id="environment"),
        pytest.param(
            {"app.yaml": APPLICATION % ("values.template.yaml", "name: prod")}, id="deployer"
        ),
        pytest.param(
            {
                ".qoslint.yaml": "charts:\n"
                "  - {path: web, environments: {prod: {values: [values.template.yaml]}}}"
            },
            id="charts",
        ),
    ],
)
def test_values_template_of_an_environment_is_used(repository, run, files):
    repository.write(CHART | {"web/values.template.yaml": FORM} | files)
    assert list_pods(run) == {"prod": "web-form"}


@pytest.mark.parametrize(("defaults", "name"), [("size: own", "web-own"), ("", "web-form")])
def test_values_template_is_tried_only_if_nothing_else_renders(repository, run, defaults, name):
    repository.write(CHART | {"web/values.yaml": defaults, "web/values.template.yaml": FORM})
    assert list(list_pods(run).values()) == [name]


def test_old_mistake_in_a_values_template_does_not_block_once_it_is_tried(history):
    pod = CHART["web/templates/pod.yaml"].replace(
        "1Gi}", "1Gi}, limits: {memory: {{ .Values.limit }} }"
    )
    files = {
        "web/templates/pod.yaml": pod,
        "web/values.yaml": "limit: 1Gi",
        "web/values.template.yaml": "size: form\nlimit: 512Mi",
        "web/values-prod.yaml": "size: prod",
    }
    history.commit(CHART | files).git("rm", "web/values-prod.yaml")
    assert list_errors(history, "--staged") == []
    [finding] = [item for item in history.repository.check().findings if item.rule == "QOS201"]
    assert finding.severity is Severity.WARNING


CLUSTER_SECRET = """\
apiVersion: v1
kind: Secret
metadata: {name: prod, namespace: argocd, labels: {argocd.argoproj.io/secret-type: cluster}}
stringData: {name: prod, server: "https://prod.example"}
"""


@pytest.mark.parametrize(
    ("file", "destination", "entry", "expected"),
    [
        pytest.param("argo/web.yaml", "name: prod", "", {"prod": "web-32"}, id="outside paths"),
        pytest.param("lab/web.yaml", "name: prod", "", {"prod": "web-32"}, id="in other paths"),
        pytest.param(
            "argo/web.yaml", "server: 'https://prod.example'", "", {"prod": "web-32"}, id="server"
        ),
        pytest.param(
            "argo/web.yaml",
            "name: prod",
            "destination: 'https://prod.example'",
            {"prod": "web-32"},
            id="entry with the server",
        ),
        pytest.param(
            "lab/prod/web.yaml",
            "server: 'https://kubernetes.default.svc'",
            "",
            {"lab": "web-35"},
            id="directory with the name of another cluster",
        ),
    ],
)
def test_chart_gets_the_version_of_its_cluster(repository, run, file, destination, entry, expected):
    config = (
        "clusters:\n"
        "  - {name: lab, kubernetes: '1.35', paths: [lab]}\n"
        f"  - {{name: prod, kubernetes: '1.32', paths: [tools], {entry}}}\n"
    )
    files = {
        ".qoslint.yaml": config,
        "web/templates/pod.yaml": POD % "{{ .Capabilities.KubeVersion.Minor }}",
        "lab/secret.yaml": CLUSTER_SECRET,
        "tools/pod.yaml": POD.replace("web-%s", "tool"),
        file: APPLICATION % ("", destination),
    }
    repository.write(CHART | files)
    assert list_pods(run) == expected
