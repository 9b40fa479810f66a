"""The inputs and helpers that the tests of this directory share."""

from textwrap import indent

ORIGIN = "https://github.com/acme/deploy"
APPS = {f"apps/{name}/deployment.yaml": "" for name in ("api", "web")}


def make_application_set(
    generators: str, path: str = "'{{path}}'", name: str = "x", extra_spec: str = ""
) -> str:
    return f"""\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {{name: all, namespace: argocd}}
spec:
{indent(extra_spec, "  ")}
  generators:
{indent(generators, "    ")}
  template:
    metadata: {{name: {name}}}
    spec:
      destination: {{namespace: shop}}
      source:
        repoURL: {ORIGIN}
        path: {path}
"""
