"""The pods and documents of a project, which are compared before and after each fix."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from itertools import product
from typing import TypeAlias

from qoslint.analysis.side_effects import ClusterSizes
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_counts import count_cluster_pods
from qoslint.cluster.names import describe_place, get_shown_name
from qoslint.core.measurements import UsageResource
from qoslint.core.results.findings import OBJECT
from qoslint.discovery.inference.graph import DeploymentGraph
from qoslint.discovery.targets import TargetStatus
from qoslint.gitops.objects import DEPLOYING_KINDS
from qoslint.k8s.api.pod_resources import pod_requests
from qoslint.project.state import ProjectState
from qoslint.project.unseen_deployments import UnseenDeployments
from qoslint.renderers.parsing import get_kind
from qoslint.renderers.records import ChartSpec, Overlay
from qoslint.renderers.target import RenderTarget
from qoslint.rendering.field_sources import get_document_target
from qoslint.source.document import Document
from qoslint.source.files.paths import is_under_any
from qoslint.usage.sizing import get_amount

_VALUE_CARRIERS = frozenset({*DEPLOYING_KINDS, "ConfigMap", "Secret"})
"""Kinds that pass values and patches on to other objects, and so change along with them."""


class ProjectSizes(ClusterSizes):
    """The workloads and documents of all clusters: an edit reaches beyond --cluster."""

    def __init__(self, state: ProjectState) -> None:
        """Index the workloads."""
        super().__init__(state.with_cluster("").clusters)
        self.documents = state.documents
        self.selected_cluster = state.selection.cluster
        self.snapshots = state.config.snapshots
        self.tool_files = state.discovery.guessed_routes
        """By route, the file of a tool that sets values which qoslint does not see."""
        self.unseen = UnseenDeployments(state)
        # The merged values of a chart that is not available are all that shows of its release.
        as_written = (item for item in state.discovery.values if not item.source.rendered)
        values = (*as_written, *state.chart_defaults, *state.discovery.releases)
        self._values_sources = {document.source.id for document in values}
        self._router = state.selector.router
        self._tree = state.loader.tree
        self._failures = state.discovery.invalid
        self._targets = state.discovery.plan.targets
        self._layer_files = {item.file for target in self._targets for item in target.values_layers}
        self.copies = dict(self._iter_copies(state.discovery.plan.graph))
        """For each document that only repeats a deployed workload, the deployed document."""

    def explain_absence(self, old: EvaluatedWorkload) -> str:
        """Name the failure of the workload's target, which may be in another workload's file."""
        source = old.workload.object.document.source
        for failure in self._failures:
            rendered = failure.source.rendered
            if rendered and source.rendered and rendered.target == source.rendered.target:
                message = failure.message.replace(OBJECT, rendered.target)
                file = failure.file or failure.source.name or failure.source.path
                return f"{file} would no longer render with these values ({message})"
        return super().explain_absence(old)

    def sum_requests(self, name: str, resource: UsageResource) -> int:
        """Return the bytes or millicores that all replicas in the named cluster request."""
        total = 0
        for cluster in self.clusters:
            if cluster.cluster.name != name:
                continue
            for evaluated in cluster.workloads:
                if (effective := evaluated.effective) and effective.admitted is not False:
                    request = get_amount(pod_requests(effective.pod, effective.features), resource)
                    total += request * count_cluster_pods(evaluated, cluster.kubelets).minimum
        return total

    def _iter_copies(self, graph: DeploymentGraph) -> Iterator[tuple[Document, Document]]:
        for item in self.clusters:
            for copy, original in item.cluster.originals.items():
                yield copy.document, original.document
        by_name = defaultdict(list)
        for evaluated in self.workloads.values():
            by_name[evaluated.workload.object.kind, evaluated.workload.name].append(evaluated)
        for namesakes in by_name.values():
            standalone = [item for item in namesakes if not _get_deployer(item)]
            for parent, deployed in product(standalone, filter(_get_deployer, namesakes)):
                if _is_copy_in_parent(parent, deployed, graph):
                    yield parent.workload.object.document, deployed.workload.object.document

    def carries_values(self, document: Document) -> bool:
        """Return whether a document is an input whose effect shows in the rendered objects."""
        kind = get_kind(document.data)
        if not kind and document.source.id in self._layer_files:
            return True
        return document.source.id in self._values_sources or kind in _VALUE_CARRIERS

    def iter_siblings(self, target: RenderTarget) -> Iterator[TargetStatus]:
        """Yield the other targets that the same GitOps object declares, even those that failed."""
        for other in self._targets:
            is_same = other.definition is not None and other.definition.id == target.id
            if other.declared_by == target.declared_by and not is_same:
                yield other

    def has_other_release(self, chart: RenderTarget) -> bool:
        """Return whether a script installs a chart more than once in the same environment."""
        return any(item.route == chart.route and item.name != chart.name for item in self._targets)

    def is_linked(self, file: str) -> bool:
        """Return whether a target reads the same file under another name, through a symlink."""
        real = self._tree.resolve(file)
        inputs = {path for target in self._targets for path in target.inputs}
        return any(self._tree.resolve(path) == real for path in inputs - {file})

    def is_shared(self, file: str, target: RenderTarget) -> bool:
        """Return whether another target of the same kind reads a file, even one that failed."""
        return file in self.unseen.shared_files or any(self._iter_other_readers(file, target))

    def name_other_users(self, file: str, target: RenderTarget, cluster: str) -> list[str]:
        """Name the other clusters that an edit of a target's file reaches, or else the targets."""
        names = set(map(describe_place, self._router.find_names(target.route) - {cluster}))
        for reader in self._iter_other_readers(file, target):
            clusters = self._router.find_names(reader.route) - {cluster}
            shown = list(filter(None, map(get_shown_name, clusters)))
            names.update(shown or [reader.name])
        return sorted(names)

    def has_several_clusters(self, target: RenderTarget) -> bool:
        """Return whether several clusters get the same output of a target."""
        return len(self._router.find_names(target.route)) > 1

    def name_other_deployments(self, target: RenderTarget, cluster: str) -> list[str]:
        """Name the other clusters that get the GitOps object which declares a target."""
        names = set(self._router.find_names(target.route))
        for other in self._targets:
            if _has_same_declaration(other, target):
                names |= self._router.find_names(other.route)
        return sorted(map(describe_place, names - {cluster}))

    def _iter_other_readers(self, file: str, target: RenderTarget) -> Iterator[TargetStatus]:
        own = {target.id}
        for pair in self.copies.items():
            if target.id in (ids := set(map(get_target_id, pair))):
                own |= ids
        for other in self._targets:
            reader = other.definition
            if file not in other.inputs or (reader and reader.id in own):
                continue
            # The inputs of an unresolved target are the values of a chart.
            if isinstance(target.spec, type(reader.spec) if reader else ChartSpec):
                yield other


