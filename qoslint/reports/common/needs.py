"""A need beside its limit in words, for any kind of budget."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.budgets.amounts import (
    format_amount,
    format_room,
    format_total,
    is_lost_in_rounding,
)
from qoslint.analysis.budgets.room import KeyBalance
from qoslint.reports.common.console import Cell, styled

FIGURE_HEADERS = ("NEEDED", "HARD", "LEFT")
EXTRA_HEADERS = ("ROLLOUT", "AUTOSCALERS")
LEGEND = (
    "NEEDED is a minimum. What is not in the checked files may use more, so less may be left. "
    "ROLLOUT is what the largest rollout needs in addition, and AUTOSCALERS is what they add "
    "together at their maximum."
)


def describe_need(balance: KeyBalance) -> str:
    """Return the total and the limit, such as `5Gi of 8Gi`."""
    needed = balance.total_text if balance.need else "an unknown part"
    return f"{needed} of {balance.limit_text}"


def describe_room(balance: KeyBalance) -> str:
    """Return `at most 3Gi left`, `nothing left` or `1Gi over`."""
    if not balance.left:
        return "nothing left"
    amount = (format_total if balance.is_exceeded else format_room)(abs(balance.left), balance.key)
    if balance.recorded is not None:
        return f"about {amount} {'over' if balance.is_exceeded else 'left'}"
    return f"{amount} over" if balance.is_exceeded else f"at most {amount} left"


def describe_change(old: KeyBalance | None, new: KeyBalance | None) -> str:
    """Say how a key changes, such as `5Gi of 8Gi → 7Gi of 8Gi, at most 1Gi left`."""
    if new is None:
        return "the limit is removed"
    if not new.need and not (old and old.need):
        change = "there is a new limit of"
        if old:
            change = f"the limit changes from {old.limit_text} to"
        return f"{change} {new.limit_text}, and its usage is unknown"
    text = describe_need(new)
    if old is None:
        text = f"now {text}" if new.is_computed else f"the limit is new, {text}"
    elif describe_need(old) != text:
        text = f"{describe_need(old)} → {text}"
    elif (old.total, old.limit.nanos) != (new.total, new.limit.nanos):  # Rounding hides it.
        text = f"{_describe_exactly(old)} → {_describe_exactly(new)}"
    if not new.need:
        return text
    text += f", {describe_room(new)}"
    if new.recorded:
        text += f"; Git needs {format_total(new.needed, new.key)}"
    before, after = old.need.autoscalers if old and old.need else 0, new.need.autoscalers
    if old and before != after:
        show = format_amount if is_lost_in_rounding(before, after, new.key) else format_total
        text += f"; autoscalers can add {show(before, new.key)} → {show(after, new.key)}"
    return text


def _describe_exactly(balance: KeyBalance) -> str:
    total, limit = (format_amount(i, balance.key) for i in (balance.total, balance.limit.nanos))
    return f"{total} of {limit if balance.is_computed else balance.limit_text}"


def format_figures(balance: KeyBalance) -> Iterator[Cell]:
    """Yield the cells under `FIGURE_HEADERS`, for a key whose usage is known."""
    key, limit = balance.key, balance.limit
    percentage = f" ({100 * balance.total // limit.nanos}%)" if limit.nanos else ""
    yield f"{balance.total_text}{percentage}"
    yield balance.limit_text
    if balance.is_exceeded:
        is_estimate = balance.needed <= limit.nanos
        yield styled(
            f"{format_total(-balance.left, key)} over", "warning" if is_estimate else "error"
        )
    else:
        yield format_room(balance.left, key)


def format_parts(balance: KeyBalance) -> tuple[str, str]:
    """Return the two parts of the total: what Git needs, and what a snapshot adds."""
    recorded = "-" if balance.recorded is None else format_total(balance.recorded, balance.key)
    needed = format_total(balance.needed, balance.key) if balance.recorded else balance.total_text
    return needed, recorded


def format_extras(balance: KeyBalance) -> Iterator[Cell]:
    """Yield the cells under `EXTRA_HEADERS`. What does not fit is marked."""
    assert balance.need is not None
    for extra in (balance.need.rollout, balance.need.autoscalers):
        amount = f"+{format_total(extra, balance.key)}"
        if not extra:
            yield "-"
        elif extra > balance.left:
            yield styled(f"{amount} (no room)", "warning")
        else:
            yield amount
