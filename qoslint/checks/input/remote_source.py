"""QOS902: a render target depends on a source outside the repository."""

from __future__ import annotations

from collections.abc import Iterator

from qoslint.core.findings import FieldRef, ObjectId, Problem, Severity
from qoslint.source.document import InvalidDocument


def check_document(document: InvalidDocument) -> Iterator[Problem]:
    """Report a remote reference; references to the same URL share one finding.

    A remote chart is only a note, because deploying published charts is common practice.
    """
    remote = document.remote
    if remote is not None:
        ref = FieldRef(ObjectId(document.source.id, document.number, ()), ())
        severity = Severity.NOTE if remote.is_chart else None
        yield Problem(ref, f"{document.message}.", severity=severity, group_key=remote.url)
