"""The objects that are written under an entry of context, but built from elsewhere.

Suppose that prod has `context: [platform]`, and that two overlays include `platform`:

    LimitRange defaults     equal in both builds        applies to prod
    ClusterPolicy sizes     patched by one overlay      does not apply, and prod gets a gap
    ClusterPolicy extra     written in one overlay      is not context
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from operator import attrgetter
from typing import TypeAlias

from qoslint.cluster.inventory import Inventory, InventoryItem, InventoryKey
from qoslint.cluster.manifests.autoscalers import SCALER_KINDS
from qoslint.cluster.manifests.kinds import SCOPE_KINDS
from qoslint.cluster.manifests.objects import KubeObject, TargetKey
from qoslint.cluster.membership.members import ClusterMembers, add_context, group_by_key
from qoslint.cluster.membership.standalone import is_namespace_name
from qoslint.cluster.mutation.kyverno import EXCEPTION_KIND
from qoslint.cluster.mutation.policies import (
    NAMESPACED_POLICIES,
    POLICY_KINDS,
    may_change_admission,
)
from qoslint.cluster.spec import (
    ClusterSpec,
    build_kind_filter,
    list_context_kinds,
    list_mutator_kinds,
)
from qoslint.core.grouping import group_by
from qoslint.core.results.gaps import Gap, GapCause
from qoslint.core.text import join_truncated
from qoslint.discovery.inference.variants import ENVIRONMENT_WORD, split_variant
from qoslint.discovery.targets import TargetStatus
from qoslint.gitops.objects import is_deploying_object
from qoslint.renderers.parsing import KindFilter
from qoslint.source.document import Route
from qoslint.source.files.paths import PathSet
from qoslint.source.files.remote import is_mounted

_Build: TypeAlias = tuple[TargetKey, Route]


@dataclass
class IncludedContext:
    """The choice of what one cluster gets from the builds that include its context."""

    members: ClusterMembers
    spec: ClusterSpec
    named: PathSet
    """The entries of `context` and --context."""
    inventory: Inventory
    is_configured: Callable[[Route], bool]
    """Whether a route ends in a configured cluster."""

    def apply(self) -> ClusterMembers:
        """Return the members with the objects that apply, and with gaps for the undecided ones."""
        if not self.named.paths:
            return self.members
        members, namespace = self.members, self.spec.namespace
        applied: list[InventoryItem] = []
        undecided = {}
        for entry in sorted(self.named.paths):
            chosen, undecided[entry] = self._choose_builds(entry)
            members = add_context(members, [item for item in chosen if item.is_relevant], namespace)
            applied += chosen

        notices = list(members.notices)
        if members.workloads:
            notices += self._iter_gaps(members, undecided)
        used = {copies[0].object for copies in group_by_key(applied, namespace).values()}
        only_builds = self._find_only_builds(applied)
        # A quota that does apply may count on the defaults of any of these versions.
        versions = chain.from_iterable(undecided.values())
        limit_ranges = [item.object for item in versions if item.object.kind == "LimitRange"]
        return members._replace(
            possible=(*members.possible, *limit_ranges),
            notices=tuple(notices),
            is_withheld=lambda obj: obj not in used and self._needs_choice(obj, only_builds),
        )

    @cached_property
    def _kinds(self) -> frozenset[str]:
        return list_context_kinds(self.inventory.kinds, [self.spec])

    @cached_property
    def _kind_filter(self) -> KindFilter:
        return build_kind_filter(self.inventory.kinds, [self.spec])

    @cached_property
    def _own_targets(self) -> list[TargetStatus]:
        return [target for target in self.inventory.targets if self._is_own(target.route)]

    def _list_own_inputs(self, entry: str) -> set[str]:
        """Return the files that the cluster's builds of an entry read."""
        paths = PathSet.from_paths([entry])
        files: set[str] = set()
        for target in self._own_targets:
            if target.reason in (None, GapCause.REMOTE) and paths.contains_any(target.inputs):
                files.update(target.inputs)
        return files

    def _is_own(self, route: Route) -> bool:
        return self.members.contains(route) or self.named.contains(route.file)

    def _is_context_kind(self, obj: KubeObject) -> bool:
        if (obj.group, obj.kind) == EXCEPTION_KIND:
            return False  # Without its exceptions, a policy could reject a correct pod.
        return obj.kind in self._kinds or self._kind_filter.is_operator_config(obj.data)

    def _is_wanted(self, item: InventoryItem, entry: str) -> bool:
        # As with plain files, --context adds workloads only to a configured cluster.
        return entry in self.spec.context if item.workloads else self._is_context_kind(item.object)

    def _find_only_builds(self, applied: Iterable[InventoryItem]) -> set[_Build]:
        """Return the builds that alone supply a file of context, and are for no other cluster."""
        builds: set[_Build] = set()
        for items in group_by(applied, attrgetter("object.origin_file")).values():
            suppliers = {(item.object.target, item.route) for item in items}
            if len(suppliers) == 1 and not self._is_foreign(items[0]):
                builds |= suppliers
        return builds

    def _needs_choice(self, obj: KubeObject, only_builds: Container[_Build]) -> bool:
        """Return whether an object of a build that reads context applies only if it is chosen."""
        if self._is_own(obj.route) or not self._is_context_kind(obj):
            return False
        if any(self.inventory.get_inclusion_filter(entry)(obj) for entry in self.named.paths):
            return True
        if (obj.target, obj.route) in only_builds:
            return False  # Its policies may be what makes pods fit its LimitRanges.
        # A chart or a remote base may be one that the context names.
        file = obj.origin_file
        is_manifest = file != obj.file and not (obj.is_chart_output or is_mounted(file))
        return is_manifest and not self.named.contains(file)

    def _choose_builds(self, entry: str) -> tuple[list[InventoryItem], list[InventoryItem]]:
        """Return the versions that apply, and those between which nothing decides.

        The cluster's own build takes precedence, even if it deletes the object. Next is a build of
        a directory that is named as context. If the builds disagree, none of them applies.
        """
        members, inventory, named = self.members, self.inventory, self.named
        items = [item for item in inventory.list_included(entry) if self._is_wanted(item, entry)]
        items, undecided = _choose_environment(items, members, inventory)
        own_inputs = self._list_own_inputs(entry)
        chosen: list[InventoryItem] = []
        for file, copies in group_by(items, lambda item: item.object.origin_file).items():
            if any(named.contains(item.object.file) for item in copies):
                continue
            listed = [item for item in copies if inventory.find_build(item.object) in named.paths]
            own = [item for item in listed or copies if members.contains(item.route)]
            if own or file in own_inputs:
                chosen += own
                continue
            if listed:
                chosen += listed
                continue
            usable = list(filter(self._is_usable, copies))
            chosen += usable
            names = {(item.object.kind, item.object.name) for item in usable}
            undecided += (i for i in copies if (i.object.kind, i.object.name) not in names)
        if members.variant is None:  # A cluster runs each version of its own workloads.
            chosen = [i for i in chosen if not (i.workloads and members.contains(i.route))]
        conflicting = dict.fromkeys(_iter_conflicting(chosen))
        return [item for item in chosen if item not in conflicting], [*undecided, *conflicting]

    def _find_variant(self, item: InventoryItem) -> str:
        build = self.inventory.find_build(item.object)
        return self.inventory.graph.variants.find(Route(f"{build}/"))

    def _is_foreign(self, item: InventoryItem) -> bool:
        """Return whether a build is for a configured cluster, or for another environment."""
        is_other_stage = _is_other_stage(self._find_variant(item), self.members.name)
        return is_other_stage or self.is_configured(item.route)

    def _is_usable(self, item: InventoryItem) -> bool:
        """Return whether the cluster can take an object from a build that is not its own."""
        graph, name = self.inventory.graph, self.members.name
        variant, is_foreign = self._find_variant(item), self._is_foreign(item)
        if not item.workloads:
            return not is_foreign or self.inventory.is_as_written(item.object)
        # A shared directory often has workloads that only some environments run.
        has_other_name = bool(variant) and split_variant(variant) != split_variant(name)
        has_other_cluster = len(graph.evidence) > 1 and bool(graph.find_clusters(item.route))
        return not (is_foreign or has_other_name or has_other_cluster or item.object.is_example)

    def _iter_gaps(
        self, members: ClusterMembers, undecided: Mapping[str, Sequence[InventoryItem]]
    ) -> Iterator[Gap]:
        """Yield the gaps of each entry. `members` have the context that applies."""
        inventory, namespace = self.inventory, self.spec.namespace
        keys = group_by_key((*members.workloads, *members.supporting, *members.context), namespace)
        quota_namespaces = self._find_quota_namespaces(keys)

        def may_matter(item: InventoryItem) -> bool:
            obj = item.object
            if (obj.group, obj.kind) in POLICY_KINDS:
                return may_change_admission(obj, self.spec.mutators)
            if not (item.workloads or (obj.group, obj.kind) in SCALER_KINDS):
                return True
            takes_room = obj.kind == "DaemonSet" and bool(self.spec.nodes)
            return takes_room or (obj.namespace or namespace) in quota_namespaces

        kinds = self._kinds
        if not (quota_namespaces or self.spec.nodes):
            kinds = SCOPE_KINDS | {"Namespace"} | list_mutator_kinds([self.spec])
        for entry, items in undecided.items():
            if conflicting := list(filter(may_matter, items)):
                yield _report_builds(entry, conflicting, inventory)
            if failed := inventory.find_failed_build(entry, kinds):
                yield _report_failed_build(entry, *failed)
            if lacking := next(filter(may_matter, self._iter_lacking(entry, keys)), None):
                yield _report_imported(entry, lacking.object)

    def _find_quota_namespaces(self, keys: Iterable[InventoryKey]) -> set[str]:
        """Return the namespaces of the checked workloads that have a quota, or may get one."""
        used = {item.object.namespace or self.spec.namespace for item in self.members.workloads}
        policies = (obj for kind in POLICY_KINDS for obj in self.inventory.by_kind.get(kind, ()))
        if any("ResourceQuota" in policy.document.text for policy in policies):
            return used
        return used & {namespace for _, kind, namespace, _ in keys if kind == "ResourceQuota"}

    def _iter_lacking(self, entry: str, keys: Container[object]) -> Iterator[InventoryItem]:
        """Yield what an entry brings in from other sources, unless the cluster has it."""
        # An entry point of the cluster states what the cluster gets from it.
        roots = {target.route.file for target in self._own_targets if not target.route.listed.path}
        declared_at = attrgetter("object.document.source.rendered.declared_at")
        for items in group_by(self.inventory.list_imported(entry), declared_at).values():
            if any(self._is_own(item.route) or item.route.file in roots for item in items):
                continue
            for item in items:
                obj = item.object
                if item.is_relevant:
                    is_present = item.key(self.spec.namespace) in keys
                else:
                    is_present = self.members.is_shared(obj) or obj.is_under(self.named)
                is_wanted = self._is_wanted(item, entry) or is_deploying_object(obj.data)
                if is_wanted and not is_present:
                    yield item


