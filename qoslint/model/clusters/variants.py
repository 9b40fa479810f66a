"""Inference of clusters (variants) in a repository without a deployment graph.

Files with conflicting definitions of an object, such as `overlays/staging` and `overlays/prod`,
cannot belong to one cluster. The path segments in which they differ are variant labels. A directory
belongs to every variant that has all the labels in its path.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import groupby, pairwise, product
from operator import itemgetter
from typing import NamedTuple, TypeAlias

from qoslint.core.findings import Notice
from qoslint.core.text import format_remainder, join_truncated
from qoslint.model.clusters.inventory import InventoryItem, InventoryKey
from qoslint.model.clusters.members import (
    ClusterMembers,
    build_object_notice,
    deduplicate_items,
    drop_replaced_by_stdin,
    format_item_files,
    format_object_key,
    group_by_key,
)
from qoslint.model.clusters.spec import ClusterSpec
from qoslint.render.discovery.graph import SHARED_NAMES
from qoslint.source.document import Route

VariantLabels: TypeAlias = frozenset[str]

_NO_EVIDENCE = "no destination or environment found"
_ENVIRONMENT_PARENTS = ("clusters", "environments", "envs", "overlays")


class LabelGroup(NamedTuple):
    """The items of all directories whose paths contain the same variant labels."""

    labels: VariantLabels
    ordered_labels: tuple[str, ...]
    """The labels in path order."""
    items: tuple[InventoryItem, ...]


EMPTY_GROUP = LabelGroup(frozenset(), (), ())


class LabelIndex:
    """An index of groups by variant label."""

    def __init__(self, groups: Iterable[LabelGroup]) -> None:
        """Index each group under its smallest label."""
        self.groups = tuple(groups)
        self.labels = frozenset(label for group in self.groups for label in group.labels)
        self._by_label: dict[str, list[LabelGroup]] = {}
        for group in self.groups:
            self._by_label.setdefault(min(group.labels, default=""), []).append(group)

    def is_within(self, labels: VariantLabels, route: Route) -> bool:
        """Return whether all labels in the route's directory and variant are among `labels`."""
        return self.labels.intersection((*route.file.split("/")[:-1], route.variant)) <= labels

    def find_subsets(self, labels: VariantLabels) -> Iterator[LabelGroup]:
        """Yield the groups whose labels are a subset of `labels`."""
        for label in ("", *sorted(labels)):
            for group in self._by_label.get(label, ()):
                if group.labels <= labels:
                    yield group


def find_variant_labels(conflicts: Iterable[list[InventoryItem]]) -> VariantLabels:
    """Return the first path segments that differ between conflicting definitions."""
    labels: set[str] = set()
    for items in conflicts:
        # An environment stays separate even if it equals its neighbor in the sorted list.
        labels.update(item.object.variant for item in items)
        directories = sorted((item.directory.split("/"), item.content_id()) for item in items)
        runs = [[path for path, _ in run] for _, run in groupby(directories, itemgetter(1))]
        for left, right in pairwise(runs):
            labels.update(_find_first_difference(left[-1], right[0]))
            # If staging equals prod, both differ from dev.
            for pair in (*product(left, right[:1]), *product(left[-1:], right)):
                labels.update(set(_find_first_difference(*pair)).difference(SHARED_NAMES))
    return frozenset(labels - {""})


def _add_sibling_labels(labels: VariantLabels, items: Iterable[InventoryItem]) -> VariantLabels:
    """Add the other environments: if `overlays/prod` is one, so is any `overlays/edu`."""
    children = defaultdict(set)
    for directory in {item.directory for item in items}:
        for parent, name in pairwise(directory.split("/")):
            if parent in _ENVIRONMENT_PARENTS and name not in SHARED_NAMES:
                children[parent].add(name)
    return labels.union(*(names for names in children.values() if names & labels))


