"""Evaluation of a whole cluster, and lookup of its namespaces and workloads."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace

from qoslint.cluster.admission.effective_pod import EffectivePod, EvaluatedWorkload
from qoslint.cluster.admission.pipeline import admit_workloads
from qoslint.cluster.admission.pod_evaluation import PodEvaluation, evaluate_pod
from qoslint.cluster.admission.pod_names import PodOwnerIndex, build_pod_owner
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject, truncate_label
from qoslint.cluster.manifests.workloads import SUPERSEDED
from qoslint.cluster.names import append_place
from qoslint.cluster.nodes.kubelet import Kubelet, build_kubelet
from qoslint.cluster.nodes.profile import NodeProfile, ProfileError
from qoslint.cluster.scopes import NamespaceScope
from qoslint.core.errors import UsageError, find_closest_match
from qoslint.core.grouping import group_by
from qoslint.core.run_cache import cache_for_run
from qoslint.core.text import join_truncated
from qoslint.discovery.inference.variants import ENVIRONMENT_WORD, is_production
from qoslint.k8s.api.features import Features, resolve_features


@dataclass(frozen=True, slots=True, eq=False)
class EvaluatedCluster:
    """A cluster with its evaluated workloads, sorted by namespace, kind and name."""

    cluster: Cluster
    kubelets: tuple[Kubelet, ...]
    workloads: tuple[EvaluatedWorkload, ...]
    evaluations: tuple[tuple[PodEvaluation, tuple[EvaluatedWorkload, ...]], ...]
    """Each pod evaluation with the workloads that share it. Omits rejected and unknown pods."""
    whole: EvaluatedCluster | None = None
    """The cluster with all its workloads, if this one has only the selected ones."""
    base: EvaluatedCluster | None = None
    """At the head of a comparison, the cluster of the same name at the base."""

    @property
    def modeled_workloads(self) -> tuple[EvaluatedWorkload, ...]:
        """The workloads that count as pods: all but custom resources without a model."""
        return tuple(item for item in self.workloads if not item.workload.is_unmodeled)

    def index_evaluations(self) -> dict[EvaluatedWorkload, PodEvaluation]:
        """Return the evaluation of each workload that has one."""
        by_workload = {}
        for evaluation, workloads in self.evaluations:
            by_workload.update(dict.fromkeys(workloads, evaluation))
        return by_workload


def evaluate_cluster(cluster: Cluster) -> EvaluatedCluster:
    """Admit and evaluate all workloads. Identical pods of a namespace are evaluated once."""
    kubelets = tuple(
        build_cluster_kubelet(cluster.name, cluster.features, node) for node in cluster.nodes
    )
    workloads = tuple(sorted(_admit_with_owned_pods(cluster), key=_workload_sort_key))
    by_pod: dict[EffectivePod, list[EvaluatedWorkload]] = {}
    for evaluated in workloads:
        if evaluated.effective:
            by_pod.setdefault(evaluated.effective, []).append(evaluated)
    evaluations = tuple(
        (evaluation, tuple(group))
        for effective, group in by_pod.items()
        if (evaluation := evaluate_pod(effective, kubelets))
    )
    return EvaluatedCluster(cluster, kubelets, workloads, evaluations)


def restrict_cluster(
    whole: EvaluatedCluster, is_selected: Callable[[KubeObject], bool]
) -> EvaluatedCluster:
    """Return the cluster with only the selected objects, whose results stay the same."""
    cluster = whole.cluster
    selected = set(filter(is_selected, (*cluster.objects, *cluster.ownership.owned)))
    selected.update(original for copy, original in cluster.originals.items() if is_selected(copy))
    if selected.issuperset(cluster.objects):
        return whole

    ids = {obj.id for obj in selected}  # After a hypothetical edit, a workload has a copy.

    def select(workloads: Iterable[EvaluatedWorkload]) -> tuple[EvaluatedWorkload, ...]:
        return tuple(item for item in workloads if item.workload.object.id in ids)

    part = replace(
        cluster,
        workloads=tuple(item for item in cluster.workloads if item.object in selected),
        objects=tuple(obj for obj in cluster.objects if obj in selected),
    )
    evaluations = tuple((pod, kept) for pod, group in whole.evaluations if (kept := select(group)))
    return EvaluatedCluster(part, whole.kubelets, select(whole.workloads), evaluations, whole)


@cache_for_run(maxsize=1)
def include_context(
    evaluated: EvaluatedCluster, namespaces: frozenset[str] | None = None
) -> EvaluatedCluster:
    """Return all workloads that share the quotas and nodes: selected or not, and context.

    Context workloads are not in `cluster.objects`. `namespaces` limits which are added.
    """
    evaluated = evaluated.whole or evaluated
    cluster = evaluated.cluster
    workloads = cluster.build_context_workloads(namespaces)
    if not workloads:
        return evaluated
    context = evaluate_cluster(replace(cluster, workloads=workloads))
    return replace(
        evaluated,
        workloads=tuple(sorted((*evaluated.workloads, *context.workloads), key=_workload_sort_key)),
        evaluations=(*evaluated.evaluations, *context.evaluations),
    )


def rank_group(evaluated: EvaluatedCluster) -> tuple[bool, ...]:
    """Return the key by which a command chooses one group of pods. The lowest is preferred.

    That is production, then another environment, and then the pods that have none. What GitOps
    does not deploy comes last.
    """
    cluster, graph = evaluated.cluster, evaluated.cluster.inventory.graph
    is_hub = cluster.variant is None and cluster.name == graph.hub and bool(graph.environments)
    has_no_environment = is_hub or cluster.variant == ""
    return not cluster.is_environment, has_no_environment, not is_production(cluster.name)


def _admit_with_owned_pods(cluster: Cluster) -> Iterator[EvaluatedWorkload]:
    """Admit the workloads, and add their exported Pods if any differs from the template."""
    by_object = group_by(admit_workloads(cluster), lambda evaluated: evaluated.workload.object)
    for obj, templates in by_object.items():
        is_superseded = obj in cluster.ownership.superseded
        if owned := cluster.ownership.pods.get(obj):
            pods = tuple(admit_workloads(replace(cluster, workloads=tuple(owned))))
            expected = [_get_rank_inputs(template) for template in templates]
            if is_superseded or any(_get_rank_inputs(pod) not in expected for pod in pods):
                is_superseded = True
                yield from pods
        yield from map(_supersede, templates) if is_superseded else templates


def _supersede(evaluated: EvaluatedWorkload) -> EvaluatedWorkload:
    workload = evaluated.workload
    return replace(evaluated, workload=replace(workload, tags=(*workload.tags, SUPERSEDED)))


def _get_rank_inputs(evaluated: EvaluatedWorkload) -> object:
    if evaluated.effective is None or evaluated.qos is None:
        return None
    pod = evaluated.effective.pod
    blocks = {item.name: item.resources for _, item in pod.containers_with_paths()}
    amounts = {name: block.to_nanos() for name, block in blocks.items()}
    return pod.priority, amounts, pod.resources and pod.resources.to_nanos()


def _workload_sort_key(evaluated: EvaluatedWorkload) -> tuple[str, str, str, str, int]:
    obj = evaluated.workload.object
    return (evaluated.namespace, obj.kind, obj.name, obj.file, obj.id.document)


def build_cluster_kubelet(cluster: str, cluster_features: Features, node: NodeProfile) -> Kubelet:
    """Build a node's kubelet, with the cluster's feature gates if the versions match.

    Raises:
        UsageError: The kubelet would not start.
    """
    same_version = node.version == cluster_features.requested_version
    features = cluster_features if same_version else resolve_features(node.version)
    try:
        return _build_shared_kubelet(node, features, id(node))
    except ProfileError as error:
        message = f"{append_place(f'the profile {node.name}', cluster)} {error.message}"
        raise UsageError(message) from error


@cache_for_run(maxsize=256)
def _build_shared_kubelet(node: NodeProfile, features: Features, _identity: int) -> Kubelet:
    """Build one kubelet for all variants. Equal profiles can be written in different places."""
    return build_kubelet(node, features)


_MAX_LISTED = 10
SHORT_KIND_NAMES = {
    "deployment": "deploy",
    "statefulset": "sts",
    "daemonset": "ds",
    "replicaset": "rs",
    "replicationcontroller": "rc",
    "cronjob": "cj",
}
"""kubectl's short names, by lowercase kind."""