def _iter_conflicting(items: Iterable[InventoryItem]) -> Iterator[InventoryItem]:
    """Yield the items that another build of the same file changes or leaves out."""
    places = group_by(items, lambda i: (i.object.origin_file, get_affected_namespace(i.object)))
    for rivals in places.values():
        builds = group_by(rivals, attrgetter("object.target", "route")).values()
        agreed = set.intersection(*(set(map(_identify_effect, build)) for build in builds))
        yield from (item for item in rivals if _identify_effect(item) not in agreed)


def _is_other_stage(variant: str, name: str) -> bool:
    """Return whether both names have an environment word, such as prod, and share none."""
    theirs = set(filter(ENVIRONMENT_WORD.fullmatch, split_variant(variant)))
    ours = set(filter(ENVIRONMENT_WORD.fullmatch, split_variant(name)))
    return bool(theirs and ours) and theirs.isdisjoint(ours)


def _choose_environment(
    items: list[InventoryItem], members: ClusterMembers, inventory: Inventory
) -> tuple[list[InventoryItem], list[InventoryItem]]:
    """Return the items for the members' environment, and all others if none is for that one."""
    groups = group_by(items, lambda i: inventory.graph.variants.find(Route(i.object.origin_file)))
    if len(groups.keys() - {""}) <= 1:
        return items, []
    common, own, others = groups.get("", []), [], []
    for variant in filter(None, groups):
        is_named = split_variant(variant) == split_variant(members.name)
        if is_named or any(members.contains(item.route) for item in groups[variant]):
            own += groups[variant]
            continue
        for item in groups[variant]:
            stays_in_namespace = item.is_namespace or get_affected_namespace(item.object)
            if stays_in_namespace and is_namespace_name(variant, item.object):
                common.append(item)
            else:
                others.append(item)
    return [*common, *own], [] if own else others