def group_by_labels(
    items: Iterable[InventoryItem], variant_labels: VariantLabels
) -> Iterator[LabelGroup]:
    """Group items by the labels in their directory, in order of first appearance."""
    orders: dict[str, tuple[str, ...]] = {}
    grouped: dict[VariantLabels, list[InventoryItem]] = {}
    for item in items:
        if item.directory not in orders:
            segments = item.directory.split("/")
            orders[item.directory] = tuple(
                dict.fromkeys(s for s in segments if s in variant_labels)
            )
        grouped.setdefault(frozenset(orders[item.directory]), []).append(item)
    for labels, group in grouped.items():
        yield LabelGroup(labels, orders[group[0].directory], tuple(group))


def _find_first_difference(left: list[str], right: list[str]) -> list[str]:
    """Return each path's segment after the common prefix, if it has one."""
    shared = sum(1 for _ in _iter_common_prefix(left, right))
    return [*left[shared : shared + 1], *right[shared : shared + 1]]


def _iter_common_prefix(left: list[str], right: list[str]) -> Iterator[str]:
    for a, b in zip(left, right, strict=False):
        if a != b:
            return
        yield a


MAX_ENVIRONMENTS = 8
"""More variants than this are treated as a collection; see `_are_environments`."""
_MAX_FLEET = 64
"""The same limit for `_find_fleet`. Shared workloads are evaluated in each cluster."""


def infer_variants(
    spec: ClusterSpec, candidates: Sequence[InventoryItem]
) -> Iterator[ClusterMembers]:
    """Yield the members of each inferred cluster, sorted by name."""
    all_items = drop_replaced_by_stdin(candidates, spec.namespace)
    items = [item for item in all_items if _is_cluster_evidence(item)]
    by_key = group_by_key(items, spec.namespace)
    conflicts = {
        key: definitions
        for key, definitions in by_key.items()
        if len(definitions) > 1 and len(deduplicate_items(definitions)) > 1
    }
    labels = find_variant_labels(conflicts.values())
    index = LabelIndex(group_by_labels(all_items, _add_sibling_labels(labels, all_items)))
    fleet = _find_fleet(labels, all_items)
    environments = _find_maximal_groups(index.groups, fleet)
    is_fleet = fleet and len(environments) <= _MAX_FLEET
    if is_fleet or _are_environments(spec, environments, index.groups, conflicts):
        variants = list(_split_environments(spec, index, environments))
    else:
        # In a collection, most overlays are unrelated to the conflicts and need no cluster.
        related = _select_related(items, conflicts)
        names = {name for item in related for name in item.directory.split("/")}
        index = LabelIndex(group_by_labels(all_items, labels | (index.labels & names)))
        variants = list(_split_collection(spec, index))
    variants = _add_unmodeled(spec, index, variants)
    if sum(members.name == spec.name for members in variants) > 1:
        variants = [
            members._replace(name=f"{spec.name} (directory)")
            if members.name == spec.name and members.evidence != _NO_EVIDENCE
            else members
            for members in variants
        ]
    variants.sort(key=lambda members: members.name)
    notices = [
        *_report_split(conflicts, variants),
        *_report_duplicate_workloads(spec, variants),
        *_report_unassigned(spec, items, variants),
    ]
    yield variants[0]._replace(notices=tuple(notices))
    yield from variants[1:]


def _find_fleet(labels: VariantLabels, items: Iterable[InventoryItem]) -> set[str]:
    """Return the overlay names, if only overlays conflict and several applications share them."""
    overlays = {
        names[: index + 1]
        for names in {tuple(item.directory.split("/")) for item in items}
        for index in range(1, len(names))
        if names[index - 1] in _ENVIRONMENT_PARENTS
    }
    counts = Counter(names[-1] for names in overlays)
    if not labels <= counts.keys() or sum(counts[label] > 1 for label in labels) <= 1:
        return set()
    parents = {names[:-1] for names in overlays if names[-1] in labels}
    return {names[-1] for names in overlays if names[:-1] in parents}


def _select_related(
    items: Iterable[InventoryItem], conflicts: Mapping[InventoryKey, list[InventoryItem]]
) -> Iterator[InventoryItem]:
    """Yield the supporting items, and those in the same `overlays` directory as a conflict."""

    def list_parents(item: InventoryItem) -> list[tuple[str, ...]]:
        names = tuple(item.directory.split("/"))
        return [names[:end] for end, name in enumerate(names, 1) if name in _ENVIRONMENT_PARENTS]

    parents = {
        path for group in conflicts.values() for item in group for path in list_parents(item)
    }
    return (
        item for item in items if item.is_supporting or parents.intersection(list_parents(item))
    )