class UnknownWorkloadError(UsageError):
    """A name that matches no workload."""

    def __init__(self, problem: str, suggestion: str = "") -> None:
        """Store the problem, and the clause that names similar workloads if there are any."""
        super().__init__(problem + (suggestion or "; run `qoslint pods` for the list"))
        self.problem, self.suggestion = problem, suggestion


def find_workload(
    name: str, clusters: Iterable[EvaluatedCluster], namespace: str | None = None
) -> tuple[tuple[EvaluatedWorkload, EvaluatedCluster], ...]:
    """Look up a workload by name, returning one entry per cluster and pod template.

    Accepts `api`, `shop/api`, `Deployment/api`, `Deployment/shop/api` and `shop/Deployment/api`.
    As in kubectl, the kind may be lowercase, plural, short or qualified (`deployment.apps`).
    The name of a pod, such as `shop/api-7d9c5b6f4-x2k4p`, stands for its workload. So does a name
    that a table has shortened, such as `shop/pay…gateway`.

    Raises:
        UsageError: The name is unknown or ambiguous.
    """
    matches = _match_workloads(name, clusters, namespace)
    _require_one_name(name, matches)
    return matches


def find_in_environments(
    name: str, clusters: Iterable[EvaluatedCluster], namespace: str | None = None
) -> tuple[tuple[EvaluatedWorkload, EvaluatedCluster], ...]:
    """Look up a workload like `find_workload`, but let each environment have its own namespace.

    An environment is a cluster, or a namespace that is named after one, such as `shop-staging`.

    Raises:
        UsageError: The name is unknown, or matches several workloads of one environment.
    """
    matches = _match_workloads(name, clusters, namespace)
    workloads = [workload for workload, _ in matches]
    environments = group_by(
        workloads, lambda item: (item.cluster, *ENVIRONMENT_WORD.findall(item.namespace))
    )
    has_rivals = any(len({*map(_format_workload_name, own)}) > 1 for own in environments.values())
    if has_rivals or len({item.workload.object.name for item in workloads}) > 1:
        _require_one_name(name, matches)
    return matches


