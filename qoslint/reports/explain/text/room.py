"""Text output of `qoslint explain nodes`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from operator import attrgetter

from qoslint.analysis.budgets.loads import Share
from qoslint.analysis.budgets.node_balances import NodeBalance
from qoslint.analysis.budgets.node_problems import describe_shortage
from qoslint.analysis.budgets.nodes import NodeLoad
from qoslint.analysis.budgets.recorded import merge_users
from qoslint.cluster.assembly.cluster import Cluster
from qoslint.cluster.nodes.live_nodes import POOL_LABELS
from qoslint.core.grouping import group_by
from qoslint.core.results.findings import Basis
from qoslint.core.style import Style
from qoslint.core.text import format_count, join_truncated, join_with_or
from qoslint.reports.common.budgets import (
    NO_ROOM,
    OMISSION_LABELS,
    describe_records,
    describe_unused_records,
)
from qoslint.reports.common.console import Block, join, render, styled
from qoslint.reports.common.nodes import describe_size
from qoslint.reports.common.prose import append_location, format_clusters
from qoslint.reports.explain.room import FoundNodes, describe_memory_limits, describe_node_loss
from qoslint.reports.explain.text.budget_tables import join_names, tabulate_keys, tabulate_users
from qoslint.source.edit.annotated_yaml import format_flow_value

_LEGEND = (
    "NEEDED is a minimum. Jobs, unchecked input, another repository or a program may use more, so "
    "less may be left, and it is split among the nodes. ROLLOUT is what the largest rollout needs "
    "in addition, and AUTOSCALERS is what they add together at their maximum."
)


def render_room(found: FoundNodes, style: Style) -> str:
    """Render each set of profiles once for all clusters in which it is the same."""
    sections = []
    for (profiles, reason), alike in group_by(
        found.skipped, attrgetter("profiles", "reason")
    ).items():
        noun = "Node profile" if len(profiles) == 1 else "Node profiles"
        title = styled(f"{noun} {join_truncated(profiles)}", "strong")
        heading = join(title, _name_clusters([item.cluster for item in alike]))
        sections.append(render([heading, "", reason], style))

    empty = [item for item in found.balances if _is_empty(item, found.balances)]
    shown = [item for item in found.balances if item not in empty]
    first = {item.cluster: item for item in reversed(shown)}

    def identify(balance: NodeBalance) -> tuple[str, str, bool, str]:
        body = render(_build_body(balance, first[balance.cluster], style), style)
        return balance.label, describe_nodes(balance), balance.cluster.variant is None, body

    for (label, nodes, _, body), group in group_by(shown, identify).items():
        place = append_location(_name_clusters([i.cluster for i in group]), found.locate(group[0]))
        heading = join(styled(label, "strong"), f"{place}: {nodes}")
        sections.append(render([heading, ""], style) + body)
    if empty:
        sections.append(render(_describe_empty(empty), style))
    if unused := list(describe_unused_records(item.cluster for item in found.balances)):
        sections.append(render(unused, style))
    if shown:
        sections.append(render([_LEGEND], style))
    return "\n".join(sections)


def _is_empty(balance: NodeBalance, balances: Sequence[NodeBalance]) -> bool:
    """Return whether it has no pod, and another section says what is not counted."""
    others = (item for item in balances if item.cluster is balance.cluster and _has_pods(item))
    has_own_omissions = balance.omissions != balance.common_omissions
    return not (_has_pods(balance) or has_own_omissions) and any(others)


def _has_pods(balance: NodeBalance) -> bool:
    return any(share.max_count for share in (*balance.load.shares, *balance.total.shares))


def _describe_empty(balances: Sequence[NodeBalance]) -> Iterator[str]:
    by_names: dict[str, list[Cluster]] = {}
    for cluster, own in group_by(balances, attrgetter("cluster")).items():
        names = join_with_or(dict.fromkeys(name for item in own for name in item.load.pools))
        by_names.setdefault(names, []).append(cluster)
    for names, clusters in by_names.items():
        yield f"No checked pod runs on {names}{_name_clusters(clusters)}."


def _name_clusters(clusters: Sequence[Cluster]) -> str:
    return format_clusters((item.name for item in clusters), clusters[0].variant is not None)


def describe_nodes(balance: NodeBalance) -> str:
    """Return a phrase such as `2 nodes, at most 6`."""
    load = balance.load
    if load.has_maximum and load.has_count:
        return f"{format_count(balance.today.size, 'node')}, at most {load.size}"
    return describe_size(load)


def _build_body(balance: NodeBalance, first: NodeBalance, style: Style) -> Iterator[Block]:
    """Yield a section. Only the `first` of a cluster lists what none of its nodes counts."""
    load, omissions, missing = balance.load, balance.omissions, []
    if balance is not first and balance.common_omissions:
        omissions = {why: omissions[why] for why in omissions.keys() - balance.common_omissions}
        missing.append(f"the same as for {first.load.budget.label}")
    missing += _describe_omissions(omissions, style)
    if missing:
        yield styled("Not counted:", "warning")
        yield from (f"  - {line}" for line in missing)
        yield ""

    yield from tabulate_keys(balance.keys.values(), "RESOURCE", "ALLOCATABLE")
    yield ""
    if notes := [*describe_records(balance), *_suggest_maximum(balance)]:
        yield from (*notes, "")
    is_proved = balance.excess is not None and balance.excess.basis is Basis.PROOF
    for text in describe_lack_of_room(balance, style):
        yield from (styled(text, "error" if is_proved else "warning"), "")
    yield f"Memory limits:  {describe_memory_limits(balance)}"
    yield f"One node lost:  {describe_node_loss(balance)}"

    # A workload that needs only some of these profiles is in their section.
    needed, own = _select_own(load), _select_own(balance.total)
    users = merge_users(needed, own, balance.cluster.snapshot.file)
    keys = [item.key for item in balance.known_keys]
    table = tabulate_users(("WORKLOAD", "PODS"), [i for i in users if i.max_count], keys, style)
    if blocks := list(table):
        yield ""
        yield from blocks
    if len(needed) < len(load.shares) or len(own) < len(balance.total.shares):
        column = "TOTAL" if balance.has_records else "NEEDED"
        yield ""
        yield f"{column} includes the workloads that are listed under some of these profiles."


def _select_own(load: NodeLoad) -> list[Share]:
    return [share for share in load.shares if share.is_daemon or share.profiles == load.profiles]


def _suggest_maximum(balance: NodeBalance) -> Iterator[str]:
    pools = balance.load.pools
    if balance.has_records and len(pools) == 1 and not balance.load.has_maximum:
        [node] = (pool.node for pool in pools.values())
        if node.ref.object.source != balance.cluster.snapshot.file:
            yield "For warnings, state the `maxCount` of this profile."
        elif node.labels.keys().isdisjoint(POOL_LABELS):  # Its name can change.
            yield "For warnings, set `fixedNodes: true` in .qoslint.yaml."
        else:
            entry = f"{{name: {format_flow_value(node.name)}, maxCount: N}}"
            yield f"For warnings, add `{entry}` to `nodes` in .qoslint.yaml."


def describe_lack_of_room(balance: NodeBalance, style: Style) -> Iterator[str]:
    """Yield a sentence if the replicas do not fit, or else those about single workloads."""
    if balance.excess:
        yield f"The pods {describe_shortage(balance.excess)}."
        return
    if large := sorted(share.label for share in balance.load.oversized if share.count):
        yield f"{NO_ROOM[Basis.MACHINE]} even one pod of {join_names(large, style)}."
    for lack, items in group_by(balance.blocked, lambda item: NO_ROOM[item.basis]).items():
        yield f"{lack} a rollout of {join_names([item.share.label for item in items], style)}."


def _describe_omissions(omissions: Mapping[str, Sequence[str]], style: Style) -> Iterator[str]:
    for why, names in omissions.items():
        yield f"{OMISSION_LABELS[why]}: {join_names(names, style)}"
