"""QOS005: a new chart version changes resources or containers."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import OBJECT, Problem
from qoslint.core.text import join_truncated
from qoslint.diff.records import PropertyChange, WorkloadChange


def check_change(change: WorkloadChange) -> Iterator[Problem]:
    """Report a workload whose resources or containers change with its chart version.

    QOS001 covers QoS class changes.
    """
    differences = [
        difference for difference in change.differences if _is_resource_change(difference)
    ]
    if not change.bumps or not differences or change.after is None:
        return
    bump = change.bumps[0]
    yield Problem(
        change.primary_ref,
        f"Chart {bump.name} {bump.before} → {bump.after} changes {OBJECT}: "
        f"{join_truncated(map(_describe_difference, differences), len(differences))}.",
    )


def _is_resource_change(difference: PropertyChange) -> bool:
    field = difference.key.field
    return field == "container" or field.startswith(("requests.", "limits."))


def _describe_difference(difference: PropertyChange) -> str:
    field, container = difference.key.field, difference.key.container
    if field == "container":
        nouns = {"init": "init container", "sidecar": "sidecar"}
        noun = nouns.get(str(difference.after or difference.before), "container")
        return f"{noun} {container!r} {'added' if difference.before is None else 'removed'}"
    before, after = (value or "none" for value in (difference.before, difference.after))
    return f"container {container!r} {field} {before} → {after}"
