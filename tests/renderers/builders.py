"""The inputs and helpers that the tests of this directory share."""

import sys

from qoslint.api import Project
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.run_spec import RunSpec
from tests.reuse.fixtures import REUSE_EVENT

BUILTIN_PLUGINS = load_builtin_plugins()
CANARY = "canary-7f3a91c2"
STARTED_COMMANDS = []
CHART = {
    "charts/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 0.1.0\n",
    "charts/web/values.yaml": f"""
        password: {CANARY}
        resources:
          requests: {{cpu: 100m}}
        """,
    "charts/web/templates/all.yaml": """
        apiVersion: v1
        kind: Secret
        metadata: {name: web}
        stringData:
          password: {{ .Values.password }}
          twice: {{ .Values.password | b64enc }}
        ---
        # of the application
        apiVersion: v1
        kind: ConfigMap
        metadata: {name: web}
        data:
          template: |
            containers: {{ .Values.password }}
        ---
        apiVersion: v1
        kind: List
        items:
          - apiVersion: v1
            kind: Secret
            metadata: {name: inner, annotations: {was: "{{ .Values.password }}"}}
            data: {password: "{{ .Values.password | b64enc }}"}
        ---
        apiVersion: example.org/v1
        kind: Schema
        metadata: {name: web}
        spec: {template: {kind: {type: string}}}
        ---
        apiVersion: apps/v1
        kind: Deployment
        metadata: {name: web}
        spec:
          selector: {matchLabels: {app: web}}
          template:
            metadata: {labels: {app: web}}
            spec:
              containers:
                - name: web
                  image: web:1
                  resources: {{- toYaml .Values.resources | nindent 12 }}
        """,
}
OVERLAY = {
    "base/kustomization.yaml": f"""
        resources: [pod.yaml]
        secretGenerator:
          - name: s
            literals: [password={CANARY}]
        configMapGenerator:
          - name: c
            literals: [text={CANARY}]
        """,
    "base/pod.yaml": """
        apiVersion: v1
        kind: Pod
        metadata: {name: p}
        spec:
          containers:
            - name: p
              image: p:1
              resources: {requests: {cpu: 100m}}
              envFrom: [{secretRef: {name: s}}, {configMapRef: {name: c}}]
        """,
}


def _record_process(event, arguments):
    if event in ("subprocess.Popen", REUSE_EVENT):
        STARTED_COMMANDS.append(arguments[1])


sys.addaudithook(_record_process)


def make_application(name, path):
    return f"""
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: {{name: {name}, namespace: argocd}}
        spec:
          source: {{repoURL: https://github.com/acme/fleet, path: {path}}}
          destination: {{namespace: {name}}}
        """


def make_cached_runner(repository, directory):
    """Return a function that runs a command and returns (result, process count)."""

    def run(function=Project.check):
        inputs = find_project([str(repository.root)])
        config = load_config(inputs, BUILTIN_PLUGINS)
        config = config._replace(rendering=config.rendering._replace(cache=directory))
        STARTED_COMMANDS.clear()
        result = function(Project(RunSpec(config)))
        return result, len(STARTED_COMMANDS)

    run.directory = directory
    return run


def assert_second_run_is_cached(run, function=Project.check):
    first, started = run(function)
    assert started > 0
    second, started = run(function)
    assert second == first
    assert started == 0
    return first
