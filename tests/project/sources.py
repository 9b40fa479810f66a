"""Manifests for each kind of source, for the tests of incremental runs."""

import json

URL = "https://git.example/deploy"
FLUX_SOURCE = {"kind": "GitRepository", "name": "flux-system", "namespace": "flux-system"}


def manifest(api_version, kind, name, namespace, **fields):
    metadata = {"name": name} | ({"namespace": namespace} if namespace else {})
    content = {"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}
    return json.dumps(content, indent=1) + "\n"


def size(memory):
    return {"resources": {"limits": {"cpu": "1", "memory": memory}}}


def deployment(name, memory="256Mi", namespace="shop"):
    labels = {"app": name, "team": "shop"}
    pod = {"containers": [{"name": "app", "image": "app:1", **size(memory)}]}
    template = {"metadata": {"labels": labels}, "spec": pod}
    spec = {"selector": {"matchLabels": labels}, "template": template}
    return manifest("apps/v1", "Deployment", name, namespace, spec=spec)


def autoscaler(name):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    spec = {"scaleTargetRef": target, "maxReplicas": 3}
    return manifest("autoscaling/v2", "HorizontalPodAutoscaler", name, "shop", spec=spec)


def disruption_budget(name):
    spec = {"selector": {"matchLabels": {"team": "shop", "app": name}}, "maxUnavailable": 1}
    return manifest("policy/v1", "PodDisruptionBudget", name, "shop", spec=spec)


def limit_range(maximum):
    spec = {"limits": [{"type": "Container", "max": {"memory": maximum}}]}
    return manifest("v1", "LimitRange", "limits", "shop", spec=spec)


def application(name, path, **options):
    spec = {
        "source": {"repoURL": URL, "path": path, **options},
        "destination": {"name": "in-cluster", "namespace": "shop"},
    }
    return manifest("argoproj.io/v1alpha1", "Application", name, "argocd", spec=spec)


def flux_kustomization(name, path, **fields):
    spec = {"path": path, "sourceRef": FLUX_SOURCE, **fields}
    return manifest(
        "kustomize.toolkit.fluxcd.io/v1", "Kustomization", name, "flux-system", spec=spec
    )


def helm_release(name, memory="256Mi", **fields):
    chart = {"spec": {"chart": "charts/web", "sourceRef": FLUX_SOURCE}}
    spec = {"chart": chart, **({"values": size(memory)} if memory else {}), **fields}
    return manifest("helm.toolkit.fluxcd.io/v2", "HelmRelease", name, "shop", spec=spec)


GIT_REPOSITORY = manifest(
    "source.toolkit.fluxcd.io/v1", "GitRepository", "flux-system", "flux-system", spec={"url": URL}
)


def chart(directory):
    """Return a chart with one Deployment, which is named after the release."""
    template = deployment("{{ .Release.Name }}", "{{ .Values.resources.limits.memory }}")
    return {
        f"{directory}/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        f"{directory}/values.yaml": "resources: {limits: {memory: 128Mi}}\n",
        f"{directory}/templates/deployment.yaml": template,
    }


APP_OF_APPS = {
    "charts/apps/Chart.yaml": "{apiVersion: v2, name: apps, version: 1.0.0}",
    "charts/apps/templates/applications.yaml": """\
{{- range $name, $values := .Values.apps }}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: {{ $name }}, namespace: argocd}
spec:
  destination: {name: in-cluster, namespace: shop}
  source:
    repoURL: https://git.example/deploy
    path: charts/web
    helm: {valuesObject: {{ toJson $values }} }
{{- end }}
""",
}


def list_applications(memory_by_name):
    """Return the values of `APP_OF_APPS`."""
    lines = (
        f"  {name}:\n    resources:\n      limits:\n        memory: {memory}\n"
        for name, memory in memory_by_name.items()
    )
    return "apps:\n" + "".join(lines)
