"""Whether an object that is no workload reaches the API server as its file has it."""

from __future__ import annotations

from qoslint.cluster.inventory import Inventory
from qoslint.cluster.manifests.objects import LOCAL_CONFIG, KubeObject
from qoslint.cluster.manifests.workloads import is_hook_object
from qoslint.source.files.paths import iter_parents
from qoslint.source.path_roles import find_example_name


def is_applied(obj: KubeObject, inventory: Inventory) -> bool:
    """Return whether an object is applied as it is written, and stays."""
    if not obj.is_rendered:
        # A kustomization that is not built may change the file, and one that is leaves it out.
        layout = inventory.layout
        is_below = any(parent in layout.kustomizations for parent in iter_parents(obj.file))
        if is_below or obj.file in layout.references.applied:
            return False
    return not (obj.is_exported or is_hook_object(obj))


def is_sample(obj: KubeObject) -> bool:
    """Return whether a file such as `secret.example.yaml` is only there to be copied or read."""
    if obj.is_rendered:
        return False
    return bool(find_example_name(obj.file)) or LOCAL_CONFIG in obj.annotations
