"""QOS010: a change breaks a reference that the repository satisfied."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import OBJECT, Problem
from qoslint.diff.references import PATH, BrokenReference

_MOVED_OBJECT = "If it is in another repository, add that repository's URL to `context`."
_MOVED_PATH = "If it is in another repository, refer to it there."


def check_broken_reference(broken: BrokenReference) -> Iterator[Problem]:
    """Report the reference. The users of one missing object share a finding."""
    after, before = broken
    is_path = after.kind == PATH
    missing = after.name if is_path else f"{after.kind} {after.name}"
    if after.name != before.name:
        message = f"{OBJECT} now needs {missing}, which is not in the repository."
        remedy = "Correct the name, or add the file." if is_path else f"It used {before.name}. "
        remedy += "" if is_path else f"Correct the name, or define the {after.kind}."
    elif is_path:
        message = f"{OBJECT} still needs {missing}, which the change removes."
        remedy = "Restore it, or update the reference."
    else:
        origin = before.provider.file if before.provider else ""
        message = f"{OBJECT} still needs {missing}, which {origin} no longer provides."
        remedy = "Restore or deploy it, or update its users."
    yield Problem(
        after.ref,
        message,
        help=f"{remedy} {_MOVED_PATH if is_path else _MOVED_OBJECT}",
        group_key=missing,
    )
