"""The inputs and helpers that the tests of this directory share."""

import json
import re
import textwrap

from click.testing import CliRunner

from qoslint.cli.main import cli
from tests.scenarios.builders import make_limit_range

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: api, namespace: shop}
spec:
  containers:
    - name: app
      image: registry.example/app:1
      resources:
        requests: {cpu: "1", memory: 1Gi}
        limits: {cpu: "1", memory: 1Gi}
"""
INVALID_POD = POD.replace('limits: {cpu: "1"', "limits: {cpu: 500m").replace("api,", "bad,")
CLASS = "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: high}\nvalue: 9\n"
LOOSE, TIGHT = (
    make_limit_range("caps", "shop", f"max: {{memory: {size}}}") for size in ("2Gi", "512Mi")
)


def make_application(name, path):
    return textwrap.dedent(f"""\
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: {{name: {name}, namespace: argocd}}
        spec:
          source: {{repoURL: "https://git.example/fleet.git", path: {path}}}
          destination: {{name: prod, namespace: shop}}
    """)


def check(history, *arguments):
    result = CliRunner().invoke(cli, ["check", *arguments, "--format=json"], standalone_mode=False)
    assert result.exception is None
    return result.return_value, json.loads(result.stdout)


def list_errors(history, *arguments):
    status, report = check(history, *arguments)
    errors = [item for item in report["findings"] if item["severity"] == "error"]
    assert status == bool(errors)
    return errors


def accept_findings(history):
    """Commit a baseline of the current findings, and a configuration that uses it."""
    assert history.status("check", "--write-baseline=.qoslint-baseline.json") == 0
    return history.commit({".qoslint.yaml": "baseline: .qoslint-baseline.json\n"})


def follow_way_out(history, report):
    """Commit the one comment that a report offers, at the lines that it names."""
    pattern = r"add the comment `([^`]+)` at the end of (.*?)\.(?: |$)"
    [(comment, places)] = re.findall(pattern, " ".join(report.split()))
    for number, file in re.findall(r"line (\d+) of ([^\s,]+)", places):
        lines = (history.root / file).read_text().split("\n")
        lines[int(number) - 1] += f" {comment}"
        history.repository.write_file(file, "\n".join(lines))
    history.commit({})


FLUX_SYNC = """\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: apps, namespace: flux-system}
spec: {path: apps, sourceRef: {kind: GitRepository, name: fleet}}
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: fleet, namespace: flux-system}
spec: {url: "https://git.example/fleet.git"}
"""
REMOTE_APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: web, namespace: argocd}
spec:
  sources:
    - repoURL: https://charts.example
      chart: web
      targetRevision: 1.0.0
      helm: {valueFiles: [$values/values/web.yaml]}
    - {repoURL: "https://git.example/fleet.git", ref: values}
  destination: {name: prod, namespace: shop}
"""
REMOTE_RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: shop}
spec:
  chart: {spec: {chart: web, version: 1.0.0, sourceRef: {kind: HelmRepository, name: charts}}}
  valuesFrom: [{kind: ConfigMap, name: web}]
"""
VALUES_MAP = """\
apiVersion: v1
kind: ConfigMap
metadata: {name: web, namespace: shop}
data: {values.yaml: "replicas: 1"}
"""
CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/templates/pod.yaml": POD,
}
LOCAL_RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: web, namespace: shop}
spec:
  chart:
    spec:
      chart: web
      sourceRef: {kind: GitRepository, name: flux-system}
      valuesFiles: [absent.yaml, web/size.yaml]
"""
