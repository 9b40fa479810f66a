"""QOS011: a setting that is unchanged in Git no longer reaches its container."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import OBJECT, Problem, RelatedField
from qoslint.core.text import join_truncated
from qoslint.diff.messages import format_transition
from qoslint.diff.records import LostSettings


def check_lost_settings(lost: LostSettings) -> Iterator[Problem]:
    """Report the settings of one file that a workload loses, with the new value's source."""
    first = lost.edits[0]
    assert first.head_ref is not None
    edits = (f"{edit.field} {format_transition(edit.before, edit.after)}" for edit in lost.edits)
    source = RelatedField(first.head_ref, f"{first.after} now comes from here")
    yield Problem(
        first.head_ref,
        f"This setting is unchanged, but {OBJECT} no longer gets it: {join_truncated(edits)}.",
        related=(source,) if first.after else (),
    )
