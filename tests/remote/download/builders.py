"""The inputs and helpers that the tests of this directory share."""

import subprocess

from tests.builders import pod
from tests.remote.download.servers import pack

GUARANTEED = "{limits: {cpu: 1, memory: 1Gi}}"
BURSTABLE = "{limits: {memory: 1Gi}}"


def chart_files(version="1.0.0", resources="{}", name="web"):
    return {
        f"{name}/Chart.yaml": f"apiVersion: v2\nname: {name}\nversion: {version}\n",
        f"{name}/values.yaml": f"app:\n  resources: {resources}\n",
        f"{name}/templates/pod.yaml": pod(
            "{{ .Release.Name }}-{{ .Chart.Name }}",
            "{{ toYaml .Values.app.resources | nindent 8 }}",
        ),
    }


def chart(*arguments, **keywords):
    return pack(chart_files(*arguments, **keywords))


def _build(api_version, kind, name, spec):
    body = "".join(f"  {line}\n" for line in spec)
    metadata = f"{{name: {name}, namespace: shop}}"
    return f"---\napiVersion: {api_version}\nkind: {kind}\nmetadata: {metadata}\nspec:\n{body}"


def application(url, revision, *fields, name="a"):
    source = (f"repoURL: '{url}'", f"targetRevision: '{revision}'", *fields)
    return argo_object("source:", *(f"  {line}" for line in source), name=name)


def argo_object(*spec, name="a", kind="Application"):
    return _build("argoproj.io/v1alpha1", kind, name, ("destination: {namespace: shop}", *spec))


def flux_source(kind, url, *spec):
    return _build("source.toolkit.fluxcd.io/v1", kind, "src", (f"url: {url}", *spec))


def release(*spec, name="a"):
    return _build("helm.toolkit.fluxcd.io/v2", "HelmRelease", name, spec)


def chart_spec(version, kind="HelmRepository"):
    fields = ("chart: web", f"version: '{version}'", f"sourceRef: {{kind: {kind}, name: src}}")
    return ("chart:", "  spec:", *(f"    {line}" for line in fields))


def flux_kustomization(kind, path):
    spec = (f"path: {path}", f"sourceRef: {{kind: {kind}, name: src}}")
    return _build("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "a", spec)


def run_hook(project, files):
    """Stage the files, check them as the hook does, and commit them. Return the report."""
    project.write(files)
    subprocess.run(["git", "add", "-A"], cwd=project.root, check=True)
    report = project.run_json("check", "--staged", "--fetch")
    project.commit()
    return report


def deploy(server, version, name="a", replicas=1):
    values = f"helm: {{valuesObject: {{replicas: {replicas}}}}}"
    return {f"{name}.yaml": application(server.url, version, "chart: web", values, name=name)}
