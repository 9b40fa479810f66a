"""Coverage statistics and per-pod summaries of a run.

Objects are counted as they are written, and pods once per cluster. A Deployment that is deployed to
two clusters is one object, one workload and two pods. One that no cluster evaluates is a gap.
"""

from __future__ import annotations

import posixpath
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence

from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_evaluation import PodEvaluation
from qoslint.cluster.inventory import Inventory, InventoryItem
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.results.report import ClusterSummary, ContainerScore, Coverage, PodSummary
from qoslint.core.text import join_truncated
from qoslint.discovery.inference.variants import is_production
from qoslint.discovery.result import Discovery
from qoslint.discovery.targets import TargetStatus
from qoslint.k8s.api.pod import ContainerType
from qoslint.source.document import Route
from qoslint.source.files.paths import PathSet

REJECTED = "rejected"
UNKNOWN = "unknown"


def compute_coverage(
    discovery: Discovery,
    inventory: Inventory,
    clusters: Sequence[EvaluatedCluster],
    unassigned: Iterable[KubeObject],
) -> Coverage:
    """Count the files, objects and pod templates of a run by status. The caller adds the gaps."""
    checked = frozenset(discovery.documents)  # A path can select a part of a build.
    other_kinds = Counter(passed.kind for passed in discovery.unparsed)
    other_kinds.update(obj.kind for obj in inventory.non_workloads if obj.document in checked)
    workload_items = [
        item for item in inventory.items if item.workloads and item.object.document in checked
    ]
    workloads = [evaluated for cluster in clusters for evaluated in cluster.workloads]
    pods = Counter(get_pod_status(item) for item in workloads if not item.workload.is_unmodeled)
    return Coverage(
        files=len(discovery.files),
        read=len(discovery.read),
        skipped={reason: len(paths) for reason, paths in discovery.skipped.items()},
        not_understood={reason: len(paths) for reason, paths in discovery.not_understood.items()},
        objects=len(workload_items) + other_kinds.total(),
        workloads=sum(len(item.workloads) for item in workload_items),
        targets=discovery.plan.target_count,
        unrendered=Counter(str(entry.reason) for entry in discovery.plan.unrendered),
        unassigned_files=tuple(obj.file for obj in unassigned),
        pods=dict(sorted(pods.items())),
        admission_unknown=sum(
            entry.admitted is None and get_pod_status(entry) != UNKNOWN for entry in workloads
        ),
        test_pods=sum("test" in item.workload.tags for item in workloads),
        other_kinds=dict(sorted(other_kinds.items())),
    )


def find_unassigned_objects(
    items: Sequence[InventoryItem], clusters: Sequence[EvaluatedCluster]
) -> list[KubeObject]:
    """Return the objects that no cluster accounts for."""
    evaluated: set[KubeObject] = set()
    owned: set[KubeObject] = set()
    context_paths: list[str] = []
    for cluster in clusters:
        evaluated.update(item.workload.object for item in cluster.workloads)
        # An object can have no pods in its cluster, like a Kafka whose node pools replace them.
        evaluated.update(cluster.cluster.objects)
        owned.update(cluster.cluster.ownership.owned, cluster.cluster.originals)
        context_paths += cluster.cluster.context_paths.paths
    remaining = [item for item in items if item.object not in evaluated]
    if not remaining:
        return []  # The usual case, which need not compare contents.

    context = PathSet.from_paths(context_paths)
    contents = {(i.content_id(), i.object.namespace) for i in items if i.object in evaluated}
    objects = []
    for item in remaining:
        obj = item.object
        if obj in owned or context.contains_any((obj.file, obj.origin_file)):
            continue
        # A duplicate of an evaluated workload counts as evaluated.
        if (item.content_id(), obj.namespace) not in contents:
            objects.append(obj)
    return objects


def get_pod_status(evaluated: EvaluatedWorkload) -> str:
    """Return the name of the QoS class, `REJECTED` or `UNKNOWN`."""
    if evaluated.admitted is False:
        return REJECTED
    if evaluated.effective is None or evaluated.rejections:
        return UNKNOWN  # any rejection here is conditional
    classes = evaluated.effective.possible_classes
    return classes[0].value if len(classes) == 1 else UNKNOWN


