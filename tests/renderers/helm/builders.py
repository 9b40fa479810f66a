"""The inputs and helpers that the tests of this directory share."""

import json

POD = """\
apiVersion: v1
kind: Pod
metadata: {name: "{{ .Release.Name }}-{{ .Chart.Name }}"}
spec:
  priorityClassName: "{{ .Values.server.priorityClassName }}"
  containers:
    - name: app
      image: app
      resources: {{ toJson .Values.server.resources }}
"""
DEFAULTS = "server: {resources: {requests: {memory: 1Gi}}}\n"


def chart(directory="web", template=POD, values=DEFAULTS, **metadata):
    name = directory.rpartition("/")[2]
    return {
        f"{directory}/Chart.yaml": json.dumps(
            {"apiVersion": "v2", "name": name, "version": "1.0.0", **metadata}
        ),
        f"{directory}/values.yaml": values,
        f"{directory}/templates/pod.yaml": template,
    }


REMOTE = {"name": "db", "version": "1.0.0", "repository": "https://example.com"}