def _is_cluster_evidence(item: InventoryItem) -> bool:
    return not (item.is_namespace or item.is_unmodeled)


def _are_environments(
    spec: ClusterSpec,
    environments: Sequence[LabelGroup],
    groups: Iterable[LabelGroup],
    conflicts: Mapping[InventoryKey, list[InventoryItem]],
) -> bool:
    """Return whether the variants are environments, which share all unlabeled objects.

    They are if at least half of their objects conflict, or if a supporting object does, so that
    each workload is evaluated against each of its definitions. Otherwise they are an unrelated
    collection, such as examples, and each workload is evaluated once.
    """
    if len(environments) > MAX_ENVIRONMENTS:
        return False
    if any(definitions[0].is_supporting for definitions in conflicts.values()):
        return True
    keys = [
        item.key(spec.namespace)
        for group in groups
        for item in group.items
        if group.labels and _is_cluster_evidence(item)
    ]
    return 2 * sum(key in conflicts for key in keys) >= len(keys)


def _find_maximal_groups(groups: Iterable[LabelGroup], fleet: set[str]) -> list[LabelGroup]:
    """Return the groups with maximal label sets, at most one more than the limit."""
    limit = _MAX_FLEET if fleet else MAX_ENVIRONMENTS
    maximal: list[LabelGroup] = []
    candidates = (
        group
        for group in groups
        if group.labels & fleet or any(map(_is_cluster_evidence, group.items))
    )
    for group in sorted(candidates, key=lambda group: -len(group.labels)):
        if len(maximal) > limit:
            break
        if not any(group.labels <= other.labels for other in maximal):
            maximal.append(group)
    return maximal or [EMPTY_GROUP]


def _split_environments(
    spec: ClusterSpec, index: LabelIndex, environments: Sequence[LabelGroup]
) -> Iterator[ClusterMembers]:
    variants = [_collect_members(spec, environment, index) for environment in environments]
    yield from variants
    # A workload that every environment overrides must still be evaluated.
    workloads = (item for group in index.groups for item in group.items if _is_modeled(item))
    assigned = (item for members in variants for item in members.workloads)
    unassigned = _find_missing(spec, workloads, assigned)
    for group in index.groups:
        group_items = tuple(item for item in group.items if item in unassigned)
        if group_items:
            yield _collect_members(spec, group, index)._replace(workloads=group_items)


def _split_collection(spec: ClusterSpec, index: LabelIndex) -> Iterator[ClusterMembers]:
    with_pods = [group for group in index.groups if any(map(_is_modeled, group.items))]
    for group in with_pods or [EMPTY_GROUP]:
        members = _collect_members(spec, group, index)
        group_items = set(group.items)
        assigned = tuple(item for item in members.workloads if item in group_items)
        evidence = f"group of {members.evidence}" if group.labels else members.evidence
        yield members._replace(workloads=assigned, is_environment=False, evidence=evidence)


def _is_modeled(item: InventoryItem) -> bool:
    return not (item.is_supporting or item.is_unmodeled)


def _add_unmodeled(
    spec: ClusterSpec, index: LabelIndex, variants: list[ClusterMembers]
) -> list[ClusterMembers]:
    """Put the unmodeled custom resources that are in no variant into the default cluster."""
    missing = _find_missing(
        spec,
        (item for group in index.groups for item in group.items if item.is_unmodeled),
        (item for members in variants for item in (*members.workloads, *members.supporting)),
    )
    if not missing:
        return variants
    empty = _collect_members(spec, EMPTY_GROUP, index)._replace(workloads=(), is_environment=False)
    default = next((members for members in variants if members.evidence == _NO_EVIDENCE), empty)
    return [
        default._replace(workloads=(*default.workloads, *deduplicate_items(list(missing)))),
        *(members for members in variants if members is not default),
    ]


