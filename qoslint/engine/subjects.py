"""The subjects of the checks: one collector for each kind in `engine.kinds`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from operator import attrgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from qoslint.analysis.declared_objects import (
    DeclaredObject,
    build_declared_object,
    build_discarding_key_subject,
    iter_declared_defaults,
    iter_declared_values,
    iter_too_new_objects,
    iter_unserved_objects,
)
from qoslint.analysis.expectations.unmatched import find_unmatched_expectations
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster, iter_namespaces
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload, Fact
from qoslint.cluster.admission.node_evaluation import evaluate_node_configurations
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.inventory import Inventory
from qoslint.cluster.manifests.kinds import WorkloadKind
from qoslint.cluster.manifests.main_container import find_main_container
from qoslint.cluster.manifests.objects import KubeObject, truncate_label
from qoslint.cluster.manifests.workloads import Workload
from qoslint.cluster.membership.router import ClusterRouter
from qoslint.config.loader import Config
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import FieldRef, Location, LostWorkloads, ObjectId
from qoslint.core.results.gaps import Gap
from qoslint.core.span import FieldPath
from qoslint.discovery.result import (
    DiscardingKey,
    OverriddenValue,
    PatchAudit,
    PatchUse,
    UnreadValue,
)
from qoslint.discovery.targets import TargetStatus
from qoslint.gitops.known_fields import DEPLOYER_SPECS
from qoslint.k8s.admission.scope import ScopeObjectError
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from qoslint.k8s.api.pod import SYSTEM_CRITICAL_PRIORITY
from qoslint.plugin.pods import PodView
from qoslint.plugin.workloads import AdmittedWorkload, NamespaceView, ObjectView, WorkloadView
from qoslint.source.document import Document, DocumentKey, InvalidDocument

if TYPE_CHECKING:
    from qoslint.analysis.declared_claims import DeclaredClaim
    from qoslint.diff.coverage import CoverageLoss
    from qoslint.diff.impact import ChangeSet
    from qoslint.diff.records import LostSettings, RestoredValue, WorkloadChange
    from qoslint.diff.references import BrokenReference, UndefinedVariable
    from qoslint.diff.upgrades import Upgrade
    from qoslint.usage.sizing import MeasuredRequest


class AffectedObject(NamedTuple):
    """The object that a violation is reported for; `evaluated` is set for workloads."""

    label: str
    cluster: str
    evaluated: EvaluatedWorkload | None = None
    is_cluster: bool = False
    """Whether it is the whole cluster, which a finding lists as its place and not as an object."""
    claim: DeclaredClaim | None = None
    """The volume claim or the template, if the violation is about its size."""


class CheckSubject(NamedTuple):
    """The argument of one check call and the objects that its result applies to."""

    value: Any
    affected_objects: tuple[AffectedObject, ...]
    origin: FieldRef | Location | None = None
    """The location to report problems at, for subjects such as comments that are not objects."""
    may_be_unused: bool = False
    """Whether it may never reach a cluster as written, so that no problem is an error."""
    is_from_preset: Callable[[FieldRef], bool] | None = None
    """For a node, the test of which fields only its preset sets."""
    is_selected: Callable[[ObjectId], bool] | None = None
    """For a subject with many objects, the test of which ones to report problems for."""
    build_view: Callable[[Any], object] | None = None
    """Wraps `value` for the checks. A view holds derived data, so it lives only while they run."""

    def is_known(self, fact: Fact) -> bool:
        """Return whether a fact is known about the pod that the subject's workloads share."""
        evaluated = self.affected_objects[0].evaluated
        return evaluated is not None and evaluated.is_known(fact)


class ChangeInput(NamedTuple):
    """The differences between two revisions."""

    changes: Sequence[ChangeSet] = ()
    workloads: Sequence[WorkloadChange] = ()
    losses: Iterable[CoverageLoss] = ()
    lost_workloads: Iterable[LostWorkloads] = ()
    references: Iterable[BrokenReference] = ()
    upgrades: Iterable[Upgrade] = ()
    orphaned_patches: Iterable[PatchUse] = ()
    """Those that selected an object before the change, and now select none."""
    lost_settings: Iterable[LostSettings | RestoredValue] = ()
    overridden_values: Iterable[OverriddenValue] = ()
    undefined_variables: Iterable[UndefinedVariable] = ()


