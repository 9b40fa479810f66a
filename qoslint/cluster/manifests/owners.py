"""Owner references of the objects in a live cluster."""

from __future__ import annotations

import re
from collections.abc import Iterator

from qoslint.core.fields import Fields, as_list, as_mapping, as_str, get_str

_SCHEDULED_JOB = re.compile(r"(.+)-[0-9]{8}")
_HASH_LABELS = {
    "pod-template-hash": ("apps", "Deployment"),
    "rollouts-pod-template-hash": ("argoproj.io", "Rollout"),
}


def iter_controllers(metadata: Fields) -> Iterator[tuple[str, str, str]]:
    """Yield (group, kind, name) of each owner, followed by the owner that its name implies."""
    for reference in map(as_mapping, as_list(metadata.get("ownerReferences"))):
        group = as_str(reference.get("apiVersion")).rpartition("/")[0]
        kind, name = as_str(reference.get("kind")), as_str(reference.get("name"))
        # Some operators omit `controller`. A Pod owns other objects only to have them deleted.
        is_controller = reference.get("controller") is True or "." in group
        if not is_controller or kind == "Pod":
            continue
        yield group, kind, name
        if kind == "Job" and (match := _SCHEDULED_JOB.fullmatch(name)):
            yield "batch", "CronJob", match[1]
        config = get_str(metadata, "labels", "deploymentconfig")
        if kind == "ReplicationController" and config and name.rpartition("-")[0] == config:
            yield "apps.openshift.io", "DeploymentConfig", config
        for label, group_kind in _HASH_LABELS.items():
            if kind == "ReplicaSet" and (suffix := get_str(metadata, "labels", label)):
                yield *group_kind, name.removesuffix(f"-{suffix}")
