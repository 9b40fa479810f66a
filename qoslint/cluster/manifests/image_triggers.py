"""OpenShift's image triggers, which fill in an image before any pod is created.

The convention is `image: " "`, because a pod template needs an image, and only a pod's own
validation rejects spaces. See openshift/library-go pkg/image/trigger/annotations.go.
"""

from __future__ import annotations

import json
from collections.abc import Iterator

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.fields import get_field, get_str, iter_mappings, iter_strings
from qoslint.k8s.api.pod import Container, Pod

_ANNOTATION = "image.openshift.io/triggers"


def fill_triggered_images(pod: Pod, workload: Workload) -> Pod:
    """Return the pod with a stand-in for each blank image that a trigger sets."""
    has_blank = any(item.image.isspace() for item in (*pod.init_containers, *pod.containers))
    if not has_blank or workload.object.kind == "Pod":
        return pod
    names = set(_iter_container_names(workload.object))
    paths = _list_field_paths(workload.object)

    def fill(containers: tuple[Container, ...], key: str) -> Iterator[Container]:
        for index, item in enumerate(containers):
            endings = f".{key}[{index}].image", f'.{key}[?(@.name=="{item.name}")].image'
            is_triggered = item.name in names or any(path.endswith(endings) for path in paths)
            yield item._replace(image="-") if is_triggered and item.image.isspace() else item

    return pod._replace(
        containers=tuple(fill(pod.containers, "containers")),
        init_containers=tuple(fill(pod.init_containers, "initContainers")),
    )


def _iter_container_names(obj: KubeObject) -> Iterator[str]:
    """Yield the containers that the triggers of a DeploymentConfig name."""
    for trigger in iter_mappings(get_field(obj.data, "spec", "triggers")):
        if trigger.get("type") == "ImageChange":
            yield from iter_strings(get_field(trigger, "imageChangeParams", "containerNames"))


def _list_field_paths(obj: KubeObject) -> list[str]:
    try:
        triggers = json.loads(obj.annotations.get(_ANNOTATION, "[]"))
    except (ValueError, RecursionError):
        return []
    return [get_str(trigger, "fieldPath") for trigger in iter_mappings(triggers)]