def summarize_clusters(
    clusters: Iterable[EvaluatedCluster], targets: Sequence[TargetStatus]
) -> list[ClusterSummary]:
    """Count the pods of each cluster: clusters before variants, production first, then by size.

    Without selected workloads, a cluster is listed only if it has one of `targets`, and a variant
    only if one of those did not render. Targets without a variant get no empty row.
    """
    rows = []
    for evaluated in clusters:
        cluster = evaluated.cluster
        own_targets = [target for target in targets if cluster.contains(target.route)]
        has_gap = cluster.variant != "" and any(target.reason for target in own_targets)
        if not (evaluated.workloads or has_gap or (own_targets and cluster.variant is None)):
            continue
        pods = Counter(map(get_pod_status, evaluated.modeled_workloads))
        origin = cluster.evidence.origin or _describe_variant_origin(evaluated, own_targets)
        rows.append(ClusterSummary(cluster.name, pods, origin, cluster.is_guessed, cluster.variant))
    return sorted(rows, key=_rank_cluster)


def _rank_cluster(row: ClusterSummary) -> tuple[bool, bool, int, str]:
    return row.variant is not None, not is_production(row.name), -sum(row.pods.values()), row.name


def _describe_variant_origin(evaluated: EvaluatedCluster, targets: Sequence[TargetStatus]) -> str:
    """Name the values files, directories and manifests that make up a variant."""
    paths: dict[Route, str] = {}
    for target in targets:
        route, files = target.route, [layer.file for layer in target.values_layers if layer.is_file]
        if route.variant and files:
            paths.setdefault(route, files[-1])
        elif route.file == target.files[-1] and target.declared_by is None:
            paths.setdefault(route, posixpath.dirname(route.file) or ".")
        else:
            paths.setdefault(route, route.file)
    for item in evaluated.workloads:
        route = item.workload.object.route
        paths.setdefault(route, posixpath.dirname(route.file) or route.file)
    names = sorted(set(paths.values()))
    common = posixpath.commonpath([name.lstrip("/") for name in names])
    # The directory that all variants share would not show why these files belong together.
    if common and (evaluated.cluster.variant or "") in common:
        return common
    return join_truncated(names, limit=1)


_NO_SCORES: Mapping[str, tuple[ContainerScore, ...]] = {}


def summarize_pods(clusters: Iterable[EvaluatedCluster]) -> Iterator[PodSummary]:
    """Yield a summary per pod template, sorted by cluster, namespace, kind and name."""
    for cluster in sorted(clusters, key=lambda entry: entry.cluster.name):
        evaluations: dict[EvaluatedWorkload, PodEvaluation] = {}
        for evaluation, workloads in cluster.evaluations:
            evaluations.update(dict.fromkeys(workloads, evaluation))
        for evaluated in cluster.modeled_workloads:
            yield _summarize_pod(evaluated, evaluations.get(evaluated))


def _summarize_pod(evaluated: EvaluatedWorkload, evaluation: PodEvaluation | None) -> PodSummary:
    status = get_pod_status(evaluated)
    effective = evaluated.effective
    classes: tuple[str, ...] = ()
    if effective and status == UNKNOWN:
        classes = tuple(map(str, effective.possible_classes))
    return PodSummary(
        cluster=evaluated.cluster,
        namespace=evaluated.namespace,
        kind=evaluated.workload.object.kind,
        name=evaluated.workload.name,
        status=status,
        reason=explain_status(evaluated) if status in (REJECTED, UNKNOWN) else "",
        classes=classes,
        priority=effective.pod.priority if effective and status != REJECTED else None,
        scores=_group_scores_by_node(evaluation),
        target=evaluated.workload.object.target.name or evaluated.workload.object.file,
    )


def explain_status(evaluated: EvaluatedWorkload) -> str:
    """Return why a pod is rejected or its QoS class is unknown."""
    if evaluated.rejections:
        first = evaluated.rejections[0]
        return f"{first.stage}: {first.message}"
    return ", ".join(evaluated.unknowns) or "depends on the admission order"


def _group_scores_by_node(
    evaluation: PodEvaluation | None,
) -> Mapping[str, tuple[ContainerScore, ...]]:
    if evaluation is None or not evaluation.kubelets:
        return _NO_SCORES
    by_node = {}
    for kubelet, scores in zip(evaluation.kubelets, evaluation.scores, strict=True):
        if not scores:
            continue  # Windows has no OOM scores.
        containers = evaluation.effective.pod.containers_with_paths()
        by_node[kubelet.node.name] = tuple(
            ContainerScore(container.name, score)
            for (_, container), score in zip(containers, scores, strict=True)
            if container.type is not ContainerType.INIT
        )
    return by_node
