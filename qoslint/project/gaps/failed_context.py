"""The files and targets under an entry of context that fail, although they are not selected."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from posixpath import basename

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.inventory import list_importers
from qoslint.cluster.membership.members import is_other_environment
from qoslint.cluster.spec import list_context_kinds
from qoslint.core.results.findings import SourceTextLookup
from qoslint.discovery.layout import CHART_FILE
from qoslint.discovery.result import Discovery
from qoslint.project.selection.selector import Selector
from qoslint.project.selection.types import get_route
from qoslint.source.document import InvalidDocument
from qoslint.source.files.paths import PathSet
from qoslint.source.files.worktree import KUSTOMIZATION_FILE_NAMES
from qoslint.source.syntax.text_fields import find_kinds


def iter_failed_context(
    clusters: Iterable[EvaluatedCluster],
    discovery: Discovery,
    selector: Selector,
    read_text: SourceTextLookup,
) -> Iterator[InvalidDocument]:
    """Yield the unselected failures under the context of the clusters that have selected pods."""
    for cluster in (item.cluster for item in clusters if item.workloads):
        spec = selector.router.find_spec(cluster.name)
        for failure in _iter_under_context(cluster, discovery, read_text):
            route = get_route(failure)
            is_selected = selector.has_document(failure) and selector.has_route(route)
            if is_selected or (spec and is_other_environment(spec, route.file, route.variant)):
                continue
            kinds = list_context_kinds(cluster.inventory.kinds, [spec] if spec else [])
            if _may_have_kinds(failure, kinds, read_text):
                yield failure


def _iter_under_context(
    cluster: Cluster, discovery: Discovery, read_text: SourceTextLookup
) -> Iterator[InvalidDocument]:
    """Yield the failures under the cluster's context, except for what GitOps deploys to it."""
    context = PathSet.from_paths(cluster.context_paths.paths - {"."})
    if not (context.paths and discovery.invalid):
        return
    own_inputs: set[str] = set()
    unbuilt = set(list_importers(context, discovery.plan.layout, read_text))
    for target in discovery.plan.targets:
        if not target.reason:
            unbuilt.difference_update(target.inputs)
        if cluster.contains(target.route) and discovery.plan.graph.find_clusters(target.route):
            own_inputs.update((target.route.file, *target.inputs))
    unbuilt -= own_inputs
    for failure in discovery.invalid:
        files = [get_route(failure).file]
        if (rendered := failure.source.rendered) and rendered.declared_at:
            files.append(rendered.declared_at.file)
        is_declared = context.contains_any(files) and own_inputs.isdisjoint(files)
        if is_declared or unbuilt.intersection(failure.inputs):
            yield failure


def _may_have_kinds(
    failure: InvalidDocument, kinds: frozenset[str], read_text: SourceTextLookup
) -> bool:
    if not failure.route:
        is_kustomization = basename(failure.source.path) in KUSTOMIZATION_FILE_NAMES
        return is_kustomization or not kinds.isdisjoint(find_kinds(failure.source.text))
    lacks_input = failure.remote or failure.missing_file or failure.cause_file or not failure.inputs
    if lacks_input or any(file.endswith(CHART_FILE) for file in failure.inputs):
        return True
    return any(kinds.intersection(find_kinds(read_text(file) or "")) for file in failure.inputs)
