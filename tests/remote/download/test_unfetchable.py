"""`qoslint fetch` is not offered for a source that it cannot download."""

import pytest

from tests.builders import pod
from tests.remote.download.builders import application, chart

pytestmark = pytest.mark.slow

KUSTOMIZATION = """\
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: flux-system, namespace: flux-system}
spec: {url: "https://example.com/deploy"}
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: flux-system, namespace: flux-system}
spec:
  path: ./apps
  sourceRef: {kind: GitRepository, name: flux-system}
  postBuild:
    substitute: %s
    substituteFrom: [{kind: Secret, name: settings}]
"""
RELEASE = """\
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: {name: charts, namespace: shop}
spec: {url: "%s"}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: shop, namespace: shop}
spec:
  chart:
    spec: {chart: web, version: "${VERSION}", sourceRef: {kind: HelmRepository, name: charts}}
"""
APPLICATION_SET = """\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: web}
spec:
  generators:
    - matrix:
        generators:
          - clusters: {selector: {matchLabels: {stage: prod}}}
          - git: {repoURL: "{{metadata.annotations.repository}}", directories: [{path: "apps/*"}]}
  template:
    metadata: {name: "web-{{name}}"}
    spec:
      source: {repoURL: "{{metadata.annotations.repository}}", path: "{{path}}"}
      destination: {server: "{{server}}", namespace: shop}
"""


def test_version_from_a_secret_has_a_remedy_that_works(project, server):
    server.add_chart("web", "1.0.0", chart())
    project.write(
        {
            "flux.yaml": KUSTOMIZATION % "{}",
            "apps/web.yaml": RELEASE % server.url,
            "broken.yaml": application(f"{server.url}/absent", "1.0.0", "chart: web"),
        }
    )
    report = project.run_json("check", "--fetch")
    remedies = {group["cause"]: group["remedy"] for group in report["coverage"]["unchecked"]}
    assert "fetch from 127.0.0.1 failed: not found" in remedies
    assert "--select QOS902" in remedies["remote source"]
    [finding] = [item for item in report["findings"] if item["at"]["file"] == "apps/web.yaml"]
    assert "`postBuild.substitute`" in finding["help"]

    project.write({"flux.yaml": KUSTOMIZATION % "{VERSION: 1.0.0}"})
    assert project.classes("--fetch") == {"shop-web": "BestEffort"}


def test_url_from_an_undeclared_cluster_has_a_remedy_that_works(repository):
    url = "https://example.com/deploy"
    files = {"set.yaml": APPLICATION_SET, "apps/web/pod.yaml": pod("web")}
    repository.write({".git/config": f'[remote "origin"]\n\turl = {url}\n', **files})
    [finding] = (item for item in repository.check().findings if item.rule == "QOS902")
    assert "For an ApplicationSet, add the cluster's `labels` and `annotations`" in finding.help

    cluster = f"{{name: prod, labels: {{stage: prod}}, annotations: {{repository: '{url}'}}}}"
    repository.write({".qoslint.yaml": f"clusters: [{cluster}]"})
    assert "QOS902" not in [item.rule for item in repository.check().findings]
    pods = {item["name"]: item["pods"] for item in repository.facts()["clusters"]}
    assert [item["namespace"] for item in pods["prod"]] == ["shop"]