@dataclass(frozen=True)
class CheckInput:
    """What the subjects are collected from."""

    config: Config
    inventory: Inventory
    router: ClusterRouter
    selected: frozenset[DocumentKey]
    clusters: Sequence[EvaluatedCluster]
    """The selected clusters, with only their selected objects."""
    whole_clusters: Sequence[EvaluatedCluster]
    """The same with all their objects, so that a selection cannot change a total or a ranking."""
    unknown_clusters: Mapping[FieldPath, Gap]
    """The names in `expect[].clusters` that the project lacks, by their field."""
    is_whole_project: bool
    targets: Sequence[TargetStatus]
    """All targets of the project, whether they are loaded or not."""
    values: Sequence[Document]
    """The Helm values that are not rendered."""
    chart_defaults: Sequence[Document]
    """The values.yaml files of the selected charts in the repository."""
    invalid: Sequence[tuple[InvalidDocument, Sequence[str]]]
    """Each invalid document, with the names of its clusters, or else `NO_CLUSTER`."""
    lost_workloads: Sequence[LostWorkloads]
    """What the deployed charts lose for want of a `---`."""
    unread_values: Iterable[UnreadValue]
    repeated_keys: Iterable[DiscardingKey]
    patches: PatchAudit
    measured: Sequence[MeasuredRequest]
    change: ChangeInput

    def is_selected(self, obj: ObjectId) -> bool:
        """Return whether an object is selected."""
        return (obj.source, obj.document) in self.selected


class CriticalPod(NamedTuple):
    """A pod of a system priority, and its cluster with all workloads."""

    pod: PodView
    whole: EvaluatedCluster
    has_unchecked_nodes: bool
    """Whether the selection leaves out a cluster with nodes that an edit of the pod may reach."""


