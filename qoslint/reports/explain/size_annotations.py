"""The annotations that size an injected container, which the advice of `explain` names."""

from collections.abc import Iterable

from qoslint.cluster.admission.effective_pod import EffectivePod
from qoslint.cluster.manifests.objects import RESOURCE_LISTS


def find_size_annotations(
    effective: EffectivePod, container: str, resources: Iterable[str]
) -> list[str]:
    """Return the keys for the request and the limit of each resource, if the pod has any of them.

    Such an annotation overrides the injector, so configuring the injector would not help.
    """
    fields = [(name, resource) for resource in resources for name in RESOURCE_LISTS]
    for applied in effective.injection.applied:
        keys = [key for field in fields if (key := applied.find_annotation(container, field))]
        if len(keys) == len(fields) and not applied.size_annotations.isdisjoint(keys):
            return keys
    return []
