"""The figures of a quota, as `explain`, `diff` and the summary of a change give them."""

from __future__ import annotations

from qoslint.analysis.budgets.amounts import format_exact, format_total
from qoslint.analysis.budgets.balances import QuotaBalance
from qoslint.analysis.budgets.loads import Omission
from qoslint.k8s.api.quantity import parse_quantity
from qoslint.reports.common.documents import QuotaKeyJson

OMISSION_LABELS: dict[str, str] = {
    Omission.REJECTED: "pods that the API server rejects",
    Omission.UNKNOWN: "pods of unknown size or number",
    Omission.POSSIBLE: "pods that may use this quota (if so, list it under `context`)",
    Omission.UNRENDERED: "sources that were not rendered",
    Omission.CLAIMS: "claims whose existence, size or class is uncertain",
    Omission.OBJECTS: "objects whose existence or type is uncertain",
    Omission.NODES: "one pod for each further node",
    Omission.ADDITIONS: "sidecars, larger definitions or other additions",
}


def serialize_quota_key(balance: QuotaBalance, key: str) -> QuotaKeyJson:
    """Return the exact figures of one key of a quota."""
    hard = balance.hard[key]
    figures: QuotaKeyJson = {"key": key, "hard": hard.canonical()}
    if need := balance.needs.get(key):
        figures["needed"] = format_exact(need.minimum, key)
        figures["left"] = format_exact(hard.nanos - need.minimum, key)
        figures["rollout"] = format_exact(need.rollout, key)
        figures["autoscalers"] = format_exact(need.autoscalers, key)
    return figures


def round_total(total: str, key: str) -> str:
    """Make a figure of a document readable."""
    return format_total(parse_quantity(total).nanos, key)


def describe_need(figures: QuotaKeyJson) -> str:
    """Return the need and the limit, such as `5Gi of 8Gi`."""
    needed = round_total(figures["needed"], figures["key"]) if "needed" in figures else None
    return f"{needed or 'an unknown part'} of {figures['hard']}"


def measure_fullness(figures: QuotaKeyJson) -> int:
    """Return the need as a percentage of the limit, rounded down. A limit of 0 is full."""
    hard = parse_quantity(figures["hard"]).nanos
    return 100 * parse_quantity(figures.get("needed", "0")).nanos // hard if hard else 100
