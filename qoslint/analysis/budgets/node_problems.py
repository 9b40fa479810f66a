"""The problems of QOS815: each proof of `nodes.py` in words, at the line to edit."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import replace
from operator import attrgetter

from qoslint.analysis.budgets.amounts import (
    describe_resource,
    format_amount,
    format_near,
    format_room,
    is_lost_in_rounding,
)
from qoslint.analysis.budgets.node_keys import SLOTS, NodeKey
from qoslint.analysis.budgets.node_room import Blockage, Excess, compute_node_room
from qoslint.analysis.budgets.node_shares import NodeShare, PlacedShare
from qoslint.analysis.budgets.nodes import BlockedPods, NodeLoad, choose_scarcest_key
from qoslint.analysis.budgets.recorded import attribute_to_records, qualify_maximum
from qoslint.analysis.scheduling import find_largest_request
from qoslint.cluster.admission.bound_volumes import list_binding_objects
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.cluster.admission.wording import format_resource_name
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.manifests.objects import KubeObject
from qoslint.core.fields import get_field
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import (
    OBJECT,
    Basis,
    BuiltinProblem,
    FieldRef,
    FullNodes,
    ObjectId,
    Problem,
    RelatedField,
)
from qoslint.core.run_cache import cache_for_run
from qoslint.core.span import get_at_path
from qoslint.core.text import format_count, join_truncated, join_with_or
from qoslint.k8s.api.pod import MEMORY

CANNOT = {Basis.PROOF: "cannot", Basis.MACHINE: "might not", Basis.RECORDS: "probably cannot"}
DEPENDS_ON_MACHINE = "This depends on the machine."
_MACHINE_HELP = "If you know the memory of your nodes, state it under `capacity`."
_REFRESH_HELP = "If the cluster has changed since the snapshot, run `qoslint snapshot`."
_MAX_RELATED = 3


def iter_node_problems(whole: EvaluatedCluster) -> Iterator[Problem]:
    """Yield the problems of a cluster, each at a workload that is checked."""
    cluster, records = whole.cluster, whole.cluster.snapshot.records
    can_warn = records and records.is_recent and any(node.has_maximum for node in cluster.nodes)
    room = compute_node_room(whole, Basis.RECORDS if can_warn else Basis.MACHINE)
    checked = {item.workload.object for item in whole.workloads}

    def add_basis(problem: Problem, basis: Basis, load: NodeLoad, key: NodeKey) -> Problem:
        if basis is Basis.RECORDS:
            assert records is not None
            git = room.get_loads(Basis.MACHINE).find_load(load.profiles)
            resource = MEMORY if key is SLOTS or key.kind.is_exclusive else key
            return attribute_to_records(problem, git.demand, load.demand, resource, records)
        return _attribute_to_machine(problem, load) if basis is Basis.MACHINE else problem

    for excess in room.excesses:
        for problem in _report_excess(excess, checked, cluster):
            yield add_basis(problem, *excess, _list_largest_users(excess.load)[0])
    stalled = (item for item in room.stalled_updates if item.blocked.share.object in checked)
    for items in group_by(stalled, attrgetter("load")).values():
        advice = _suggest_other_update([item.blocked for item in items])
        for item in items:
            problem = _report_stalled_update(item, advice, cluster)
            yield add_basis(problem, item.basis, item.load, item.blocked.key)
    for item in room.capped_autoscalers:
        if item.blocked.share.object in checked:
            problem = _report_capped_autoscaler(item, cluster)
            yield add_basis(problem, item.basis, item.load, item.blocked.key)


def _report_excess(
    excess: Excess, checked: Container[KubeObject], cluster: Cluster
) -> Iterator[Problem]:
    basis, load = excess
    key, users = _list_largest_users(load)
    # A DaemonSet has no number of pods to lower.
    own = [share for share in _select_defined(users) if share.object in checked]
    own.sort(key=attrgetter("is_daemon"))
    if not own:
        return
    largest = own[0]
    yield BuiltinProblem(
        _locate_share(largest, key, cluster),
        f"The pods on {load.budget.label} {CANNOT[basis]} all run: {describe_excess(load)}.",
        _relate_profiles(load),
        object_label=largest.label,
        help=suggest_room(load, largest, cluster),
        contributors=_list_contributors([*users, *load.shares], cluster),
        full_nodes=FullNodes(load.profiles),
    )


def _attribute_to_machine(problem: Problem, load: NodeLoad) -> BuiltinProblem:
    is_mixed = any(pool.node.mixed for pool in load.pools.values())
    return replace(
        BuiltinProblem.from_problem(problem),
        message=f"{problem.message} {DEPENDS_ON_MACHINE}",
        help=problem.help if is_mixed else f"{problem.help} {_MACHINE_HELP}",
        basis=Basis.MACHINE,
        explains_nothing=True,
    )


def describe_shortage(excess: Excess, owner: str = "") -> str:
    """Return what follows `the pods` in a sentence about an excess, without the last period."""
    text = f"{CANNOT[excess.basis]} all run: {describe_excess(excess.load, owner)}"
    if excess.basis is Basis.MACHINE:
        text += f". {DEPENDS_ON_MACHINE.removesuffix('.')}"
    return text


def suggest_room(load: NodeLoad, share: NodeShare, cluster: Cluster) -> str:
    """Return the advice for an excess, beginning with how many pods of one workload may fit."""
    key, users = _list_largest_users(load)
    if key.kind.is_exclusive and any(user.is_daemon for user in users):
        names = join_truncated(user.label for user in users)
        return (
            f"Give {names} different ports or nodes. A DaemonSet takes its port on new nodes too."
        )
    advice = [_suggest_less(key, users), _suggest_more(load, key)]
    if share.count > 1 and not share.is_daemon:
        fitting = share.count + load.count_spare_pods(share, share.usage).spare
        if 0 < fitting < share.count:
            pods = f"{fitting} of the {share.count} pods of {share.label}"
            rest = qualify_maximum(cluster, has_records=load.has_records)
            advice.insert(0, f"The nodes have room for at most {pods} beside the others{rest}.")
    if not load.has_records and any(user.object.file == cluster.snapshot.file for user in users):
        advice.append(_REFRESH_HELP)  # A recorded DaemonSet counts even if Git has deleted it.
    targets = {user.object.target for user in _select_defined(users)}
    if cluster.variant is not None and len(targets) > 1:
        advice.append("If the pods run in different clusters, list those under `clusters`.")
    return " ".join(advice)


def _select_defined(shares: Iterable[PlacedShare]) -> list[NodeShare]:
    return [share for share in shares if isinstance(share, NodeShare)]


def _list_largest_users(load: NodeLoad) -> tuple[NodeKey, list[PlacedShare]]:
    """Return the key of the proof, and the shares that it counts, the largest first."""
    least = 1
    if load.shortfalls:
        key = choose_scarcest_key(load)
    else:
        assert load.missing_slots is not None
        _, _, key, least, share = load.missing_slots
        if share:
            return key, [share]
    users = [i for i in load.shares if i.count and i.compute_usage(key, 1) >= least]
    return key, sorted(users, key=lambda share: -share.compute_usage(key))


def describe_excess(load: NodeLoad, owner: str = "") -> str:
    """Return a clause with the figures of the proof. If both hold, it is that of the sum.

    `owner` replaces the first word of `its 2 nodes`.
    """
    nodes = f"{owner or _choose_owner(load)} {'node' if load.size == 1 else f'{load.size} nodes'}"
    have, hold = ("has", "holds") if load.size == 1 else ("have", "hold")
    if load.shortfalls:
        key = choose_scarcest_key(load)
        need, limit = load.demand.get_need(key).minimum, load.budget.limits[key].nanos
        needed = format_near(need, limit, key)
        return key.kind.excess.format(
            name=format_resource_name(key),
            needed=needed,
            bound="about" if load.has_records else "at least",
            amount=describe_resource(needed, key),
            limit=_describe_limit(load, key),
            nodes=nodes,
            have=have,
            hold=hold,
        )
    assert load.missing_slots is not None
    pods, slots, key, size, share = load.missing_slots
    if share:
        subject = f"{share.label} has {format_count(pods, 'pod')}"
    else:
        amount = f"at least {describe_resource(format_amount(size, key), key)}"
        subject = f"{pods} of them request {amount} each" if pods > 1 else f"one requests {amount}"
    return f"{subject}, and {nodes} {hold} at most {format_count(slots, 'such pod')}"


def _describe_limit(load: NodeLoad, key: NodeKey) -> str:
    """Return the amount that the views show, and that of the largest machines if it differs."""
    shown, most = (load.on_machines(is_largest=i).budget.limits[key].nanos for i in (False, True))
    need = load.demand.get_need(key).minimum
    is_close = any(is_lost_in_rounding(need, limit, key) for limit in (shown, most))
    show = format_amount if is_close else format_room
    text = show(shown, key)
    return text if shown == most else f"{text} ({show(most, key)} on the largest machines)"


def _choose_owner(load: NodeLoad) -> str:
    """Return a word that says whether the number of nodes is a maximum."""
    if not load.has_maximum and all(i.size == i.node.count for i in load.pools.values()):
        return "today's"
    return "its" if len(load.pools) == 1 else "their"


def _suggest_less(key: NodeKey, users: Sequence[PlacedShare]) -> str:
    if not key.kind.is_request:
        pods = join_truncated([f"{share.count} for {share.label}" for share in users])
        return f"Reduce the number of pods: {pods}."
    sizes = [
        f"{share.count} x {format_amount(share.compute_usage(key, 1), key)} for {share.label}"
        for share in users
    ]
    return f"Reduce the replicas or the requests: {join_truncated(sizes)}."


def _suggest_more(load: NodeLoad, key: NodeKey) -> str:
    """Say how to correct the profiles, in case the real nodes hold more."""
    is_stated = all(pool.node.max_count for pool in load.pools.values())
    field = "raise maxCount" if is_stated else "state their maximum as maxCount"
    advice = f"If there can be more nodes, {field}, or declare the other pool."
    return " ".join((advice, *key.kind.capacity_advice))


def _suggest_other_update(stalled: Sequence[BlockedPods]) -> str:
    """Return the advice for all workloads of one finding, whose strategies may differ."""
    needs_node = any(item.key.kind.is_exclusive for item in stalled)
    remedies = ["Add a node" if needs_node else "Make room on the nodes"]
    remedies += dict.fromkeys(item.share.surge.remedy for item in stalled)
    sentences = []
    if any(item.share.evaluated.workload.controller.kind == "Deployment" for item in stalled):
        remedies.append("use the strategy Recreate")
        sentences.append("Without a surge pod, an old pod stops before its successor is ready.")
    capacities = (text for item in stalled for text in item.key.kind.capacity_advice)
    return " ".join((f"{join_with_or(remedies)}.", *sentences, *dict.fromkeys(capacities)))


def _report_stalled_update(blockage: Blockage, advice: str, cluster: Cluster) -> Problem:
    basis, load, blocked = blockage
    share = blocked.share
    controller = share.evaluated.workload.controller
    surge = "its surge pod" if share.surge.pods == 1 else f"its {share.surge.pods} surge pods"
    return BuiltinProblem(
        _locate_field(controller, "strategy", "replicas"),
        f"{OBJECT} {CANNOT[basis]} be updated while the other pods run: "
        f"{_describe_lack(load, blocked.key)} for {surge}.",
        _relate_profiles(load),
        object_label=share.label,
        group_key=f"updates on {load.budget.label}",
        help=advice,
        contributors=_list_all_contributors(load, cluster),
        full_nodes=FullNodes(load.profiles, is_rollout=True),
        is_fixed_elsewhere=get_field(controller.data, "spec", "strategy") is None,
    )


def _report_capped_autoscaler(blockage: Blockage, cluster: Cluster) -> Problem:
    basis, load, blocked = blockage
    share = blocked.share
    (scaler,) = share.scalers
    obj, most = scaler.object, share.count + blocked.spare
    is_checked = not obj.is_under(cluster.context_paths)
    label = f"{obj.kind} {cluster.qualified_name(obj)}"
    bound = qualify_maximum(cluster, has_records=basis is Basis.RECORDS) or " or less"
    remedy = f"Lower the maximum replicas to {most}{bound}" if most else "Make room on the nodes"
    problem = BuiltinProblem(
        obj.field_ref(scaler.max_path) if is_checked else _locate_field(share.object, "replicas"),
        f"{label} {CANNOT[basis]} scale {share.label} to {format_count(share.max_count, 'pod')}: "
        f"{_describe_lack(load, blocked.key)} for more than {most}.",
        _relate_profiles(load),
        object_label=label if is_checked else share.label,
        help=f"{remedy}. {_suggest_more(load, blocked.key)}",
        contributors=_list_all_contributors(load, cluster),
    )
    if basis is Basis.PROOF:
        return problem
    return replace(problem, full_nodes=FullNodes(load.profiles), peak_of=share.name)


def _describe_lack(load: NodeLoad, key: NodeKey) -> str:
    have = "has" if len(load.pools) == 1 else "have"
    return key.kind.lack.format(name=format_resource_name(key), nodes=load.budget.label, have=have)


def _relate_profiles(load: NodeLoad) -> tuple[RelatedField, ...]:
    related = []
    for pool in list(load.pools.values())[:_MAX_RELATED]:
        node = pool.node
        is_maximum = node.max_count == pool.size  # A snapshot can show more nodes.
        field, bound = ("maxCount", "at most ") if is_maximum else ("count", "")
        stated = node.max_count_ref if is_maximum else None
        ref = stated or FieldRef(node.ref.object, (*node.ref.path, field))
        text = f"{node.name} has {bound}{format_count(pool.size, 'node')}"
        related.append(RelatedField(ref, text))
    return tuple(related)


def _locate_share(share: NodeShare, key: NodeKey, cluster: Cluster) -> FieldRef:
    """Point at the number of pods if there are several, and otherwise at the request."""
    has_replicas = share.count != 1 and not (share.is_daemon or share.evaluated.workload.built)
    if key.kind.is_request and not has_replicas:
        return share.evaluated.quantity_ref(find_largest_request(share.pod, key))
    for scaler in share.scalers:
        if not scaler.object.is_under(cluster.context_paths):
            is_stated = get_at_path(scaler.object.data, scaler.min_path) is not None
            return scaler.object.field_ref(scaler.min_path if is_stated else ("metadata", "name"))
    return _locate_field(share.evaluated.workload.controller, "replicas")


def _locate_field(obj: KubeObject, *names: str) -> FieldRef:
    """Point at the first of some fields of `spec` that an object has, or else at its name."""
    for name in names:
        if get_field(obj.data, "spec", name) is not None:
            return obj.field_ref(("spec", name))
    return obj.field_ref(("metadata", "name"))


@cache_for_run(maxsize=1)
def _list_all_contributors(load: NodeLoad, cluster: Cluster) -> tuple[ObjectId, ...]:
    """On full nodes, every workload can have a problem, and all have the same contributors."""
    return _list_contributors(load.shares, cluster)


def _list_contributors(shares: Sequence[PlacedShare], cluster: Cluster) -> tuple[ObjectId, ...]:
    """Return the objects that state the size, the number and the nodes of some pods."""
    objects: list[KubeObject] = []
    for share in _select_defined(shares):
        objects += share.sources
        objects += list_binding_objects(share.evaluated.workload, cluster)
    return tuple(obj.id for obj in dict.fromkeys(objects))
