"""A setting that is indented wrongly still reaches its pod, or the output says that it does not.

Each project is valid. Every line that leads to a setting is moved by one level in both directions,
alone and with its block. Every amount is unique, so it can be found in the pods.
"""

import json
import re

import pytest

from tests.conftest import Repository

CONTAINER = """\
- name: app
  image: registry.example/app:1
  env:
    - name: NODE
      valueFrom:
        fieldRef: {fieldPath: spec.nodeName}
  securityContext:
    runAsUser: 1000
"""
RESOURCES = """\
resources:
  requests:
    cpu: 101m
    memory: 102Mi
  limits:
    memory: 103Mi
"""
PRIORITY = "priorityClassName: checkout\n"
AMOUNTS = ("101m", "102Mi", "103Mi", "checkout")
CLASS = (
    "{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: checkout}, value: 9}"
)
_LEADS_TO_SETTING = re.compile(
    r"\s*(containers|\w*[rR]esources|requests|limits|cpu|memory|priorityClassName):"
)


def nest(path, text):
    for key in reversed(path.split(".")):
        text = f"{key}:\n" + indent(text)
    return text


def indent(text):
    return "".join(f"  {line}" for line in text.splitlines(keepends=True))


def item(text):
    return "- " + indent(text)[2:]


def nest_in_object(api_version, kind, spec):
    head = f"apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: web, namespace: shop}}\n"
    return head + nest("spec", spec)


def pod_spec(container=CONTAINER):
    containers = nest("containers", container + indent(RESOURCES))
    return nest("spec", "securityContext:\n  fsGroup: 1\n" + containers + PRIORITY)


def nest_in_workload(template, api_version="apps/v1", kind="Deployment"):
    template = nest("template", "metadata:\n  labels: {app: web}\n" + template)
    return nest_in_object(api_version, kind, "selector:\n  matchLabels: {app: web}\n" + template)


MANIFESTS = {
    "Deployment": nest_in_workload(pod_spec()),
    "Rollout": nest_in_workload(pod_spec(), "argoproj.io/v1alpha1", "Rollout"),
    "unknown kind": nest_in_workload(pod_spec(), "example.com/v1", "Widget"),
    "Elasticsearch": nest_in_object(
        "elasticsearch.k8s.elastic.co/v1",
        "Elasticsearch",
        nest(
            "nodeSets",
            item(
                "name: hot\ncount: 1\n" + nest("podTemplate", pod_spec("- name: elasticsearch\n"))
            ),
        ),
    ),
    "Grafana": nest_in_object(
        "grafana.integreatly.org/v1beta1",
        "Grafana",
        nest("deployment.spec.template", pod_spec("- name: grafana\n")),
    ),
    "Prometheus": nest_in_object(
        "monitoring.coreos.com/v1",
        "Prometheus",
        "podMetadata:\n  labels: {a: b}\n" + RESOURCES + PRIORITY,
    ),
    "CloudNativePG": nest_in_object(
        "postgresql.cnpg.io/v1", "Cluster", "storage:\n  size: 1Gi\n" + RESOURCES + PRIORITY
    ),
    "Kafka": nest_in_object(
        "kafka.strimzi.io/v1beta2",
        "Kafka",
        nest(
            "kafka", "replicas: 1\nconfig:\n  a: b\n" + RESOURCES + nest("template.pod", PRIORITY)
        ),
    ),
    "Workflow": nest_in_object(
        "argoproj.io/v1alpha1",
        "Workflow",
        nest(
            "templates", item("name: a\n" + nest("container", "image: a\n" + RESOURCES) + PRIORITY)
        ),
    ),
    "Rook": nest_in_object(
        "ceph.rook.io/v1", "CephCluster", nest("resources", RESOURCES.replace("resources", "mon"))
    ),
}
# Indented under a mapping of strings, `priorityClassName` is valid for the API server.
for kind in ("Deployment", "Rollout", "unknown kind", "Elasticsearch", "Grafana", "Prometheus"):
    MANIFESTS[f"{kind} with nodeSelector"] = re.sub(
        f"( +){PRIORITY}", r"\1nodeSelector:\n\1  pool: a\n\g<0>", MANIFESTS[kind]
    )
CHART = {
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/values.yaml": "server: {resources: {}}\n",
    "web/templates/web.yaml": nest_in_workload(
        nest(
            "spec",
            nest("containers", CONTAINER + "  resources: {{ toJson .Values.server.resources }}\n")
            + 'priorityClassName: "{{ .Values.server.priorityClassName }}"\n',
        )
    ),
}
VALUES = nest("server", "image:\n  tag: a\n" + RESOURCES + PRIORITY)
OVERLAY = {
    "web/kustomization.yaml": "resources: [web.yaml]\npatches: [{path: patch.yaml}]\n",
    "web/web.yaml": nest_in_workload(nest("spec.containers", CONTAINER)),
}
PATCH = nest_in_object("apps/v1", "Deployment", nest("template", pod_spec("- name: app\n")))


def iter_mistakes(text):
    lines = text.splitlines(keepends=True)
    depths = [len(line) - len(line.lstrip()) for line in lines]
    for start, line in enumerate(lines):
        if not _LEADS_TO_SETTING.match(line):
            continue
        block_end = start + 1
        while block_end < len(lines) and depths[block_end] > depths[start]:
            block_end += 1
        for end in {start + 1, block_end}:
            moved = lines[start:end]
            yield "".join([*lines[:start], indent("".join(moved)), *lines[end:]])
            if depths[start]:
                yield "".join([*lines[:start], *(text[2:] for text in moved), *lines[end:]])


def list_reached(repository):
    pods = [pod for cluster in repository.facts()["clusters"] for pod in cluster["pods"]]
    return {amount for amount in AMOUNTS if f'"{amount}"' in json.dumps(pods)}


def list_reported(repository):
    report = repository.check()
    reported = {
        (finding.rule, finding.message)
        for finding in report.findings
        if finding.severity.name == "ERROR" or finding.rule in ("QOS710", "QOS711", "QOS904")
    }
    return reported | {(group.cause, group.names) for group in report.coverage.unchecked}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "file", "text"),
    [
        *(pytest.param({}, "web.yaml", text, id=name) for name, text in MANIFESTS.items()),
        pytest.param(CHART, "web/values-prod.yaml", VALUES, id="Helm values"),
        pytest.param(OVERLAY, "web/patch.yaml", PATCH, id="Kustomize patch"),
    ],
)
def test_misindented_setting_reaches_a_pod_or_is_reported(tmp_path, files, file, text):
    repository = Repository(tmp_path).write({**files, "class.yaml": CLASS, file: text})
    expected, usual = list_reached(repository), list_reported(repository)
    assert expected == {amount for amount in AMOUNTS if amount in text}
    assert not any(rule in ("QOS710", "QOS711") for rule, _ in usual)
    silent = []
    for mistake in iter_mistakes(text):
        repository.write({file: mistake})
        if list_reported(repository) <= usual and list_reached(repository) != expected:
            silent.append(mistake)
    assert not silent, "\n---\n".join(silent)
