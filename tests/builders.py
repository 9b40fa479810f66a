"""The pods, workloads and other objects that tests share.

There are three forms:

- `build_*` functions take and return data.
- `format_*` functions take and return compact YAML, for tests that do not depend on lines.
- `pod` and `deployment` return YAML with one field per line. Tests assert their line numbers, and
  append further lines to the container.

Without containers, a pod has one named `app`, with the given `requests` and `limits`. Other keyword
arguments are fields of the pod's spec:

    build_pod("db", limits={"memory": "1Gi"}, priorityClassName="high")
    format_pod("db", limits="memory: 1Gi", priorityClassName="high")
"""

import textwrap

# Takes a name and an amount, which may be a Helm expression or a Flux variable.
REQUESTING_POD = """\
apiVersion: v1
kind: Pod
metadata:
  name: %s
spec:
  containers:
    - name: app
      image: x
      resources:
        requests:
          memory: %s
"""
_API_VERSIONS = {"Job": "batch/v1", "Rollout": "argoproj.io/v1alpha1"}


def build_object(kind, name, namespace="shop", api_version="v1", **fields):
    metadata = {"name": name, "namespace": namespace} if namespace else {"name": name}
    return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}


def build_container(name="app", requests=None, limits=None, **fields):
    resources = _omit_none(requests=requests, limits=limits)
    return {"name": name, "image": "x", "resources": resources, **fields}


def build_memory_container(name="app", request=None, limit=None, **fields):
    """Return a container that sets only amounts of memory."""
    requests = {"memory": request} if request else None
    limits = {"memory": limit} if limit else None
    return build_container(name, requests, limits, **fields)


def build_containers(*resources):
    """Return the containers `c0`, `c1` and so on, one for each `resources` block."""
    return [build_container(f"c{n}", resources=block) for n, block in enumerate(resources)]


def build_pod_spec(*containers, requests=None, limits=None, **fields):
    return {"containers": list(containers) or [build_container("app", requests, limits)], **fields}


def build_pod(name, *containers, namespace=None, **spec):
    return build_object("Pod", name, namespace, spec=build_pod_spec(*containers, **spec))


def build_workload(name, *containers, kind="Deployment", namespace="shop", replicas=None, **spec):
    template = {"metadata": {"labels": {"app": name}}, "spec": build_pod_spec(*containers, **spec)}
    selector = {"matchLabels": {"app": name}}
    fields = _omit_none(replicas=replicas, selector=selector, template=template)
    return build_object(kind, name, namespace, _get_api_version(kind), spec=fields)


def format_memory(request=None, limit=None):
    """Return `resources` with the amounts of memory that are given."""
    amounts = {"requests": request, "limits": limit}
    return format_resources(**{key: f"memory: {size}" for key, size in amounts.items() if size})


def format_resources(**lists):
    """Return `resources` for arguments such as `limits="cpu: 1"`."""
    return "{" + ", ".join(f"{key}: {{{amounts}}}" for key, amounts in lists.items()) + "}"


def format_container(resources="{}", name="app", **fields):
    others = "".join(f"{key}: {value}, " for key, value in fields.items())
    return f"{{name: {name}, image: x, {others}resources: {resources}}}"


def format_pod(name, *containers, namespace=None, annotations=None, **spec):
    """Return a Pod. An argument `spec` has further lines of its spec, with any indentation."""
    header = _format_header("v1", "Pod", name, namespace, annotations)
    return header + _format_spec(containers, **spec)


def format_workload(
    name,
    *containers,
    kind="Deployment",
    namespace=None,
    replicas=None,
    labels="",
    annotations=None,
    **spec,
):
    """Return a workload. `labels` has further labels of its pods."""
    fields = f"selector: {{matchLabels: {{app: {name}}}}}\n"
    if replicas is not None and kind != "DaemonSet":
        fields += f"replicas: {replicas}\n"
    template = f"metadata: {{labels: {{app: {name}, {labels}}}}}\n"
    template += _format_spec(containers, **spec)
    header = _format_header(_get_api_version(kind), kind, name, namespace, annotations)
    return header + _nest("spec", fields + _nest("template", template))


def pod(name, resources="{}"):
    """Return a Pod without a namespace, whose `resources` are on line 9."""
    return (
        f"apiVersion: v1\nkind: Pod\nmetadata:\n  name: {name}\nspec:\n  containers:\n"
        f"    - name: app\n      image: app:1\n      resources: {resources}\n"
    )


def deployment(name="web", resources=None, namespace="shop", replicas=1, kind="Deployment"):
    """Return a workload that starts with `---`, and whose `resources` are on line 16."""
    count = "" if kind == "DaemonSet" else f"  replicas: {replicas}\n"
    return (
        f"---\napiVersion: {_get_api_version(kind)}\nkind: {kind}\n"
        f"metadata:\n  name: {name}\n  namespace: {namespace}\n"
        f"spec:\n{count}  selector: {{matchLabels: {{app: a}}}}\n"
        "  template:\n    metadata: {labels: {app: a}}\n    spec:\n      containers:\n"
        "        - name: app\n          image: app:1 # pinned\n"
    ) + (f"          resources: {resources}\n" if resources else "")


def _get_api_version(kind):
    return _API_VERSIONS.get(kind, "apps/v1")


def _omit_none(**fields):
    return {key: value for key, value in fields.items() if value is not None}


def _format_header(api_version, kind, name, namespace, annotations):
    metadata = f"name: {name}, namespace: {namespace}" if namespace else f"name: {name}"
    if annotations is not None:
        metadata += f", annotations: {{{annotations}}}"
    return f"apiVersion: {api_version}\nkind: {kind}\nmetadata: {{{metadata}}}\n"


def _format_spec(containers, requests=None, limits=None, spec="", **fields):
    resources = format_resources(**_omit_none(requests=requests, limits=limits))
    lines = f"containers: [{', '.join(containers) or format_container(resources)}]\n"
    for key, value in fields.items():
        lines += f"{key}: {value}\n"
    return _nest("spec", lines + textwrap.dedent(spec))


def _nest(key, lines):
    return f"{key}:\n{textwrap.indent(lines.rstrip(), '  ')}\n"
