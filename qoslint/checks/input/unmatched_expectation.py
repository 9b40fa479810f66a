"""QOS911: an entry of `expect` in the configuration selects no pod."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.analysis.expectations.unmatched import UnmatchedExpectation
from qoslint.core.errors import find_closest_match
from qoslint.core.results.findings import BuiltinProblem, Problem
from qoslint.core.span import format_field_path
from qoslint.core.text import join_truncated


def check_unmatched_expectation(entry: UnmatchedExpectation) -> Iterator[Problem]:
    """Report the entry, with the likely spelling of its cluster, namespace, kind or name."""
    if gap := entry.gap:
        yield BuiltinProblem(entry.ref, gap.message, help=gap.remedy, gap=(gap.cause, gap.subject))
        return
    place = f" in {join_truncated(entry.clusters)}" if entry.clusters else ""
    field = format_field_path(entry.ref.path[:-1])
    message = f"{field} selects no pod{place}, so it is not checked."
    yield Problem(entry.ref, message, help=_suggest_spelling(entry))


def _suggest_spelling(entry: UnmatchedExpectation) -> str:
    pods, workloads = entry.pods, entry.workloads
    for field, value, known in (
        ("namespace", pods.namespace, {item.namespace for item in workloads}),
        ("kind", pods.kind, {item.workload.object.kind for item in workloads}),
        ("name", pods.name, {item.workload.object.name for item in workloads}),
    ):
        if value and value not in known and (match := find_closest_match(value, sorted(known))):
            return f"Did you mean `{field}: {match}`?"
    return ""
