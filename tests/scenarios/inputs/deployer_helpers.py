"""Builders of a small chart and of the objects that deploy it."""

import json

URL = "https://git.example/fleet.git"
POD = """\
apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop%s}
spec:
  containers:
    - name: app
      image: registry.example/app:1
      resources: %s
"""
CHART = {
    "chart/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "chart/values.yaml": """\
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {cpu: 500m, memory: 256Mi}
""",
    "chart/templates/pod.yaml": POD % ("", "{{ toJson .Values.resources }}"),
}


def dump(*objects):
    return "\n---\n".join(json.dumps(item, indent=1) for item in objects) + "\n"


def make(api_version, kind, name, namespace, **fields):
    metadata = {"name": name, "namespace": namespace}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}


def make_application(path="chart", name="web", namespace="argocd", spec=None, **source):
    spec = {
        "destination": {"name": "in-cluster", "namespace": "shop"},
        "source": {"repoURL": URL, "path": path, **source},
        **(spec or {}),
    }
    return make("argoproj.io/v1alpha1", "Application", name, namespace, spec=spec)


def make_set(application, **fields):
    template = {"metadata": {"name": application["metadata"]["name"]}, "spec": application["spec"]}
    spec = {"generators": [{"list": {"elements": [{"a": "b"}]}}], "template": template, **fields}
    return make("argoproj.io/v1alpha1", "ApplicationSet", "all", "argocd", spec=spec)


FLUX_SOURCE = {"kind": "GitRepository", "name": "flux-system", "namespace": "flux-system"}
GIT_REPOSITORY = make(
    "source.toolkit.fluxcd.io/v1", "GitRepository", "flux-system", "flux-system", spec={"url": URL}
)


def make_kustomization(path, **spec):
    spec = {"path": path, "sourceRef": FLUX_SOURCE, **spec}
    version = "kustomize.toolkit.fluxcd.io/v1"
    return make(version, "Kustomization", "apps", "flux-system", spec=spec)


def make_release(**spec):
    if "chartRef" not in spec:
        spec.setdefault("chart", {"spec": {"chart": "chart", "sourceRef": FLUX_SOURCE}})
    return make("helm.toolkit.fluxcd.io/v2", "HelmRelease", "web", "shop", spec=spec)


def get_pod(repository, *paths):
    """Return the only pod of the repository, as in the output of `pods`."""
    (pod,) = (pod for cluster in repository.facts(*paths)["clusters"] for pod in cluster["pods"])
    return pod


def get_limits(repository, container="app"):
    (entry,) = (item for item in get_pod(repository)["containers"] if item["name"] == container)
    return entry["limits"]
