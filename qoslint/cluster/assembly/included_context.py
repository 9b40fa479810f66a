"""The objects that are written under an entry of context, but built from elsewhere.

Suppose that prod has `context: [platform]`, and that two overlays include `platform`:

    LimitRange defaults     equal in both builds        applies to prod
    ClusterPolicy sizes     patched by one overlay      does not apply, and prod gets a gap
    ClusterPolicy extra     written in one overlay      is not context
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Sequence
from itertools import chain
from operator import attrgetter

from qoslint.cluster.assembly.inventory import Inventory, InventoryItem
from qoslint.cluster.assembly.members import ClusterMembers, add_context, group_by_key
from qoslint.cluster.assembly.spec import ClusterSpec, build_kind_filter, list_context_kinds
from qoslint.cluster.manifests.autoscalers import VPA_KIND
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.cluster.mutation.policies import POLICY_KINDS
from qoslint.core.gaps import Gap, GapCause
from qoslint.core.grouping import group_by
from qoslint.core.text import join_truncated
from qoslint.discovery.inference.variants import ENVIRONMENT_WORD, split_variant
from qoslint.discovery.targets import TargetStatus
from qoslint.gitops.objects import is_deploying_object
from qoslint.source.document import Route
from qoslint.source.paths import PathSet

_NAMESPACED_POLICIES = frozenset(
    {
        "NamespacedMutatingPolicy",
        "NamespacedValidatingPolicy",
        "PodDefault",
        "Policy",
        "PolicyException",
        VPA_KIND,
    }
)


def add_included_context(
    members: ClusterMembers,
    spec: ClusterSpec,
    named: PathSet,
    inventory: Inventory,
    is_configured: Callable[[Route], bool],
) -> ClusterMembers:
    """Apply what is built from the `named` entries of context, and add a gap for what cannot be.

    `is_configured` returns whether a route ends in a configured cluster.
    """
    if not named.paths:
        return members
    kinds = list_context_kinds(inventory.kinds, [spec])
    kind_filter = build_kind_filter(inventory.kinds, [spec])

    def has_effect(obj: KubeObject) -> bool:
        return obj.kind in kinds or kind_filter.is_operator_config(obj.data)

    def is_wanted(item: InventoryItem, entry: str) -> bool:
        # As with plain files, --context adds workloads only to a configured cluster.
        return entry in spec.context if item.workloads else has_effect(item.object)

    gaps: list[Gap] = []
    applied: list[InventoryItem] = []
    for entry in sorted(named.paths):
        items = [item for item in inventory.list_included(entry) if is_wanted(item, entry)]
        chosen, conflicting = _choose_builds(items, members, named, inventory, is_configured)
        members = add_context(members, [i for i in chosen if i.is_relevant], spec.namespace)
        applied += chosen
        if conflicting:
            gaps.append(_report_builds(entry, conflicting, inventory))
        if failed := inventory.find_failed_build(entry, kinds):
            gaps.append(_report_failed_build(entry, *failed))

    for entry in sorted(named.paths):
        for item in _iter_lacking(inventory.list_deployed(entry), members, named, spec.namespace):
            if is_wanted(item, entry) or is_deploying_object(item.object.data):
                gaps.append(_report_deployed(entry, item.object))
                break

    withheld = set(filter(has_effect, _iter_other_builds(members, named, inventory)))
    for copies in group_by_key(applied, spec.namespace).values():
        withheld.discard(copies[0].object)
    notices = (*members.notices, *gaps) if members.workloads else members.notices
    return members._replace(withheld=frozenset(withheld), notices=notices)


def _iter_lacking(
    deployed: Sequence[InventoryItem], members: ClusterMembers, named: PathSet, namespace: str
) -> Iterator[InventoryItem]:
    """Yield the items that the cluster has neither from their GitOps object nor from elsewhere."""
    if not deployed:
        return
    keys = group_by_key((*members.workloads, *members.supporting, *members.context), namespace)
    for items in group_by(
        deployed, attrgetter("object.document.source.rendered.declared_at")
    ).values():
        if any(members.contains(item.route) or named.contains(item.route.file) for item in items):
            continue
        for item in items:
            if item.is_relevant:
                is_present = item.key(namespace) in keys
            else:
                is_present = members.is_shared(item.object) or item.object.is_under(named)
            if not is_present:
                yield item


def _iter_other_builds(
    members: ClusterMembers, named: PathSet, inventory: Inventory
) -> Iterator[KubeObject]:
    """Yield the objects of the builds that include context, and are neither context nor members."""
    included = chain.from_iterable(map(inventory.list_included, named.paths))
    for target, route in {(item.object.target, item.route) for item in included}:
        if not (members.contains(route) or named.contains(route.file)):
            yield from inventory.by_target[target, route]


def _choose_builds(
    items: list[InventoryItem],
    members: ClusterMembers,
    named: PathSet,
    inventory: Inventory,
    is_configured: Callable[[Route], bool],
) -> tuple[list[InventoryItem], list[InventoryItem]]:
    """Return the versions that apply, and those between which nothing decides.

    A build that is `named` as context too, or is among the members, takes precedence. If the builds
    disagree about an object, none of them applies. Neither does a version that is patched for
    another environment, or for another configured cluster.
    """

    def is_usable(item: InventoryItem) -> bool:
        variant = inventory.graph.variants.find(Route(f"{inventory.find_build(item.object)}/"))
        is_foreign = is_configured(item.route) or _is_other_stage(variant, members.name)
        return not is_foreign or inventory.is_as_written(item.object)

    items, conflicting = _choose_environment(items, members, inventory)
    chosen: list[InventoryItem] = []
    for copies in group_by(items, lambda item: item.object.origin_file).values():
        if any(named.contains(item.object.file) for item in copies):
            continue
        listed = [item for item in copies if inventory.find_build(item.object) in named.paths]
        own = listed or [item for item in copies if members.contains(item.route)]
        usable = own or list(filter(is_usable, copies))
        if members.variant is None:  # A cluster runs each version of its own workloads.
            usable = [i for i in usable if not (i.workloads and members.contains(i.route))]
        chosen += usable
        if not own:
            names = {(item.object.kind, item.object.name) for item in usable}
            conflicting += (i for i in copies if (i.object.kind, i.object.name) not in names)
    for rivals in group_by(chosen, _identify_place).values():
        builds = group_by(rivals, attrgetter("object.target", "route")).values()
        agreed = set.intersection(*(set(map(_identify_effect, build)) for build in builds))
        conflicting += (item for item in rivals if _identify_effect(item) not in agreed)
    undecided = set(conflicting)
    return [item for item in chosen if item not in undecided], conflicting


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
    own, others = [], []
    for variant in filter(None, groups):
        is_named = split_variant(variant) == split_variant(members.name)
        if is_named or any(members.contains(item.route) for item in groups[variant]):
            own += groups[variant]
        else:
            others += groups[variant]
    return [*groups.get("", ()), *own], [] if own else others


def _identify_place(item: InventoryItem) -> tuple[str, str | None]:
    """Return an object's file, and its namespace if it has no effect on other namespaces."""
    obj = item.object
    # Kustomize also gives a namespace to cluster-scoped custom resources.
    is_policy = (obj.group, obj.kind) in POLICY_KINDS and obj.kind not in _NAMESPACED_POLICIES
    return obj.origin_file, None if is_policy or obj.kind == "DaemonSet" else obj.namespace


