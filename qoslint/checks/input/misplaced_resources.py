"""QOS906: requests or limits are outside `resources`, where they have no effect."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.fields import as_mapping
from qoslint.core.findings import OBJECT, Problem
from qoslint.core.text import join_with_and
from qoslint.model.admission.effective_pod import EvaluatedWorkload
from qoslint.model.manifests.objects import RESOURCE_LISTS, iter_authored_containers


def check_workload(evaluated: EvaluatedWorkload) -> Iterator[Problem]:
    """Report each container that has `requests` or `limits` as a sibling of `resources`."""
    workload = evaluated.workload
    for path, container in iter_authored_containers(workload.pod_spec):
        if "requests" not in container and "limits" not in container:
            continue
        misplaced = [block for block in RESOURCE_LISTS if as_mapping(container.get(block))]
        if misplaced:
            first = next(iter(as_mapping(container.get(misplaced[0]))))
            yield Problem(
                # Point at a leaf, which the source map can trace to a key in the Helm values.
                workload.field_ref((*path, misplaced[0], first)),
                f"{join_with_and(misplaced).capitalize()} of container {container.get('name')!r} "
                f"of {OBJECT} have no effect because they are outside `resources`.",
            )