def _collect_members(spec: ClusterSpec, group: LabelGroup, index: LabelIndex) -> ClusterMembers:
    """Collect the most specific definition of each object within the group's labels."""
    specificity = {
        item: len(other.labels)
        for other in index.find_subsets(group.labels)
        for item in other.items
    }
    items = sorted(specificity, key=lambda item: item.sort_key)
    overridden: set[InventoryItem] = set()
    conflicts: list[tuple[InventoryItem, ...]] = []
    for definitions in group_by_key(items, spec.namespace).values():
        best = _select_most_specific(definitions, specificity)
        if len(best) > 1 and best[0].is_supporting:
            # Conflicting workloads can all be evaluated, but choosing among conflicting supporting
            # objects would be a guess.
            conflicts.append(tuple(best))
            best = []
        overridden.update(set(definitions).difference(best))
    selected = [item for item in items if item not in overridden]
    return ClusterMembers(
        name="/".join(group.ordered_labels) or spec.name,
        workloads=tuple(item for item in selected if not item.is_supporting),
        supporting=tuple(item for item in selected if item.is_supporting),
        conflicts=tuple(conflicts),
        is_variant=True,
        evidence=f"paths or values files named {', '.join(group.ordered_labels)}"
        if group.labels
        else _NO_EVIDENCE,
        contains=partial(index.is_within, group.labels),
    )


def _select_most_specific(
    definitions: list[InventoryItem], specificity: Mapping[InventoryItem, int]
) -> list[InventoryItem]:
    """Return the distinct definitions with the most labels; only one for a Namespace."""
    if len(definitions) == 1:
        return definitions
    max_specificity = max(specificity[item] for item in definitions)
    best = deduplicate_items([item for item in definitions if specificity[item] == max_specificity])
    return best[:1] if best[0].is_namespace else best


def _find_missing(
    spec: ClusterSpec, items: Iterable[InventoryItem], present: Iterable[InventoryItem]
) -> dict[InventoryItem, None]:
    """Return the items that have no equal in `present`, in order."""
    present = set(present)
    absent = [item for item in items if item not in present]
    if not absent:
        return {}
    known = {(item.key(spec.namespace), item.content_id()) for item in present}
    return {
        item: None for item in absent if (item.key(spec.namespace), item.content_id()) not in known
    }


def _report_split(
    conflicts: Mapping[InventoryKey, list[InventoryItem]], variants: Sequence[ClusterMembers]
) -> Iterator[Notice]:
    if len(variants) == 1:
        return
    key, items = next(iter(conflicts.items()))
    names = [members.name for members in variants]
    summary = (
        f"Assuming {len(names)} clusters"
        if any(members.is_environment for members in variants)
        else f"No clusters detected. Checking {len(names)} groups of directories separately"
    )
    yield build_object_notice(
        items[0].object,
        f"{summary} ({join_truncated(names)}), because "
        f"{format_object_key(key)} differs between {format_item_files(items)}. "
        "Set `clusters` in the configuration to override this.",
    )


def _report_duplicate_workloads(
    spec: ClusterSpec, variants: Sequence[ClusterMembers]
) -> Iterator[Notice]:
    """Yield a notice if a cluster has conflicting definitions of a workload."""
    duplicates = {
        key: definitions
        for members in variants
        for key, definitions in group_by_key(members.workloads, spec.namespace).items()
        if len(definitions) > 1 and not definitions[0].is_unmodeled
    }
    if duplicates:
        key, items = next(iter(duplicates.items()))
        suffix = format_remainder(len(duplicates))
        yield build_object_notice(
            items[0].object,
            f"{format_object_key(key)}{suffix} has conflicting definitions in "
            f"{format_item_files(items)}; each is checked.",
        )


def _report_unassigned(
    spec: ClusterSpec, items: Iterable[InventoryItem], variants: Sequence[ClusterMembers]
) -> Iterator[Notice]:
    """Yield a notice if conflicts exclude supporting objects from every cluster."""
    supporting = (item for item in items if item.is_supporting)
    unassigned = _find_missing(
        spec, supporting, (item for members in variants for item in members.supporting)
    )
    if unassigned:
        first = next(iter(unassigned)).object
        suffix = format_remainder(len(unassigned))
        yield build_object_notice(
            first,
            f"{first.kind} {first.name} in {first.file}{suffix} is ignored, "
            "because other files define it differently.",
        )