Readmit: TypeAlias = Callable[[Mapping[str, str]], ProjectSizes]
"""A function that loads the project again with new texts for some files."""


def _has_same_declaration(other: TargetStatus, target: RenderTarget) -> bool:
    """Return whether a target comes from another copy of the GitOps object of `target`.

    The Applications of one ApplicationSet are siblings, which a patch or parameter can tell apart.
    """
    if other.declared_by in (None, target.declared_by):
        return False
    if other.definition:
        return other.definition.declared_at == target.declared_at
    # An unresolved target has no line, and its file may declare other objects too.
    return other.name == target.name and target.declared_at.file in other.files


def _get_deployer(evaluated: EvaluatedWorkload) -> str:
    target = get_document_target(evaluated.workload.object.document)
    return target.deployer if target else ""


def _is_copy_in_parent(
    candidate: EvaluatedWorkload, deployed: EvaluatedWorkload, graph: DeploymentGraph
) -> bool:
    """Return whether a kustomization only lists the subdirectory from which GitOps deploys a pod.

    With a cluster, variant or namespace of its own, the kustomization is another environment.
    """
    copy, original = candidate.workload.object, deployed.workload.object
    parent, child = get_document_target(copy.document), get_document_target(original.document)
    if not (parent and child and isinstance(parent.spec, Overlay)):
        return False
    is_unused = graph.is_unreached(copy.route) and not graph.variants.find(copy.route)
    return (
        (is_unused or candidate.cluster == deployed.cluster)
        and is_under_any([parent.directory or "."], child.directory)
        and copy.namespace in (None, deployed.namespace)
        and candidate.workload.pod_spec == deployed.workload.pod_spec
    )


def get_target_id(document: Document) -> str:
    """Return the id of the target that rendered a document, or "" for a plain manifest."""
    target = get_document_target(document)
    return target.id if target else ""


def list_inputs(evaluated: EvaluatedWorkload) -> set[str]:
    """Return the files that a workload comes from, including that of its GitOps object."""
    source = evaluated.workload.object.document.source
    if source.rendered is None:
        return {source.path}
    declaration = source.rendered.declared_at
    return {*source.rendered.inputs, *([declaration.file] if declaration else [])}