def _identify_effect(item: InventoryItem) -> object:
    """Identify an object without the labels and annotations that overlays add to everything."""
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


def _report_deployed(entry: str, obj: KubeObject) -> Gap:
    message = (
        f"{obj.kind} {obj.name} is not applied. It comes from {obj.target.name} in {entry}, and "
        "qoslint cannot tell whether that is deployed to this cluster."
    )
    remedy = (
        f"Replace {entry} under `context` or --context with the manifests or local charts that the "
        "cluster runs, or with a file that is exported from the cluster."
    )
    return Gap(
        GapCause.MISSING_CONTEXT, f"{obj.target.name} in {entry}", message=message, remedy=remedy
    )


def _report_builds(entry: str, items: Sequence[InventoryItem], inventory: Inventory) -> Gap:
    obj, files = items[0].object, {item.object.origin_file for item in items}
    copies = (item.object for item in inventory.list_included(entry))
    builds = sorted({inventory.find_build(copy) for copy in copies if copy.origin_file in files})
    message = (
        f"{obj.kind} {obj.name} from {entry} is not applied, because it differs between the "
        f"builds of {join_truncated(builds)}."
    )
    if len(builds) == 1:
        message = (
            f"{obj.kind} {obj.name} from {entry} is not applied, because qoslint cannot tell "
            f"whether this cluster gets it as {builds[0]} renders it."
        )
    remedy = (
        f"Replace {entry} under `context` or --context with the overlay that the cluster runs. "
        "If it runs a base as it is, list that base under its `paths`."
    )
    return Gap(GapCause.MISSING_CONTEXT, entry, message=message, remedy=remedy)