def collect_critical_pods(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield one subject per distinct pod of a system priority."""
    for cluster in run.clusters:
        for evaluation, workloads in cluster.evaluations:
            if (evaluation.effective.pod.priority or 0) >= SYSTEM_CRITICAL_PRIORITY:
                view = PodView(evaluation.effective, evaluation.kubelets, None, evaluation)
                is_partial = any(_has_unchecked_nodes(run, item) for item in workloads)
                subject = CriticalPod(view, cluster.whole or cluster, is_partial)
                yield CheckSubject(subject, tuple(map(_build_affected_object, workloads)))


def _has_unchecked_nodes(run: CheckInput, evaluated: EvaluatedWorkload) -> bool:
    """Return whether a cluster with nodes reads the workload's files, but not in the selection."""
    if run.is_whole_project or not any(spec.nodes for spec in run.config.clusters):
        return False
    files = frozenset(_list_source_files(evaluated))
    names = set(run.router.find_names(evaluated.workload.object.route))
    for target in run.targets:
        if not files.isdisjoint(target.inputs):
            names |= run.router.find_names(target.route)
    for item in run.clusters:
        if any(not files.isdisjoint(_list_source_files(other)) for other in item.workloads):
            names.discard(item.cluster.name)
    return any(spec and spec.nodes for spec in map(run.router.find_spec, names))


def _list_source_files(evaluated: EvaluatedWorkload) -> Sequence[str]:
    """Return the manifest of a workload, or else all the files that it is rendered from."""
    document = evaluated.workload.object.document
    if rendered := document.source.rendered:
        return rendered.origins[document.number :][:1] or rendered.inputs or [document.source.path]
    return [document.source.path]


def collect_pods(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield one subject per distinct pod, covering all workloads that have it."""
    for cluster in run.clusters:
        for evaluation, workloads in cluster.evaluations:
            by_main = group_by(workloads, lambda member: find_main_container(member.workload))
            for index, members in by_main.items():
                view = PodView(evaluation.effective, evaluation.kubelets, None, evaluation, index)
                yield CheckSubject(view, tuple(map(_build_affected_object, members)))


def collect_workloads(
    run: CheckInput, view: type[WorkloadView] = WorkloadView
) -> Iterator[CheckSubject]:
    """Yield each workload, even if its pods are rejected or unknown."""
    for cluster in run.clusters:
        build_view = partial(view, kubelets=cluster.kubelets)
        for evaluated in cluster.workloads:
            affected = (_build_affected_object(evaluated),)
            yield CheckSubject(evaluated, affected, build_view=build_view)


def collect_admitted(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each workload for a kind of check that needs a fact about its pods."""
    return collect_workloads(run, AdmittedWorkload)


def collect_objects(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each object of any kind, for the clusters in which it is not context."""
    for obj, affected in _iter_checked_objects(run, chain(*run.inventory.by_kind.values())):
        yield CheckSubject(ObjectView(obj), affected)


def _iter_checked_objects(
    run: CheckInput, objects: Iterable[KubeObject]
) -> Iterator[tuple[KubeObject, tuple[AffectedObject, ...]]]:
    context = {item.cluster.name: item.cluster.context_paths for item in run.whole_clusters}
    for obj in objects:
        affected = []
        for cluster in sorted(run.router.find_names(obj.route)):
            is_only_context = cluster in context and obj.is_under(context[cluster])
            if obj.route.listed.path or not is_only_context:
                affected.append(AffectedObject(_label_object(obj), cluster))
        if affected and run.is_selected(obj.id):
            yield obj, tuple(affected)


def collect_claims(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each PersistentVolumeClaim and each claim template, once for each cluster."""
    written = run.inventory.by_kind.get(CLAIM_KIND, ())
    owners = []
    for item in run.clusters:
        owners += [(owner, item.cluster) for owner in item.workloads if _may_have_claims(owner)]
    if not (written or owners):
        return
    from qoslint.analysis.declared_claims import iter_template_claims, read_written_claim

    clusters = {item.cluster.name: item.cluster for item in run.whole_clusters}
    for obj, in_clusters in _iter_checked_objects(run, written):
        for affected in in_clusters:
            cluster = clusters.get(affected.cluster)
            claim = read_written_claim(obj, cluster, run.inventory)
            yield CheckSubject(claim, (affected._replace(claim=claim),))
    for owner, cluster in owners:
        for claim in iter_template_claims(owner, cluster):
            yield CheckSubject(claim, (_build_affected_object(owner)._replace(claim=claim),))


def _may_have_claims(evaluated: EvaluatedWorkload) -> bool:
    workload = evaluated.workload
    is_modeled = workload.built is not None and workload.built.claims is not None
    return is_modeled or "volumeClaimTemplate" in workload.object.document.text


def collect_declared_objects(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield the quantities of each workload, scope object, release and set of Helm values."""
    objects = list(_collect_cluster_objects(run.clusters))
    yield from objects
    for declared in iter_declared_defaults(run.chart_defaults, (item.value for item in objects)):
        affected = AffectedObject(_label_object(declared.object), "")
        yield CheckSubject(declared, (affected,), may_be_unused=True)
    clusters = (item.cluster for item in run.whole_clusters)
    for declared, cluster in iter_declared_values(run.values, run.config.clusters, clusters):
        affected = AffectedObject(_label_object(declared.object), cluster)
        yield CheckSubject(declared, (affected,), may_be_unused=declared.is_unread_values)
    for declared, cluster in _iter_podless_objects(run):
        if run.is_selected(declared.object.id):
            yield CheckSubject(declared, (AffectedObject(_label_object(declared.object), cluster),))
    for key in chain(run.repeated_keys, run.patches.discarding):
        in_clusters = _list_in_clusters(run, key.target, key.target.name)
        yield CheckSubject(build_discarding_key_subject(key), in_clusters, key.location)


def _list_in_clusters(
    run: CheckInput, target: TargetStatus, label: str
) -> tuple[AffectedObject, ...]:
    """Return an affected object with the label for each cluster of a target."""
    clusters = sorted(run.router.find_names(target.route))
    return tuple(AffectedObject(label, name) for name in clusters)


def _iter_podless_objects(run: CheckInput) -> Iterator[tuple[DeclaredObject, str]]:
    """Yield the releases and the objects of rejected types, each with a cluster name or ""."""
    for kind in DEPLOYER_SPECS:
        for release in run.inventory.by_kind.get(kind, ()):
            yield DeclaredObject(release), ""
    for declared in iter_unserved_objects(run.inventory):
        yield declared, ""
    yield from iter_too_new_objects(run.inventory, run.router)


def _collect_cluster_objects(clusters: Iterable[EvaluatedCluster]) -> Iterator[CheckSubject]:
    """Yield one subject per object, covering all of its clusters."""
    clusters_by_object: dict[KubeObject, list[Cluster]] = {}
    workloads: dict[KubeObject, list[Workload]] = {}
    errors: dict[KubeObject, tuple[ScopeObjectError, ...]] = {}
    kinds: dict[KubeObject, WorkloadKind] = {}
    for evaluated in clusters:
        cluster = evaluated.cluster
        kinds.update(cluster.kinds)
        for invalid in cluster.find_invalid_objects():
            if not invalid.unresolved:
                errors[invalid.object] = invalid.errors
        for workload in cluster.workloads:
            workloads.setdefault(workload.object, []).append(workload)
        for obj in cluster.objects:
            clusters_by_object.setdefault(obj, []).append(cluster)
    for obj, owners in clusters_by_object.items():
        affected = (
            AffectedObject(truncate_label(f"{obj.kind} {owner.qualified_name(obj)}"), owner.name)
            for owner in owners
        )
        # Every cluster has its own copy of each pod template; one is enough.
        object_workloads = {item.spec_path: item for item in workloads.get(obj, ())}.values()
        yield CheckSubject(
            build_declared_object(obj, object_workloads, errors.get(obj, ()), kinds.get(obj)),
            tuple(affected),
        )


def collect_namespaces(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each namespace of each cluster."""
    for item in run.whole_clusters:
        for namespace in iter_namespaces(item):
            affected = AffectedObject(f"Namespace {namespace.name}", item.cluster.name)
            yield CheckSubject(NamespaceView(namespace), (affected,), is_selected=run.is_selected)


def collect_clusters(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each cluster."""
    for item in run.whole_clusters:
        affected = AffectedObject(
            f"cluster {item.cluster.name}", item.cluster.name, is_cluster=True
        )
        yield CheckSubject(item, (affected,), is_selected=run.is_selected)


def collect_project(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield all clusters together."""
    affected = AffectedObject("the repository", "")
    yield CheckSubject(tuple(run.whole_clusters), (affected,), is_selected=run.is_selected)


def collect_nodes(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each node profile and kubelet configuration."""
    for node in evaluate_node_configurations(
        run.inventory, run.config.clusters, run.whole_clusters, run.selected
    ):
        yield CheckSubject(
            node,
            (AffectedObject(node.name, node.cluster),),
            may_be_unused=node.is_fragment,
            is_from_preset=node.is_from_preset,
        )


def collect_invalid_documents(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each document that failed to parse or render."""
    for document, clusters in run.invalid:
        rendered = document.source.rendered
        label = rendered.target if rendered else document.source.path
        yield CheckSubject(document, tuple(AffectedObject(label, name) for name in clusters))


def collect_documents(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield the invalid documents, and each file that loses workloads."""
    yield from collect_invalid_documents(run)
    losses = list(run.lost_workloads)
    certain = {(lost.gap, obj) for lost in losses for obj in lost.objects}
    for lost in run.change.lost_workloads:
        if certain.isdisjoint((lost.gap, obj) for obj in lost.objects):
            losses.append(lost)
    for lost in losses:
        affected = tuple(AffectedObject(lost.location.file, name) for name in lost.clusters)
        yield CheckSubject(lost, affected, lost.location)


def collect_unread_values(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each resource setting in Helm values that has no effect."""
    values = list(run.unread_values)
    if any(value.unread.nulls or value.unread.limit_nulls for value in values):
        from qoslint.analysis.advice.harmful_nulls import drop_harmful_nulls  # Few runs need it.

        values = list(drop_harmful_nulls(values, run.whole_clusters))
    checked = {item.cluster.name for item in run.whole_clusters}
    for value in values:
        affected = _list_in_clusters(run, value.target, f"release {value.release}")
        others = run.router.find_names(value.target.route) - checked
        is_partial = not run.is_whole_project and any(map(run.router.find_spec, others))
        marked = replace(value, has_unchecked_readers=True) if is_partial else value
        yield CheckSubject(marked, affected, value.location)


def collect_unmatched_patches(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each patch with a setting that selects nothing, once for each selected build."""
    return _collect_patches(run, run.patches.unmatched)


def collect_dropping_patches(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each patch that drops settings, once for each part of an object that loses some."""
    return _collect_patches(run, run.patches.dropping)


def _collect_patches(run: CheckInput, uses: Iterable[PatchUse]) -> Iterator[CheckSubject]:
    for use in uses:
        label = use.dropped.label if use.dropped else use.target.name
        yield CheckSubject(use, _list_in_clusters(run, use.target, label), use.location)


def collect_unmatched_expectations(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each entry of `expect` that selects no pod, if the whole project is selected."""
    document = run.config.file.document if run.config.file else None
    if document is None or not run.is_whole_project or run.config.directory is None:
        return
    config = ObjectId(document.source.id, document.number, ())
    entries = run.config.clusters[0].expectations
    for entry in find_unmatched_expectations(
        entries, config, run.whole_clusters, run.unknown_clusters
    ):
        yield CheckSubject(entry, (AffectedObject(document.source.path, ""),))


def collect_usage(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each memory or CPU request that has measured usage."""
    for request in run.measured:
        yield CheckSubject(request, (_build_affected_object(request.evaluated),))


def collect_workload_changes(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each workload that a change adds or alters, with its measured usage."""
    measured = group_by(run.measured, lambda request: request.evaluated)
    for change in run.change.workloads:
        if change.after is not None:
            subject = replace(change, measured=tuple(measured.get(change.after, ())))
            yield CheckSubject(subject, (_build_affected_object(change.after),))


def collect_change_set(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield the whole change."""
    for changes in run.change.changes:
        yield CheckSubject(changes, (AffectedObject("the change", ""),))


def collect_coverage_losses(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each workload or context object that still exists, but is checked less."""
    for loss in run.change.losses:
        affected = AffectedObject(loss.label, loss.cluster, loss.evaluated)
        yield CheckSubject(loss, (affected,), loss.location)


def collect_broken_references(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each reference that a change breaks."""
    for broken in run.change.references:
        after = broken.after
        affected = AffectedObject(after.user, after.cluster, after.evaluated)
        yield CheckSubject(broken, (affected,), after.location)
    yield from _collect_patches(run, run.change.orphaned_patches)
    for variable in run.change.undefined_variables:
        objects = _list_in_clusters(run, variable.target, variable.target.name)
        yield CheckSubject(variable, objects, variable.location)


def collect_upgrades(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield each release or build whose pods change with the version of a source."""
    for upgrade in run.change.upgrades:
        affected = AffectedObject(upgrade.target, upgrade.cluster)
        yield CheckSubject(upgrade, (affected,), upgrade.location)


def collect_lost_settings(run: CheckInput) -> Iterator[CheckSubject]:
    """Yield the settings that a change keeps from a pod, and the defaults that it brings back."""
    for lost in _add_removal_harm(list(run.change.lost_settings), run.whole_clusters):
        yield CheckSubject(lost, (_build_affected_object(lost.workload),), lost.location)
    for value in run.change.overridden_values:
        affected = _list_in_clusters(run, value.target, value.target.name)
        yield CheckSubject(value, affected, value.location)


def _add_removal_harm(
    losses: Sequence[LostSettings | RestoredValue], clusters: Sequence[EvaluatedCluster]
) -> Iterator[LostSettings | RestoredValue]:
    """Try the removal of each default limit, for all the workloads that one edit would reach."""
    if not losses:
        return
    # Imported here, because few runs need them.
    from qoslint.analysis.advice.harmful_nulls import explain_removal_harm
    from qoslint.diff.records import RestoredValue

    get_edit = attrgetter("location", "deleted_from")
    limits = (lost for lost in losses if isinstance(lost, RestoredValue) and lost.edit.after)
    harms = {}
    for edit, items in group_by(limits, get_edit).items():
        settings = [(item.workload, item.edit.container, item.edit.setting) for item in items]
        harms[edit] = explain_removal_harm(settings, clusters)
    for lost in losses:
        if isinstance(lost, RestoredValue):
            yield lost._replace(removal_harm=harms.get(get_edit(lost), ""))
        else:
            yield lost


def _label_object(obj: KubeObject) -> str:
    name = f"{obj.namespace}/{obj.name}" if obj.namespace else obj.name
    return truncate_label(f"{obj.kind} {name}")


def _build_affected_object(evaluated: EvaluatedWorkload) -> AffectedObject:
    return AffectedObject(evaluated.label, evaluated.cluster, evaluated)
