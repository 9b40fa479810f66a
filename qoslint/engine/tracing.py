"""The choice of the missing requests that are traced to their lines.

Finding the line of a field in a chart's output renders the chart again, and the default text lists
only five missing requests of a rule. The others are only counted. Counting can need the line too,
because violations at one line are one finding:

    api, worker     two templates of one local chart        may share a line: traced
    redis, loki     two releases, each with its own values  separate: traced only if listed

A violation is *separate* if no other one of its rule has the same declaration or an input in the
repository in common with it. Each template of a fetched chart counts as a chart of its own. A
separate violation is a finding of its own in every format, so no count depends on its line.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator

from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.findings import FieldRef
from qoslint.source.remote import is_mounted


def find_separate_refs(
    missing_requests: Iterable[tuple[str, FieldRef, KubeObject]],
) -> set[tuple[str, FieldRef]]:
    """Return the separate ones of the missing requests, as (rule code, field) pairs."""
    sharing: dict[Hashable, set[tuple[str, FieldRef]]] = defaultdict(set)
    for code, ref, obj in missing_requests:
        for origin in _iter_origins(obj):
            sharing[code, origin].add((code, ref))
    alone: set[tuple[str, FieldRef]] = set()
    shared: set[tuple[str, FieldRef]] = set()
    for refs in sharing.values():
        if len(refs) == 1:
            alone.update(refs)
        else:
            shared.update(refs)
    return alone - shared


def _iter_origins(obj: KubeObject) -> Iterator[Hashable]:
    """Yield the places of the repository that can have a field of a chart's output."""
    source = obj.document.source
    if source.rendered is None or not obj.is_chart_output:
        return
    inputs = source.rendered.inputs
    own = [file for file in inputs if not (is_mounted(file) or file.endswith(".tgz"))]
    has_own_chart = any(file.endswith("Chart.yaml") for file in own)
    is_dependency = "/charts/" in source.name and len(own) < len(inputs)
    fetched_template = source.name if is_dependency or not has_own_chart else ""
    for place in (source.rendered.declared_at, *own):
        yield place, fetched_template
