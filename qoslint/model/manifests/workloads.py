"""Workloads: the pod templates of Kubernetes objects."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import islice

from qoslint.core.findings import FieldPart, FieldRef
from qoslint.core.span import FieldPath, get_at_path
from qoslint.model.manifests.kinds import (
    KindRegistry,
    PodTemplatePaths,
    WorkloadKind,
    bind_wildcards,
    match_path_pattern,
    parse_path_pattern,
)
from qoslint.model.manifests.objects import (
    Fields,
    KubeObject,
    as_list,
    as_mapping,
    as_str,
    as_str_map,
)
from qoslint.model.manifests.placeholders import find_pod_placeholders, has_placeholder

REMOVED_API = "removed API"
"""Tag: the API version is of a built-in group and no longer served."""

KUSTOMIZED = "kustomize resource"
"""Tag: a kustomization names the file, and may change the object before it is applied."""

PATCHED = "kustomize patch"
"""Tag: a kustomization changes the resources of the containers."""

PARTIAL_APPLY = "partial apply"
"""Tag: server-side apply merges the object into one that already exists."""

UNKNOWN_KIND = "unknown kind"
"""Tag: an unregistered custom resource with a pod template at a conventional path."""

# Nearly all controllers keep their pod template at one of these paths.
_CONVENTIONAL_TEMPLATES = (
    PodTemplatePaths(
        parse_path_pattern("spec.template.spec"), parse_path_pattern("spec.template.metadata")
    ),
    PodTemplatePaths(
        parse_path_pattern("spec.jobTemplate.spec.template.spec"),
        parse_path_pattern("spec.jobTemplate.spec.template.metadata"),
    ),
)

_MAX_EMBEDDING = 3
_MAX_UNRESOLVED = 20


@dataclass(frozen=True, slots=True, eq=False)
class Workload:
    """One pod template of an object. An object with several yields several workloads.

    `spec_path` and `metadata_path` locate the PodSpec and the pod metadata in the object.
    `replicas` is None if it is invalid or the object does not determine it, as for a DaemonSet.
    """

    object: KubeObject
    spec_path: FieldPath
    metadata_path: FieldPath | None
    replicas: int | None
    tags: tuple[str, ...] = ()
    operator_changes: str = ""
    """A clause that describes how the operator changes the pods, or empty."""
    is_custom: bool = False
    """Whether the object is a custom resource, whose controller may fill in missing fields."""
    unresolved: tuple[FieldPath, ...] = ()
    """The QoS-relevant PodSpec fields that contain a placeholder such as `${CPU}`."""

    @property
    def pod_spec(self) -> Fields:
        """The PodSpec as written. Empty if missing or not a mapping."""
        return as_mapping(get_at_path(self.object.data, self.spec_path))

    @property
    def pod_metadata(self) -> Fields:
        """The metadata of the pod template. Empty if missing or not a mapping."""
        return (
            {}
            if self.metadata_path is None
            else as_mapping(get_at_path(self.object.data, self.metadata_path))
        )

    @property
    def pod_labels(self) -> dict[str, str]:
        """The labels that the pods get from the template."""
        return as_str_map(self.pod_metadata.get("labels"))

    @property
    def pod_annotations(self) -> dict[str, str]:
        """The annotations that the pods get from the template."""
        return as_str_map(self.pod_metadata.get("annotations"))

    def field_ref(self, path: FieldPath = (), part: FieldPart = FieldPart.ENTRY) -> FieldRef:
        """Return a reference to the field at `path` of the PodSpec."""
        return self.object.field_ref((*self.spec_path, *path), part)


def extract_workloads(obj: KubeObject, kinds: KindRegistry) -> Iterator[Workload]:
    """Yield a workload per pod template, in registry order and then document order."""
    for workload in _extract_at(obj, (), kinds, _detect_tags(obj)):
        if not (_is_server_side_applied(obj) and _lacks_required_fields(workload)):
            yield workload
        elif workload.pod_spec:
            yield replace(workload, tags=(*workload.tags, PARTIAL_APPLY))


def _is_server_side_applied(obj: KubeObject) -> bool:
    """Return whether the object may be meant to patch one that is managed elsewhere.

    Flux applies everything server-side, so only the annotations that mark a patch count.
    """
    annotations, rendered = obj.annotations, obj.document.source.rendered
    options = annotations.get("argocd.argoproj.io/sync-options", "")
    return "ServerSideApply=false" not in options and (
        "ServerSideApply=true" in options
        or (rendered is not None and rendered.server_side_apply)
        or annotations.get("kustomize.toolkit.fluxcd.io/ssa", "").lower() == "merge"
        or annotations.get("kustomize.toolkit.fluxcd.io/prune", "").lower() == "disabled"
    )


def _lacks_required_fields(workload: Workload) -> bool:
    obj = workload.object
    containers = as_list(workload.pod_spec.get("containers"))
    return not workload.is_custom and (
        not containers
        or any("image" not in as_mapping(container) for container in containers)
        or (obj.group == "apps" and get_at_path(obj.data, ("spec", "selector")) is None)
    )


def _extract_at(
    obj: KubeObject, root: FieldPath, kinds: KindRegistry, tags: tuple[str, ...]
) -> Iterator[Workload]:
    """Yield the workloads of the object embedded at `root`, or of `obj` if it is empty."""
    data = as_mapping(get_at_path(obj.data, root))
    # An item of a typed list inherits its kind from the list.
    api_version = as_str(data.get("apiVersion")) if root else obj.api_version
    name = as_str(data.get("kind")) if root else obj.kind
    group, _, version = api_version.rpartition("/")
    kind = kinds.find(group, name)
    if kind is None:
        for template_paths in _CONVENTIONAL_TEMPLATES:
            for path, spec in match_path_pattern(data, template_paths.spec):
                if isinstance(as_mapping(spec).get("containers"), list):
                    yield _build_workload(
                        obj, root, path, template_paths, (*tags, UNKNOWN_KIND), custom=True
                    )
        return
    if kind.served_versions is not None and version not in kind.served_versions:
        tags = (*tags, REMOVED_API)
    for template_paths in kind.templates:
        for path in _find_templates(data, kind, template_paths):
            yield _build_workload(obj, root, path, template_paths, tags, custom=not kind.is_builtin)
    if len(root) < _MAX_EMBEDDING:
        for embedded in kind.embedded_objects:
            for path, _ in match_path_pattern(data, embedded):
                yield from _extract_at(obj, (*root, *path), kinds, tags)


def _find_templates(
    data: Fields, kind: WorkloadKind, template_paths: PodTemplatePaths
) -> Iterator[FieldPath]:
    # A missing PodSpec is an error to report in a built-in kind, but most templates of custom
    # resources are optional.
    if kind.is_builtin:
        yield template_paths.spec
        return
    for path, spec in match_path_pattern(data, template_paths.spec):
        if isinstance(spec, dict):
            yield path


def _build_workload(
    obj: KubeObject,
    root: FieldPath,
    path: FieldPath,
    template_paths: PodTemplatePaths,
    tags: tuple[str, ...],
    *,
    custom: bool,
) -> Workload:
    metadata = (
        None
        if template_paths.metadata is None
        else bind_wildcards(template_paths.metadata, path, template_paths.spec)
    )
    template = (*root, *path)
    return Workload(
        object=obj,
        spec_path=template,
        metadata_path=None if metadata is None else (*root, *metadata),
        replicas=_count_replicas(get_at_path(obj.data, root), path, template_paths),
        tags=tags,
        operator_changes=template_paths.operator_changes,
        is_custom=custom,
        unresolved=_find_unresolved(obj, template),
    )


def _count_replicas(data: object, path: FieldPath, template_paths: PodTemplatePaths) -> int | None:
    if not template_paths.replicas:
        return template_paths.default_replicas
    numbers = []
    for factor in template_paths.replicas:
        number = get_at_path(data, bind_wildcards(factor, path, template_paths.spec))
        number = template_paths.default_replicas if number is None else number
        if isinstance(number, float) and number.is_integer():
            number = int(number)  # YAML's 2.0 reaches the API server as 2
        if not isinstance(number, int) or isinstance(number, bool) or number < 0:
            return None
        numbers.append(number)
    return math.prod(numbers)


def _detect_tags(obj: KubeObject) -> tuple[str, ...]:
    annotations = obj.annotations
    hooks = {hook.strip() for hook in annotations.get("helm.sh/hook", "").split(",")}
    tags = {
        "hook": "helm.sh/hook" in annotations or "argocd.argoproj.io/hook" in annotations,
        "test": bool(hooks & {"test", "test-success", "test-failure"}),
        "mirror": obj.kind == "Pod" and "kubernetes.io/config.mirror" in annotations,
        "static": obj.kind == "Pod" and annotations.get("kubernetes.io/config.source") == "file",
    }
    return tuple(tag for tag, applies in tags.items() if applies)


def _find_unresolved(obj: KubeObject, template: FieldPath) -> tuple[FieldPath, ...]:
    if not has_placeholder(obj.document.text):
        return ()
    return tuple(islice(find_pod_placeholders(get_at_path(obj.data, template)), _MAX_UNRESOLVED))
