"""QOS507: a memory limit is too low for the container to start."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.plugin import (
    MEMORY,
    OBJECT,
    FieldPart,
    FieldPath,
    Problem,
    RuleOptions,
    parse_quantity,
)
from qoslint.plugin.workloads import AdmittedWorkload

_KIB = parse_quantity("1Ki")
"""QOS701 reports smaller limits, which have the wrong suffix."""


def check_amounts(workload: AdmittedWorkload, options: RuleOptions) -> Iterator[Problem]:
    """Report each container or pod memory limit from 1Ki up to, but excluding, `floor`."""
    pod = workload.pod
    if pod.is_windows:
        return
    floor = options["floor"]
    reported: set[FieldPath] = set()
    for container in pod.containers:
        limit = container.limit(MEMORY)
        if not _KIB.nanos <= limit.nanos < floor.nanos:
            continue
        # Containers without a limit of their own share the pod-level limit.
        own_limit = container.limits.get(MEMORY)
        owner = container.path if own_limit and own_limit.nanos else ()
        field = (*owner, "resources", "limits", MEMORY)
        if field not in reported:
            reported.add(field)
            yield Problem(
                pod.ref(*field, part=FieldPart.VALUE),
                f"Container {container.name!r} of {OBJECT} has memory limit {limit}, below the "
                f"{floor} needed to start a container.",
                related=pod.find_defaults(*field),
            )
