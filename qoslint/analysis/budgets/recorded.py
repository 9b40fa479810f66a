"""The total of a budget: what Git needs, with what else a snapshot has recorded.

`qoslint snapshot` decides whose each workload is, so that a later edit counts nothing twice:

    in both                Git's definition. If Git no longer has it, nothing counts, unless its
                           source does not render.
    only in the cluster    the record, until Git has that workload
    only in Git            nothing, since it may run under another name
    in neither             Git's definition

A record is no lower bound, so a total proves nothing. All amounts are in billionths of their unit.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from operator import attrgetter
from typing import NamedTuple

from qoslint.analysis.budgets.amounts import format_total
from qoslint.analysis.budgets.loads import Demand, Origin, PodShare, Share, Unknown
from qoslint.cluster.admission.effective_pod import EvaluatedWorkload
from qoslint.cluster.admission.pod_counts import count_pods
from qoslint.cluster.admission.recorded_owners import build_workload_key, match_controllers
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.records import RecordedWorkload, Records, Scaled
from qoslint.cluster.nodes.placement import DAEMON_SET
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Basis, BuiltinProblem, Problem, RelatedField
from qoslint.core.results.gaps import GapCause
from qoslint.core.run_cache import cache_for_run
from qoslint.k8s.api.pod import Pod, ResourceList
from qoslint.k8s.api.quantity import QuantityFormat, quantity_from_nanos


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class RecordedShare(Share):
    """The pods of a record. It has what the proofs for nodes read of a `NodeShare`."""

    pod: Pod
    profiles: frozenset[str]
    is_daemon: bool
    assumed_devices: frozenset[str] = frozenset()
    large_profiles: frozenset[str] = frozenset()


class RecordedUsers(NamedTuple):
    """The records and the workloads that one budget reaches."""

    records: Sequence[RecordedWorkload]
    workloads: Sequence[EvaluatedWorkload]
    measure: Callable[[RecordedWorkload], ResourceList | None]
    """The usage of one pod of a record, or None if it does not use the budget."""
    is_free: Callable[[EvaluatedWorkload], bool]
    """Whether Git shows that a workload does not use the budget."""
    has_namespaces: bool = False
    """Whether the name of a share includes its namespace."""


def add_recorded_pods(demand: Demand, users: RecordedUsers, cluster: Cluster) -> Demand:
    """Return the total demand of pods, given that of Git. The cluster must have records."""
    records = cluster.snapshot.records
    assert records is not None
    shares = [share for share in demand.shares if isinstance(share, PodShare)]
    by_key = group_by(shares, lambda share: build_workload_key(share.evaluated))
    uncounted = {item.identity for item in demand.uncertainties if item.fact is Unknown.COUNT}
    owners = {item.key: item.owner for item in users.records}
    matches = match_controllers(owners, users.workloads, records.keys_in_git)

    replaced: dict[Share, Share | None] = {}
    for key in records.unmatched & by_key.keys():
        replaced |= dict.fromkeys(by_key[key])
    added: list[Share] = []
    for key, own in group_by(users.records, attrgetter("key")).items():
        in_git = [i for i in matches[key] if i.workload.object.file != cluster.snapshot.file]
        keys = dict.fromkeys(map(build_workload_key, matches[key]))
        counted = [share for git_key in keys for share in by_key.get(git_key, ())]
        is_deleted = own[0].sources and _list_unrendered(cluster).isdisjoint(own[0].sources)
        if is_deleted and not in_git:
            replaced |= dict.fromkeys(counted)  # A DaemonSet is also among the recorded objects.
        elif len(counted) == 1:
            [share] = counted
            recorded = list(_build_shares(own, users, records))
            replaced[share] = _fill_in(share, recorded, own[0].scaled, share.identity in uncounted)
        elif not counted and not (in_git and all(map(users.is_free, in_git))):
            added += _build_shares(own, users, records)

    kept = []
    for item in filter(None, (replaced.get(share, share) for share in shares)):
        is_live = item.object.file == cluster.snapshot.file
        kept.append(replace(item, origin=Origin.SNAPSHOT) if is_live else item)
    return replace(demand, shares=(*kept, *added), alternatives=())


def _build_shares(
    own: Iterable[RecordedWorkload], users: RecordedUsers, records: Records
) -> Iterator[RecordedShare]:
    for record in own:
        if (usage := users.measure(record)) is not None:
            namespace, kind, name = record.key
            label = f"{kind} {namespace}/{name}"
            yield RecordedShare(
                object=records.object,
                identity=record.key,
                name=label if users.has_namespaces else f"{kind} {name}",
                label=label,
                usage=usage,
                count=record.pods,
                max_count=record.pods,
                origin=Origin.SNAPSHOT,
                pod=record.pod,
                profiles=record.pools,
                is_daemon=record.is_daemon,
            )


def _fill_in(
    share: PodShare, recorded: Sequence[Share], scaled: frozenset[Scaled], is_count_unknown: bool
) -> PodShare:
    """Return a share with the recorded number and size of its pods, where Git leaves them open."""
    pods = sum(item.count for item in recorded)
    if not pods:
        return share
    count, usage = share.count, share.usage
    if share.scalers:
        count = max(count, pods)
        if all(scaler.max_replicas is not None for scaler in share.scalers):
            count = min(count, count_pods(share.evaluated).maximum)
    elif is_count_unknown or share.object.kind == DAEMON_SET:
        count = max(count, pods)
    elif Scaled.COUNT in scaled and count:
        count = pods
    if share.evaluated.scaled or Scaled.SIZE in scaled:
        means = {}
        for key in {key for item in recorded for key in item.usage}:
            mean = sum(item.compute_usage(key) for item in recorded) // pods
            least = share.compute_usage(key, 1) if share.evaluated.scaled else 0
            means[key] = quantity_from_nanos(max(mean, least), QuantityFormat.DECIMAL_SI)
        usage = usage.with_items(means)
    if count == share.count and usage is share.usage:
        return share
    maximum = max(share.max_count, count) if share.scalers else count
    return replace(share, count=count, max_count=maximum, usage=usage, origin=Origin.BOTH)


@cache_for_run(maxsize=8)
def _list_unrendered(cluster: Cluster) -> frozenset[str]:
    """Return the targets and files whose workloads may be missing, although Git has them."""
    graph = cluster.inventory.graph
    names = {*iter_unrendered(cluster), *cluster.inventory.invalid_files}
    if cluster.name in graph.environments:  # The workloads of the hub are its context.
        failed = (target for target in cluster.inventory.targets if target.reason)
        names.update(i.name for i in failed if graph.hub in graph.find_clusters(i.route))
    return frozenset(names)


def iter_unrendered(cluster: Cluster) -> Iterator[str]:
    """Yield the targets that did not render, and may have pods in a cluster."""
    inventory = cluster.inventory
    for target in inventory.targets:
        is_broken = (target.name, target.route) in inventory.targets_with_invalid_documents
        if is_broken or target.reason not in (None, GapCause.OTHER_REVISION):
            # What has no environment is a part of each environment.
            is_common = cluster.variant and not inventory.graph.variants.find(target.route)
            if is_common or cluster.contains(target.route):
                yield target.name


def add_recorded_objects(
    demand: Demand, base: Demand, used: ResourceList, records: Records
) -> Demand:
    """Return the total of claims or other objects, given a quota's `status.used`.

    That is the larger of `used` and Git's need at the `base`, plus what the change adds.
    """
    others = {}
    for key, quantity in used.items():
        nanos = max(quantity.nanos - base.get_need(key).minimum, 0)
        others[key] = quantity_from_nanos(nanos, QuantityFormat.DECIMAL_SI)
    name, usage = "what is not in Git", ResourceList(others)
    share = Share(
        object=records.object,
        identity=name,
        name=name,
        label=name,
        usage=usage,
        origin=Origin.SNAPSHOT,
    )
    return replace(demand, shares=(*demand.shares, share))


def measure_recorded(git: Demand, total: Demand, key: str) -> int:
    """Return what a total has in addition to Git's need for a key."""
    return max(total.get_need(key).minimum - git.get_need(key).minimum, 0)


