"""The tables of `qoslint explain` for any kind of budget: its keys, and its largest users."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from operator import attrgetter

from qoslint.analysis.budgets.amounts import format_total
from qoslint.analysis.budgets.loads import Origin, Share
from qoslint.analysis.budgets.room import KeyBalance
from qoslint.core.style import Style
from qoslint.core.text import join_truncated, join_with_and
from qoslint.k8s.admission.resource_quotas import STORAGE_CLASS_INFIX
from qoslint.reports.common.console import Block, Cell, Column, Table, styled
from qoslint.reports.common.needs import EXTRA_HEADERS, format_extras, format_figures, format_parts

_MAX_ROWS = 10
_MAX_KEYS = 2


def tabulate_keys(
    keys: Iterable[KeyBalance], key_header: str, limit_header: str
) -> Iterator[Block]:
    """Yield the figures of some keys whose usage is known, the exceeded ones first."""
    ordered = sorted(keys, key=attrgetter("is_exceeded"), reverse=True)
    names = name_column(key_header)
    if all(item.recorded is None for item in ordered):
        rows = [(item.key, *format_figures(item), *format_extras(item)) for item in ordered]
        yield Table((names, "NEEDED", limit_header, "LEFT", *EXTRA_HEADERS), rows)
        return
    # With the parts of the total, one table would not fit a terminal.
    rows = [(item.key, *format_parts(item), *format_figures(item)) for item in ordered]
    yield Table((names, "NEEDED", "RECORDED", "TOTAL", limit_header, "LEFT"), rows)
    growing = [i for i in ordered if i.need and (i.need.rollout or i.need.autoscalers)]
    if growing:
        yield ""
        yield Table((names, *EXTRA_HEADERS), [(item.key, *format_extras(item)) for item in growing])


def tabulate_users(
    headers: tuple[str, str],
    users: Sequence[Share],
    ranked_keys: Iterable[str],
    style: Style,
    blocked: Collection[Share] = (),
) -> Iterator[Block]:
    """Yield the largest users of the first keys, except of the keys that only count them."""
    if not users:
        return
    sizes = (key for key in ranked_keys if not key.endswith(("pods", "claims")))
    keys = [key for key in sizes if any(key in user.usage for user in users)]
    keys = keys if style.verbosity > 0 else keys[:_MAX_KEYS]

    def measure(user: Share) -> list[int]:
        return [user in blocked, *map(user.compute_usage, keys), user.count]

    ranked = sorted(users, key=measure, reverse=True)
    has_origins = any(user.origin is not Origin.GIT for user in users)
    rows: list[list[Cell]] = []
    for user in ranked if style.verbosity > 0 else ranked[:_MAX_ROWS]:
        maximum = f"..{user.max_count}" if user.max_count > user.count else ""
        amounts = (format_total(user.compute_usage(key), key) for key in keys)
        rows.append([user.name, f"{user.count}{maximum}", *amounts])
        if has_origins:
            rows[-1].append(user.origin)
        if blocked:
            rows[-1].append(styled("(no room)", "warning") if user in blocked else "")
    columns = [headers[1], *map(shorten_key, keys)]
    if has_origins:
        columns.append("FROM")
    if blocked:
        columns.append("")
    yield Table((name_column(headers[0]), *columns), rows)
    if len(rows) < len(users):
        yield styled(f"and {len(users) - len(rows)} more. Add -v to see them.", "faint")


def join_names(names: Sequence[str], style: Style) -> str:
    """List some names. Without -v, a long list is shortened."""
    return join_with_and(names) if style.verbosity > 0 else join_truncated(names, len(names))


def name_column(header: str, shrink: int = 1) -> Column:
    """Return a column that gives way before any figure is cut. A long name gets its own line."""
    return Column(header, overflows=True, shrink=shrink, min_width=3)


def shorten_key(key: str) -> str:
    """Return a key without the long middle that the keys of a storage class have."""
    return key.replace(STORAGE_CLASS_INFIX, "…/")
