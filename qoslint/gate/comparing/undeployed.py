"""The workloads that a change adds or leaves behind, and that Argo CD or Flux will not deploy.

qoslint checks a directory that no kustomization lists on its own, so a comparison finds its pods
as added, even if the change only takes the directory off the list. A reviewer must not read that as
a deployment. Likewise, putting the directory on the list removes nothing.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.core.fields import get_str
from qoslint.diff.coverage import CoverageLoss, find_lost_workloads
from qoslint.diff.records import WorkloadChange, WorkloadChangeType
from qoslint.discovery.layout import CHART_FILE
from qoslint.gate.comparing.files import ChangedFiles
from qoslint.gate.comparing.gaps import build_unread_test, find_unlisted_files
from qoslint.project.state import ProjectState
from qoslint.renderers.records import ChartSpec
from qoslint.source.document import parse_valid_documents
from qoslint.source.files.encoding import read_text
from qoslint.source.files.remote import is_mounted


def mark_undeployed(
    changes: Sequence[WorkloadChange],
    losses: Iterable[CoverageLoss],
    base: ProjectState,
    head: ProjectState,
    files: ChangedFiles,
) -> list[WorkloadChange]:
    """Give the changes their `undeployed_reason`.

    What is taken off a list is only removed, and what is put on a list is only added.
    """
    shown, replaced = [], set[EvaluatedWorkload]()
    # What fails to render is not compared, although its base may look left behind.
    is_unread = build_unread_test(base, head, files.find_successor)
    losses = (loss for loss in losses if not is_unread(loss.before))
    for before, after, reason in _iter_undeployed_copies(losses, base, head):
        shown.append(
            WorkloadChange(WorkloadChangeType.REMOVED, before, None, undeployed_reason=reason)
        )
        replaced.update((before, after))

    added = {item.after: item for item in changes if item.before is None}
    for after, before, _ in _iter_undeployed_copies(_iter_gains(base, head, files), head, base):
        shown.append(added.get(after) or WorkloadChange(WorkloadChangeType.ADDED, None, after))
        replaced.update((before, after))

    others = [item for item in changes if item.subject not in replaced]
    new = (item.after for item in others if item.change_type is not WorkloadChangeType.RETAINED)
    reasons, unlisted = _find_reasons(filter(None, new), head), find_unlisted_files(head)
    for change in others:
        reason, file = reasons.get(change.subject, ""), change.subject.workload.object.origin_file
        if change.after is None and file in unlisted:
            reason = f"No kustomization lists {file}."
        shown.append(replace(change, undeployed_reason=reason))
    return shown


def _iter_gains(
    base: ProjectState, head: ProjectState, files: ChangedFiles
) -> Iterator[CoverageLoss]:
    """Yield the workloads that a revert of the change would leave behind."""
    graph = base.discovery.plan.graph
    workloads = (item for cluster in base.clusters for item in cluster.workloads)
    if not any(graph.is_unreached(item.workload.object.route) for item in workloads):
        return
    is_unread = build_unread_test(head, base, files.find_origin)
    for loss in find_lost_workloads(head.all_clusters, base.all_clusters, lambda _: False):
        if not is_unread(loss.before):
            yield loss


def _iter_undeployed_copies(
    losses: Iterable[CoverageLoss], deploying: ProjectState, other: ProjectState
) -> Iterator[tuple[EvaluatedWorkload, EvaluatedWorkload, str]]:
    """Yield each workload that only one revision deploys, its copy at the other, and the reason."""
    copies = {
        (loss.old_cluster, loss.before): loss.evaluated
        for loss in losses
        if loss.entry_point and loss.evaluated
    }
    reasons = _find_reasons(set(copies.values()), other)
    for cluster in deploying.clusters:
        for deployed in cluster.workloads:
            copy = copies.get((deployed.cluster, deployed.workload.object))
            if copy and copy in reasons:
                yield deployed, copy, reasons[copy]


def _find_reasons(
    workloads: Iterable[EvaluatedWorkload], state: ProjectState
) -> Mapping[EvaluatedWorkload, str]:
    graph = state.discovery.plan.graph
    unreached = [item for item in workloads if graph.is_unreached(item.workload.object.route)]
    if not unreached:
        return {}
    # Few changes need these.
    from qoslint.project.placement.reasons import PlacementReasons
    from qoslint.reports.placement.text import describe_undeployed

    placements = PlacementReasons(state)
    clusters = {item.cluster.name: item.cluster for item in state.all_clusters}
    published, reasons = _find_published_charts(state), {}
    for item in unreached:
        if item.workload.object.route.file in published:
            continue
        placement = placements.describe_object(item.workload.object, clusters[item.cluster])
        if reason := describe_undeployed(placement):
            reasons[item] = reason
    return reasons


def _find_published_charts(state: ProjectState) -> set[str]:
    """Return the Chart.yaml of each local chart whose name a deployer pulls from elsewhere."""
    plan, tree = state.discovery.plan, state.loader.tree
    tree = tree.with_mounts(state.loader.fetcher.mounts.open)
    pulled = set()
    for target in plan.targets:
        if not plan.graph.is_deployed(target.route):
            continue
        pulled.add(target.remote_chart)
        spec = target.definition.spec if target.definition else None
        if isinstance(spec, ChartSpec) and is_mounted(spec.directory):
            file = posixpath.join(spec.directory, CHART_FILE)
            documents = parse_valid_documents(file, read_text(tree, file) or "")
            pulled.update(get_str(document.data, "name") for document in documents)
    return {
        posixpath.join(directory, CHART_FILE)
        for directory, chart in plan.layout.charts.items()
        if chart.get("name") in pulled
    }
