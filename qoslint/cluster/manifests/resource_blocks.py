"""The `resources` blocks of custom resources that are outside any PodSpec."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.cluster.manifests.kinds import WorkloadKind, match_path_pattern
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.fields import as_mapping, iter_children
from qoslint.core.span import FieldPath
from qoslint.k8s.api.pod import CPU, EPHEMERAL_STORAGE, MEMORY

# Built-in kinds, policies and deployers mention resources without creating pods.
_PODLESS_GROUPS = (
    ".k8s.io",
    ".kyverno.io",
    ".gatekeeper.sh",
    ".fluxcd.io",
    ".fluxcd.controlplane.io",
)


def is_custom_resource(obj: KubeObject) -> bool:
    """Return whether the object's API group may belong to an operator that creates pods."""
    is_application = obj.group == "argoproj.io" and obj.kind.startswith("Application")
    return not is_application and "." in obj.group and not f".{obj.group}".endswith(_PODLESS_GROUPS)


def find_resource_blocks(obj: KubeObject, kind: WorkloadKind | None) -> Iterator[FieldPath]:
    """Yield the paths of the mappings with `requests` and `limits`.

    These are the paths that the kind lists. For an unknown or opaque kind, or one with roles, they
    are the blocks at or directly below a key that contains `resource`.
    """
    if kind is None or kind.is_opaque or kind.roles:
        yield from _search_blocks(obj.data.get("spec"), ("spec",))
    else:
        for pattern in kind.resources:
            yield from (path for path, _ in match_path_pattern(obj.data, pattern))


def _search_blocks(
    value: object, path: FieldPath, *, in_resources: bool = False
) -> Iterator[FieldPath]:
    is_resources = "resource" in str(path[-1]).lower()
    has_amount = (is_resources or in_resources) and any(
        name in as_mapping(as_mapping(value).get(field))
        for field in ("requests", "limits")
        for name in (CPU, MEMORY, EPHEMERAL_STORAGE)
    )
    if has_amount:
        yield path
    for key, child in iter_children(value):
        if isinstance(child, (dict, list)):
            yield from _search_blocks(child, (*path, key), in_resources=is_resources)
