"""The result of `qoslint explain nodes` (`schemas/room.schema.json`)."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from operator import attrgetter
from typing import Literal, NamedTuple, NotRequired, TypedDict

from qoslint.analysis.budgets.amounts import describe_resource, format_exact, format_near
from qoslint.analysis.budgets.node_balances import (
    NodeBalance,
    balance_resources,
    is_part_of_environments,
    list_node_balances,
)
from qoslint.analysis.budgets.node_problems import CANNOT, describe_excess, describe_shortage
from qoslint.analysis.budgets.node_shares import Obstacle, find_obstacle
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.nodes.profile import NodeProfile
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Basis, FieldRef, Location
from qoslint.core.text import format_count
from qoslint.k8s.api.pod import MEMORY
from qoslint.reports.common.budgets import serialize_key, serialize_records, serialize_user
from qoslint.reports.common.documents import (
    BudgetKeyJson,
    BudgetUserJson,
    LocationJson,
    OmissionsJson,
    RecordsJson,
    serialize_location,
)

_KIND_NAMES = frozenset({"node", "nodes"})
_NO_BOUND = "The number of nodes is unknown. To see their room, state `count` or `maxCount`."
_NO_NODE = "There is no such node today. To see the room that the pool can have, state `maxCount`."
_OBSTACLES = {
    Obstacle.NO_ENVIRONMENT: "These pods are not added up, because no cluster deploys them.",
    Obstacle.MERGED_ENVIRONMENTS: (
        "The pods are not added up, because this cluster is a guess, and its namespaces are named "
        "after several environments. To list each cluster with its `paths` and `nodes` under "
        "`clusters`, start from the configuration that `qoslint init` prints."
    ),
    Obstacle.SOME_NODES: (
        "The pods are not added up, because a profile that lists its `pods`, or one that --node "
        "selects, describes only a part of the cluster."
    ),
}


class MemoryLimitsJson(TypedDict):
    """The memory limits of the counted pods, on today's nodes."""

    total: str
    """The sum for the pods that have a limit."""
    unlimitedPods: int
    allocatable: str
    canExceed: bool
    summary: str


class NodeLossJson(TypedDict):
    """The counted pods on today's nodes, without the node that has the most memory."""

    hasShortage: bool
    """True proves that the pods cannot all run. False does not prove that they can."""
    summary: str


class NodeSetJson(TypedDict):
    """Some node profiles of one cluster, and the pods that can run nowhere else."""

    profiles: list[str]
    cluster: str
    standalone: bool
    at: LocationJson
    """The first profile."""
    count: int | None
    """The number of nodes today, if every profile states it."""
    maxCount: int | None
    """The most nodes, if every profile states it."""
    notCounted: OmissionsJson
    shortage: str | None
    """Why the pods cannot all run. None does not prove that they can."""
    possibleShortage: str | None
    """Why they may not all run, if nothing proves it."""
    keys: list[BudgetKeyJson]
    """The resources, with the `maxCount` of each profile, or else its `count`."""
    blockedRollouts: list[str]
    memoryLimits: MemoryLimitsJson
    oneNodeLost: NodeLossJson
    workloads: list[BudgetUserJson]
    snapshot: NotRequired[RecordsJson]


class SkippedProfilesJson(TypedDict):
    """Some node profiles of one cluster, for which nothing is added up."""

    profiles: list[str]
    cluster: str
    standalone: bool
    reason: str


class RoomDocument(TypedDict):
    """The result of `qoslint explain nodes`."""

    schemaVersion: Literal[1]
    nodes: list[NodeSetJson]
    skipped: list[SkippedProfilesJson]


class SkippedProfiles(NamedTuple):
    """Some node profiles that have no balance, and a sentence that says why."""

    cluster: Cluster
    profiles: tuple[str, ...]
    reason: str


class FoundNodes(NamedTuple):
    """The sets of node profiles that match a name."""

    balances: Sequence[NodeBalance]
    skipped: Sequence[SkippedProfiles]
    locations: Mapping[FieldRef, Location]
    """The location of each profile."""

    def locate(self, balance: NodeBalance) -> LocationJson:
        """Return the location of the first profile of a set."""
        first, *_ = balance.load.pools.values()
        return serialize_location(self.locations[first.node.ref])


def parse_profile_name(name: str) -> str | None:
    """Return `general` for `node/general`, "" for `nodes`, and None for any other name."""
    kind, _, profile = name.partition("/")
    return profile if kind.lower() in _KIND_NAMES else None


