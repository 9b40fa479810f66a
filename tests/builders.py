"""Pods and workloads for tests that do not depend on the lines of a manifest.

`build_*` functions take and return data. `format_*` functions take and return YAML.
"""

import textwrap


def build_pod(name, *containers, **spec):
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name},
        "spec": {"containers": list(containers), **spec},
    }


def format_memory(request=None, limit=None):
    """Return `resources` with the amounts of memory that are given."""
    amounts = {"requests": request, "limits": limit}
    return format_resources(**{key: f"memory: {size}" for key, size in amounts.items() if size})


def format_resources(**lists):
    """Return `resources` for arguments such as `limits="cpu: 1"`."""
    return "{" + ", ".join(f"{key}: {{{amounts}}}" for key, amounts in lists.items()) + "}"


def format_container(resources="{}", name="app"):
    return f"{{name: {name}, image: x, resources: {resources}}}"


def format_pod(name, *containers, namespace=None, annotations=None, spec=""):
    """Return a Pod. `spec` has further lines of its spec, with any common indentation."""
    header = _format_header("v1", "Pod", name, namespace, annotations)
    return header + _format_spec(containers, spec)


def format_workload(
    name,
    *containers,
    kind="Deployment",
    namespace=None,
    replicas=None,
    labels="",
    annotations=None,
    spec="",
):
    """Return a workload of the group `apps`. `labels` has further labels of its pods."""
    fields = f"selector: {{matchLabels: {{app: {name}}}}}\n"
    if replicas is not None and kind != "DaemonSet":
        fields += f"replicas: {replicas}\n"
    template = f"metadata: {{labels: {{app: {name}, {labels}}}}}\n" + _format_spec(containers, spec)
    return _format_header("apps/v1", kind, name, namespace, annotations) + _nest(
        "spec", fields + _nest("template", template)
    )


def _format_header(api_version, kind, name, namespace, annotations):
    metadata = f"name: {name}, namespace: {namespace}" if namespace else f"name: {name}"
    if annotations is not None:
        metadata += f", annotations: {{{annotations}}}"
    return f"apiVersion: {api_version}\nkind: {kind}\nmetadata: {{{metadata}}}\n"


def _format_spec(containers, spec):
    listed = ", ".join(containers or [format_container()])
    return _nest("spec", f"containers: [{listed}]\n{textwrap.dedent(spec)}")


def _nest(key, lines):
    return f"{key}:\n{textwrap.indent(lines.rstrip(), '  ')}\n"
