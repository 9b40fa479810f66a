"""The pods of inflated charts that do not get the `namespace` of their kustomization.

    namespace: shop
    helmCharts: [{name: web}]

Kustomize 5.7 writes `shop` into the objects of the chart. Kustomize 5.8 only passes it to Helm, so
an object has no namespace unless its template prints one (api/internal/builtins
NamespaceTransformer.go). The deployer then decides where the object goes.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Collection

from qoslint.core.fields import as_mapping, get_field, get_str, iter_strings
from qoslint.core.results.findings import Notice, NoticeKind
from qoslint.renderers.kustomize.chart_releases import find_inflating_directories
from qoslint.renderers.kustomize.spelling import normalize_document
from qoslint.renderers.records import Overlay
from qoslint.renderers.target import RenderOutput, RenderTarget
from qoslint.source.document import parse_valid_documents
from qoslint.source.files.paths import is_under_any, join_path
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES

_POD_KINDS = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "Job", "CronJob", "Pod")


def find_skipped_namespace(
    target: RenderTarget, output: RenderOutput, read: Callable[[str], str | None]
) -> str:
    """Return the `namespace` of a kustomization, if the pods of its charts end up without it."""
    if not isinstance(target.spec, Overlay):
        return ""
    inflating = find_inflating_directories(output.inputs, read)
    if not inflating:
        return ""
    namespace = _find_build_namespace(target.spec, output.inputs, inflating, read)
    if namespace in ("", target.namespace):
        return ""
    return namespace if _has_pods_without_namespace(output) else ""


def is_refused_without_namespace(target: RenderTarget) -> bool:
    """Return whether Argo CD deploys the target, and has no namespace to give its objects.

    Argo CD does not sync such an object (controller/state.go, controller/sync.go).
    """
    return target.deployer in ("Application", "ApplicationSet") and not target.namespace


def report_skipped_namespace(target: RenderTarget, namespace: str) -> Notice:
    """Return a notice that says where the pods go instead of `namespace`, and what to set."""
    if is_refused_without_namespace(target):
        effect = (
            f"Argo CD then refuses to sync. They are checked in {namespace}, where Kustomize 5.7 "
            f"puts them. Set `destination.namespace: {namespace}`."
        )
    else:
        actual = target.namespace or "the namespace of your kubectl context"
        effect = f"They go to {actual}. Set `metadata.namespace` with a patch."
    return Notice(
        f"Kustomize 5.8 does not apply `namespace: {namespace}` to the workloads of the charts in "
        f"{target.name}. {effect}",
        *target.declared_at,
        kind=NoticeKind.HINT,
    )


def _find_build_namespace(
    overlay: Overlay,
    inputs: Collection[str],
    inflating: Collection[str],
    read: Callable[[str], str | None],
) -> str:
    """Return the outermost `namespace` in a chain of overlays, or "" if there is none."""
    if added := get_str(overlay.additions, "namespace"):
        return added
    kustomizations = {
        join_path(file, ".."): file
        for file in inputs
        if posixpath.basename(file) in KUSTOMIZATION_FILE_NAMES
    }
    directory = overlay.directory
    while file := kustomizations.pop(directory, None):
        for document in map(normalize_document, parse_valid_documents(file, read(file) or "")):
            if namespace := get_str(document.data, "namespace"):
                return namespace
            content = as_mapping(document.data)
            bases = list(iter_strings(content.get("resources")))
            names = iter_strings(content.get("components"))
            components = [join_path(directory, name) for name in names]
            has_component_chart = any(is_under_any(components, item) for item in inflating)
            # A base says nothing about the objects of its siblings, or of a chart that is added.
            if len(bases) == 1 and directory not in inflating and not has_component_chart:
                directory = join_path(directory, bases[0])
    return ""


def _has_pods_without_namespace(output: RenderOutput) -> bool:
    for name, text in output.texts:
        for document in parse_valid_documents(name, text):
            has_pods = get_field(document.data, "kind") in _POD_KINDS
            if has_pods and not get_field(document.data, "metadata", "namespace"):
                return True
    return False
