"""The inputs and helpers that the tests of this directory share."""

from qoslint.config.file import parse_config_text
from qoslint.config.loader import load_config
from qoslint.config.lookup import ProjectInputs
from qoslint.project.plugin_loader import load_builtin_plugins
from tests.builders import format_container, format_memory, format_workload

BUILTIN_PLUGINS = load_builtin_plugins()


def limited_deployment(name, namespace="shop", memory="64Mi", labels=""):
    """Return a Deployment that requests `memory`, and has a limit of 256Mi."""
    container = format_container(format_memory(memory, "256Mi"))
    return format_workload(f'"{name}"', container, namespace=namespace, labels=labels)


def limit_range(namespace="namespace: shop"):
    return f"""\
apiVersion: v1
kind: LimitRange
metadata: {{name: defaults, {namespace}}}
spec: {{limits: [{{type: Container, default: {{memory: 1Gi}}}}]}}
"""


def application(name, path, destination='server: "https://kubernetes.default.svc"'):
    return f"""\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {{name: {name}, namespace: argocd}}
spec:
  project: default
  source: {{repoURL: https://git.example/shop/deploy, targetRevision: main, path: {path}}}
  destination: {{{destination}, namespace: shop}}
"""


def flux_kustomization(name, path):
    return f"""\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {{name: {name}, namespace: flux-system}}
spec:
  interval: 10m
  path: ./{path}
  prune: true
  sourceRef: {{kind: GitRepository, name: flux-system}}
"""


def kustomization(*resources, memory=""):
    text = "resources:\n" + "".join(f"  - {resource}\n" for resource in resources)
    path = "/spec/template/spec/containers/0/resources/requests/memory"
    patch = f"""\
patches:
  - target: {{kind: Deployment}}
    patch: |
      - {{op: replace, path: {path}, value: {memory}}}
"""
    return text + (patch if memory else "")


def chart(directory, **values):
    template = limited_deployment("{{ .Chart.Name }}", "", "{{ .Values.memory }}")
    return {
        f"{directory}/Chart.yaml": f"apiVersion: v2\nname: {directory}\nversion: 1.0.0\n",
        f"{directory}/templates/web.yaml": template,
        f"{directory}/values.yaml": "memory: 64Mi\n",
        **{f"{directory}/{name}": text for name, text in values.items()},
    }


def overlays(**namespace):
    return {
        "web/base/web.yaml": limited_deployment("web", **namespace),
        "web/base/kustomization.yaml": kustomization("web.yaml"),
        "web/overlays/staging/kustomization.yaml": kustomization("../../base"),
        "web/overlays/prod/kustomization.yaml": kustomization("../../base", memory="128Mi"),
    }


def make_config(root, text=""):
    file = parse_config_text(text, root, ".qoslint.yaml", "") if text else None
    return load_config(ProjectInputs(root, (".",), file), BUILTIN_PLUGINS)
