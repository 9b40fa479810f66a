"""The part of a demand that a change proves, without what it only makes known.

    base   db 2 x ${SIZE}     counted as 2 claims of 0
    head   db 5 x 10Gi        judged as 5 claims of 0

The claims may have been as large before, so their size proves no growth. Their number does.
"""

from __future__ import annotations

from collections.abc import Container, Hashable, Sequence
from dataclasses import replace
from operator import attrgetter

from qoslint.analysis.budgets.loads import Demand, Omission, Share, Uncertainty, Unknown
from qoslint.core.grouping import group_by
from qoslint.k8s.api.pod import ResourceList
from qoslint.k8s.api.quantity import ZERO, QuantityFormat, quantity_from_nanos


def keep_base_figures(head: Demand, base: Demand, unread: Container[Hashable]) -> Demand:
    """Return the demand of a change, but with the base's figure for each fact that became known.

    `unread` has the identities of the shares about which the base shows nothing.
    """
    resolved = group_by(base.uncertainties - head.uncertainties, attrgetter("identity"))
    former = {share.identity: share for share in base.shares}
    shares = []
    for share in head.shares:
        # Where a workload hides its claims, only the name of the workload identifies them.
        known = [*resolved.get(share.identity, ()), *resolved.get(share.name, ())]
        if share.identity in unread:
            known.append(
                Uncertainty(share.identity, share.name, Omission.UNRENDERED, Unknown.SHARE)
            )
        if not known:
            shares.append(share)
        elif old := former.get(share.identity):
            shares.append(_reduce_share(share, old, known))
    return Demand(shares)


def _reduce_share(share: Share, old: Share, known: Sequence[Uncertainty]) -> Share:
    """Spread the proven totals over the pods or objects, since a node holds only whole pods."""
    if any(item.fact is Unknown.COUNT for item in known):
        share = replace(share, count=min(share.count, old.count))
    usage = {}
    for key in share.usage:
        size = _compute_proven(share, old, known, key) // max(share.count, 1)
        usage[key] = quantity_from_nanos(size, QuantityFormat.DECIMAL_SI)
    return replace(share, usage=ResourceList(usage), max_count=share.count)


def _compute_proven(share: Share, old: Share, known: Sequence[Uncertainty], key: str) -> int:
    """Return what all pods or objects of a share count toward a key."""
    facts = {item.fact for item in known}
    size = share.compute_usage(key, 1)
    if Unknown.SIZE in facts or (Unknown.KEYS in facts and key not in old.usage):
        size = min(size, old.compute_usage(key, 1) + _measure_written_growth(share, old, key))

    total = share.count * size
    if Unknown.SHARE in facts:
        return min(total, old.compute_usage(key))
    if Unknown.COPY in facts:
        # Whichever definition was applied, the share grew by what exceeds the largest.
        largest = max(copy.compute_usage(key) for item in known for copy in item.copies)
        return min(total, old.compute_usage(key) + max(total - largest, 0))
    return total


def _measure_written_growth(share: Share, old: Share, key: str) -> int:
    """Return what a manifest adds to a pod. No knowledge about a sidecar explains that."""
    if share.written is None or old.written is None:
        return 0
    return max(share.written.get(key, ZERO).nanos - old.written.get(key, ZERO).nanos, 0)
