"""The inputs and helpers that the tests of this directory share."""

from functools import partial
from textwrap import indent

from qoslint.core.results.findings import Notice
from qoslint.gitops.argocd.resolver import resolve_argocd_targets
from qoslint.gitops.deployer_rows import DeployerRows
from qoslint.gitops.handles import ObjectHandle, list_objects, outline_object
from qoslint.source.files.recorder import Recorder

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


def make_config_map(name: str, data: str, namespace: str = "shop") -> str:
    return f"""\
apiVersion: v1
kind: ConfigMap
metadata: {{name: {name}, namespace: {namespace}}}
data:
{indent(data, "  ")}
"""


def resolve_argocd(objects, repository, rows):
    return resolve_argocd_targets(objects, repository, rows, {})


def resolve_documents(resolve, documents, repository):
    """Return the notices and the complete targets that a resolver finds in the documents."""
    objects = list_objects(documents)
    handles = [
        ObjectHandle(
            outline_object(obj),
            obj.place,
            obj.namespace,
            str(index),
            partial(objects.__getitem__, index),
        )
        for index, obj in enumerate(objects)
    ]
    rows = DeployerRows(Recorder(), repository.templates)
    return [
        item if isinstance(item, Notice) else rows.complete([item])[0]
        for item in resolve(handles, repository, rows)
    ]
