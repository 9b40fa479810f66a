"""The keys of quotas whose need or limit a change moves."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.budgets.balances import QuotaBalance, iter_balances
from qoslint.analysis.budgets.loads import Need
from qoslint.cluster.admission.cluster_evaluation import EvaluatedCluster
from qoslint.core.grouping import group_by
from qoslint.core.text import join_truncated
from qoslint.diff.matching import pair_clusters
from qoslint.gate.comparing.files import ChangedFiles
from qoslint.gate.comparing.gaps import build_unread_test
from qoslint.k8s.admission.resource_quotas import is_claim_quota_key
from qoslint.k8s.admission.volume_claims import CLAIM_KIND
from qoslint.project.state import ProjectState
from qoslint.reports.common.documents import QuotaKeyJson
from qoslint.reports.common.quotas import (
    OMISSION_LABELS,
    describe_need,
    round_total,
    serialize_quota_key,
)
from qoslint.reports.diff.document import QuotaChangeJson, QuotaKeyChangeJson

_KEPT_CLAIMS = "Existing claims keep their size until they are deleted, so less may be left."


def list_quota_changes(
    base: ProjectState, head: ProjectState, files: ChangedFiles
) -> list[QuotaChangeJson]:
    """Compare the quotas of the selected namespaces. Clusters with equal changes are joined."""
    is_unread_at_head = build_unread_test(base, head, files.find_successor)
    is_unread_at_base = build_unread_test(head, base, files.find_origin)
    pairs = list(_pair_balances(base, head))
    # A quota that no environment owns is in all of them, but usually has pods in only one.
    used = {item.object for pair in pairs for item in pair if item and not item.is_idle}
    changes: dict[object, QuotaChangeJson] = {}
    for old, new in pairs:
        present, keys = [item for item in (old, new) if item], list(_compare_keys(old, new))
        if not keys or all(item.is_idle and item.object in used for item in present):
            continue
        # What one revision cannot read would look like room that is freed or taken.
        if old and any(map(is_unread_at_head, (old.object, *old.use.objects))):
            continue
        if new and any(map(is_unread_at_base, (new.object, *new.use.objects))):
            continue
        latest = present[-1]
        omissions = new.use.omissions if new else {}
        movers = _list_movers(old, new) if old and new else []
        lines = [
            f"Not counted: {OMISSION_LABELS[reason]}: {join_truncated(names)}"
            for reason, names in omissions.items()
        ]
        if old and new and _frees_claims(old, new):
            lines.append(_KEPT_CLAIMS)
        lines += (f"{item['key']}: {_describe_key(item['before'], item['after'])}" for item in keys)
        if movers:
            lines.append(f"Changed by {join_truncated(movers)}")
        change: QuotaChangeJson = {
            "name": latest.label,
            "clusters": [],
            "keys": keys,
            "changedBy": movers,
            "notCounted": omissions,
            "summary": lines,
        }
        changes.setdefault((latest.label, *lines), change)["clusters"].append(latest.cluster.name)
    return list(changes.values())


def _pair_balances(
    base: ProjectState, head: ProjectState
) -> Iterator[tuple[QuotaBalance | None, QuotaBalance | None]]:
    for pair in pair_clusters(base.all_clusters, head.all_clusters):
        sides = list(zip(pair, (base, head), strict=True))
        namespaces: set[str] = set()  # Only the selected ones are certain to be loaded whole.
        for side, state in sides:
            if side and state.selector.has_cluster(side.cluster.name):
                objects = (*side.cluster.objects, *side.cluster.list_own(CLAIM_KIND))
                selected = (obj for obj in objects if state.selector.has_document(obj.document))
                namespaces.update(map(side.cluster.resolve_namespace, selected))
        before, after = (
            list(iter_balances(side, namespaces, state.all_clusters)) if side and namespaces else []
            for side, state in sides
        )
        # A quota that is invalid or has a placeholder would look removed or new.
        invalid = {label for side in pair if side for label in _iter_invalid_labels(side)}
        before, after = ([i for i in side if i.label not in invalid] for side in (before, after))
        # In a collection of charts, several quotas have one name. Those of one chart are paired.
        former = group_by(before, lambda item: item.label)
        kept = {(item.label, item.object.target) for item in after}
        for new in after:
            namesakes = former.get(new.label, [])
            same = [item for item in namesakes if item.object.target == new.object.target]
            moved = [item for item in namesakes if (item.label, item.object.target) not in kept]
            if old := next(iter(same or moved), None):
                namesakes.remove(old)
            yield old, new
        yield from ((old, None) for namesakes in former.values() for old in namesakes)


def _iter_invalid_labels(evaluated: EvaluatedCluster) -> Iterator[str]:
    for item in evaluated.cluster.find_invalid_objects():
        yield f"{item.object.kind} {evaluated.cluster.qualified_name(item.object)}"


def _compare_keys(
    old: QuotaBalance | None, new: QuotaBalance | None
) -> Iterator[QuotaKeyChangeJson]:
    before, after = _measure_keys(old), _measure_keys(new)
    for key in sorted({*before, *after}):
        if before.get(key) != after.get(key):
            yield {
                "key": key,
                "before": serialize_quota_key(old, key) if old and key in before else None,
                "after": serialize_quota_key(new, key) if new and key in after else None,
            }


def _measure_keys(balance: QuotaBalance | None) -> dict[str, object]:
    if balance is None:
        return {}
    needs = {key: _omit_rollout(need) for key, need in balance.needs.items()}
    return {key: (hard.nanos, needs.get(key)) for key, hard in balance.hard.items()}


def _omit_rollout(need: Need) -> Need:
    """A change's lines do not show the rollout. QOS803 reports one that no longer fits."""
    return need._replace(rollout=0)


def _list_movers(old: QuotaBalance, new: QuotaBalance) -> list[str]:
    """Name the workloads and claims whose need differs, for a key that both revisions limit."""
    names = set()
    for key in set(old.hard).intersection(new.hard):
        before, after = old.get_needs_by_user(key), new.get_needs_by_user(key)
        for name in {*before, *after}:
            if _omit_rollout(before.get(name, Need())) != _omit_rollout(after.get(name, Need())):
                names.add(name)
    return sorted(names)


def _frees_claims(old: QuotaBalance, new: QuotaBalance) -> bool:
    """Return whether a workload or claim needs less storage, which deletes no existing claim."""
    for key in filter(is_claim_quota_key, new.hard):
        after = new.get_needs_by_user(key)
        for name, need in old.get_needs_by_user(key).items():
            if after.get(name, Need()).minimum < need.minimum:
                return True
    return False


def _describe_key(old: QuotaKeyJson | None, new: QuotaKeyJson | None) -> str:
    if new is None:
        return "the limit is removed"
    if "needed" not in new and not (old and "needed" in old):
        limit = f"the limit changes from {old['hard']} to" if old else "there is a new limit of"
        return f"{limit} {new['hard']}, and its usage is unknown"
    text = describe_need(new)
    if old is None:
        text = f"the limit is new, {text}"
    elif describe_need(old) != text:
        text = f"{describe_need(old)} → {text}"
    if left := new.get("left"):
        amount = round_total(left.removeprefix("-"), new["key"])
        text += f", {amount} over" if left.startswith("-") else f", at most {amount} left"
    if old and "autoscalers" in new and old.get("autoscalers", "0") != new["autoscalers"]:
        before, after = (round_total(i.get("autoscalers", "0"), new["key"]) for i in (old, new))
        text += f"; autoscalers can add {before} → {after}"
    return text