def merge_users(
    git: Iterable[Share], total: Sequence[Share], snapshot_file: str | None = None
) -> list[Share]:
    """Return the shares of a total, and those of Git that it leaves out.

    On nodes, the latter include the DaemonSets of `snapshot_file`, even if Git has deleted them.
    """
    identities: set[Hashable] = {share.identity for share in total}
    users = list(total)
    for share in git:
        if share.identity not in identities:
            is_live = share.object.file == snapshot_file
            users.append(replace(share, origin=Origin.SNAPSHOT if is_live else Origin.UNMATCHED))
    return users


def qualify_maximum(cluster: Cluster, *, has_records: bool) -> str:
    """Return what follows an advised number of pods, if that leaves out a snapshot's records."""
    is_partial = cluster.snapshot.records and not has_records
    return ", and maybe fewer beside what the snapshot records" if is_partial else ""


def attribute_to_records(
    problem: Problem, git: Demand, total: Demand, key: str, records: Records
) -> BuiltinProblem:
    """Return a problem of a total as a warning, with a note on what the snapshot adds to a key."""
    needed, added = git.get_need(key).minimum, measure_recorded(git, total, key)
    note = (
        f"Git needs {format_total(needed, key)} ({key}), and the snapshot of {records.date} adds "
        f"{format_total(added, key)}"
    )
    others = [i for i in total.list_users(key) if isinstance(i, RecordedShare)]
    if largest := max(others, key=lambda share: share.compute_usage(key), default=None):
        note += f", including {format_total(largest.compute_usage(key), key)} for {largest.label}"
    # A list of warnings shows the help, but not the note.
    refresh = f"If the cluster has changed since {records.date}, run `qoslint snapshot`."
    return replace(
        BuiltinProblem.from_problem(problem),
        related=(RelatedField(records.object.field_ref(("date",)), note), *problem.related),
        help=f"{problem.help} {refresh}",
        basis=Basis.RECORDS,
        explains_nothing=True,
    )
