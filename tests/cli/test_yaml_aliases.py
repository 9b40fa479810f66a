"""A YAML alias behaves like a copy of its anchor."""

import json

import pytest


@pytest.mark.slow
def test_helm_parameter_does_not_change_an_alias(repository, qoslint):
    pod = """\
{{- range $name, $resources := .Values.pods }}
---
apiVersion: v1
kind: Pod
metadata: {name: {{ $name }} }
spec: {containers: [{name: app, image: app, resources: {{ toJson $resources }} }]}
{{- end }}
"""
    repository.write(
        {
            "chart/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
            "chart/templates/pods.yaml": pod,
            "prod.yaml": "pods: {a: &size {limits: {cpu: 1, memory: 1Gi}}, b: *size}",
        }
    )
    result = qoslint(
        "pods", "chart", "--values=prod.yaml", "--set=pods.a.requests.cpu=100m", "-ojson"
    )
    assert [item["qos"] for item in json.loads(result.stdout)["pods"]] == [
        "Burstable",
        "Guaranteed",
    ]


def test_aliased_resources_of_a_custom_resource_are_checked(qoslint):
    manifest = """\
apiVersion: example.org/v1
kind: Database
metadata: {name: db}
spec:
  small: &small {requests: {memory: 512m}}
  resources: *small
"""
    assert "QOS701" in qoslint("check", "-", input=manifest).stdout