def get_affected_namespace(obj: KubeObject) -> str | None:
    """Return an object's namespace, or None for a DaemonSet or a policy for all namespaces."""
    # Kustomize also gives a namespace to cluster-scoped custom resources.
    is_policy = (obj.group, obj.kind) in POLICY_KINDS and obj.kind not in NAMESPACED_POLICIES
    return None if is_policy or obj.kind == "DaemonSet" else obj.namespace


def _identify_effect(item: InventoryItem) -> object:
    """Identify an object without its own labels and annotations, which overlays often add."""
    obj = item.object
    if item.is_namespace:
        return obj.name, frozenset(obj.labels.items())
    fields = {(key, item.interner.intern(obj.data[key])) for key in obj.data.keys() - {"metadata"}}
    # Copies of a DaemonSet in two namespaces would each take room on every node.
    return obj.name, obj.namespace if item.workloads else None, frozenset(fields)


def _report_failed_build(entry: str, file: str, build: TargetStatus) -> Gap:
    message = (
        f"The objects in {file} are not applied, because {build.name} includes that file and "
        "cannot be rendered."
    )
    remedy = f"To see what to fix, run `qoslint check {shlex.quote(build.route.file)}`."
    return Gap(GapCause.MISSING_CONTEXT, f"{entry} in {build.name}", message=message, remedy=remedy)


