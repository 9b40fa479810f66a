"""The inputs and helpers that the tests of this directory share."""

import json
import textwrap

from tests.builders import build_object, deployment


def env(value, name="JAVA_TOOL_OPTIONS"):
    return f"          env: [{{name: {name}, value: '{value}'}}]\n"


def autoscaler(resource, container=None, **target):
    source = {"name": resource, "target": target or {"averageUtilization": 70}}
    metric = {"type": "Resource", "resource": source}
    if container:
        metric = {
            "type": "ContainerResource",
            "containerResource": {**source, "container": container},
        }
    spec = {"scaleTargetRef": {"kind": "Deployment", "name": "web"}, "metrics": [metric]}
    obj = build_object("HorizontalPodAutoscaler", "web", "shop", "autoscaling/v2", spec=spec)
    return f"---\n{json.dumps(obj)}\n"


def overlays(base, prod_patch=None):
    files = {
        "base/web.yaml": deployment("web", base),
        "base/kustomization.yaml": "resources: [web.yaml]\n",
    }
    for name in ("dev", "prod"):
        files[f"overlays/{name}/kustomization.yaml"] = (
            f"namespace: {name}\nresources: [../../base]\n"
        )
    if prod_patch:
        entry = "patches:\n  - target: {kind: Deployment}\n    patch: |\n"
        files[PROD] += entry + textwrap.indent(prod_patch.removeprefix("---\n"), " " * 6)
    return files


def generated_overlays(base, prod_patch=None):
    """Return overlays that cannot get a new patch, so that only their shared base can be edited."""
    files = overlays(base, prod_patch)
    return {name: GENERATED + text if "overlays" in name else text for name, text in files.items()}


def read_snippet(output, place):
    return textwrap.dedent(output.partition(f"{place}:\n")[2].partition("\n\n")[0]) + "\n"


GENERATED = "# DO NOT EDIT\n"
PROD = "overlays/prod/kustomization.yaml"


def chart(resources="{{ toJson .Values.app.resources }}", values="app:\n  resources: {} # none\n"):
    return {
        "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
        "web/values.yaml": values,
        "web/templates/app.yaml": deployment("{{ .Release.Name }}", resources),
    }


URL = "https://git.example/repo"
REMOTES = {".qoslint.yaml": f"remotes: {{'{URL}': .}}\n"}


def application_set(*environments, source="source"):
    entry = {"repoURL": URL, "targetRevision": "HEAD", "path": "apps/web"}
    spec = {
        "destination": {
            "name": "{{env}}" if environments[1:] else "in-cluster",
            "namespace": "shop",
        },
        source: entry if source == "source" else [entry],
    }
    template = {"metadata": {"name": "web-{{env}}"}, "spec": spec}
    generators = [{"list": {"elements": [{"env": name} for name in environments]}}]
    spec = {"generators": generators, "template": template}
    return build_object("ApplicationSet", "web", "argocd", "argoproj.io/v1alpha1", spec=spec)


def argo_application(name, source):
    """Return an Application that deploys to the cluster of its name."""
    spec = {
        "destination": {"name": name, "namespace": "shop"},
        "source": {"repoURL": URL, "targetRevision": "HEAD", **source},
    }
    obj = build_object("Application", name, "argocd", "argoproj.io/v1alpha1", spec=spec)
    return json.dumps(obj, indent=1)


def plugin_set(source):
    """Return an ApplicationSet that cannot be expanded."""
    template = json.loads(argo_application("{{env}}", source))
    spec = {
        "generators": [{"plugin": {"configMapRef": {"name": "tenants"}}}],
        "template": {"metadata": {"name": "web-{{env}}"}, "spec": template["spec"]},
    }
    obj = build_object("ApplicationSet", "tenants", "argocd", "argoproj.io/v1alpha1", spec=spec)
    return json.dumps(obj, indent=1)


def copy_resources(source, target):
    """Return `replacements` that give one Deployment the resources of another."""
    path = "spec.template.spec.containers.0.resources"
    entry = {
        "source": {"kind": "Deployment", "name": source, "fieldPath": path},
        "targets": [{"select": {"kind": "Deployment", "name": target}, "fieldPaths": [path]}],
    }
    return f"replacements: [{json.dumps(entry)}]\n"


def parameter_set(amount="{{mem}}", dev="100Mi", prod="100Mi"):
    """Return an ApplicationSet whose elements, on lines 8 and 9, give the request of `chart`."""
    return f"""\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: web, namespace: argocd}}
spec:
  generators:
    - list:
        elements:
          - {{env: dev, mem: "{dev}"}}
          - {{env: prod, mem: "{prod}"}}
  template:
    metadata: {{name: "web-{{{{env}}}}"}}
    spec:
      destination: {{name: "{{{{env}}}}", namespace: shop}}
      source:
        repoURL: {URL}
        path: chart
        helm:
          values: |
            resources:
              requests:
                memory: {amount}
"""
