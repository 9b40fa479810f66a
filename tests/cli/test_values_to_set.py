"""For a packaged chart, a finding names only the Helm values that its help says to edit."""

import json
import re

import pytest

from tests.remote.download.servers import pack

# Like Bitnami's charts, this one uses a preset unless the exporter has any resources of its own.
TEMPLATE = """\
apiVersion: v1
kind: Pod
metadata: {name: store}
spec:
  {{- if .Values.setup }}
  initContainers:
    - name: setup
      image: setup:1
      resources: {{- toYaml .Values.setup.resources | nindent 8 }}
  {{- end }}
  containers:
    - name: server
      image: server:1
      resources: {{- toYaml .Values.server.resources | nindent 8 }}
      volumeMounts: [{name: cache, mountPath: /cache}]
    {{- if .Values.exporter }}
    - name: exporter
      image: exporter:1
      {{- if .Values.exporter.resources }}
      resources: {{- toYaml .Values.exporter.resources | nindent 8 }}
      {{- else }}
      resources:
        requests: {cpu: 100m, memory: 64Mi, ephemeral-storage: 50Mi}
        limits: {memory: 128Mi, ephemeral-storage: 2Gi}
      {{- end }}
    {{- end }}
  volumes:
    - name: cache
      emptyDir: {{- toYaml .Values.cache | nindent 8 }}
"""
UNSET = {"resources": {}}
STORAGE_REQUEST = {"resources": {"requests": {"memory": "1Gi", "ephemeral-storage": "10Gi"}}}
STORAGE_LIMIT_KEY = "store.%s.resources.limits.ephemeral-storage"


def with_limit(resource, amount):
    return {"resources": {"limits": {resource: amount}}}


@pytest.fixture
def write_chart(repository):
    """Return a function that writes a chart whose packaged dependency has the given defaults."""

    def write(**defaults):
        metadata = "{apiVersion: v2, name: %s, version: 1.0.0}"
        files = {
            "store/Chart.yaml": metadata % "store",
            "store/values.yaml": json.dumps({"cache": {}, **defaults}),
            "store/templates/pod.yaml": TEMPLATE,
        }
        repository.write_file("charts/store-1.0.0.tgz").write_bytes(pack(files))
        repository.write({"Chart.yaml": metadata % "shop", "values.yaml": "store: {}"})

    return write


def list_named_values(finding):
    return re.findall(r"`(store\..*?)`", finding["help"])


@pytest.mark.parametrize(
    ("rule", "defaults", "keys"),
    [
        (
            "QOS416",
            {"setup": STORAGE_REQUEST, "server": STORAGE_REQUEST, "exporter": UNSET},
            [STORAGE_LIMIT_KEY % "server", STORAGE_LIMIT_KEY % "setup"],
        ),
        (
            "QOS416",
            {"setup": UNSET, "server": STORAGE_REQUEST, "exporter": UNSET},
            [STORAGE_LIMIT_KEY % "server"],
        ),
        (
            "QOS416",
            {"server": with_limit("ephemeral-storage", "0Mi")},
            [STORAGE_LIMIT_KEY % "server"],
        ),
        ("QOS104", {"server": with_limit("nvidia.com/gpu", 1)}, ["store.server.resources"]),
        ("QOS505", {"server": STORAGE_REQUEST, "cache": {"medium": "Memory"}}, []),
        (
            "QOS505",
            {
                "server": with_limit("memory", "1Gi"),
                "cache": {"medium": "Memory", "sizeLimit": "2Gi"},
            },
            ["store.cache.sizeLimit"],
        ),
    ],
    ids=["two requests", "one request", "zero limit", "GPU", "no sizeLimit", "large sizeLimit"],
)
def test_finding_names_the_values_to_edit(write_chart, findings, rule, defaults, keys):
    write_chart(**defaults)
    [finding] = findings({}, rule=rule)
    assert sorted(list_named_values(finding)) == keys


def test_named_storage_limit_removes_the_warning_and_keeps_the_sidecar(
    write_chart, findings, repository
):
    write_chart(server=STORAGE_REQUEST, exporter=UNSET)
    [before] = repository.facts()["clusters"][0]["pods"]
    [finding] = findings({}, rule="QOS416")
    [key] = list_named_values(finding)
    values = "20Gi"
    for step in reversed(key.split(".")):
        values = {step: values}

    assert findings({"values.yaml": json.dumps(values)}, rule="QOS416") == []

    [after] = repository.facts()["clusters"][0]["pods"]
    server, exporter = after["containers"]
    assert server["limits"] == {"ephemeral-storage": "20Gi"}
    assert exporter == before["containers"][1]


def test_lowering_the_storage_limit_of_a_sidecar_is_reported(write_chart, repository, gate):
    write_chart(server=STORAGE_REQUEST)
    values = json.dumps({"store": {"exporter": with_limit("ephemeral-storage", "1Gi")}}, indent=2)
    repository.write({"values.yaml": values}).commit()

    status, output = gate({"values.yaml": values.replace("1Gi", "100Mi")}, "--fail-on=warning")

    assert (status, "QOS416" in output) == (1, True), output
