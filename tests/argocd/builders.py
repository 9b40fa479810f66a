"""The Applications, charts and manifests from which the scenarios are made."""

import json
from typing import NamedTuple

from tests.argocd.servers import API_VERSION, NAMESPACE
from tests.builders import build_object, format_container, format_workload

NAME = "SCENARIO_NAME"
"""Replaced everywhere by the scenario's name, which its Application and its namespace have too."""
URL = "REPOSITORY_URL"
"""Replaced everywhere by the URL of the scenario's own Git repository."""


class Refusal(NamedTuple):
    """An error of Argo CD or of the API server."""

    message: str
    """A part of the message that Argo CD shows."""
    rule: str = "QOS901"
    """The error that qoslint must report."""


class Scenario(NamedTuple):
    """A Git repository, and what Argo CD does with it."""

    deployer: dict
    """An Application or ApplicationSet. It is created by hand, and is in Git as `root.yaml`."""
    files: dict[str, str]
    expected: dict[str, dict] | Refusal
    """The `resources` that the API server stores, by the name of the workload."""
    difference: str = ""
    """Why qoslint is known to give another result."""


def application(path=None, *, sources=(), sync_options=(), name=NAME, namespace=NAME, **source):
    """Return an Application. Other keyword arguments, such as `helm`, are fields of its source."""
    repository = {"repoURL": URL, "targetRevision": "HEAD"}
    spec = {
        "project": "default",
        "destination": {"server": "https://kubernetes.default.svc", "namespace": namespace},
        "syncPolicy": {"automated": {}, "retry": {"limit": 0}, "syncOptions": list(sync_options)},
    }
    if path is not None:
        spec["source"] = {**repository, "path": path, **source}
    if sources:
        spec["sources"] = [repository | item for item in sources]
    return build_object("Application", name, NAMESPACE, API_VERSION, spec=spec)


def helm(**options):
    """Return an Application for the directory `chart`, with the given Helm options."""
    return application("chart", helm=options)


def application_set(generator, template, **fields):
    """Return an ApplicationSet with one generator. `template` is an Application."""
    template = {"metadata": {"name": template["metadata"]["name"]}, "spec": template["spec"]}
    spec = {"generators": [generator], "template": template, **fields}
    return build_object("ApplicationSet", NAME, NAMESPACE, API_VERSION, spec=spec)


def list_generator(*elements):
    return {"list": {"elements": list(elements)}}


def template_generator(element, **options):
    """Return a list generator whose own `template` sets only the given Helm options."""
    template = {"metadata": {}, "spec": {"source": {"helm": options}}}
    return {"list": {"elements": [element], "template": template}}


def git_generator(**fields):
    return {"git": {"repoURL": URL, "revision": "HEAD", **fields}}


def requests(memory, **others):
    """Return `resources` with a memory request, and with any other requests."""
    return {"requests": {"memory": memory, **others}}


def values(memory):
    """Return the text of Helm values that set the memory request."""
    return json.dumps({"resources": requests(memory)})


def parameter(value, name="resources.requests.memory", **fields):
    return {"name": name, "value": value, **fields}


def deployment(name="web", resources=None, **fields):
    """Return a manifest. `resources` is data, or else text such as a Helm expression."""
    if not isinstance(resources, str):
        resources = json.dumps(resources or requests("100Mi"))
    return format_workload(name, format_container(resources), **fields)


def hook(name, annotations):
    """Return the manifest of a Job with the given annotations."""
    container = format_container(json.dumps(requests("100Mi")))
    return f"""\
apiVersion: batch/v1
kind: Job
metadata: {{name: {name}, annotations: {{{annotations}}}}}
spec:
  template:
    spec: {{restartPolicy: Never, containers: [{container}]}}
"""


def chart(directory="chart", name="web", defaults=None, template="", dependency=""):
    """Return the files of a chart with one Deployment, which requests 100Mi by default.

    `template` replaces the expression for its `resources`. `dependency` names a chart beside it.
    """
    metadata = {"apiVersion": "v2", "name": directory, "version": "1.0.0"}
    if dependency:
        repository = f"file://../{dependency}"
        metadata["dependencies"] = [
            {"name": dependency, "version": "1.0.0", "repository": repository}
        ]
    return {
        f"{directory}/Chart.yaml": json.dumps(metadata),
        f"{directory}/values.yaml": json.dumps({"resources": defaults or requests("100Mi")}),
        f"{directory}/templates/app.yaml": deployment(
            name, template or "{{ toJson .Values.resources }}"
        ),
    }


def memory_patch(memory):
    """Return an entry of Kustomize's `patches` that sets the memory request of each Deployment."""
    path = "/spec/template/spec/containers/0/resources/requests/memory"
    operation = {"op": "replace", "path": path, "value": memory}
    return {"target": {"kind": "Deployment"}, "patch": json.dumps([operation])}


def kustomization(directory="app", **fields):
    """Return the files of a kustomization with the Deployment `web`, and with further fields."""
    header = {"apiVersion": "kustomize.config.k8s.io/v1beta1", "kind": "Kustomization"}
    return {
        f"{directory}/kustomization.yaml": json.dumps(
            header | {"resources": ["web.yaml"]} | fields
        ),
        f"{directory}/web.yaml": deployment(),
    }
