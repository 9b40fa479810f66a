"""The figures of a quota, as `explain`, `diff` and the summary of a change give them."""

from __future__ import annotations

from qoslint.analysis.quota_balance import Omission, QuotaBalance
from qoslint.analysis.quotas import format_quota_amount, round_total
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.reports.common.documents import QuotaKeyJson

OMISSION_LABELS: dict[str, str] = {
    Omission.REJECTED: "pods that the API server rejects",
    Omission.UNKNOWN: "pods of unknown size or number",
    Omission.POSSIBLE: "pods that may use this quota (if so, list it under `context`)",
    Omission.UNRENDERED: "sources that were not rendered",
    Omission.CLAIMS: "claims whose existence, size or class is uncertain",
    Omission.NODES: "one pod for each further node",
    Omission.ADDITIONS: "sidecars, larger definitions or other additions",
}


def serialize_quota_key(balance: QuotaBalance, key: str) -> QuotaKeyJson:
    """Return the exact figures of one key of a quota."""
    hard = balance.hard[key]
    figures: QuotaKeyJson = {"key": key, "hard": hard.canonical()}
    if need := balance.use.needs.get(key):
        figures["needed"] = format_quota_amount(need.minimum, key)
        figures["left"] = format_quota_amount(hard.nanos - need.minimum, key)
        figures["rollout"] = format_quota_amount(need.rollout, key)
        figures["autoscalers"] = format_quota_amount(need.autoscalers, key)
    return figures


def describe_need(figures: QuotaKeyJson) -> str:
    """Return the need and the limit, such as `5Gi of 8Gi`."""
    needed = round_total(figures["needed"], figures["key"]) if "needed" in figures else None
    return f"{needed or 'an unknown part'} of {figures['hard']}"


def measure_fullness(figures: QuotaKeyJson) -> int:
    """Return the need as a percentage of the limit, rounded down. A limit of 0 is full."""
    hard = parse_quantity(figures["hard"]).nanos
    return 100 * parse_quantity(figures.get("needed", "0")).nanos // hard if hard else 100