def _require_one_name(
    name: str, matches: Iterable[tuple[EvaluatedWorkload, EvaluatedCluster]]
) -> None:
    full_names = list(dict.fromkeys(_format_workload_name(workload) for workload, _ in matches))
    if len(full_names) > 1:
        raise UsageError(
            f"{name!r} matches {len(full_names)} workloads: {_format_names(full_names)}"
        )


def has_workload(
    name: str, clusters: Iterable[EvaluatedCluster], namespace: str | None = None
) -> bool:
    """Return whether a name matches any workload, as `find_workload` reads names."""
    return bool(_filter_by_name(name, _list_workloads(clusters, namespace)))


def _match_workloads(
    name: str, clusters: Iterable[EvaluatedCluster], namespace: str | None
) -> tuple[tuple[EvaluatedWorkload, EvaluatedCluster], ...]:
    workloads = _list_workloads(clusters, namespace)
    matches = _filter_by_name(name, workloads)
    if not matches:
        raise UnknownWorkloadError(
            f"unknown workload {name!r}",
            _suggest_workload(name, [workload for workload, _ in workloads]),
        )
    return tuple(matches)


def _list_workloads(
    clusters: Iterable[EvaluatedCluster], namespace: str | None
) -> list[tuple[EvaluatedWorkload, EvaluatedCluster]]:
    return [
        (workload, cluster)
        for cluster in clusters
        for workload in cluster.workloads
        if namespace in (None, workload.namespace)
    ]


def _filter_by_name(
    name: str, workloads: list[tuple[EvaluatedWorkload, EvaluatedCluster]]
) -> list[tuple[EvaluatedWorkload, EvaluatedCluster]]:
    matches = [
        (workload, cluster) for workload, cluster in workloads if _matches_name(name, workload)
    ]
    return matches or _match_pod_name(name, workloads)


def _match_pod_name(
    name: str, workloads: Iterable[tuple[EvaluatedWorkload, EvaluatedCluster]]
) -> list[tuple[EvaluatedWorkload, EvaluatedCluster]]:
    *qualifiers, pod_name = name.replace(" ", "/").split("/")
    namespaces = [word for word in qualifiers if word.lower() not in ("po", "pod", "pods")]
    if len(namespaces) > 1:
        return []
    matches = []
    for evaluated, cluster in workloads:
        if namespaces in ([], [evaluated.namespace]) and is_pod_of(pod_name, evaluated, cluster):
            matches.append((evaluated, cluster))
    return matches


def is_pod_of(pod_name: str, evaluated: EvaluatedWorkload, cluster: EvaluatedCluster) -> bool:
    """Return whether the workload owns an exported pod of this name, or can create one."""
    exported = cluster.cluster.ownership.pods.get(evaluated.workload.object, ())
    if any(pod.object.name == pod_name for pod in exported):
        return True
    return bool(PodOwnerIndex([build_pod_owner(evaluated)]).find_by_pod(None, pod_name))