def _report_imported(entry: str, obj: KubeObject) -> Gap:
    message = (
        f"{obj.kind} {obj.name} is not applied, because qoslint cannot tell whether this cluster "
        f"gets it. It comes from {obj.target.name}, which is built with a file in {entry}."
    )
    remedy = (
        f"Replace {entry} under `context` or --context with the manifests, overlays or local "
        "charts that the cluster runs, or with a file that is exported from the cluster."
    )
    return Gap(
        GapCause.MISSING_CONTEXT, f"{obj.target.name} in {entry}", message=message, remedy=remedy
    )


def _report_builds(entry: str, items: Sequence[InventoryItem], inventory: Inventory) -> Gap:
    obj, files = items[0].object, {item.object.origin_file for item in items}
    copies = [item for item in inventory.list_included(entry) if item.object.origin_file in files]
    builds = join_truncated(sorted({inventory.find_build(item.object) for item in copies}))
    message = (
        f"{obj.kind} {obj.name} from {entry} is not applied, because qoslint cannot tell which "
        f"version of it this cluster gets, if any. It is built by {builds}."
    )
    remedy = (
        f"Replace {entry} under `context` or --context with only the files or the overlay that the "
        "cluster runs. To have the pods of an overlay or base checked, list it under the cluster's "
        "`paths` instead."
    )
    return Gap(GapCause.MISSING_CONTEXT, entry, message=message, remedy=remedy)
