"""The inputs and helpers that the tests of this directory share."""

from qoslint.api import Project
from qoslint.config.loader import load_config
from qoslint.config.lookup import find_project
from qoslint.core.schema import validate_json
from qoslint.core.style import Style
from qoslint.project.plugin_loader import load_builtin_plugins
from qoslint.project.run_spec import RunSpec
from qoslint.project.selection.types import Selection
from qoslint.reports.explain.text.workload import render_explanation

CONFIG = """
    kubernetes: "{version}"
    clusters:
      - name: c
        paths: [.]
        complete: {complete}
        nodes:
          - {{name: n16, capacity: {{memory: 16Gi}}}}
          - {{name: old, capacity: {{memory: 8Gi}}, version: "1.31", cgroup: v1}}
"""


def build_explanation(directory, name, *what_if):
    project = find_project([str(directory)])
    return (
        Project(RunSpec(load_config(project, load_builtin_plugins()), Selection(project.paths)))
        .explain(name, what_if=what_if)
        .document
    )


def explain_manifest(repository, text, name="p", *, version="1.36", complete="true", what_if=()):
    """Write a manifest and return its verbose explanation, with spaces collapsed."""
    config = CONFIG.format(version=version, complete=complete)
    repository.write({".qoslint.yaml": config, "a.yaml": text})
    document = build_explanation(repository.root, name, *what_if)
    assert list(validate_json(document, "explain")) == []
    lines = render_explanation(document, Style(verbosity=1)).split("\n")
    return "\n".join(" ".join(line.split()) for line in lines)


def make_pod(resources, extra_spec="", name="p", namespace="default"):
    return f"""
    apiVersion: v1
    kind: Pod
    metadata: {{name: {name}, namespace: {namespace}}}
    spec:
      {extra_spec or "restartPolicy: Always"}
      containers:
        - {{name: app, image: x, resources: {resources}}}
"""
