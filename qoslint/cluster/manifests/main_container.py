"""The choice of a pod's main container, which Kubernetes itself does not define.

For the Deployment `monitoring-grafana` of the chart `grafana`:

    grafana-sc-dashboard    the first container
    grafana                 the main one, because the workload's name ends with it
"""

from __future__ import annotations

from qoslint.cluster.manifests.workloads import Workload
from qoslint.core.fields import as_list, as_mapping, as_str

_DEFAULT_CONTAINER = "kubectl.kubernetes.io/default-container"


def find_main_container(workload: Workload) -> int:
    """Return the index of the main container in the `containers` of the manifest."""
    containers = as_list(workload.pod_spec.get("containers"))
    if len(containers) < 2:
        return 0
    names = [as_str(as_mapping(item).get("name")) for item in containers]
    annotated = workload.pod_annotations.get(_DEFAULT_CONTAINER)
    if annotated in names:
        return names.index(annotated)
    # The name of a template is like `stack/charts/grafana/templates/deployment.yaml`.
    chart = workload.object.document.source.name.rpartition("/templates/")[0].rpartition("/")[2]
    words = f"-{workload.object.name}-"

    def measure_likeness(name: str) -> tuple[bool, bool, int]:
        shared_length = len(name) if f"-{name}-" in words else 0
        return words.endswith(f"-{name}-"), name == chart, shared_length

    return names.index(max(names, key=measure_likeness))
