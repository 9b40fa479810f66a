"""The skipped targets that a selection needs: those that it selects, and their context.

Suppose that the selection is one Deployment, in the namespace shop of cluster prod. The run then
loads the targets of prod that have:

- any object in shop: a LimitRange, an autoscaler, another user of the quota;
- an object that acts on all namespaces: a PriorityClass, a webhook for pods, or an operator's
  configuration if an operator builds pods in shop.

If a rule reads whole clusters (see `engine.kinds`), it loads all of prod. It never loads staging.
For the charts of a collection, see `project.footprint`.
"""

from __future__ import annotations

import logging
from dataclasses import dataclass

from qoslint.cluster.manifests.kinds import SCOPE_KINDS
from qoslint.core.progress import stage
from qoslint.discovery.plan import TargetStatus
from qoslint.discovery.result import Discovery
from qoslint.discovery.variants import split_variant
from qoslint.engine.kinds import Extent
from qoslint.project.footprint import Footprint, FootprintReader, collect_context_paths
from qoslint.project.loader import RevisionLoader
from qoslint.project.request import Request
from qoslint.project.selection import Selector
from qoslint.render.summary import TargetSummary
from qoslint.source.paths import PathSet

_LOGGER = logging.getLogger(__name__)


@stage("loading the selection and its context")
def load_needed_targets(revision: RevisionLoader) -> None:
    """Render skipped targets until the selection needs none of the remaining ones.

    That takes several steps, because the context is derived from the selected objects that are
    loaded: first the selected targets, then those that share a namespace with their objects.
    """
    while needed := _find_needed(revision.request, revision.discovery):
        revision.load_targets(needed)
    for target, _ in revision.discovery.plan.skipped:
        _LOGGER.debug("skipped %s: it cannot affect the selection", target.name)


def _find_needed(request: Request, discovery: Discovery) -> list[TargetStatus]:
    skipped = discovery.plan.skipped
    if not skipped:
        return []
    selector = Selector(request, discovery)
    if _needs_all_clusters(selector, discovery):
        return [target for target, _ in skipped]
    demand = _build_demand(selector, request)
    return [
        target
        for target, summary in skipped
        if selector.may_have_objects(target) or demand.is_context(target, summary)
    ]


def _needs_all_clusters(selector: Selector, discovery: Discovery) -> bool:
    """Return whether --cluster names one that cannot be evaluated apart from the others."""
    cluster = selector.selection.cluster
    if not cluster:
        return False
    if selector.has_cluster(""):  # Findings without a cluster depend on all clusters.
        return True
    # An unknown one may have been renamed.
    return not any(
        cluster in selector.router.find_names(item.route) for item in discovery.plan.targets
    )


@dataclass(frozen=True)
class _Demand:
    """What the selected documents that are loaded so far need from other targets."""

    request: Request
    reader: FootprintReader
    footprint: Footprint
    variants: frozenset[frozenset[str]]
    """The words of the variant of each standalone document."""
    context_paths: PathSet
    has_priority_class: bool
    has_operator_pods: bool
    """Whether an operator builds pods in the namespaces of the selection."""

    def is_context(self, target: TargetStatus, summary: TargetSummary) -> bool:
        """Return whether a skipped target may change the results for the selected objects."""
        if self.context_paths.contains_any(target.files):
            return True
        if not self._can_reach(target, summary):
            return False
        if self.footprint.is_cluster_wide:
            return True
        # A Job that can preempt other pods is reported at itself or at its PriorityClass.
        if self.has_priority_class and self.request.reads(Extent.CLUSTER, [summary]):
            return True
        if not self.has_operator_pods:  # No other pod depends on an operator's settings.
            summary = summary._replace(keywords=frozenset())
        other = self.reader.read_target(target, summary)
        return other.is_cluster_wide or self.footprint.shares_namespace(other)

    def _can_reach(self, target: TargetStatus, summary: TargetSummary) -> bool:
        """Return whether the objects of a target may apply in a cluster of the selection."""
        router, graph, clusters = self.reader.router, self.reader.graph, self.footprint.clusters
        if not clusters:
            return False
        if clusters & router.find_names(target.route):
            return True
        if router.is_standalone(target.route):
            # `prod` is related to `prod-eu`, and the empty variant to every other.
            words = split_variant(graph.variants.find(target.route))
            is_related = any(words <= other or other <= words for other in self.variants)
            return is_related or summary.has_any_kind(SCOPE_KINDS)
        # The hub shares context with the environments that were split from it.
        detected = router.find_detected(target.route)
        if graph.hub in detected:
            return bool(graph.environments)
        return router.name_cluster(graph.hub) in clusters and bool(detected & graph.environments)


def _build_demand(selector: Selector, request: Request) -> _Demand:
    reader, selected = selector.reader, selector.restrict_discovery()
    clusters: set[str] = set()
    namespaces: set[str] = set()
    has_only_charts = True
    routes = set()
    for document in selected.documents:
        footprint = reader.read_document(document)
        clusters |= footprint.clusters
        namespaces |= footprint.namespaces
        has_only_charts &= footprint.is_independent_chart
        routes.add(document.source.route)
    # Values that are not rendered create no pods, but may name a PriorityClass of their cluster.
    for document in selected.values:
        clusters |= selector.router.find_names(document.source.route)
        routes.add(document.source.route)
    is_cluster_wide = reader.extent >= Extent.CLUSTER

    standalone = filter(selector.router.is_standalone, routes)
    variants = frozenset(split_variant(reader.graph.variants.find(route)) for route in standalone)
    return _Demand(
        request,
        reader,
        Footprint(frozenset(clusters), frozenset(namespaces), is_cluster_wide, has_only_charts),
        variants,
        collect_context_paths(request.config),
        any(reader.has_any_kind(document, ["PriorityClass"]) for document in selected.documents),
        reader.has_operator_pods(frozenset(namespaces)),
    )