def match_nodes(
    profile: str, clusters: Sequence[EvaluatedCluster]
) -> tuple[list[NodeBalance], list[SkippedProfiles]]:
    """Return the sets that have a profile, or all sets for "". The exceeded ones come first."""
    balances, skipped = [], []
    # Top-level profiles also serve a hub or a group of files that has no pods.
    for evaluated in [item for item in clusters if item.workloads] or clusters:
        if is_part_of_environments(evaluated, clusters):
            continue
        nodes = [node for node in evaluated.cluster.nodes if profile in ("", node.name)]
        obstacle = find_obstacle(evaluated)
        left_out = (node for node in nodes if obstacle or not node.bound)
        for reason, group in group_by(left_out, partial(_explain_skipping, obstacle)).items():
            skipped.append(SkippedProfiles(evaluated.cluster, tuple(i.name for i in group), reason))
        for balance in list_node_balances(evaluated):
            if (not profile or profile in balance.load.profiles) and not balance.is_idle:
                balances.append(balance)
    return sorted(balances, key=attrgetter("is_exceeded"), reverse=True), skipped


def _explain_skipping(obstacle: Obstacle | None, node: NodeProfile) -> str:
    if obstacle:
        return _OBSTACLES[obstacle]
    return _NO_BOUND if node.count is None else _NO_NODE


def build_room_document(found: FoundNodes) -> RoomDocument:
    """Describe the sets of profiles."""
    return {
        "schemaVersion": 1,
        "nodes": [_serialize_set(item, found.locate(item)) for item in found.balances],
        "skipped": list(_serialize_skipped(found.skipped)),
    }


def _serialize_set(balance: NodeBalance, at: LocationJson) -> NodeSetJson:
    load, limits, loss = balance.load, balance.memory_limits, balance.excess_after_node_loss
    shortage = possible_shortage = None
    if (excess := balance.excess) and excess.basis is Basis.PROOF:
        shortage = describe_excess(excess.load)
    elif excess:
        possible_shortage = describe_excess(excess.load)
    serialized: NodeSetJson = {
        "profiles": list(load.pools),
        "cluster": balance.cluster.name,
        "standalone": balance.cluster.variant is not None,
        "at": at,
        "count": balance.today.size if load.has_count else None,
        "maxCount": load.size if load.has_maximum else None,
        "notCounted": dict(balance.omissions),
        "shortage": shortage,
        "possibleShortage": possible_shortage,
        "keys": list(map(serialize_key, balance.keys.values())),
        "blockedRollouts": [item.share.label for item in balance.blocked],
        "memoryLimits": {
            "total": format_exact(limits.total, MEMORY),
            "unlimitedPods": limits.unlimited_pods,
            "allocatable": format_exact(limits.allocatable, MEMORY),
            "canExceed": limits.can_exceed,
            "summary": describe_memory_limits(balance),
        },
        "oneNodeLost": {
            "hasShortage": loss is not None and loss.basis is Basis.PROOF,
            "summary": describe_node_loss(balance),
        },
        "workloads": [serialize_user(share, balance.keys) for share in load.shares],
    }
    if balance.has_records:
        serialized["snapshot"] = serialize_records(balance, balance.total.shares)
    return serialized


def _serialize_skipped(skipped: Sequence[SkippedProfiles]) -> Iterator[SkippedProfilesJson]:
    for cluster, profiles, reason in skipped:
        yield {
            "profiles": list(profiles),
            "cluster": cluster.name,
            "standalone": cluster.variant is not None,
            "reason": reason,
        }


def describe_memory_limits(balance: NodeBalance) -> str:
    """Say whether the pods may use more memory than today's nodes have."""
    total, unlimited, allocatable = limits = balance.memory_limits
    if not balance.today.size:
        return "there is no node today."
    nodes = "today's nodes" if balance.load.has_count else "the nodes"
    if unlimited:
        verb = "has" if unlimited == 1 else "have"
        return f"can exceed {nodes}, because {format_count(unlimited, 'pod')} {verb} no limit."
    amount = format_near(total, allocatable, MEMORY)
    share = f"{100 * total // max(allocatable, 1)}%"
    if limits.can_exceed:
        return f"can exceed {nodes}: {amount}, {share}."
    text = f"at least {amount}, {share} of {nodes}."
    return f"{text} One node can still run out." if balance.today.size > 1 else text


def describe_node_loss(balance: NodeBalance) -> str:
    """Say whether a shortage can be proved without the largest node."""
    load = balance.after_node_loss
    if not balance.today.size:
        return "there is no node today."
    if not any(share.count and not share.is_daemon for share in load.shares):
        return "no shortage found, because no counted pod needs just these nodes."
    if not load.size:
        return "the pods cannot run, because no node is left."
    fullest = max(balance_resources(load).values(), key=lambda item: item.fullness)
    figures = f"{fullest.total_text} of {describe_resource(fullest.limit_text, fullest.key)}"
    excess = balance.excess_after_node_loss
    if excess is None:
        return f"no shortage found: {'about' if balance.has_records else 'at least'} {figures}."
    if fullest.is_exceeded:
        return f"the pods {CANNOT[excess.basis]} all run: {figures}."
    return f"the pods {describe_shortage(excess, 'the other')}."
