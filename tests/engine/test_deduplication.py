"""Merging of violations across clusters."""

from textwrap import dedent

import pytest

pytestmark = pytest.mark.slow

CONFIG = """
clusters:
  - {name: east, paths: [clusters/east], nodes: [{name: e, capacity: {memory: 8Gi}}]}
  - {name: west, paths: [clusters/west], nodes: [{name: w, capacity: {memory: 16Gi}}]}
"""
BASE = """
apiVersion: v1
kind: Pod
metadata: {name: api}
spec:
  initContainers:
    - name: setup
      image: registry.example/api:1
      resources: {limits: {cpu: 10m}}
    - name: migrate
      image: registry.example/api:1
      resources: {limits: {cpu: 10m}}
  containers:
    - name: api
      image: registry.example/api:1
      resources: {limits: {cpu: "1", memory: 9Gi}}
"""
OVERLAY = "namespace: shop\nresources: [../../base]\n"
FILES = {
    ".qoslint.yaml": CONFIG,
    "base/kustomization.yaml": "resources: [pod.yaml]\n",
    "base/pod.yaml": dedent(BASE).lstrip("\n"),
    "clusters/east/kustomization.yaml": OVERLAY,
    "clusters/west/kustomization.yaml": OVERLAY,
}


def test_same_violation_in_two_clusters_is_reported_once(repository):
    report = repository.write(FILES).check()
    reported = [
        (finding.rule, finding.location.file, finding.clusters)
        for finding in report.findings
        if finding.rule in ("QOS102", "QOS801")
    ]
    assert reported == [
        ("QOS102", "base/pod.yaml", ("east", "west")),
        ("QOS801", "base/pod.yaml", ("east",)),
    ]


def test_distinct_problems_on_one_line_are_not_merged(repository):
    text = "metadata: {name: api, annotations: {qoslint.dev/expect-a: x, qoslint.dev/expect-b: y}}"
    files = FILES | {"base/pod.yaml": FILES["base/pod.yaml"].replace("metadata: {name: api}", text)}
    findings = [
        candidate
        for candidate in repository.write(files).check().findings
        if candidate.rule == "QOS905"
    ]
    assert len(findings) == 2
    assert {finding.clusters for finding in findings} == {("east", "west")}