def _format_workload_name(evaluated: EvaluatedWorkload) -> str:
    """Return the unambiguous name of a workload, such as `Deployment/shop/api`."""
    obj = evaluated.workload.object
    return truncate_label(f"{obj.kind}/{evaluated.namespace}/{obj.name}")


def _matches_name(name: str, evaluated: EvaluatedWorkload) -> bool:
    obj = evaluated.workload.object
    start, ellipsis, end = name.partition("…")
    if ellipsis:
        aliases = _iter_aliases(evaluated)
        return any(alias.startswith(start) and alias.endswith(end) for alias in aliases)
    *qualifiers, last = name.replace(" ", "/").split("/")
    if last not in (obj.name, evaluated.workload.name):
        return False
    kind = obj.kind.lower()
    kind_names = (kind, f"{kind}s", "po" if kind == "pod" else SHORT_KIND_NAMES.get(kind))

    def is_kind(word: str) -> bool:
        return word.lower().partition(".")[0] in kind_names

    match qualifiers:
        case []:
            return True
        case [first]:
            return first == evaluated.namespace or is_kind(first)
        case [first, second]:
            return (is_kind(first) and second == evaluated.namespace) or (
                first == evaluated.namespace and is_kind(second)
            )
    return False


def _suggest_workload(name: str, workloads: Iterable[EvaluatedWorkload]) -> str:
    names: dict[str, str] = {}
    for evaluated in workloads:
        for alias in _iter_aliases(evaluated):
            names.setdefault(alias, _format_workload_name(evaluated))
    suggestion = find_closest_match(name, names) or find_closest_match(
        name.rpartition("/")[2], names
    )
    if suggestion is not None:
        return f", did you mean {names[suggestion]!r}?"
    # Helm prefixes names with that of the release, so users often know only the component.
    containing = {full: None for alias, full in names.items() if "/" not in alias and name in alias}
    if containing:
        return f"; names that contain it: {_format_names(list(containing))}"
    return ""


def _iter_aliases(evaluated: EvaluatedWorkload) -> Iterator[str]:
    obj = evaluated.workload.object
    yield obj.name
    yield f"{evaluated.namespace}/{obj.name}"
    yield f"{obj.kind}/{obj.name}"
    yield f"{obj.kind}/{evaluated.namespace}/{obj.name}"
    yield f"{evaluated.namespace}/{obj.kind}/{obj.name}"
    kind = obj.kind.lower()
    yield f"{SHORT_KIND_NAMES.get(kind, kind)}/{obj.name}"


def _format_names(names: list[str]) -> str:
    return join_truncated(names, limit=_MAX_LISTED, separator=", ")


@dataclass(frozen=True, slots=True, eq=False)
class EvaluatedNamespace:
    """A namespace with its admission scope and evaluated workloads."""

    name: str
    cluster: EvaluatedCluster
    namespace_scope: NamespaceScope
    """The scope objects that name this namespace or are cluster-scoped."""
    workloads: tuple[EvaluatedWorkload, ...]
    """Sorted by kind and name."""
    checked_objects: frozenset[KubeObject]
    """The cluster's objects that findings may be reported for, excluding context."""

    @property
    def object(self) -> KubeObject | None:
        """The Namespace object, or None if it is not in the repository."""
        return self.cluster.cluster.namespaces.get(self.name)


def iter_namespaces(evaluated: EvaluatedCluster) -> Iterator[EvaluatedNamespace]:
    """Yield the namespaces that are declared or contain workloads or scope objects, sorted."""
    by_namespace = group_by(evaluated.workloads, lambda workload: workload.namespace)
    checked = frozenset(evaluated.cluster.objects)
    for name in sorted(
        {*by_namespace, *evaluated.cluster.namespaces, *evaluated.cluster.constrained_namespaces}
    ):
        scope = evaluated.cluster.get_scope(name)
        yield EvaluatedNamespace(name, evaluated, scope, tuple(by_namespace.get(name, ())), checked)


def replace_workload(
    evaluated: EvaluatedWorkload, after: EvaluatedWorkload, cluster: EvaluatedCluster
) -> EvaluatedCluster:
    """Return a copy of the cluster with `evaluated` replaced by `after`."""
    evaluations = []
    for evaluation, workloads in cluster.evaluations:
        if remaining := tuple(entry for entry in workloads if entry is not evaluated):
            evaluations.append((evaluation, remaining))
    if after.effective and (edited := evaluate_pod(after.effective, cluster.kubelets)):
        evaluations.append((edited, (after,)))
    return replace(
        cluster,
        workloads=tuple(after if entry is evaluated else entry for entry in cluster.workloads),
        evaluations=tuple(evaluations),
    )
